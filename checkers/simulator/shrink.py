"""Finds a few events that suffice for a failure.

The events that matter lie far apart. So first all events of a client or of a kind are left out at once. Then stretches
of events are made to settle, so that the deliveries that follow from them need no events of their own. Delta debugging
leaves out what else is not needed. A single controller and logs in memory are tried, too.

Source: Zeller and Hildebrandt, Simplifying and isolating failure-inducing input (2002).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from itertools import combinations
from typing import Final

from msgspec import structs

from logproof.checkers.results.violation import Violation
from logproof.checkers.simulator.checks.brokers_alone import BROKER_CHECKS
from logproof.checkers.simulator.options import SHRINK_BUDGET
from logproof.checkers.simulator.plan import Plan, Settles, Step
from logproof.checkers.simulator.reproduce import HEALING_EVENTS, Failure, Search, Stage, checks_for
from logproof.checkers.simulator.scenario import Checks
from logproof.model.client.events import ClientEvent
from logproof.model.cluster.events import CheckSessions, ReadMetadata
from logproof.model.deployment import System
from logproof.model.events import CLIENT, CONTROLLER
from logproof.model.outside_events import OutsideRequest
from logproof.model.quorum.events import QuorumEvent

FEW_STEPS: Final = 25
"""A plan of this many steps is read easily, so none of them is made to settle."""
COSTS: Final = {Stage.AT_AN_EVENT: 50, Stage.IN_HISTORIES: 400, Stage.AFTER_HEALING: HEALING_EVENTS // 2}
"""What an attempt takes from the budget besides the events of its plan."""

Progress = Callable[[int, float], None]
"""A callback that gets how many steps are left, and which share of the budget is used."""


def shrink(
    plan: Plan, violation: Violation, budget: int = SHRINK_BUDGET, progress: Progress | None = None, checks: Checks = ()
) -> Failure | None:
    """The failure with few steps; None if the plan alone does not show it. About `budget` events are performed."""
    search = Search(violation.property, violation.missing, checks=checks or checks_for(violation.check))
    if checks == BROKER_CHECKS:  # the clients of such a run need not converge
        search = replace(search, stages=(Stage.AT_AN_EVENT,))
    if (failure := search.reproduce(plan)) is None:
        return None
    fast = replace(search, stages=(failure.stage,), healing_events=HEALING_EVENTS)
    single_checks = [(check,) for check in search.checks]
    candidates = (replace(fast, checks=checks) for checks in (*single_checks, search.checks))
    fastest = next((candidate for candidate in candidates if candidate.reproduce(failure.plan)), None)
    if fastest is None:
        return failure
    shrinker = Shrinker(failure.plan, fastest, budget, progress)
    shrinker.run()
    # Take the shortest plan that also fails with all checks and the full time to heal.
    return next(filter(None, map(search.reproduce, reversed(shrinker.plans))))


class Shrinker:
    """The shortest failing plan so far, and the ways to find a shorter one."""

    def __init__(self, plan: Plan, search: Search, budget: int, progress: Progress | None) -> None:
        self.plan = plan
        self.search = search
        self.budget = budget
        self.progress = progress
        self.plans = [plan]
        """The best plan after each round. With more time to heal, the last ones may turn out not to fail."""
        self.used = 0
        self.events = len(plan)
        """About how many events an attempt performs."""

    def run(self) -> None:
        """Shrink until nothing helps, or the budget is used."""
        self.cut_end()
        while self.used < self.budget:
            before = len(self.plan)
            for simpler in simpler_systems(self.plan):
                self.attempt(simpler, is_simpler=True)
            self.leave_out_kinds()
            for level in (Settles.CLUSTER, Settles.EVERYTHING):
                self.in_stretches(leave_out, smallest=max(len(self.plan) // 16, 1))
                if len(self.plan) > FEW_STEPS:
                    self.in_stretches(partial(settle, level=level), smallest=max(len(self.plan) // 64, 1))
                    self.leave_out_kinds()
            self.in_stretches(leave_out, smallest=max(len(self.plan) // 200, 1))
            for merged in merge_reads(self.plan):
                if self.attempt(merged):
                    break
            self.plans.append(self.plan)
            if len(self.plan) == before:
                return

    def attempt(self, plan: Plan, *, is_simpler: bool = False) -> bool:
        """Go on with a plan if it still fails, and is shorter or otherwise simpler."""
        if self.used >= self.budget or plan == self.plan:
            return False
        self.used += self.events + COSTS[self.search.stages[0]]
        try:
            reproduced = self.search.reproduce(plan)
        except (AssertionError, LookupError):  # a system with a bug may crash in other plans, which is another failure
            reproduced = None
        is_better = reproduced is not None and (is_simpler or len(reproduced.plan) < len(self.plan))
        if reproduced is not None and is_better:
            self.plan = reproduced.plan
            self.events = min(len(reproduced.simulation.events), 10 * len(reproduced.plan))
        if self.progress is not None:
            self.progress(len(self.plan), min(self.used / self.budget, 1))
        return is_better

    def attempt_steps(self, steps: Iterator[Step] | tuple[Step, ...]) -> bool:
        """Go on with other steps of the same system, if they still fail and are simpler."""
        return self.attempt(replace(self.plan, steps=tuple(steps)))

    def cut_end(self) -> None:
        """Find a beginning of the plan that is enough. One that fails at an event ends there already."""
        steps = self.plan.steps
        if self.search.stages[0] is not Stage.AT_AN_EVENT:
            for sixteenths in range(16):
                if self.attempt_steps(steps[: len(steps) * sixteenths // 16]):
                    break

    def leave_out_kinds(self) -> None:
        """Leave out all steps of a client, of a partition, or of a kind."""
        for key in (
            client_of,
            partition_of,
            kind_of,
            lambda step: (client_of(step), partition_of(step), kind_of(step)),
        ):
            for value, count in Counter(map(key, self.plan.steps)).most_common():
                if value is not None and count > max(len(self.plan) // 200, 1):
                    self.attempt_steps(step for step in self.plan.steps if key(step) != value)

    def in_stretches(self, change: Callable[[tuple[Step, ...]], tuple[Step, ...]], smallest: int) -> None:
        """Change shorter and shorter stretches of the plan, from its end to its beginning."""
        size = len(self.plan)
        while size >= smallest:
            end = len(self.plan)
            while end > 0:
                steps = self.plan.steps
                start = max(end - size, 0)
                self.attempt_steps(steps[:start] + change(steps[start:end]) + steps[end:])
                end = min(start, len(self.plan))
            size = min(size, len(self.plan)) // 2


def leave_out(_steps: tuple[Step, ...]) -> tuple[Step, ...]:
    """None of some steps."""
    return ()


def settle(steps: tuple[Step, ...], level: Settles) -> tuple[Step, ...]:
    """Let each step settle. The deliveries that this replaces become impossible, and drop out."""
    return tuple(step if step.settles >= level else step._replace(settles=level) for step in steps)


def client_of(step: Step) -> int | None:
    """The client at which a step happens, if any."""
    return step.event.client if isinstance(step.event, ClientEvent) and step.event.client >= CLIENT else None


def partition_of(step: Step) -> int | None:
    """The partition that a step is about, if any."""
    return getattr(step.event, "partition", None)


def kind_of(step: Step) -> object:
    """The API of a request, and otherwise the type of the event."""
    if isinstance(step.event, OutsideRequest):
        return step.event.kind
    return step.api or type(step.event)


def simpler_systems(plan: Plan) -> Iterator[Plan]:
    """Variants of a plan with logs in memory, or with a single controller in place of a quorum."""
    system = plan.system
    if not isinstance(system, System):
        return
    if system.cluster.quorum is not None:
        steps = list[Step]()
        for step in plan.steps:
            if isinstance(step.event, QuorumEvent):
                continue
            changes = {"controller": CONTROLLER} if hasattr(step.event, "controller") else {}
            event = CheckSessions(CONTROLLER, epoch=0) if isinstance(step.event, CheckSessions) else step.event
            steps.append(step._replace(event=structs.replace(event, **changes)))
        yield Plan(replace(system, cluster=replace(system.cluster, quorum=None)), tuple(steps))
    if system.cluster.disk is not None:
        yield replace(plan, system=replace(system, cluster=replace(system.cluster, disk=None)))


def merge_reads(plan: Plan) -> Iterator[Plan]:
    """All ways to merge two reads of metadata by one broker, at the earlier or the later place of a short plan."""
    reads = [(place, step.event) for place, step in enumerate(plan.steps) if isinstance(step.event, ReadMetadata)]
    if len(plan) >= 4 * FEW_STEPS:
        return
    for (first, one), (second, other) in combinations(reads, 2):
        if one.broker != other.broker:
            continue
        for kept, left_out in (first, second), (second, first):
            merged = list(plan.steps)
            merged[kept] = merged[kept]._replace(event=ReadMetadata(one.broker, one.count + other.count))
            del merged[left_out]
            yield replace(plan, steps=tuple(merged))
