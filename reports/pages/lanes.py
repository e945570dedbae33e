"""Lanes for a page: a line per process, and a box from the invocation of each operation to its completion.

Columns are events in their order, not times. They are as wide as the labels need. A box has its details as a tooltip;
`assets/lanes.js` also shows them on a click or key. The template is `templates/lanes.html`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from logproof.checkers.history.history import NONE, EventType
from logproof.checkers.history.labels import format_name, format_value, label
from logproof.reports.history_clock import Clock, clock_of
from logproof.reports.timeline import Bar, Timeline, columns_of

SCRIPT = "lanes.js"
"""The script of a page with lanes."""
LABEL_MAX = 44
"""The largest number of characters for which a box is made wide enough."""


@dataclass(frozen=True, slots=True)
class Box:
    """An operation. `left` and `width` are percentages of the width of all lanes."""

    left: float
    width: float
    start: int
    label: str
    details: str
    kind: str


@dataclass(frozen=True, slots=True)
class Lanes:
    """What the template draws. `columns` is the width of the lanes in characters."""

    columns: int
    ruler: tuple[tuple[float, float, str], ...]
    """The place of each event, the room until the next one, both in percent, and its index."""
    lanes: tuple[tuple[str, tuple[Box, ...]], ...]
    core: str
    """What the highlighted operations have in common; empty if none is highlighted."""
    has_maybe: bool
    has_order: bool
    reasons: tuple[tuple[str, str, str], ...]
    """For each operation that has an explanation: where it is, its label, and the explanation."""

    def highlighted(self) -> list[Box]:
        """The highlighted operations in the order of their invocations. On paper, their details are listed."""
        boxes = [box for _, lane in self.lanes for box in lane if "core" in box.kind]
        return sorted(boxes, key=lambda box: box.start)


def lanes_of(timeline: Timeline, core: str = "these contradict each other") -> Lanes | None:
    """Lay out a timeline. `core` says what the highlighted operations have in common. None if it has no operations."""
    bars = [replace(bar, label=_shorten(bar.label)) for bar in timeline.bars()]
    if not bars:
        return None
    indexes = [str(timeline.history.index[event]) for event in timeline.instants()]
    columns, width = columns_of(bars, indexes)
    clock = clock_of(timeline.history)

    def box(bar: Bar) -> Box:
        left = columns[bar.start]
        right = width if bar.end is None else columns[bar.end] + 1
        kinds = ["core"] if bar.is_core else []
        if not bar.has_response:
            kinds.append("maybe")
        text = bar.label if bar.has_response else f"{bar.label} →"
        details = "\n".join(_details(timeline, clock, bar.invoke))
        return Box(_percent(left, width), _percent(right - left, width), bar.start, text, details, " ".join(kinds))

    return Lanes(
        columns=width,
        ruler=tuple(
            (_percent(column, width), _percent(end - column, width), index)
            for column, end, index in zip(columns, [*columns[1:], width], indexes, strict=True)
        ),
        lanes=tuple(
            (timeline.process(lane), tuple(box(bar) for bar in bars if bar.lane == lane))
            for lane in dict.fromkeys(bar.lane for bar in bars)
        ),
        core=core if any(bar.is_core for bar in bars) else "",
        has_maybe=any(not bar.has_response for bar in bars),
        has_order=bool(timeline.order),
        reasons=tuple(_reasons(timeline)),
    )


def _shorten(text: str) -> str:
    return text if len(text) <= LABEL_MAX else f"{text[: LABEL_MAX - 1]}…"


def _percent(part: int, whole: int) -> float:
    return round(100 * part / whole, 3)


def _details(timeline: Timeline, clock: Clock, invoke: int) -> Iterator[str]:
    """Yield the details of an operation, line by line."""
    history = timeline.history
    completion = int(history.partner[invoke])
    yield label(history, invoke)
    yield f"process {timeline.process(int(history.process[invoke]))}, {format_name(history.function_name(invoke))}"
    yield f"invoked at index {history.index[invoke]}{_format_time(clock, invoke)}"
    if completion == NONE:
        yield "no completion"
    else:
        outcome = EventType(history.type[completion]).name.lower()
        yield f"{outcome} at index {history.index[completion]}{_format_time(clock, completion)}"
        if history.error[completion] != NONE:
            yield f"error: {format_value(history.errors.names[history.error[completion]])}"
    if timeline.why.get(invoke):
        yield timeline.why[invoke]


def _format_time(clock: Clock, event: int) -> str:
    seconds = clock.seconds(event)
    return "" if seconds is None else f", at {seconds:,.4f} s"


def _reasons(timeline: Timeline) -> Iterator[tuple[str, str, str]]:
    """Yield the explanations, in the order of the history."""
    history = timeline.history
    for invoke, sentence in sorted(timeline.why.items()):
        if sentence:
            where = f"index {history.index[invoke]}, process {timeline.process(int(history.process[invoke]))}"
            yield where, label(history, invoke), sentence
