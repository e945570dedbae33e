"""The header of a record batch, which has 61 bytes.

    byte  field                    type    checked by the CRC
       0  base offset              int64   no   the leader assigns it on append
       8  batch length             int32   no   bytes after this field: 49 and the records
      12  partition leader epoch   int32   no   the leader assigns it on append; -1 before
      16  magic                    int8    no   2
      17  CRC-32C                  uint32       of all bytes from the attributes to the end of the batch
      21  attributes               int16   yes  see below
      23  last offset delta        int32   yes  last offset - base offset; stays when compaction removes the last record
      27  base timestamp           int64   yes  of the first record; or the delete horizon (see below)
      35  max timestamp            int64   yes  of all records
      43  producer id              int64   yes  -1 for a producer that is not idempotent
      51  producer epoch           int16   yes  -1 for the same
      53  base sequence            int32   yes  -1 for the same; of the first record
      57  number of records        int32   yes  0 for a batch that keeps only its producer's last sequence
      61  records                          yes  compressed as a whole; see record.py

    attributes (bit 0 is the lowest)
      bits 0-2  compression: none, gzip, snappy, lz4, zstd
      bit 3     timestamps: 0 the producer's (create time), 1 the leader's: every record has the max timestamp
      bit 4     part of a transaction
      bit 5     control batch: its only record is a marker, see control.py
      bit 6     the base timestamp is the delete horizon: the time from which a compaction may remove the batch's
                tombstones and markers; the records' timestamps are relative to it
      the rest  unused: written as 0, ignored by readers

All integers are big-endian. The CRC leaves out the fields that a leader changes on append, so that it need not read the
rest.

Source: Apache Kafka's documentation, "Record Batch"; DefaultRecordBatch; KIP-98; KIP-534 for the delete horizon.
Left out: message formats 0 and 1, which Apache Kafka 4 no longer writes.
"""

import struct
from enum import IntEnum
from typing import NamedTuple

from logproof.model.log.records.compression import Compression
from logproof.model.log.records.corruption import CorruptBatch, TruncatedBatch
from logproof.model.log.records.varint import INT32_MAX, INT64_MAX, INT64_MIN, Bytes

__all__ = [
    "APPEND_TIME_BIT", "ATTRIBUTES_AT", "BATCH_LENGTH_MIN", "CHECKED", "COMPRESSION_MASK", "CONTROL_BIT",
    "DELETE_HORIZON_BIT", "HEADER_BYTES", "LEADER_EPOCH_AT", "LENGTH_AT", "LENGTH_END", "MAGIC", "MAGIC_AT",
    "NO_PRODUCER_ID", "NO_SEQUENCE", "NO_TIMESTAMP", "TRANSACTIONAL_BIT", "BatchHeader", "TimestampType", "peek_header",
]  # fmt: skip

MAGIC = 2
INT16_MAX = (1 << 15) - 1
HEADER_BYTES = 61
LENGTH_AT = 8
LENGTH_END = 12
LEADER_EPOCH_AT = 12
MAGIC_AT = 16
CRC_AT = 17
ATTRIBUTES_AT = 21
"""The start of the part that the CRC covers."""
BATCH_LENGTH_MIN = HEADER_BYTES - LENGTH_END

NO_TIMESTAMP = -1
NO_LEADER_EPOCH = -1
NO_PRODUCER_ID = -1
NO_PRODUCER_EPOCH = -1
NO_SEQUENCE = -1
NO_PRODUCER = (NO_PRODUCER_ID, NO_PRODUCER_EPOCH, NO_SEQUENCE)

COMPRESSION_MASK = 0b111
COMPRESSION_MAX = 4
APPEND_TIME_BIT = 1 << 3
TRANSACTIONAL_BIT = 1 << 4
CONTROL_BIT = 1 << 5
DELETE_HORIZON_BIT = 1 << 6

HEADER = struct.Struct(">qiibIhiqqqhii")
UNCHECKED = struct.Struct(">qiibI")
"""The first fields of the header, which the CRC does not cover. The last one is the CRC itself."""
CHECKED = struct.Struct(">hiqqqhii")
"""The rest of the header, which the CRC covers."""


class TimestampType(IntEnum):
    """Whether the timestamps of a batch were set by the producer or by the leader."""

    CREATE_TIME = 0
    LOG_APPEND_TIME = 1


class BatchHeader(NamedTuple):
    """The header of a batch, with its fields in the order of the format."""

    base_offset: int
    batch_length: int
    leader_epoch: int
    magic: int
    crc: int
    attributes: int
    last_offset_delta: int
    base_timestamp: int
    max_timestamp: int
    producer_id: int
    producer_epoch: int
    base_sequence: int
    record_count: int

    @property
    def size_bytes(self) -> int:
        """The size of the whole batch."""
        return LENGTH_END + self.batch_length

    @property
    def last_offset(self) -> int:
        """The offset of the last record that the batch originally had."""
        return self.base_offset + self.last_offset_delta

    @property
    def next_offset(self) -> int:
        """The offset after the batch."""
        return self.base_offset + self.last_offset_delta + 1

    @property
    def compression(self) -> Compression:
        """The codec of the records."""
        return Compression(self.attributes & COMPRESSION_MASK)

    @property
    def timestamp_type(self) -> TimestampType:
        """Whether the timestamps were set by the producer or by the leader."""
        return TimestampType.LOG_APPEND_TIME if self.attributes & APPEND_TIME_BIT else TimestampType.CREATE_TIME

    @property
    def is_transactional(self) -> bool:
        """Whether the records are part of a transaction."""
        return bool(self.attributes & TRANSACTIONAL_BIT)

    @property
    def is_control(self) -> bool:
        """Whether the record is a control record rather than a user's."""
        return bool(self.attributes & CONTROL_BIT)

    @property
    def has_delete_horizon(self) -> bool:
        """Whether a compaction has set the time from which tombstones and markers may be removed."""
        return bool(self.attributes & DELETE_HORIZON_BIT)

    @property
    def delete_horizon_ms(self) -> int | None:
        """The time from which the tombstones and markers of this batch may be removed, or None."""
        return self.base_timestamp if self.has_delete_horizon else None

    @property
    def last_sequence(self) -> int:
        """The sequence number of the last record, which wraps from 2^31-1 to 0, or -1 without sequence numbers."""
        if self.base_sequence == NO_SEQUENCE:
            return self.base_sequence
        return (self.base_sequence + self.last_offset_delta) & INT32_MAX


