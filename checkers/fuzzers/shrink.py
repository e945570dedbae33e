"""Makes a failing run of any fuzzer simpler, by changing only its choices.

Source: MacIver and Donaldson, Test-Case Reduction via Test-Case Generation (2020).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection
from typing import Final, NamedTuple

from logproof.checkers.environment.choices import Record
from logproof.checkers.fuzzers.fuzzer import Fuzzer
from logproof.checkers.fuzzers.runner import FailingRun, choices_from_script, script_of

RUNS_MAX: Final = 500


def shrink(fuzzer: Fuzzer, failure: FailingRun, runs_max: int = RUNS_MAX) -> FailingRun:
    """The simplest run that violates the same property, among at most `runs_max` attempts."""
    shrinker = ChoiceShrinker(fuzzer, failure, runs_max)
    before = None
    while shrinker.best is not before:
        before = shrinker.best
        shrinker.reset_kinds()
        shrinker.change_spans()
        shrinker.lower_choices()
    return shrinker.best


class Complexity(NamedTuple):
    """Simpler runs sort first. Each number is at least 0, so shrinking ends."""

    size: int
    unusual_choices: int
    """How many choices take another alternative than the first."""
    choices: int
    sum_of_alternatives: int


def complexity(failure: FailingRun) -> Complexity:
    taken = [choice.taken for choice in failure.record]
    return Complexity(
        size=failure.outcome.size,
        unusual_choices=len(taken) - taken.count(0),
        choices=len(taken),
        sum_of_alternatives=sum(taken),
    )


class ChoiceShrinker:
    """The simplest failing run so far, and the ways to find a simpler one."""

    def __init__(self, fuzzer: Fuzzer, failure: FailingRun, runs_max: int) -> None:
        self.fuzzer = fuzzer
        self.best = failure
        self.runs_left = runs_max
        self.tried = {repr(script_of(failure.record))}

    def attempt(self, record: Record) -> bool:
        """Run other choices, and keep the run if it fails in the same way and is simpler."""
        script = script_of(record)
        if self.runs_left <= 0 or repr(script) in self.tried:
            return False
        self.runs_left -= 1
        self.tried.add(repr(script))
        choices = choices_from_script(script)
        outcome = self.fuzzer.run(choices)
        if outcome.violation is None or outcome.violation.property != self.best.violation.property:
            return False
        candidate = FailingRun(self.best.seed, choices.record, outcome.violation, outcome)
        if complexity(candidate) >= complexity(self.best):
            return False
        self.best = candidate
        return True

    def reset_kinds(self) -> None:
        """Take the first alternative in all choices of a kind, such as all latencies. The commonest come first."""
        kinds = Counter(choice.what for choice in self.best.record if choice.taken)
        for label, _ in kinds.most_common():
            self.attempt(tuple(choice for choice in self.best.record if choice.what != label))

    def change_spans(self) -> None:
        """Leave out, or else reset, shorter and shorter spans of the choices that are not at their simplest."""
        length = len(self.unusual_positions())
        while length > 0:
            self.change_each_span(leave_out, length)
            self.change_each_span(reset, length)
            length = min(length, len(self.unusual_positions())) // 2

    def change_each_span(self, change: Callable[[Record, Collection[int]], Record], length: int) -> None:
        """Go from the end to the start, so that a change does not move the spans that are still to come."""
        for start in reversed(range(0, len(self.unusual_positions()), length)):
            if self.runs_left <= 0:
                return
            span = self.unusual_positions()[start : start + length]
            if span:
                self.attempt(change(self.best.record, span))

    def lower_choices(self) -> None:
        """Search each choice for its lowest alternative that still fails, by bisection."""
        for position in self.unusual_positions():
            low = 1  # `change_spans` tries the alternative 0
            while self.runs_left > 0:
                record = self.best.record
                if position >= len(record) or low >= record[position].taken:
                    break
                middle = (low + record[position].taken) // 2
                lowered = record[position]._replace(taken=middle)
                if not self.attempt((*record[:position], lowered, *record[position + 1 :])):
                    low = middle + 1

    def unusual_positions(self) -> list[int]:
        """Where the best run takes another alternative than the first."""
        return [position for position, choice in enumerate(self.best.record) if choice.taken]


def leave_out(record: Record, span: Collection[int]) -> Record:
    """Remove a span, up to where its first kind of choice comes again. That removes whole rounds of a loop."""
    start = min(span)
    later = range(max(span) + 1, len(record))
    end = next((position for position in later if record[position].what == record[start].what), later.start)
    return record[:start] + record[end:]


def reset(record: Record, span: Collection[int]) -> Record:
    """Take the first alternative throughout a span."""
    choices = list(record)
    for position in span:
        choices[position] = choices[position]._replace(taken=0)
    return tuple(choices)
