"""Reading a log: batches from an offset on, the offset for a time, and the aborted transactions in a range.

Source: Apache Kafka's LocalLog.read, UnifiedLog.fetchOffsetByTimestamp, FetchIsolation.
Left out: returning parts of files instead of bytes; ending a read at the end of a segment.
"""

from collections.abc import Iterable
from enum import Enum
from itertools import chain

from logproof.model.log.indexes.time_index import TimestampOffset
from logproof.model.log.indexes.transaction_index import AbortedTransaction
from logproof.model.log.local_log import LocalLog
from logproof.model.log.records.header import HEADER_BYTES
from logproof.model.log.segment import CHUNK_BYTES

__all__ = ["OffsetOutOfRange"]


class OffsetOutOfRange(ValueError):
    """The log doesn't have this offset, or no longer has it."""


class Isolation(Enum):
    """How far a reader may read: replicas to the end, consumers to the high watermark or the last stable offset."""

    LOG_END = "log_end"
    HIGH_WATERMARK = "high_watermark"
    TRANSACTIONS_COMMITTED = "transactions_committed"


def check_offset(offset: int, start_offset: int, log: LocalLog) -> None:
    """Raise OffsetOutOfRange if a log that starts at `start_offset` can't be read from `offset` on."""
    if not start_offset <= offset <= log.log_end_offset:
        bounds = f"{start_offset}..{log.log_end_offset}"
        raise OffsetOutOfRange(f"{log.directory}: offset {offset} is read; the log has {bounds}")


def read_batches(log: LocalLog, offset: int, bytes_max: int, end_offset: int) -> list[bytes]:
    """The batches from the one that contains `offset` (or the next one after it) up to `end_offset`.

    Returns at most `bytes_max` bytes, but at least one batch. The first one may start before `offset`.
    """
    batches = list[bytes]()
    bytes_left = bytes_max
    if offset >= end_offset:
        return batches
    chunk_bytes = min(max(bytes_max, HEADER_BYTES), CHUNK_BYTES)
    for stored in log.batches_from(offset, chunk_bytes):
        header = stored.header
        bytes_left -= header.size_bytes
        if header.last_offset >= end_offset or (batches and bytes_left < 0):
            break
        batches.append(bytes(stored.data))
        if bytes_left <= 0 or header.next_offset >= end_offset:
            break
    return batches


def find_time(log: LocalLog, timestamp: int, start_offset: int, end_offset: int) -> TimestampOffset | None:
    """The first record between `start_offset` and `end_offset` (exclusive) whose timestamp is at least `timestamp`."""
    for segment in log.segments[log.floor(start_offset) :]:
        result = segment.offset_for_time(timestamp, start_offset)
        if result is not None:
            return result if result.offset < end_offset else None
    return None


def find_aborted_transactions(log: LocalLog, start: int, end: int) -> list[AbortedTransaction]:
    """The aborted transactions with records or a marker between `start` and `end` (exclusive), ordered by marker."""
    indexes = (segment.transaction_index.entries for segment in log.segments[log.floor(start) :])
    return select_aborted_transactions(chain.from_iterable(indexes), start, end)


def select_aborted_transactions(index: Iterable[AbortedTransaction], start: int, end: int) -> list[AbortedTransaction]:
    """The entries of an index that have records or a marker between `start` and `end` (exclusive)."""
    selected = list[AbortedTransaction]()
    for entry in index:
        if entry.last_offset >= start and entry.first_offset < end:
            selected.append(entry)
        # Transactions that end later have no records below the last stable offset of this entry.
        if entry.last_stable_offset >= end:
            break
    return selected
