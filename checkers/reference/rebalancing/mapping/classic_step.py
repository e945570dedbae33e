"""Lets `classic_group_offsets` check a step of a coordinator whose consumers are not known.

The spec gets consumers that have sent just the request. What members claim and are assigned is opaque: each value gets
a number, which the spec takes for a set of partitions.

Left out: whether the leader assigns rightly; the log of the group.
"""

from collections.abc import Sequence
from typing import Final

from logproof.checkers.oracle.single_step import NO_LIMIT, Refused, SingleStep, SmallSpec
from logproof.checkers.oracle.values import Changes, Values
from logproof.checkers.reference.rebalancing.mapping.classic_translation import (
    COMPLETE_JOIN,
    EXPEL,
    JOIN,
    REPLACE,
    SYNC,
    ClassicStep,
    group_values,
    response_values,
)
from logproof.checkers.reference.rebalancing.mapping.coordinator_steps import instance_id_of
from logproof.checkers.reference.rebalancing.mapping.refused_step import take_step
from logproof.checkers.results.conventions import note_convention
from logproof.model.group.coordinator.generations import ClassicGroupState
from logproof.model.group.settings import Protocol, Settings
from logproof.specs.language.placement import spec_only_fields
from logproof.specs.rebalancing.classic_group_offsets import coordinator, joining, protocol, state, with_offsets
from logproof.specs.rebalancing.classic_group_offsets.with_offsets import accepts_classic_commit

IGNORED: Final = (
    *spec_only_fields(with_offsets.State),
    "listed_members",
    "unassigned",
    "group.claims",
    "group.claim_generations",
    "log",
    "consumers",
    "late_requests",
)
REBALANCE: Final = "prepare_rebalance"
"""Stands for an action where a rebalance has a cause that the spec lacks, such as a member id that has never joined."""
NEW_GROUP: Final = Values(is_cooperative=True, state=state.EMPTY, group=Values(generation=0, members=frozenset()))


def small_spec(*ignored: str) -> SmallSpec:
    """The spec for a coordinator of which some further fields are not known."""
    bounds = {"max_generation": NO_LIMIT}
    return SmallSpec(protocol.SPEC, bounds, (*IGNORED, *ignored), opaque="claims owned assignment")


SPEC: Final = small_spec()


def claims_of(settings: Settings, owned: int, generation: int) -> tuple[int, int]:
    """What makes a group rebalance if a member joins again with another value."""
    return (owned, generation) if settings.protocol is Protocol.COOPERATIVE else (0, 0)


def snapshot_of(group: ClassicGroupState) -> Values:
    """A group whose claims are opaque. They include their generations, and count in each protocol."""
    values = group_values(group)
    claims = {number: claims_of(group.settings, one.owned, one.generation) for number, one in group.members.items()}
    values["group"].update(claims=Values(claims), claim_generations=Values())
    values["is_cooperative"] = True
    return values


def waiting_consumers(group: Values) -> Changes:
    """The consumers whose requests a coordinator holds."""
    syncing = dict.fromkeys(group.get("awaiting_sync", ()), Values(state=state.SYNCING))
    return {"consumers": syncing | dict.fromkeys(group.get("awaiting_join", ()), Values(state=state.JOINING))}


def request_values(step: ClassicStep) -> Changes:
    """The consumer of a step as one that has sent its request."""
    consumer: Changes = {}
    if step.action == EXPEL:
        consumer = {"state": state.ABSENT}
    elif step.action == SYNC:
        consumer = {"state": state.SYNCING, "generation": step.generation}
    elif step.action in (JOIN, REPLACE):
        consumer = {
            "state": state.JOINING,
            "generation": step.has_unknown_id,  # in the spec, only a former member has such an id
            "owned": step.claims,
            "instance_id": instance_id_of(step.instance),
        }
    named: Changes = {member: {} for member in step.arguments if member is not None}
    return {"consumers": {**named, step.arguments[0]: consumer} if consumer else named}


