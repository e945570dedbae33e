"""Reads the output of kafka-dump-log for the segments of partitions: their batches, and their records if it has them.

    Dumping /data/orders-0/00000000000000000000.log
    Log starting offset: 0
    baseOffset: 0 lastOffset: 0 count: 1 ... producerId: -1 ... isTransactional: false isControl: false ...
    | offset: 0 CreateTime: 1 keySize: 2 valueSize: 5 sequence: -1 headerKeys: [] key: k1 payload: first

Before Kafka 2.2, a record has the fields of its batch in its own line, and no batch is printed with it:

    offset: 0 position: 0 CreateTime: 1 isvalid: true keysize: 2 valuesize: 5 magic: 2 ... key: k1 payload: first

A dump counts as a reader of committed messages that went through each segment from its start to its end. The markers
and the records of aborted transactions are no deliveries, and explain the gaps that other readers have.

Source: Apache Kafka's DumpLogSegments, from 0.10 on.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np

from logproof.checkers.history.accounting.ledger import UNKNOWN, Marks, Records, Status, records_of
from logproof.checkers.history.accounting.ledger_builder import DumpGap
from logproof.checkers.history.events.history import NONE
from logproof.checkers.history.logs.batch_order import leader_epoch_goes_back
from logproof.checkers.history.logs.open_transactions import OpenTransaction
from logproof.checkers.host.files.decompress import numbered_lines
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined
from logproof.systems.lost_messages.json_records import exact
from logproof.systems.lost_messages.tool_file import BATCH_ROWS, NOT_PRINTED, Batch, Span, ToolFile

BEGINNING = re.compile(
    r"^[ \t]*(?:Dumping .*\.log\s*$|baseOffset: [0-9]+ lastOffset: |\| offset: [0-9]+ "
    r"|offset: [0-9]+ position: [0-9]+ \w)",
    re.MULTILINE,
)
SEGMENT = re.compile(rb"Dumping ((?:.*[/\\])?([^/\\]+)-([0-9]{1,10})[/\\]|.*[/\\])?[^/\\]*?(\.log)?\s*")
START = re.compile(rb"(?:Log s|S)tarting offset: ([0-9]{1,18})\s*")
BATCH = re.compile(
    rb"baseOffset: (?P<base>[0-9]{1,18}) lastOffset: (?P<last>[0-9]{1,18}) (?:count: (?P<count>[0-9]{1,10}) )?"
    rb"baseSequence: (?P<sequence>-?[0-9]{1,10}) lastSequence: \S+ "
    rb"producerId: (?P<producer>-?[0-9]{1,18}) producerEpoch: (?P<producer_epoch>-?[0-9]{1,5}) "
    rb"partitionLeaderEpoch: (?P<epoch>-?[0-9]{1,10}) isTransactional: (?P<transactional>true|false) "
    rb"(?:isControl: (?P<control>true|false) )?(?P<delete_horizon>deleteHorizonMs: OptionalLong\[)?"
    rb".*?Time: (?P<time>-?[0-9]{1,18}) .*?crc: ?(?P<crc>[0-9]{1,10})"
    rb"(?: isvalid: (?:true|false))?\s*"
)
RECORD = re.compile(
    rb"\| offset: ([0-9]{1,18}) .*?key[sS]ize: (-?[0-9]{1,10}) value[sS]ize: (-?[0-9]{1,10})"
    rb"(?:.*?headerKeys: \[.*?\])?(.*)",
    re.DOTALL,
)
OLD_RECORD = re.compile(
    rb"offset: ([0-9]{1,18}) position: [0-9]+ ((?:(?!key:|payload:|endTxnMarker:|headerKeys:)\w+: \S+ ?)+?)"
    rb"(?:headerKeys: \[.*?\])?( ?(?:key|payload|endTxnMarker): .*|\s*)",
    re.DOTALL,
)
GAPS = re.compile(rb"Non-(?:con)?se[cq]\w+ offsets in |-?[0-9]+ is followed by [0-9]+\s*$")
"""The tool's own list of the gaps, which the reader finds too."""
WARNING = re.compile(rb"Mismatches in |Found |Out of order |The following indexed offsets |Exception ")
POSITION = re.compile(rb" position: ([0-9]{1,18}) ")
FIELD = re.compile(rb"(\w+): (-?[0-9]{1,18}\b|true|false)")


