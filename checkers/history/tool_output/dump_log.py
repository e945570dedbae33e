"""Reads the output of kafka-dump-log for the segments of partitions: their batches, and their records if it has them.

    Dumping /data/orders-0/00000000000000000000.log
    Log starting offset: 0
    baseOffset: 0 lastOffset: 0 count: 1 ... producerId: -1 ... isTransactional: false isControl: false ...
    | offset: 0 CreateTime: 1 keySize: 2 valueSize: 5 sequence: -1 headerKeys: [] key: k1 payload: first

A dump counts as a reader of committed messages that went through each segment from its start to its end. The markers
and the records of aborted transactions are no deliveries, and explain the gaps that other readers have.

Source: Apache Kafka, DumpLogSegments.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from logproof.checkers.files.decompress import numbered_lines
from logproof.checkers.history.accounting.ledger import UNKNOWN, Marks, Records, Status, records_of
from logproof.checkers.history.history import NONE
from logproof.checkers.history.tool_output.json_records import exact
from logproof.checkers.history.tool_output.tool_file import BATCH_ROWS, NOT_PRINTED, Batch, ToolFile

BEGINNING = re.compile(r"^(?:Dumping .*\.log\s*$|baseOffset: [0-9]+ lastOffset: |\| offset: [0-9]+ )", re.MULTILINE)
SEGMENT = re.compile(rb"Dumping (?:(?:.*[/\\])?([^/\\]+)-([0-9]{1,10})[/\\]|.*[/\\])?[^/\\]*?(\.log)?\s*")
START = re.compile(rb"(?:Log s|S)tarting offset: ([0-9]{1,18})\s*")
BATCH = re.compile(
    rb"baseOffset: ([0-9]{1,18}) lastOffset: ([0-9]{1,18}) count: ([0-9]{1,10}) .*?producerId: (-?[0-9]{1,19}) "
    rb".*?isTransactional: (true|false)(?: isControl: (true|false))?"
)
RECORD = re.compile(
    rb"\| offset: ([0-9]{1,18}) .*?key[sS]ize: (-?[0-9]{1,10}) value[sS]ize: (-?[0-9]{1,10})"
    rb"(?:.*?headerKeys: \[.*?\])?(.*)",
    re.DOTALL,
)


@dataclass(slots=True)
class Entry:
    """A record, the range of a batch whose records are not printed, or a position. Its status may still change."""

    line: int
    place: tuple[str, int, int]
    status: Status
    sizes: tuple[int, int] = (NONE, NONE)
    text: list[bytes] = field(default_factory=list)
    span: tuple[int, int, int] | None = None


class DumpReader:
    """Reads one file."""

    def __init__(self, file: ToolFile) -> None:
        self._file, self._client = file, file.client()
        self._partition: tuple[str, int] | None = ("", NONE)
        """None within the dump of an index or a snapshot."""
        self._entries: list[Entry] = []
        self._open: dict[tuple[tuple[str, int], bytes], list[Entry]] = {}
        """The entries of each open transaction, by partition and producer."""
        self._batch: re.Match[bytes] | None = None
        self._range: Entry | None = None

    def add_line(self, line: int, text: bytes) -> None:
        """Read a line."""
        if found := SEGMENT.fullmatch(text):
            self._end_segment()
            self._partition = (
                ((found[1] or b"").decode("utf-8", "replace"), int(found[2] or NONE)) if found[3] else None
            )
            self._file.mark("assignments", self._client, NONE, 0, line)
        elif self._partition is None:
            return
        elif found := START.fullmatch(text):
            self._add(line, int(found[1]), Status.POSITION)
        elif found := BATCH.match(text):
            self._begin_batch(line, found)
        elif found := RECORD.match(text):
            self._add_record(line, found)
        elif self._entries and self._entries[-1].text and _lacks_bytes(self._entries[-1]):
            self._entries[-1].text.append(text)
        elif text.strip() and not text.startswith(b"|"):
            self._file.skip(line)

    def _add(self, line: int, offset: int, status: Status) -> Entry:
        assert self._partition is not None
        topic, partition = self._partition
        if partition == NONE:
            if self._file.options.partition is None:
                right = "dump the segment by a path with its directory, or name the partition with --partition"
                self._file.refuse(line, f"does not say which partition it is of; {right}")
            partition = self._file.options.partition
        self._entries.append(Entry(line, (topic, partition, offset), status))
        return self._entries[-1]

    def _add_message(self, line: int, offset: int) -> Entry:
        assert self._partition is not None
        if self._batch is None or self._batch[6] == b"true":
            return self._add(line, offset, Status.UNCERTAIN if self._batch is None else Status.FAILED)
        entry = self._add(line, offset, Status.UNCERTAIN if self._batch[5] == b"true" else Status.CERTAIN)
        if entry.status == Status.UNCERTAIN:
            self._open.setdefault((self._partition, self._batch[4]), []).append(entry)
        return entry

    def _begin_batch(self, line: int, found: re.Match[bytes]) -> None:
        if self._range is not None and self._batch is not None and self._batch[6] == b"true" and self._partition:
            self._open.pop((self._partition, self._batch[4]), None)  # its marker was not printed
        if len(self._entries) >= BATCH_ROWS and not self._open:
            self.flush()
        self._batch, self._range = found, None
        if int(found[3]):
            self._range = self._add_message(line, int(found[1]))
            self._range.span = (int(found[3]), int(found[1]), int(found[2]))
        if b"isvalid: false" in found.string.lower():
            self._file.builder.doubts.append(f"{self._file.name}, line {line}: the checksum of this batch is wrong.")

    def _add_record(self, line: int, found: re.Match[bytes]) -> None:
        if self._range is not None:
            self._entries.pop()
            self._range = None
        entry = self._add_message(line, int(found[1]))
        entry.sizes, entry.text = (int(found[2]), int(found[3])), [found[4]]
        if found[4].startswith(b" endTxnMarker: "):
            entry.status = Status.FAILED
            for each in self._open.pop((self._partition or ("", NONE), self._batch[4] if self._batch else b""), ()):
                each.status = Status.CERTAIN if found[4].startswith(b" endTxnMarker: COMMIT") else Status.FAILED

    def _end_segment(self) -> None:
        if self._batch is not None and self._entries:
            self._add(self._entries[-1].line, int(self._batch[2]) + 1, Status.POSITION)
        self._batch = self._range = None

    def finish(self) -> None:
        """End the file."""
        self._end_segment()
        self.flush()

    def flush(self) -> None:
        """Add the entries to the ledger."""
        file, batch, parts, statuses = self._file, Batch(), [], []
        for entry in self._entries:
            if entry.span is None:
                key, value = (
                    _split(entry) if entry.status in (Status.CERTAIN, Status.UNCERTAIN) else (None, NOT_PRINTED)
                )
                batch.append(entry.line, entry.place, value, key)
                statuses.append(entry.status)
            else:
                marks: Marks = file.summarise(
                    self._client, file.log(*entry.place[:2], entry.line), entry.span, entry.line
                )
                parts.append(records_of(marks, np.full(len(marks), UNKNOWN), entry.status))
        rows = Records.join([*parts, file.records(self._client, batch, np.array(statuses, np.int8))])
        rows = rows.where(np.argsort(rows.place, kind="stable"))
        file.builder.sends.append(rows.where(rows.status == Status.FAILED))
        file.builder.deliveries.append(rows.where(rows.status != Status.FAILED))
        self._entries = []


def _printed_size(entry: Entry) -> int:
    """The number of bytes that the key and the payload take, with their labels."""
    key, value = entry.sizes
    return (key >= 0) * (len(" key: ") + key) + (value >= 0) * (len(" payload: ") + value)


def _lacks_bytes(entry: Entry) -> bool:
    is_printed = entry.text[0].startswith((b" key: ", b" payload: "))
    return is_printed and sum(map(len, entry.text)) + len(entry.text) <= _printed_size(entry)


def _split(entry: Entry) -> tuple[Any, Any]:
    """The key and the value of a record. They are known only if they are printed with their exact sizes."""
    text, (key_size, value_size) = b"\n".join(entry.text), entry.sizes
    if len(text) != _printed_size(entry):
        return None, None if value_size < 0 else NOT_PRINTED
    key = exact(text[len(" key: ") :][:key_size].decode("utf-8", "replace")) if key_size >= 0 else None
    value = exact(text[len(text) - value_size :].decode("utf-8", "replace")) if value_size >= 0 else None
    return None if key is NOT_PRINTED else key, value


def read_dump_log(file: ToolFile, _start: bytes, chunks: Iterable[bytes]) -> None:
    """Read the dump of one or more segments."""
    reader = DumpReader(file)
    for line, text in numbered_lines(chunks, file.name):
        reader.add_line(line, text.removesuffix(b"\r"))
    reader.finish()
