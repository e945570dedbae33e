"""A client that sends what no application of a run does: odd questions, and other clients' requests with a twist.

It upsets the applications, so only the brokers are judged: by the specs of partitions and coordinators, and by the
rules of the services. Each of its requests must get exactly one response.
"""

from collections import Counter, defaultdict

from msgspec import structs

from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulator.checks.check import Check
from logproof.checkers.simulator.checks.services import Services
from logproof.checkers.simulator.checks.specs import GroupSpecs, PartitionSpecs
from logproof.checkers.simulator.checks.transactions import DECIDED, LOADED, Transactions
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.scheduler import PROMPT
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.violation import Property
from logproof.model import protocol
from logproof.model.deployment import OUTSIDE
from logproof.model.protocol import EARLIEST, LATEST, NO_EPOCH, RequestId, Topic

ANSWERED = Property("REP-8", "requests_are_answered", "a broker that keeps running answers each request once")
ROUNDS, EVENTS_BETWEEN = 80, 25
TWISTED = protocol.GroupRequest, protocol.TransactionRequest, protocol.ShareRequest, protocol.ProduceRequest
MAY_WAIT = protocol.JoinGroupRequest, protocol.SyncGroupRequest
"""These wait for other members, and a later request of the same member takes their place."""
NUMBERS = "generation", "member_epoch", "member_id", "max_records"
FLAGS = "committed", "require_stable", "verify_only"
OTHER_VALUES = {"topics": ("t", "x"), "rebalance_timeout_ms": 300, "transaction_timeout_ms": 300}
BOTH = False, True


class Eavesdropper(Check):
    """Keeps the last requests of each type, with their brokers."""

    def __init__(self, run):
        super().__init__(run)
        self.heard = defaultdict(list)

    def receive_request(self, broker, request_id, request, _now):
        """A first JoinGroup brings the new member id that a coordinator would draw, so it can't be repeated."""
        is_first = isinstance(request, protocol.JoinGroupRequest) and request.member_id == protocol.NO_MEMBER
        if request_id.client != OUTSIDE and isinstance(request, TWISTED) and not is_first:
            self.heard[type(request)][:-3] = []
            self.heard[type(request)].append((broker, request))


