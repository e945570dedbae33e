"""The records in a batch, each of which is encoded relative to the base offset and base timestamp of the batch.

    length           varint   bytes after this field
    attributes       int8     unused: written as 0, ignored by readers
    timestamp delta  varlong  timestamp - base timestamp
    offset delta     varint   offset - base offset
    key length       varint   -1 for no key
    key              bytes
    value length     varint   -1 for no value: a tombstone
    value            bytes
    headers          varint   how many, and for each of them:
      key length     varint
      key            UTF-8, see Header
      value length   varint   -1 for no value
      value          bytes

Source: Apache Kafka's documentation, "Record format"; DefaultRecord.
Left out: reading a record without its key, value or headers.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from logproof.model.log.records.corruption import CorruptBatch
from logproof.model.log.records.varint import (
    INT64_MAX,
    INT64_MIN,
    decode_varint,
    decode_varlong,
    encode_varint,
    encode_varlong,
)

__all__ = ["ITEMS_MAX", "RECORD_BYTES_MIN", "Record"]

Header = tuple[str, bytes | None]
"""A header's key and value. Brokers accept any bytes as a key; bytes that are not UTF-8 are decoded as in PEP 383."""

RECORD_BYTES_MIN = 7
"""The size of the smallest record: one byte for each of its seven fields."""
NULL = b"\x01"
"""The encoded length -1."""
PLAIN_MAX = 8191
"""The largest number whose varint has two bytes."""
ITEMS_MAX = 1 << 18
"""The default limit for the number of records and headers in a batch. Apache Kafka has no such limit, although millions
of them can be compressed to a few bytes and then take much time and memory to decode."""


class InvalidBatch(ValueError):
    """The format can't represent this batch."""


@dataclass(frozen=True, slots=True, init=False)
class Record:
    """A record as the producer sent it. `timestamp` is in ms. A record without a value is a tombstone."""

    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: tuple[Header, ...]

    def __init__(
        self,
        offset: int,
        timestamp: int,
        key: bytes | None,
        value: bytes | None,
        headers: tuple[Header, ...] = (),
    ) -> None:
        _set_offset(self, offset)
        _set_timestamp(self, timestamp)
        _set_key(self, key)
        _set_value(self, value)
        _set_headers(self, headers)


_set_offset, _set_timestamp, _set_key, _set_value, _set_headers = (
    Record.__dict__[field].__set__ for field in Record.__slots__
)
"""Setters for the fields of a frozen record. They take half the time of `object.__setattr__`, which dominates decoding.
"""


class RecordBase(NamedTuple):
    """The base offset and base timestamp of a batch, the largest offset it may have, and a limit (see ITEMS_MAX)."""

    offset: int
    timestamp: int
    last_offset: int
    items_max: int = ITEMS_MAX


class _Varints(dict[int, bytes]):
    """Maps numbers to varints. Small ones are precomputed, and others are computed when needed."""

    def __missing__(self, number: int) -> bytes:
        return encode_varint(number)


_VARINTS = _Varints({number: encode_varint(number) for number in range(-64, PLAIN_MAX + 1)})
"""Precomputed from -64, the lowest number with one byte, up to PLAIN_MAX."""


def encode_records(records: Sequence[Record], base: RecordBase) -> bytes:
    """Encode records, one after the other.

    Raises InvalidBatch if their offsets don't strictly increase within the range of the base, and OverflowError for a
    delta or a length that is too large for a varint.
    """
    varints = _VARINTS
    base_offset = base.offset
    base_timestamp = base.timestamp
    previous = base.offset - 1
    last = base.last_offset
    parts = list[bytes]()
    for record in records:
        offset = record.offset
        timestamp_delta = record.timestamp - base_timestamp
        if not previous < offset <= last:
            raise InvalidBatch(f"the offset of a record is {offset}; it should be {previous + 1}..{last}")
        previous = offset
        key = record.key
        value = record.value
        headers = record.headers
        fields = b"".join(
            (
                b"\0",  # the attributes
                # Beyond the precomputed range, the table would encode a varint, and this is a varlong.
                varints[timestamp_delta] if -64 <= timestamp_delta < 8192 else encode_varlong(timestamp_delta),
                varints[offset - base_offset],
                NULL if key is None else varints[len(key)] + key,
                NULL if value is None else varints[len(value)] + value,
                _encode_headers(headers) if headers else b"\0",  # 0 headers
            )
        )
        parts += (varints[len(fields)], fields)
    return b"".join(parts)


def _encode_headers(headers: tuple[Header, ...]) -> bytes:
    parts = [encode_varint(len(headers))]
    for key, value in headers:
        name = key.encode(errors="surrogateescape")
        parts += (encode_varint(len(name)), name, NULL if value is None else encode_varint(len(value)) + value)
    return b"".join(parts)


