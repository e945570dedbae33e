"""JSON Lines, logproof's own format of histories, with one event per line. This is its reference.

    {"index": 4, "time": 1200, "process": 0, "type": "invoke", "f": "send", "value": [["send", "orders-0", 17]]}
    {"index": 5, "time": 1900, "process": 0, "type": "ok", "f": "send", "value": [["send", "orders-0", [3, 17]]]}

An event has these fields. Those marked * are required; for the others, null means that the field is absent:

- `process`*: an integer or a string. A process has at most one open operation at a time.
- `type`*: `invoke`; then `ok` (it happened), `fail` (it did not) or `info` (it may or may not have). An invoke that is
  never completed is an open operation. A completion has its invoke's `f` and repeats what was asked, see
  `checkers.history.formats.events`; one without an invoke is an event of its own.
- `f`*: the function, which determines the form of `value`, see below.
- `index`: an integer from 0; by default the number of the event, from 0. It is only displayed: the lines give the
  order.
- `time`: an integer, in nanoseconds since any point. `error`: any value.
- All others are kept with the event. Checkers rely on `group`, `member`, `transactional_id` (strings), `generation`,
  `producer_id`, `producer_epoch`, `base_sequence`, `leader_epoch` (integers), `end` ("commit" or "abort": how a
  transaction was to end), `isolation` ("read_committed" or "read_uncommitted") and `rebalance_log` (a list of objects
  with `keys`).

A key names one topic-partition, register, queue or mutex. It is a string or an integer of at most 64 bits, and 3 and
"3" are different keys. The names in a JSON object are strings: there "3" is the key 3 if the history has that key. A
history that has both keys is refused. A value is any JSON value and keeps its type: "3", 3 and 3.0 are different
values, and so are true and 1. An offset is an integer from 0 to 2^63 - 1. Where an integer is due, as
an offset, a process, an index or a generation is, 12.0 stands for 12.

The value of a `fail` or an `info` may be null, which means that it is unknown. Where the invoke has a value and the
completion has null, the value of the invoke counts.

Logs.
- `send`, `poll`, `txn`: a list of micro-operations. `["send", key, value]`, completed `["send", key, [offset or null,
  value]]`. In an invoke the third element is always the value. In a completion, a list of two elements that begins with
  null or an integer is an offset and a value; anything else is a value whose offset is unknown. `["poll"]`, completed
  `["poll", {key: [[offset or null, value], ...]}]`. `["commit", {key: offset}]`: offsets sent to the transaction.
- `assign`, `subscribe`: a list of keys, which replaces the previous one.
- `commit`: `{key: offset}`, the positions that a group commits. `fetch`: a list of keys, completed `{key: offset or
  null}`: the committed positions. `end_offset`: a list of keys, completed `{key: offset or null}`: the exclusive ends.

Topics. The key "orders-3" is partition 3 of the topic "orders"; any other key is a topic of its own.
- `create_topic`, `delete_topic`: the name of a topic, or a list of them. `compact`: the same, for topics that are
  compacted; so are those that are created with a field `cleanup_policy` that has "compact".
- `delete_records`: `{key: offset}`, below which the messages are deleted. `log_start_offset`: `{key: offset}`, an
  observation of what retention has left.

Registers and other objects. The field `key` names the object, and may be missing if there is only one. The field
`version`, an offset, may say which version was read or written; it is stored as the offset of the row. The result of a
`read`, `get`, `dequeue` or `drain` is the value of its completion; the value of its invoke is ignored.
- `read`: null, completed with the value that was read. `write`: the value. `cas`: `[old, new]`. `delete`: null.
- `get`: null, completed with the value that was read. `put`, `append`: the value.
- `add`: an element of a set, whose `read` returns a list; or an amount for a counter, whose `read` returns the sum.
- `acquire`, `release`: for a mutex; the value, such as a fencing token, is kept. `enqueue`: the value, never null.
  `dequeue`: null, completed with the value, or with null if the queue was empty. `drain`: null, completed with the list
  of all values that were dequeued until the queue was empty.

Instead of the field `key`, the value may be a tuple `[key, value]`: see `checkers.history.formats.independent_keys`.

Transactions on lists or registers, which Elle checks, are read but not checked: `[["append", key, element], ["r", key,
null], ["w", key, value]]`. Their `f` may be missing.

Observations. Every other function gives OBSERVE rows and is never refused. An observation needs no invoke, and its
process may be a broker, such as "broker-1". These observations have a meaning, and their values are checked:
- `high_watermark`, `last_stable_offset`: `{key: offset}`. `leader`: `{key: epoch}`. The number is the row's offset.
- `batch`: `[[key, base_offset, count], ...]`. The count is the row's value. If the event has a `producer_id`,
  `producer_epoch` or `base_sequence`, it must have a single batch. `record`: `[[key, offset, value], ...]`, the records
  of a replica. `assigned`, `revoked`: a list of keys that a member receives or gives up; it owns them in between.
- Others: `{key: something}` gives a row for each key, with an integer as its offset and anything else as its value. So
  does a list of `[key, offset or null, value]`. Any other value (such as that of `fenced`) is the value of a single
  row.

Anything that differs from this description is refused, with the file, the line, the field, the value and what would be
right. So are repeated names in an object, NaN, infinite numbers, unpaired surrogates, integers of more than 4300
digits, text that is not UTF-8, lines of more than 16 MiB, and more than 64 levels of nesting. Empty lines are skipped.
So are the lines of a logger, which are counted: text that is no JSON and has no part of an event, and objects that have
a `message` or `msg` and neither `type` nor `f`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NoReturn

import msgspec

from logproof.checkers.files.decompress import whole_lines
from logproof.checkers.files.json_input import NESTING_MAX, first_repeated, shorten_value
from logproof.checkers.history.builder import HistoryBuilder
from logproof.checkers.history.formats.bulk_events import BulkEvents
from logproof.checkers.history.formats.events import Events
from logproof.checkers.history.formats.field_values import FieldEncoder
from logproof.checkers.history.formats.independent_keys import IndependentKeys
from logproof.checkers.history.formats.json_objects import JsonObjects
from logproof.checkers.history.formats.skipped_lines import SkippedLines
from logproof.checkers.history.history import History, Json
from logproof.checkers.verdict import UserError

DECODER = msgspec.json.Decoder()
TOO_DEEP = f"is nested more than {NESTING_MAX} deep"
PART_OF_EVENT = re.compile(rb'^\s*\{|"(?:process|type|f|value)"\s*:|["\]]\}\s*$')
"""A line that is not JSON is a damaged event if it has this, and otherwise the line of a logger."""
PIECE_BYTES = 1 << 13
"""If the general reader is needed for a block, the bulk reader tries again with pieces of this size."""


class JsonLinesReader:
    """Reads the events of a file block by block."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._line = 0
        self._skipped = SkippedLines()
        self._builder = HistoryBuilder(name, self._where)
        fields = FieldEncoder(self._builder)
        self._events = Events(fields)
        self._keys = IndependentKeys(self._add_event, default=False)
        self._bulk_events = BulkEvents(fields)

    def _where(self) -> str:
        return f"{self._name}, line {self._line}"

    def read(self, blocks: Iterable[bytes]) -> History:
        """Read a history from blocks of whole lines."""
        for block in blocks:
            if not self._add_block(block):
                for piece in _split_block(block):
                    if not self._add_block(piece):
                        self._add_lines(piece)
        return self._finish()

    def _finish(self) -> History:
        self._keys.finish()
        history = self._builder.build()
        return replace(history, notes=self._skipped.notes, unread=tuple(self._skipped.not_examined(history.source)))

    def _add_block(self, block: bytes) -> bool:
        """Add the events of a block with the bulk reader. Returns False if the general reader is needed."""
        if self._keys.can_be_bypassed and self._bulk_events.add(block):
            self._line += block.count(b"\n")
            return True
        return False

    def _add_lines(self, block: bytes) -> None:
        for line in block.split(b"\n"):
            self._line += 1
            if line and not line.isspace():
                self._add_line(line)
        self._line -= 1  # what follows the last newline is the next block's

    def _add_line(self, line: bytes) -> None:
        try:
            event = DECODER.decode(line)
        except RecursionError:
            self._refuse(TOO_DEEP)
        except (msgspec.MsgspecError, UnicodeDecodeError) as error:
            if not PART_OF_EVENT.search(line):
                self._skipped.add(self._line, line)
                return
            self._refuse(f"is not JSON: {_utf8_error(line) or error}")
        if type(event) is not dict:
            self._refuse(f"{shorten_value(event)}: must be an object, one event a line")
        if event.keys().isdisjoint(("type", "f")) and not event.keys().isdisjoint(("message", "msg")):
            self._skipped.add(self._line, line, "chatter")
            return
        colons, brackets = line.count(b":"), line.count(b"[") + line.count(b"{")
        if (colons != len(event) or brackets > NESTING_MAX) and colons != self._count_names(event):
            self._refuse_repeated_names(line)
        self._keys.add(event, self._line)

    def _add_event(self, event: dict[str, Json], line: int) -> None:
        here, self._line = self._line, line
        self._events.add(event)
        self._line = here

    def _refuse(self, problem: str) -> NoReturn:
        raise UserError(f"{self._where()}: {problem}")

    def _count_names(self, event: dict[str, Json]) -> int:
        """The number of names in all objects of an event."""
        names = depth = 0
        level: list[Json] = [event]
        while level:
            depth += 1
            if depth > NESTING_MAX:
                self._refuse(TOO_DEEP)
            below: list[Json] = []
            for value in level:
                if type(value) is dict:
                    names += len(value)
                    below += value.values()
                elif type(value) is list:
                    below += value
            level = below
        return names

    def _refuse_repeated_names(self, line: bytes) -> None:
        def unique(pairs: list[tuple[str, object]]) -> None:
            repeated = first_repeated(name for name, _ in pairs)
            if repeated is not None:
                self._refuse(f"{shorten_value(repeated)}: appears twice in one object")

        json.loads(line, object_pairs_hook=unique)

    def read_objects(self, objects: Iterable[tuple[int, bytes]]) -> History:
        """Read a history from objects, each with the line where it begins."""
        for self._line, text in objects:
            self._add_line(text)
        return self._finish()


def _utf8_error(line: bytes) -> str:
    """Which byte of a line is not UTF-8; empty if the line is valid."""
    try:
        line.decode()
    except UnicodeDecodeError as error:
        return str(error)
    return ""


def _split_block(block: bytes) -> Iterator[bytes]:
    """A block of whole lines, split into smaller ones."""
    start = 0
    while start < len(block):
        end = block.find(b"\n", start + PIECE_BYTES) + 1 or len(block)
        yield block[start:end]
        start = end


def read_json_lines(chunks: Iterable[bytes], name: str) -> History:
    """Read a history from JSON Lines, in chunks that may end anywhere."""
    return JsonLinesReader(name).read(whole_lines(chunks, name))


def read_json(chunks: Iterable[bytes], name: str) -> History:
    """Read a history from one JSON array, or from objects that each take several lines."""
    return JsonLinesReader(name).read_objects(JsonObjects(name).objects(chunks))
