"""What the members of groups do in a history: they choose partitions, poll, seek, process, commit and fetch offsets.

`begin` and `end` are the events that invoke and complete an operation. Keys are codes of the history.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.events.event_fields import int_field, string_field
from logproof.checkers.history.events.grouping import Bools, Ints, is_group_start
from logproof.checkers.history.events.history import NIL, NONE, EventType, History, Kind
from logproof.checkers.history.events.outcomes import rows_at_outcomes
from logproof.checkers.history.logs.subscriptions import ASSIGNING, events_of, seek_rows

NOWHERE = -1
"""The offset of a group that has not committed any."""


class Consumer(NamedTuple):
    """A process in a group. It may have several member ids, one after the other."""

    process: int
    group: str | None


class Consumers:
    """The consumer of each event. An event without a group has the one that its process has named last, or first."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._events: dict[int, list[int]] = {}
        self._groups: dict[int, list[str]] = {}
        for event in sorted(history.fields):
            if isinstance(group := history.fields[event].get("group"), str):
                process = int(history.process[event])
                groups = self._groups.setdefault(process, [])
                if groups[-1:] != [group]:
                    groups.append(group)
                    self._events.setdefault(process, []).append(event)

    @property
    def in_groups(self) -> list[int]:
        """The processes that name a group."""
        return list(self._groups)

    def at(self, event: int) -> Consumer:
        process = int(self._history.process[event])
        if process not in self._groups:
            return Consumer(process, None)
        latest = bisect_right(self._events[process], event) - 1
        return Consumer(process, self._groups[process][max(latest, 0)])


class Choice(NamedTuple):
    """An `assign` or a `subscribe`, or an operation without keys that ends the reading, such as `close`."""

    begin: int
    function: str
    keys: frozenset[int]


class Delivery(NamedTuple):
    """The records of one key that an operation has received. `begin` is NONE if its invoke is not recorded."""

    consumer: Consumer
    key: int
    begin: int
    end: int
    offsets: Ints
    is_ok: bool


class Polls(NamedTuple):
    """The polls of a consumer. A transaction that did not succeed counts as one that has records of every key."""

    begins: list[int]
    ends: list[int]
    last_with_records: int
    last_unknown: int
    last_success: int


class Seek(NamedTuple):
    """A seek that may have taken effect. The key NONE means all keys, and the offset is None if it is not known."""

    end: int
    key: int
    offset: int | None


@dataclass(frozen=True, slots=True, eq=False)
class OffsetOperation:
    """A commit of one key that may have taken effect, or a fetch of its committed offset that succeeded.

    `group`, `member` and `generation` are the fields of its event. A commit with an unknown outcome may take effect at
    any later time. So it has no `end`, unless a message of its transaction was polled. A commit without an invoke
    is *reported*, as by a callback. In the model, its `begin` is the last event that must have preceded it.
    """

    consumer: Consumer
    group: str | None
    member: str | None
    generation: int | None
    key: int
    offset: int
    event: int
    begin: int
    end: int | None
    commits: bool
    is_ok: bool
    is_reported: bool


def choices(analysis: Analysis, consumers: Consumers) -> Iterator[tuple[Consumer, Choice]]:
    """Yield the choices that did not fail, in the order of their outcomes."""
    history = analysis.history
    may_have_happened = np.isin(analysis.outcome, (EventType.OK, EventType.INFO))
    for event in np.flatnonzero(events_of(history, *ASSIGNING) & may_have_happened).tolist():
        begin = begin_of(history, event)
        keys = frozenset(history.key[history.rows_of(begin)].tolist()) - {NONE}
        yield consumers.at(event), Choice(begin, history.function_name(event), keys)


def begin_of(history: History, outcome: int) -> int:
    """The invoke of an operation, or its only event."""
    partner = int(history.partner[outcome])
    return outcome if partner == NONE else partner


