"""A group of the classic protocol: its members join, and the leader among them assigns the partitions.

Every change of the members begins a rebalance. All members must join again, and get the next generation. The leader's
SyncGroup has the assignment, which the coordinator writes to the log before it tells anybody.

Source: GroupMetadataManager.classicGroupJoin, classicGroupSync, classicGroupHeartbeat and classicGroupLeave, and
ClassicGroup of Apache Kafka; KIP-62, KIP-345, KIP-389, KIP-394.
Left out: the vote for a protocol, which is up to the caller; groups without subscriptions.
"""

from functools import partial

from msgspec import structs

from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER
from logproof.model.group.coordinator.generations import Generations, Member, State
from logproof.model.group.settings import Protocol
from logproof.model.protocol import (
    NO_GENERATION,
    NO_MEMBER,
    Error,
    HeartbeatRequest,
    HeartbeatResponse,
    JoinGroupRequest,
    JoinGroupResponse,
    LeaveGroupRequest,
    LeaveGroupResponse,
    OffsetCommitRequest,
    OffsetFetchRequest,
    Request,
    RequestId,
    SyncGroupRequest,
    SyncGroupResponse,
    TxnOffsetCommitRequest,
)

__all__ = ["ClassicGroup"]


@interface(queries="fetch_error", operations="handle commit_error", for_tools="identity_error member_of")
class ClassicGroup(Generations):
    """One group, and the requests of its members."""

    def handle(self, request_id: RequestId, request: Request, now: int) -> None:
        """Carry out a request."""
        if isinstance(request, HeartbeatRequest):
            self.heartbeat(request_id, request, now)
        elif isinstance(request, JoinGroupRequest):
            self.join(request_id, request, now)
        elif isinstance(request, SyncGroupRequest):
            self.sync(request_id, request, now)
        elif isinstance(request, LeaveGroupRequest):
            self.leave(request_id, request, now)

    # -- joining

    def join(self, request_id: RequestId, request: JoinGroupRequest, now: int) -> None:
        """Let a consumer join, or a member rejoin."""
        member_id = request.member_id
        instance = request.instance_id
        if not self.has_room_for(request):
            self.expected.pop(member_id, None)
            if member_id in self.members:
                self.remove(member_id, now)
            self.respond_to_join(request_id, Error.GROUP_MAX_SIZE_REACHED)
        elif member_id == NO_MEMBER:
            if instance is not None:
                self.join_static(request_id, request, now)
            elif request.spare in self.members:  # a later request has overtaken it, and no id is given out twice
                self.respond_to_join(request_id, Error.UNKNOWN_MEMBER_ID)
            else:
                session_timeout_ms, _ = request.timeouts_ms or self.settings.timeouts_ms
                self.expected[request.spare] = now + session_timeout_ms
                self.respond_to_join(request_id, Error.MEMBER_ID_REQUIRED, request.spare)
        elif self.settings.switches.unknown_member_joins and instance is None and member_id not in self.members:
            self.expected.pop(member_id, None)
            self.add(request_id, member_id, request, now)
        elif error := self.identity_error(member_id, instance, known=member_id in self.expected):
            self.respond_to_join(request_id, error)
        elif member_id in self.expected:
            del self.expected[member_id]
            self.add(request_id, member_id, request, now)
        else:
            self.rejoin(request_id, request, now)

    def has_room_for(self, request: JoinGroupRequest) -> bool:
        """Whether a consumer may join. A member has its place, and a static one keeps it while it restarts.

        While the members rejoin, only those count that have done so. So the last ones find no place.
        """
        limit = self.settings.group_max_size
        switches = self.settings.switches
        number: int | None = request.member_id
        if number == NO_MEMBER and request.instance_id is not None and not switches.returning_member_needs_room:
            number = self.member_of(request.instance_id)
        if self.phase is State.EMPTY or (number in self.expected and switches.member_ids_not_checked):
            return True
        if self.phase is State.PREPARING_REBALANCE:
            joined = [member_id for member_id, member in self.members.items() if member.join is not None]
            return number in joined or len(joined) < limit
        return number in self.members or len(self.members) < limit

    def respond_to_join(self, request_id: RequestId, error: Error, member: int = NO_MEMBER) -> None:
        """Refuse a JoinGroup, or name the member id that the consumer must join with."""
        self.outbox.responses.append((request_id, JoinGroupResponse(error, member)))

    def identity_error(self, member_id: int, instance: int | None, *, known: bool = False) -> Error | None:
        """Why a member id is refused: nobody has it, or another process has taken the place of a static member.

        `known` is whether the id was given out, although nobody has joined with it yet.
        """
        if instance is not None:
            current = self.member_of(instance)
            if current is not None and current != member_id:
                # Member ids only grow, so a lower one is that of an earlier process, which fences no later one.
                current_is_earlier = current < member_id and not self.settings.switches.abandoned_join_replaces_member
                return Error.UNKNOWN_MEMBER_ID if current_is_earlier else Error.FENCED_INSTANCE_ID
        return None if member_id in self.members or known else Error.UNKNOWN_MEMBER_ID

    def member_of(self, instance: int) -> int | None:
        """The member id of a static member."""
        return next((number for number, member in self.members.items() if member.instance == instance), None)

    def join_static(self, request_id: RequestId, request: JoinGroupRequest, now: int) -> None:
        """Let a static member join. If it was there before, the new process takes the place of the old one."""
        assert request.instance_id is not None
        old = self.member_of(request.instance_id)
        switches = self.settings.switches
        if old is None or (switches.instance_joins_twice and self.phase is State.PREPARING_REBALANCE):
            self.add(request_id, request.spare, request, now)
            return
        if old == request.spare:  # it has missed the response to its first request
            self.rejoin(request_id, structs.replace(request, member_id=old), now)
            return
        if request.spare < old and not switches.abandoned_join_replaces_member:  # a later request has overtaken it
            self.respond_to_join(request_id, Error.FENCED_INSTANCE_ID)
            return
        is_stable = self.phase is State.STABLE or self.is_written
        member = self.replace(old, request.spare, request_id)
        member.timeouts_ms = request.timeouts_ms
        self.renew_session(member, now)
        is_unnoticed = self.phase is State.COMPLETING_REBALANCE and switches.replaced_without_rebalance
        if (is_stable or is_unnoticed) and not request.changes_protocol:
            # The new process gets the old assignment, and nobody else notices.
            member.generation = request.generation
            member.owned = request.owned
            member.must_sync = is_unnoticed
            member.user_data = request.user_data
            member.topics = request.topics
            if is_stable and not switches.replacement_not_logged:
                self.write()
            self.respond_with_generation(request_id, request.spare)
            self.observer.replace_member(self, old, request.spare, request_id)
            return
        if self.phase is not State.PREPARING_REBALANCE:
            self.prepare_rebalance(now)
        member.generation = NO_GENERATION
        member.owned = 0
        self.observer.replace_member(self, old, request.spare, None)
        self.await_others(request_id, request.spare, request, now)

    def replace(self, old: int, new: int, join_request: RequestId) -> Member:
        """Give a static member another member id. Requests of the old one are refused, except for `join_request`."""
        member = self.members.pop(old)
        self.members[new] = member
        if self.leader == old:
            self.leader = new
        for request_id, response in ((member.join, JoinGroupResponse), (member.sync, SyncGroupResponse)):
            if request_id not in {None, join_request}:
                self.outbox.responses.append((request_id, response(Error.FENCED_INSTANCE_ID)))
        member.join = None
        member.sync = None
        return member

    def add(self, request_id: RequestId, member_id: int, request: JoinGroupRequest, now: int) -> None:
        """Add a member, and begin a rebalance."""
        member = Member(request.instance_id, timeouts_ms=request.timeouts_ms)
        self.members[member_id] = member
        self.renew_session(member, now)
        if self.initial_end != NEVER:
            self.rebalance_end = min(now + self.settings.group_initial_rebalance_delay_ms, self.initial_end)
        self.await_others(request_id, member_id, request, now)

    def rejoin(self, request_id: RequestId, request: JoinGroupRequest, now: int) -> None:
        """Let a member rejoin. If no rebalance is needed, it gets the last response again, and keeps its timeouts.

        Kafka compares whole subscriptions, which name a generation. An eager member needs that only if a restart has
        brought its new topics here without a rebalance.
        """
        member = self.members[request.member_id]
        has_claim = self.settings.protocol is Protocol.COOPERATIVE or request.has_changed_topics
        is_changed = has_claim and (member.generation, member.owned) != (request.generation, request.owned)
        is_changed |= member.topics != request.topics
        is_stable = self.phase is State.STABLE or self.is_written
        needs_rebalance = is_changed or (is_stable and self.leader == request.member_id)
        if self.phase is State.PREPARING_REBALANCE or needs_rebalance:
            member.timeouts_ms = request.timeouts_ms
            self.renew_session(member, now)
            self.await_others(request_id, request.member_id, request, now)
        else:
            self.respond_with_generation(request_id, request.member_id)
            self.observer.respond_to_join(self, request.member_id, request_id)

    def await_others(self, request_id: RequestId, member_id: int, request: JoinGroupRequest, now: int) -> None:
        """Let a member wait for the next generation, which begins when all have joined. Note what it claims to own."""
        if self.phase is not State.PREPARING_REBALANCE:
            self.prepare_rebalance(now)
        member = self.members[member_id]
        was_waiting = member.join is not None
        member.generation = request.generation
        member.owned = request.owned
        member.join = request_id
        member.user_data = request.user_data
        member.topics = request.topics
        if not was_waiting:
            self.observer.handle_join(self, member_id)
        self.complete_if_all_joined(now)

    # -- other requests

    def sync(self, request_id: RequestId, request: SyncGroupRequest, now: int) -> None:
        """Send a member its assignment, once the leader's is in the log."""
        if error := self.member_error(request.member_id, request.instance_id, request.generation):
            self.outbox.responses.append((request_id, SyncGroupResponse(error)))
            return
        member = self.members[request.member_id]
        self.renew_session(member, now)
        member.must_sync = False
        if self.phase is State.PREPARING_REBALANCE:
            self.outbox.responses.append((request_id, SyncGroupResponse(Error.REBALANCE_IN_PROGRESS)))
        elif self.phase is State.STABLE:
            self.outbox.responses.append((request_id, SyncGroupResponse(Error.NONE, member.assignment)))
            self.observer.handle_sync(self, request.member_id, [(request.member_id, request_id)])
        else:
            self.park_sync(request_id, request)

    def park_sync(self, request_id: RequestId, request: SyncGroupRequest) -> None:
        """Let a member wait until the leader's assignments are in the log. The leader brings them."""
        member = self.members[request.member_id]
        was_waiting = member.sync is not None
        member.sync = request_id
        if request.assignments is not None and request.member_id == self.leader and not self.is_written:
            for number, other in self.members.items():
                other.assignment = request.assignments.get(number, 0)
            self.is_written = True
            self.write()
            self.outbox.continuation = partial(self.take_assignments, self.generation)
            self.observer.assign_partitions(self)
        if self.is_written:
            waiting = [(number, other.sync) for number, other in self.members.items() if other.sync is not None]
            served = waiting if request.member_id == self.leader else [(request.member_id, request_id)]
            self.observer.handle_sync(self, request.member_id, served)
        elif not was_waiting:
            self.observer.handle_sync(self, request.member_id, [])

    def heartbeat(self, request_id: RequestId, request: HeartbeatRequest, now: int) -> None:
        """Note that a member lives, and tell it whether it must rejoin."""
        error = self.member_error(request.member_id, request.instance_id, request.generation)
        if error is None:
            self.renew_session(self.members[request.member_id], now)
            is_preparing = self.phase is State.PREPARING_REBALANCE
            error = Error.REBALANCE_IN_PROGRESS if is_preparing else Error.NONE
        self.outbox.responses.append((request_id, HeartbeatResponse(error)))

    def leave(self, request_id: RequestId, request: LeaveGroupRequest, now: int) -> None:
        """Let a member go. As in Kafka, the others rebalance even for one that has not used its member id yet."""
        if self.expected.pop(request.member_id, None) is not None and self.phase is not State.EMPTY:
            if self.phase is not State.PREPARING_REBALANCE:
                self.prepare_rebalance(now)
            self.complete_if_all_joined(now)
        if request.member_id in self.members:
            self.remove(request.member_id, now)
        self.outbox.responses.append((request_id, LeaveGroupResponse(Error.NONE)))

    def member_error(self, member_id: int, instance: int | None, generation: int) -> Error | None:
        """Why a request of a member is refused."""
        if error := self.identity_error(member_id, instance):
            return error
        return Error.ILLEGAL_GENERATION if generation != self.generation else None

    def fetch_error(self, request: OffsetFetchRequest) -> Error | None:  # noqa: ARG002 - as in `ConsumerGroup`
        """Everybody may ask for offsets."""
        return None

    def commit_error(self, request: OffsetCommitRequest, now: int) -> Error | None:
        """Why a commit is refused. While a rebalance begins, members may still commit in the old generation.

        A producer can't know that a rebalance is completing. So its commit is accepted then, and renews no session.
        """
        if request.generation == NO_GENERATION and self.phase is State.EMPTY:
            return None
        if error := self.member_error(request.member_id, request.instance_id, request.generation):
            return error
        if isinstance(request, TxnOffsetCommitRequest):
            return None
        if self.phase is State.COMPLETING_REBALANCE:
            return Error.REBALANCE_IN_PROGRESS
        self.renew_session(self.members[request.member_id], now)
        return None
