"""Members leave and join at once. If a coordinator neglects that, a timeout mends it, so only the step shows it."""

from typing import NamedTuple

from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model import protocol
from logproof.model.declarations.hooks import listener
from logproof.model.events import NEVER
from logproof.model.group.coordinator.coordinator import Coordinator, GroupState
from logproof.model.group.coordinator.generations import ClassicGroupState, State
from logproof.model.protocol import Error, Request, RequestId, Response

EMPTY_GROUPS_TAKE_ANY_MEMBER = rule_of(
    "GRP-5", "an empty group takes members of either protocol", supports="GRP-5.owned"
)
MEMBERS_LEAVE_AT_ONCE = rule_of(
    "GRP-5", "nobody waits for a member that has left", "convergence", supports="GRP-5.owned"
)
name_rules(globals())


MEMBERSHIP_REQUESTS = protocol.LeaveGroupRequest, protocol.JoinGroupRequest, protocol.ConsumerGroupHeartbeatRequest


def group_of(coordinator: Coordinator, group_id: str) -> GroupState | None:
    hosted = coordinator.groups.get(group_id)
    return None if hosted is None else hosted.group.state()


def waits_for_nobody(group: ClassicGroupState) -> bool:
    """Whether a rebalance goes on although all have joined. The first one of a group waits for more members."""
    if group.phase is not State.PREPARING_REBALANCE or group.expected or group.initial_end != NEVER:
        return False
    return all(member.join is not None for member in group.members.values())


class Leave(NamedTuple):
    """A LeaveGroup at its coordinator."""

    request_id: RequestId
    coordinator: Coordinator
    request: protocol.LeaveGroupRequest


class Membership(Check):
    """Compares a group before and after a request to leave or to join it."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.leave: Leave | None = None
        """The LeaveGroup that is being handled, unless it was refused."""
        self.first_joins: dict[tuple[int, RequestId], str] = {}
        """The group of each request that has found no members, until its response."""

    @listener
    def receive_request(self, broker: int, request_id: RequestId, request: Request, _now: int) -> None:
        if not isinstance(request, MEMBERSHIP_REQUESTS):
            return
        coordinator = self.run.cluster.brokers[broker].groups.coordinator_of(request.group_id)
        if coordinator is None or not coordinator.state().is_active:
            return
        group = group_of(coordinator, request.group_id)
        if isinstance(request, protocol.LeaveGroupRequest):
            if isinstance(group, ClassicGroupState) and request.member_id in group.members:
                self.leave = Leave(request_id, coordinator, request)
        elif (group is None or group.is_empty) and request.group_id not in coordinator.configured:
            self.first_joins[broker, request_id] = request.group_id

    @listener
    def send_response(self, broker: int, request_id: RequestId, response: Response) -> None:
        if self.leave is not None and self.leave.request_id == request_id and response.error:
            self.leave = None
        group_id = self.first_joins.pop((broker, request_id), None)
        if group_id is not None and (
            rule := EMPTY_GROUPS_TAKE_ANY_MEMBER.fails_if(response.error is Error.INCONSISTENT_GROUP_PROTOCOL)
        ):
            self.run.report(rule.violated(f"its first member gets {response.error.name}", Place(group=group_id)))

    @listener
    def finish_request(self, _broker: int, _request_id: RequestId) -> None:
        if self.leave is None:
            return
        coordinator = self.leave.coordinator
        request = self.leave.request
        self.leave = None
        group = group_of(coordinator, request.group_id)
        if not isinstance(group, ClassicGroupState):
            return
        if rule := MEMBERS_LEAVE_AT_ONCE.fails_if(request.member_id in group.members or waits_for_nobody(group)):
            problem = f"member {request.member_id} has left, and it is {group.phase.name} with {sorted(group.members)}"
            self.run.report(rule.violated(problem, Place(group=request.group_id)))
