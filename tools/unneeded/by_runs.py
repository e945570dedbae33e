"""Tells whether a spec without one of its effects would refuse a run of the reference.

The runs are recorded once. To compile a changed spec takes seconds, so plain Python follows their journals, and only
those that have come to the line of the effect. It evaluates no property: that is left to the proofs.
"""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import islice, product
from types import FrameType
from typing import Any, Final

import numpy as np

from logproof.checkers.explore.omissions import Omission
from logproof.checkers.oracle.oracle import Oracle
from logproof.checkers.oracle.spec_checker import Journal
from logproof.checkers.reference.scenes.catalogue import SCENES
from logproof.checkers.simulator.bugs import PROFILES, Profile
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.reproduce import repeat
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.scenario import ALL_CHECKS
from logproof.checkers.simulator.scripted.cluster import start_cluster
from logproof.checkers.simulator.shrinking.repair import without_bug
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.protocol import Error
from logproof.specs.language import Record
from logproof.specs.language.faults import FAULT_ERRORS
from logproof.specs.language.instance import Instance
from logproof.specs.language.schema import Path, value_at

RUNS_TRIED_MAX: Final = 12
"""Of the runs that come to an effect, so many are followed without it."""
RANDOM_PROFILES: Final[tuple[Profile, ...]] = "cluster", "groups", "replication", "transactions"
RANDOM_SEEDS: Final = 10
Line = tuple[str, int]


class FollowedRun:
    """The steps that a spec has accepted in one run, up to the first change of a bound."""

    def __init__(self, journal: Journal) -> None:
        self.oracle, _, end = next(journal.sections(0, len(journal.journal)))
        self.initial = journal.initial.tobytes()
        self.numbers = tuple(journal.journal[:end])

    def is_accepted_by(self, instance: Instance) -> bool:
        """Whether each step is allowed, and gives the fields the values that the reference has written."""
        state = self.oracle.instance.struct.copy(state_of(self.oracle, self.initial))
        paths = paths_of_columns(self.oracle)
        for step in self.oracle.steps(self.numbers):
            action = instance.actions[self.oracle.numbers[step.action.name]]
            try:
                if not action.function(state, *step.binding):
                    return False
            except FAULT_ERRORS:
                return False
            written = {column: value for first, values in step.writes for column, value in enumerate(values, first)}
            if any(value_at(state, paths[column]) != value for column, value in written.items()):
                return False
        return True

    def executed_lines(self, files: frozenset[str]) -> set[Line]:
        """The lines of some files that the unchanged spec executes."""
        lines = set[Line]()

        def note_line(frame: FrameType, *_: object) -> Any:
            if frame.f_code.co_filename not in files:
                return None
            lines.add((frame.f_code.co_filename, frame.f_lineno))
            return note_line

        instance = self.oracle.instance
        earlier_trace = sys.gettrace()
        sys.settrace(note_line)
        try:
            is_accepted = self.is_accepted_by(instance)
        finally:
            sys.settrace(earlier_trace)
        assert is_accepted, f"the unchanged {instance.spec.name} refuses a run"
        return lines


@cache
def state_of(oracle: Oracle, row: bytes) -> Record:
    return oracle.state(np.frombuffer(row, oracle.number_dtype))


@cache
def paths_of_columns(oracle: Oracle) -> tuple[Path, ...]:
    return tuple(oracle.column_of)


def handover_after_a_failed_commit() -> Simulation:
    """No scene has this without a fault, and few random runs do."""
    with start_cluster(members=2, late_members=1, protocol="eager") as cluster:
        cluster.send()
        cluster.run_for(5)
        cluster.fail_next("OffsetCommit", Error.REBALANCE_IN_PROGRESS, times=50)
        cluster.start_member(cluster.members[1])
        cluster.run_for(400)
        cluster.end_faults()
    return cluster


def simulations() -> Iterator[Simulation]:
    """The scenes, the saved run of each bug without that bug, and some random runs."""
    for scene in SCENES.values():
        run = scene.begin_run(())
        run.play(scene.script)
        yield run.cluster
    yield handover_after_a_failed_commit()
    for bug in PROFILES:
        if (saved := known_run(bug)) is not None:
            plan = saved.read_plan(requires_all_steps=False)
            yield repeat(replace(plan, system=without_bug(plan.system, bug)))
    for profile, seed in product(RANDOM_PROFILES, range(RANDOM_SEEDS)):
        yield Simulation(draw_scenario(seed, RunOptions(profile), ALL_CHECKS), seed).run()


@cache
def recorded_runs() -> list[FollowedRun]:
    """The distinct journals of those runs, the shortest first."""
    right_simulations = (simulation for simulation in simulations() if not simulation.has_failed())
    runs = (FollowedRun(checker.states) for simulation in right_simulations for checker in simulation.spec_checkers)
    distinct = {(run.oracle, run.numbers): run for run in runs}
    return sorted(distinct.values(), key=lambda run: len(run.numbers))


class RunNeeds:
    """Which of some effects the runs need."""

    def __init__(self, runs: Sequence[FollowedRun], effects: Sequence[Omission]) -> None:
        files = frozenset(effect.file for effect in effects)
        self.runs = runs
        self.lines_of = cache(lambda run: run.executed_lines(files))

    def is_needed(self, effect: Omission) -> bool:
        changed_instance = cache(effect.applied_to)
        coming_to_it = (run for run in self.runs if (effect.file, effect.line) in self.lines_of(run))
        tried_runs = islice(coming_to_it, RUNS_TRIED_MAX)
        return not all(run.is_accepted_by(changed_instance(run.oracle.instance)) for run in tried_runs)
