"""What a classic group must respond, and when it must give up on a member. The spec of the group has no clock.

Source: KIP-62 (the two timeouts), KIP-134 (the initial delay), KIP-345 (static members), KIP-389 (the size), KIP-394.
"""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.time_bounds import Timeout
from logproof.model import protocol
from logproof.model.events import NEVER
from logproof.model.group.coordinator.generations import State
from logproof.model.group.partitions import partitions_of, set_of
from logproof.model.group.settings import Settings
from logproof.model.protocol import (
    NO_GENERATION,
    NO_MEMBER,
    NO_USER_DATA,
    ClaimingMember,
    Error,
    JoinGroupRequest,
    JoinGroupResponse,
    RequestId,
    Response,
    SyncGroupResponse,
)

MemberRequest = protocol.SyncGroupRequest | protocol.HeartbeatRequest | protocol.OffsetCommitRequest
NO_TIMEOUT: Final = Timeout.exactly(NEVER)


class Remaining(NamedTuple):
    """What the real group still waits for after it has looked at the time."""

    members: Container[int]
    promised_ids: Container[int]
    is_in_same_phase: bool


@dataclass(slots=True)
class ExpectedMember:
    """The expected state of a member. `claim` is its entry in the leader's JoinGroup response."""

    claim: ClaimingMember
    session_timeout_ms: int = 0
    rebalance_timeout_ms: int = 0
    session: Timeout = NO_TIMEOUT
    assignment: int = 0
    parked: RequestId | None = None
    """Its JoinGroup while the group prepares a rebalance, or its SyncGroup while it completes one."""
    owes_sync: bool = False

    @property
    def timeout(self) -> Timeout:
        """When its session ends. It does not while the member waits for a response, and so can't send heartbeats."""
        return self.session if self.parked is None else NO_TIMEOUT

    def new_session(self, now: int) -> Timeout:
        return Timeout.begin(now, self.session_timeout_ms)


