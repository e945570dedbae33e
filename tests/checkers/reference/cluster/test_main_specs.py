"""The main specs alone catch the injectable bugs of the core clauses, and the reference really follows them."""

import os
import shutil
import subprocess
import sys
from dataclasses import replace
from importlib import import_module
from pathlib import Path

import pytest

import logproof
from logproof.checkers.reference.bugs import all_bugs, read_bug
from logproof.checkers.simulator.bugs import KNOWN_RUNS, PROFILES, bugs_of, bugs_with
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.reproduce import Search
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.scenario import SPECS
from logproof.checkers.simulator.simulation import Simulation
from logproof.specs.replication.whole_replication.conditional_properties import no_acknowledged_record_lost

CORE_GUARANTEES = {
    *(f"LOG-{number}" for number in (1, 2, 3, 7)),
    *(f"REP-{number}" for number in range(1, 8)),
    *(f"OFF-{number}" for number in range(1, 6)),
    *(f"GRP-{number}" for number in range(1, 5)),
}
NOT_OF_A_CORE_CLAUSE = {"fetch_returns_nothing"}
"""It violates LOG-1.read."""
SEEDS = range(140)
SEEDS_OF_A_MISS = range(60)
"""A spec may refuse a rare harm of such a bug, although it lacks its rule."""
MISSES = bugs_with("missed_by_specs")
TOO_STRICT = {
    "partition_log": ("log/partition_log.py", "if offset < reader.position and", "if offset <= reader.position and"),
    "whole_replication": (
        "replication/whole_replication/leader.py",
        "replica.followers[r].log_end_offset <= offset:",
        "replica.followers[r].log_end_offset <= offset + 1:",
    ),
    "group_offsets": (
        "offsets/group_offsets/coordinator.py",
        "if request.stage != state.STORED and",
        "if request.stage != 0 and",
    ),
    "classic_group_offsets": (
        "rebalancing/classic_group_offsets/with_offsets.py",
        "generation == current_generation and",
        "generation > current_generation and",
    ),
    "consumer_group_offsets": (
        "rebalancing/consumer_group_offsets/coordinator.py",
        "if epoch > member_epoch:",
        "if epoch >= member_epoch:",
    ),
}
"""For each main spec: a file, a guard in it, and a guard that also refuses legal steps."""


def is_refusal(violation):
    return violation is not None and violation.check in ("spec", "journal")


def is_caught_by_specs(bug):
    """In the bug's saved run, or in a few random runs. No hand-written rule and no history is checked."""
    if bug not in PROFILES:
        return False
    saved = known_run(bug)
    if saved is None and is_refusal(read_bug(KNOWN_RUNS / f"{bug}.json").replay()):  # the run of a component
        return True
    failure = saved and Search(checks=SPECS).reproduce(saved.read_plan())
    if is_refusal(failure and failure.violation):
        return True
    for seed in SEEDS_OF_A_MISS if bug in MISSES else SEEDS:
        scenario = draw_scenario(seed, RunOptions(PROFILES[bug], bugs_of(bug)))
        simulation = Simulation(replace(scenario, checks=SPECS), seed)
        simulation.run()
        if any(map(is_refusal, simulation.violations)):
            return True
    return False


@pytest.mark.deep
def test_the_specs_alone_catch_nine_of_ten_bugs_of_the_core_clauses():
    bugs = {bug.name for bug in all_bugs() if bug.guarantee in CORE_GUARANTEES} - NOT_OF_A_CORE_CLAUSE
    missed = {bug for bug in bugs if not is_caught_by_specs(bug)}
    assert missed == MISSES.keys() & bugs
    assert len(missed) <= len(bugs) / 10


@pytest.mark.deep
@pytest.mark.parametrize("spec", TOO_STRICT)
def test_a_guard_that_is_too_strict_refuses_the_unchanged_reference(spec, tmp_path):
    file, guard, strict_guard = TOO_STRICT[spec]
    copy = shutil.copytree(Path(logproof.__file__).resolve().parent, tmp_path / "logproof")
    for part in "checkers", "model", "reports", "specs", "systems":
        shutil.copytree(import_module(f"logproof.{part}").__path__[0], copy / part, dirs_exist_ok=True)
    source = (copy / "specs" / file).read_text()
    assert source.count(guard) == 1
    (copy / "specs" / file).write_text(source.replace(guard, strict_guard))

    command = [sys.executable, "-c", PRINT_THE_REFUSING_SPEC]
    environment = {**os.environ, "PYTHONPATH": str(tmp_path)}
    result = subprocess.run(command, env=environment, cwd=tmp_path, capture_output=True, text=True, check=True)  # noqa: S603
    assert result.stdout.split() == [spec]


PRINT_THE_REFUSING_SPEC = """
from dataclasses import replace
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.scenario import SPECS
from logproof.checkers.simulator.simulation import Simulation
from logproof.specs.replication.whole_replication.conditional_properties import no_acknowledged_record_lost

for seed in range(20):
    simulation = Simulation(replace(draw_scenario(seed, RunOptions("groups")), checks=SPECS), seed)
    simulation.run()
    if simulation.violations:
        print(simulation.spec_checker_of(simulation.violations[0]).oracle.instance.spec.name)
        break
"""


@pytest.mark.parametrize("seed", [11, 31])
def test_the_theorem_forbids_a_loss_in_a_run_with_many_crashes_that_it_counts(seed):
    simulation = Simulation(draw_scenario(seed, RunOptions("groups"), SPECS), seed)
    simulation.run()
    checkers = (one for one in simulation.spec_checkers if one.spec_run().spec == "whole_replication")
    states = {one: one.oracle.state(one.trace_check.expected.columns) for one in checkers}
    checker, state = max(states.items(), key=lambda pair: pair[1].lossy_restarts)
    assert state.lossy_restarts >= checker.oracle.instance.bounds["min_insync_replicas"]
    for replica in state.replicas:
        replica.log_end_offset = 0
    assert checker.spec_run().is_excused or not checker.oracle.instance.predicate(no_acknowledged_record_lost)(state)
