"""Checks which batches a log accepts: a producer's batch without gaps, and a leader's batches in order.

The records of a producer's batch are all decoded. Apache Kafka's leader corrects a wrong max timestamp and clears the
attributes that only the log may set (append time, delete horizon); here, such a batch is refused. So is a batch with
more records and headers than there could be uncompressed records in `max_message_bytes`, which Apache Kafka accepts.

Of a leader's batches, only headers and CRCs are checked, as in Apache Kafka. A follower must store the same bytes as
its leader, and could do nothing but stop if it disagreed. After a compaction, the max timestamp is that of the
remaining records, or, if there are none, that of the original records.

Source: Apache Kafka's LogValidator, UnifiedLog.analyzeAndValidateRecords, MemoryRecordsBuilder, DefaultRecordBatch.
Left out: limits for timestamps.
"""

from collections.abc import Callable, Iterable, Iterator

from logproof.model.log.config import LogConfig
from logproof.model.log.records.batch import ITEMS_MAX, BatchHeader, TimestampType, check_batch, checked_records
from logproof.model.log.records.corruption import TruncatedBatch
from logproof.model.log.records.header import NO_PRODUCER_ID
from logproof.model.log.records.record import RECORD_BYTES_MIN

__all__ = ["InvalidRecord", "StaleLeaderEpoch", "UnexpectedOffset", "check_records", "split_batches"]


class InvalidRecord(ValueError):
    """The log doesn't accept this batch, although its bytes are well-formed."""


class StaleLeaderEpoch(InvalidRecord):
    """The leader's epoch is lower than one that the log already has."""


class UnexpectedOffset(ValueError):
    """A leader's batch doesn't continue the log."""


RecordCheck = Callable[[BatchHeader, bytes, LogConfig], None]


def check_producer_batch(header: BatchHeader, data: bytes, config: LogConfig, check: RecordCheck | None = None) -> None:
    """Raise InvalidRecord or CorruptBatch if a producer or coordinator may not send this batch.

    `check_batch` must have accepted it. `check` may be a faster function with the results of `check_records`.
    """
    if header.size_bytes != len(data):
        raise InvalidRecord(
            f"{len(data)} bytes for a batch of {header.size_bytes}; batches must be appended one by one"
        )
    offsets = header.last_offset_delta + 1
    if header.record_count != offsets:
        raise InvalidRecord(
            f"the batch has {header.record_count} records for {offsets} offsets; a new batch must not have gaps"
        )
    if header.size_bytes > config.max_message_bytes:
        raise InvalidRecord(f"the batch has {header.size_bytes} bytes; max_message_bytes is {config.max_message_bytes}")
    check_size(header, config)
    check_producer(header)
    (check or check_records)(header, data, config)


def check_records(header: BatchHeader, data: bytes, config: LogConfig) -> None:
    """Raise InvalidRecord or CorruptBatch if the records of a producer's batch don't match its header."""
    if header.timestamp_type is not TimestampType.CREATE_TIME:
        raise InvalidRecord("the timestamp type is the append time; a producer must use the creation time")
    if header.has_delete_horizon:
        raise InvalidRecord("the batch has a delete horizon; only a compaction may set one")
    decoded = checked_records(header, data, min(config.max_message_bytes // RECORD_BYTES_MIN, ITEMS_MAX))
    largest = max(record.timestamp for record in decoded)
    if header.max_timestamp != largest:
        raise InvalidRecord(f"the max timestamp is {header.max_timestamp}; that of the records is {largest}")
    if config.compacts and not header.is_control and any(record.key is None for record in decoded):
        raise InvalidRecord("a record has no key; in a compacted log, every record needs one")


def check_producer(header: BatchHeader) -> None:
    """Raise InvalidRecord if the producer fields of a batch are inconsistent."""
    id_ = header.producer_id
    epoch = header.producer_epoch
    sequence = header.base_sequence
    if id_ == NO_PRODUCER_ID:
        if header.is_transactional:
            raise InvalidRecord(f"the batch is transactional, but its producer id is {id_}; transactions need an id")
    elif epoch < 0:
        raise InvalidRecord(f"the epoch of producer {id_} is {epoch}; it must be at least 0")
    elif sequence < 0 and not header.is_control:
        raise InvalidRecord(f"the base sequence of producer {id_} is {sequence}; it must be at least 0")


def check_epoch(epoch: int, latest: int | None) -> None:
    """Raise StaleLeaderEpoch if a leader epoch is lower than the latest one (None if there is none)."""
    if latest is not None and epoch < latest:
        raise StaleLeaderEpoch(f"the leader epoch is {epoch}; it must be at least {latest}, the latest one")


def check_size(header: BatchHeader, config: LogConfig) -> None:
    """Raise InvalidRecord if a batch is too large for a segment, or has more records than can be read again."""
    if header.size_bytes > config.segment_bytes:
        raise InvalidRecord(f"the batch has {header.size_bytes} bytes; segment_bytes is {config.segment_bytes}")
    if header.record_count > ITEMS_MAX:
        raise InvalidRecord(f"the batch has {header.record_count} records; at most {ITEMS_MAX} are allowed")


def check_leader_batches(headers: Iterable[BatchHeader], config: LogConfig, end_offset: int, epoch: int) -> None:
    """Check that a leader's batches continue a log with this end offset and last epoch.

    Raises UnexpectedOffset or InvalidRecord.
    """
    for header in headers:
        check_size(header, config)
        if header.base_offset < end_offset or header.leader_epoch < epoch:
            raise UnexpectedOffset(
                f"the next batch has offset {header.base_offset} and leader epoch {header.leader_epoch}; "
                f"they must be at least {end_offset} and {epoch}"
            )
        end_offset = header.next_offset
        epoch = header.leader_epoch


def split_batches(data: bytes) -> Iterator[tuple[BatchHeader, bytes]]:
    """Yield the complete batches in a leader's response, after checking their CRCs. Raises CorruptBatch.

    A leader sends part of its file, of the requested length, so the last batch may be incomplete.
    """
    position = 0
    while position < len(data):
        try:
            header = check_batch(data, position)
        except TruncatedBatch:
            return
        yield header, data[position : position + header.size_bytes]
        position += header.size_bytes
