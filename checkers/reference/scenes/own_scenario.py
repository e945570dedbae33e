"""Lets users play a test of their own as a scene: under every short sequence of faults."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial, wraps
from typing import Final, ParamSpec

from logproof.checkers.reference.cluster.checks.anomalies import checking_each_history_once
from logproof.checkers.reference.scenes.scene import Scene
from logproof.checkers.search.fault_sequences import ALL, Enumeration, describe_bounds, enumerate_faults
from logproof.checkers.simulator.clusters import require
from logproof.checkers.simulator.scripted.cluster import RunDoesNotHold, ScriptedCluster
from logproof.checkers.simulator.shrinking.explanation import explain

P = ParamSpec("P")
FAULTS_MAX: Final = 3


def under_all_faults(
    faults: int = 1, *, at_the_end: Callable[[ScriptedCluster], object] | None = None, runs_max: int | None = None
) -> Callable[[Callable[P, object]], Callable[P, None]]:
    """Decorate a test that calls `start_cluster` once. It then also runs under each sequence of up to so many faults.

    The test's own assertions count only in the run without faults. Each run is healed, and then the specs judge it, and
    so do the assertions of `at_the_end`, which gets the cluster. `runs_max` limits the runs for each number of faults.
    A test that passes prints the bound that it has completed. Raises ValueError for a wrong argument.
    """
    if callable(faults):
        raise ValueError("under_all_faults needs its parentheses: @under_all_faults()")
    require("faults", faults, range(1, FAULTS_MAX + 1))
    if runs_max is not None and (type(runs_max) is not int or runs_max < 1):
        raise ValueError(f"runs_max={runs_max!r}: must be a whole number from 1 on")
    if at_the_end is not None and not callable(at_the_end):
        raise ValueError(f"at_the_end={at_the_end!r}: must be a function that takes the cluster")

    def decorate(test: Callable[P, object]) -> Callable[P, None]:
        @wraps(test)
        def search(*arguments: P.args, **keywords: P.kwargs) -> None:
            __tracebackhide__ = True
            script = partial(test, *arguments, **keywords)
            script()
            scene = Scene(test.__name__, script, apis=None, guarantees=frozenset(), wait_ms=None, at_the_end=at_the_end)
            with checking_each_history_once():
                enumeration = enumerate_faults(scene.play, [runs_max or ALL] * faults)
            if problem := describe_problem(scene, enumeration):
                raise RunDoesNotHold(problem)
            print(f"holds under {describe_bounds(enumeration.bounds)}")

        return search

    return decorate


def describe_problem(scene: Scene, enumeration: Enumeration) -> str:
    """Why a search is no pass, or nothing. Shorter sequences were tried first, so a failure has the fewest faults."""
    totals = enumeration.totals
    if totals.failure is None:
        if not any(bound.tried for bound in enumeration.bounds):
            return "unknown: no fault was possible, since the test causes no message after `start_cluster`"
        return "" if totals.verdict == "holds" else f"unknown: {'; '.join(map(str, totals.scope.gaps))}"
    run = scene.begin_run(enumeration.failing_faults)
    run.play(scene.script)
    run.heal()
    headline = f"the faults: {'; then '.join(map(str, enumeration.failing_faults)) or 'none'}"
    if run.cluster.violation is not None:
        return f"{headline}\n{explain(run.cluster)}"
    return f"{headline}\n`at_the_end` fails: {totals.failure.violation.found}\n{run.cluster.describe_run()}"