def decode_records(data: bytes, position: int, count: int, base: RecordBase) -> list[Record]:
    """Decode the `count` records that fill `data` from byte `position` to its end. Raises CorruptBatch."""
    room = min((len(data) - position) // RECORD_BYTES_MIN, base.items_max)
    if count > room:
        raise CorruptBatch("the number of records", count, f"at most {room}, for which there is room", position)
    decoded = list[Record]()
    headers_left = base.items_max - count
    while len(decoded) < count:
        # The fast path does not check timestamps, so it runs only where no plain delta can overflow.
        if base.timestamp <= INT64_MAX - PLAIN_MAX:
            position = _decode_plain_records(data, position, base, decoded, count)
        if len(decoded) < count:
            record, position = _decode_record(data, position, base, decoded, headers_left)
            decoded.append(record)
            headers_left -= len(record.headers)
    if position != len(data):
        raise CorruptBatch("the number of bytes after the last record", len(data) - position, "0", position)
    return decoded


# The fast path of decoding. A plain record has no headers, a key shorter than 64 bytes, and deltas and lengths from 0
# to PLAIN_MAX. So its varints have one or two bytes, and that of the key length has one. For speed, they are decoded
# inline, and checked together at the end.
#
# Each `x, cursor = ...` reads a field and moves on. A first byte above 127 means that a second one follows, and
# subtracting 128 clears that mark. The numbers stay in zigzag form until they are used: `>> 1` gives the value, and 1
# stands for the length -1. That length is then set to 0, so that it does not count as negative.
def _decode_plain_records(data: bytes, position: int, base: RecordBase, decoded: list[Record], count: int) -> int:
    """Append records from byte `position` on to `decoded` while they are plain and valid. Returns where they end."""
    base_offset = base.offset
    base_timestamp = base.timestamp
    previous = _previous_offset(decoded, base)
    last = base.last_offset
    try:
        for _ in range(count - len(decoded)):
            length = data[position]
            cursor = position + 1
            if length > 127:
                length, cursor = length + (data[cursor] << 7) - 128, cursor + 1
            end = cursor + (length >> 1)
            timestamp, cursor = data[cursor + 1], cursor + 2  # skips the attributes
            if timestamp > 127:
                timestamp, cursor = timestamp + (data[cursor] << 7) - 128, cursor + 1
            offset, cursor = data[cursor], cursor + 1
            if offset > 127:
                offset, cursor = offset + (data[cursor] << 7) - 128, cursor + 1
            key_length, cursor = data[cursor], cursor + 1
            if key_length == 1:
                key = None
                key_length = 0
            else:
                key, cursor = data[cursor : cursor + (key_length >> 1)], cursor + (key_length >> 1)
            value_length, cursor = data[cursor], cursor + 1
            if value_length > 127:
                value_length, cursor = value_length + (data[cursor] << 7) - 128, cursor + 1
            if value_length == 1:
                value = None
                value_length = 0
            else:
                value, cursor = data[cursor : cursor + (value_length >> 1)], cursor + (value_length >> 1)
            # Any bit here means a negative number (the lowest bit in zigzag), or a longer varint.
            unusual = (length | timestamp | offset | value_length) & ~(2 * PLAIN_MAX) | key_length & 0x81
            header_count = data[cursor]
            offset = base_offset + (offset >> 1)
            if unusual or header_count or cursor + 1 != end or not previous < offset <= last:
                break
            decoded.append(Record(offset, base_timestamp + (timestamp >> 1), key, value))
            previous = offset
            position = end
    except IndexError:
        pass  # The data ends within a record, which `_decode_record` reports.
    return position


def _decode_record(
    data: bytes, position: int, base: RecordBase, decoded: list[Record], headers_max: int
) -> tuple[Record, int]:
    """Decode the record at byte `position`, which follows those in `decoded`.

    Returns it and its end. Raises CorruptBatch.
    """
    start = position
    length, position = decode_varint(data, position)
    end = position + length
    if not RECORD_BYTES_MIN - 1 <= length <= len(data) - position:
        raise CorruptBatch("the length of a record", length, f"{RECORD_BYTES_MIN - 1}..{len(data) - position}", start)
    timestamp, position = _decode_timestamp(data, position + 1, base)  # after the attributes
    offset, position = _decode_offset(data, position, base, _previous_offset(decoded, base))
    key, position = _decode_bytes(data, position, end)
    value, position = _decode_bytes(data, position, end)
    headers, position = _decode_headers(data, position, end, headers_max)
    if position != end:
        raise CorruptBatch(
            "the length of a record", length, f"{length + position - end}, the length of its fields", start
        )
    return Record(offset, timestamp, key, value, headers), end


def _previous_offset(decoded: list[Record], base: RecordBase) -> int:
    return decoded[-1].offset if decoded else base.offset - 1


def _decode_timestamp(data: bytes, position: int, base: RecordBase) -> tuple[int, int]:
    delta, end = decode_varlong(data, position)
    timestamp = base.timestamp + delta
    if not INT64_MIN <= timestamp <= INT64_MAX:
        raise CorruptBatch("the timestamp", timestamp, "-2^63..2^63-1", position)
    return timestamp, end


def _decode_offset(data: bytes, position: int, base: RecordBase, previous: int) -> tuple[int, int]:
    delta, end = decode_varint(data, position)
    offset = base.offset + delta
    if not previous < offset <= base.last_offset:
        raise CorruptBatch("the offset of a record", offset, f"{previous + 1}..{base.last_offset}", position)
    return offset, end


def _decode_bytes(data: bytes, position: int, end: int) -> tuple[bytes | None, int]:
    length, start = decode_varint(data, position)
    if length == -1:
        return None, start
    if not 0 <= length <= end - start:
        raise CorruptBatch("the length of a field", length, f"-1..{end - start}", position)
    return data[start : start + length], start + length


def _decode_headers(data: bytes, position: int, end: int, headers_max: int) -> tuple[tuple[Header, ...], int]:
    start = position
    count, position = decode_varint(data, position)
    most = min((end - position) // 2, headers_max)  # A header has at least a byte for each of its two lengths.
    if not 0 <= count <= most:
        raise CorruptBatch("the number of headers", count, f"0..{max(0, most)}", start)
    headers = list[Header]()
    for _ in range(count):
        start = position
        key, position = _decode_bytes(data, position, end)
        if key is None:
            raise CorruptBatch("the key of a header", "null", "a string", start)
        value, position = _decode_bytes(data, position, end)
        headers.append((key.decode(errors="surrogateescape"), value))
    return tuple(headers), position
