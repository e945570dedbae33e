"""How `quorum` has changed since earlier releases, with the earlier actions."""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import action, contains
from logproof.specs.language.changes import ChangesSince
from logproof.specs.quorum import elections, state
from logproof.specs.quorum.state import VOTER, State


@upholds_as(elections.prospective_lose_pre_vote)
@action(voter=VOTER)
def prospective_lose_pre_vote(s: State, voter: int) -> bool:
    """A prospective voter gives up. A candidate does not."""
    return s.voters[voter].role == state.PROSPECTIVE and elections.prospective_lose_pre_vote(s, voter)


@upholds_as(elections.observer_miss_leader)
@action(voter=VOTER)
def observer_miss_leader(s: State, voter: int) -> bool:
    """An observer has heard nothing from its leader for too long. A voter does not take this step."""
    is_voter = contains(s.voters[voter].voter_set, voter) and not state.is_impostor(s, voter)
    return not is_voter and elections.observer_miss_leader(s, voter)


SINCE_0_8 = ChangesSince(
    "0.8",
    added_actions=("voter_restart_unattached",),
    changed_actions=(
        (elections.prospective_lose_pre_vote, prospective_lose_pre_vote),
        (elections.observer_miss_leader, observer_miss_leader),
    ),
    vacuous_if_zero=((observer_miss_leader, state.VOTER_CHANGES),),
)
