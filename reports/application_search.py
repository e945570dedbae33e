"""Tells what the search for faults has found out about an application: as lines, as JSON, and as a page."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from logproof.checkers.printable import printable, printable_lines
from logproof.checkers.quantity import quantity
from logproof.systems.applications.application import Breach
from logproof.systems.applications.faults import COMMITS
from logproof.systems.applications.search import REPEATS, Search
from logproof.systems.applications.trial import Outcome

SHOWN_MAX: Final = 3
EVENTS_SHOWN: Final = 16


def headline(search: Search) -> str:
    """The verdict in a sentence, without its name."""
    promises = " and ".join(search.task.promises)
    if search.violation is None or search.violation.breach is None:
        scenarios, messages_sent = quantity(search.ran.total(), "scenario"), len(search.task.messages)
        if search.verdict == "unknown" and not search.doubt:
            return "the requests that some kinds of faults wait for never came"
        return search.doubt or f"{promises} in {scenarios}, with {quantity(messages_sent, 'message')}"
    kind, messages = search.violation.breach
    names = [message.identity[:60] for message in messages]
    if kind == "reordered":
        return f"{names[1]} came out before {names[0]}, which has the same key, against the promise of order"
    listed = ", ".join(names[:SHOWN_MAX]) + (f" and {len(names) - SHOWN_MAX} more" if names[SHOWN_MAX:] else "")
    count = f"{len(names)} of {len(search.task.messages)} messages"
    if kind == "stuck":
        return f"the application is stuck, with {count} not done: {listed}"
    return f"{count} {'is' if len(names) == 1 else 'are'} {kind}, against {promises}: {listed}"


def cure_of(outcome: Outcome, breach: Breach) -> str:
    """What usually helps."""
    actions = {(fault.action, fault.at.api in COMMITS) for fault in outcome.happened}
    is_unsure = actions & {("lose answer", False), ("fail after", False)}
    if breach.kind == "stuck":
        return "after an error that the client does not retry, seek back to the committed offsets, or exit"
    if not actions:
        return "give each input exactly one output; if some are meant to have none, leave them out of the records"
    if breach.kind == "reordered":
        return "enable idempotence, and after a failed send, send nothing later of its key before it"
    if breach.kind == "repeated":
        atomic = "write outputs and offsets in one transaction; for at-most-once, wait for the commit before you write"
        return "enable idempotence, and leave retries to the producer" if is_unsure else atomic
    if actions & {("refuse", False), ("cut off leader", False)} or is_unsure:
        checks = "check the result of every send, and commit no offset beyond one that has failed"
        return f"use acks=all, {checks}" if ("cut off leader", False) in actions else checks
    return (
        "commit an offset only when its outputs are acknowledged with acks=all: flush first, and turn auto-commit off"
    )


def lines_of(search: Search) -> Iterator[str]:
    """For a terminal, or for the message of a test."""
    yield f"{search.verdict}: {printable(headline(search))}"
    found = search.violation
    if found is not None and found.breach is not None:
        yield from (f"  fault: {fault}" for fault in found.happened or ["none"])
        yield f"  it happened again in {search.repeats} of {REPEATS} runs"
        yield f"  the usual cure: {cure_of(found, found.breach)}\n"
        first = next((n for n, (_, text) in enumerate(found.events) if text.startswith("fault")), 0)
        first = max(min(first - EVENTS_SHOWN // 2, len(found.events) - EVENTS_SHOWN), 0)
        yield from (f"  {at:5.2f} s  {printable(text)}" for at, text in found.events[first : first + EVENTS_SHOWN])
    yield from (f"  {line}" for line in search.scope.lines())
    last = found if found and found.breach and found.breach.kind == "stuck" else None
    if last := last or (search.baseline if search.verdict == "unknown" and not search.planned else None):
        yield "\nIts last output:" if last.printed else "\nIt has printed nothing."
        yield from (f"  {line}" for line in printable_lines(last.printed).splitlines())


def as_json(search: Search) -> dict[str, Any]:
    """All of it."""
    result: dict[str, Any] = {
        "verdict": search.verdict,
        **search.scope.as_json(),
        "summary": headline(search),
        "promises": search.task.promises,
        "scenarios": {
            "planned": search.planned,
            "ran": dict(sorted(search.ran.items())),
            "unreached": search.unreached,
        },
        "violation": None,
        "output": (shown.printed if (shown := search.violation or search.baseline) else ""),
    }
    if (found := search.violation) is not None and found.breach is not None:
        result["violation"] = {
            "kind": found.breach.kind,
            "messages": [message.identity for message in found.breach.messages],
            "faults": [str(fault) for fault in found.happened],
            "repeats": [search.repeats, REPEATS],
            "cure": cure_of(found, found.breach),
            "events": [{"seconds": round(at, 3), "text": text} for at, text in found.events],
        }
    return result


def as_page(search: Search) -> str:
    """A page with all events of the violation, or else of the run without faults."""
    from logproof.reports.pages.page import render_page  # noqa: PLC0415 - few need pages

    shown = search.violation or search.baseline
    return render_page(
        "application.html",
        headline(search),
        **{name: value for name, value in as_json(search).items() if name in ("verdict", "violation", "output")},
        scope=search.scope,
        events=[(f"{at:.2f} s", text) for at, text in (shown.events if shown else ())],
    )
