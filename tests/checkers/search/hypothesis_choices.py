"""Lets Hypothesis make the choices of any subject, so that its shrinker, its database and its statistics apply.

    @given(runs_of(subject))
    def test(run):
        assert run.outcome.violation is None

Source: Hypothesis, strategies.composite().
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from functools import cache
from itertools import accumulate
from typing import Final

from hypothesis import strategies as st

from logproof.checkers.environment.choices import Choices
from logproof.checkers.environment.splitmix64 import SplitMix64
from logproof.checkers.search.report import report_failure
from logproof.checkers.search.seeds import FailingRun
from logproof.checkers.search.subject import Subject

DRAWS_MAX: Final = 400
"""Hypothesis discards an example with too many draws. So a seed, which it draws, makes the later choices of a run."""
SEEDS: Final = 1 << 32


@cache
def numbers_below(count: int) -> st.SearchStrategy[int]:
    return st.integers(0, count - 1)


class DrawnChoices:
    """A source of choices that asks Hypothesis. It shrinks towards the first alternative of each choice."""

    def __init__(self, draw: Callable[[st.SearchStrategy[int]], int]) -> None:
        self.draw = draw
        self.draws = 0
        self.later: SplitMix64 | None = None

    def __call__(self, what: str, count: int, weights: Sequence[int] | None) -> int:
        self.draws += 1
        if self.draws > DRAWS_MAX:
            if self.later is None:
                self.later = SplitMix64(self.draw(numbers_below(SEEDS)))
            return self.later(what, count, weights)
        if weights is None:
            return self.draw(numbers_below(count))
        ends = list(accumulate(weights))
        return bisect_right(ends, self.draw(numbers_below(ends[-1])))


def draw_choices(data: st.DataObject) -> Choices:
    """Choices that Hypothesis makes. Like a seed, it follows their weights."""
    return Choices(DrawnChoices(data.draw))


class DrawnRun:
    """A run whose choices Hypothesis has made. Hypothesis prints a failing one, which then tells its story."""

    def __init__(self, subject: Subject, choices: Choices) -> None:
        self.subject = subject
        self.outcome = subject.run(choices)
        violation = self.outcome.violation
        self.failure = None if violation is None else FailingRun(0, choices.record, violation, self.outcome)

    def __repr__(self) -> str:
        if self.failure is None:
            return f"a run of {self.subject.name} without a violation"
        return "\n".join(["", *report_failure(self.subject, self.failure, budget=0).lines()])


def runs_of(subject: Subject) -> st.SearchStrategy[DrawnRun]:
    """The strategy of the runs of a subject."""

    @st.composite
    def runs(draw: st.DrawFn) -> DrawnRun:
        return DrawnRun(subject, Choices(DrawnChoices(draw)))

    return runs()
