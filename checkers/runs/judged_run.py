"""A run of a simulated system, each step of which compiled specs judge: what all such systems have in common.

A run can be repeated from its plan, and drawn as a trace of the spec that refuses it. Some failures show only later: a
system that never converges, or a client that sees an anomaly. So after the events of a plan, the messages and timers
that are left can go on in a new world without faults.

Source: VOPR of TigerBeetle (safety first, then liveness).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final, NamedTuple

from logproof.checkers.refinement.spec_judge import SpecJudge, Wrong
from logproof.checkers.runs.coverage import Coverage, coverage_of_run
from logproof.checkers.simulation.choices import Choices, choices_from_seed
from logproof.checkers.simulation.world.faults import Faults, without_faults
from logproof.checkers.simulation.world.world import Inhabitants, World
from logproof.checkers.verdict import Trace
from logproof.model.events import Effect, Event, Message, Shell, TimedEvent
from logproof.specs.language.instance import Instance

EVENTS_PER_JUDGEMENT: Final = 200
NEWS_MIN: Final = 1000
"""While a run goes on, a spec is called only for so many numbers in its journal. The rest is judged in the end."""
IN_THE_END: Final = frozenset({"clients", "convergence", "time"})
"""The judges that look at a run when its faults have ended."""


@dataclass(frozen=True, slots=True)
class Plan:
    """A run: the description of the system, with its bugs, and its events in order."""

    settings: Any
    events: tuple[TimedEvent, ...]

    def __len__(self) -> int:
        return len(self.events)


@dataclass(frozen=True, slots=True)
class Result:
    """What came of a run."""

    plan: Plan
    steps: int
    """The steps of the specs that the system took."""
    wrong: Wrong | None
    excuse: str = ""
    """Why the system did not converge, if it had a reason."""
    coverage: Coverage = field(default_factory=Coverage)
    faults: Faults | None = None
    """What went wrong in the world of the run."""
    unjudged: tuple[str, ...] = ()
    """Why specs have not judged some parts of the system to the end."""


class SystemRefuses(Exception):
    """The system can't carry out an event, so the run can't go on. A judge must know why."""


class Finding(NamedTuple):
    """The first thing that is wrong: after how many events, what runs with the same bug share, and who explains it."""

    event: int
    bucket: tuple[object, ...]
    describe: Callable[[], Wrong]
    judge: SpecJudge | None = None


class JudgedRun(ABC):
    """A system whose steps specs judge. It is a shell, so a world can drive it."""

    healing_events_max: int = 3000
    """So many events without faults must be enough to converge."""
    shell: Shell
    effects: list[Effect]

    def __init__(self, settings: Any) -> None:
        """The subclass creates the system and its judges."""
        self.settings = settings
        self.events: list[TimedEvent] = []
        """The events that were possible."""
        self.judges: list[SpecJudge] = []
        self.broken: Wrong | None = None
        """The first rule that was broken, of those that no spec has."""
        self.refusal: ValueError | None = None
        """The error with which a log on a disk has refused what its broker did. An earlier step must be wrong."""
        self.faults: Faults | None = None

    @abstractmethod
    def users(self, choices: Choices) -> Inhabitants:
        """Those who use the system."""

    @abstractmethod
    def finish(self, world: World, missing: Collection[int] = ()) -> tuple[Wrong | None, str]:
        """End all faults, and let the system converge, first without some nodes. Returns a failure or an excuse."""

    def perform(self, event: Event, now: int = 0) -> bool:
        """Carry out an event. Returns False if it is impossible now. Raises SystemRefuses if a log refuses it."""
        try:
            is_possible = self.shell.perform(event, now)
        except ValueError as error:
            self.refusal = error
            self.events.append((event, now))
            raise SystemRefuses from error
        if is_possible:
            self.events.append((event, now))
        return is_possible

    def complain(self, problem: str) -> None:
        """Note that the current event breaks a rule."""
        self.broken = self.broken or Wrong("rule", len(self.events) + 1, "", problem)

    def judge(self, *, is_last: bool = True) -> Wrong | None:
        """The first thing since the last judgement that is wrong, explained."""
        found = self.find(is_last=is_last)
        return None if found is None else found.describe()

    def find(self, *, is_last: bool = True) -> Finding | None:
        """The first step since the last judgement that a spec does not allow, or a rule that is broken."""
        steps = {}
        for judge in self.judges if not is_last else ():
            if len(judge.states.journal) > judge.judged + NEWS_MIN and (step := judge.find_wrong_step(is_last=False)):
                steps[judge] = step
        for judge in self.judges if is_last or steps or self.broken or self.refusal else ():
            if judge not in steps and (step := judge.find_wrong_step(is_last=is_last)):
                steps[judge] = step
        found = [Finding(j.event_of(it), j.bucket_of(it), partial(j.describe, it), j) for j, it in steps.items()]
        if (broken := self.broken) is not None:
            found.append(Finding(broken.events, (broken.problem,), lambda: broken))
        if not found and self.refusal is not None:
            raise self.refusal
        return min(found, key=lambda finding: finding.event, default=None)

    def refusing_judge(self) -> SpecJudge:
        """The judge that refuses a step, or the first one if none does."""
        found = self.find()
        return (found and found.judge) or self.judges[0]

    def explain(self) -> tuple[Instance, Trace]:
        """The spec of the refusing judge, and the run as a trace of it."""
        judge = self.refusing_judge()
        return judge.oracle.instance, judge.trace()

    def result(self, wrong: Wrong | None, excuse: str = "") -> Result:
        """What came of the run. The plan of a wrong run ends with the event that is wrong."""
        plan = Plan(self.settings, tuple(self.events if wrong is None else self.events[: wrong.events]))
        steps, unjudged = sum(j.judgement.steps for j in self.judges), (j.states.stopped for j in self.judges)
        coverage = coverage_of_run(self.judges, self.events)
        return Result(plan, steps, wrong, excuse, coverage, self.faults, tuple(sorted(set(unjudged) - {""})))

    def repeat(self, events: Iterable[TimedEvent]) -> None:
        """Perform events without a world. They need not be possible."""
        with suppress(SystemRefuses):
            for event, now in events:
                self.perform(event, now)

    def resume(self, events: Iterable[TimedEvent]) -> World:
        """Perform the events that are possible. Returns a world without faults, in which the rest can happen."""
        left: dict[Event, Effect] = {}
        for event, now in (*events, (None, 0)):
            for effect in self.effects:
                left[effect.delivery if isinstance(effect, Message) else effect.event] = effect
            self.effects.clear()
            with suppress(SystemRefuses):
                if event is not None and self.refusal is None and self.perform(event, now):
                    left.pop(event, None)
        choices = choices_from_seed(0)
        world = World(self, self.users(choices), without_faults(), choices)
        world.now = max((now for _, now in self.events), default=0)
        self.effects += left.values()
        world.schedule_effects()
        return world


def live(run: JudgedRun, world: World, events: int, is_over: Callable[[], bool] = lambda: False) -> Wrong | None:
    """Let a system live through so many events, or until something is reached. It ends at a wrong step."""
    end = len(run.events) + events
    while len(run.events) < end and not is_over():
        with suppress(SystemRefuses):
            world.run(len(world.plan) + min(EVENTS_PER_JUDGEMENT, end - len(run.events)))
        if (wrong := run.judge(is_last=False)) is not None:
            return wrong
    return None