def peek_header(data: Bytes, at: int = 0) -> BatchHeader:
    """Decode the header at byte `at`. The batch may continue beyond the end of `data`.

    Raises CorruptBatch for a field that no valid batch has, and TruncatedBatch if there are fewer than 61 bytes.
    """
    available_bytes = len(data) - at
    if available_bytes < HEADER_BYTES:
        _check_beginning(data, at)
        raise TruncatedBatch("the end of the bytes", len(data), f"at least {at + HEADER_BYTES}", at)
    _check_magic(data[at + MAGIC_AT], at)
    header = BatchHeader._make(HEADER.unpack_from(data, at))
    check_fields(header, at)
    return header


def read_header(data: Bytes, at: int = 0) -> BatchHeader:
    """Decode the header at byte `at` of a complete batch, without checking its CRC.

    Raises CorruptBatch for a field that no valid batch has, and TruncatedBatch if bytes are missing.
    """
    header = peek_header(data, at)
    if len(data) - at < header.size_bytes:
        raise TruncatedBatch("the end of the bytes", len(data), f"at least {at + header.size_bytes}", at)
    return header


def check_fields(header: BatchHeader, at: int = 0) -> None:
    """Raise CorruptBatch for a field that no valid batch has, in a header at byte `at`."""
    offset, length, epoch, _, _, attributes, delta, first_ms, last_ms, id_, producer_epoch, sequence, count = header
    if not (
        0 <= delta <= INT32_MAX
        and 0 <= count <= delta + 1
        and 0 <= offset <= INT64_MAX - delta
        and BATCH_LENGTH_MIN <= length <= INT32_MAX
        and NO_LEADER_EPOCH <= epoch <= INT32_MAX
        and attributes & COMPRESSION_MASK <= COMPRESSION_MAX
        and INT64_MIN <= first_ms <= INT64_MAX
        and INT64_MIN <= last_ms <= INT64_MAX
        and NO_PRODUCER_ID <= id_ <= INT64_MAX
        and NO_PRODUCER_EPOCH <= producer_epoch <= INT16_MAX
        and NO_SEQUENCE <= sequence <= INT32_MAX
    ):
        raise _field_error(header, at)


def _field_error(header: BatchHeader, at: int) -> CorruptBatch:
    """The error for the first field that no valid batch has."""
    delta = max(header.last_offset_delta, 0)
    for field, position, value, lowest, highest in (
        ("base offset", 0, header.base_offset, 0, INT64_MAX - delta),
        ("batch length", LENGTH_AT, header.batch_length, BATCH_LENGTH_MIN, INT32_MAX),
        ("leader epoch", LEADER_EPOCH_AT, header.leader_epoch, NO_LEADER_EPOCH, INT32_MAX),
        ("compression", ATTRIBUTES_AT, header.attributes & COMPRESSION_MASK, 0, COMPRESSION_MAX),
        ("last offset delta", 23, header.last_offset_delta, 0, INT32_MAX),
        ("base timestamp", 27, header.base_timestamp, INT64_MIN, INT64_MAX),
        ("max timestamp", 35, header.max_timestamp, INT64_MIN, INT64_MAX),
        ("producer id", 43, header.producer_id, NO_PRODUCER_ID, INT64_MAX),
        ("producer epoch", 51, header.producer_epoch, NO_PRODUCER_EPOCH, INT16_MAX),
        ("base sequence", 53, header.base_sequence, NO_SEQUENCE, INT32_MAX),
        ("number of records", 57, header.record_count, 0, delta + 1),
    ):
        if not lowest <= value <= highest:
            return CorruptBatch(f"the {field}", value, f"{lowest}..{highest}", at + position)
    raise AssertionError(f"all fields are valid: {header}")


def _check_beginning(data: Bytes, at: int) -> None:
    """Check the available fields of an incomplete header."""
    if len(data) >= at + LENGTH_END:
        length = int.from_bytes(data[at + LENGTH_AT : at + LENGTH_END], "big", signed=True)
        if length < BATCH_LENGTH_MIN:
            raise CorruptBatch("the batch length", length, f"{BATCH_LENGTH_MIN}..{INT32_MAX}", at + LENGTH_AT)
    if len(data) > at + MAGIC_AT:
        _check_magic(data[at + MAGIC_AT], at)


def _check_magic(magic: int, at: int) -> None:
    if magic != MAGIC:
        raise CorruptBatch("the magic", magic, f"{MAGIC}", at + MAGIC_AT)
