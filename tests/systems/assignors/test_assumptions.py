"""An assignor that is meant only for some groups."""

import pytest

from logproof import UserError, assert_assignor_holds


def deal_to_all(topics, members):
    """It gives every member a share of each topic that the first member reads."""
    ids = sorted(members)
    names = sorted(name for name in members[ids[0]].topics if name in topics)
    partitions = [(name, partition) for name in names for partition in range(topics[name])]
    return {member: partitions[position :: len(ids)] for position, member in enumerate(ids)}


def test_it_holds_only_under_its_condition():
    unequal = {"topics": {"a": 2, "b": 2}, "members": {"x": {"topics": ["a"]}, "y": {"topics": ["b"]}}}
    with pytest.raises(AssertionError, match=r"^violated"):
        assert_assignor_holds(deal_to_all, group=unequal)
    with pytest.raises(AssertionError, match=r"^unknown: .*, if all members subscribe to the same topics"):
        assert_assignor_holds(deal_to_all, group=unequal, assume="equal-subscriptions")
    assert assert_assignor_holds(deal_to_all, assume="equal-subscriptions").assumptions == ("equal-subscriptions",)


def test_an_unknown_condition_is_refused():
    with pytest.raises(UserError, match="choose from equal-subscriptions"):
        assert_assignor_holds(deal_to_all, assume="equal")
