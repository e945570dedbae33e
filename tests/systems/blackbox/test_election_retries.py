"""A script is played again only if an isolation may have kept its election from the controller."""

from unittest.mock import Mock

import pytest

from logproof.systems.blackbox.played import Played
from logproof.systems.blackbox.runner import Runner
from logproof.systems.blackbox.steps import parse_script
from logproof.systems.blackbox.suite import scope_of
from tests.systems.blackbox.test_quirks import refusing
from tests.systems.blackbox.test_wrong_responses import play

ISOLATING = parse_script("lag-1; isolate-2; admin elect 1; heal; reader read")
LAGGING = parse_script("lag-1; admin elect 1; heal; reader read")
ELECT, READ = parse_script("admin elect 1; reader read")
NOT_ELECTED = {"skipped": "replica 1 is not elected", "failed_steps": [ELECT]}
TIMED_OUT = {"stuck": "AlterPartitionReassignments gets REQUEST_TIMED_OUT", "failed_steps": [ELECT]}
UNREADABLE = {"stuck": "Fetch gets NOT_LEADER_OR_FOLLOWER", "failed_steps": [READ]}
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
    "no first step": (ISOLATING, [{"stuck": "CreateTopics is refused", "failed_steps": [None]}]),
    "another step": (ISOLATING, [UNREADABLE]),
    "another step after the election": (ISOLATING, [NOT_ELECTED | {"failed_steps": [ELECT, READ]}]),
    "a crash": (ISOLATING, [NOT_ELECTED | {"has_broker_ended": True}]),
    "no isolation": (LAGGING, [NOT_ELECTED]),
}
"""A script, and the outcomes of all plays that it must get."""


@pytest.mark.parametrize(("script", "outcomes"), PLAYS.values(), ids=PLAYS)
def test_the_last_play_counts(script, outcomes, monkeypatch):
    play_together = Mock(side_effect=[[Played(script, **outcome)] for outcome in outcomes])
    monkeypatch.setattr(Runner, "_play_together", play_together)
    assert Runner(Mock()).play([script]) == [Played(script, **outcomes[-1], is_retry=len(outcomes) > 1)]
    assert play_together.call_count == len(outcomes)


def test_a_play_notes_the_first_skipped_step_and_the_stuck_one(tmp_path):
    script = parse_script("admin trim; admin trim; txn send 0")
    (played,) = play(tmp_path, refusing("InitProducerId", 42), [script])
    assert list(map(str, played.failed_steps)) == ["admin trim", "txn send 0"]


def test_a_verdict_says_that_a_script_was_played_again():
    note = "1 script played again after a failed election"
    assert note in scope_of("REP-1", [Played(LAGGING), Played(ISOLATING, is_retry=True)], [])
    assert note not in scope_of("REP-1", [Played(LAGGING), Played(ISOLATING)], [])
