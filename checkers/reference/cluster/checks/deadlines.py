"""Timers of groups and transactions. Their specs have no time, and let a timer end at any step.

Each rule compares two readings of one node's clock. A deadline must not be too late either. That its timer ends
is a matter of convergence.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from logproof.checkers.reference.offsets.rules import RETENTION_BEGINS_WHEN_EMPTY
from logproof.checkers.reference.rebalancing.mapping.delayed_members import (
    ENDLESS_DELAY,
    DelayedMembers,
    waits_for_its_coordinator,
)
from logproof.checkers.reference.rebalancing.rules import DELAYS_END, MEMBERS_SEND_HEARTBEATS_OR_LEAVE
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.time_bounds import longest_ms
from logproof.checkers.results.violation import Place, Violation
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model import protocol
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import Partition
from logproof.model.declarations.hooks import listener
from logproof.model.events import NEVER, TimedEvent
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.generations import Generations
from logproof.model.group.coordinator.generations import State as GroupState
from logproof.model.group.settings import Settings
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import TRANSACTIONS_TOPIC, Error, Request, RequestId
from logproof.model.transactions.coordinator import decode_records
from logproof.model.transactions.metadata import State, TransactionMetadata

TRANSACTIONS_GET_THEIR_TIME = rule_of(
    "TXN-6", "a transaction or its id ends only after its timeout", supports="TXN-6.served"
)
TRANSACTIONS_KEEP_THEIR_DEADLINE = rule_of(
    "TXN-6", "the timeout of a transaction counts from its start", supports="TXN-6.ends"
)
HEARTBEATS_NEED_POLLS = rule_of(
    "GRP-5", "a member leaves when it has not polled for max.poll.interval.ms", supports="max.poll.interval.ms"
)
MEMBERS_HAVE_DEADLINES = rule_of("GRP-5", "a member has the time that its timeouts give it", supports="GRP-5.owned")
MEMBERS_KEEP_THEIR_SESSIONS = rule_of(
    "GRP-5", "a coordinator removes only a member whose time is up", supports="session.timeout.ms"
)
name_rules(globals())


Group = Generations | ConsumerGroup
TIMEOUT_MS_MAX = longest_ms(1 << 31)
"""A member that had a longer rebalance timeout may have left or changed it, but no request can name more than this."""


def has_gone_back(events: Sequence[TimedEvent]) -> bool:
    """Whether the clocks of a run have jumped, or differ."""
    return any(time_ms > next_ms for (_, time_ms), (_, next_ms) in pairwise(events))


def mistimed_members(group: Group, now: int) -> Iterator[int]:
    """The members for which a coordinator would wait for too long, or which have a deadline without a cause."""
    if isinstance(group, ConsumerGroup):
        for number, consumer in group.state().members.items():
            revocation_end = now + (consumer.rebalance_timeout_ms or group.settings.max_poll_interval_ms)
            is_endless = consumer.pending_revocation and consumer.revocation_end > max(
                revocation_end, now + TIMEOUT_MS_MAX
            )
            is_needless = not consumer.pending_revocation and consumer.revocation_end != NEVER
            if is_endless or is_needless or consumer.session_end > now + longest_ms(group.settings.session_timeout_ms):
                yield number
        return
    state = group.state()
    timeouts = (member.timeouts_ms or group.settings.timeouts_ms for member in state.members.values())
    rebalance_timeout_ms = max((TIMEOUT_MS_MAX, *(rebalance_ms for _, rebalance_ms in timeouts)))
    for number, member in state.members.items():
        is_awaited = member.must_sync or (state.phase is GroupState.PREPARING_REBALANCE and member.join is None)
        is_endless = is_awaited and state.rebalance_end > now + rebalance_timeout_ms
        session_timeout_ms, _ = member.timeouts_ms or group.settings.timeouts_ms
        if is_endless or member.session_end > now + longest_ms(session_timeout_ms):
            yield number


class Heartbeat(NamedTuple):
    """The coordinator's group that has heard a member, the number of that event, and how long the member then has."""

    group: Group
    event: int
    timeout_ms: int


class Removal(NamedTuple):
    """A timer has removed a member. Events are given by their numbers."""

    member: int
    heartbeat_event: int
    removal_event: int
    timeout_ms: int


