"""`logproof simulate cluster` has faults with names, tells which ones a run had, and groups the runs that go wrong."""

from __future__ import annotations

import pytest

from logproof.checkers.simulator.faults.recipes import FAULT_RECIPES
from tests.command_line import logproof, logproof_json

COMMAND = "simulate", "cluster", "--events", 300


def test_runs_that_go_wrong_in_the_same_way_are_one_group() -> None:
    code, found = logproof_json("simulate", "cluster", "--seeds", 12, "--bug", "stale_fetch_response", "--keep-going")
    assert (code, found["runs"]) == (1, 12)
    (bucket,) = found["buckets"]
    assert (bucket["judge"], bucket["broken"], bucket["guarantee"]) == ("spec", "follower_take_response", "REP-4")
    assert found["wrong"] == bucket["runs"] > 1
    code, again = logproof_json("simulate", "cluster", "--seed", bucket["seed"], "--bug", "stale_fetch_response")
    assert (code, again["step"].partition("(")[0]) == (1, bucket["broken"])


@pytest.mark.parametrize("recipe", FAULT_RECIPES)
def test_a_cluster_copes_with_each_recipe(recipe: str) -> None:
    code, lines = logproof(*COMMAND, "--recipe", recipe)
    assert code == 0
    assert any(line.startswith("faults of seed 0: Network() from the start") for line in lines)


def test_the_kinds_of_faults_are_told_with_their_sizes() -> None:
    lines = logproof(*COMMAND, "--recipe", "bad-network")[1]
    assert any(line.endswith("Network(slow=0.062, lost=0.062, repeated=0.062) from the start") for line in lines)


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ("groups --set members=4", "--set members=4: must be NAME=VALUE, with one of these names: topics, "),
        ("cluster --set topics=0", "--set topics=0: must be a number from 1 to 20"),
    ],
)
def test_an_option_without_an_effect_is_refused(command: str, error: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Otherwise, the verdict would look like a result about a known bug or about another size."""
    assert logproof("simulate", *command.split()) == (2, [])
    assert error in capsys.readouterr().err


@pytest.mark.parametrize("system", ["cluster", "groups"])
def test_a_run_in_which_nothing_happens_has_no_verdict(system: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert logproof("simulate", system, "--events", 1, "--seeds", 3) == (2, [])
    assert "--events 1: too few, since no broker has heard of a leader yet" in capsys.readouterr().err


def test_a_cluster_without_a_leader_may_have_had_too_little_time() -> None:
    assert logproof("simulate", "cluster", "--events", 50, "--seeds", 12)[0] == 0
