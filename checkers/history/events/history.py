"""A recorded history in columns: what clients invoked, what was returned, and the micro-operations of each operation.

An event is one line of a recording: a process invokes an operation, or the operation completes. Every event has rows,
one for each micro-operation. A poll is a POLL row, followed by one RECORD row for each record that it returned. Names
(processes, functions, keys, errors) and values are stored as numbers, so that ten million events fit in 2 GiB and
checkers can work on whole columns. `History` converts the numbers back.

Source: the operations of Jepsen's histories (invoke, ok, fail, info).
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import Any

import numpy as np
from numpy.typing import NDArray

from logproof.checkers.results.scope import NotExamined

NIL = -(1 << 63)
"""Stands for a missing or null offset, value or time."""
NONE = -1
"""Stands for a missing code or event number."""
INTERNED = 1 << 61
"""Codes of values from this number on stand for entries of `History.values`. Smaller codes are the integers themselves.
"""

Json = None | bool | int | float | str | list[Any] | dict[str, Any]
WITHOUT_RESULT = "without_result"
"""The field of a poll that succeeded, and of which the recording does not say what it returned."""


class EventType(IntEnum):
    """What an event says about its operation: ok means it happened, fail that it did not, info that it may have."""

    INVOKE = 0
    OK = 1
    FAIL = 2
    INFO = 3


class Kind(IntEnum):
    """The kind of a row. The comments name the columns that it uses; the others are NONE or NIL."""

    SEND = 0  # key, value; offset once known
    POLL = 1  # nothing: its records follow as rows
    RECORD = 2  # key, offset (NIL if not known), value
    ASSIGN = 3  # key; one row for each
    SUBSCRIBE = 4  # key; one row for each
    COMMIT = 5  # key, offset: the position that a group commits, exclusive
    FETCH = 6  # key, offset: the committed position that was read; NIL on invoke, or if there is none
    READ = 7  # key (of a register; NONE if there is only one), value once known (NIL: empty)
    WRITE = 8  # key, value
    EXPECT = 9  # key, value: what a compare-and-set expects; its WRITE row follows
    GET = 10  # key, value once known
    PUT = 11  # key, value
    APPEND = 12  # key, value
    ACQUIRE = 13  # key (of a mutex)
    RELEASE = 14  # key
    ENQUEUE = 15  # key (of a queue), value
    DEQUEUE = 16  # key, value once known (NIL: it was empty)
    END = 17  # key, offset once known: the exclusive end that a client got (ListOffsets: the high watermark)
    OBSERVE = 18  # key, offset or value: something noted, not an operation; see `History.fields` of its event
    ADD = 19  # key (of a set or a counter), value: the element, or by how much
    DELETE = 20  # key (of a register or a store): it is empty from then on
    DRAIN = 21  # key (of a queue), value once known: the list of all that was taken until the queue was empty
    TRANSACT = 22  # value: an operation of a transaction on lists or registers, as Elle checks them


class Codes:
    """Numbers for names, in the order in which the names first occur."""

    def __init__(self) -> None:
        self.names: list[Json] = []
        self._codes: dict[object, int] = {}
        self._namesakes: dict[int, list[int]] = {}

    def code(self, name: Json) -> int:
        """The code of a name; a new one if the name is new."""
        hashable = name if type(name) in (int, str) else ("json", json.dumps(name, sort_keys=True))
        code = self._codes.get(hashable)
        if code is None:
            code = len(self.names)
            self._codes[hashable] = code
            self.names.append(name)
        return code

    def rename(self, code: int, name: int | str) -> None:
        """Give a code a new name, which must not have a code yet."""
        del self._codes[self.names[code]]
        self.names[code] = name
        self._codes[name] = code

    def copy(self) -> Codes:
        """Codes that can grow without changing these."""
        copy = Codes()
        copy.names = list(self.names)
        copy._codes = dict(self._codes)
        copy._namesakes = dict(self._namesakes)
        return copy

    def add_namesake(self, name: Json) -> int:
        """A new code for a name that has one. `code` and `find` still return the first."""
        self._namesakes[self.find(name)] = [*self.namesakes(name), len(self.names)]
        self.names.append(name)
        return len(self.names) - 1

    def namesakes(self, name: Json) -> list[int]:
        """All codes of a name."""
        code = self.find(name)
        return self._namesakes.get(code, [] if code == NONE else [code])

    def find(self, name: Json) -> int:
        """The code of a name; NONE if the name never occurred."""
        return self._codes.get(name if type(name) in (int, str) else ("json", json.dumps(name, sort_keys=True)), NONE)

    def existing_codes(self, names: Iterable[int | str]) -> list[int]:
        """The codes of some names. Raises KeyError if a name has none. The names must not include bools or floats."""
        codes = self._codes
        return [codes[name] for name in names]


def encode_value(value: Json, values: Codes) -> int:
    """The code of a value; NIL for None."""
    if type(value) is int and -INTERNED < value < INTERNED:
        return value
    return NIL if value is None else INTERNED + values.code(value)


@dataclass(frozen=True, eq=False)
class History:
    """A recording. Columns from `index` to `rows` have an entry per event, those from `event` to `value` one per row.

    Events are numbered from 0 in the order of the recording, and other columns refer to them by this number. `index` is
    the number that the recording gave them.
    """

    source: str
    index: NDArray[np.int64]
    time: NDArray[np.int64]  # in nanoseconds since any point; NIL if not recorded
    process: NDArray[np.int32]  # codes
    type: NDArray[np.int8]  # EventType
    function: NDArray[np.int16]  # codes
    error: NDArray[np.int32]  # codes; NONE without one
    partner: NDArray[np.int32]  # of an invoke, its completion; of a completion, its invoke; NONE if there is none
    rows: NDArray[np.int64]  # event e has the rows from rows[e] to rows[e + 1], exclusive
    event: NDArray[np.int32]
    kind: NDArray[np.int8]  # Kind
    key: NDArray[np.int32]  # codes
    offset: NDArray[np.int64]
    value: NDArray[np.int64]
    processes: Codes
    functions: Codes
    keys: Codes
    errors: Codes
    values: Codes
    fields: Mapping[int, Mapping[str, Json]]
    """Further fields of events, such as a group, a generation or a producer id. Events without any are left out."""
    initial: Json = None
    """The initial value of registers, counters, sets and the keys of a store; None if they start empty."""
    notes: tuple[str, ...] = ()
    """What the reader of the file left out."""
    omissions: tuple[NotExamined, ...] = ()
    """What the reader of the file left out, in the form that the scope of a verdict lists."""
    deleted: Mapping[int, int] = field(default_factory=dict)
    """Key -> the event at which the deletion of its topic began; see `checkers.history.logs.restarts`."""
    payloads: NDArray[np.int64] | None = None
    """The column `value` as it was recorded, if it has the ids of messages now; see `logs.message_ids`."""
    is_numbered: bool = False
    """Whether `index` is from the recording. Otherwise it only counts the events."""
    without_results: frozenset[str] = frozenset()
    """The functions of which no successful completion has the field `value`, not even as null."""

    def __len__(self) -> int:
        return len(self.type)

    def decode_value(self, code: int) -> Json:
        """The value that a code stands for; None for NIL."""
        if code == NIL:
            return None
        return self.values.names[code - INTERNED] if code >= INTERNED else int(code)

    def decode_content(self, code: int) -> Json:
        """The content that a code stands for. NIL stands for the initial value."""
        return self.initial if code == NIL else self.decode_value(code)

    def decode_key(self, code: int) -> Json:
        """The key that a code stands for; None for NONE."""
        return None if code == NONE else self.keys.names[code]

    def encode_value(self, value: Json) -> int:
        """The code of a value; a new one if the value is new."""
        return encode_value(value, self.values)

    def with_nil_for_empty_text(self, codes: NDArray[np.int64]) -> NDArray[np.int64]:
        """Codes of values, with NIL in place of the empty text. In a store, that text stands for nothing."""
        entry = self.values.find("")
        if entry == NONE:  # INTERNED + NONE would be the code of an integer
            return codes
        return np.where(codes == INTERNED + entry, NIL, codes)

    def prefix_before(self, event: int) -> History:
        """The recording as it was just before an event. Operations that complete later are still open in it."""
        rows = int(self.rows[event])
        by_event = ("index", "time", "process", "type", "function", "error")
        by_row = ("event", "kind", "key", "offset", "value")
        return replace(
            self,
            **{name: getattr(self, name)[:event] for name in by_event},
            **{name: getattr(self, name)[:rows] for name in by_row},
            partner=np.where(self.partner[:event] < event, self.partner[:event], np.int32(NONE)),
            rows=self.rows[: event + 1],
            fields={number: fields for number, fields in self.fields.items() if number < event},
        )

    def function_name(self, event: int) -> str:
        return str(self.functions.names[self.function[event]])

    def rows_of(self, event: int) -> range:
        """The numbers of an event's rows."""
        return range(int(self.rows[event]), int(self.rows[event + 1]))

    def operations(self) -> Iterator[tuple[int, int]]:
        """The invoke and the completion of every operation, in the order of invocation.

        The completion of an open one is NONE.
        """
        for event in np.flatnonzero(self.type == EventType.INVOKE):
            yield int(event), int(self.partner[event])