class GroupDeadlines(GroupObserver):
    """Watches the coordinators and the consumers of one group."""

    def __init__(self, check: Deadlines, settings: Settings) -> None:
        self.check = check
        self.events = check.run.events
        self.group_id = settings.group_id
        self.heartbeats: dict[int, Heartbeat] = {}
        """The last heartbeat of each member that owes its coordinator nothing."""
        self.removals: list[Removal] = []
        self.polled: dict[int, tuple[GroupMember, int]] = {}
        """For each client: the process that has polled last, and when."""
        self.delayed = DelayedMembers(settings.session_timeout_ms)
        self.assignments: dict[int, tuple[int, int]] = {}
        """The epoch and the partitions of each member of KIP-848 after its last heartbeat."""

    def hear(self, group: Generations, request: protocol.HeartbeatRequest) -> None:
        """In a stable group, a heartbeat is good for a session, or for a rebalance that begins at once."""
        state = group.state()
        member = state.members.get(request.member_id)
        is_current = (state.phase, state.generation) == (GroupState.STABLE, request.generation)
        if member is not None and is_current and member.instance == request.instance_id and not member.must_sync:
            timeout_ms = min(member.timeouts_ms or group.settings.timeouts_ms)
            self.heartbeats[request.member_id] = Heartbeat(group, len(self.events), timeout_ms)

    @listener
    def handle_heartbeat(self, group: ConsumerGroup, member: int, error: Error) -> None:
        """A member that has to give up partitions has another deadline, too."""
        if error:
            return
        if group.state().members[member].pending_revocation:
            self.heartbeats.pop(member, None)
        else:
            self.heartbeats[member] = Heartbeat(group, len(self.events), group.settings.session_timeout_ms)
        self.check_delay(group, member)

    def check_delay(self, group: ConsumerGroup, member: int) -> None:
        """The spec lets a coordinator put a member off at any heartbeat, and has no time to bound that."""
        members = group.state().members
        assignment = members[member].epoch, members[member].assigned
        is_put_off = self.assignments.get(member) == assignment and waits_for_its_coordinator(group, member)
        self.assignments[member] = assignment
        is_overdue = self.delayed.is_overdue(member, self.check.run.now, is_put_off=is_put_off)
        if rule := DELAYS_END.fails_if(is_overdue):
            self.check.run.report(rule.violated(ENDLESS_DELAY, Place(group=self.group_id, member=f"member {member}")))

    @listener
    def fence(self, group: Group, member: int) -> None:
        """Note a removal that no request has caused."""
        if member not in self.heartbeats:
            return
        heartbeat = self.heartbeats.pop(member)
        if heartbeat.group is group and not self.check.is_handling:
            self.removals.append(Removal(member, heartbeat.event, len(self.events), heartbeat.timeout_ms))

    @listener
    def expel(self, group: Generations, member: int) -> None:
        self.fence(group, member)

    @listener
    def undo(self) -> None:
        """The group is what it was at some time before."""
        self.heartbeats.clear()

    @listener
    def poll(self, consumer: GroupMember, records: object) -> None:
        """Note the time."""
        del records
        self.polled[consumer.client] = consumer, consumer.state().now

    @listener
    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        """A heartbeat says that the application polls, and only a member that is closed or hangs leaves."""
        del number
        polled, polled_ms = self.polled.get(consumer.client, (None, 0))
        if polled is not consumer:
            return
        state = consumer.state()
        idle_ms = state.now - polled_ms
        limit_ms = consumer.settings.max_poll_interval_ms
        epoch = request.member_epoch if isinstance(request, protocol.ConsumerGroupHeartbeatRequest) else protocol.JOINS
        is_heartbeat = isinstance(request, protocol.HeartbeatRequest) or epoch > protocol.JOINS
        is_leave = isinstance(request, protocol.LeaveGroupRequest) or epoch < protocol.JOINS
        place = Place(group=self.group_id, member=f"consumer {consumer.client}")
        if is_heartbeat and (rule := HEARTBEATS_NEED_POLLS.fails_if(idle_ms > longest_ms(limit_ms))):
            problem = f"it sends a heartbeat {idle_ms} ms after its last poll"
            self.check.run.report(rule.violated(problem, place))
        if (
            is_leave
            and not state.is_closing
            and (rule := MEMBERS_SEND_HEARTBEATS_OR_LEAVE.fails_if(idle_ms <= limit_ms))
        ):
            problem = f"it leaves {idle_ms} ms after its last poll, and max.poll.interval.ms is {limit_ms}"
            self.check.run.report(rule.violated(problem, place))


