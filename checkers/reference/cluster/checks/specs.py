"""Lets an instance of its compiled spec follow each partition, group of any kind, client, and the controllers."""

from dataclasses import replace

from logproof.checkers.environment.capacities import NODES
from logproof.checkers.oracle.fields import Write
from logproof.checkers.oracle.spec_checker import SpecChecker
from logproof.checkers.reference.offsets.mapping.consumer_states import ConsumerStates
from logproof.checkers.reference.quorum.mapping.quorum_states import QuorumStates
from logproof.checkers.reference.rebalancing.mapping.follower import PARTITIONS, GroupFollower
from logproof.checkers.reference.rebalancing.mapping.share_states import ShareStates
from logproof.checkers.reference.replication.mapping.cluster_states import PartitionStates
from logproof.checkers.reference.transactions.mapping.producer_states import ProducerStates
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.client.applications import Sender
from logproof.model.client.fetcher import PositionObserver
from logproof.model.client.processor import Processor
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import Partition
from logproof.model.declarations.hooks import listener
from logproof.model.deployment import System
from logproof.model.events import CONTROLLER, Message
from logproof.model.log.records.batch import records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import OFFSETS_TOPIC, SHARE_STATE_TOPIC, GroupRequest, JoinGroupRequest, Request, RequestId
from logproof.model.quorum.events import RefuseFetch
from logproof.model.quorum.messages import Fetch
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.model.quorum.observer import Observer as QuorumObserver
from logproof.model.share.coordinator import SNAPSHOTS
from logproof.model.share.share_partition import ShareObserver
lazy from logproof.checkers.reference.quorum.mapping.quorum_oracle import oracle_for

COORDINATORS_KEEP_TO_THE_SPEC = rule_of(
    "GRP-1", "each step of a coordinator is one that the spec allows", "service", supports="GRP-1.owner"
)
LEADERS_NEED_A_MAJORITY = rule_of("QUO-3.resigns", "a leader gets more time only when a majority has fetched")
HELD_FETCHES_ARE_ANSWERED = rule_of("QUO-6", "a deposed controller refuses the fetches that it holds back")
name_rules(globals())


RECENT_EFFECTS = 50
"""How many of the last effects are searched for the refusal of a fetch."""


class PartitionSpecs(Check):
    """`specs.replication.whole_replication` for each partition."""

    def begin(self) -> None:
        for partition in self.run.cluster.partitions.values():
            self.create_partition(partition)

    @listener
    def create_partition(self, partition: Partition) -> None:
        """Let another instance of the spec follow a new partition."""
        if self.run.log_tracker.is_running:
            self.follow(partition)

    def follow(self, partition: Partition, settled_offset: int | None = None) -> PartitionStates:
        states = PartitionStates(partition, self.run.cluster.metadata, self.run.events, settled_offset)
        self.spec_checkers.append(SpecChecker("cluster", states, place=self.run.log_tracker.places[partition.id]))
        self.spec_checkers[-1].ids = {"replica": states.brokers}
        return states


# ---------------------------------------------------------------------------------------------------------- controllers


