"""Builds a history, one event at a time or many at once."""

import json
import struct
from array import array
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NoReturn

import numpy as np
from numpy.typing import NDArray

from logproof.checkers.history.events.history import NIL, NONE, Codes, EventType, History, Json, Kind, encode_value
from logproof.checkers.results.verdict import UserError

EVENTS_MAX = (1 << 31) - 1
FUNCTIONS_MAX = (1 << 15) - 1
OF_LISTENERS = ("assigned", "revoked", "seek", "processed", "pause", "resume")
"""A rebalance listener runs within a poll, so these events may come while their process has another one open."""
WITH_CALLBACKS = ("poll", "txn", "close", "subscribe", "unsubscribe")
"""The calls of a consumer within which its listener and the callbacks of its commits run."""
IN_CALLBACKS = ("commit", "fetch", "end_offset", "assign", "seek", "pause", "resume")
"""The operations that may begin and end within those calls."""


@dataclass
class HistoryBuilder:
    """Builds a history event by event. `where` returns the current place in the input, for error messages.

    Call `begin_event` for each event, then `add_row` for each of its micro-operations, and finally `build` once.
    """

    source: str
    where: Callable[[], str] = lambda: "event"
    processes: Codes = field(default_factory=Codes)
    functions: Codes = field(default_factory=Codes)
    keys: Codes = field(default_factory=Codes)
    errors: Codes = field(default_factory=Codes)
    values: Codes = field(default_factory=Codes)
    fields: dict[int, Mapping[str, Json]] = field(default_factory=dict)
    is_numbered: bool = False
    has_results: dict[str, bool] = field(default_factory=dict)
    """For a function, whether any successful completion so far has the field `value`."""

    def __post_init__(self) -> None:
        self.events = {name: array(code) for name, code in EVENT_COLUMNS}
        self.rows = {name: array(code) for name, code in ROW_COLUMNS}
        """The columns of all events and rows so far."""
        self._open_invokes: dict[int, int] = {}
        self._overlapping_invokes: dict[tuple[int, int], int] = {}
        """By process and function, the open operations that overlap a call with callbacks."""
        self._crashes: dict[int, int] = {}
        """By process, the last `crash` that came while it had an open operation."""
        self._count = 0
        self._event_appenders = tuple(self.events[name].append for name, _ in EVENT_COLUMNS)
        self._row_appenders = tuple(self.rows[name].append for name, _ in ROW_COLUMNS)

    def __len__(self) -> int:
        return self._count

    def begin_event(self, type: EventType, process: Json, function: str, *, index: int, time: int = NIL) -> None:  # noqa: A002
        """Begin an event.

        Raises UserError if the process already has an open operation, or if a completion names another function than
        its invoke.
        """
        number = self._count
        process_code = self.processes.code(process)
        function_code = self.functions.code(function)
        partner = NONE
        if number == EVENTS_MAX or function_code == FUNCTIONS_MAX:
            raise UserError(
                f"{self.where()}: more than {EVENTS_MAX:,} events or {FUNCTIONS_MAX:,} functions are not read"
            )
        if type == EventType.INVOKE:
            if process_code not in self._open_invokes and not self._overlapping_invokes:
                self._open_invokes[process_code] = number
            else:
                self._open_beside_others(process, function, index)
        else:
            partner = self._take_invoke(process_code, function_code)
            if partner != NONE:
                if self.events["function"][partner] != function_code:
                    self._refuse_completion(process, function, partner)
                self.events["partner"][partner] = number
        add_index, add_time, add_process, add_type, add_function, add_error, add_partner, add_rows = (
            self._event_appenders
        )
        add_index(index)
        add_time(time)
        add_process(process_code)
        add_type(type)
        add_function(function_code)
        add_error(NONE)
        add_partner(partner)
        add_rows(len(self.rows["key"]))
        self._count = number + 1

    def _function_of(self, event: int) -> Json:
        return self.functions.names[self.events["function"][event]]

    def _open_beside_others(self, process: Json, function: str, index: int) -> None:
        """Open an operation of a callback, or a call during which the answer to an asynchronous commit may come."""
        process_code = self.processes.find(process)
        label = process_code, self.functions.find(function)
        if function == "crash":
            self._crashes[process_code] = self._count
        self._abandon_crashed(process_code)
        if label in self._overlapping_invokes:
            self._refuse_second_invoke(process, function, index, self._overlapping_invokes[label])
        earlier = self._open_invokes.get(process_code)
        if earlier is None:
            self._open_invokes[process_code] = self._count
        elif function in IN_CALLBACKS and self._function_of(earlier) in WITH_CALLBACKS:
            self._overlapping_invokes[label] = self._count
        elif function in WITH_CALLBACKS and self._function_of(earlier) == "commit":
            self._overlapping_invokes[process_code, self.events["function"][earlier]] = earlier
            self._open_invokes[process_code] = self._count
        else:
            self._refuse_second_invoke(process, function, index, earlier)

    def _take_invoke(self, process_code: int, function_code: int) -> int:
        """The open invoke that a completion ends, or NONE if the completion is an event of its own."""
        if self._overlapping_invokes and (process_code, function_code) in self._overlapping_invokes:
            return self._overlapping_invokes.pop((process_code, function_code))
        invoke = self._open_invokes.get(process_code)
        if invoke is None and not self._overlapping_invokes:
            return NONE
        if invoke is None or self.events["function"][invoke] != function_code:
            function = self.functions.names[function_code]
            if function == "crash":
                self._crashes[process_code] = self._count
            if invoke is None or invoke < self._crashes.get(process_code, NONE) or function in OF_LISTENERS:
                return NONE
            if function == "commit" and self._function_of(invoke) in WITH_CALLBACKS:
                return NONE
        return self._open_invokes.pop(process_code)

    def _abandon_crashed(self, process_code: int) -> None:
        """Let a process begin anew after a crash. The operations that it had open keep their unknown outcome."""
        if process_code not in self._crashes:
            return
        crash = self._crashes.pop(process_code)
        if self._open_invokes.get(process_code, crash) < crash:
            del self._open_invokes[process_code]
        for label, invoke in [*self._overlapping_invokes.items()]:
            if label[0] == process_code and invoke < crash:
                del self._overlapping_invokes[label]

    def _refuse_second_invoke(self, process: Json, function: str, index: int, earlier: int) -> NoReturn:
        before = self.events["index"][earlier]
        advice = "; give each send in flight a process, and all the same producer_name" if function == "send" else ""
        raise UserError(
            f"{self.where()}: process = {json.dumps(process)}: invokes {json.dumps(function)} at index {index}, but "
            f"its operation invoked at index {before} is still open; a process has one operation at a time{advice}"
        )

    def _refuse_completion(self, process: Json, function: str, partner: int) -> NoReturn:
        name = self.functions.names[self.events["function"][partner]]
        raise UserError(
            f"{self.where()}: f = {json.dumps(function)}: process {json.dumps(process)} has {json.dumps(name)} open, "
            f"invoked at index {self.events['index'][partner]}; a completion has the f of its invoke"
        )

    def annotate(self, error: Json = None, fields: Mapping[str, Json] | None = None) -> None:
        """Add the error and further fields of the event that was begun last."""
        if error is not None:
            self.events["error"][-1] = self.errors.code(error)
        if fields:
            self.fields[self._count - 1] = fields

    def add_row(self, kind: Kind, key: int = NONE, offset: int = NIL, value: int = NIL) -> None:
        """Add a micro-operation to the event that was begun last. `key` and `value` are codes."""
        add_event, add_kind, add_key, add_offset, add_value = self._row_appenders
        add_event(self._count - 1)
        add_kind(kind)
        add_key(key)
        add_offset(offset)
        add_value(value)

    def pair_completions(self, columns: EventColumns) -> CompletionPairs | None:
        """Match the completions among new events with their invokes. None if an event would be refused.

        Then `begin_event`, called for one event after the other, raises the error, or accepts nested calls.
        """
        if self._count + len(columns.type) > EVENTS_MAX or self._overlapping_invokes:
            return None
        functions = self.events["function"]
        invoked = {*columns.function[columns.type == EventType.INVOKE].tolist()}
        invoked.update(functions[invoke] for invoke in self._open_invokes.values())
        of_listeners = [code for code in map(self.functions.find, OF_LISTENERS) if code not in invoked]
        is_alone = np.isin(columns.function, of_listeners)
        if is_alone.any():  # a process of their own keeps them out of the calls within which they come
            columns = replace(columns, process=np.where(is_alone, NONE, columns.process))
        return pair_completions(columns, self._count, self._open_invokes, functions)

    def rows_of(self, event: int) -> range:
        """The numbers of an event's rows, as far as they have been added."""
        starts = self.events["rows"]
        return range(starts[event], starts[event + 1] if event + 1 < self._count else len(self.rows["key"]))

    def extend(self, columns: EventColumns, rows: RowColumns, pairs: CompletionPairs) -> None:
        """Add many events at once, with the pairs that `pair_completions` has found for them.

        The codes are those of this builder. `columns.rows` has the number of rows of each event.
        """
        first = self._count
        count = len(columns.type)
        pairs.update_open_invokes(self._open_invokes)
        for invoke, completion in pairs.earlier:
            self.events["partner"][invoke] = completion
        ends = len(self.rows["key"]) + np.cumsum(columns.rows)
        event_columns = {
            "index": columns.index,
            "time": columns.time,
            "process": columns.process,
            "type": columns.type,
            "function": columns.function,
            "error": columns.error,
            "partner": pairs.partner,
            "rows": ends - columns.rows,
        }
        for name, column in event_columns.items():
            _extend(self.events[name], column)
        event = np.repeat(np.arange(first, first + count), columns.rows)
        row_columns = {"event": event, "kind": rows.kind, "key": rows.key, "offset": rows.offset, "value": rows.value}
        for name, column in row_columns.items():
            _extend(self.rows[name], column)
        self._count = first + count

    def encode_value(self, value: Json) -> int:
        """The code of a value; NIL for None."""
        return encode_value(value, self.values)

    def build(self) -> History:
        """The finished history. The builder can't be used afterwards."""
        self.events["rows"].append(len(self.rows["key"]))
        arrays: dict[str, Any] = {
            name: np.frombuffer(cells, cells.typecode) for name, cells in (self.events | self.rows).items()
        }
        return History(
            source=self.source,
            **arrays,
            processes=self.processes,
            functions=self.functions,
            keys=self.keys,
            errors=self.errors,
            values=self.values,
            fields=self.fields,
            is_numbered=self.is_numbered,
            without_results=frozenset(function for function, has_any in self.has_results.items() if not has_any),
        )


