"""Strangers without applications: a small cluster gets many requests for one kind of coordinator, under many faults.

Applications mostly wait and fetch, and seldom get in each other's way. A crowd looks at what the coordinator has, and
sends what a member or a producer would send next, or has sent some time ago.
"""

from dataclasses import replace

from msgspec import structs

from logproof.checkers.simulator.faults.operations import CleanLog
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.model import protocol
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.generations import State
from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.control import ControlType, EndTransaction, encode_control
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.record import Record
from logproof.model.protocol import ACKS_ALL, NO_MEMBER, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC, Topic
from logproof.simulator import AnyOf, ElectLeader, Every, Isolate, Kill, Leader, Network, Role, Stop
from tests.guarantees.punctuality import Punctuality
from tests.guarantees.stranger import CHECKS, GROUP, Stranger

ROUNDS, EVENTS_BETWEEN = 250, 12
NOBODY = -1, -1
LOGS = {"groups": OFFSETS_TOPIC, "transactions": TRANSACTIONS_TOPIC, "share_groups": SHARE_STATE_TOPIC}
SIZES = {
    "groups": Size(1, 3, 1, 3),
    "transactions": Size(1, 1, 0, 3, None, 0),
    "share_groups": Size(1, 1, 0, 3, 0, 1),
}


def scenario_of(seed, profile):
    """The cluster of a seed, in memory. In every third one, brokers create the internal topics when they need them."""
    scenario = draw_scenario(seed, RunOptions(profile, size=SIZES[profile]), (*CHECKS, Punctuality))
    cluster, anyone, briefly = scenario.system.cluster, AnyOf(0, 1, 2), range(1, 100)
    topics = tuple(it for it in cluster.topics if it.name == "t" or (seed % 3 and it.name.startswith("__")))
    log = LOGS[profile] if seed % 3 else OFFSETS_TOPIC
    cluster = replace(cluster, topics=topics, disk=None, quorum=None, load_batches=(1, 4)[seed % 2])
    faults = (
        Network(2, timeout_ms=20),
        ElectLeader(Leader(None, None), when=Every(60)),
        ElectLeader(Leader(log, None), None, briefly, when=Every(300)),
        Isolate(anyone, range(1, 3 * cluster.replica_lag_time_max_ms), Role.BROKERS, when=Every(700)),
        Isolate(anyone, briefly, Role.BROKERS, when=Every(150)),
        Isolate(anyone, range(1, 300), Role.CONTROLLERS, "received", when=Every(200)),
        Stop(anyone, briefly, when=Every(1500)),
        Kill(0, briefly, "unflushed", when=Every(1500)),
        *(CleanLog(it, when=Every(100)) for it in dict.fromkeys(("t", OFFSETS_TOPIC, log))),
    )
    return replace(scenario, system=type(scenario.system)(cluster), workload=(), faults=faults)


