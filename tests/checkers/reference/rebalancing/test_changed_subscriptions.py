"""Runs in which members subscribe to other topics."""

from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seeds


def test_a_join_that_only_has_other_topics_may_begin_a_rebalance():
    totals = run_seeds(FUZZERS["changed-subscriptions"].with_bug(), [299])
    assert totals.verdict == "holds"
    assert list(totals.account.narrowings) == ["a member has repeated its JoinGroup with other topics"]
    assert "a JoinGroupRequest with has_changed_topics" in totals.reached
