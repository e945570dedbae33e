"""Random runs of a simulated system as evidence. Their results tell by themselves what is wrong."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from logproof.checkers.evidence.check import Check, CheckOutcome, Evidence
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.result import Result
from logproof.checkers.simulator.saved.file import known_run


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
