"""The quorum keeps to its spec under faults, and a connected majority always gets on. Known bugs are found."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.oracle.oracle import JournalStep, TraceCheck, WrongStep
from logproof.checkers.oracle.oracle_code import WRONG_RESULT
from logproof.checkers.reference.quorum.mapping.quorum_oracle import oracle_for
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.reproduce import repeat
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.events import CONTROLLER
from logproof.model.quorum.node import Settings
from tests.checkers.simulator.driving import first_failure, shrunk

CONTROLLERS = RunOptions("controllers")


def test_the_spec_allows_every_step_and_takes_every_action_somewhere() -> None:
    left = {action.name for action in oracle_for(3).instance.actions} - {"voter_restart_unattached"}  # a legal change
    for seed in range(40):
        result = simulate(seed, CONTROLLERS)
        assert result.violation is None
        one = result.spec_checkers[0]
        left -= {step.action.name for step in one.oracle.steps(one.states.journal)}
        if not left:
            break
    assert left == set()


@pytest.mark.deep
def test_two_hundred_seeds_are_right() -> None:
    results = [simulate(seed, CONTROLLERS).result for seed in range(1000, 1200)]
    assert [result.violation for result in results if result.violation] == []
    assert sum(not result.stalled_runs for result in results) > 175


def test_a_bug_is_shown_by_a_few_events_of_which_none_can_be_left_out() -> None:
    small = shrunk(first_failure(RunOptions("controllers", bugs_of("fetch_before_flush")), range(100)))
    assert "flushed_offset" in small.explain().found
    assert len(small.plan) <= 40
    for left_out in range(len(small.plan)):
        events = (*small.plan.steps[:left_out], *small.plan.steps[left_out + 1 :])
        assert repeat(replace(small.plan, steps=events)).violation is None


def test_every_damaged_write_is_found_at_its_step() -> None:
    one = simulate(3, replace(CONTROLLERS, events=600)).spec_checkers[0]
    journal, choices, damaged = one.states.journal, choices_from_seed(2), 0
    for step in one.oracle.steps(journal):
        values = places_of_values(journal, step)
        if not values or not choices.happens("damage", once_in=4):
            continue
        at = choices.pick(values, "value")
        wrong = int(journal[at]) + choices.between(1, 1 << 10, "difference")
        trace_check = TraceCheck(one.oracle)
        found = trace_check.check([*journal[:at], wrong, *journal[at + 1 :]], 0)
        assert found == WrongStep(step.position, WRONG_RESULT)
        damaged += 1
    assert damaged > 50


def places_of_values(journal: list[int], step: JournalStep) -> list[int]:
    """Where the last write of a step has its values, in the journal. Earlier ones may be written over."""
    at, places = step.position + 2 + len(step.binding), list[int]()
    for _ in step.writes:
        length = max(journal[at + 1], 0)
        places = list(range(at + 2, at + 2 + length))
        at += 2 + length
    return places


def test_a_write_that_is_forgotten_is_found_by_the_full_map() -> None:
    one = Simulation(Scenario(Settings()))
    one.state.quorum.nodes[CONTROLLER + 1].high_watermark = 3  # and nobody is told
    found = one.violation
    assert found is not None
    assert found.found == (
        "the quorum did not tell of a change: voters[101].high_watermark is 0, where 3 would be right"
    )


def test_the_first_voters_are_an_initial_state_of_the_spec() -> None:
    row = oracle_for(2).initial
    state = oracle_for(2).state(row)
    assert (state.voters[4].voter_set, state.voters[0].snapshot.voter_set, state.committed.voter_set) == (3, 3, 3)


ANOTHER_PROCESS = """
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
run = simulate(7, RunOptions("controllers", events=300))
print(run.events, list(map(int, run.spec_checkers[0].states.journal)))
"""


@pytest.mark.deep
def test_a_seed_gives_the_same_run_in_another_process() -> None:
    outputs = {
        subprocess.run(  # noqa: S603 - our own code
            [sys.executable, "-c", ANOTHER_PROCESS], cwd=Path(__file__).parents[3],
            env=os.environ | {"PYTHONHASHSEED": seed}, capture_output=True, text=True, check=True,
        ).stdout
        for seed in ("1", "2")
    }  # fmt: skip
    assert len(outputs) == 1
