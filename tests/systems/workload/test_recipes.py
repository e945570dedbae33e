"""Every recipe shows what it promises, on the simulated reference cluster, and would notice if it did not."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.specs.catalogue.findings import FINDINGS
from logproof.systems.record.recipe_outcome import RecipeOutcome, check_recording
from logproof.systems.workload.recipes import RECIPES, missing_parts
from logproof.systems.workload.settings import draw_workload
from logproof.systems.workload.simulated import FAULTS, record_workload
from logproof.systems.workload.simulated_clients import Recording
from tests.command_line import logproof

OPERATIONS = 400
SIMULATED = [name for name, recipe in RECIPES.items() if not missing_parts(recipe.settings)]


def run(name: str, seed: int = 0, **given: object) -> Recording:
    """Record a recipe, with other settings."""
    settings: Mapping[str, object] = {**RECIPES[name].settings, "pause_milliseconds_max": 400, **given}
    return record_workload(draw_workload(seed, OPERATIONS, settings, tuple(FAULTS)), seed, RECIPES[name].bug)


def check(name: str, recorded: Recording) -> RecipeOutcome:
    """What a recording shows of the question of a recipe."""
    return check_recording(RECIPES[name], recorded.recorder.build())


@pytest.mark.parametrize("name", SIMULATED)
def test_a_recipe_shows_what_it_promises(name: str) -> None:
    recorded, recipe = run(name), RECIPES[name]
    outcome = check(name, recorded)
    assert recorded.is_complete
    assert (outcome.verdict, outcome.sentence) == ("holds", f"as expected, {recipe.outcome}")
    assert recipe.shows.isdisjoint(outcome.findings) is not recipe.shows


@pytest.mark.parametrize("name", RECIPES)
def test_the_command_of_a_recipe_gives_its_stated_result(name: str, tmp_path) -> None:
    code, lines = logproof("record", "cluster", "--recipe", name, "--out", tmp_path / "history.jsonl")
    assert (code, f"{name}: as expected, {RECIPES[name].outcome}" in lines) == (0, True)


@pytest.mark.deep
@pytest.mark.parametrize("name", SIMULATED)
def test_a_recipe_does_so_with_every_seed(name: str) -> None:
    recipe = RECIPES[name]
    for seed in range(10):
        workload = draw_workload(seed, recipe.operations, recipe.settings, tuple(FAULTS))
        outcome = check(name, recorded := record_workload(workload, seed, recipe.bug))
        assert (outcome.verdict, recorded.is_complete) == ("holds", True), f"seed {seed}: {outcome.sentence}"


def test_a_wrong_outcome_is_noticed() -> None:
    lossy, calm = run("acks-1"), run("acks-1", faults=0)
    assert check("acks-all", lossy).sentence.startswith("NOT as expected: inconsistent_offsets, ")
    assert check("acks-all", lossy).verdict == "violated"
    assert check("acks-1", calm).verdict == check("acks-all", calm).verdict == "unknown"
    assert check("acks-all", calm).sentence.endswith("this never happened: fault")


def test_a_control_differs_only_in_what_is_asked() -> None:
    for name, recipe in RECIPES.items():
        if recipe.control is not None:
            control = RECIPES[recipe.control]
            different = {key for key, value in recipe.settings.items() if control.settings[key] != value}
            assert different in ({"acks", "idempotent"}, {"unclean_elections"}, {"idempotent"})
            assert (control.control, control.operations) == (name, recipe.operations)
            assert bool(control.shows) is not bool(recipe.shows)


def test_exceptions_are_known_findings() -> None:
    named = {recipe.exception for recipe in RECIPES.values()} - {None}
    assert "returning-leader" in named
    assert named <= {finding.name for finding in FINDINGS}


def test_the_same_seed_gives_the_same_history() -> None:
    first, again, other = (run("acks-1", seed).recorder.as_lines() for seed in (3, 3, 4))
    assert first == again != other


@pytest.mark.parametrize("kind", ["kill", "pause", "isolate_from_clients"])
def test_a_careful_producer_copes_with_every_fault(kind: str) -> None:
    recorded = run("acks-all", fault_kinds=kind, fault_seconds=8)
    assert recorded.is_complete
    assert [event.function for _, event in recorded.recorder.events() if event.process == "faults"] == ["fault", "heal"]
    assert check("acks-all", recorded).verdict == "holds"


def test_faults_that_did_not_happen_are_noted() -> None:
    events = [event for _, event in run("acks-1", faults=3).recorder.events() if event.process == "faults"]
    assert ("missing_faults", "only 2 of 3 planned faults happened") == (events[-1].function, events[-1].value)


def test_a_run_with_fewer_faults_than_planned_proves_nothing() -> None:
    recorded = run("acks-all")
    missing = Event("info", "faults", "missing_faults", "only 1 of 2 planned faults happened")
    shorter = replace(recorded, recorder=Recorder((*recorded.recorder.entries, (10**9, 10**6, missing))))
    assert (check("acks-all", recorded).verdict, check("acks-all", shorter).verdict) == ("holds", "unknown")
    assert check("acks-all", shorter).sentence.endswith("too short: only 1 of 2 planned faults happened")


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (
            {"transactional_share": 0.5, "acks": "all", "idempotent": True},
            "beside those with them yet; use Apache Kafka: logproof record kafka",
        ),
        ({"subscribe_share": 1}, "fault_kinds=isolate: simulated groups have only kill, pause"),
        ({"idempotent": True}, "acks=1 and idempotent=true: idempotent producers need acks=all"),
        ({"fault_kinds": "flood"}, "unknown kind 'flood'; this system has kill, pause, isolate_from_clients, isolate"),
    ],
)
def test_what_can_not_be_simulated_is_refused(given: dict[str, object], message: str) -> None:
    with pytest.raises(UserError, match=message):
        run("acks-1", **given)
