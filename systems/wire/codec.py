"""Requests and responses of any version as dicts, with kio as the codec.

kio has one class for each version of a message. Here, a request has the fields of its version, and a response may have
those of all versions: each version takes what it needs. Durations are numbers of ms.

Source: Apache Kafka's protocol guide; KIP-511 for an ApiVersions request that is too new.
"""

from __future__ import annotations

import dataclasses
import struct
import sys
import typing
from collections.abc import Callable, Mapping
from datetime import timedelta  # noqa: TID251 - it reads no clock
from functools import cache, partial
from io import BytesIO
from typing import Any, Final, NamedTuple, cast

from logproof.checkers.verdict import UserError

# kio registers strategies if it can import Hypothesis, which takes a second and leaves a folder `.hypothesis`.
sys.modules.setdefault("hypothesis", cast("Any", None))
try:
    from kio.index import load_request_schema, load_response_schema
    from kio.schema.errors import ErrorCode
    from kio.serial import entity_reader, entity_writer, readers
    from kio.serial._parse import get_reader
    from kio.serial.errors import SerialError
except ImportError as error:
    raise UserError("real clients need the extra `wire` of logproof: pip install 'kio>=0.6.5'") from error
finally:
    if sys.modules["hypothesis"] is None:
        del sys.modules["hypothesis"]

__all__ = [
    "ErrorCode",
    "Fields",
    "Header",
    "Malformed",
    "decode_request",
    "encode_response",
    "offset_commit_of_version_2",
    "read_header",
]

Fields = dict[str, Any]
Read = Callable[[bytes, int], tuple[Any, int]]
"""Returns the value at a position of a frame, and the position after it."""
HEADER: Final = struct.Struct(">hhi")
MILLISECOND: Final = timedelta(milliseconds=1)
BLANKS: Final[Mapping[str, object]] = {"string": "", "bytes": b"", "records": b"", "uuid": None, "datetime_i64": None}
"""What a field of a response has if nobody sets it, and the protocol has no default. For other types, it is 0."""
request_schema, response_schema = cache(load_request_schema), cache(load_response_schema)


class Malformed(Exception):
    """A frame is no request that a broker can answer. Its connection is closed."""


class Header(NamedTuple):
    """How every request begins."""

    api_key: int
    version: int
    correlation_id: int


def read_header(frame: bytes) -> Header:
    """The header of a frame without its size. Raises Malformed."""
    if len(frame) < HEADER.size:
        raise Malformed(f"a frame of {len(frame)} bytes is too short for the header of a request")
    return Header(*HEADER.unpack_from(frame))


def offset_commit_of_version_2(frame: bytes) -> bytes:
    """An OffsetCommit of version 1 as one of version 2, which has the same response. Raises Malformed.

    Apache Kafka 4 has dropped version 1, and so has kio. Old versions of sarama send it without asking. It has a
    timestamp for each partition, and no retention time.
    """
    rest = BytesIO(frame[HEADER.size :])

    def take(size: int) -> bytes:
        if len(data := rest.read(size)) < size:
            raise Malformed("no OffsetCommitRequest of version 1: it ends too soon")
        return data

    def string() -> bytes:
        return (size := take(2)) + take(max(int.from_bytes(size, signed=True), 0))

    parts = [HEADER.pack(*read_header(frame)._replace(version=2)), string(), string(), take(4), string(), b"\xff" * 8]
    parts.append(topics := take(4))
    for _ in range(int.from_bytes(topics)):
        parts += string(), (partitions := take(4))
        for _ in range(int.from_bytes(partitions)):
            parts += take(20)[:12], string()
    return b"".join(parts)


def decode_request(header: Header, frame: bytes) -> tuple[str, Fields]:
    """The client id and the fields of a request. Raises Malformed."""
    schema: Any = request_schema(header.api_key, header.version)
    try:
        head, size = entity_reader(schema.__header_schema__)(frame, 0)
        body, _ = read_entity(schema, frame, size)
    except (SerialError, ValueError, LookupError, OverflowError, TypeError) as error:
        reason = str(error) or type(error).__name__
        raise Malformed(f"no {schema.__name__} of version {header.version}: {reason}") from error
    return head.client_id or "", body


