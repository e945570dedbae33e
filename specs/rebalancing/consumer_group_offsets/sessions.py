"""The sessions of static members: one whose process has stopped keeps its place until its session ends.

The spec has no time, so the end of a session is a step. In a run, the clocks say when that step may be taken.

Source: KIP-345; session.timeout.ms.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import Expect, SetOf, ablation, action, contains, insert, needs, remove, step_of
from logproof.specs.rebalancing.consumer_group_offsets import state
from logproof.specs.rebalancing.consumer_group_offsets.state import INSTANCES, MEMBER

STATIC_MEMBER_EXPELLED_EARLY = ablation(
    "static_member_expelled_early",
    "The coordinator removes a static member that has stopped, although its session has not ended.",
    Expect("stopped_static_members_stay", 5, {"reading": 0, "instances": 1, "max_disturbances": 1}),
)


class State(state.State):
    """The group, and the static members that have stopped and whose sessions have ended."""

    ended_sessions = SetOf(MEMBER).state_of("coordinator").spec_only()


def is_expected_back(s: State, member: int) -> bool:
    """Whether a static member has stopped, and its session goes on."""
    return (
        s.members[member].instance_id != 0
        and not s.consumers[member].is_running
        and not contains(s.ended_sessions, member)
    )


@upholds("GRP-3")
@step_of("environment")
@needs(INSTANCES)
@action(member=MEMBER)
def session_end(s: State, member: int) -> bool:
    """A member's time is up, or it has left for good. That matters only if it is static and has stopped."""
    if is_expected_back(s, member):
        s.ended_sessions = insert(s.ended_sessions, member)
    return INSTANCES > 0


def close_session(s: State, member: int) -> bool:
    """A static member that has stopped is removed only after its session."""
    if is_expected_back(s, member) and not STATIC_MEMBER_EXPELLED_EARLY:
        return False  # GRP-3.back: the static member may still come back
    s.ended_sessions = remove(s.ended_sessions, member)
    return True


def close_old_session(s: State, old: int) -> None:
    s.ended_sessions = remove(s.ended_sessions, old)
