"""The cover: the faulty runs of the scenes that `logproof verify --quick` plays. A part is a scene.

To choose it, all scenes get all single faults and some pairs, which takes four CPU minutes.

A *feature* of a run is a statement or a branch of the model, or two consecutive actions of a spec. The run with the
most new features for each of its events is chosen next, until no run has a new one. No clock is read, so the same code
gives the same file.

Source: the greedy algorithm for a weighted set cover (Chvátal, 1979).
"""

from __future__ import annotations

import gc
import json
from collections.abc import Hashable, Iterator, Sequence
from functools import cache
from importlib import import_module
from itertools import pairwise
from typing import Any, NamedTuple

from logproof.checkers.host.resources import default_processes
from logproof.checkers.host.worker_processes import process_pool
from logproof.checkers.reference.cluster.checks.anomalies import checking_each_history_once
from logproof.checkers.reference.scenes.catalogue import CONTROLS, SCENES
from logproof.checkers.reference.scenes.cover import COVER, read_cover
from logproof.checkers.search.fault_sequences import ALL, Faults, Played, enumerate_faults
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster
from logproof.checkers.verify.scenes import SINGLES, enumerate_scene, search_cover
from tools.derived import DerivedFiles

EVENTS_OF_A_VERDICT = 300
"""What a run costs besides its events."""


class Run(NamedTuple):
    """A run of a scene, with what it has reached and what that has cost."""

    scene: str
    faults: Faults
    features: frozenset[Hashable]
    events: int


@cache
def probes() -> Any:
    """Rewrites the model in this process, so that it counts its statements and branches."""
    return import_module("tests.mutation.probes").Probes()


def consecutive_actions(cluster: ScriptedCluster) -> Iterator[tuple[str, int, int]]:
    for checker in cluster.spec_checkers:
        states = checker.states
        actions = [states.journal[start] for start in (0, *states.step_ends)[:-1]]
        yield from ((states.oracle.instance.spec.name, *pair) for pair in pairwise(actions))


def record_runs(name: str) -> list[Run]:
    """All runs of a scene, of which the first has no fault. Raises SystemExit if one fails."""
    scene = SCENES[name]
    runs = []

    def play(faults: Faults, *, is_judged: bool) -> Played:
        run = scene.begin_run(faults)
        played = scene.play_run(run, is_judged=is_judged)
        features = frozenset({*map(repr, probes().take()), *consecutive_actions(run.cluster)})
        runs.append(Run(name, faults, features, len(run.cluster.events) + EVENTS_OF_A_VERDICT))
        return played

    probes()
    scene.play((), is_judged=True)  # it fills the caches of the model, whose code would be features of one run
    probes().take()
    gc.freeze()
    gc.set_threshold(100_000)
    with checking_each_history_once():
        failure = enumerate_faults(play, SINGLES.sequences).totals.failure
    if failure is not None:
        raise SystemExit(f"the scene {name} fails, so no cover is written: {failure.violation}")
    return runs


def choose_cover(runs: Sequence[Run], required: Sequence[Run]) -> list[Run]:
    """The run of a pair needs that of its first fault, which offers the second."""
    by_faults = {(run.scene, run.faults): run for run in runs}
    chosen = dict.fromkeys(required)
    reached = frozenset().union(*(run.features for run in required))
    new_features = {run: run.features - reached for run in runs}

    def with_first_fault(run: Run) -> list[Run]:
        both = dict.fromkeys((by_faults[run.scene, run.faults[:1]], run))
        return [one for one in both if one not in chosen]

    def worth(run: Run) -> float:
        return len(new_features[run]) / sum(one.events for one in with_first_fault(run))

    while new_features := {run: features for run, features in new_features.items() if features}:
        for run in with_first_fault(max(new_features, key=worth)):
            chosen[run] = None
            new_features = {other: features - run.features for other, features in new_features.items()}
    return list(chosen)


def find_outdated() -> list[str]:
    """The scenes that are new or gone, or whose messages are no longer those for which the cover was chosen."""
    changed = [name for name in SCENES if search_cover(name).advice]
    return [*changed, *sorted(read_cover().keys() - SCENES.keys())]


def write(_names: Sequence[str]) -> list[str]:
    """Choose the whole cover anew, since a run of one scene may replace a run of another."""
    with process_pool(default_processes(), tasks_each=1) as pool:
        runs = [run for of_scene in pool.map(record_runs, SCENES) for run in of_scene]
    controls = {(name, enumerate_scene(name, (ALL,), bug=bug).failing_faults) for name, bug in CONTROLS.items()}
    cover = choose_cover(runs, [run for run in runs if not run.faults or (run.scene, run.faults) in controls])
    entries = []
    for name in SCENES:
        single_faults = sum(run.scene == name and len(run.faults) == 1 for run in runs)
        lines = (f"\n  {json.dumps(run.faults)}" for run in cover if run.scene == name and run.faults)
        sequences = ",".join(sorted(lines))
        entries.append(f'"{name}": {{"single_faults": {single_faults}, "sequences": [{sequences}]}}')
    text = ",\n".join(entries)
    COVER.write_text(f"{{\n{text}\n}}\n", encoding="utf-8")
    share = sum(run.events for run in cover) / sum(run.events for run in runs)
    print(f"{len(cover)} of {len(runs)} runs, with {share:.0%} of the events")
    read_cover.cache_clear()
    return []


COVER_OF_SCENES = DerivedFiles(lambda: SCENES, find_outdated, write)
