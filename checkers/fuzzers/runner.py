"""Runs a fuzzer with seeds, or with the choices of an earlier run, and adds up what the runs have examined."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from logproof.checkers.environment.choices import Choices, Record, choices_from_seed
from logproof.checkers.fuzzers.fuzzer import Fuzzer, Outcome
from logproof.checkers.results.scope import Conclusion, Examined, NotExamined, Scope
from logproof.checkers.results.verdict import VerdictName
from logproof.checkers.results.violation import Property, Violation

Script = Mapping[str, Sequence[int]]
"""For each thing that is chosen, the alternatives to take in turn. After these, a run takes the first alternative.

Each thing has a list of its own, so that one choice more or less does not shift those of another kind.
"""


@dataclass(frozen=True, slots=True)
class FailingRun:
    """A run with a violation. `seed` has found it, and gives a longer run if it was shrunk since."""

    seed: int
    record: Record
    violation: Violation
    outcome: Outcome


@dataclass(slots=True)
class Totals:
    """What came of some runs."""

    runs: int = 0
    skipped_runs: int = 0
    """How many of `runs` had nothing to examine."""
    examined: Counter[Property] = field(default_factory=Counter)
    goals: set[str] = field(default_factory=set)
    reached: set[str] = field(default_factory=set)
    not_examined: Counter[NotExamined] = field(default_factory=Counter)
    failure: FailingRun | None = None

    def add(self, outcome: Outcome) -> None:
        """Count another run."""
        self.runs += 1
        if not any(outcome.examined.values()):
            self.skipped_runs += 1
        self.examined += Counter(outcome.examined)
        self.goals |= outcome.goals
        self.reached |= outcome.reached
        self.not_examined.update(outcome.not_examined)

    @property
    def scope(self) -> Scope:
        """The runs that have examined something, and what any run has left out."""
        return Scope((Examined(self.runs - self.skipped_runs, "run"),), tuple(self.not_examined))

    @property
    def verdict(self) -> VerdictName:
        """Holds, violated or unknown."""
        return Conclusion(self.scope, is_violated=self.failure is not None).verdict


def run_seeds(fuzzer: Fuzzer, seeds: Iterable[int]) -> Totals:
    """Run one seed after the other, up to the first violation."""
    totals = Totals()
    for seed in seeds:
        choices = choices_from_seed(seed)
        try:
            outcome = fuzzer.run(choices)
        except Exception as error:
            error.add_note(f"in seed {seed} of the fuzzer {fuzzer.name}")
            raise
        totals.add(outcome)
        if outcome.violation is not None:
            totals.failure = FailingRun(seed, choices.record, outcome.violation, outcome)
            break
    return totals


def script_of(record: Record) -> dict[str, list[int]]:
    """The shortest script that repeats a run."""
    script: dict[str, list[int]] = {}
    for choice in record:
        script.setdefault(choice.what, []).append(choice.taken)
    for alternatives in script.values():
        while alternatives and alternatives[-1] == 0:
            alternatives.pop()
    return {label: alternatives for label, alternatives in script.items() if alternatives}


def choices_from_script(script: Script) -> Choices:
    """Choices that follow a script as far as it fits. They take only alternatives that a seed could take."""
    remaining = {label: iter(alternatives) for label, alternatives in script.items()}

    def choose(what: str, count: int, weights: Sequence[int] | None) -> int:
        wanted = next(remaining[what], 0) if what in remaining else 0
        taken = min(wanted, count - 1)
        if weights is not None and weights[taken] == 0:
            return next(alternative for alternative, weight in enumerate(weights) if weight)
        return taken

    return Choices(choose)
