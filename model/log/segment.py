"""A segment of a log: a file of consecutive record batches, and its indexes.

The indexes can be derived entirely from the batches, and both `append` and a rebuild after a crash use the same
function to update them. An index entry is used only if its batch exists; otherwise the segment is read from its start.
So a damaged index costs time, but never leads to a wrong result (see also index_checks.py).

Source: Apache Kafka's LogSegment, FileRecords.
Left out: segments whose offsets are too far apart for their indexes, which Apache Kafka splits (they were written by
versions before 2.0); random variation of the time to roll; preallocated files.
"""

from collections.abc import Iterator
from itertools import chain, dropwhile
from typing import NamedTuple

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.log.config import LogConfig
from logproof.model.log.disk import file_names
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import LogFile, join_path
from logproof.model.log.indexes.offset_index import OffsetIndex, OffsetPosition
from logproof.model.log.indexes.time_index import TimeIndex, TimestampOffset
from logproof.model.log.indexes.transaction_index import TransactionIndex
from logproof.model.log.records.batch import BatchHeader, CorruptBatch, peek_header, records
from logproof.model.log.records.header import HEADER_BYTES, LENGTH_AT, LENGTH_END, NO_TIMESTAMP

__all__ = ["Segment"]

CHUNK_BYTES = 1 << 16
FILE_BYTES_MAX = 2**31 - 1
"""The largest position that an offset index can store."""


class StoredBatch(NamedTuple):
    """A batch in a segment: its position in bytes, its header, all its bytes, and the path of the file."""

    position: int
    header: BatchHeader
    data: memoryview
    path: str


class SegmentState(Struct, frozen=True):
    """What judges see of a segment, besides its batches and its indexes."""

    size_bytes: int
    max_timestamp: int


