"""What the commands print about runs of a simulated system: how much was judged, and what is wrong."""

from __future__ import annotations

import json
from argparse import Namespace
from collections import Counter
from collections.abc import Iterator, Sequence

from logproof.checkers.quantity import quantity
from logproof.checkers.runs.judged_run import Result
from logproof.checkers.runs.judges.convergence import IDLE
from logproof.checkers.runs.saved.saved_events import event_as_json
from logproof.checkers.runs.shrinking import repeat
from logproof.checkers.verdict import UserError, Violated
from logproof.model.events import TimedEvent
from logproof.reports.counterexample import draw, terminal_look


def totals(results: Sequence[Result], system: str, judges: str, seconds: float) -> Iterator[str]:
    """How much was run and judged, in two lines."""
    events, steps = sum(len(result.plan) for result in results), sum(result.steps for result in results)
    counts = f"{quantity(events, 'event')}, {quantity(steps, 'step')} of the spec"
    yield f"{quantity(len(results), 'run')} of {system}, {counts}"
    yield f"{seconds:.2f} s, {events / max(seconds, 1e-9):,.0f} events/s, judged by {judges}"


def so_far(arguments: Namespace, results: Sequence[Result], seconds: float) -> str:
    """What is known when Ctrl-C ends the command."""
    if arguments.json:
        events, steps = sum(len(result.plan) for result in results), sum(result.steps for result in results)
        return json.dumps({"verdict": "unknown", "runs": len(results), "events": events, "steps": steps})
    wrong = sum(result.wrong is not None for result in results)
    done = f"{quantity(len(results), 'run')} of {arguments.seeds:,} in {seconds:.0f} s, from seed {arguments.seed} on"
    return f"interrupted: {done}; {wrong or 'none'} of them went wrong"


def refuse_idle(arguments: Namespace, results: Sequence[Result]) -> None:
    """Raise UserError if nothing has happened that a spec could judge. Such runs say nothing."""
    if not any(result.wrong or (result.steps and result.excuse != IDLE) for result in results):
        raise UserError(f"--events {arguments.events}: too few, since {IDLE}; try 1000")


def excuses(results: Sequence[Result]) -> Iterator[str]:
    """Why some runs could not converge, or were not judged by specs to their end."""
    for excuse, count in Counter(result.excuse for result in results if result.excuse).items():
        yield f"{quantity(count, 'run')} could not converge: {excuse}"
    for reason, count in Counter(reason for result in results for reason in result.unjudged).items():
        yield f"in {quantity(count, 'run')}, a part was not judged by its spec from here on: {reason}"


def enough(events: Sequence[TimedEvent]) -> str:
    """The events that suffice for a failure."""
    verb = "suffices" if len(events) == 1 else "suffice"
    return f"{quantity(len(events), 'event')} {verb}: {'; '.join(map(describe, events))}"


def explain(small: Result, *, full: bool) -> Iterator[str]:
    """The events of a shrunk run, and a drawing of it as a trace of the spec that judges it."""
    wrong = small.wrong
    assert wrong is not None
    yield enough(small.plan.events)
    if wrong.step:
        instance, trace = repeat(small.plan).explain()
        yield ""
        yield draw(instance, Violated(wrong.step, trace, wrong.problem), terminal_look(full=full))


def describe(event: TimedEvent) -> str:
    """An event as people read it."""
    return str(event[0])


def as_json(arguments: Namespace, results: Sequence[Result], small: Result | None) -> dict[str, object]:
    """The object that --json prints."""
    last = results[-1]
    wrong = last.wrong
    return {
        "verdict": "violated" if wrong else "holds",
        "seeds": [arguments.seed, arguments.seed + len(results) - 1],
        "events": sum(len(result.plan) for result in results),
        "steps": sum(result.steps for result in results),
        "mutant": arguments.mutant,
        "judge": wrong.judge if wrong else None,
        "step": wrong.step if wrong else None,
        "problem": wrong.problem if wrong else None,
        "event": wrong.events if wrong else None,
        "shrunk": [event_as_json(*event) for event in small.plan.events] if small else None,
        "not_judged_to_the_end": sum(bool(result.unjudged) for result in results),
        "not_converged": sum(bool(result.excuse) for result in results),
    }
