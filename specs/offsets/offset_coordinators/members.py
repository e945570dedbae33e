"""How the members of `offset_coordinators` get their position. All their other actions are those of `group_offsets`."""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import action, step_of
from logproof.specs.offsets.group_offsets import members
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import MEMBER
from logproof.specs.offsets.offset_coordinators import ablations, state
from logproof.specs.offsets.offset_coordinators.state import Fetch, State, note_abstract_step


def lacks_position(s: State, member: int) -> bool:
    return s.offsets.positions[member].stage in (offsets.OWNER, offsets.FETCHED)


@upholds("OFF-1.last")
@step_of("member")
@action(member=MEMBER)
def member_ask(s: State, member: int) -> bool:
    """A member sends OffsetFetch, which may reach any broker. It gives up its last request."""
    if not lacks_position(s, member):
        return False
    s.fetches[member] = Fetch(stage=state.SENT, expected=s.acknowledged)
    return True


@upholds("OFF-2.next")
@step_of("member")
@action(member=MEMBER)
def member_take_response(s: State, member: int) -> bool:
    """A member begins at the offset in the response, whether or not `group_offsets` allows that."""
    fetch = s.fetches[member]
    if fetch.stage != state.ANSWERED or not lacks_position(s, member):
        return False
    note_abstract_step(s, members.member_begin(s, member, fetch.offset, fetch.metadata))
    members.move(s.offsets.positions[member], max(fetch.offset, 0))
    s.fetches[member] = Fetch()
    return True


def forget_fetch(s: State, member: int) -> None:
    """A member that gives up the partition ignores the response to its request.

    Otherwise it could get the partition back after another owner has committed, and begin at the old response.
    """
    if not ablations.ANSWER_OUTLIVES_OWNERSHIP:
        s.fetches[member] = Fetch()


def expect_acknowledged(s: State, member: int) -> None:
    """If a member uses an earlier request for its new position, that request counts as sent now."""
    if s.fetches[member].stage != state.UNSENT:
        s.fetches[member].expected = s.acknowledged
