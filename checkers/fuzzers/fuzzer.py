"""A fuzzer makes a run from choices, and reports what that run has examined, reached and violated.

Source: the table of fuzzers in TigerBeetle.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from logproof.checkers.environment.choices import Choices
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.violation import Property, Violation

if TYPE_CHECKING:
    from logproof.checkers.simulator.reproduce import Failure


@dataclass(frozen=True, slots=True)
class Outcome:
    """What came of one run."""

    violation: Violation | None = None
    examined: Mapping[Property, int] = field(default_factory=dict)
    """How often each property had something to examine. Runs that examine nothing give no verdict."""
    reached: frozenset[str] = frozenset()
    """The goals that it has reached, such as rare states."""
    not_examined: tuple[NotExamined, ...] = ()
    size: int = 0
    """What shrinking makes small before all else, such as the number of steps or of faults."""
    story: Callable[[], Sequence[str]] = tuple
    """Gives the lines that lead to the violation. It is called only for the run that is reported."""
    goals: frozenset[str] = frozenset()
    """What runs of this kind must reach between them."""
    failure: Failure | None = None
    """The events of a failing run of the reference cluster. They shrink further than its choices do."""
    repeat: Callable[[Callable[[], None]], None] | None = None
    """Performs a failing run again, and calls its argument before the last step. That is where a debugger stops."""

    def with_goals(self, goals: Iterable[str], reached: Iterable[str]) -> Outcome:
        """A copy with more goals. A run that has examined nothing reaches none."""
        return replace(
            self, goals=self.goals.union(goals), reached=self.reached.union(reached if self.examined else ())
        )


@dataclass(frozen=True, slots=True)
class Fuzzer:
    """Runs of one kind."""

    name: str
    run: Callable[[Choices], Outcome]
    """Performs one run, which depends only on its choices. It must end even if each takes its first alternative."""
    options: Mapping[str, object] = field(default_factory=dict)
    """The JSON values needed besides the name to build this fuzzer again. A saved run stores them."""