class Deadlines(Check):
    """Watches all groups, and the log of transactions."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.groups = {group.group_id: GroupDeadlines(self, group) for group in run.system.cluster.all_groups}
        self.is_handling = False
        """Whether a broker is handling a request."""
        self.last_records: dict[tuple[str, int, int], tuple[TransactionMetadata, int]] = {}
        """By transactional id, partition and epoch: the last record, and when its state began (0 if unknown)."""
        self.last_with_members: dict[tuple[int, str], tuple[Group, int]] = {}
        """When each broker was last seen to have members in a group."""
        self.began_ms: dict[tuple[str, int, int], int] = {}
        """With the keys of `last_records`: since when the coordinator counts the time of an open transaction."""

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and bool(run.system.cluster.all_groups)

    @listener
    def observe_group(self, group_id: str) -> GroupObserver:
        """The rules of a group."""
        return self.groups.get(group_id) or GroupObserver()

    @listener
    def receive_request(self, broker: int, request_id: RequestId, request: Request, now: int) -> None:
        """Check the deadlines of the coordinator. Observers of groups are not notified of classic heartbeats."""
        del request_id
        self.is_handling = True
        if isinstance(request, protocol.TransactionRequest):
            self.check_transactions(broker)
        elif isinstance(request, protocol.GroupRequest):
            coordinator = self.run.cluster.brokers[broker].groups.coordinator_of(request.group_id)
            hosted = coordinator.groups.get(request.group_id) if coordinator and coordinator.state().is_active else None
            if hosted is not None:
                self.check_group(broker, hosted.group, request, now)

    def check_group(self, broker: int, group: Group, request: protocol.GroupRequest, now: int) -> None:
        """Check the deadlines of a group. One may be later if the clock was set back."""
        rules = self.groups.get(request.group_id)
        if rules and isinstance(request, protocol.HeartbeatRequest) and isinstance(group, Generations):
            rules.hear(group, request)
        place = Place(group=request.group_id, member=f"broker {broker}")
        key = (broker, request.group_id)
        state = group.state()
        MEMBERS_HAVE_DEADLINES.count(len(state.members))
        violations = [
            MEMBERS_HAVE_DEADLINES.violated(
                f"member {number} has a wrong one at {now} ms: {state.members[number]}", place
            )
            for number in mistimed_members(group, now)
        ]
        earlier_group, used_ms = self.last_with_members.get(key, (None, 0))
        if state.members:
            self.last_with_members[key] = group, now
        elif (
            earlier_group is group
            and state.is_empty
            and (rule := RETENTION_BEGINS_WHEN_EMPTY.fails_if(state.empty_ms < used_ms))
        ):
            violations.append(
                rule.violated(f"it counts from {state.empty_ms} ms, and had members at {used_ms} ms", place)
            )
        if not violations:
            return
        _, last_event_ms = self.run.events[-1]
        if now >= last_event_ms and not has_gone_back(self.run.events):
            self.run.report(violations[0])

    def check_transactions(self, broker: int) -> None:
        """Nothing that a transaction does gives it more time."""
        service = self.run.cluster.brokers[broker].transactions
        if not service:
            return
        for coordinator in service.coordinators.values():
            for name, entry in coordinator.state().entries.items():
                key = (name, coordinator.log.partition_id, coordinator.epoch)
                if entry.current.state is not State.ONGOING:
                    continue
                since_ms = self.began_ms.setdefault(key, entry.since_ms)
                if rule := TRANSACTIONS_KEEP_THEIR_DEADLINE.fails_if(since_ms != entry.since_ms):
                    problem = f"it began at {since_ms} ms, and its time counts from {entry.since_ms} ms"
                    self.run.report(rule.violated(problem, Place(member=f"transactional id {name}")))

    @listener
    def finish_request(self, broker: int, request_id: RequestId) -> None:
        """What follows is done by a timer."""
        del broker, request_id
        self.is_handling = False

    @listener
    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """By itself, a coordinator aborts only an old transaction, and forgets only an old id, unless clocks jump."""
        settings = self.run.system.cluster.transactions
        now = batch.header.max_timestamp
        if settings is None or partition.state().newest.topic.name != TRANSACTIONS_TOPIC:
            return
        for name, new in decode_records(batch.data):
            key = name, partition.id, batch.header.leader_epoch
            old, since_ms = self.last_records.get(key, (None, 0))
            goes_on = new.state is State.ONGOING and (old is None or old.state is State.ONGOING)
            if goes_on:
                self.last_records[key] = new, since_ms
            else:
                self.last_records[key] = new, now
                self.began_ms.pop(key, None)
            if old is None or old.is_ending or self.is_handling or not since_ms:
                continue
            timeout_ms = old.timeout_ms or settings.transaction_timeout_ms
            limit_ms = timeout_ms if old.state is State.ONGOING else settings.transactional_id_expiration_ms
            if (rule := TRANSACTIONS_GET_THEIR_TIME.fails_if(now - since_ms < limit_ms)) and not has_gone_back(
                self.run.events
            ):
                problem = f"it goes from {old.state.name} to {new.state.name} after {now - since_ms} of {limit_ms} ms"
                self.run.report(rule.violated(problem, Place(member=f"transactional id {name}")))

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        """Check the removals of members. This waits for the end, since the time of an event is known only after it.

        If a clock is set back, a later request renews the session until an earlier time. So the earliest time counts.
        """
        del is_drained
        events = self.run.events
        for name, group in self.groups.items():
            for member, heartbeat_event, removal_event, timeout_ms in group.removals:
                heard_ms = min(time_ms for _, time_ms in events[heartbeat_event : removal_event + 1])
                _, removed_ms = events[removal_event]
                silent_ms = removed_ms - heard_ms
                if rule := MEMBERS_KEEP_THEIR_SESSIONS.fails_if(silent_ms < timeout_ms):
                    problem = f"it was removed {silent_ms} ms after a heartbeat, and had {timeout_ms} ms"
                    yield rule.violated(problem, Place(group=name, member=f"member {member}"))
