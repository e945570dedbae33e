"""One file of a tool while it is read: the options that concern it, and the way of its records into the ledger."""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache
from shlex import quote
from typing import Any, NamedTuple, NoReturn

import msgspec
import numpy as np
from numpy.typing import NDArray

from logproof.checkers.history.accounting.ledger import (
    LINE_BITS,
    LINE_MASK,
    UNKNOWN,
    Client,
    Group,
    Log,
    MarkRow,
    Marks,
    Records,
    Source,
    Status,
    canonical,
    digest,
    marks_of,
    records_of,
    text_of,
)
from logproof.checkers.history.accounting.ledger_builder import LedgerBuilder, Summary
from logproof.checkers.history.events.builder import int_column
from logproof.checkers.history.events.grouping import Ints, number_pairs
from logproof.checkers.history.events.history import NIL, NONE, Json
from logproof.checkers.history.formats.skipped_lines import Kind, SkippedLines
from logproof.checkers.history.logs.message_ids import OFFSET, find_id, lacks_id
from logproof.checkers.history.reading.tool_readers import FileOptions
from logproof.checkers.host.files.json_input import MAX_INTEGER
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError

NOT_PRINTED = ...
"""Stands for a value that a file does not have, or not exactly."""
PARTITION_MAX = (1 << 31) - 1
BATCH_ROWS = 4096
KEPT_CHARACTERS = 60
"""How much of a long value is kept for evidence."""
BYTES_PER_RECORD = 128
"""Messages that a file only counts weigh this much against the limit on its size."""
UNNAMED_TOPIC = "(unnamed)"
SHARE_GROUP = "(share group)"
Stream = tuple[int, Status | None]
"""A client and a status. The lines of its records ascend."""
ENCODER = msgspec.msgpack.Encoder(enc_hook=lambda _: None)  # NOT_PRINTED is kept as None


@dataclass(slots=True)
class Batch:
    """Records of a file, column by column. A negative partition or offset is not known, and so is an empty topic."""

    lines: Sequence[int] | Ints = field(default_factory=list)
    topics: list[str] = field(default_factory=list)
    partitions: list[int] = field(default_factory=list)
    offsets: list[int] = field(default_factory=list)
    values: list[Any] = field(default_factory=list)
    keys: list[Any] = field(default_factory=list)
    """Needed only with `FileOptions.with_keys` or an id."""
    headers: list[Mapping[str, Json] | None] = field(default_factory=list)
    """Needed only with an id. Empty if the format has none."""
    has_only_texts: bool = False
    """Whether it is known already that every value is a text, None or NOT_PRINTED."""

    def append(
        self, line: int, place: tuple[str, int, int], value: Any, key: Json, headers: Mapping[str, Json] | None = None
    ) -> None:
        """Add a record with its topic, partition and offset."""
        assert isinstance(self.lines, list)
        topic, partition, offset = place
        self.lines.append(line)
        self.topics.append(topic)
        self.partitions.append(partition)
        self.offsets.append(offset)
        self.values.append(value)
        self.keys.append(key)
        self.headers.append(headers)


class Span(NamedTuple):
    """Some messages of which only the first and the last offset are printed."""

    messages: int
    first_offset: int
    last_offset: int


class _ValueBlock(NamedTuple):
    """The values of some records, which are kept for evidence."""

    relative_lines: NDArray[Any]  # counted from the first line of the block
    payloads: Ints | None  # only if several records share a line
    packed_values: bytes