def read_entity(schema: Any, frame: bytes, at: int) -> tuple[Fields, int]:
    """The fields of an entity, and its end. Tagged fields are left out: only brokers send them.

    kio's own reader of entities reserves the memory for an array before it has seen that the elements are there.
    """
    values: Fields = {}
    is_flexible = schema.__flexible__
    for field, read in readers_of(schema):
        if field.is_array:
            count, size = (readers.read_compact_array_length if is_flexible else readers.read_legacy_array_length)(
                frame, at
            )
            if count in (None, -1) and not field.is_nullable:
                raise ValueError(f"{field.name} of {schema.__name__} is null, which it can't be")
            values[field.name], at = read_array(field, read, frame, at + size, count)
        else:
            values[field.name], at = read(frame, at)
    tags, size = readers.read_unsigned_varint(frame, at) if is_flexible else (0, 0)
    at += size
    for _ in range(tags):
        at += readers.read_unsigned_varint(frame, at)[1]
        at += sum(readers.read_unsigned_varint(frame, at))
    if at > len(frame):
        raise ValueError("a tagged field is longer than the frame")
    return values, at


def read_array(field: Field, read: Read, frame: bytes, at: int, count: int | None) -> tuple[list[Any] | None, int]:
    """So many elements, or null, and their end."""
    if count is None or count == -1:
        return None, at
    if not 0 <= count <= len(frame) - at:
        raise ValueError(f"{field.name} claims {count:,} elements in {len(frame) - at} bytes")
    items = list[Any]()
    for _ in range(count):
        item, at = read(frame, at)
        items.append(item)
    return items, at


@cache
def readers_of(schema: Any) -> tuple[tuple[Field, Read], ...]:
    """The fields that every such entity has, each with what reads it or one of its elements."""

    def reader_of(field: Field) -> Read:
        if field.nested is not None:
            return partial(read_entity, field.nested)
        kind = field.kind.replace("timedelta_i", "int")
        read_value = get_reader(kind, schema.__flexible__, field.is_nullable and not field.is_array)

        def read(frame: bytes, at: int) -> tuple[Any, int]:
            value, size = read_value(frame, at)
            return value, at + size

        return read

    return tuple((field, reader_of(field)) for field in layout_of(schema) if not field.is_tagged)


def encode_response(header: Header, fields: Fields) -> bytes:
    """The frame, with its size, that answers a request."""
    schema: Any = response_schema(header.api_key, header.version)
    buffer = BytesIO()
    entity_writer(schema.__header_schema__)(buffer, schema.__header_schema__(correlation_id=header.correlation_id))
    entity_writer(schema)(buffer, entity_of(schema, fields))
    return buffer.tell().to_bytes(4) + buffer.getvalue()


class Field(NamedTuple):
    """A field of an entity: its type in the protocol, or the entity that it holds."""

    name: str
    kind: str
    nested: type | None
    is_array: bool
    has_default: bool
    is_nullable: bool
    is_tagged: bool


@cache
def layout_of(schema: type) -> tuple[Field, ...]:
    """The fields of an entity."""
    found = list[Field]()
    for field in dataclasses.fields(schema):
        options = (field.type, *typing.get_args(field.type))
        parts = (*options, *(inner for option in options for inner in typing.get_args(option)))
        nested = next((part for part in parts if isinstance(part, type) and dataclasses.is_dataclass(part)), None)
        is_array = any(typing.get_origin(option) is tuple for option in options)
        kind = field.metadata.get("kafka_type", "")
        has_default = field.default is not dataclasses.MISSING
        found.append(
            Field(field.name, kind, nested, is_array, has_default, type(None) in options, "tag" in field.metadata)
        )
    return tuple(found)


def entity_of(schema: type, fields: Fields) -> Any:
    """An entity with those fields that its version has."""
    values: Fields = {}
    for field in layout_of(schema):
        if field.name in fields:
            value = fields[field.name]
        elif field.has_default:
            continue
        else:
            value = () if field.is_array else {} if field.nested else BLANKS.get(field.kind, 0)
        is_array = field.is_array and value is not None
        values[field.name] = tuple(typed(field, item) for item in value) if is_array else typed(field, value)
    return schema(**values)


def typed(field: Field, value: Any) -> Any:
    """A value as kio wants it."""
    if value is None:
        return None
    if field.nested is not None:
        return entity_of(field.nested, value)
    if field.kind == "error_code":
        return ErrorCode(int(value))
    return value * MILLISECOND if field.kind.startswith("timedelta") else value