# The name of each column, with its type code for `array`.
EVENT_COLUMNS = (
    ("index", "q"),
    ("time", "q"),
    ("process", "i"),
    ("type", "b"),
    ("function", "h"),
    ("error", "i"),
    ("partner", "i"),
    ("rows", "q"),
)
ROW_COLUMNS = (("event", "i"), ("kind", "b"), ("key", "i"), ("offset", "q"), ("value", "q"))


def _extend(cells: array[int], column: NDArray[np.int64]) -> None:
    cells.frombytes(column.astype(cells.typecode).tobytes())


# -------------------------------------------------------------------------------------------------------------- columns
# New events as columns, and the matching of completions with their invokes.


@dataclass(frozen=True, slots=True)
class EventColumns:
    """Events for `HistoryBuilder.extend`. `rows` is the number of rows of each event."""

    index: NDArray[np.int64]
    time: NDArray[np.int64]
    process: NDArray[np.int64]
    type: NDArray[np.int64]
    function: NDArray[np.int64]
    error: NDArray[np.int64]
    rows: NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class RowColumns:
    """Rows for `HistoryBuilder.extend`."""

    kind: NDArray[np.int64]
    key: NDArray[np.int64]
    offset: NDArray[np.int64]
    value: NDArray[np.int64]


def int_column(numbers: Sequence[int]) -> NDArray[np.int64]:
    """A column of integers. Raises OverflowError if a number needs more than 64 bits."""
    try:
        return np.frombuffer(bytearray(struct.pack(f"{len(numbers)}q", *numbers)), np.int64)  # faster than np.fromiter
    except struct.error as error:
        raise OverflowError from error


