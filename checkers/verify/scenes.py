"""The scenes as evidence: each without faults, under its part of the cover, and under the faults of each budget."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from logproof.checkers.reference.cluster.checks.anomalies import checking_each_history_once
from logproof.checkers.reference.scenes import replication, transactions
from logproof.checkers.reference.scenes.catalogue import ALL_SCENES, CONTROLS, RACES, SCENES, SUBJECT, seed_of
from logproof.checkers.reference.scenes.cover import read_cover
from logproof.checkers.reference.scenes.scene import Scene
from logproof.checkers.results.spec_runs import merge_runs
from logproof.checkers.search.fault_sequences import ALL, Enumeration, describe_bounds, enumerate_faults, try_sequences
from logproof.checkers.search.seeds import run_seed
from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck, Pairs, Stage
from logproof.checkers.verify.fuzzing import FAMILY, list_examinations
from logproof.checkers.verify.seeded_tests import outcome_of_failure
from logproof.specs.catalogue.listing import Effort

PREFIX: Final = "scene-"
SOME_PAIRS: Final = 80
PAIRS_OF_A_JOIN: Final = 400
"""The three scenes of joins have as many pairs as all other scenes together, so `--pairs most` takes a sample."""
SOME_TRIPLES: Final = 60
OUTDATED_COVER: Final = (
    "The messages of some scenes have changed, so these got all their single faults, which takes longer. "
    "Run: python tools/regenerate.py cover"
)


class Budget(NamedTuple):
    """The most single faults, pairs and triples that each scene gets, and those that other checks have judged."""

    suffix: str
    effort: Effort
    sequences: tuple[int, ...]
    judged_before: tuple[int, ...] = ()
    pairs: Pairs = "some"


NO_FAULT: Final = Budget("", "quick", ())
SINGLES: Final = Budget("-single-faults", "gate", (ALL, 8))
PAIRS: Final = Budget("-pairs", "default", (ALL, SOME_PAIRS), SINGLES.sequences)
ALL_PAIRS: Final = Budget("-all-pairs", "default", (ALL, ALL), PAIRS.sequences, "most")
SAMPLE_OF_A_JOIN: Final = Budget("-more-pairs", "default", (ALL, PAIRS_OF_A_JOIN), PAIRS.sequences, "most")
REST_OF_A_JOIN: Final = Budget("-all-pairs", "default", (ALL, ALL), SAMPLE_OF_A_JOIN.sequences, "all")
TRIPLES: Final = Budget("-triples", "deep", (ALL, SOME_PAIRS, SOME_TRIPLES), PAIRS.sequences)
OPTIONS: Final = {
    NO_FAULT: " --quick",
    SINGLES: "",
    PAIRS: "",
    ALL_PAIRS: " --pairs most",
    SAMPLE_OF_A_JOIN: " --pairs most",
    REST_OF_A_JOIN: " --pairs all",
    TRIPLES: " --deep",
}
OPTIONS_OF_TRANSACTIONS: Final = {
    Budget("", "default", (8,)): "",
    Budget("-pairs", "deep", PAIRS.sequences): " --deep",
}
STEPS_THAT_NO_RACE_HAS: Final = "txn-takeover", "txn-fail-over"
OPTIONS_OF_RACES: Final = {NO_FAULT: " --quick", Budget("-faults", "deep", (8,)): " --deep"}


def checks() -> Iterator[GuaranteeCheck]:
    """For each scene and each budget, the sequences that the smaller budgets lack. And the controls of the search."""
    for budget, option in OPTIONS.items():
        for name, scene in SCENES.items():
            if budget in ((ALL_PAIRS,) if scene.step == "join" else (SAMPLE_OF_A_JOIN, REST_OF_A_JOIN)):
                continue
            check = GuaranteeCheck(
                name=f"{PREFIX}{name}{budget.suffix}",
                group=f"{PREFIX}{scene.step if budget is SINGLES else name}{budget.suffix}",
                command=f"logproof verify {min(scene.guarantees)}{option}",
                evidence=(),
                run=partial(search_scene, name, budget.sequences, budget.judged_before),
                effort=budget.effort,
                may_examine=scene.guarantees,
                family=FAMILY,
                scene=name,
                pairs=budget.pairs,
            )
            yield from quick_checks(name, check) if budget is NO_FAULT else (check,)
    yield from further_checks(transactions.SCENES, OPTIONS_OF_TRANSACTIONS)
    changes_of_roles = [scene for scene in transactions.SCENES if scene.step in STEPS_THAT_NO_RACE_HAS]
    yield from further_checks(changes_of_roles, {Budget("-no-fault", "quick", ()): " --quick"})
    yield from further_checks(RACES, OPTIONS_OF_RACES)


def quick_checks(name: str, without_faults: GuaranteeCheck) -> Iterator[GuaranteeCheck]:
    """The scenes of replication have processes of their own, so that no edit of a group's code repeats them."""
    scene = SCENES[name]
    family = "scenes of replication" if scene in replication.SCENES else FAMILY
    group = f"{family}: {scene.variant}"
    yield replace(without_faults, group=group, family=family, stage=Stage.SCENE_WITHOUT_FAULTS)
    cover = replace(without_faults, name=f"{PREFIX}{name}-cover", group=f"{group}-cover", family=family)
    yield replace(cover, run=partial(search_cover, name))
    if name in CONTROLS:
        control = replace(cover, name=f"{PREFIX}{name}-control", scene=None, is_control=True)
        yield replace(control, run=partial(find_control, name))


