"""Trials as evidence: a part of the model is run on many inputs, and the first problem is described in words.

Random runs of a simulated system are trials, too. Their results tell by themselves what is wrong.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial

from logproof.checkers.evidence.check import Check, CheckOutcome, Evidence
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.result import Result
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.verdict import VerdictName
from logproof.specs.guarantees import Kind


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


def trial_checks(guarantee: str, kind: Kind, subject: str, trial: Trial, *injected_bugs: Trial) -> Iterator[Check]:
    """The check that a trial finds no problem, and for each injected bug the check that it finds that.

    A trial has the name of the property that it tries; a trial with an injected bug has the name of the bug.
    """
    name = f"{subject}-{trial.__name__}"
    bugs = tuple(bug.__name__ for bug in injected_bugs)
    check = Check(
        name=name,
        group=subject,
        command=f"logproof verify {guarantee}",
        evidence=(Evidence(guarantee, kind, subject, trial.__name__, bugs),),
        run=partial(run_trial, trial),
    )
    yield check
    for bug in injected_bugs:
        yield replace(check, name=f"{name}-{bug.__name__}", run=partial(run_injected_bug, bug))


def run_trial(trial: Trial) -> CheckOutcome:
    """The outcome of a trial; one with a problem does not hold."""
    result = trial()
    verdict = "violated" if result.problem and result.verdict == "holds" else result.verdict
    return CheckOutcome(verdict, f"holds for {result.inputs}", result.problem or None)


def run_injected_bug(trial: Trial) -> CheckOutcome:
    """The outcome of a trial with an injected bug; it passes only if the trial finds a violation."""
    found, bug = run_trial(trial), trial.__name__
    if found.verdict == "violated":
        return CheckOutcome("violated", f"caught: {found.complaint}", caught=bug)
    return CheckOutcome(found.verdict, "", f"{bug} must be found, but the verdict is {found.verdict}", caught=bug)


# ------------------------------------------------------------------------------------------- runs of simulated systems


def add_runs(options: RunOptions, seeds: Sequence[int]) -> tuple[Result, int]:
    """The sum of the runs of some seeds up to the first violation, and the last seed."""
    total, seed = Result(), 0
    for seed in seeds:
        total += simulate(seed, options).result
        if total.violation is not None:
            break
    return total, seed


def outcome_of(total: Result, seed: int) -> CheckOutcome:
    """The outcome of runs of a system as it should be. It says how much of them was checked."""
    if total.violation is not None:
        return CheckOutcome("violated", "", f"seed {seed}: {total.violation}", breaks=total.violation.guarantee)
    if total.verdict == "unknown":
        return CheckOutcome("unknown", "", " ".join(total.scope.sentences()))
    converged = total.runs - total.stalled_runs
    return CheckOutcome(
        "holds", f"holds for {total.steps:,} steps of {total.runs:,} runs, of which {converged} converged"
    )


def run_seeds(options: RunOptions, seeds: Sequence[int]) -> CheckOutcome:
    """Run a system as it should be."""
    return outcome_of(*add_runs(options, seeds))


def run_all_steps(options: RunOptions, seeds: Sequence[int]) -> CheckOutcome:
    """The same, for runs that must take every step of their spec."""
    total, seed = add_runs(options, seeds)
    outcome, never_taken = outcome_of(total, seed), total.coverage.steps_never_taken
    if outcome.verdict == "holds" and never_taken:
        return CheckOutcome("unknown", "", f"the runs never took these steps of the spec: {', '.join(never_taken)}")
    return outcome


def find_bug(mutant: str) -> CheckOutcome:
    """Repeat the run that is kept of a known bug, in which a check must find it."""
    saved = known_run(mutant)
    failure = saved and saved.replay()
    if not failure:
        return CheckOutcome("holds", "", f"{mutant} must be found in its saved run", caught=mutant)
    return CheckOutcome("violated", f"caught: {failure.violation}", caught=mutant)


def bug_checks(subject: str, evidence: Iterable[Evidence], command: str = "") -> Iterator[Check]:
    """For each bug that some evidence names, the check that it is found. `command` is the subject of `simulate`."""
    named = tuple(evidence)
    for mutant in dict.fromkeys(mutant for it in named for mutant in it.catches):
        run = f"logproof simulate {command or subject} --seeds 1000 --bug {mutant}"
        own = tuple(it for it in named if mutant in it.catches)
        yield Check(f"{subject}-{mutant}", subject, run, own, partial(find_bug, mutant))
