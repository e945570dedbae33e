"""The goals of the cluster's runs, each with a fuzzer that has reached it. A part is a goal. All take ten CPU minutes.

A new request, field, error or step is a new goal. If no fuzzer can reach it, `logproof verify` has no verdict on its
area. CI has too few runs to notice that, so a test searches for each goal that is not listed here. The list only saves
that test the time for the other goals.
"""

import json
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Final

from logproof.checkers.reference.fuzzers import FUZZERS, is_of_cluster
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.verify.fuzzing import EXTRA_SEEDS_MAX, runs_for
from tools.derived import DerivedFiles

REACHED: Final = Path(__file__).with_suffix(".json")
WITH_ALL_GOALS: Final = "replication", "controllers"
"""A run of each names the goals that the fuzzers share."""


def list_goals() -> set[str]:
    return {goal for name in WITH_ALL_GOALS for goal in run_seeds(FUZZERS[name].with_bug(), [0]).goals}


def read_reached() -> dict[str, str]:
    return dict(json.loads(REACHED.read_bytes()))


def listed_goals() -> set[str]:
    return {goal for goal, fuzzer in read_reached().items() if fuzzer in FUZZERS}


def find_outdated() -> list[str]:
    """The goals that are new, or whose fuzzer is gone, and those that are gone."""
    return sorted(list_goals() ^ listed_goals())


def runs_of_verify(missed: set[str]) -> Iterator[tuple[str, int]]:
    """The fuzzers and seeds of `logproof verify`, and then its further runs for what is still `missed`."""
    names = [name for name, fuzzer in FUZZERS.items() if is_of_cluster(fuzzer)]
    runs = ((name, seed) for name in names for seed in range(FUZZERS[name].seeds.default))
    yield from sorted(runs, key=lambda run: run[1])
    yield from islice(runs_for(dict.fromkeys(names, missed), missed), EXTRA_SEEDS_MAX)


def search(goals: Iterable[str]) -> dict[str, str]:
    """The first fuzzer that reaches each of some goals. The runs end as soon as all are reached."""
    missed = set(goals)
    reached = dict[str, str]()
    for name, seed in runs_of_verify(missed):
        if not missed:
            break
        new = missed & run_seeds(FUZZERS[name].with_bug(), [seed]).reached
        reached |= dict.fromkeys(new, name)
        missed -= new
    return reached


def write(parts: Sequence[str]) -> list[str]:
    goals = list_goals()
    wanted = goals.intersection(parts)
    reached = {goal: fuzzer for goal, fuzzer in read_reached().items() if goal in goals - wanted} | search(wanted)
    REACHED.write_text(json.dumps(reached, indent=0, sort_keys=True) + "\n", encoding="utf-8")
    return [f"no run reaches this goal; let a fuzzer bring it about: {goal}" for goal in sorted(wanted - set(reached))]


REACHED_GOALS = DerivedFiles(list_goals, find_outdated, write)
