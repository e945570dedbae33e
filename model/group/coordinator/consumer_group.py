"""A group of KIP-848: the coordinator assigns the partitions, and moves each member towards its target by heartbeats.

A heartbeat does all of this at once: it lets a new member join, lets the assignor run if the group has changed, and
gives the member its next assignment (see `reconciliation`). All that the coordinator knows is in its log.

Within the assignment interval after its last run, the assignor waits, and members move towards the last target.

Each flag in `settings.switches` injects a known bug, and is normally False. Sets of partitions are bit masks.

Source: GroupMetadataManager.consumerGroupHeartbeat, ConsumerGroup and TargetAssignmentBuilder of Apache Kafka; KIP-848,
KIP-1251, KIP-1263.
Left out: responses without an assignment. A member that drops a topic and subscribes to it again within the interval
gets it back only from the assignor.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from msgspec import Struct

from logproof.model.declarations.hooks import Hooks
from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER
from logproof.model.group.assignors.by_sets import Topics, all_of, assign, subscribed
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.owners_by_epoch import OwnersByEpoch
from logproof.model.group.coordinator.reconciliation import Member, next_assignment
from logproof.model.group.coordinator.records import (
    CurrentAssignment,
    Key,
    Kind,
    MemberMetadata,
    Record,
    TargetMetadata,
)
from logproof.model.group.partitions import PartitionSet
from logproof.model.group.settings import Settings
from logproof.model.protocol import (
    JOINS,
    LEAVES,
    LEAVES_FOR_A_WHILE,
    NO_GENERATION,
    NO_MEMBER,
    ClaimingMember,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    Error,
    OffsetCommitRequest,
    OffsetFetchRequest,
    Request,
    RequestId,
)

__all__ = ["FIRST_EPOCH", "ConsumerGroup", "ConsumerGroupState", "ConsumerMemberState"]

FIRST_EPOCH: Final = 1
"""The first member begins epoch 2, as in Kafka. Until then, the log has no epoch, and `epoch` is 0."""


class ConsumerGroupObserver(Hooks):
    """Observes every change of a group right after it happened. The base class does nothing."""

    def add_member(self, group: ConsumerGroup, member: int) -> None:
        """A member has joined, which began a new epoch."""

    def assign(self, group: ConsumerGroup) -> None:
        """The assignor has run."""

    def delay_assignor(self, group: ConsumerGroup, member: int) -> None:
        """The group has changed, and a member's heartbeat has come within the assignment interval."""

    def fence(self, group: ConsumerGroup, member: int) -> None:
        """A member has left, or its session or its rebalance has timed out, which began a new epoch."""

    def handle_heartbeat(self, group: ConsumerGroup, member: int, error: Error) -> None:
        """A heartbeat was carried out or refused."""

    def release_member(self, group: ConsumerGroup, member: int) -> None:
        """A static member has left for a while."""

    def return_member(self, group: ConsumerGroup, old: int, new: int) -> None:
        """A static member is back under another member id."""

    def load_group(self, group: ConsumerGroup) -> None:
        """A new coordinator has read the log."""


class ConsumerMemberState(Struct, frozen=True):
    """What judges see of a `Member`."""

    instance: int | None
    epoch: int
    previous_epoch: int
    assigned: PartitionSet
    pending_revocation: PartitionSet
    since: Mapping[int, int]
    session_end: int
    revocation_end: int
    topics: tuple[str, ...] | None
    rebalance_timeout_ms: int | None


class ConsumerGroupState(Struct, frozen=True):
    """What judges see of a group of KIP-848."""

    settings: Settings
    epoch: int
    target_epoch: int
    assigned_ms: int
    target: Mapping[int, PartitionSet]
    members: Mapping[int, ConsumerMemberState]
    empty_ms: int
    is_empty: bool
    is_unknown: bool
    is_unloadable: bool


