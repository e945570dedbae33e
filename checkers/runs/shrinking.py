"""Repeats runs, and finds a few events that suffice for a failure.

The events that matter lie far apart. So first all events of a node or of a kind are left out at once, and then delta
debugging leaves out what else is not needed. A single controller takes the place of a quorum if that is enough. If a
broker reads two changes of the metadata in two events, neither can be left out, although one event would do. So such
events are merged.

Source: Zeller and Hildebrandt, Simplifying and isolating failure-inducing input (2002).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from itertools import chain, combinations
from typing import Final

from msgspec import structs

from logproof.checkers.counterexample.delta_debugging import minimise
from logproof.checkers.refinement.spec_judge import Wrong
from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.judged_run import IN_THE_END, JudgedRun, Plan, Result
from logproof.checkers.runs.quorum import QuorumRun
from logproof.model.cluster.events import CheckSessions, ReadMetadata
from logproof.model.deployment import System
from logproof.model.events import CLIENT, CONTROLLER, TimedEvent
from logproof.model.quorum.events import QuorumEvent

BEGINNINGS: Final = 16
FEW: Final = 100
HEALING_EVENTS: Final = 3000
"""So many events without faults must be enough for a system of which little has happened."""
EFFORT: Final = 2_000_000
"""Shrinking ends when it has performed about so many events. Only then may some event not be needed."""

Test = Callable[[Plan], Plan | None]
"""Returns the possible events of a plan if they still fail, and None otherwise."""


def create(settings: object, *, has_specs: bool = True) -> JudgedRun:
    """The system that a plan is about, before its first event."""
    return ClusterRun(settings, has_specs=has_specs) if isinstance(settings, System) else QuorumRun(settings)  # type: ignore[arg-type]


def repeat(plan: Plan, *, has_specs: bool = True) -> JudgedRun:
    """Perform the events of a plan again. They need not be possible."""
    run = create(plan.settings, has_specs=has_specs)
    run.repeat(plan.events)
    return run


def judge_plan(plan: Plan) -> Result:
    """Perform the events of a plan, and judge each step."""
    run = repeat(plan)
    return run.result(run.judge())


def seen_at_once(plan: Plan) -> tuple[Plan, Wrong | None]:
    """The possible events of a plan, and the anomalies that somebody sees who then reads everything."""
    run = repeat(plan, has_specs=False)
    problem = run.anomalies() if isinstance(run, ClusterRun) else ""
    return replace(plan, events=tuple(run.events)), Wrong("clients", len(run.events), "", problem) if problem else None


def outcome_of(plan: Plan, missing: Collection[int] = ()) -> tuple[Plan, Wrong | None]:
    """The possible events of a plan, and what is wrong after them and a time without faults."""
    run = create(plan.settings, has_specs=False)
    run.healing_events_max = HEALING_EVENTS
    world = run.resume(plan.events)
    possible = replace(plan, events=tuple(run.events))
    return possible, None if run.refusal else run.finish(world, missing)[0]


def is_alike(wrong: Wrong, found: Wrong | None) -> bool:
    """Whether two runs most likely show the same bug: a judge still finds the first thing that it complained of."""
    return found is not None and wrong.problem.split(", ")[0] in found.problem.split(", ")


def shrink(failing: Result, effort: int = EFFORT) -> Result:
    """The same failure with as few events as can be found. It stays as it is if its events alone don't show it."""
    wrong = failing.wrong
    assert wrong is not None, "nothing is wrong with this run"
    if wrong.judge not in IN_THE_END:
        first = repeat(failing.plan).find()

        def fails(plan: Plan) -> Plan | None:
            run = repeat(plan)
            found = run.find()
            is_same = found is not None and first is not None and found.bucket == first.bucket
            return replace(plan, events=tuple(run.events[: found.event])) if found and is_same else None

        return failing if first is None else judge_plan(shrink_plan(failing.plan, limited(fails, effort, 50)))
    is_at_once = wrong.judge == "clients" and is_alike(wrong, seen_at_once(failing.plan)[1])

    def look(plan: Plan) -> tuple[Plan, Wrong | None]:
        return seen_at_once(plan) if is_at_once else outcome_of(plan, wrong.missing)

    def ends_badly(plan: Plan) -> Plan | None:
        possible, found = look(plan)
        return possible if is_alike(wrong, found) else None

    test = limited(ends_badly, effort, 200 if is_at_once else HEALING_EVENTS)
    cuts = (len(failing.plan) * k // BEGINNINGS for k in range(1, BEGINNINGS + 1))
    tried = (test(replace(failing.plan, events=failing.plan.events[:end])) for end in cuts)
    beginning = next((plan for plan in tried if plan is not None), None)
    if beginning is None:
        return failing
    plan = shrink_plan(beginning, test)
    return replace(failing, plan=plan, wrong=look(plan)[1])


def limited(test: Test, effort: int, extra: int) -> Test:
    """A test that finds nothing any more once it has taken so many events. Each plan costs `extra` more than it has."""

    def try_plan(plan: Plan) -> Plan | None:
        nonlocal effort
        effort -= len(plan) + extra
        return test(plan) if effort > 0 else None

    return try_plan


def shrink_plan(plan: Plan, test: Test) -> Plan:
    """A plan that fails in the same way, none of whose events can be left out."""
    plan = without_bystanders(plan, test)
    merged: Plan | None = plan
    while merged is not None:
        plan = minimise(merged, lambda it, start, end: test(replace(it, events=it.events[:start] + it.events[end:])))
        merged = next(
            (found for found in map(test, chain(without_quorum(plan), merge_two(plan))) if found is not None), None
        )
    return plan


def without_bystanders(plan: Plan, test: Test) -> Plan:
    """The same failure without the quorum, the clients, and most events of each kind."""

    def attempt(fewer: Plan) -> Plan:
        found = test(fewer)
        return plan if found is None else found

    for simpler in without_quorum(plan):
        plan = attempt(simpler)
    for client in sorted({event.actor for event, _ in plan.events if event.actor >= CLIENT}):
        plan = attempt(replace(plan, events=tuple(it for it in plan.events if it[0].actor != client)))
    for kind, _ in Counter(type(event) for event, _ in plan.events).most_common():
        plan = attempt(replace(plan, events=tuple(it for it in plan.events if type(it[0]) is not kind)))
    for size in (2, 4, 8) if len(plan) > FEW else ():
        for kind, count in Counter(type(event) for event, _ in plan.events).most_common():
            for part in range(size) if count > 4 * size else ():
                places = [place for place, (event, _) in enumerate(plan.events) if type(event) is kind]
                gone = set(places[len(places) * part // size : len(places) * (part + 1) // size])
                plan = attempt(replace(plan, events=tuple(it for n, it in enumerate(plan.events) if n not in gone)))
    return plan


def without_quorum(plan: Plan) -> Iterator[Plan]:
    """The same events of brokers and clients, with a single controller in place of a quorum, if there is one."""
    if not isinstance(plan.settings, System) or plan.settings.cluster.quorum is None:
        return
    events = list[TimedEvent]()
    for event, now in plan.events:
        if isinstance(event, CheckSessions):
            events.append((CheckSessions(CONTROLLER, 0), now))
        elif not isinstance(event, QuorumEvent):
            events.append(
                (structs.replace(event, controller=CONTROLLER) if hasattr(event, "controller") else event, now)
            )
    yield Plan(replace(plan.settings, cluster=replace(plan.settings.cluster, quorum=None)), tuple(events))


def merge_two(plan: Plan) -> Iterator[Plan]:
    """All ways to let a broker read at one time, the earlier or the later one, what it reads at two times."""
    reads = [(place, event) for place, (event, _) in enumerate(plan.events) if isinstance(event, ReadMetadata)]
    for (first, one), (second, other) in combinations(reads, 2):
        if one.broker == other.broker:
            for kept, left_out in ((first, second), (second, first)):
                merged = ReadMetadata(one.broker, one.count + other.count), plan.events[kept][1]
                yield replace(
                    plan, events=tuple(merged if k == kept else it for k, it in enumerate(plan.events) if k != left_out)
                )