class WatchedQuorum(QuorumStates):
    """The journal of a quorum, and the fetches that its leaders hold back."""

    def __init__(self, run: Run, settings: QuorumSettings) -> None:
        super().__init__(oracle_for(settings.voters), run.events)
        self.run = run
        self.waiting = dict[int, Fetch]()
        self.contacts: dict[int, tuple[int, set[int]]] = {}
        """For each epoch, when the time of the leader ends, and who has fetched since it began."""

    @listener
    def park_fetch(self, leader: int, follower: int) -> None:
        """A fetch waits."""
        self.waiting[follower] = self.quorum.fetches[follower]
        self.hear(leader, follower)

    @listener
    def handle_fetch(self, leader: int, follower: int) -> None:
        """A leader has counted or responded to a fetch."""
        super().handle_fetch(leader, follower)
        self.hear(leader, follower)

    def hear(self, leader: int, follower: int) -> None:
        """Check that only a majority renews a leader's time. The spec has no time, and lets a leader stay for ever."""
        node = self.quorum.nodes[leader].state()
        voters = node.log.voters
        end_ms, heard = self.contacts.setdefault(node.epoch, (node.timer, {leader}))
        if not self.quorum.fetches[follower].request.is_impostor:
            heard.add(follower)
        if node.timer != end_ms:
            self.contacts[node.epoch] = node.timer, {leader}
            if rule := LEADERS_NEED_A_MAJORITY.fails_if(2 * len(heard & voters) <= len(voters)):
                problem = f"of the voters {sorted(voters)}, it has heard only {sorted(heard & voters)}"
                self.run.report(rule.violated(problem, Place(member=f"controller {leader}")))

    def write(self, action: str, arguments: tuple[int, ...], *parts: Write) -> None:
        """Append a step, after which a leader may have lost its role."""
        super().write(action, arguments, *parts)
        quorum = self.quorum
        if action in ("leader_add_voter", "leader_remove_voter"):  # the leader's time begins anew
            leader = quorum.nodes[CONTROLLER + arguments[0]]
            self.contacts.pop(leader.state().epoch, None)
        for follower in [number for number, fetch in self.waiting.items() if not quorum.nodes[fetch.receiver].leads]:
            fetch = self.waiting.pop(follower)
            refusal = RefuseFetch(follower)
            is_refused = any(
                isinstance(effect, Message) and effect.delivery == refusal
                for effect in quorum.effects[-RECENT_EFFECTS:]
            )
            if (
                fetch is quorum.fetches.get(follower)
                and fetch.response is None
                and (rule := HELD_FETCHES_ARE_ANSWERED.fails_if(not is_refused))
            ):
                place = Place(member=f"controller {fetch.receiver}")
                self.run.report(rule.violated(f"the fetch of controller {follower} gets no response", place))


def quorum_of(run: Run) -> QuorumSettings | None:
    """The settings of the controllers, unless there is a single one."""
    return run.description.cluster.quorum if isinstance(run.description, System) else run.description


class QuorumSpec(Check):
    """`specs.quorum` for the controllers."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        settings = quorum_of(run)
        assert settings is not None
        self.states = WatchedQuorum(run, settings)

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return quorum_of(run) is not None

    @listener
    def observe_quorum(self) -> QuorumObserver:
        """The journal."""
        return self.states

    def begin(self) -> None:
        controllers = self.run.cluster.controllers if self.run.has_cluster else None
        self.states.begin(controllers.quorum if isinstance(controllers, ControllerQuorum) else self.run.quorum)
        self.spec_checkers.append(SpecChecker("quorum", self.states, place=Place("__cluster_metadata", 0)))
        self.spec_checkers[-1].ids = {"voter": range(CONTROLLER, CONTROLLER + NODES)}


# --------------------------------------------------------------------------------------------------------------- groups


class GroupSpecs(Check):
    """The main spec of its protocol for each group, also for the group of the processors of transactions."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.groups = {group.group_id: GroupFollower(group, run.events) for group in run.system.cluster.all_groups}
        self.shown: GroupFollower | None = None
        """The group without a journal whose request is being handled."""
        self.partitions: list[str] = []
        run.log_tracker.on_commit.append(self.note_commit)

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and bool(run.system.cluster.all_groups)

    def begin(self) -> None:
        for name, group in self.groups.items():
            group.begin(self.run.deployment)
            group.sessions.elapsed_ms = self.elapsed_ms
            self.spec_checkers.append(SpecChecker("group", group.journal, readings_once_in=1, place=Place(group=name)))
            self.spec_checkers[-1].ids = {"partition": self.partitions}

    def elapsed_ms(self, event: int) -> int:
        """The time from an event to the current one. If a clock was set back, the earliest reading counts."""
        now = self.run.scheduler.event_ms
        return now - min((time_ms for _, time_ms in self.run.events[event:]), default=now)

    @listener
    def observe_group(self, group_id: str) -> GroupObserver:
        """The journal of a group."""
        return self.groups[group_id].observers if group_id in self.groups else GroupObserver()

    @listener
    def create_partition(self, partition: Partition) -> None:
        """End the journals whose bounds are too small for the new partition."""
        self.partitions.append(str(self.run.log_tracker.places[partition.id]))
        if partition.id < PARTITIONS:
            return
        for group in self.groups.values():
            if partition.state().newest.topic.name in group.settings.topics:
                group.end_journal("a group reads more partitions than a journal can have")

    @listener
    def delete_partition(self, partition: Partition) -> None:
        """Groups may lose their log."""
        if partition.state().newest.topic.name != OFFSETS_TOPIC:
            return
        for group in self.groups.values():
            group.end_journal("the log of a group was deleted, or had an unclean election")
            group.journal.undecided.clear()
            group.journal.is_excused = True

    @listener
    def elect_uncleanly(self, partition: Partition) -> None:
        """Groups may lose the end of their log."""
        self.delete_partition(partition)

    def note_commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """Report to each group's journal how far its log is committed."""
        if partition.state().newest.topic.name != OFFSETS_TOPIC:
            return
        for name, group in self.groups.items():
            if partition is self.run.cluster.offsets_partition(name):
                group.journal.commit(batch.header.leader_epoch, batch.header.next_offset)

    @listener
    def receive_request(self, broker: int, request_id: RequestId, request: Request, now: int) -> None:
        """Note what a request does to sessions, or show it to the spec of a group that has no journal any more."""
        del request_id, now
        if not isinstance(request, GroupRequest):
            return
        group = self.groups.get(request.group_id)
        if group and isinstance(request, JoinGroupRequest) and request.has_changed_topics:
            group.note_changed_topics(self.run.cluster, broker, request)
        if group and group.journal.narrowing:
            self.shown = group
            group.show(self.run.cluster, broker, request)
        elif group and (served := group.group_on(self.run.cluster, broker)):
            group.sessions.receive_request(served, request)

    @listener
    def finish_request(self, broker: int, request_id: RequestId) -> None:
        """The group's spec has checked the steps of the request, and those of timers before it."""
        del request_id
        if (group := self.shown) is not None:
            self.shown = None
            group.show(self.run.cluster, broker, None)
            COORDINATORS_KEEP_TO_THE_SPEC.count()
            if problems := group.coordinator_checker.wrong:
                place = Place(group=group.settings.group_id, member=f"broker {broker}")
                self.run.report(COORDINATORS_KEEP_TO_THE_SPEC.violated(problems[0], place))


