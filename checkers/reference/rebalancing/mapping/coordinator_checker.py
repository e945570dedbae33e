"""The specs of groups as checkers of a coordinator alone, for consumers whose inner state nobody sees.

Each step is checked by itself: the spec takes it from the group as it was before, and must come to the same group and
the same responses. Whoever carries requests to the coordinator tells the checker of them.

Left out: the first step that a timer causes after another broker has taken over the group; commits in transactions.
"""

# ruff: noqa: ARG002 - the observer gets more arguments than the specs need

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Any, Final, NamedTuple

from logproof.checkers.oracle.single_step import Refused, TooLarge
from logproof.checkers.reference.rebalancing.mapping import classic_step, consumer_step
from logproof.checkers.reference.rebalancing.mapping.consumer_states import ACCEPT_HEARTBEAT, RESPONSES, move_of
from logproof.model.cluster.observer import GroupObserver
from logproof.model.declarations.hooks import listener
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.generations import Generations, MemberRequests
from logproof.model.group.partitions import set_of
from logproof.model.protocol import (
    NO_MEMBER,
    ConsumerGroupHeartbeatRequest,
    Error,
    JoinGroupRequest,
    LeaveGroupRequest,
    OffsetCommitRequest,
    Request,
    RequestId,
    SyncGroupRequest,
)
from logproof.specs.rebalancing.consumer_group_offsets.state import FENCED

Group = Generations | ConsumerGroup
Snapshot = classic_step.Snapshot | consumer_step.Snapshot
ACCEPT_COMMIT: Final = "coordinator_accept_commit"


@lru_cache(maxsize=1024)
def refusal_of(check: Callable[..., object], *arguments: Any) -> Refused | None:
    """What a checker refuses, if anything. Most steps are heartbeats that repeat. Raises TooLarge."""
    try:
        check(*arguments)
    except Refused as error:
        return error
    return None


def snapshot_of(group: Group) -> Snapshot:
    """A group as it is now."""
    return consumer_step.snapshot_of(group) if isinstance(group, ConsumerGroup) else classic_step.snapshot_of(group)


class Observation(NamedTuple):
    """A group, and what it was when the checker last saw it."""

    group: Group
    snapshot: Snapshot


