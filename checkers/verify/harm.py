"""Lets the report of `verify` lead with the clause that a bug harms, and not with the first step or rule to object."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Final

from logproof.checkers.reference.scenes import catalogue as scenes
from logproof.checkers.results.model_exceptions import origin_of
from logproof.checkers.results.violation import Violation
from logproof.checkers.search.harm import FURTHER_SEEDS, find_harm, shows_harm
from logproof.checkers.search.seeds import Totals, failing_runs
from logproof.checkers.search.subject import Subject
from logproof.checkers.verify.check import CheckOutcome, FailingSeed
from logproof.checkers.verify.results.runner import Result
from logproof.checkers.verify.seeded_tests import PROGRESS_PENALTY, outcome_of_failure
from logproof.checkers.verify.subjects import SUBJECTS

FAILED_SEEDS_MAX: Final = 6
WITH_CLIENTS: Final = "groups", "cluster"
"""The fuzzers whose histories show harm that the run of one component can't."""
TOLD_LAST: Final = 10 * PROGRESS_PENALTY


def runs_to_try(seeds: Sequence[FailingSeed]) -> Iterator[tuple[Subject, int]]:
    """The seeds that have failed, and then the next ones of their fuzzers and some of whole clusters, in turn."""
    failed = [(seed.fuzzer, seed.seed) for seed in seeds[:FAILED_SEEDS_MAX]]
    starts = dict.fromkeys(WITH_CLIENTS, 0) | dict(reversed(failed))
    further = (
        (name, start + number * (len(scenes.IN_ORDER) if name == scenes.SUBJECT.name else 1))  # a scene keeps its turn
        for number in range(FURTHER_SEEDS)
        for name, start in reversed(starts.items())
    )
    return ((SUBJECTS[name].with_bug(), seed) for name, seed in dict.fromkeys((*failed, *further)))


def violation_of(seed: FailingSeed) -> Violation | None:
    runs = failing_runs(SUBJECTS[seed.fuzzer].with_bug(), [seed.seed], Totals())
    return next((run.violation for run in runs if run.violation.property == seed.broken), None)


def objections_among(seeds: Sequence[FailingSeed]) -> set[str]:
    """The names of the violated properties that show no harm. An exception of the model needs no further run."""
    easiest = {seed.broken: seed for seed in reversed(seeds)}
    violations = filter(None, map(violation_of, easiest.values()))
    return {violation.property for violation in violations if not (shows_harm(violation) or origin_of(violation))}


def with_harm(results: Sequence[Result], selection: Container[str], has_time: Callable[[], bool]) -> list[Result]:
    """Results in which the easiest failing seed harms a selected guarantee, if some run does.

    The checks that have only objected to a step then count for that harm, and their own guarantees are unknown.
    """
    seeds = {place: result.outcome.failing_seed for place, result in enumerate(results) if result.outcome.failing_seed}
    places = sorted(seeds, key=lambda place: seeds[place].difficulty)
    outcomes = {place: results[place].outcome for place in places}
    objections = objections_among([seeds[place] for place in places]) if has_time() else set()
    selected = [place for place in places if outcomes[place].breaks in selection]
    harmful = [place for place in selected if seeds[place].broken not in objections]
    harmless = [place for place in places if place not in harmful]
    if harmless and not (harmful and seeds[harmful[0]].difficulty < PROGRESS_PENALTY):
        runs = takewhile(lambda _: has_time(), runs_to_try([seeds[place] for place in harmless]))
        if (harm := find_harm(runs, selection)) and not (harmful and harm.run.violation.is_about_progress):
            harmful.insert(0, harmless.pop(0))
            outcomes[harmful[0]] = outcome_of_failure(harm.subject.name, harm.run)
    for place in harmless:
        if harmful and seeds[place].broken in objections:
            outcomes[place] = as_case_of(outcomes[harmful[0]], outcomes[place])
        elif outcomes[place].breaks not in selection:
            outcomes[place] = replace(outcomes[place], failing_seed=seeds[place]._replace(difficulty=TOLD_LAST))
    return [replace(result, outcome=outcomes.get(place, result.outcome)) for place, result in enumerate(results)]


def as_case_of(harm: CheckOutcome, objection: CheckOutcome) -> CheckOutcome:
    assert harm.failing_seed is not None
    assert objection.failing_seed is not None
    seed = objection.failing_seed._replace(broken=harm.failing_seed.broken, difficulty=TOLD_LAST)
    return replace(objection, breaks=harm.breaks, failing_seed=seed)
