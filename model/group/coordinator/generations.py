"""The generations of a classic group: the coordinator waits for all members, and begins the next one.

It writes to the log which partitions each member has, so that another coordinator can continue.

Source: GroupMetadataManager.prepareRebalance and completeClassicGroupJoin, and ClassicGroup of Apache Kafka; KIP-62,
KIP-345.
Left out: protocols to vote for; groups without subscriptions.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import reduce
from operator import or_

from msgspec import Struct

from logproof.model.declarations.hooks import Hooks
from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.records import ClassicGroupMetadata, ClassicMemberMetadata, Key, Kind, Record
from logproof.model.group.partitions import PartitionSet
from logproof.model.group.settings import Settings
from logproof.model.protocol import (
    NO_GENERATION,
    NO_USER_DATA,
    ClaimingMember,
    Error,
    JoinGroupResponse,
    RequestId,
    SyncGroupResponse,
    UserData,
)

__all__ = ["ClassicGroupState", "ClassicMemberState", "Generations", "Member", "MemberRequests", "State"]

MemberRequests = Sequence[tuple[int, RequestId | None]]
"""Members that have sent a request, and these requests."""


class State(Enum):
    """The states of a group."""

    EMPTY = auto()
    PREPARING_REBALANCE = auto()
    """The coordinator waits for all members to join again."""
    COMPLETING_REBALANCE = auto()
    """The coordinator waits for the leader to assign the partitions."""
    STABLE = auto()


@interface(for_tools="assignment instance join owned sync timeouts_ms topics")
@dataclass(slots=True)
class Member:
    """A member as its coordinator knows it."""

    instance: int | None
    generation: int = NO_GENERATION
    owned: PartitionSet = 0
    """The partitions that it owned when it joined, and in which generation it got them."""
    assignment: PartitionSet = 0
    session_end: int = NEVER
    join: RequestId | None = None
    """The member's JoinGroup, which gets a response when all have joined."""
    user_data: UserData = NO_USER_DATA
    """What the member says of its last assignment. The log does not have it."""
    must_sync: bool = False
    """Whether the member has yet to ask for its assignment of this generation."""
    sync: RequestId | None = None
    """The member's SyncGroup, which gets a response when the leader has assigned the partitions."""
    timeouts_ms: tuple[int, int] | None = None
    """The member's session and rebalance timeouts, if they differ from the group's settings."""
    topics: tuple[str, ...] | None = None
    """The member's subscription, if it differs from the group's settings."""


class ClassicMemberState(Struct, frozen=True):
    """What judges see of a `Member`."""

    instance: int | None
    generation: int
    owned: PartitionSet
    assignment: PartitionSet
    session_end: int
    join: RequestId | None
    must_sync: bool
    sync: RequestId | None
    timeouts_ms: tuple[int, int] | None
    topics: tuple[str, ...] | None
    user_data: UserData


class ClassicGroupState(Struct, frozen=True):
    """What judges see of a classic group."""

    settings: Settings
    phase: State
    generation: int
    last_generation: int
    is_written: bool
    leader: int | None
    members: Mapping[int, ClassicMemberState]
    expected: Mapping[int, int]
    empty_ms: int
    rebalance_end: int
    initial_end: int
    is_empty: bool
    is_unknown: bool


class ClassicGroupObserver(Hooks):
    """Observes every change of a group right after it happened. The base class does nothing.

    `requests` has the members whose requests get a response, with these requests.
    """

    def handle_join(self, group: Generations, member: int) -> None:
        """A member waits for the next generation."""

    def respond_to_join(self, group: Generations, member: int, join_request: RequestId) -> None:
        """A member was sent the current generation again."""

    def replace_member(self, group: Generations, old: int, new: int, join_request: RequestId | None) -> None:
        """A static member has another member id. If a request is given, it gets the old assignment."""

    def complete_join(self, group: Generations, requests: MemberRequests) -> None:
        """The next generation has begun."""

    def assign_partitions(self, group: Generations) -> None:
        """The leader has assigned the partitions."""

    def handle_sync(self, group: Generations, member: int, requests: MemberRequests) -> None:
        """A member has asked for its assignment. It gets it if the leader has assigned the partitions."""

    def expel(self, group: Generations, member: int) -> None:
        """A member is gone. The others rebalance."""

    def fail_over(self, group: Generations) -> None:
        """A new coordinator has read the log."""