@dataclass(slots=True)
class ExpectedClassicGroup:
    """The expected state of a group. The driver sets `now`, and takes the responses."""

    settings: Settings
    now: int = 0
    state: State = State.EMPTY
    generation: int = 0
    generations_begun: int = 0
    leader: int | None = None
    chosen_leader: int | None = None
    """The leader of the real group after the current step. Any member that has joined may lead a new generation."""
    chooses_rebalance: bool = False
    """Whether the real group rebalances after the current request. It may do so for any member that joins again."""
    members: dict[int, ExpectedMember] = field(default_factory=dict)
    promised_ids: dict[int, Timeout] = field(default_factory=dict)
    """Until when each member id is valid that was given out, and has not joined."""
    is_assigned: bool = False
    empty_since_ms: int = 0
    phase: Timeout = NO_TIMEOUT
    """The wait for all JoinGroup requests, or for all SyncGroup requests."""
    first_rebalance: Timeout | None = None
    """The rebalance timeout of a group that was empty, while it waits for further members."""
    stored: ExpectedClassicGroup | None = None
    """What another coordinator must load."""
    responses: dict[RequestId, Response] = field(default_factory=dict)

    def holder_of(self, instance: int | None) -> int | None:
        holders = {member.claim.instance: member_id for member_id, member in self.members.items()}
        return None if instance is None else holders.get(instance)

    def joined(self) -> list[int]:
        return [member_id for member_id, member in self.members.items() if member.parked is not None]

    def rebalance_timeout(self) -> Timeout:
        timeouts = (member.rebalance_timeout_ms for member in self.members.values())
        return Timeout.begin(self.now, max(timeouts, default=0))

    def initial_delay(self) -> Timeout:
        """The wait for further members only saves rebalances, so it may end at any time."""
        delay = Timeout.begin(self.now, self.settings.group_initial_rebalance_delay_ms)
        return delay.or_else(Timeout.exactly(self.now))

    def refuse_parked(self, member: ExpectedMember, error: Error) -> None:
        if member.parked is not None:
            kind = JoinGroupResponse if self.state is State.PREPARING_REBALANCE else SyncGroupResponse
            self.responses[member.parked] = kind(error)
        member.parked = None

    def identity_error(self, member_id: int, instance: int | None) -> Error:
        holder = self.holder_of(instance)
        if holder is not None and holder > member_id:  # a later process has a higher member id
            return Error.FENCED_INSTANCE_ID
        return Error.NONE if member_id in self.members and holder in (None, member_id) else Error.UNKNOWN_MEMBER_ID

    # -- JoinGroup

    def join(self, request_id: RequestId, request: JoinGroupRequest, *, is_cooperative: bool) -> None:
        if error := self.join_error(request):
            self.refuse_join(request_id, request, error)
            return
        member_id = request.spare if request.member_id == NO_MEMBER else request.member_id
        claim = ClaimingMember(
            member=member_id,
            instance=request.instance_id,
            generation=request.generation,
            owned=request.owned,
            user_data=request.user_data,
            topics=request.topics,
        )
        holder = self.holder_of(request.instance_id)
        is_replacement = holder not in (None, member_id)
        is_known = member_id in self.members
        if is_known:
            old_claim = self.members[member_id].claim
            has_news = is_cooperative and (old_claim.generation, old_claim.owned) != (request.generation, request.owned)
            rebalances = has_news or (self.is_assigned and member_id == self.leader)
            if self.state is not State.PREPARING_REBALANCE:
                note_convention("whether a known member causes a rebalance", self.chooses_rebalance, rebalances)
                rebalances |= self.chooses_rebalance
        elif holder is not None:
            self.replace_member(holder, claim)
            rebalances = request.changes_protocol or not self.is_assigned
        else:
            self.add_member(claim)
            rebalances = True
        member = self.members[member_id]
        must_wait = rebalances or self.state is State.PREPARING_REBALANCE
        if must_wait or not is_known:  # as in Kafka, a JoinGroup that is only repeated changes nothing
            member.session_timeout_ms, member.rebalance_timeout_ms = request.timeouts_ms or self.settings.timeouts_ms
            member.session = member.new_session(self.now)
        else:
            member.session = member.session.or_else(member.new_session(self.now))
        if must_wait:
            self.prepare_rebalance()
            member.claim = claim
            member.parked = request_id
            self.end_join_if_complete()
            return
        if is_replacement:
            self.store()
        self.confirm_join(request_id, member_id)

    def join_error(self, request: JoinGroupRequest) -> Error:
        holder = self.holder_of(request.instance_id)
        counted = self.joined() if self.state is State.PREPARING_REBALANCE else list(self.members)
        has_place = (holder if request.member_id == NO_MEMBER else request.member_id) in counted
        if not has_place and len(counted) >= self.settings.group_max_size:
            return Error.GROUP_MAX_SIZE_REACHED
        if request.member_id in self.promised_ids:
            return Error.NONE
        if request.member_id != NO_MEMBER:
            return self.identity_error(request.member_id, request.instance_id)
        if request.instance_id is None:
            return Error.UNKNOWN_MEMBER_ID if request.spare in self.members else Error.MEMBER_ID_REQUIRED
        return Error.FENCED_INSTANCE_ID if holder is not None and holder > request.spare else Error.NONE

    def refuse_join(self, request_id: RequestId, request: JoinGroupRequest, error: Error) -> None:
        self.responses[request_id] = JoinGroupResponse(error)
        if error is Error.GROUP_MAX_SIZE_REACHED:
            self.remove(request.member_id)
        elif error is Error.MEMBER_ID_REQUIRED:
            session_timeout_ms, _ = request.timeouts_ms or self.settings.timeouts_ms
            self.promised_ids[request.spare] = Timeout.begin(self.now, session_timeout_ms)
            self.responses[request_id] = JoinGroupResponse(error, request.spare)

    def confirm_join(self, request_id: RequestId, member_id: int) -> None:
        claims = (
            tuple(self.members[other].claim for other in sorted(self.members)) if member_id == self.leader else None
        )
        owned = (partition for member in self.members.values() for partition in partitions_of(member.assignment))
        assigned = set_of(set(owned)) if self.is_assigned else None
        self.responses[request_id] = JoinGroupResponse(Error.NONE, member_id, self.generation, claims, assigned)

    def add_member(self, claim: ClaimingMember) -> None:
        self.promised_ids.pop(claim.member, None)
        self.members[claim.member] = ExpectedMember(claim)
        if self.first_rebalance is not None:
            self.phase = Timeout.first_of(self.initial_delay(), self.first_rebalance).or_else(self.phase)

    def replace_member(self, old: int, claim: ClaimingMember) -> None:
        member = self.members.pop(old)
        self.refuse_parked(member, Error.FENCED_INSTANCE_ID)
        self.members[claim.member] = ExpectedMember(claim, assignment=member.assignment)
        if self.leader == old:
            self.leader = claim.member

    # -- the other requests

    def hear(self, request: MemberRequest, refused_in: State) -> Error:
        """The error for a request of a member. One of the present generation renews the session."""
        if error := self.identity_error(request.member_id, request.instance_id):
            return error
        if request.generation != self.generation:
            return Error.ILLEGAL_GENERATION
        member = self.members[request.member_id]
        member.session = member.new_session(self.now)
        return Error.REBALANCE_IN_PROGRESS if self.state is refused_in else Error.NONE

    def commit_error(self, request: protocol.OffsetCommitRequest) -> Error:
        if request.generation == NO_GENERATION and self.state is State.EMPTY:
            return Error.NONE
        member = self.members.get(request.member_id)
        old_session = member.session if member else NO_TIMEOUT
        error = self.hear(request, refused_in=State.COMPLETING_REBALANCE)
        if member:  # Any commit may renew the session. In the reference, an accepted one does.
            member.session = old_session.or_else(member.session) if error else member.session.or_else(old_session)
        return error

    def sync(self, request_id: RequestId, request: protocol.SyncGroupRequest) -> None:
        if error := self.hear(request, refused_in=State.PREPARING_REBALANCE):
            self.responses[request_id] = SyncGroupResponse(error)
            return
        member = self.members[request.member_id]
        member.owes_sync = False
        member.parked = request_id
        if self.state is State.STABLE:
            self.send_assignments()
        elif request.member_id == self.leader and request.assignments is not None and not self.is_assigned:
            for member_id, other in self.members.items():
                other.assignment = request.assignments.get(member_id, 0)
            self.is_assigned = True
            self.store()

    def send_assignments(self) -> None:
        self.state = State.STABLE
        for member in self.members.values():
            if member.parked is not None:
                self.responses[member.parked] = SyncGroupResponse(Error.NONE, member.assignment)
                member.parked = None
                member.session = member.new_session(self.now)

    def leave(self, member_id: int) -> None:
        if self.promised_ids.pop(member_id, None) is not None and self.state is not State.EMPTY:
            note_convention("whether an unused member id causes a rebalance", self.chooses_rebalance, usual=True)
            if self.chooses_rebalance:
                self.prepare_rebalance()
            self.end_join_if_complete()
        self.remove(member_id)

    def remove(self, member_id: int) -> None:
        self.promised_ids.pop(member_id, None)
        if member_id in self.members:
            self.refuse_parked(self.members.pop(member_id), Error.UNKNOWN_MEMBER_ID)
            self.prepare_rebalance()
            self.end_join_if_complete()

    # -- rebalances

    def prepare_rebalance(self) -> None:
        if self.state is State.PREPARING_REBALANCE:
            return
        for member in self.members.values():
            if member.parked is not None:
                member.session = member.new_session(self.now)
            self.refuse_parked(member, Error.REBALANCE_IN_PROGRESS)
            member.owes_sync = False
        self.phase = self.rebalance_timeout()
        if self.state is State.EMPTY:
            self.first_rebalance = self.phase
            self.phase = self.initial_delay()
        self.state = State.PREPARING_REBALANCE
        self.is_assigned = False

    def end_join_if_complete(self) -> None:
        awaits_more = self.promised_ids or self.first_rebalance is not None
        if self.state is State.PREPARING_REBALANCE and len(self.joined()) == len(self.members) and not awaits_more:
            self.end_join()

    def end_join(self) -> None:
        """Static members stay without joining, but somebody must have joined to be the leader."""
        joined = self.joined()
        for member_id, member in tuple(self.members.items()):
            if member_id not in joined and member.claim.instance is None:
                del self.members[member_id]
        self.phase = self.rebalance_timeout()
        if self.members and not joined:
            return
        self.generations_begun += 1
        self.generation = self.generations_begun
        self.first_rebalance = None
        self.state = State.COMPLETING_REBALANCE if joined else State.EMPTY
        if self.chosen_leader in joined:
            self.leader = self.chosen_leader
        elif self.leader not in joined:
            self.leader = next(iter(joined), None)
        for member_id, member in self.members.items():
            if member.parked is not None:
                self.confirm_join(member.parked, member_id)
                self.members[member_id] = replace(
                    member, parked=None, owes_sync=True, session=member.new_session(self.now)
                )
        if not joined:
            self.phase = NO_TIMEOUT
            self.empty_since_ms = self.now
            self.store()

    # -- time, and the log

    def next_timeout(self) -> Timeout:
        sessions = [member.timeout for member in self.members.values()]
        return Timeout.first_of(self.phase, *sessions, *self.promised_ids.values())

    def expire(self, real: Remaining) -> None:
        """End the timeouts that must end now, and those that the real group has ended within their bounds."""
        for member_id, timeout in list(self.promised_ids.items()):
            if timeout.is_over(self.now, has_ended=member_id not in real.promised_ids):
                del self.promised_ids[member_id]
                self.end_join_if_complete()
        for member_id in tuple(self.members):
            if self.members[member_id].timeout.is_over(self.now, has_ended=member_id not in real.members):
                self.remove(member_id)
        if not self.phase.is_over(self.now, has_ended=not real.is_in_same_phase):
            return
        self.phase = NO_TIMEOUT
        if self.state is State.PREPARING_REBALANCE:
            self.end_join()
            return
        for member_id in [member_id for member_id, member in self.members.items() if member.owes_sync]:
            self.remove(member_id)

    def store(self) -> None:
        members = {member_id: replace(member) for member_id, member in self.members.items()}
        self.stored = replace(self, members=members, stored=None)

    def after_failover(self) -> ExpectedClassicGroup:
        """The group that was last stored, with new sessions. No generation is used again."""
        loaded = ExpectedClassicGroup(self.settings, self.now, generations_begun=self.generations_begun)
        if self.stored is None:
            return loaded
        loaded.stored = self.stored
        loaded.generation = self.stored.generation
        loaded.leader = self.stored.leader
        loaded.empty_since_ms = self.stored.empty_since_ms
        for member_id, member in sorted(self.stored.members.items()):
            claim = member.claim._replace(user_data=NO_USER_DATA)
            loaded.members[member_id] = replace(
                member, claim=claim, session=member.new_session(self.now), parked=None, owes_sync=False
            )
            loaded.state = State.STABLE
            loaded.is_assigned = True
        return loaded
