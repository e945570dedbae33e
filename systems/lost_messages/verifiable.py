"""Reads the output of kafka-verifiable-producer and kafka-verifiable-consumer: one event per line, as JSON.

    {"timestamp":1,"name":"producer_send_success","key":null,"value":"0","offset":0,"topic":"orders","partition":0}
    {"timestamp":2,"name":"record_data","key":null,"value":"0","topic":"orders","partition":0,"offset":0}

A send that ends with an error may have been written. With acks=0 the offset is -1. The consumer prints its records only
with --verbose; otherwise `records_consumed` tells their offsets. It never seeks, and does not print its group.
The share consumer lists single offsets, and acknowledges them.

Source: Apache Kafka, org.apache.kafka.tools.VerifiableProducer, VerifiableConsumer and VerifiableShareConsumer.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from itertools import groupby, islice
from typing import TYPE_CHECKING, Annotated, Any, Literal, cast

import msgspec
import numpy as np

from logproof.checkers.history.accounting.ledger import (
    LINE_MASK,
    UNKNOWN,
    UNNAMED_GROUP,
    Group,
    Records,
    Status,
    marks_of,
    records_of,
)
from logproof.checkers.history.events.builder import int_column
from logproof.checkers.history.events.grouping import Ints
from logproof.checkers.history.events.history import NIL, NONE, Json
from logproof.checkers.history.formats.json_objects import first_objects
from logproof.checkers.host.files.json_input import MAX_INTEGER
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined
from logproof.systems.lost_messages.json_records import decode_blocks, decode_objects
from logproof.systems.lost_messages.member_history import MemberHistory
from logproof.systems.lost_messages.rising_numbers import RisingNumbers
from logproof.systems.lost_messages.tool_file import (
    BATCH_ROWS,
    NOT_PRINTED,
    PARTITION_MAX,
    Batch,
    Span,
    ToolFile,
)

SUCCESS = "producer_send_success"
RECORD = "record_data"
ERROR = "producer_send_error"
CONSUMED = "records_consumed"
COMMITTED = "offsets_committed"
REBALANCES = ("partitions_assigned", "partitions_revoked")
STARTUP = "startup_complete"
SHUTDOWN = "shutdown_complete"
RESTARTS = (STARTUP, SHUTDOWN)
TOTALS = "tool_data"
SHARE_GROUP_EVENTS = ("offsets_acknowledged", "offset_reset_strategy_set")
SHUTDOWN_REQUESTED = "shutdown_requested"
"""An event that says nothing about messages."""
CONSUMER_EVENTS = frozenset((RECORD, CONSUMED, COMMITTED, *REBALANCES, *RESTARTS))
NAMES = CONSUMER_EVENTS | {SUCCESS, ERROR, TOTALS, *SHARE_GROUP_EVENTS, SHUTDOWN_REQUESTED}
MISSING = -2
"""The partition or offset of an event that has none. It differs from -1, which the tool prints with acks=0."""
SAMPLED_EVENTS = 8
"""The number of events at the start or the end of a block that are looked at in place of all."""
ASSUMED_GROUP = Group(UNNAMED_GROUP, is_assumed=True)
if TYPE_CHECKING:
    Name = str
else:
    Name = Literal[tuple(sorted(NAMES))]  # then msgspec makes no new string for each event
Offset = Annotated[int, msgspec.Meta(ge=0, le=MAX_INTEGER)]


class Partition(msgspec.Struct, gc=False, rename="camel"):
    """A partition in an assignment, a commit or a summary of records."""

    topic: str
    partition: Annotated[int, msgspec.Meta(ge=0, le=PARTITION_MAX)]
    offset: Offset | None = None
    count: int = 0
    min_offset: int = NONE
    max_offset: int = NONE
    offsets: tuple[Offset, ...] = ()


class Event(msgspec.Struct, gc=False):
    """Any event."""

    name: Name
    topic: str = ""
    partition: int = MISSING
    offset: int = MISSING
    key: str | None = None
    value: str | None = cast("str", NOT_PRINTED)
    partitions: tuple[Partition, ...] = ()
    offsets: tuple[Partition, ...] = ()
    success: bool = False
    acked: int = 0
    timestamp: Any = None


DECODER = msgspec.json.Decoder(Event, strict=False)


class VerifiableReader:
    """Reads one file."""

    def __init__(self, file: ToolFile) -> None:
        self._file = file
        self._producer = file.client()
        self._consumer = file.client(ASSUMED_GROUP, shows_order=True)
        self._member = MemberHistory(file.name)
        self._first_name = ""
        self._last_name = ""
        """The names of the first and the last event of the consumer so far."""
        self._has_only_texts = True
        self._owns_partitions = False
        """Whether an event has shown that this is no share consumer, which prints its records in the same way."""
        self._run = RisingNumbers(file, has_start=False)
        self._topics: set[str] = set()
        self._has_records = False
        """Whether records were printed since the last summary."""

    def convert(self, decoded: dict[str, Any], line: int) -> Event | None:
        """The event in an object, if it is one."""
        if not isinstance(decoded.get("name"), str) or decoded["name"] not in NAMES:
            return None
        try:
            fields = {
                name: value for name, value in decoded.items() if value is not None and name not in ("key", "value")
            }
            event = msgspec.convert(fields, Event, strict=False)
        except msgspec.ValidationError as error:
            self._file.refuse(line, f"{decoded['name']}: {error}")
        event.key = decoded.get("key")
        event.value = decoded.get("value", NOT_PRINTED)
        self._has_only_texts = False
        return event

    def add(self, events: list[Event], lines: Ints) -> None:
        """Add a block of events."""
        file = self._file
        names = [event.name for event in events]
        if not self._first_name:
            self._first_name = next(filter(CONSUMER_EVENTS.__contains__, names), "")
        for name in names[-SAMPLED_EVENTS:]:
            if name in CONSUMER_EVENTS:
                self._last_name = name
        # Most events of a block have one name, which is guessed from the first few.
        main = SUCCESS if SUCCESS in names[:SAMPLED_EVENTS] else RECORD
        other_places = _places_of_others(names, main)
        rest = [(number, events[number], int(lines[number])) for number in other_places]
        self._owns_partitions |= any(event.name in (*REBALANCES, COMMITTED, CONSUMED) for _, event, _ in rest)

        # Messages become rows in one batch for each name. What remains in `events` is the batch of the main name.
        for number in reversed(other_places):
            del events[number]
        batches = {main: self._batch(events, np.delete(lines, other_places))} if events else {}
        for name in (SUCCESS, RECORD, ERROR):
            if matching := [(event, line) for _, event, line in rest if event.name == name]:
                batches[name] = self._batch(
                    [event for event, _ in matching], int_column([line for _, line in matching])
                )
        parts = {name: self._records(name, batch) for name, batch in batches.items()}
        values = batches[SUCCESS].values if SUCCESS in batches else []
        self._follow_runs(parts.get(SUCCESS), values, [(event, line) for _, event, line in rest])
        for name in (SUCCESS, ERROR):
            if name in parts:
                file.builder.sends.append(parts[name])
        deliveries = [parts[RECORD]] if RECORD in parts else []
        self._add_consumer_events(rest, main, len(names), deliveries)

    def _add_consumer_events(
        self, rest: list[tuple[int, Event, int]], main: str, count: int, deliveries: list[Records]
    ) -> None:
        """`rest` has those of the `count` events of a block that are not of its `main` kind, with places and lines."""
        file = self._file
        next_place = 0
        for number, event, line in rest:
            # The places that `rest` leaves out have events of the main kind.
            self._has_records |= (main == RECORD and number > next_place) or event.name == RECORD
            next_place = number + 1
            if event.name in SHARE_GROUP_EVENTS or (event.partitions and event.partitions[0].offsets):
                file.join_share_group(self._consumer)
            if event.name == CONSUMED:
                if not self._has_records:
                    deliveries += [self._summary(partition, line) for partition in event.partitions]
                self._has_records = False
            else:
                self._add_marks(event, line)
            self._follow_member(event, line)
        self._has_records |= main == RECORD and count > next_place
        if deliveries:
            rows = Records.join(deliveries)
            file.builder.deliveries.append(
                rows.where(np.argsort(rows.place, kind="stable")) if len(deliveries) > 1 else rows
            )

    def _follow_member(self, event: Event, line: int) -> None:
        def key_of(entry: Partition) -> Json:
            return self._file.builder.logs[self._file.log(entry.topic, entry.partition, line)].name

        self._member.advance(line, event.timestamp)
        if event.name == CONSUMED:
            for entry in event.partitions:
                if 0 <= entry.min_offset <= entry.max_offset <= MAX_INTEGER:
                    self._member.poll(key_of(entry), entry.min_offset, entry.max_offset)
        elif event.name == COMMITTED and event.success:
            for entry in event.offsets:
                self._member.commit(key_of(entry), entry.offset or 0)
        elif event.name in REBALANCES:
            self._member.rebalance(event.name.removeprefix("partitions_"), [*map(key_of, event.partitions)])
        elif event.name == STARTUP:
            self._member.start()
        elif event.name == SHUTDOWN:
            self._member.stop()

    def finish(self) -> None:
        """Note whether the file has the whole life of its consumer, and of which topic its group is."""
        builder = self._file.builder
        clients = self._file.builder.clients
        self._run.end()
        options = self._file.options
        has_all_rebalances = options.has_all_rebalances and not clients[self._consumer].is_share_consumer
        if member := self._member.build(options.group, has_all_rebalances=has_all_rebalances):
            builder.members.append(member)
        if builder.groups[clients[self._consumer].group].is_assumed and self._topics:
            group = builder.assumed_group(replace(ASSUMED_GROUP, topic=min(self._topics)), self._topics)
            clients[self._consumer] = replace(clients[self._consumer], group=group)
        clients[self._consumer] = replace(
            clients[self._consumer],
            is_member=member is not None,
            has_start=self._first_name == STARTUP,
            has_end=self._last_name == SHUTDOWN,
        )

    def _follow_runs(self, rows: Records | None, values: list[Any], others: list[tuple[Event, int]]) -> None:
        """Hand the acknowledgements to the runs of the producer, which begin and end among the other events."""
        done = 0
        boundaries = [(other, line) for other, line in others if other.name in (STARTUP, TOTALS)]
        for event, line in (*boundaries, (None, LINE_MASK)):  # the last pair stands for the end of the block
            if rows is not None:
                end = int(np.searchsorted(rows.place, self._file.place(line)))
                self._run.add(rows, done, values[done:end])
                done = end
            if event is not None:
                if self._run.has_start and event.acked > self._run.count:
                    subject = f"{quantity(event.acked - self._run.count, 'acknowledgement')} of {self._file.name}"
                    self._file.builder.omissions.append(
                        NotExamined(subject, f"line {line} counts more than are printed")
                    )
                self._run.end()
                self._run = RisingNumbers(self._file, has_start=event.name != TOTALS)

    def _batch(self, events: list[Event], lines: Ints) -> Batch:
        options = self._file.options
        return Batch(
            lines,
            topics=[event.topic for event in events],
            partitions=[event.partition for event in events],
            offsets=[event.offset for event in events],
            values=[event.value for event in events],
            keys=[event.key for event in events] if options.with_keys or options.id else [],
            has_only_texts=self._has_only_texts,
        )

    def _records(self, name: str, batch: Batch) -> Records:
        """The rows for events of one name."""
        file = self._file
        if name == RECORD:
            status = file.status()
        elif name == SUCCESS:
            status = Status.CERTAIN
        else:
            status = Status.UNCERTAIN
        may_be_shared = name == RECORD and not self._owns_partitions
        rows = file.records(
            self._consumer if name == RECORD else self._producer, batch, status, may_be_shared=may_be_shared
        )
        if name == RECORD:
            self._topics.update(file.builder.logs[log].topic for log in np.flatnonzero(np.bincount(rows.log)))
        if name != ERROR and (MISSING in batch.partitions or (rows.offset == NIL).any()):
            offset_min = 0 if name == RECORD else -1  # with acks=0, a send has the offset -1
            for partition, offset, line in zip(batch.partitions, batch.offsets, map(int, batch.lines), strict=True):
                if partition < 0 or offset < offset_min:
                    file.refuse(line, f'{name} must have a "partition" and an "offset", which are integers from 0')
        # `RisingNumbers` fills in the turns of sends, so these need a column that can be written.
        return replace(rows, turn=np.zeros(len(rows), np.int32)) if name == SUCCESS else rows

    def _summary(self, partition: Partition, line: int) -> Records:
        log = self._file.log(partition.topic, partition.partition, line)
        span = Span(partition.count, partition.min_offset, partition.max_offset)
        self._topics.add(self._file.builder.logs[log].topic)
        if partition.offsets:
            marks = marks_of(
                [(self._consumer, log, offset, self._file.place(line)) for offset in sorted(partition.offsets)]
            )
        else:
            marks = self._file.summarise(self._consumer, log, span, line)
        return records_of(marks, np.full(len(marks), UNKNOWN), self._file.status())

    def _add_marks(self, event: Event, line: int) -> None:
        file = self._file
        if event.name == COMMITTED and event.success:
            for entry in event.offsets:
                if entry.offset is None:
                    file.refuse(line, f'each of the offsets of {COMMITTED} must have an "offset"')
                file.mark("commits", self._consumer, file.log(entry.topic, entry.partition, line), entry.offset, line)
        elif event.name in REBALANCES:
            for entry in event.partitions:
                self._topics.add(file.options.topic or entry.topic)
                file.mark("assignments", self._consumer, file.log(entry.topic, entry.partition, line), 0, line)
        elif event.name in RESTARTS:
            file.mark("assignments", self._consumer, log=NONE, offset=0, line=line)


def _places_of_others(names: list[str], main: str) -> list[int]:
    """Where other names are than the main one. They are rare, so equal names are passed over together."""
    places = list[int]()
    end = 0
    for name, same in groupby(names):
        begin = end
        end += len([*same])
        if name != main:
            places += range(begin, end)
    return places


def read_verifiable(file: ToolFile, start: bytes, chunks: Iterable[bytes]) -> None:
    """Read the events of a producer or a consumer, also after jq has spread each over several lines."""
    reader = VerifiableReader(file)
    if next((is_line for _, is_line in first_objects(start)), True):
        for events, lines in decode_blocks(file, chunks, DECODER, reader.convert):
            reader.add(events, lines)
    else:
        converted = ((line, reader.convert(decoded, line)) for line, decoded in decode_objects(file, chunks))
        while batch := list(islice(converted, BATCH_ROWS)):
            other_lines = (line for line, event in batch if event is None)
            for line in other_lines:
                file.skip(line, "", "unknown")
            reader.add([event for _, event in batch if event], int_column([line for line, event in batch if event]))
    reader.finish()