@interface(
    parts="settings outbox topics",
    queries="next_deadline fetch_error",
    operations="handle commit_error check_time replay start",
    for_tools="epoch is_empty is_unknown members target target_epoch",
)
@dataclass
class ConsumerGroup:
    """One group. Its outbox has the records and responses of the last event."""

    settings: Settings
    outbox: Outbox
    observer: ConsumerGroupObserver
    topics: Topics = field(default_factory=dict)
    """All topics, as far as the broker has read of them."""
    epoch: int = 0
    target_epoch: int = 0
    """The epoch of the group for which the assignor has run last."""
    target: dict[int, PartitionSet] = field(default_factory=dict)
    members: dict[int, Member] = field(default_factory=dict)
    empty_ms: int = 0
    """Since when the group is empty, if it is, as far as this coordinator knows."""
    assigned_ms: int = 0
    """When the assignor has run last, or 0 if that is not known."""
    owners: OwnersByEpoch = field(default_factory=OwnersByEpoch)
    is_unloadable: bool = False
    """Whether the coordinator has failed to read the log."""

    def state(self) -> ConsumerGroupState:
        members = {
            number: ConsumerMemberState(
                instance=member.instance,
                epoch=member.epoch,
                previous_epoch=member.previous_epoch,
                assigned=member.assigned,
                pending_revocation=member.pending_revocation,
                since=member.since.copy(),
                session_end=member.session_end,
                revocation_end=member.revocation_end,
                topics=member.topics,
                rebalance_timeout_ms=member.rebalance_timeout_ms,
            )
            for number, member in self.members.items()
        }
        return ConsumerGroupState(
            settings=self.settings,
            epoch=self.epoch,
            target_epoch=self.target_epoch,
            assigned_ms=self.assigned_ms,
            target=self.target.copy(),
            members=members,
            empty_ms=self.empty_ms,
            is_empty=self.is_empty,
            is_unknown=self.is_unknown,
            is_unloadable=self.is_unloadable,
        )

    @property
    def is_unknown(self) -> bool:
        """Whether the log has shown nothing about the group yet."""
        return self.epoch == self.target_epoch == 0 and not self.members and not self.target

    @property
    def is_empty(self) -> bool:
        """Whether there are no members."""
        return not self.members

    # -- heartbeats

    def handle(self, request_id: RequestId, request: Request, now: int) -> None:
        """Carry out a heartbeat."""
        assert isinstance(request, ConsumerGroupHeartbeatRequest)
        was_empty = self.is_empty
        if request.member_epoch in {LEAVES, LEAVES_FOR_A_WHILE}:
            error = self.leave(request, now)
        else:
            error = self.admit(request) if request.member_epoch == JOINS else self.epoch_error(request)
        is_leaving = request.member_epoch < JOINS
        if error is not None or is_leaving:
            if not is_leaving:
                self.observer.handle_heartbeat(self, request.member_id, error or Error.NONE)
            response = ConsumerGroupHeartbeatResponse(error or Error.NONE, request.member_epoch)
            self.outbox.responses.append((request_id, response))
            return
        member = self.members[request.member_id]
        if request.rebalance_timeout_ms not in (None, member.rebalance_timeout_ms):
            member.rebalance_timeout_ms = request.rebalance_timeout_ms
            self.write_member(request.member_id, member)
        if request.topics != member.topics:
            member.topics = request.topics
            self.write_member(request.member_id, member)
            self.begin_epoch()
        if self.target_epoch == self.epoch and self.is_outdated():
            self.begin_epoch()
        if self.target_epoch < self.epoch:
            if was_empty or self.has_interval_passed(now):
                self.run_assignor(now)
            else:
                self.delay_assignor(request.member_id, member)
        self.advance(request.member_id, member, request.owned, now)
        member.session_end = now + self.settings.session_timeout_ms
        self.observer.handle_heartbeat(self, request.member_id, Error.NONE)
        response = ConsumerGroupHeartbeatResponse(Error.NONE, member.epoch, member.assigned)
        self.outbox.responses.append((request_id, response))

    def has_interval_passed(self, now: int) -> bool:
        """Whether the assignor may run again. Another coordinator's clock may have been ahead of this one's."""
        interval_ms = self.settings.assignment_interval_ms
        return 0 in (self.assigned_ms, interval_ms) or now >= self.assigned_ms + interval_ms

    def delay_assignor(self, number: int, member: Member) -> None:
        """Keep the last target, except for the topics that a member has dropped. It gives these up in its epoch."""
        readable = all_of(subscribed(self.topics, self.topics_of(member)))
        if self.target.get(number, 0) & ~readable:
            self.target[number] &= readable
            self.outbox.records.append(Record(Key(Kind.TARGET, number), self.target[number]))
        self.observer.delay_assignor(self, number)

    def is_outdated(self) -> bool:
        """Whether the topics have other partitions than those that the assignor has assigned."""
        # The targets are disjoint sets of bits, so their sum is their union.
        return sum(self.target.values()) != all_of(self.subscriptions())

    def subscriptions(self) -> Topics:
        """The topics that members read."""
        return subscribed(self.topics, (name for member in self.members.values() for name in self.topics_of(member)))

    def topics_of(self, member: Member) -> tuple[str, ...]:
        return self.settings.topics if member.topics is None else member.topics

    def epoch_error(self, request: ConsumerGroupHeartbeatRequest) -> Error | None:
        """Why a heartbeat is refused. The previous epoch is accepted, since the last response may have been lost."""
        error = self.identity_error(request)
        if error is not None:
            return error
        member = self.members[request.member_id]
        has_previous_epoch = request.member_epoch == member.previous_epoch < member.epoch
        owns_only_assigned = not request.owned & ~member.assigned
        is_late = has_previous_epoch and owns_only_assigned and not self.settings.switches.previous_epoch_refused
        return None if request.member_epoch == member.epoch or is_late else Error.FENCED_MEMBER_EPOCH

    def identity_error(self, request: ConsumerGroupHeartbeatRequest) -> Error | None:
        """Why a consumer is not the member that it says it is. Another process may be the static member by now."""
        current_id = request.member_id if request.instance_id is None else self.member_of(request.instance_id)
        if current_id not in self.members:
            return Error.UNKNOWN_MEMBER_ID
        return None if current_id == request.member_id else Error.FENCED_INSTANCE_ID

    def admit(self, request: ConsumerGroupHeartbeatRequest) -> Error | None:
        """Let a consumer join. A static member takes the place of the process before it, if that has stopped."""
        if (known := self.members.get(request.member_id)) is not None:
            is_in_use = known.instance is not None and known.epoch != LEAVES_FOR_A_WHILE
            return Error.UNRELEASED_INSTANCE_ID if is_in_use and self.settings.switches.second_join_refused else None
        old = None if request.instance_id is None else self.member_of(request.instance_id)
        needs_room = old is None or self.settings.switches.returning_member_needs_room
        if needs_room and len(self.members) >= self.settings.group_max_size:
            return Error.GROUP_MAX_SIZE_REACHED
        if old is None:
            member = Member(
                request.instance_id, topics=request.topics, rebalance_timeout_ms=request.rebalance_timeout_ms
            )
            self.members[request.member_id] = member
            self.write_member(request.member_id, member)
            self.begin_epoch()
            self.observer.add_member(self, request.member_id)
        elif self.members[old].epoch == LEAVES_FOR_A_WHILE:
            self.replace(old, request.member_id)
        else:
            return Error.UNRELEASED_INSTANCE_ID
        return None

    def member_of(self, instance: int) -> int | None:
        """The member id of a static member."""
        return next((number for number, member in self.members.items() if member.instance == instance), None)

    def begin_epoch(self) -> None:
        """The members or the topics have changed, so the assignor has to run again."""
        self.epoch = max(self.epoch, FIRST_EPOCH) + 1
        self.outbox.records.append(Record(Key(Kind.GROUP_EPOCH), self.epoch))

    def run_assignor(self, now: int) -> None:
        """Assign all partitions to the members."""
        claims = [
            ClaimingMember(
                number, member.instance, NO_GENERATION, self.target.get(number, 0), topics=self.topics_of(member)
            )
            for number, member in sorted(self.members.items())
        ]
        target = assign(self.settings.assignor, claims, self.subscriptions())
        for number, partitions in target.items():
            if self.target.get(number) != partitions:
                self.outbox.records.append(Record(Key(Kind.TARGET, number), partitions))
        self.target = target
        self.target_epoch = self.epoch
        self.assigned_ms = now
        self.outbox.records.append(Record(Key(Kind.TARGET_EPOCH), TargetMetadata(self.epoch, now)))
        self.observer.assign(self)

    def advance(self, number: int, member: Member, owned: PartitionSet, now: int) -> None:
        """Move a member towards its target."""
        held_by_others = member.pending_revocation if self.settings.switches.own_revocation_awaited else 0
        for other in self.members.values():
            if other is not member:
                held_by_others |= other.assigned
                if not self.settings.switches.revocation_forgotten:
                    held_by_others |= other.pending_revocation
        had_no_epoch = member.epoch <= 0
        if next_assignment(member, self.target.get(number, 0), self.target_epoch, owned, held_by_others):
            # A restarted static member gets its partitions anew, so that late commits of its last process are refused.
            if had_no_epoch and member.epoch > 0 and not self.settings.switches.inherited_partitions_lack_epoch:
                member.since = dict.fromkeys(member.since, member.epoch)  # another process may have had them
            self.write_assignment(number, member)
            self.await_revocation(member, now)

    def await_revocation(self, member: Member, now: int) -> None:
        """Give a member its rebalance timeout, if it has partitions to give up."""
        timeout_ms = member.rebalance_timeout_ms or self.settings.max_poll_interval_ms
        member.revocation_end = now + timeout_ms if member.pending_revocation else NEVER

    def write_member(self, number: int, member: Member) -> None:
        """Write to the log who a member is."""
        value = MemberMetadata(member.instance, member.topics, member.rebalance_timeout_ms)
        self.outbox.records.append(Record(Key(Kind.MEMBER, number), value))

    def write_assignment(self, number: int, member: Member) -> None:
        """Write to the log what a member has."""
        value = CurrentAssignment(
            member.epoch, member.previous_epoch, member.assigned, member.pending_revocation, tuple(member.since.items())
        )
        self.outbox.records.append(Record(Key(Kind.CURRENT, number), value))

    # -- leaving

    def leave(self, request: ConsumerGroupHeartbeatRequest, now: int) -> Error | None:
        """Let a member go. A static one may keep its partitions for a while."""
        error = self.identity_error(request)
        if error is not None:
            return error
        if request.member_epoch == LEAVES_FOR_A_WHILE:
            member = self.members[request.member_id]
            member.epoch = LEAVES_FOR_A_WHILE
            member.pending_revocation = 0
            member.since = dict.fromkeys(member.since, 0)
            member.revocation_end = NEVER
            self.write_assignment(request.member_id, member)
            self.observer.release_member(self, request.member_id)
        else:
            self.remove(request.member_id, now)
        return None

    def remove(self, number: int, now: int) -> None:
        """Remove a member, which begins a new epoch."""
        self.forget(number)
        if self.is_empty and not self.settings.switches.expiry_by_commit_time:
            self.empty_ms = now
        self.begin_epoch()
        self.observer.fence(self, number)

    def forget(self, number: int) -> None:
        """Remove all that is known of a member."""
        del self.members[number]
        if self.target.pop(number, None) is not None:
            self.outbox.records.append(Record(Key(Kind.TARGET, number), None))
        self.outbox.records += (Record(Key(Kind.CURRENT, number), None), Record(Key(Kind.MEMBER, number), None))

    def replace(self, old: int, new: int) -> None:
        """Let a new process continue as a static member. It gets the same partitions, and nobody else notices."""
        member = self.members[old]
        target = self.target.get(old, 0)
        self.forget(old)
        member.epoch = 0
        member.previous_epoch = 0
        self.members[new] = member
        self.target[new] = target
        self.write_member(new, member)
        self.outbox.records.append(Record(Key(Kind.TARGET, new), target))
        self.write_assignment(new, member)
        self.observer.return_member(self, old, new)

    # -- offsets

    def fetch_error(self, request: OffsetFetchRequest) -> Error | None:
        """Why a member does not get committed offsets. Its epoch must be the current one. Others may always ask."""
        if request.member_id == NO_MEMBER and request.generation < 0:
            return None
        member = self.members.get(request.member_id)
        if member is None:
            return Error.UNKNOWN_MEMBER_ID
        return None if request.generation == member.epoch else Error.STALE_MEMBER_EPOCH

    def commit_error(self, request: OffsetCommitRequest, now: int) -> Error | None:  # noqa: ARG002 - as in `ClassicGroup`
        """Why a commit is refused.

        With its current epoch, a member may commit any partition. With an older epoch, it may commit only the
        partitions that it has had ever since that epoch (KIP-1251). With an assignment interval, a member can lose a
        partition within an epoch. So it then needs the partition at its current epoch, too, unlike in Kafka.
        """
        epoch = request.generation
        if epoch < 0 and self.is_empty:
            return None
        member = self.members.get(request.member_id)
        if member is None or member.instance != request.instance_id:
            return Error.UNKNOWN_MEMBER_ID
        held = member.assigned | member.pending_revocation
        switches = self.settings.switches
        if epoch == member.epoch:
            is_checked = self.settings.assignment_interval_ms > 0 and not switches.epoch_kept_on_unsubscribe
            is_refused = is_checked and not all((held >> offset.partition) & 1 for offset in request.offsets)
            return Error.STALE_MEMBER_EPOCH if is_refused else None
        assignment_epochs = {} if switches.assignment_epoch_ignored else member.since
        is_older = epoch < member.epoch and not switches.commit_needs_current_epoch
        is_allowed = is_older and all(
            (held >> partition) & 1 and assignment_epochs.get(partition, 0) <= epoch
            for partition, _, _ in request.offsets
        )
        return None if is_allowed else Error.STALE_MEMBER_EPOCH

    # -- time

    def next_deadline(self) -> int:
        """When `check_time` has something to do next."""
        return min((min(member.session_end, member.revocation_end) for member in self.members.values()), default=NEVER)

    def check_time(self, now: int) -> None:
        """Remove members that have been silent, or have not given up partitions, for too long."""
        for number, member in tuple(self.members.items()):
            if min(member.session_end, member.revocation_end) <= now:
                self.remove(number, now)

    # -- loading

    def replay(self, record: Record) -> None:
        """Apply a record of the log. Compaction may have removed any record that a later one replaces.

        The value of a tombstone is None. It takes an epoch back to 0.
        """
        (kind, number), value = record
        if kind is Kind.GROUP_EPOCH:
            self.epoch = value or 0
        elif kind is Kind.TARGET_EPOCH:
            self.target_epoch, self.assigned_ms = value or TargetMetadata()
        elif kind is Kind.TARGET:
            if value is None:
                self.target.pop(number, None)
            else:
                self.target[number] = value
        else:
            self.replay_member(record)

    def replay_member(self, record: Record) -> None:
        """Apply a record with a member's metadata or its assignment, or a tombstone that removes the member.

        Compaction may have removed the record by which a member gave up a partition, so two members may seem to own it
        for a while. That is harmless here. `owners` exists only for an injected bug: Apache Kafka 4.4 then fails to
        load.
        """
        (kind, number), value = record
        member = self.members.setdefault(number, Member(instance=None))
        self.owners.release(member)
        if value is None:
            del self.members[number]
            return
        if kind is Kind.MEMBER:
            member.instance, member.topics, member.rebalance_timeout_ms = value
        else:
            member.epoch, member.previous_epoch, member.assigned, member.pending_revocation, assignment_epochs = value
            member.since = dict(assignment_epochs)
        if not self.owners.claim(member) and self.settings.switches.owners_known_by_epoch:
            self.is_unloadable = True

    def start(self, now: int) -> None:
        """Begin to serve the group after loading it. All timers start over."""
        self.empty_ms = 0 if self.settings.switches.expiry_by_commit_time else now
        for member in self.members.values():
            member.session_end = now + self.settings.session_timeout_ms
            self.await_revocation(member, now)
