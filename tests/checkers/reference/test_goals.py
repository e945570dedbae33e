"""Some run of `verify` reaches each new goal, and a missed goal concerns only its own area."""

import pytest

from logproof.checkers.reference.goal_areas import guarantees_at_stake
from logproof.checkers.simulator.rare_states import RareState
from logproof.specs.catalogue.guarantees import GUARANTEES
from tools.derived import goals


def test_a_run_reaches_each_goal_that_is_not_yet_listed():
    new = goals.list_goals() - goals.listed_goals()
    assert new - goals.search(new).keys() == set(), "let a client or a fuzzer bring these about"


def test_the_search_for_a_goal_ends_at_the_first_run_that_reaches_it():
    assert list(goals.search(["a ProduceRequest"])) == ["a ProduceRequest"]


@pytest.mark.parametrize(
    ("goal", "areas"),
    [
        ("a JoinGroupRequest with topics", "GRP"),
        ("the loss of a request SyncGroup", "GRP"),
        ("a OffsetCommitRequest", "OFF"),
        ("a TxnOffsetCommitRequest", "TXN"),
        ("a FetchRequest with rack_id", "LOG REP PART"),
        ("a response with GROUP_MAX_SIZE_REACHED", "GRP OFF"),
        ("a response with CONCURRENT_TRANSACTIONS", "TXN"),
        (RareState.GROUPS_FULL.value, "GRP OFF"),
        ("the step leader_resign of the quorum", "QUO"),
    ],
)
def test_a_goal_has_the_area_of_what_it_is_about(goal, areas):
    assert {name.split("-")[0] for name in guarantees_at_stake([goal])} == set(areas.split())


def test_a_goal_without_an_area_concerns_all_guarantees():
    assert guarantees_at_stake(["an event Restart"]) == GUARANTEES.keys()
