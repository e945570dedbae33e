"""The scenes as evidence: each under all single faults, and under as many longer sequences as a budget has."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from logproof.checkers.reference.cluster.checks.anomalies import checking_each_history_once
from logproof.checkers.reference.scenes import transactions
from logproof.checkers.reference.scenes.catalogue import ALL_SCENES, CONTROLS, SCENES, SUBJECT, seed_of
from logproof.checkers.results.spec_runs import merge_runs
from logproof.checkers.search.fault_sequences import ALL, Enumeration, describe_bounds, enumerate_faults
from logproof.checkers.verify.check import CheckOutcome, Effort, GuaranteeCheck
from logproof.checkers.verify.fuzzing import FAMILY, list_examinations
from logproof.checkers.verify.seeded_tests import outcome_of_failure

PREFIX: Final = "scene-"
SOME_PAIRS: Final = 80


class Budget(NamedTuple):
    """The most single faults, pairs and triples that each scene gets, and those that other checks have judged."""

    suffix: str
    effort: Effort
    sequences: tuple[int, ...]
    judged_before: tuple[int, ...] = ()


QUICK: Final = Budget("", "quick", (ALL, 8))
PAIRS: Final = Budget("-pairs", "default", (ALL, SOME_PAIRS), QUICK.sequences)
ALL_PAIRS: Final = Budget("-all-pairs", "default", (ALL, ALL), PAIRS.sequences)
TRIPLES: Final = Budget("-triples", "deep", (ALL, SOME_PAIRS, 500), PAIRS.sequences)
OPTIONS: Final = {QUICK: " --quick", PAIRS: "", ALL_PAIRS: " --pairs all", TRIPLES: " --deep"}
OPTIONS_OF_TRANSACTIONS: Final = {Budget("", "default", (8,)): "", Budget("-pairs", "deep", PAIRS.sequences): " --deep"}


def checks() -> Iterator[GuaranteeCheck]:
    """For each scene and each budget, the sequences that the smaller budgets lack. And the controls of the search."""
    for budget, option in OPTIONS.items():
        for name, scene in SCENES.items():
            check_name = f"{PREFIX}{name}{budget.suffix}"
            check = GuaranteeCheck(
                name=check_name,
                group=f"{PREFIX}{scene.step}" if budget is QUICK else check_name,
                command=f"logproof verify {min(scene.guarantees)}{option}",
                evidence=(),
                run=partial(search_scene, name, budget.sequences, budget.judged_before),
                effort=budget.effort,
                may_examine=scene.guarantees,
                family=FAMILY,
                scene=name,
                tries_all_pairs=budget is ALL_PAIRS,
            )
            yield check
            if budget is QUICK and name in CONTROLS:
                yield replace(check, name=f"{check_name}-control", run=partial(find_control, name), scene=None)
    yield from checks_of_transactions()


def checks_of_transactions() -> Iterator[GuaranteeCheck]:
    """Their budgets are smaller, so each states its own bound, and is no part of the bound of the core's scenes."""
    for budget, option in OPTIONS_OF_TRANSACTIONS.items():
        for scene in transactions.SCENES:
            yield GuaranteeCheck(
                name=f"{PREFIX}{scene.name}{budget.suffix}",
                group=f"{PREFIX}{scene.step}{budget.suffix}",
                command=f"logproof verify {min(scene.guarantees)}{option}",
                evidence=(),
                run=partial(search_scene, scene.name, budget.sequences),
                effort=budget.effort,
                may_examine=scene.guarantees,
                family=FAMILY,
            )


def enumerate_scene(
    name: str, budgets: Sequence[int], judged_before: Sequence[int] = (), bug: str | None = None
) -> Enumeration:
    with checking_each_history_once():
        return enumerate_faults(partial(ALL_SCENES[name].play, bug=bug), budgets, judged_before)


def search_scene(
    name: str, budgets: Sequence[int], judged_before: Sequence[int] = (), bug: str | None = None
) -> CheckOutcome:
    """Try a scene under sequences of faults.

    Its runs don't count for the share of runs that an assumption may excuse. There are so many of them that they would
    hide it if most random runs were excused.
    """
    scene = ALL_SCENES[name]
    enumeration = enumerate_scene(name, budgets, judged_before, bug)
    totals = enumeration.totals
    if totals.failure is not None:
        failure = replace(totals.failure, seed=seed_of(scene, totals.failure.seed))
        faults = "; then ".join(map(str, enumeration.failing_faults)) or "no fault"
        problem = f"the scene {name} ({faults}): {failure.violation}"
        return replace(outcome_of_failure(SUBJECT.name, failure), problem=problem)
    if totals.runs and totals.verdict != "holds":
        return CheckOutcome("unknown", "", "; ".join(map(str, totals.scope.gaps)))
    figures = {
        "bounds": [bound._asdict() for bound in enumeration.bounds],
        "runs": totals.runs,
        "counts": dict(totals.counts),
    }
    examined = {rule: cases for rule, cases in totals.examined.items() if rule.guarantee in scene.guarantees}
    return CheckOutcome(
        "holds",
        f"holds under {describe_bounds(enumeration.bounds)}",
        figures=figures,
        examined=list_examinations(examined),
        spec_runs=merge_runs(totals.spec_runs.elements()),
    )


def find_control(name: str) -> CheckOutcome:
    """Search a scene with a bug, exactly as without one. If no fault shows the bug, the faults may have no effect."""
    bug = CONTROLS[name]
    outcome = search_scene(name, (ALL,), bug=bug)
    if outcome.verdict == "violated":
        return CheckOutcome("violated", f"caught: {outcome.problem}", caught=bug, violated=outcome.violated)
    problem = f"no single fault in the scene {name} shows its control {bug}, so the search may be broken"
    return CheckOutcome("unknown", "", problem, caught=bug)
