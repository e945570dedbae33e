"""`logproof simulate bugs groups`: which checker finds each known bug of groups, and how small the run becomes.

Which runs show a bug depends on what they draw. So no test expects certain seeds.
"""

from __future__ import annotations

import pytest

from logproof.checkers.simulator.bugs import NO_BUGS, PARTS, bug_names
from logproof.checkers.simulator.options import EVENTS
from logproof.checkers.verify.bug_table import of_switches
from logproof.cli.simulate import bugs
from tests.command_line import logproof, logproof_json

EASY, RUNS = "revocation_forgotten", 50
"""A bug that many runs show, and more than enough of them."""


def test_every_known_bug_of_groups_has_a_row_for_its_source() -> None:
    assert all(of_switches(type(getattr(NO_BUGS, PARTS[bug])))[bug] for bug in bug_names("groups"))


def test_a_bug_is_found_and_shrunk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bugs, "bug_names", lambda _: (EASY,))
    code, measured = logproof_json("simulate", "bugs", "groups", "--seeds", RUNS)
    (found,) = measured["found"]
    assert (code, measured["missed"]) == (0, [])
    assert (found["mutant"], found["published_as"]) == (EASY, "KAFKA-16147")
    assert found["judge"] in ("a rule", "the spec")
    assert found["runs"] <= RUNS
    assert found["events"] < EVENTS / 10


def test_bugs_that_no_run_shows_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bugs, "bug_names", lambda _: (EASY,))
    code, lines = logproof("simulate", "bugs", "groups", "--events", 1)
    assert (code, lines[-1]) == (1, f"nothing is wrong in 1 run with {EASY}")


@pytest.mark.deep
def test_most_bugs_are_found_in_a_few_runs() -> None:
    """The others need hundreds of runs. tests/benchmarks/test_finding_bugs.py looks for all."""
    _, measured = logproof_json("simulate", "bugs", "groups", "--seeds", 10, "--max-shrink-events", 20_000, "--jobs", 2)
    assert len(measured["found"]) > len(measured["missed"])


def test_a_bug_without_a_failing_run_replays_as_the_counterexample_of_its_spec():
    code, replayed = logproof_json("replay", "own_revocation_awaited")
    assert (code, replayed["property"]) == (1, "members_wait_only_for_others")