class Header(NamedTuple):
    """What the records of a batch have in common. Their number is NONE if it is not printed."""

    line: int
    last: int
    records: int
    producer: int
    is_transactional: bool
    is_control: bool


@dataclass(slots=True)
class Entry:
    """A record, the range of a batch whose records are not printed, or a position. Its status may still change."""

    line: int
    place: tuple[str, int, int]  # the topic, the partition and the offset
    status: Status
    sizes: tuple[int, int] = (NONE, NONE)  # of the key and the value
    text: list[bytes] = field(default_factory=list)
    span: Span | None = None


class DumpReader:
    """Reads one file."""

    def __init__(self, file: ToolFile) -> None:
        self._file = file
        self._client = file.client()
        self._partition: tuple[str, int] | None = ("", NONE)
        """None within the dump of an index or a snapshot."""
        self._folder = b""
        self._indent = b""
        self._entries: list[Entry] = []
        self._open_entries: dict[tuple[tuple[str, int], int], list[Entry]] = {}
        """The entries of each open transaction, by partition and producer."""
        self._batch: Header | None = None
        self._printed = 0
        """The number of records that were printed of the batch."""
        self._range: Entry | None = None
        """The entry that stands for all records of the batch, as long as none of them is printed."""
        self._next_offset: int | None = None
        """The offset with which the segment must go on."""
        self._ends: dict[bytes, int | None] = {}
        """For each folder, the offset with which its last segment must go on."""
        self._logs: dict[tuple[str, int], int] = {}
        self._unmarked: dict[bytes, dict[int, OpenTransaction]] = {}
        """The transactions without a marker, by folder and producer."""
        self._aborted = 0
        self._leader_epoch = NONE
        self._previous_header = b""
        """The line of the last batch of the segment."""

    def add_line(self, line: int, whole: bytes) -> None:
        """Read a line. All may be indented alike, as in Markdown."""
        text = whole.lstrip(b" \t")
        if self._partition is not None and (match := RECORD.match(text)):
            offset, key_size, value_size, rest = match.groups()
            self._add_record(line, int(offset), (int(key_size), int(value_size)), rest)
        elif self._partition is not None and (match := BATCH.fullmatch(text)):
            self._begin_batch(line, match)
        elif match := SEGMENT.fullmatch(text):
            self._begin_segment(line, match)
        elif GAPS.match(text) or (self._partition is None and not WARNING.match(text)):
            return
        elif match := START.fullmatch(text):
            self._advance(line, int(match[1]), int(match[1]), may_go_back=True)
            self._add(line, int(match[1]), Status.POSITION)
        elif match := OLD_RECORD.fullmatch(text):
            self._add_old_record(line, match)
        elif self._entries and self._entries[-1].text and _lacks_bytes(self._entries[-1]):
            self._entries[-1].text.append(whole.removeprefix(self._indent))
        elif text.strip():
            self._file.skip(line, text, "unknown" if WARNING.match(text) else None)
        if match and len(whole) != len(text):
            self._indent = whole[: len(whole) - len(text)]

    def _doubt(self, line: int, subject: str, reason: str) -> None:
        self._file.builder.omissions.append(NotExamined(f"{self._file.name}, line {line}, {subject}", reason))

    def _report_damage(self, line: int, offset: int, problem: str) -> None:
        log = self._file.builder.logs[self._log(line)].name
        self._file.builder.damage.append(f"At offset {offset} of {log} ({self._file.name}, line {line}), {problem}.")

    def _check_order(self, line: int, header: bytes, base: int, epoch: int) -> None:
        """Excerpts may be pasted in any order, so only a batch at a later position of the file proves damage."""
        problem = ""
        if self._next_offset is not None and base < self._next_offset:
            problem = f"the offsets go back from {self._next_offset - 1}"
        elif leader_epoch_goes_back(epoch, self._leader_epoch):
            problem = f"leader epoch {epoch} follows {self._leader_epoch}"
        if problem:
            previous, position = map(POSITION.search, (self._previous_header, header))
            if previous and position and int(previous[1]) < int(position[1]):
                self._report_damage(line, base, problem)
            else:
                self._doubt(line, f"offset {base}", problem)
        self._previous_header = header
        if epoch >= 0:
            self._leader_epoch = epoch

    def _begin_segment(self, line: int, match: re.Match[bytes]) -> None:
        self._end_segment()
        self._ends[self._folder] = self._next_offset
        folder, topic, partition, log_suffix = match.groups()
        self._folder = folder or b""
        self._leader_epoch = NONE
        self._previous_header = b""
        self._next_offset = self._ends.get(self._folder)
        self._partition = ((topic or b"").decode("utf-8", "replace"), int(partition or NONE)) if log_suffix else None
        self._file.mark("assignments", self._client, log=NONE, offset=0, line=line)
        if self._partition is None:
            is_known = match.string.rstrip().endswith((b"index", b".snapshot"))
            reason = "it is not the dump of a *.log file"
            rule = "indexes and snapshots have no records" if is_known else ""
            self._file.builder.omissions.append(NotExamined(f"{self._file.name}, from line {line}", reason, rule))

    def _place(self, line: int) -> tuple[str, int]:
        assert self._partition is not None
        topic, partition = self._partition
        if partition == NONE:
            if self._file.options.partition is None:
                advice = "dump the segment by a path with its directory, or name the partition with --partition"
                self._file.refuse(line, f"does not say which partition it is of; {advice}")
            partition = self._file.options.partition
        return topic, partition

    def _log(self, line: int) -> int:
        place = self._place(line)
        if place not in self._logs:
            self._logs[place] = self._file.log(*place, line)
        return self._logs[place]

    def _advance(self, line: int, first: int, end: int, *, may_go_back: bool = False) -> None:
        """Note the offsets of a batch. A dump has markers and aborted records, so only compaction leaves a gap."""
        if self._next_offset is not None and first > self._next_offset:
            gap = DumpGap(self._file.place(line), first_offset=self._next_offset, last_offset=first - 1)
            self._file.builder.gaps.setdefault(self._log(line), gap)
            for transaction in self._unmarked.get(self._folder, {}).values():
                transaction.is_before_gap = True
        elif self._next_offset is not None and first < self._next_offset and not may_go_back:
            self._doubt(line, f"offset {first}", "the offsets of the segment go back")
        self._next_offset = end

    def _add(self, line: int, offset: int, status: Status) -> Entry:
        self._entries.append(Entry(line, (*self._place(line), offset), status))
        return self._entries[-1]

    def _add_message(self, line: int, offset: int) -> Entry:
        assert self._partition is not None
        if self._batch is None or self._batch.is_control:
            return self._add(line, offset, Status.UNCERTAIN if self._batch is None else Status.FAILED)
        entry = self._add(line, offset, Status.UNCERTAIN if self._batch.is_transactional else Status.CERTAIN)
        if entry.status == Status.UNCERTAIN:
            self._open_entries.setdefault((self._partition, self._batch.producer), []).append(entry)
        return entry

    def _end_batch(self) -> None:
        batch = self._batch
        if batch is not None and self._range is not None and batch.is_control and self._partition:
            self._open_entries.pop((self._partition, batch.producer), None)  # its marker was not printed
        if batch is not None and self._printed and batch.records not in (NONE, self._printed):
            self._doubt(batch.line, "its records", f"the batch has {batch.records}, and {self._printed} are printed")
        if len(self._entries) >= BATCH_ROWS and not self._open_entries:
            self.flush()
        self._batch = None
        self._range = None
        self._printed = 0

    def _begin_batch(self, line: int, match: re.Match[bytes]) -> None:
        self._end_batch()
        base = int(match["base"])
        last = int(match["last"])
        count = int(match["count"] or NONE)
        sequence = int(match["sequence"])
        producer = int(match["producer"])
        producer_epoch = int(match["producer_epoch"])
        epoch = int(match["epoch"])
        is_transactional = match["transactional"] == b"true"
        self._batch = Header(line, last, count, producer, is_transactional, is_control=match["control"] == b"true")
        self._check_order(line, match.string, base, epoch)
        self._advance(line, base, last + 1, may_go_back=True)
        if self._batch.is_transactional or self._unmarked:
            self._follow_transactions(self._batch, match)
        has_fewer_records_than_offsets = 0 <= count <= last - base
        is_rewritten = match["delete_horizon"] or has_fewer_records_than_offsets
        if is_rewritten:
            self._file.builder.rewritten.add(self._log(line))
        copy = hash((self._file.name, self._folder))
        crc = NONE if is_rewritten else int(match["crc"])
        time_ms = int(match["time"])
        place = self._file.place(line)
        row = (copy, self._log(line), base, last, epoch, crc, producer, producer_epoch, sequence, time_ms, place)
        self._file.builder.batches.extend(row)
        if count != 0:
            self._range = self._add_message(line, base)
            self._range.span = Span(last - base + 1 if count == NONE else count, base, last)
            if is_transactional and match["control"] is None:  # it may as well be a marker
                self._range.status = Status.UNCERTAIN
        if b"isvalid: false" in match.string:
            self._report_damage(line, base, "the checksum of the batch is wrong")

    def _follow_transactions(self, batch: Header, match: re.Match[bytes]) -> None:
        unmarked = self._unmarked.setdefault(self._folder, {})
        time_ms = int(match["time"])
        # Old versions don't print isControl. There, a marker is a transactional batch without a sequence.
        is_old_marker = match["control"] is None and batch.is_transactional and int(match["sequence"]) < 0
        is_marker = batch.is_control or is_old_marker
        for producer, transaction in unmarked.items():
            if producer != batch.producer:
                transaction.follow(time_ms, is_of_broker=is_marker or b"LogAppendTime" in match.string)
        if is_marker:
            unmarked.pop(batch.producer, None)
        elif batch.is_transactional and batch.records and batch.producer not in unmarked:
            log = self._log(batch.line)
            place = self._file.place(batch.line)
            unmarked[batch.producer] = OpenTransaction(
                log,
                offset=int(match["base"]),
                place=place,
                producer=batch.producer,
                epoch=int(match["producer_epoch"]),
                begun_ms=time_ms,
            )

    def _add_old_record(self, line: int, match: re.Match[bytes]) -> None:
        """A record with the fields of its batch, or a message of Kafka 0.10 that may wrap compressed ones."""
        self._end_batch()
        digits, header, rest = match.groups()
        offset = int(digits)
        fields = {name.lower(): value for name, value in FIELD.findall(header)}
        size_field = b"valuesize" if b"valuesize" in fields else b"payloadsize"
        texts = (fields.get(name, b"") for name in (b"keysize", size_field, b"producerid"))
        key_size, value_size, producer = (int(text) if text.lstrip(b"-").isdigit() else NONE for text in texts)
        is_transactional = fields.get(b"istransactional") == b"true"
        self._batch = Header(line, offset, NONE, producer, is_transactional, is_control=False)
        if fields.get(b"isvalid") == b"false":
            self._report_damage(line, offset, "the checksum of the record is wrong")
        self._advance(line, offset, offset + 1)
        if b"size" in fields:  # the line of a batch in a later version of the tool
            self._range = self._add_message(line, offset)
            self._range.span = Span(messages=1, first_offset=offset, last_offset=offset)
        else:
            self._add_record(line, offset, (key_size, value_size), b" " + rest.lstrip(b" ") if rest.strip() else b"")

    def _add_record(self, line: int, offset: int, sizes: tuple[int, int], text: bytes) -> None:
        if self._range is not None:  # the records of the batch are printed, and take the place of its range
            self._entries.pop()
            self._range = None
        if self._batch is None:
            self._advance(line, offset, offset + 1)
            if not self._printed:
                reason = "no line of a batch is before them"
                rule = "such records may belong to a transaction, and are taken so"
                self._file.builder.omissions.append(NotExamined(f"{self._file.name}, from line {line}", reason, rule))
        self._printed += 1
        entry = self._add_message(line, offset)
        entry.sizes = sizes
        entry.text = [text]
        if text.startswith(b" endTxnMarker: "):
            entry.status = Status.FAILED
            producer = self._batch.producer if self._batch else NONE
            for record in self._open_entries.pop((self._partition or ("", NONE), producer), ()):
                record.status = Status.CERTAIN if text.startswith(b" endTxnMarker: COMMIT") else Status.FAILED
                if record.status == Status.FAILED and record.span is None and record is not entry:
                    self._aborted += 1

    def _end_segment(self) -> None:
        if self._batch is not None and self._entries:
            self._add(self._entries[-1].line, self._batch.last + 1, Status.POSITION)
        self._end_batch()

    def finish(self) -> None:
        """End the file."""
        self._end_segment()
        self.flush()
        for unmarked in self._unmarked.values():
            self._file.builder.open_transactions += unmarked.values()
        if self._aborted:
            self._file.contents = quantity(self._aborted, "aborted message")

    def flush(self) -> None:
        """Add the entries to the ledger."""
        file = self._file
        batch = Batch()
        parts = []
        statuses = []
        for entry in self._entries:
            if entry.span is None:
                key, value = (
                    _key_and_value(entry) if entry.status in (Status.CERTAIN, Status.UNCERTAIN) else (None, NOT_PRINTED)
                )
                batch.append(entry.line, entry.place, value, key)
                statuses.append(entry.status)
            else:
                topic, partition, _ = entry.place
                log = file.log(topic, partition, entry.line)
                marks: Marks = file.summarise(self._client, log, entry.span, entry.line)
                parts.append(records_of(marks, np.full(len(marks), UNKNOWN), entry.status))
        rows = Records.join([*parts, file.records(self._client, batch, np.array(statuses, np.int8))])
        rows = rows.where(np.argsort(rows.place, kind="stable"))
        file.builder.sends.append(rows.where(rows.status == Status.FAILED))
        file.builder.deliveries.append(rows.where(rows.status != Status.FAILED))
        self._entries = []


