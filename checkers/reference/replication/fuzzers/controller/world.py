"""A controller under test among abstract brokers. It carries out what happens, tells it, and checks the properties."""

from collections.abc import Callable
from functools import reduce
from operator import or_
from typing import NamedTuple

from msgspec import structs

from logproof.checkers.reference.replication.fuzzers.controller import calls
from logproof.checkers.reference.replication.fuzzers.controller.brokers import Broker, Replica
from logproof.checkers.reference.replication.fuzzers.controller.calls import (
    AnyCall,
    ControllerUnderTest,
    Partition,
    Replicas,
    State,
)
from logproof.checkers.reference.replication.fuzzers.controller.decision_states import Decided
from logproof.checkers.reference.replication.fuzzers.controller.properties import Promise
from logproof.checkers.reference.replication.rules import DECISIONS_FOLLOW_THE_SPEC, LEADERS_HAVE_ACKNOWLEDGED_RECORDS
from logproof.checkers.results.refusals import FirstRefusal
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place, PropertyViolated

REASSIGNMENTS_KEEP_THE_ISR = rule_of(
    "REP-6", "a reassignment does not take the ISR below min.insync.replicas", supports="REP-6.loss"
)
THE_CONTROLLER_DECIDES = rule_of(
    "REP-8",
    "the controller throws no exception at a valid request",
    control="directory_index_is_stale",
    supports="REP-8.leader",
)
name_rules(globals())


class Decision(NamedTuple):
    """A line of the story: what a call has changed. Most lines are never read, so the text is made on demand."""

    cause: str
    call: AnyCall
    before: State
    after: State

    def __str__(self) -> str:
        if self.after.exception is not None:
            return f"{self.cause}: the controller throws {self.after.exception}"
        if self.after.error not in {"NONE", "NEW_LEADER_ELECTED"}:
            return f"{self.cause}: {self.after.error}"
        old = list(map(str, self.before.partitions))
        changes = [
            f"t-{index} has {partition}"
            for index, partition in enumerate(self.after.partitions)
            if old[index : index + 1] != [str(partition)]
        ]
        return f"{self.cause}: {'; '.join(changes)}" if changes else self.cause

    def begins_spare_epoch(self) -> bool:
        """Whether a partition gets a leader epoch that the spec allows, but does not need."""
        return any(
            new.leader_epoch > old.leader_epoch and new.leader == old.leader and set(old.replicas) <= set(new.replicas)
            for old, new in zip(self.before.partitions, self.after.partitions, strict=False)
        )