def assignment_values(step: ClassicStep, group: Values) -> Changes:
    """What the SyncGroup of a leader gives to the members of a group."""
    given = {member: assignment for member, assignment in step.assignments if member in group["group"]["members"]}
    return {"group": {"assignment": given}}


def send(single: SingleStep, step: ClassicStep, before: Values) -> None:
    """Let the request of a step be on its way. A member keeps its instance id, and a leader has assigned all."""
    s = single.expected
    single.store(s, request_values(step))
    if step.action in (COMPLETE_JOIN, EXPEL):
        return
    index = single.number("member", step.arguments[0])
    if step.action == SYNC:
        s.awaiting_sync &= ~(step.may_repeat << index)
        s.unassigned = 0
        if index == s.group.leader and s.state == state.COMPLETING_REBALANCE:
            single.store(s, assignment_values(step, before))
    else:
        s.awaiting_join &= ~(step.may_repeat << index)
        if (s.group.members >> index) & 1:
            s.consumers[index].instance_id = s.group.instance_ids[index]


def responses_of(step: ClassicStep, before: Values, after: Values) -> Changes:
    """The responses that the coordinator has sent."""
    members = step.responded_to
    if step.action == SYNC and before["state"] == state.STABLE:
        # The assignments count as written, so for the spec, all but the sender have their responses already.
        members = tuple(member for member in members if member in step.arguments)
    return {"responses": {member: response_values(after, step.action, member) for member in members}}


def check_steps(before: Values, steps: Sequence[ClassicStep], after: Values, spec: SmallSpec = SPEC) -> bool:
    """Check that the spec's steps lead from `before` to `after`. Raises Refused or TooLarge.

    Returns whether a JoinGroup has begun a rebalance although it changes nothing, as it may in the spec's
    `coordinator_handle_late_join`.
    """
    responses = [responses_of(step, before, after) for step in steps]
    given = (assignment_values(step, before) for step in steps)
    single = SingleStep(spec, before, after, *map(request_values, steps), *given, *responses)
    expected = single.expected
    single.store(expected, waiting_consumers(before))
    rebind = single.instance.rebind
    is_needless = False
    for step, sent in zip(steps, responses, strict=True):
        if step.action == REBALANCE:
            rebind(coordinator.prepare_rebalance)(expected)
            continue
        arguments = single.arguments(step.action, *step.arguments)
        send(single, step, before)
        if step.action == JOIN and not step.responded_to:
            is_needless = rebind(joining.is_answered_at_once)(expected, *arguments)
            is_unusual = is_needless and not step.changes_topics
            note_convention("whether a JoinGroup that changes nothing begins a rebalance", is_unusual, usual=False)
        is_vote = step.changes_protocol and before["state"] == state.STABLE  # the spec has one assignor, and no vote
        if is_vote or (is_needless and step is steps[0]):
            rebind(coordinator.prepare_rebalance)(expected)
        take_step(single.instance, expected, step.action, *arguments)
        single.store(single.reached, sent)
        if step.action == REPLACE:  # the observer is not notified that the old member is fenced
            rebind(state.drop_response)(expected, arguments[1])
    single.compare()
    return is_needless


def is_same_for_spec(reported: Values, group: Values, *, may_rebalance: bool) -> bool:
    """Whether a group is as after its last step. A repeated JoinGroup changes claims without a step."""
    if reported == group:
        return True
    steps = [ClassicStep(REBALANCE, arguments=())] if may_rebalance and reported["group"]["members"] else []
    try:
        check_steps(reported, steps, group)
    except Refused:
        return False
    return True


def check_commit(values: Values, member: int, generation: int) -> None:
    """Check that the spec allows a commit that the coordinator has accepted. Raises Refused."""
    current = values["group"]["generation"]
    is_assigning = values["state"] == state.COMPLETING_REBALANCE
    if not accepts_classic_commit(member in values["group"]["members"], generation, current, is_assigning):
        raise Refused(f"a commit is accepted from a consumer that has no assignment in generation {current}")