def _printed_size(entry: Entry) -> int:
    """The number of bytes that the key and the payload take, with their labels."""
    key, value = entry.sizes
    of_key = len(" key: ") + key if key >= 0 else 0
    of_value = len(" payload: ") + value if value >= 0 else 0
    return of_key + of_value


def _lacks_bytes(entry: Entry) -> bool:
    """Whether a record's key and payload are shorter than their sizes say, so that they go on in the next line."""
    is_printed = entry.text[0].startswith((b" key: ", b" payload: "))
    return is_printed and sum(map(len, entry.text)) + len(entry.text) <= _printed_size(entry)


def _key_and_value(entry: Entry) -> tuple[Any, Any]:
    """The key and the value of a record. They are known only if they are printed with their exact sizes."""
    text = b"\n".join(entry.text)
    key_size, value_size = entry.sizes
    if len(text) != _printed_size(entry):
        return None, (None if value_size < 0 else NOT_PRINTED)  # a negative size stands for null
    key = exact(text[len(" key: ") :][:key_size].decode("utf-8", "replace")) if key_size >= 0 else None
    value = exact(text[len(text) - value_size :].decode("utf-8", "replace")) if value_size >= 0 else None
    return None if key is NOT_PRINTED else key, value


def read_dump_log(file: ToolFile, _start: bytes, chunks: Iterable[bytes]) -> None:
    """Read the dump of one or more segments."""
    reader = DumpReader(file)
    for line, text in numbered_lines(chunks, file.name):
        reader.add_line(line, text.removesuffix(b"\r"))
    reader.finish()
