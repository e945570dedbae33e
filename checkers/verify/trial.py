"""Trials with fixed inputs as evidence: exhaustive ones, and measurements that are compared with a formula.

The first problem is described in words. A trial that searches with seeds runs on the engine; see `seeded_trial`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from logproof.checkers.results.verdict import VerdictName
from logproof.checkers.verify.check import CheckOutcome, Evidence, GuaranteeCheck
from logproof.specs.catalogue.guarantees import Kind, guarantee_id


@dataclass(frozen=True, slots=True)
class TrialResult:
    """The result of a trial."""

    inputs: str
    """What was tried, with counts, in a few words."""
    problem: str = ""
    """The first thing that is wrong; empty if nothing is."""
    verdict: VerdictName = "holds"
    """Unknown if not all could be tried; `problem` then says why."""


Trial = Callable[[], TrialResult]
CLAUSE_OF: Final[dict[Trial, str]] = {}


def tries(clause: str) -> Callable[[Trial], Trial]:
    """Declare a trial as a property of a clause. Its checks can support no other one."""

    def declare(trial: Trial) -> Trial:
        if CLAUSE_OF.setdefault(trial, clause) != clause:
            raise ValueError(f"{trial.__name__} tries {CLAUSE_OF[trial]}; {clause} needs a trial of its own")
        return trial

    return declare


def trial_checks(kind: Kind, subject: str, trial: Trial, *injected_bugs: Trial) -> Iterator[GuaranteeCheck]:
    """The check that a trial finds no problem, and for each injected bug the check that it finds that.

    A trial has the name of the property that it tries; a trial with an injected bug has the name of the bug.
    """
    clause = CLAUSE_OF[trial]
    name = f"{subject}-{trial.__name__}"
    bugs = tuple(bug.__name__ for bug in injected_bugs)
    check = GuaranteeCheck(
        name=name,
        group=subject,
        command=f"logproof verify {guarantee_id(clause)}",
        evidence=(Evidence(clause, kind, subject, trial.__name__, bugs),),
        run=partial(run_trial, trial),
    )
    yield check
    for bug in injected_bugs:
        yield replace(check, name=f"{name}-{bug.__name__}", run=partial(run_injected_bug, bug))


def comparison_checks(subject: str, trial: Trial, *injected_bugs: Trial) -> Iterator[GuaranteeCheck]:
    """The checks of a trial that compares a formula with the reference cluster, and so is evidence of both kinds."""
    for check in trial_checks("M", subject, trial, *injected_bugs):
        (mathematical,) = check.evidence
        simulated = replace(mathematical, kind="S")
        yield replace(check, evidence=(mathematical, simulated))


def run_trial(trial: Trial) -> CheckOutcome:
    """The outcome of a trial; one with a problem does not hold."""
    result = trial()
    verdict = "violated" if result.problem and result.verdict == "holds" else result.verdict
    return CheckOutcome(verdict, f"holds for {result.inputs}", result.problem or None)


def run_injected_bug(trial: Trial) -> CheckOutcome:
    return outcome_of_injected_bug(trial.__name__, run_trial(trial))


def outcome_of_injected_bug(bug: str, result: CheckOutcome) -> CheckOutcome:
    """The outcome of a trial with an injected bug; it passes only if the trial has found a violation."""
    if result.verdict == "violated":
        return CheckOutcome("violated", f"caught: {result.problem}", caught=bug)
    return CheckOutcome(result.verdict, "", f"{bug} must be found, but the verdict is {result.verdict}", caught=bug)