class ShareSpecs(Check):
    """`specs.rebalancing.share_partition` for each share group in each partition that it reads."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.journals: dict[bytes | None, ShareStates] = {}
        """Keyed by the keys of their records in `__share_group_state`."""
        self.stopped = ""
        """Why the journals have ended, if they have."""
        run.log_tracker.on_commit.append(self.note_commit)

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and run.system.cluster.share is not None

    @listener
    def observe_share(self, group_id: str, partition: int) -> ShareObserver:
        """Begin the journal of a share group in a partition."""
        run = self.run
        states = ShareStates(run.cluster.partitions[partition], run.events)
        self.journals[f"{group_id}:{partition}".encode()] = states
        states.stopped = self.stopped
        self.spec_checkers.append(
            SpecChecker("share group", states, place=replace(run.log_tracker.places[partition], group=group_id))
        )
        self.spec_checkers[-1].ids = {"replica": states.brokers}
        return states

    def note_commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """Report the committed states to their journals."""
        if partition.state().newest.topic.name == SHARE_STATE_TOPIC:
            for record in records(batch.data):
                self.journals[record.key].commit(SNAPSHOTS.decode(record.value or b""))

    @listener
    def delete_partition(self, partition: Partition) -> None:
        """Groups may lose their states."""
        if partition.state().newest.topic.name == SHARE_STATE_TOPIC:
            self.stopped = "the log of share groups was deleted, or had an unclean election"
            for states in self.journals.values():
                states.stopped = self.stopped

    @listener
    def elect_uncleanly(self, partition: Partition) -> None:
        """Groups may lose their last states."""
        self.delete_partition(partition)


# -------------------------------------------------------------------------------------------------------------- clients


class ClientSpecs(Check):
    """`transactions.producer` for each producer with sequence numbers, and `offsets.consumer` for consumers."""

    @listener
    def observe_positions(self, client: int) -> PositionObserver:
        """The journal of a consumer."""
        states = ConsumerStates(self.run.events)
        self.spec_checkers.append(SpecChecker("consumer", states, place=Place(member=f"consumer {client}")))
        return states

    def begin(self) -> None:
        run = self.run
        for number, client in run.deployment.clients.items():
            place = Place(member=run.name_of(number))
            if isinstance(client, Sender) and client.producer.settings.enable_idempotence:
                self.spec_checkers.append(
                    SpecChecker("producer", ProducerStates(client.producer, run.events), place=place)
                )
            if isinstance(client, Processor):
                self.spec_checkers.append(
                    SpecChecker(
                        "producer", ProducerStates(client.producer.idempotent_producer, run.events), place=place
                    )
                )