class World:
    """The brokers, the controller's latest state, and what was promised for each partition."""

    def __init__(self, controller: ControllerUnderTest, brokers: int, log_step: Callable[[object], None]) -> None:
        self.controller = controller
        self.log_step = log_step
        self.state = controller.perform(calls.Begin(brokers))
        self.brokers = [Broker(number, self.state) for number in range(brokers)]
        self.promises: list[Promise] = []
        self.slow_requests: list[calls.AlterPartition] = []
        self.next_record = 1
        self.refusal = FirstRefusal(log_step)
        self.last_leaders: dict[int, int] = {}
        self.has_kept_elr = False
        """Whether an ELR has outlived its switch (the finding disabled-elr). The spec has no such ELR."""

    # -- the controller

    def call(self, call: AnyCall, cause: str) -> State:
        """Let the controller decide. The brokers that keep up with the metadata log read the decision."""
        before = self.state
        after = self.controller.perform(call)
        self.state = after
        self.log_step(Decision(cause, call, before, after))
        if rule := THE_CONTROLLER_DECIDES.fails_if(after.exception):
            raise PropertyViolated(rule.violated(f"{cause}, and the controller throws {after.exception}"))
        self.follow_spec(Decided(call, before, after, self.brokers))
        has_changed = after.partitions != before.partitions or after.min_isr != before.min_isr
        if after.topic != before.topic or not after.partitions:
            self.promises = [Promise(index, len(partition.isr) - 1) for index, partition in enumerate(after.partitions)]
        else:
            for index, (old, new) in enumerate(zip(before.partitions, after.partitions, strict=True)):
                if old != new:
                    self.follow_change(call, index, old, new)
        for promise, partition in zip(self.promises, after.partitions, strict=True):
            min_isr = min(after.min_isr, len(partition.replicas)) if after.has_elr else 1
            promise.note_isr(len(partition.isr), min_isr)
        for broker in self.brokers:
            if broker.unread is not None:
                broker.unread.append(after)
            elif broker.is_running and broker.metadata is before and not has_changed:
                broker.metadata = after  # none of its replicas is concerned
            elif broker.is_running:
                self.read(broker, after)
        return after

    def follow_spec(self, decided: Decided) -> None:
        """Let the spec judge what a decision has done to each partition."""
        after = decided.after
        self.has_kept_elr |= not after.has_elr and any(partition.elr for partition in after.partitions)
        if self.has_kept_elr:
            return
        for index, partition in enumerate(after.partitions):
            for rule, problem in decided.cases_of(index, self.last_leaders.get(index)):
                if rule.fails_if(problem):
                    violation = rule.violated(problem, Place("t", index))
                    if rule is not DECISIONS_FOLLOW_THE_SPEC:
                        raise PropertyViolated(violation)
                    self.refusal.note(violation)
            if partition.leader is not None:
                self.last_leaders[index] = partition.leader

    def follow_change(self, call: AnyCall, index: int, old: Partition, new: Partition) -> None:
        """Note what a change of a partition means for its promise."""
        promise = self.promises[index]
        if new.leader != old.leader:
            promise.rule = LEADERS_HAVE_ACKNOWLEDGED_RECORDS
        if not set(old.replicas).issubset(new.replicas):
            # A reassignment may end with fewer complete replicas than min.insync.replicas (KAFKA-19975).
            candidates = (old.isr | old.elr | new.isr).intersection(new.replicas)
            promise.crashes_max = min(promise.crashes_max, len(candidates) - 1)
            self.check_completed_move(call, index, old, new)
        if isinstance(call, calls.AlterPartition):
            return
        is_allowed = self.state.allows_unclean or (isinstance(call, calls.Elect) and call.is_unclean)
        for member in new.isr - (old.isr | old.elr):
            promise.note_unclean_election(new.leader_epoch, self.log_of(member, index), is_allowed=is_allowed)

    def check_completed_move(self, call: AnyCall, index: int, old: Partition, new: Partition) -> None:
        """A reassignment has removed replicas. The ISR may be too small only if that of the old replicas was, too."""
        is_replaced = isinstance(call, calls.Reassign) and old.adding | old.removing
        if is_replaced or old.adding & old.removing or not isinstance(call, calls.AlterPartition | calls.Reassign):
            return
        in_sync = frozenset(call.isr) if isinstance(call, calls.AlterPartition) else old.isr
        needed = min(len(in_sync - old.adding), len(new.replicas), self.state.min_isr)
        REASSIGNMENTS_KEEP_THE_ISR.require(
            len(new.isr) >= needed, f"the reassignment of t-{index} ends with the ISR {sorted(new.isr)}"
        )

    def create_topic(self, assignment: tuple[Replicas, ...], min_isr: int) -> None:
        self.call(calls.CreateTopic(assignment, min_isr), f"topic t is created with min.insync.replicas={min_isr}")

    def reassign(self, index: int, target: Replicas | None) -> None:
        what = f"cancels the reassignment of t-{index}" if target is None else f"moves t-{index} to {list(target)}"
        if self.call(calls.Reassign(index, target), f"an operator {what}").error == "NONE":
            self.promises[index].target = target

    # -- metadata

    def read(self, broker: Broker, metadata: State) -> None:
        broker.read(metadata)
        for index, replica in broker.replicas.items():
            if replica.state.leader == broker.number:
                self.acknowledge(broker, index)

    def fall_behind(self, broker: Broker) -> None:
        if broker.unread is None and broker.is_running:
            self.log_step(f"broker {broker.number} falls behind with the metadata log")
            broker.unread = []

    def catch_up(self, broker: Broker) -> None:
        """Let a broker that lags read all of the metadata log."""
        if broker.unread is not None:
            broker.unread = None
            if broker.is_running:
                self.log_step(f"broker {broker.number} catches up with the metadata log")
                self.read(broker, self.state)

    # -- records

    def log_of(self, number: int, index: int) -> int:
        broker = self.brokers[number]
        replica = broker.replicas.get(index)
        return replica.log if replica is not None and broker.metadata.topic == self.state.topic else 0

    def append(self, leader: Broker, index: int, replica: Replica) -> None:
        self.log_step(f"broker {leader.number} appends a record to t-{index}")
        replica.log |= self.next_record
        self.next_record <<= 1
        self.acknowledge(leader, index)

    def acknowledge(self, leader: Broker, index: int) -> None:
        """Let a broker that believes it leads advance its high watermark."""
        replica = leader.led_replica(index)
        if replica is None or not replica.log or not leader.has_min_isr(replica):
            return
        if leader.metadata.topic != self.state.topic or not self.promises:
            return
        promise = self.promises[index]
        records = replica.replicated_records() & ~promise.acknowledged & ~promise.given_up
        if records and replica.state.leader_epoch >= promise.unclean_epoch:
            promise.acknowledged |= records
            count = promise.acknowledged.bit_count()
            self.log_step(f"broker {leader.number} acknowledges: t-{index} has {count} acknowledged now")

    def fetch(self, follower: Broker, index: int) -> bool:
        """Let a follower copy its leader's log, and join the ISR. Returns False if that is impossible or no news."""
        own = follower.replicas.get(index)
        if own is None or own.state.leader is None or own.state.leader == follower.number or not follower.is_serving:
            return False
        leader = self.brokers[own.state.leader]
        source = leader.led_replica(index)
        if source is None or leader.metadata.topic != follower.metadata.topic:
            return False
        if source.state.leader_epoch != own.state.leader_epoch or follower.number not in source.state.replicas:
            return False
        is_outside = follower.number not in source.state.isr and follower.number in leader.metadata.unfenced
        may_join = is_outside and source.pending is None
        if own.log == source.log == source.followers.get(follower.number, 0) and not may_join:
            return False
        self.log_step(f"broker {follower.number} fetches t-{index} from broker {leader.number}")
        own.log = source.log
        source.followers[follower.number] = source.log
        self.acknowledge(leader, index)
        if may_join:
            self.request_isr(leader, index, source.state.isr | {follower.number}, follower)
        return True

    # -- the ISR

    def request_isr(self, leader: Broker, index: int, isr: frozenset[int], new_member: Broker | None = None) -> None:
        replica = leader.replicas[index]
        replica.pending = calls.AlterPartition(
            leader.metadata.topic,
            index,
            leader.number,
            replica.state.leader_epoch,
            replica.state.partition_epoch,
            isr=tuple(sorted(isr)),
            new_member=None if new_member is None else new_member.number,
            new_member_session=0 if new_member is None else new_member.session,
        )
        if leader.has_slow_requests:
            self.log_step(
                f"broker {leader.number} sends a request for the ISR {sorted(isr)} of t-{index}, which is slow"
            )
            self.slow_requests.append(replica.pending)
        else:
            self.deliver(replica.pending)

    def deliver(self, request: calls.AlterPartition) -> None:
        """Let the controller decide on a request for another ISR, and its leader handle the response."""
        index = request.partition
        leader = self.brokers[request.leader]
        after = self.call(request, f"broker {leader.number} requests the ISR {list(request.isr)} for t-{index}")
        replica = leader.led_replica(index)
        if replica is None or replica.pending is not request:
            return
        # After any other response, the leader waits for the metadata log.
        if after.error == "INELIGIBLE_REPLICA":
            replica.pending = None
        elif after.error == "NONE" and after.partitions[index].leader_epoch == replica.state.leader_epoch:
            new = after.partitions[index]
            replica.adopt(structs.replace(replica.state, isr=new.isr, partition_epoch=new.partition_epoch))
        self.acknowledge(leader, index)

    # -- sessions

    def expire_session(self, broker: Broker) -> None:
        if broker.number in self.state.unfenced:
            self.call(calls.ExpireSession(broker.number), f"the session of broker {broker.number} expires")

    def send_heartbeat(self, broker: Broker) -> None:
        if broker.number not in self.state.unfenced:
            self.call(calls.Heartbeat(broker.number), f"broker {broker.number} is unfenced")

    def stop(self, broker: Broker) -> None:
        """A controlled shutdown."""
        broker.is_running = False
        if broker.number in self.state.unfenced:
            self.call(calls.ShutDown(broker.number), f"broker {broker.number} stops cleanly")
        else:
            self.log_step(f"broker {broker.number} stops cleanly")

    def crash(self, broker: Broker) -> None:
        self.log_step(f"broker {broker.number} crashes")
        broker.is_running = False
        broker.has_crashed = True

    def fail_disk(self, broker: Broker) -> None:
        broker.has_failed_disk = True
        self.call(calls.FailDisk(broker.number), f"broker {broker.number} reports that a log directory has failed")

    def restart(self, broker: Broker, *, loses_records: bool) -> None:
        """Register a broker that is down. A crash may have cost the records, and a failed disk is replaced."""
        self.expire_session(broker)
        is_clean = not (broker.has_crashed or broker.has_failed_disk)
        cause = f"broker {broker.number} registers after {'a clean' if is_clean else 'an unclean'} shutdown"
        if not is_clean:
            for promise, partition in zip(self.promises, self.state.partitions, strict=True):
                promise.crashes += broker.number in partition.replicas
        if broker.has_failed_disk or (broker.has_crashed and loses_records):
            cause += ", without its records"
            self.lose_logs(broker)
        self.slow_requests = [request for request in self.slow_requests if request.leader != broker.number]
        for replica in broker.replicas.values():
            replica.followers = {}
            replica.pending = None
        broker.session += 1
        broker.unread = None
        broker.is_running = True
        broker.has_crashed = False
        broker.has_failed_disk = False
        self.call(calls.Register(broker.number, is_clean), cause)

    def lose_logs(self, broker: Broker) -> None:
        """Empty a broker's logs. No controller can save the last copy of a record, or one without the ELR."""
        for replica in broker.replicas.values():
            replica.log = 0
        for index, (promise, partition) in enumerate(zip(self.promises, self.state.partitions, strict=True)):
            if broker.number in partition.replicas:
                promise.give_up_all_but(reduce(or_, (self.log_of(number, index) for number in partition.replicas)))
            if not self.state.has_elr and (partition.isr or partition.elr) == {broker.number}:
                promise.give_up_all_but(0)

    # -- properties

    def check_leaders(self) -> None:
        for index, partition in enumerate(self.state.partitions):
            if partition.leader is not None:
                self.promises[index].check_leader(partition.leader, self.log_of(partition.leader, index))

    def find_incomplete_candidate(self) -> Broker | None:
        """A replica in the ISR or the ELR that lacks acknowledged records."""
        for index, partition in enumerate(self.state.partitions):
            if acknowledged := self.promises[index].acknowledged:
                for number in partition.replicas:
                    is_candidate = number in partition.isr or number in partition.elr
                    if is_candidate and acknowledged & ~self.log_of(number, index):
                        return self.brokers[number]
        return None