class Stranger:
    """Takes part in the run of a seed."""

    def __init__(self, seed, profile):
        checks = PartitionSpecs, GroupSpecs, Transactions, Services, Eavesdropper
        self.run = Simulation(draw_scenario(seed, RunOptions(profile), checks), seed)
        self.choices, self.sent = choices_from_seed(seed), []
        for check in (it for it in self.run.checks if isinstance(it, GroupSpecs)):
            for group in check.groups.values():
                group.end_journal("a stranger speaks for its members")

    def pick(self, *things):
        return self.choices.pick(things, "what a stranger sends")

    def send(self, number, request):
        broker = self.run.cluster.brokers[number]
        if self.run.scheduler.is_running(number) and not broker.has_stopped:
            self.sent.append((broker, broker.records, request))
            now = self.run.now + self.run.scheduler.clocks.get(number, 0)
            broker.handle(RequestId(OUTSIDE, len(self.sent) - 1), request, now)
            self.run.deployment.send_answers()

    def read(self, replica):
        """Ask about the borders of a log and of its batches."""
        log, partition, known, pick = replica.log, replica.partition, replica.state.leader_epoch, self.pick
        epoch, at = pick(known, known, known, NO_EPOCH, known - 1, known + 1), pick(*range(len(log.batches) + 1))
        batches, near = log.batches[at : at + pick(1, 2, 3)], pick(-1, 0, 0, 1)
        first = [it.header for it in batches[:1]]
        offset = pick(log.start_offset, replica.high_watermark, log.end_offset) + near
        offset = pick(offset, *(it.base_offset for it in first), *(it.next_offset - 1 for it in first))
        part = protocol.FetchPartition(partition, offset, epoch, sum(len(it.data) for it in batches) + near)
        rack = pick(None, None, *replica.state.replicas)
        timestamp = pick(EARLIEST, LATEST, self.run.now, *(max(it.max_timestamp + near, 0) for it in first * 3))
        yield protocol.FetchRequest((part,), pick(0, 0, 30), rack, pick(*BOTH))
        yield protocol.ListOffsetsRequest((protocol.OffsetQuery(partition, timestamp, epoch),))
        yield protocol.OffsetForLeaderEpochRequest((protocol.EpochQuery(partition, pick(*range(known + 2)), epoch),))

    def administer(self):
        """Topics of its own come and go, and the offsets of groups."""
        pick, name = self.pick, self.pick("x", "x", "y")
        topic = Topic(name, pick(0, 1, 1, 2), pick(1, 1, 1, 9), 1, configs=pick((), (("max.message.bytes", "900"),)))
        requests = [
            protocol.CreateTopicsRequest((topic,)),
            protocol.CreatePartitionsRequest(((name, pick(1, 2, 3)),)),
            protocol.DeleteTopicsRequest(pick((name,), ("x", "y"))),
            protocol.AlterConfigsRequest(((name, (("max.message.bytes", pick(None, "800")),)),)),
        ]
        for group in self.run.cluster.settings.all_groups:
            requests += (
                protocol.OffsetFetchRequest(-1, -1, pick(1, 3, 15), pick(*BOTH), group_id=group.group_id),
                protocol.OffsetDeleteRequest(pick(1, 2, 3), group_id=group.group_id),
                protocol.DeleteGroupRequest(group_id=group.group_id),
            )
        return pick(*requests)

    def twist(self, request):
        """A request as it was, or with one field that is a little different."""
        changes, pick = [{}], self.pick
        for name, value in structs.asdict(request).items():
            if name == "member_id" and isinstance(request, protocol.SyncGroupRequest):
                continue  # a leader always brings assignments
            if name in NUMBERS and value >= 0:
                changes.append({name: max(value + pick(-1, 1), int(name == "generation"))})  # there is no generation 0
            elif name in FLAGS:
                changes.append({name: not value})
            elif name in OTHER_VALUES:
                changes.append({name: OTHER_VALUES[name]})
            elif name == "producer" and value[1] >= 0:
                changes.append({name: (value[0], max(value[1] + pick(-1, 1), 0))})
        return structs.replace(request, **pick(*changes))

    def take_part(self):
        """Returns what is wrong."""
        run, heard = self.run, self.run.check(Eavesdropper).heard
        for _ in range(ROUNDS):
            run.run_events(EVENTS_BETWEEN)
            broker = self.pick(*run.cluster.brokers)
            for request in self.read(self.pick(*broker.replicas.values())) if broker.replicas else ():
                self.send(broker.number, request)
            if self.choices.happens("a stranger administers", once_in=3):
                self.send(broker.number, self.administer())
            if heard:
                number, request = self.pick(*self.pick(*heard.values()))
                self.send(number, self.twist(request))
        about_brokers = DECIDED.name, LOADED.name
        unanswered = self.wait_for_responses()
        found = [it for it in run.violations if it.check != "rule" or it.property in about_brokers]
        return [*map(run.explain, found), *unanswered]

    def wait_for_responses(self):
        run = self.run
        run.state.is_healed, run.scheduler.fates = True, PROMPT
        run.end_faults()
        for _ in range(200):
            counts = Counter(it.request_id.correlation_id for it in run.deployment.answers)
            due = [(it[2], counts[n]) for n, it in enumerate(self.sent) if counts[n] != 1 and is_owed(*it)]
            if not due:
                return []
            run.run_for(50)
        return [ANSWERED.violated(f"{request} has {count} responses") for request, count in due]


def is_owed(broker, records, request):
    """A broker that has stopped since a request has other services."""
    return broker.records is records and not isinstance(request, MAY_WAIT) and getattr(request, "acks", 1) != 0