def further_checks(scenes: Sequence[Scene], options: Mapping[Budget, str]) -> Iterator[GuaranteeCheck]:
    """Their budgets are smaller, so each states its own bound, and is no part of the bound of the core's scenes."""
    for budget, option in options.items():
        for scene in scenes:
            yield GuaranteeCheck(
                name=f"{PREFIX}{scene.name}{budget.suffix}",
                group=f"{PREFIX}{scene.step}{budget.suffix}",
                command=f"logproof verify {min(scene.guarantees)}{option}",
                evidence=(),
                run=partial(search_scene, scene.name, budget.sequences),
                effort=budget.effort,
                may_examine=scene.guarantees,
                family=FAMILY,
                stage=Stage.REST if budget.sequences else Stage.SCENE_WITHOUT_FAULTS,
            )


def enumerate_scene(
    name: str, budgets: Sequence[int], judged_before: Sequence[int] = (), bug: str | None = None
) -> Enumeration:
    with checking_each_history_once():
        return enumerate_faults(partial(ALL_SCENES[name].play, bug=bug), budgets, judged_before)


def search_scene(
    name: str, budgets: Sequence[int], judged_before: Sequence[int] = (), bug: str | None = None
) -> CheckOutcome:
    """Try a scene under sequences of faults."""
    return outcome_of(name, enumerate_scene(name, budgets, judged_before, bug))


def search_cover(name: str, bug: str | None = None) -> CheckOutcome:
    """Try a scene under its faults of the cover. If its points are no longer the stored ones, it gets all faults."""
    stored = read_cover().get(name)
    with checking_each_history_once():
        enumeration = stored and try_sequences(partial(SCENES[name].play, bug=bug), stored.sequences)
    if stored and enumeration and (enumeration.totals.failure or enumeration.bounds[0].known <= stored.single_faults):
        return outcome_of(name, enumeration)
    return replace(search_scene(name, (ALL,), bug=bug), advice=OUTDATED_COVER)


def outcome_of(name: str, enumeration: Enumeration) -> CheckOutcome:
    """The outcome of the runs of a scene.

    They don't count for the share of runs that an assumption may excuse. There are so many of them that they would
    hide it if most random runs were excused.
    """
    scene = ALL_SCENES[name]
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
    outcome = search_cover(name, bug)
    if outcome.verdict != "violated":  # a legal change may have moved the bug's window to another point
        outcome = search_scene(name, (ALL,), bug=bug)
    if outcome.failing_seed is not None:
        _, failure_without_bug = run_seed(SUBJECT.with_bug(), outcome.failing_seed.seed)
        if failure_without_bug is not None:
            return outcome_of_failure(SUBJECT.name, failure_without_bug)
        return CheckOutcome("violated", f"caught: {outcome.problem}", caught=bug, violated=outcome.violated)
    problem = f"no single fault in the scene {name} shows its control {bug}, so the search may be broken"
    return CheckOutcome("unknown", "", problem, caught=bug)
