"""What came of one run or of many: counts that add up, and the verdict that follows from them."""

from collections import Counter
from dataclasses import dataclass, field, fields
from typing import Final

from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import Conclusion, Examined, NotExamined, Scope
from logproof.checkers.results.truth import TrueIfHolds, true_if_holds
from logproof.checkers.results.verdict import VerdictName
from logproof.checkers.results.violation import Violation
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.statistics.coverage import Coverage

UNCHECKED_SHARE_MAX: Final = 0.5
"""The verdict is unknown if the specs have not followed more than this share of the events, or if more than this share
of the runs is idle or has an expected stall."""
IDLE: Final = "no broker has heard of a leader yet, or nothing was committed"
"""Why a run is too short to say anything."""


@dataclass(frozen=True, slots=True)
class Result(TrueIfHolds):
    """The sum of some runs.

    Its size does not grow with the number of runs. Of several violations, a sum has the first.
    """

    runs: int = 0
    events: int = 0
    steps: int = 0
    """The steps that specs have checked."""
    batches: int = 0
    """The batches that were committed."""
    watched: int = 0
    """The events during which a part of the system had a spec, summed over all parts."""
    followed: int = 0
    """The events of `watched` that the spec has followed."""
    followed_in_part: int = 0
    """The events of `followed` in which the spec of a group has checked only its coordinators."""
    idle_runs: int = 0
    stalled_runs: int = 0
    stopped_runs: int = 0
    stalls: Counter[str] = field(default_factory=Counter)
    """The injected faults because of which something was not checked at the end, with the number of runs."""
    stops: Counter[str] = field(default_factory=Counter)
    """Why a spec has stopped to follow, with the number of runs."""
    narrowings: Counter[str] = field(default_factory=Counter)
    """Why the spec of a group has gone on with only its coordinators, with the number of runs."""
    allowed_anomalies: Counter[str] = field(default_factory=Counter)
    """The losses, skips and duplicates that were no violation, each with its cause and with the number of runs."""
    gaps: Counter[NotExamined] = field(default_factory=Counter)
    coverage: Coverage = field(default_factory=Coverage)
    violation: Violation | None = None
    plan: Plan | None = None
    """The events up to the violation."""

    def __add__(self, other: Result) -> Result:
        first = self if self.violation else other
        counts = [field for field in fields(self) if field.name not in ("violation", "plan")]
        sums = {field.name: getattr(self, field.name) + getattr(other, field.name) for field in counts}
        return Result(**sums, violation=first.violation, plan=first.plan)

    @property
    def followed_share(self) -> float:
        """The share of the events that the specs have followed."""
        return self.followed / self.watched if self.watched else 1.0

    @property
    def scope(self) -> Scope:
        """What was examined, and what was not."""
        examined = (
            Examined(self.events, "event", f"of {quantity(self.runs, 'run')}"),
            Examined(self.steps, "step", "against the specs"),
            Examined(self.batches, "committed batch", plural="committed batches"),
        )
        # A rule says why something unexamined is acceptable. Without one, the verdict is unknown.
        is_enough = self.idle_runs + self.stalled_runs <= UNCHECKED_SHARE_MAX * self.runs
        rule = "the injected faults explain it" if is_enough else ""
        idle = [NotExamined(quantity(self.idle_runs, "run"), IDLE, rule)] if self.idle_runs else []
        stalls = [
            NotExamined(f"the end of {quantity(count, 'run')}, in part", reason, rule)
            for reason, count in self.stalls.items()
        ]
        return Scope(examined, (*self.gaps, *idle, *self._steps_not_followed(), *stalls))

    def _steps_not_followed(self) -> list[NotExamined]:
        """The steps after a spec has stopped, or has gone on with only the coordinators of its group."""
        followed = f"the specs have followed {self.followed_share:.0%} of the events, and the other checks all"
        stop_rule = followed if self.followed_share >= 1 - UNCHECKED_SHARE_MAX else ""
        stops = [
            NotExamined(f"later steps in {quantity(runs, 'run')}", reason, stop_rule)
            for reason, runs in self.stops.items()
        ]
        narrowing_rule = "the spec has checked each step of their coordinators, and the other checks what they did"
        narrowings = [
            NotExamined(f"later steps of a group's consumers in {quantity(runs, 'run')}", reason, narrowing_rule)
            for reason, runs in self.narrowings.items()
        ]
        return stops + narrowings

    @property
    @true_if_holds
    def verdict(self) -> VerdictName:
        """Holds, violated or unknown."""
        return Conclusion(self.scope, is_violated=self.violation is not None).verdict