@dataclass(frozen=True, slots=True)
class CompletionPairs:
    """Which invoke each new completion belongs to, and which operations stay open."""

    partner: NDArray[np.int64]  # of each new event
    earlier: list[tuple[int, int]]
    """(invoke, completion) of the operations that were invoked before the new events."""
    processes: list[int]
    """The processes that have new events."""
    left_open: dict[int, int]
    """Process -> its open invoke after the new events."""

    def update_open_invokes(self, open_invokes: dict[int, int]) -> None:
        """Update the open operation of each process."""
        for process in self.processes:
            open_invokes.pop(process, None)
        open_invokes.update(self.left_open)


def pair_completions(
    columns: EventColumns, first: int, open_invokes: Mapping[int, int], functions: Sequence[int]
) -> CompletionPairs | None:
    """Match completions with invokes among new events, numbered from `first`. None if an event would be refused.

    `open_invokes` maps a process to its open invoke, and `functions` has the function of each earlier event.
    """
    order = np.argsort(columns.process, kind="stable")  # by process, and for each in the order of the recording
    process = columns.process[order]
    number = order + first
    invokes = columns.type[order] == EventType.INVOKE
    function = columns.function[order]
    is_first_of_process = np.append(True, process[1:] != process[:-1])
    process_codes = process[is_first_of_process].tolist()
    open_before = [open_invokes.get(code, NONE) for code in process_codes]

    # For each event, the invoke that its process has open just before it, or NONE.
    invoked = np.append(np.int64(NONE), np.where(invokes[:-1], number[:-1], NONE))
    invoked[is_first_of_process] = open_before
    invoked_function = np.append(np.int64(NONE), function[:-1])
    invoked_function[is_first_of_process] = [NONE if invoke == NONE else functions[invoke] for invoke in open_before]
    completes = ~invokes & (invoked != NONE)
    if np.any(invokes & (invoked != NONE)) or np.any(completes & (invoked_function != function)):
        return None

    # Each completion points to its invoke, and each new invoke back to its completion.
    partner = np.full(len(order), NONE)
    partner[order] = np.where(completes, invoked, NONE)
    completes_new = completes & (invoked >= first)
    completes_old = completes & (invoked < first)
    partner[invoked[completes_new] - first] = number[completes_new]
    stays_open = np.append(is_first_of_process[1:], True) & invokes
    return CompletionPairs(
        partner,
        earlier=list(_pairs(invoked[completes_old], number[completes_old])),
        processes=process_codes,
        left_open=dict(_pairs(process[stays_open], number[stays_open])),
    )


def _pairs(left: NDArray[np.int64], right: NDArray[np.int64]) -> Iterable[tuple[int, int]]:
    return zip(left.tolist(), right.tolist(), strict=True)