class ToolFile:
    """A file that is being read into a ledger."""

    def __init__(self, builder: LedgerBuilder, number: int, format: str, options: FileOptions) -> None:  # noqa: A002
        self.name = builder.sources[number].name
        self.options = options
        self.builder = builder
        self.contents = ""
        """What the file has besides messages that were acknowledged or read."""
        self._number = number
        self._format = format
        self._topics = sorted({log.topic for log in builder.logs})
        self._marks: dict[str, list[MarkRow]] = defaultdict(list)
        self._first_lines: dict[Stream, list[int]] = {}
        self._value_blocks: dict[Stream, list[_ValueBlock]] = {}
        self._known_logs: dict[tuple[str, int], int] = {}
        self._skipped = SkippedLines()
        self._counted = 0
        """The number of messages that summaries count."""
        self._with_id = 0
        self._without_id = 0

    def refuse(self, line: int, problem: str) -> NoReturn:
        """Raise UserError about a line."""
        raise UserError(f"{self.name}, line {line}: {problem}")

    def skip(self, line: int, text: str | bytes, kind: Kind | None = None) -> None:
        """Count a line that is no record. One that is cut off may matter unless the recording is partial."""
        self._skipped.add(line, text, "unknown" if kind == "cut" and not self.options.is_partial else kind)

    def place(self, line: int) -> int:
        return self._number << LINE_BITS | line

    def join_share_group(self, client: int) -> None:
        """Make a client a share consumer. All of them are one group, unless the user names it."""
        group = self.builder.group(Group(self.options.group or SHARE_GROUP))
        self.builder.clients[client] = replace(self.builder.clients[client], group=group, is_share_consumer=True)

    def client(self, group: Group | None = None, *, shows_order: bool = False) -> int:
        """A new client. It is in the group that the user has named, or in this one, or on its own."""
        if self.options.group:
            group = Group(self.options.group)
        elif group is None:
            group = Group(self.name, is_group=False)
        return self.builder.client(Client(self.name, self._number, self.builder.group(group), shows_order))

    def log(self, topic: str, partition: int, line: int) -> int:
        """The number of a partition. Raises UserError if the topic is not known and could be one of several."""
        if (topic, partition) not in self._known_logs:
            self._known_logs[topic, partition] = self._new_log(self.options.topic or topic, partition, line)
        return self._known_logs[topic, partition]

    def _new_log(self, topic: str, partition: int, line: int) -> int:
        if not topic and len(self._topics) > 1:
            advice = f"name it, as in --topic {quote(self.name)}={self._topics[0]}"
            self.refuse(line, f"does not say which topic it is of, and the other files have several; {advice}")
        topic = topic or next(iter(self._topics), UNNAMED_TOPIC)
        log = self.builder.log(Log(topic if partition < 0 else f"{topic}-{partition}", topic))
        self.builder.used_logs.add(log)
        return log

    def mark(self, kind: str, client: int, log: int, offset: int, line: int) -> None:
        """Add one of the commits, assignments or ends."""
        self._marks[kind].append((client, log, offset, self.place(line)))

    def records(
        self, client: int, batch: Batch, status: Status | NDArray[Any], *, may_be_shared: bool = False
    ) -> Records:
        """The rows for a batch. Raises UserError if a number is too large."""
        lines = np.asarray(batch.lines, np.int64)
        count = len(batch.lines)
        partition, offset = self._numbers(batch)
        is_plain = batch.has_only_texts and self.options.id is None
        offset[offset < 0] = NIL
        marks = Marks(
            np.full(count, client, np.int32), self._logs(batch, partition), offset, lines + (self._number << LINE_BITS)
        )
        values = batch.values if self.options.id is None else self._ids(batch)
        rows = records_of(marks, self._digests(values, is_plain=is_plain), status, may_be_shared=may_be_shared)
        if count:
            self._keep((client, status if isinstance(status, Status) else None), lines, rows.payload, values)
        if not self.options.with_keys or not batch.keys:
            return rows
        key = self._digests([NOT_PRINTED if key in (None, "", "null") else key for key in batch.keys])
        return replace(rows, key=key, is_tombstone=self._digests(batch.values) == digest(None))

    def status(self, *, is_committed: bool = False) -> Status:
        """The status of deliveries. `is_committed`: the tool is not given the messages of aborted transactions."""
        return Status.CERTAIN if is_committed or self.options.has_same_isolation else Status.UNCERTAIN

    def summarise(self, client: int, log: int, span: Span, line: int) -> Marks:
        """The marks for the offsets that a span makes known. Raises UserError if it is invalid."""
        count, first, last = span
        place = self.place(line)
        if not (0 <= first <= last < MAX_INTEGER and 0 < count <= last - first + 1):
            self.refuse(line, f"{count} messages from offset {first} to {last}: there can't be")
        self._counted += count
        if self._counted * BYTES_PER_RECORD > self.options.bytes_max:
            limit = self.options.bytes_max // BYTES_PER_RECORD
            self.refuse(line, f"counts more than the limit of {limit:,} messages; raise the limit with --max-size")
        # With fewer messages than offsets, only the first and the last offset are known.
        offset = np.arange(first, last + 1) if count == last - first + 1 else np.array([first, last][:count])
        if len(offset) < last - first + 1:
            self.builder.summaries.append(Summary(client, log, first, last, max(count, 2), place))
            self.builder.clients[client] = replace(self.builder.clients[client], summarises=True)
        size = len(offset)
        return Marks(np.full(size, client, np.int32), np.full(size, log, np.int32), offset, np.full(size, place))

    def _numbers(self, batch: Batch) -> tuple[Ints, Ints]:
        """The partitions and the offsets of a batch. Raises UserError if one is too large."""
        with suppress(OverflowError):
            partition = int_column(batch.partitions)
            if not np.any(partition > PARTITION_MAX):
                return partition, int_column(batch.offsets)
        rows = zip(batch.lines, batch.partitions, batch.offsets, strict=True)
        line, number, offset = next(
            (line, number, offset)
            for line, number, offset in rows
            if abs(number) > PARTITION_MAX or abs(offset) > MAX_INTEGER
        )
        return self.refuse(int(line), f"partition {number}, offset {offset}: must be below 2^31 and 2^63")

    def _logs(self, batch: Batch, partition: Ints) -> NDArray[np.int32]:
        topics = batch.topics[:1]
        line = int(batch.lines[0]) if len(partition) else 0
        has_one_topic = bool(topics) and batch.topics.count(topics[0]) == len(batch.topics)
        if has_one_topic and 0 <= partition.min() <= partition.max() < BATCH_ROWS:
            # The usual case needs only a small table. In it, each partition's count is replaced by its log.
            logs = np.bincount(partition).astype(np.int32)
            for number in np.flatnonzero(logs).tolist():
                logs[number] = self.log(topics[0], number, line)
            return logs[partition]
        topics = list(dict.fromkeys(batch.topics))
        code_of = {name: code for code, name in enumerate(topics)}
        topic = np.fromiter(map(code_of.__getitem__, batch.topics), np.int64)
        pairs = number_pairs(topic, np.maximum(partition, NONE))
        named = zip(pairs.major.tolist(), pairs.minor.tolist(), strict=True)
        return np.array([self.log(topics[code], number, line) for code, number in named], np.int32)[pairs.number]

    def _ids(self, batch: Batch) -> list[Any]:
        assert self.options.id is not None
        nothing = [None] * len(batch.values)
        parts = zip(batch.values, batch.keys or nothing, batch.headers or nothing, strict=True)
        ids = [find_id(self.options.id, value, key, headers) for value, key, headers in parts]
        self._with_id += len(ids) - ids.count(None)
        self._without_id += sum(
            identifier is None and value not in (NOT_PRINTED, None)
            for identifier, value in zip(ids, batch.values, strict=True)
        )
        return [NOT_PRINTED if identifier is None else identifier for identifier in ids]

    def _digests(self, values: list[Any], *, is_plain: bool = False) -> Ints:
        """The `digest` of each value, or UNKNOWN. `is_plain` says that all are texts, None or NOT_PRINTED."""
        if self.options.is_canonical or not (
            is_plain or set(map(type, values)) <= {str, type(None), type(NOT_PRINTED)}
        ):
            values = [value if value is NOT_PRINTED else text_of(canonical(value)) for value in values]
        if self.options.strips_line_ends:
            values = [value.rstrip("\r\n") if isinstance(value, str) else value for value in values]
        digests = int_column([*map(hash, values)])
        digests[(digests == hash(None)) | (digests == hash(""))] = digest(None)
        digests[digests == hash(NOT_PRINTED)] = UNKNOWN
        return digests

    def _keep(self, stream: Stream, lines: Ints, payload: Ints, values: list[Any]) -> None:
        """Keep the values for evidence, packed. Records that share a line are told apart by their payloads."""
        data = b""
        with suppress(OverflowError):
            data = ENCODER.encode(values)
        if not data or len(data) > KEPT_CHARACTERS * len(values):
            texts = (None if value is NOT_PRINTED else text_of(value) for value in values)
            data = ENCODER.encode(
                [text if len(text or "") <= KEPT_CHARACTERS else f"{str(text)[:KEPT_CHARACTERS]}..." for text in texts]
            )
        self._first_lines.setdefault(stream, []).append(int(lines[0]))
        shared = payload if np.any(lines[1:] == lines[:-1]) else None
        relative_lines = (lines - lines[0]).astype(np.min_scalar_type(lines[-1] - lines[0]))
        self._value_blocks.setdefault(stream, []).append(_ValueBlock(relative_lines, shared, data))

    def _value_at(self, place: int, payload: int) -> Json:
        line = place & LINE_MASK
        for stream, blocks in self._value_blocks.items():
            firsts = self._first_lines[stream]
            # The line may be in the last block that begins before it, and in all that begin with it.
            for number in reversed(range(max(bisect_left(firsts, line) - 1, 0), bisect_right(firsts, line))):
                lines, payloads, data = blocks[number]
                is_wanted = lines.astype(np.int64) + firsts[number] == line
                if payloads is not None:
                    is_wanted &= payloads == payload
                rows = np.flatnonzero(is_wanted)
                if len(rows):
                    return _unpack(data)[int(rows[0])]
        return None

    def finish(self) -> None:
        """Hand over what is left. Raises UserError if no message has the id that was asked for."""
        field = self.options.id
        notes = []
        if field not in (None, OFFSET) and self._without_id:
            if not self._with_id:
                raise lacks_id(str(field), self.name)
            notes.append(f"{quantity(self._without_id, 'message')} without the id {field}, known only by offset")
        notes += self._skipped.notes
        self.builder.omissions += self._skipped.not_examined(self.name)
        for kind, marks in self._marks.items():
            self.builder.marks[kind].append(marks_of(marks))
        self.builder.sources[self._number] = Source(self.name, self._format, notes=tuple(notes), contents=self.contents)
        self.builder.values[self._number] = self._value_at


@lru_cache(maxsize=4)
def _unpack(data: bytes) -> list[Json]:
    values: list[Json] = msgspec.msgpack.decode(data)
    return values
