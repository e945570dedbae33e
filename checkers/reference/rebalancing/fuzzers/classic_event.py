"""What a classic group was before and after a request, a timer, or a commit of its log."""

from __future__ import annotations

from collections.abc import Mapping
from copy import copy
from typing import NamedTuple

from logproof.checkers.reference.rebalancing.checks.group_service import is_in_generation
from logproof.model import protocol
from logproof.model.group.coordinator.generations import Generations, Member, State
from logproof.model.protocol import NO_MEMBER, Error, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest

GenerationRequest = protocol.SyncGroupRequest | protocol.HeartbeatRequest | protocol.OffsetCommitRequest
MemberRequest = JoinGroupRequest | LeaveGroupRequest | GenerationRequest


def copy_group(group: Generations, earlier: Mapping[int, Member]) -> Generations:
    """The group as it is now, without claims, assignments and sessions. It shares unchanged members with a copy."""
    other = copy(group)
    other.members = {}
    for number, member in group.members.items():
        old = earlier.get(number)
        is_same = old is not None and old.join is member.join and old.sync is member.sync
        if old is None or not is_same or old.timeouts_ms != member.timeouts_ms or old.instance != member.instance:
            old = Member(member.instance, join=member.join, sync=member.sync, timeouts_ms=member.timeouts_ms)
        other.members[number] = old
    return other


def sender_of(request: MemberRequest) -> int:
    """In the model, a consumer without a member id brings the id that it is to get."""
    if isinstance(request, JoinGroupRequest) and request.member_id == NO_MEMBER:
        return request.spare
    return request.member_id


def holder_of(group: Generations, instance: int | None) -> int | None:
    """The member id of a static member."""
    holders = (number for number, member in group.members.items() if member.instance == instance)
    return None if instance is None else next(holders, None)


class Event(NamedTuple):
    """The outbox of `after` has the responses of this event."""

    before: Generations
    after: Generations
    now: int
    request: MemberRequest | None = None
    error: Error = Error.NONE
    """The error with which the request was refused at once."""

    @property
    def sender(self) -> int | None:
        return None if self.request is None else sender_of(self.request)

    @property
    def is_of_generation(self) -> bool:
        """Whether the request is that of a member in the current generation."""
        request = self.request
        if not isinstance(request, GenerationRequest):
            return False
        return is_in_generation(self.before, request.member_id, request.instance_id, request.generation)

    @property
    def begins_generation(self) -> bool:
        return self.after.generation != self.before.generation

    @property
    def begins_rebalance(self) -> bool:
        return self.after.state is State.PREPARING_REBALANCE and self.before.state is not State.PREPARING_REBALANCE

    def joined_members(self) -> set[int]:
        """The members that are told their generation."""
        responses = (response for _, response in self.after.outbox.responses if not response.error)
        return {response.member_id for response in responses if isinstance(response, JoinGroupResponse)}

    def may_remove(self, member_id: int) -> bool:
        """Whether the member leaves, finds its group full, or is replaced by a later process, whose id is higher."""
        request = self.request
        if isinstance(request, LeaveGroupRequest):
            return request.member_id == member_id
        if not isinstance(request, JoinGroupRequest):
            return False
        if self.error:
            return request.member_id == member_id and len(self.before.members) > self.before.settings.group_max_size
        return holder_of(self.before, request.instance_id) == member_id and member_id < sender_of(request)
