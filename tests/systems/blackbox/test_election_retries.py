"""A script is played again only if an isolation may have kept its election from the controller."""

from unittest.mock import Mock

import pytest

from logproof.systems.blackbox.runner import Played, Runner
from logproof.systems.blackbox.steps import parse_script

ISOLATING = parse_script("lag-1; isolate-2; admin elect 1; heal; reader read")
LAGGING = parse_script("lag-1; admin elect 1; heal; reader read")
NOT_ELECTED = {"skipped": "`admin elect 1`: replica 1 is not elected"}
TIMED_OUT = {"stuck": "`admin elect 1`: AlterPartitionReassignments gets REQUEST_TIMED_OUT"}
UNREADABLE = {"stuck": "`reader read`: Fetch gets NOT_LEADER_OR_FOLLOWER"}
VIOLATED = {"violation": Mock()}
PASSED = {}
PLAYS = {
    "a pass": (ISOLATING, [PASSED]),
    "a skipped election": (ISOLATING, [NOT_ELECTED, PASSED]),
    "a stuck election": (ISOLATING, [TIMED_OUT, NOT_ELECTED, PASSED]),
    "never an election": (ISOLATING, [NOT_ELECTED, NOT_ELECTED, NOT_ELECTED]),
    "a violation at once": (ISOLATING, [NOT_ELECTED | VIOLATED]),
    "a violation later": (ISOLATING, [NOT_ELECTED, NOT_ELECTED | VIOLATED]),
    "a missing feature": (ISOLATING, [TIMED_OUT | {"lacks": "ElectLeaders"}]),
    "another step": (ISOLATING, [UNREADABLE]),
    "another step after the election": (ISOLATING, [NOT_ELECTED | UNREADABLE]),
    "a crash": (ISOLATING, [{"stuck": "`admin elect 1`: node 1 has ended; out of memory"}]),
    "no isolation": (LAGGING, [NOT_ELECTED]),
}
"""A script, and the outcomes of all plays that it must get."""


@pytest.mark.parametrize(("script", "outcomes"), PLAYS.values(), ids=PLAYS)
def test_the_last_play_counts(script, outcomes, monkeypatch):
    play_together = Mock(side_effect=[[Played(script, **outcome)] for outcome in outcomes])
    monkeypatch.setattr(Runner, "_play_together", play_together)
    assert Runner(Mock()).play([script]) == [Played(script, **outcomes[-1])]
    assert play_together.call_count == len(outcomes)