@interface(
    parts="settings outbox",
    queries="next_deadline",
    operations="check_time replay start",
    for_tools="expected generation is_empty leader members phase",
)
@dataclass
class Generations:
    """One group. Its outbox has the records and responses of the last event."""

    settings: Settings
    outbox: Outbox
    observer: ClassicGroupObserver
    phase: State = State.EMPTY
    generation: int = 0
    last_generation: int = 0
    """The last generation that has begun. Its number goes to the log at once, so that no other one gets it."""
    is_written: bool = False
    """Whether the assignments are on their way to the log."""
    leader: int | None = None
    members: dict[int, Member] = field(default_factory=dict)
    expected: dict[int, int] = field(default_factory=dict)
    """The member ids that were given out and that nobody has joined with yet, and until when they are valid."""
    empty_ms: int = 0
    """Since when the group is empty, if it is."""
    rebalance_end: int = NEVER
    """When the coordinator no longer waits for members to join, or to ask for their assignments."""
    initial_end: int = NEVER
    """Until when the first rebalance may wait for more members."""

    is_unloadable = False
    """The coordinator reads this of groups of both protocols, but only a `ConsumerGroup` can fail to load."""

    def state(self) -> ClassicGroupState:
        members = {
            number: ClassicMemberState(
                instance=member.instance,
                generation=member.generation,
                owned=member.owned,
                assignment=member.assignment,
                session_end=member.session_end,
                join=member.join,
                must_sync=member.must_sync,
                sync=member.sync,
                timeouts_ms=member.timeouts_ms,
                topics=member.topics,
                user_data=member.user_data,
            )
            for number, member in self.members.items()
        }
        return ClassicGroupState(
            settings=self.settings,
            phase=self.phase,
            generation=self.generation,
            last_generation=self.last_generation,
            is_written=self.is_written,
            leader=self.leader,
            members=members,
            expected=self.expected.copy(),
            empty_ms=self.empty_ms,
            rebalance_end=self.rebalance_end,
            initial_end=self.initial_end,
            is_empty=self.is_empty,
            is_unknown=self.is_unknown,
        )

    @property
    def is_empty(self) -> bool:
        """Whether there are no members."""
        return self.phase is State.EMPTY

    @property
    def is_unknown(self) -> bool:
        """Whether the group has had no generation."""
        return self.is_empty and not self.generation and not self.last_generation

    @property
    def rebalance_timeout_ms(self) -> int:
        """The longest rebalance timeout of any member. A group without members waits for nobody."""
        timeouts = (member.timeouts_ms or self.settings.timeouts_ms for member in self.members.values())
        return max((rebalance_ms for _, rebalance_ms in timeouts), default=0)

    def renew_session(self, member: Member, now: int) -> None:
        """Let the session of a member start over."""
        session_timeout_ms, _ = member.timeouts_ms or self.settings.timeouts_ms
        member.session_end = now + session_timeout_ms

    # -- rebalances

    def prepare_rebalance(self, now: int) -> None:
        """Wait for all members to join. The first rebalance waits for more of them, too."""
        if self.phase is State.EMPTY:
            self.initial_end = now + self.rebalance_timeout_ms
            self.rebalance_end = now + self.settings.group_initial_rebalance_delay_ms
        else:
            self.rebalance_end = now + self.rebalance_timeout_ms
        self.phase = State.PREPARING_REBALANCE
        self.is_written = False
        for member in self.members.values():
            if member.sync is not None:
                self.outbox.responses.append((member.sync, SyncGroupResponse(Error.REBALANCE_IN_PROGRESS)))
                self.renew_session(member, now)  # it could send no heartbeat while it waited
            member.sync = None
            member.assignment = 0
            member.must_sync = False

    def complete_if_all_joined(self, now: int) -> None:
        """Begin the next generation if nobody is missing."""
        all_joined = all(member.join is not None for member in self.members.values())
        if all_joined and not self.expected and self.initial_end == NEVER:
            self.complete_join(now)

    def complete_join(self, now: int) -> None:
        """Begin the next generation with those that have joined, and with static members, which may be restarting."""
        not_rejoined = [
            number for number, member in self.members.items() if member.join is None and member.instance is None
        ]
        for number in not_rejoined:
            del self.members[number]
            self.observer.expel(self, number)
        joined = [number for number, member in self.members.items() if member.join is not None]
        if self.members and not joined:
            self.rebalance_end = now + self.rebalance_timeout_ms
            return
        self.last_generation += 1
        self.generation = self.last_generation
        if not self.settings.switches.generation_reused:
            self.outbox.records.append(Record(Key(Kind.GENERATION), self.generation))
        self.initial_end = NEVER
        self.rebalance_end = now + self.rebalance_timeout_ms
        if not self.members:
            self.phase = State.EMPTY
            self.leader = None
            self.empty_ms = now
            self.rebalance_end = NEVER
            self.write()
            self.observer.complete_join(self, ())
            return
        if self.leader not in joined:
            self.leader = joined[0]
        self.phase = State.COMPLETING_REBALANCE
        requests = [(number, self.members[number].join) for number in joined]
        for number, request_id in requests:
            member = self.members[number]
            member.join = None
            member.must_sync = True
            self.renew_session(member, now)
            assert request_id is not None
            self.respond_with_generation(request_id, number)
        self.observer.complete_join(self, requests)

    def respond_with_generation(self, request_id: RequestId, member_id: int) -> None:
        """Send a member the current generation, and the leader all members."""
        members = None
        if member_id == self.leader:
            members = tuple(
                ClaimingMember(
                    member=number,
                    instance=member.instance,
                    generation=member.generation,
                    owned=member.owned,
                    user_data=member.user_data,
                    topics=member.topics,
                )
                for number, member in sorted(self.members.items())
            )
        assigned = None
        if self.phase is State.STABLE or self.is_written:
            assigned = reduce(or_, (member.assignment for member in self.members.values()))
        response = JoinGroupResponse(Error.NONE, member_id, self.generation, members, assigned)
        self.outbox.responses.append((request_id, response))

    def take_assignments(self, generation: int, now: int) -> None:
        """The assignments are in the log. Tell the members that wait for them, unless another rebalance has begun."""
        if self.phase is not State.COMPLETING_REBALANCE or self.generation != generation:
            return
        self.phase = State.STABLE
        self.is_written = False
        for member in self.members.values():
            if member.sync is not None:
                self.outbox.responses.append((member.sync, SyncGroupResponse(Error.NONE, member.assignment)))
                member.sync = None
                self.renew_session(member, now)

    def write(self) -> None:
        """Write the group to the log."""
        members = tuple(
            ClassicMemberMetadata(
                member=number,
                instance=member.instance,
                generation=member.generation,
                owned=member.owned,
                assignment=member.assignment,
                timeouts_ms=member.timeouts_ms,
                topics=member.topics,
            )
            for number, member in sorted(self.members.items())
        )
        value = ClassicGroupMetadata(self.generation, self.leader, members, self.empty_ms)
        self.outbox.records.append(Record(Key(Kind.CLASSIC_GROUP), value))

    def remove(self, member_id: int, now: int) -> None:
        """Remove a member. The others rebalance."""
        member = self.members.pop(member_id)
        for request_id, response in ((member.join, JoinGroupResponse), (member.sync, SyncGroupResponse)):
            if request_id is not None:
                self.outbox.responses.append((request_id, response(Error.UNKNOWN_MEMBER_ID)))
        if self.phase is not State.PREPARING_REBALANCE:
            self.prepare_rebalance(now)
        self.observer.expel(self, member_id)
        self.complete_if_all_joined(now)

    # -- time

    def next_deadline(self) -> int:
        """When `check_time` has something to do next."""
        sessions = (
            member.session_end for member in self.members.values() if member.join is None and member.sync is None
        )
        # With NEVER, `min` has two arguments even in a group without members.
        return min(*sessions, *self.expected.values(), self.rebalance_end, NEVER)

    def check_time(self, now: int) -> None:
        """Remove members whose sessions have timed out, and end a rebalance that has lasted for too long."""
        for number in [number for number, end in self.expected.items() if end <= now]:
            del self.expected[number]
            if self.phase is State.PREPARING_REBALANCE:
                self.complete_if_all_joined(now)
        for number, member in tuple(self.members.items()):
            if member.session_end <= now and member.join is None and member.sync is None:
                self.remove(number, now)
        if self.rebalance_end <= now:
            if self.phase is State.PREPARING_REBALANCE:
                self.complete_join(now)
            else:
                self.rebalance_end = NEVER
                self.remove_silent(now)

    def remove_silent(self, now: int) -> None:
        """Remove the members that have not asked for their assignments. The others rebalance."""
        for number in [number for number, member in self.members.items() if member.must_sync]:
            self.remove(number, now)

    # -- loading

    def replay(self, record: Record) -> None:
        """Take over what the log says."""
        if record.key.kind is Kind.GENERATION:
            self.last_generation = record.value or 0
            return
        value: ClassicGroupMetadata | None = record.value
        self.members = {}
        self.generation = 0
        self.leader = None
        self.phase = State.EMPTY
        if value is None:
            return
        self.generation = value.generation
        self.leader = value.leader
        self.last_generation = max(self.last_generation, self.generation)
        self.empty_ms = 0 if self.settings.switches.empty_since_lost_on_load else value.empty_ms
        for member in value.members:
            self.members[member.member] = Member(
                member.instance,
                member.generation,
                member.owned,
                member.assignment,
                timeouts_ms=member.timeouts_ms,
                topics=member.topics,
            )
        self.phase = State.STABLE if self.members else State.EMPTY

    def start(self, now: int) -> None:
        """Begin to serve the group after loading it. All sessions start over."""
        for member in self.members.values():
            self.renew_session(member, now)