class Crowd:
    """The methods with the names of the profiles send the requests of one round."""

    def __init__(self, seed, profile):
        self.stranger, self.act = Stranger(seed, profile, scenario_of(seed, profile)), getattr(self, profile)
        self.run, self.pick, self.cluster = self.stranger.run, self.stranger.pick, self.stranger.run.cluster
        self.past, self.batches, self.numbers = [], {}, iter(range(1, 1 << 20))
        self.is_classic = bool(seed % 4)
        """The protocol of the next members of the group that is not configured."""

    def take_part(self):
        """Returns what is wrong."""
        for _ in range(ROUNDS):
            self.run.run_events(self.pick(0, EVENTS_BETWEEN, 2 * EVENTS_BETWEEN))
            self.act()
            if self.past and self.pick(0, 0, 0, 1):
                broker, request = self.pick(*self.past[-30:])
                self.stranger.send(broker, self.pick(request, self.stranger.twist(request)))
        return self.stranger.finish()

    def send(self, broker, request):
        self.past.append((broker, request))
        self.stranger.send(broker, request)

    def leader_of(self, topic):
        """A replica of a topic that believes to lead."""
        replicas = (it for broker in self.cluster.brokers for it in broker.replicas.values() if it.leads)
        return self.pick(*[it for it in replicas if it.state.topic.name == topic] or [None])

    def group_at(self, group_id):
        """A broker that believes to coordinate a group, and the group if it has that. If none does, one is asked."""
        found = [(it.number, c) for it in self.cluster.brokers if (c := it.groups.coordinator_of(group_id))]
        if not found:
            self.stranger.send(0, protocol.FindCoordinatorRequest(group_id))
            return 0, None
        broker, coordinator = self.pick(*found)
        return broker, coordinator.groups[group_id].group if group_id in coordinator.groups else None

    def offsets(self, partitions=(0, 1)):
        return (protocol.PartitionOffset(self.pick(*partitions or (0,)), next(self.numbers)),)

    # -- groups

    def groups(self):
        name = self.pick("g", GROUP)
        broker, group = self.group_at(name)
        is_free = name == GROUP and not (group and (group.members or getattr(group, "expected", None)))
        self.is_classic ^= is_free and self.pick(0, 0, 0, 0, 1)
        is_classic = self.is_classic if is_free else not isinstance(group, ConsumerGroup)
        group = None if is_free else group
        requests = self.of_classic_members(group) if is_classic else self.of_members(group)
        for request in (self.stranger.visit(name),) if self.pick(0, 0, 0, 0, 0, 1) else list(requests):
            self.send(broker, structs.replace(request, group_id=name))

    def of_classic_members(self, group):
        """Most members do what the state of their group asks for."""
        pick, members = self.pick, group.members if group else {}
        timeouts = pick(None, None, (400, 100), (150, 300))
        if len(members) < pick(0, 0, 0, 1, 2, 4) or not members:
            yield protocol.JoinGroupRequest(
                NO_MEMBER, next(self.numbers), pick(None, None, 0, 1), -1, 0, timeouts_ms=timeouts
            )
        for number in group.expected if group and pick(0, 1, 1) else ():
            yield protocol.JoinGroupRequest(number, number, None, -1, 0, timeouts_ms=timeouts)
        for number, it in (item for item in members.items() if pick(0, 1, 1)):
            who = number, it.instance, group.generation
            join = protocol.JoinGroupRequest(number, number, *who[1:], it.assignment, timeouts_ms=timeouts)
            assignments = {n: 1 << pick(0, 1, 2) for n in members}
            others = (
                join, protocol.HeartbeatRequest(*who), protocol.OffsetCommitRequest(*who, self.offsets()),
                protocol.HeartbeatRequest(*who), protocol.SyncGroupRequest(*who, assignments),
            )  # fmt: skip
            restart = structs.replace(join, member_id=NO_MEMBER, spare=next(self.numbers))
            rare = protocol.LeaveGroupRequest(number), restart if it.instance is not None else join
            due = {State.PREPARING_REBALANCE: [join], State.COMPLETING_REBALANCE: [others[-1]]}.get(group.state, others)
            yield pick(*[pick(*due)] * 6, pick(*others), pick(*others, *rare))

    def of_members(self, group):
        """The members of KIP-848. Some do not give their partitions up."""
        pick, members = self.pick, group.members if group else {}
        heartbeat = protocol.ConsumerGroupHeartbeatRequest
        if len(members) < pick(0, 0, 0, 1, 2, 4) or not members:
            yield heartbeat(next(self.numbers), pick(None, None, 0, 1), protocol.JOINS, 0, ("t",), pick(None, 80))
        for number, it in (item for item in members.items() if pick(0, 1) and item[1].epoch > 0):
            who, held = (number, it.instance), it.assigned | it.pending_revocation
            owned = it.assigned if number % 3 and pick(0, 1) else held
            partitions = [p for p in range(held.bit_length()) if held >> p & 1]
            leave = protocol.LEAVES if it.instance is None else pick(protocol.LEAVES, protocol.LEAVES_FOR_A_WHILE)
            yield pick(
                *[heartbeat(*who, it.epoch, owned, it.topics)] * 8,
                heartbeat(*who, pick(it.previous_epoch, protocol.JOINS, leave), pick(owned, 0), it.topics),
                protocol.OffsetCommitRequest(*who, pick(it.epoch, it.previous_epoch), self.offsets(partitions)),
                protocol.OffsetFetchRequest(number, pick(it.epoch, it.previous_epoch), 3, require_stable=False),
            )

    # -- transactions

    def transactions(self):
        """Three transactional ids write to the same partitions and stage offsets for the same group."""
        name, pick = self.pick("a", "b", "c"), self.pick
        services = [it.transactions for it in self.cluster.brokers]
        found = [(n, c) for n, it in enumerate(services) if (c := it.coordinators.get(it.index_of(name)))]
        if not found:
            self.stranger.send(0, protocol.FindTransactionCoordinatorRequest(name))
            return
        broker, coordinator = pick(*found)
        entry = coordinator.entries.get(name)
        producer, version = entry.current.producer if entry else NOBODY, 1 if name == "a" else 2
        is_given = producer[0] >= 0 and producer[1] < coordinator.settings.max_epoch  # the last epoch only fences
        if not is_given or pick(*[0] * 20, 1):
            asking = pick(NOBODY, producer) if is_given else NOBODY
            self.send(broker, protocol.InitTransactionsRequest(name, asking, pick(None, 300), version=version))
        elif entry.current.partitions and pick(0, 0, 1):
            self.send(broker, protocol.EndTxnRequest(name, producer, pick(0, 1, 2) > 0, version=version))
        else:
            pick(self.write, self.stage)(broker, name, producer, version)
        pick(
            self.look_around,
            self.look_around,
            self.look_at_offsets,
            self.look_at_offsets,
            self.change_topics,
            self.write_everywhere,
        )()

    def write(self, coordinator, name, producer, version):
        if (leader := self.leader_of("x") if self.pick(0, 1) else None) or (leader := self.leader_of("t")):
            entry, value = leader.producers.states.entries.get(producer[0]), b"%d" % next(self.numbers)
            sequence = entry.last_sequence + 1 if entry and entry.epoch == producer[1] else 0
            record = Record(0, self.run.now, self.pick(b"a", b"b"), value)
            data = encode(Batch(0, [record], producer=Producer(*producer, sequence), is_transactional=True))
            data = self.batches.setdefault((leader.partition, producer, sequence), data)
            self.send(
                coordinator, protocol.AddPartitionsToTxnRequest(name, producer, leader.partition, version=version)
            )
            self.send(
                leader.number, protocol.TransactionalProduceRequest(name, 50, leader.partition, data, version=version)
            )

    def stage(self, coordinator, name, producer, version):
        self.send(coordinator, protocol.AddOffsetsToTxnRequest(name, producer, GROUP, version=version))
        commit = protocol.TxnOffsetCommitRequest(-1, None, -1, self.offsets(), name, producer, version, group_id=GROUP)
        self.send(self.group_at(GROUP)[0], commit)

    def write_everywhere(self):
        """One request for several partitions, whose time may be up when only some have replicated it."""
        broker, data = self.pick(*self.cluster.brokers), encode(Batch(0, [Record(0, self.run.now, b"c", b"")]))
        batches = tuple((p, data) for p, it in broker.replicas.items() if it.state.topic.name in ("t", "x"))
        if len(batches) > 1:
            self.stranger.send(broker.number, protocol.ProduceRequest(ACKS_ALL, self.pick(1, 50), batches))

    def look_around(self):
        if leader := self.leader_of("t"):
            for request in self.stranger.read(leader):
                self.stranger.send(leader.number, request)

    def look_at_offsets(self):
        self.stranger.send(self.group_at(GROUP)[0], self.stranger.visit(GROUP, joins=False))

    def change_topics(self):
        """A new partition is unknown to some brokers for a while."""
        create = protocol.CreateTopicsRequest((Topic("x", 1, 1, 1),))
        if self.cluster.metadata.next_partition < 12:
            self.stranger.send(self.pick(0, 1, 2), self.pick(*[create] * 4, protocol.DeleteTopicsRequest(("x",))))

    # -- share groups

    def share_groups(self):
        """Three members take records, and accept or release some that they hold. Some groups begin late."""
        pick, member, name = self.pick, self.pick(1, 2, 3), f"s{self.pick(0, len(self.past) // 40)}"
        if (leader := self.leader_of("t")) is None:
            return
        share = self.cluster.brokers[leader.number].shares.shares.get((name, leader.partition))
        held = [offset for offset, lock in share.locks.items() if lock.member == member] if share else []
        if held and pick(0, 1):
            parts = [], [], [], []  # accepted, released, gaps, and left as they are
            for offset in held:
                parts[pick(0, 0, 1, 2, 3)].append(offset)
            request = protocol.ShareAcknowledgeRequest(name, member, leader.partition, *map(tuple, parts[:3]))
        else:
            request = protocol.ShareFetchRequest(name, member, leader.partition, pick(1, 3))
        self.send(leader.number, request)
        if pick(0, 1):
            self.cluster.partitions[leader.partition].append(
                leader, EncodedBatch.of(encode(self.next_batch(leader))), 1
            )

    def next_batch(self, leader):
        """A batch of a producer whose transactions need no coordinator, or a marker."""
        entry = leader.producers.states.entries.get(0)
        if entry and entry.transaction_start is not None and self.pick(0, 0, 1):
            end = EndTransaction(self.pick(ControlType.COMMIT, ControlType.ABORT), 0)
            record = Record(0, self.run.now, *encode_control(end))
            return Batch(0, [record], producer=Producer(0, 0, -1), is_transactional=True, is_control=True)
        found = [Record(n, self.run.now, self.pick(b"a", b"b"), b"") for n in range(self.pick(1, 2))]
        return Batch(0, found, producer=Producer(0, 0, entry.last_sequence + 1 if entry else 0), is_transactional=True)
