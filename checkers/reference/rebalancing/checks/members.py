"""What each member of a group can rely on: it keeps its place, and it alone reads its partitions."""

from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import NamedTuple

from logproof.checkers.reference import reasons
from logproof.checkers.reference.rebalancing.checks.membership import group_of
from logproof.checkers.results.excuses import Named
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place, Property
from logproof.checkers.simulator.run import Run
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.declarations.hooks import listener
from logproof.model.group.coordinator.consumer_group import ConsumerGroupState
from logproof.model.group.coordinator.generations import ClassicGroupState, State
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.protocol import (
    JOINS,
    ConsumerGroupHeartbeatRequest,
    Error,
    Request,
    RequestId,
    Response,
    SyncGroupRequest,
)
from logproof.specs.catalogue.assumptions import (
    CLEAN_ELECTIONS,
    GROUP_STAYS,
    NO_LATE_HEARTBEAT,
    ONE_PROCESS_PER_INSTANCE,
    REPLACED_COORDINATORS_ARE_SILENT,
    TOPICS_STAY,
)

OWNERS_READ_ALONE = rule_of(
    "GRP-1.owner",
    "no member reads a partition that another has in its generation",
    unless=(
        CLEAN_ELECTIONS,
        TOPICS_STAY,
        GROUP_STAYS,
        NO_LATE_HEARTBEAT,
        REPLACED_COORDINATORS_ARE_SILENT,
        ONE_PROCESS_PER_INSTANCE,
    ),
    control="old_assignment_applied",
    reason=reasons.HARM,
)
STATIC_MEMBERS_GET_BACK_IN = rule_of(
    "GRP-3.back",
    "a static member that has a place in the group may take it",
    control="returning_member_needs_room",
    reason=reasons.PROGRESS,
)
PARTITIONS_GO_TO_MEMBERS = rule_of(
    "GRP-5",
    "a generation assigns partitions only to its members",
    control="replaced_without_rebalance",
    supports="GRP-5.owned",
)
name_rules(globals())


class Expectation(NamedTuple):
    """The error code with which a response would break a rule, and what follows from that for the member."""

    rule: Property
    wrong_error: Error | None
    harm: str


def expect_of_heartbeat(group: ConsumerGroupState, request: ConsumerGroupHeartbeatRequest) -> Expectation | None:
    places = (number for number, member in group.members.items() if member.instance == request.instance_id)
    place = None if request.instance_id is None else next(places, None)
    if request.member_epoch != JOINS or place is None:
        return None
    error = Error.UNRELEASED_INSTANCE_ID if place == request.member_id else Error.GROUP_MAX_SIZE_REACHED
    return Expectation(
        STATIC_MEMBERS_GET_BACK_IN, error, f"it is refused with {error.name}, so nobody reads its partitions"
    )


def expect_of_sync(group: ClassicGroupState, request: SyncGroupRequest) -> Expectation | None:
    """The assignment of a leader must not count if it gives partitions to a member id that is gone."""
    is_awaited = group.phase is State.COMPLETING_REBALANCE and not group.is_written
    if request.assignments is None or not is_awaited or request.generation != group.generation:
        return None
    gone = [member for member, partitions in request.assignments.items() if partitions and member not in group.members]
    harm = f"its assignment counts, and nobody will read the partitions of the former member ids {gone}"
    return Expectation(PARTITIONS_GO_TO_MEMBERS, Error.NONE if gone else None, harm)


class MemberRules(GroupObserver):
    """Watches the members of one group."""

    def __init__(self, run: Run, group_id: str, broken: AbstractSet[Named]) -> None:
        """The caller keeps in `broken` the assumptions that the run has broken for this group."""
        self.run = run
        self.group_id = group_id
        self.broken = broken
        self.last_owners: dict[int, tuple[int, int]] = {}
        """For each partition, the latest generation in which a member has taken it, and the client of that member."""
        self.expectations: dict[RequestId, Expectation] = {}
        """For the requests that a coordinator has handled, until their members have the response."""

    def report(self, rule: Property, problem: str, client: int | None, place: Place | None = None) -> None:
        member = None if client is None else f"consumer {client}"
        self.run.report(rule.violated(problem, replace(place or Place(), group=self.group_id, member=member)))

    @listener
    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        state = consumer.state()
        for partition in partitions_of(partitions):
            generation, _ = self.last_owners.get(partition, (0, consumer.client))
            if state.generation >= generation:
                self.last_owners[partition] = state.generation, consumer.client

    @listener
    def poll(self, consumer: GroupMember, _records: object) -> None:
        """A member that has not heard of its removal reads on, but in an earlier generation."""
        log_tracker = self.run.log_tracker
        state = consumer.state()
        if not state.owned or OWNERS_READ_ALONE.is_excused(log_tracker.broken_anywhere() | self.broken):
            return
        for partition in partitions_of(state.owned):
            generation, owner = self.last_owners.get(partition, (0, consumer.client))
            if rule := OWNERS_READ_ALONE.fails_if(owner != consumer.client and generation <= state.generation):
                problem = f"it reads on in generation {state.generation}; consumer {owner} has it since {generation}"
                self.report(rule, problem, consumer.client, log_tracker.places[partition])

    def note_request(self, broker: int, request_id: RequestId, request: Request) -> None:
        """A coordinator is about to handle a request of this group."""
        coordinator = self.run.cluster.brokers[broker].groups.coordinator_of(self.group_id)
        group = group_of(coordinator, self.group_id) if coordinator and coordinator.state().is_active else None
        expectation = None
        if isinstance(group, ConsumerGroupState) and isinstance(request, ConsumerGroupHeartbeatRequest):
            expectation = expect_of_heartbeat(group, request)
        elif isinstance(group, ClassicGroupState) and isinstance(request, SyncGroupRequest):
            expectation = expect_of_sync(group, request)
        if expectation is not None:
            self.expectations[request_id] = expectation

    @listener
    def receive(self, consumer: GroupMember, number: int, _request: Request, response: Response | None) -> None:
        expectation = self.expectations.pop(RequestId(consumer.client, number), None)
        if expectation is None or response is None:
            return
        if expectation.rule.fails_if(response.error is expectation.wrong_error):
            self.report(expectation.rule, expectation.harm, consumer.client)