def deliveries(analysis: Analysis, consumers: Consumers, is_wanted: Bools) -> Iterator[Delivery]:
    """Yield the deliveries of some events, in the order of the history. Records without an offset are left out."""
    history = analysis.history
    is_outcome = analysis.outcome != EventType.INVOKE
    rows = np.flatnonzero((history.kind == Kind.RECORD) & (is_wanted & is_outcome)[history.event])
    first = np.flatnonzero(is_group_start(history.event[rows], history.key[rows]))
    offsets = history.offset[rows]
    bounds = [*first.tolist(), len(rows)]
    for row, low, high in zip(rows[first].tolist(), bounds, bounds[1:], strict=False):
        event = int(history.event[row])
        polled = offsets[low:high]
        yield Delivery(
            consumers.at(event),
            key=int(history.key[row]),
            begin=int(history.partner[event]),
            end=event,
            offsets=polled[polled != NIL],
            is_ok=bool(analysis.outcome[event] == EventType.OK),
        )


def polls(analysis: Analysis, consumers: Consumers, is_wanted: Bools) -> dict[Consumer, Polls]:
    """The polls among some events, by consumer."""
    history = analysis.history
    _, outcomes = rows_at_outcomes(history, [Kind.POLL])
    has_records = np.zeros(len(history), bool)
    has_records[history.event[history.kind == Kind.RECORD]] = True
    is_ok = analysis.outcome == EventType.OK
    is_unknown = events_of(history, "txn") & ~is_ok
    ends_of = dict[Consumer, list[int]]()
    for end in np.unique(outcomes[is_wanted[outcomes]]).tolist():
        ends_of.setdefault(consumers.at(end), []).append(end)
    result = {}
    for consumer, ends in ends_of.items():
        events = np.array(ends)
        last_events = (int(events[is_kind[events]].max(initial=NONE)) for is_kind in (has_records, is_unknown, is_ok))
        result[consumer] = Polls([begin_of(history, end) for end in ends], ends, *last_events)
    return result


def seeks(history: History, consumers: Consumers) -> Iterator[tuple[Consumer, Seek]]:
    rows, events = seek_rows(history)
    for row, event in zip(rows.tolist(), events.tolist(), strict=True):
        offset = int(history.offset[row])
        yield consumers.at(event), Seek(event, int(history.key[row]), None if offset < 0 else offset)


def offset_operations(analysis: Analysis, consumers: Consumers) -> Iterator[OffsetOperation]:
    """Yield the commits, and then the fetches."""
    history = analysis.history
    for kind in (Kind.COMMIT, Kind.FETCH):
        rows, owner = rows_at_outcomes(history, [kind])
        outcome = analysis.outcome[owner]
        may_have_happened = (outcome == EventType.OK) | ((outcome == EventType.INFO) & (kind == Kind.COMMIT))
        reader_of_event = first_readers(analysis) if kind == Kind.COMMIT and len(rows) else np.empty(0, np.int64)
        for row, event in zip(rows[may_have_happened].tolist(), owner[may_have_happened].tolist(), strict=True):
            begin = begin_of(history, event)
            is_ok = bool(analysis.outcome[event] == EventType.OK)
            offset = int(history.offset[row])
            end = event if is_ok else None
            if not is_ok and reader_of_event[event] != NONE:
                end = max(begin, int(reader_of_event[event]))
            yield OffsetOperation(
                consumers.at(event),
                group=string_field(history, event, "group"),
                member=string_field(history, event, "member"),
                generation=int_field(history, event, "generation"),
                key=int(history.key[row]),
                offset=NOWHERE if offset == NIL else offset,
                event=event,
                begin=begin,
                end=end,
                commits=kind == Kind.COMMIT,
                is_ok=is_ok,
                is_reported=kind == Kind.COMMIT and begin == event and history.type[event] != EventType.INVOKE,
            )


def first_readers(analysis: Analysis) -> Ints:
    """For each event, the first ok outcome that polled a message which the event sent, or NONE."""
    reader_of_event = np.full(len(analysis.history), NONE, np.int64)
    reader = analysis.reader_of[analysis.sends.message]
    rows = np.flatnonzero(reader != NONE)
    rows = rows[np.argsort(-reader[rows], kind="stable")]  # the earliest reader is assigned last, and so stays
    reader_of_event[analysis.sends.event[rows]] = reader[rows]
    return reader_of_event
