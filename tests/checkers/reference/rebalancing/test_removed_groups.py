"""The removal of a group excuses a run only if it ends a check."""

import pytest

from logproof.checkers.reference.rebalancing.mapping.follower import GroupFollower
from logproof.checkers.results.excuses import collect_excuses
from logproof.model.group.settings import Settings


@pytest.mark.parametrize("is_followed", [True, False])
def test_a_removal_counts_as_an_excuse_only_while_the_spec_follows_the_group(is_followed):
    follower = GroupFollower(Settings(), events=())
    if not is_followed:
        follower.end_journal("an outside client speaks for its members")
    with collect_excuses() as excused:
        follower.remove_group()
    assert excused == {"group_stays": is_followed}
    assert follower.journal.is_excused == is_followed