class CoordinatorChecker(GroupObserver):
    """Checks each step of one group's coordinator, from snapshots of the group before and after the step.

    Call `see(group, request)` before the coordinator handles a request, and `see(group, None)` afterwards. One request
    may cause several steps, such as `add_member`, `assign` and `handle_heartbeat`. Each begins at the snapshot with
    which the last one has ended. The spec's invariants are not evaluated, since the consumers' state is unknown.
    """

    def __init__(self, on_step: Callable[[str, Refused | None], None] = lambda *_: None) -> None:
        """`on_step` gets the action of each checked step, and the spec's refusal if there is one."""
        self._on_step = on_step
        self.steps = 0
        """How many steps the spec has accepted."""
        self.wrong: list[str] = []
        """Why the spec has refused each of the other steps."""
        self.was_too_large = False
        """Whether steps were not checked, because the group had more members or partitions than the specs."""
        self._request: Request | None = None
        self._last: Observation | None = None
        self._has_unknown_id = False

    def see(self, group: Group | None, request: Request | None) -> None:
        """A request is about to reach a coordinator, or (None) has done so. It has this group, or none yet."""
        self._request = request
        self._last = None if group is None else Observation(group, snapshot_of(group))
        self._has_unknown_id = (
            isinstance(group, Generations)
            and isinstance(request, JoinGroupRequest | LeaveGroupRequest)
            and request.member_id not in (NO_MEMBER, *group.members, *group.expected)
        )

    def has_unreported_change(self) -> bool:
        """Whether the group has changed since its last step.

        The spec has no member ids that nobody has joined with. As in Kafka, their LeaveGroup may begin a rebalance.
        """
        assert self._last is not None
        reported = self._last.snapshot
        group = snapshot_of(self._last.group)
        if isinstance(reported, classic_step.Snapshot) and isinstance(group, classic_step.Snapshot):
            is_leave = isinstance(self._request, LeaveGroupRequest) and not self._has_unknown_id
            return not classic_step.is_same_for_spec(reported, group, may_rebalance=is_leave)
        return reported != group

    @listener
    def undo(self) -> None:
        """The coordinator has rolled the group back, so the last snapshot is outdated."""
        self._last = None

    def _check(self, action: str, check: Callable[..., object], *arguments: Any) -> None:
        try:
            self._note(action, refusal_of(check, *arguments))
        except TooLarge:
            self.was_too_large = True

    def _note(self, action: str, refusal: Refused | None) -> None:
        if refusal is None:
            self.steps += 1
        else:
            self.wrong.append(str(refusal))
        self._on_step(action, refusal)

    def _step(self, group: Group, step: classic_step.ClassicStep | consumer_step.ConsumerStep) -> None:
        last = self._last
        after = snapshot_of(group)
        self._last = Observation(group, after)
        is_known = last is not None and last.group is group
        if is_known or self._request is not None:  # an unknown group was created by this request
            before = last.snapshot if last and is_known else type(after)()
            if isinstance(group, ConsumerGroup):
                self._check(step.action, consumer_step.check_step, before, step, after)
            else:
                self._check(step.action, classic_step.check_steps, before, (step,), after)

    @listener
    def accept_commit(self, request_id: RequestId) -> None:
        """Anybody may commit for a group without members, if no generation is named."""
        request = self._request
        group = self._last.snapshot if self._last else classic_step.Snapshot()
        if not isinstance(request, OffsetCommitRequest) or (request.generation < 0 and not group.members):
            return
        sender = request.member_id, request.generation
        if isinstance(group, consumer_step.Snapshot):
            partitions = set_of(offset.partition for offset in request.offsets)
            self._check(ACCEPT_COMMIT, consumer_step.check_commit, group, *sender, partitions)
        else:
            self._check(ACCEPT_COMMIT, classic_step.check_commit, group, *sender)

    # -- KIP-848

    def _heartbeat(self, action: str, *members: int) -> consumer_step.ConsumerStep:
        request = self._request
        assert isinstance(request, ConsumerGroupHeartbeatRequest)
        return consumer_step.ConsumerStep(action, members, request.instance_id, request.member_epoch, request.owned)

    @listener
    def add_member(self, group: ConsumerGroup, member: int) -> None:
        """A member has joined."""
        self._step(group, self._heartbeat("coordinator_add_member", member))

    @listener
    def assign(self, group: ConsumerGroup) -> None:
        """The assignor has run."""
        self._step(group, consumer_step.ConsumerStep(consumer_step.ASSIGN))

    @listener
    def fence(self, group: ConsumerGroup, member: int) -> None:
        """A member is gone."""
        self._step(group, consumer_step.ConsumerStep("coordinator_fence", (member,)))

    @listener
    def handle_heartbeat(self, group: ConsumerGroup, member: int, error: Error) -> None:
        """A heartbeat got a response. The refusal of a changed instance id is not checked, as the spec has none.

        The spec of a single step has no limit on the size of a group.
        """
        if error is Error.GROUP_MAX_SIZE_REACHED:
            step = self._heartbeat("coordinator_handle_heartbeat", member)
            if member in group.members or len(group.members) < group.settings.group_max_size:
                self._note(step.action, Refused("a member is refused although its group has room for it"))
            self._check("coordinator_replace_member", consumer_step.check_needs_capacity, snapshot_of(group), step)
            return
        step = self._heartbeat("coordinator_handle_heartbeat", member)._replace(response=RESPONSES.get(error, FENCED))
        if error is Error.NONE:
            step = step._replace(action=ACCEPT_HEARTBEAT, move=move_of(group.members[member], group.epoch))
        current = group.members.get(member)
        changes_instance = current is not None and step.instance not in (None, current.instance)
        if not (error and changes_instance):
            self._step(group, step)

    @listener
    def release_member(self, group: ConsumerGroup, member: int) -> None:
        """A static member has left for a while. It may say so again."""
        if self._last != (group, snapshot_of(group)):
            self._step(group, consumer_step.ConsumerStep("coordinator_release_member", (member,)))

    @listener
    def return_member(self, group: ConsumerGroup, old: int, new: int) -> None:
        """A static member is back."""
        self._step(group, self._heartbeat("coordinator_replace_member", new, old))

    # -- the classic protocol

    def _join(self, group: Generations, action: str, *members: int, has_response: bool) -> classic_step.ClassicStep:
        request = self._request
        assert isinstance(request, JoinGroupRequest)
        claims = classic_step.claims_of(group, request.owned, request.generation)
        responded_to = members[:1] if has_response else ()
        return classic_step.ClassicStep(
            action, members, responded_to, request.instance_id, claims=claims, has_unknown_id=self._has_unknown_id
        )

    @listener
    def handle_join(self, group: Generations, member: int) -> None:
        """A member waits for the next generation."""
        self._step(group, self._join(group, "coordinator_handle_join", member, has_response=False))

    @listener
    def respond_to_join(self, group: Generations, member: int, join_request: RequestId) -> None:
        """A member was sent the current generation again."""
        self._step(group, self._join(group, "coordinator_handle_join", member, has_response=True))

    @listener
    def replace_member(self, group: Generations, old: int, new: int, join_request: RequestId | None) -> None:
        """A static member has another member id."""
        assert isinstance(self._request, JoinGroupRequest)
        step = self._join(group, "coordinator_replace_member", new, old, has_response=join_request is not None)
        self._step(group, step._replace(changes_protocol=self._request.changes_protocol))

    @listener
    def complete_join(self, group: Generations, requests: MemberRequests) -> None:
        """The next generation has begun."""
        self._step(
            group,
            classic_step.ClassicStep(
                "coordinator_complete_join", (group.leader,), tuple(member for member, _ in requests)
            ),
        )

    @listener
    def handle_sync(self, group: Generations, member: int, requests: MemberRequests) -> None:
        """A member has asked for its assignment."""
        request = self._request
        assert isinstance(request, SyncGroupRequest)
        step = classic_step.ClassicStep("coordinator_handle_sync", (member,), tuple(member for member, _ in requests))
        given = tuple((request.assignments or {}).items())
        self._step(group, step._replace(generation=request.generation, assignments=given))

    @listener
    def expel(self, group: Generations, member: int) -> None:
        """A member is gone."""
        self._step(group, classic_step.ClassicStep("coordinator_expel", (member,)))