@interface(
    parts="base_offset log_path offset_index time_index transaction_index",
    queries="path read batches batches_from end_offset offset_for_time",
    operations="create append complete flush_all truncate_to load_size load_indexes clear_indexes index_batch reopen",
)
class Segment:
    """The batches from `base_offset` on, up to the base offset of the next segment."""

    def __init__(self, disk: Disk, directory: str, base_offset: int, config: LogConfig, *, stage: str = "") -> None:
        """A segment whose files are not touched yet.

        `create` creates them; `load_size` and `load_indexes` read them.
        """
        self.base_offset = base_offset
        self.config = config
        self.size_bytes = 0
        self.created_ms = 0
        self._disk = disk
        self._directory = directory
        self._stage = stage
        self.log_path = self.path(file_names.LOG)
        """The path of the file with the batches."""
        self._largest = TimestampOffset(NO_TIMESTAMP, base_offset)
        self._first_timestamp: int | None = None
        path = self.path
        bytes_max = config.segment_index_bytes
        self.offset_index = OffsetIndex(disk, path(file_names.OFFSET_INDEX), base_offset, bytes_max)
        self.time_index = TimeIndex(disk, path(file_names.TIME_INDEX), base_offset, bytes_max)
        self.transaction_index = TransactionIndex(disk, path(file_names.TRANSACTION_INDEX), base_offset)

    def state(self) -> SegmentState:
        return SegmentState(size_bytes=self.size_bytes, max_timestamp=self.max_timestamp)

    def path(self, kind: str) -> str:
        """The path of one of its files."""
        return join_path(self._directory, LogFile(self.base_offset, kind, self._stage).name)

    @property
    def max_timestamp(self) -> int:
        """The largest timestamp of all records, or -1."""
        return self._largest.timestamp

    @property
    def first_timestamp(self) -> int:
        """The largest timestamp of the first batch, or -1. The time to roll is measured from it."""
        if self._first_timestamp is None:
            first = next(self.batches(), None)
            self._first_timestamp = NO_TIMESTAMP if first is None else first.header.max_timestamp
        return self._first_timestamp

    def create(self, now: int) -> None:
        """Create the file for the batches, and replace any leftover.

        Its name is durable after the directory was flushed.
        """
        if self._disk.exists(self.log_path):
            self._disk.remove(self.log_path)
        self._disk.create(self.log_path)
        self.created_ms = now

    def load_size(self, now: int) -> None:
        """Use the existing file of batches. The indexes must then be loaded or rebuilt."""
        self.size_bytes = self._disk.size(self.log_path)
        self.created_ms = now

    def load_indexes(self) -> None:
        """Read the indexes. Raises CorruptIndex if one is missing or inconsistent."""
        self.offset_index.load()
        self.time_index.load()
        self.transaction_index.load()
        self._largest = self.time_index.last

    def clear_indexes(self) -> None:
        """Remove all index entries, so that `index_batch` can be called again for all batches."""
        self.offset_index.truncate_to_entries(0)
        self.time_index.truncate_to_entries(0)
        self.transaction_index.truncate_to(self.base_offset)
        self._largest = TimestampOffset(NO_TIMESTAMP, self.base_offset)

    def append(self, header: BatchHeader, data: bytes) -> None:
        """Write a batch at the end. It is durable after `flush_log`."""
        assert self.holds(header), (self.log_path, header.base_offset)
        self._disk.write(self.log_path, self.size_bytes, data)
        position = self.size_bytes
        self.size_bytes += len(data)
        self.index_batch(header, position)

    def index_batch(self, header: BatchHeader, position: int) -> None:
        """Add a batch to the offset and time indexes. It must follow those that were added before."""
        if header.max_timestamp > self._largest.timestamp:
            self._largest = TimestampOffset(header.max_timestamp, header.last_offset)
        is_due = position - self.offset_index.last_position > self.config.index_interval_bytes
        if is_due and not self.offset_index.is_full and not self.time_index.is_full:
            self.offset_index.append(header.last_offset, position)
            self.time_index.append_if_later(self._largest)

    def holds(self, header: BatchHeader) -> bool:
        """Whether the offsets of a batch are close enough to the base offset for the indexes."""
        return self.base_offset <= header.base_offset and self.offset_index.can_hold(header.last_offset)

    def should_roll(self, header: BatchHeader, now: int) -> bool:
        """Whether a batch needs a new segment: because of size, time, full indexes, or an offset too far away."""
        if not self.offset_index.can_hold(header.last_offset):
            return True
        if not self.size_bytes:
            return False
        is_full = self.size_bytes > self.config.segment_bytes - header.size_bytes
        first = self.first_timestamp
        waited_ms = header.max_timestamp - first if first >= 0 else now - self.created_ms
        return is_full or waited_ms > self.config.segment_ms or self.offset_index.is_full or self.time_index.is_full

    def batches(self, position: int = 0, chunk_bytes: int = CHUNK_BYTES) -> Iterator[StoredBatch]:
        """Yield the batches from the one at `position` on, without checking their CRCs.

        Raises CorruptBatch at a batch that can't be read or is out of order. The order must be checked because the CRC
        doesn't cover the offset.
        """
        chunk = memoryview(b"")
        chunk_start = position
        offset = 0 if position else self.base_offset  # the lowest that the next batch may have
        path = self.log_path
        while position < self.size_bytes:
            left = self.size_bytes - position
            if len(chunk) - (position - chunk_start) < min(HEADER_BYTES, left):
                chunk = memoryview(self.read(position, chunk_bytes))
                chunk_start = position
            try:
                header = peek_header(chunk, position - chunk_start)
                if header.base_offset < offset:
                    raise CorruptBatch(
                        "the base offset", header.base_offset, f"at least {offset}", position - chunk_start
                    )
                if header.size_bytes > left:
                    allowed = f"at most {left - LENGTH_END}, which the file has"
                    raise CorruptBatch(
                        "the batch length", header.batch_length, allowed, position - chunk_start + LENGTH_AT
                    )
            except CorruptBatch as error:
                raise error.relocate(chunk_start, path) from None
            if len(chunk) - (position - chunk_start) < header.size_bytes:
                chunk = memoryview(self.read(position, max(chunk_bytes, header.size_bytes)))
                chunk_start = position
            in_chunk = position - chunk_start
            yield StoredBatch(position, header, chunk[in_chunk : in_chunk + header.size_bytes], path)
            position += header.size_bytes
            offset = header.next_offset

    def read(self, position: int, length: int) -> bytes:
        """Up to `length` bytes of the file from a position on."""
        return self._disk.read(self.log_path, position, max(0, min(length, self.size_bytes - position)))

    def batches_from(self, offset: int, chunk_bytes: int = CHUNK_BYTES) -> Iterator[StoredBatch]:
        """Yield the batches from an offset on, beginning with the one that contains it or the next one after it."""
        batches = self._batches_near(self.offset_index.lookup(offset), chunk_bytes)
        return dropwhile(lambda stored: stored.header.last_offset < offset, batches)

    def _batches_near(self, entry: OffsetPosition, chunk_bytes: int = CHUNK_BYTES) -> Iterator[StoredBatch]:
        """Yield the batches from that of an index entry on, or all batches if the entry has no matching batch."""
        if not entry.position:
            return self.batches(0, chunk_bytes)
        batches = self.batches(entry.position, chunk_bytes)
        try:
            first = next(batches, None)
        except CorruptBatch:
            first = None
        return chain([first], batches) if first is not None and matches_entry(first, entry) else self.batches()

    def has_batch_of(self, entry: OffsetPosition) -> bool:
        """Whether the batch of an index entry exists."""
        try:
            first = next(self.batches(entry.position, HEADER_BYTES), None)
        except CorruptBatch:
            return False
        return first is not None and matches_entry(first, entry)

    def end_offset(self) -> int:
        """The offset after the last batch, or the base offset if there are no batches."""
        end = self.base_offset
        for stored in self._batches_near(self.offset_index.last):
            end = stored.header.next_offset
        return end

    def end_before(self, offset: int) -> int:
        """The offset after the last batch that is entirely before `offset`."""
        end = self.base_offset
        for stored in self._batches_near(self.offset_index.lookup(offset - 1)):
            if stored.header.last_offset >= offset:
                break
            end = stored.header.next_offset
        return end

    def offset_for_time(self, timestamp: int, start_offset: int) -> TimestampOffset | None:
        """The first record from `start_offset` on whose timestamp is at least `timestamp`."""
        if self.max_timestamp < timestamp:
            return None
        for stored in self.batches_from(max(self.time_index.start_for(timestamp), start_offset)):
            if stored.header.max_timestamp >= timestamp:
                for record in records(stored.data):
                    if record.timestamp >= timestamp and record.offset >= start_offset:
                        return TimestampOffset(record.timestamp, record.offset)
        return None

    def truncate_to(self, position: int, end_offset: int) -> None:
        """Remove the batches from `position` on, which begin with `end_offset`.

        Flush the file before appending anything else. Otherwise a removed batch could reappear after a crash, behind a
        new batch that replaced its predecessor.
        """
        self._disk.truncate(self.log_path, position)
        self.size_bytes = position
        self.offset_index.truncate_to(position)
        self.transaction_index.truncate_to(end_offset)
        if not position:
            self._first_timestamp = None
        self.reopen()

    def reopen(self) -> None:
        """Prepare for appending again after the segment was completed or truncated. Raises CorruptBatch."""
        slots = len(self.offset_index)
        while slots and not self.has_batch_of(self.offset_index.last):
            slots -= 1
            self.offset_index.truncate_to_entries(slots)
        self.time_index.truncate_to(self.offset_index.last.offset + 1 if slots else self.base_offset)
        # The last entry is not trusted: find the largest timestamp again, from the entry before it on.
        self._largest = self.time_index.last_but_one
        for stored in self.batches_from(self._largest.offset):
            if stored.header.max_timestamp > self._largest.timestamp:
                self._largest = TimestampOffset(stored.header.max_timestamp, stored.header.last_offset)
        self.time_index.drop_last_unless(self._largest)

    def complete(self) -> None:
        """Add the largest timestamp as the last entry of the time index, because no more batches will follow."""
        self.time_index.append_if_later(self._largest)

    def flush_log(self) -> None:
        """Make all batches durable, provided that the name of the file is durable."""
        if not self.config.switches.segments_never_flushed:
            self._disk.flush(self.log_path)

    def flush_all(self) -> None:
        """Flush batches and indexes. They are durable after the directory was flushed, too."""
        self.flush_log()
        self.transaction_index.flush()
        self.time_index.flush()
        self.offset_index.flush()

    def flush_rebuilt(self) -> None:
        """Flush everything after indexes were rebuilt. A crash leaves either no offset index or a complete one.

        A segment without an offset index is known not to have been flushed.
        """
        self.flush_log()
        self.transaction_index.flush()
        self.time_index.flush()
        self._disk.flush_directory(self._directory)
        self.offset_index.replace()

    def move_to_stage(self, stage: str) -> None:
        """Rename the files for another stage, the file of batches first.

        The names are durable after the directory was flushed. If the disk fails meanwhile, the batches can still be
        read under the current name of their file.
        """
        log, *indexes = [self.path(kind) for kind in file_names.SEGMENT_KINDS]
        self._disk.rename(log, join_path(self._directory, LogFile(self.base_offset, file_names.LOG, stage).name))
        self._stage = stage
        self.log_path = self.path(file_names.LOG)
        for kind, path in zip(file_names.SEGMENT_KINDS[1:], indexes, strict=True):
            if self._disk.exists(path):
                self._disk.rename(path, self.path(kind))
        self.offset_index.path = self.path(file_names.OFFSET_INDEX)
        self.time_index.path = self.path(file_names.TIME_INDEX)
        self.transaction_index.path = self.path(file_names.TRANSACTION_INDEX)

    def remove(self) -> None:
        """Remove the files. The removal is durable after the directory was flushed."""
        for kind in file_names.SEGMENT_KINDS:
            if self._disk.exists(self.path(kind)):
                self._disk.remove(self.path(kind))


def matches_entry(stored: StoredBatch, entry: OffsetPosition) -> bool:
    """Whether a batch is the one for which an entry of the offset index was created."""
    return stored.header.last_offset == entry.offset
