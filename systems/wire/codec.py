"""Requests and responses of any version as dicts, read and written by kio's schemas.

kio has one class for each version of a message. Here, what is read has the fields of its version, and what is written
may have those of all versions: each version takes what it needs. Durations and times are numbers of ms.

kio's own readers reserve the memory for an array before they have seen its elements, and its writers need an object
for each entity. So only its schemas are used, and the tests compare the bytes with its own.

Source: Apache Kafka's protocol guide; KIP-482 for tagged fields, KIP-893 for structs that are null, KIP-511 for
the response to an ApiVersions request that is too new.
"""

from __future__ import annotations

import dataclasses
import struct
import sys
import typing
from collections.abc import Callable, Mapping
from datetime import timedelta  # noqa: TID251 - it reads no clock
from functools import cache
from typing import Any, Final, NamedTuple, cast
from uuid import UUID

from logproof.checkers.verdict import UserError

# kio registers strategies if it can import Hypothesis, which takes a second and leaves a folder `.hypothesis`.
sys.modules.setdefault("hypothesis", cast("Any", None))
try:
    from kio.index import load_request_schema, load_response_schema
    from kio.schema.errors import ErrorCode as ErrorCode  # noqa: PLC0414 - it is exported
    from kio.schema.index import api_key_map
except ImportError as error:
    raise UserError("Kafka's protocol needs the extra `wire` of logproof: pip install 'kio>=0.6.5'") from error
finally:
    if sys.modules["hypothesis"] is None:
        del sys.modules["hypothesis"]

Fields = dict[str, Any]
API_KEYS: Final = {name.title().replace("_", ""): key for key, name in api_key_map.items()}
HEADER: Final = struct.Struct(">hhi")
NUMBERS: Final[Mapping[str, str]] = {
    "bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d",
    "error_code": "h", "timedelta_i32": "i", "timedelta_i64": "q", "datetime_i64": "q",
}  # fmt: skip
BLANKS: Final[Mapping[str, object]] = {"string": "", "bytes": b"", "records": b"", "uuid": None, "datetime_i64": -1}
"""What a field has if nobody sets it, and the protocol has no default. For other types, it is 0."""
ELEMENTS_MAX: Final = 1_000_000
"""So many elements all arrays of a message may have together. One that takes two bytes becomes a dict of 200."""
request_schema, response_schema = cache(load_request_schema), cache(load_response_schema)


class Malformed(ValueError):
    """A frame is no message that can be read. A broker closes its connection."""


class Header(NamedTuple):
    """How every request begins."""

    api_key: int
    version: int
    correlation_id: int


class Cursor:
    """A position in a frame. Its methods raise ValueError at the end of the frame."""

    __slots__ = "at", "elements", "frame"

    def __init__(self, frame: bytes, at: int) -> None:
        self.frame, self.at, self.elements = frame, at, 0

    def take(self, size: int) -> bytes:
        """The next bytes."""
        start = self.at
        end = self.at = start + size
        if not start <= end <= len(self.frame):
            raise ValueError(f"a field claims {size:,} bytes where {len(self.frame) - start:,} are left")
        return self.frame[start:end]

    def varint(self) -> int:
        """The next unsigned number of up to five bytes."""
        if self.at < len(self.frame) and (value := self.frame[self.at]) < 0x80:
            self.at += 1
            return value
        value = 0
        for shift in (0, 7, 14, 21, 28):
            (byte,) = self.take(1)
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
        raise ValueError("a varint has more than five bytes")

    def count(self, name: str, count: int) -> range:
        """The elements of an array, if the frame has room for them."""
        self.elements += count
        if not 0 <= count <= len(self.frame) - self.at:
            raise ValueError(f"{name} claims {count:,} elements in {len(self.frame) - self.at} bytes")
        if self.elements > ELEMENTS_MAX:
            raise ValueError(f"its arrays have more than {ELEMENTS_MAX:,} elements")
        return range(count)


class Coder(NamedTuple):
    """Reads and writes the values of one type."""

    read: Callable[[Cursor], Any]
    write: Callable[[Any], bytes]


class Field(NamedTuple):
    """A field of an entity: its type in the protocol, or the entity that it holds."""

    name: str
    kind: str
    nested: type | None
    is_array: bool
    is_nullable: bool
    tag: int | None
    default: Any


# -- messages


def read_header(frame: bytes) -> Header:
    """The header of a frame without its size. Raises Malformed."""
    if len(frame) < HEADER.size:
        raise Malformed(f"a frame of {len(frame)} bytes is too short for the header of a request")
    return Header(*HEADER.unpack_from(frame))


def decode_request(header: Header, frame: bytes) -> tuple[str, Fields]:
    """The client id and the fields of a request. Raises Malformed."""
    head, body = decode(request_schema(header.api_key, header.version), frame)
    return head["client_id"] or "", body


def decode_response(header: Header, frame: bytes) -> Fields:
    """The fields of the response to a request with some header. Raises Malformed."""
    is_too_new = header.api_key == API_KEYS["ApiVersions"] and frame[4:6] == ErrorCode.unsupported_version.to_bytes(2)
    return decode(response_schema(header.api_key, 0 if is_too_new else header.version), frame)[1]


def encode_request(header: Header, client_id: str, fields: Fields) -> bytes:
    """The frame of a request, with its size."""
    head = dict(zip(("request_api_key", "request_api_version", "correlation_id"), header, strict=True))
    return encode(request_schema(header.api_key, header.version), head | {"client_id": client_id}, fields)


def encode_response(header: Header, fields: Fields) -> bytes:
    """The frame, with its size, that answers a request."""
    return encode(response_schema(header.api_key, header.version), {"correlation_id": header.correlation_id}, fields)


def decode(schema: Any, frame: bytes) -> tuple[Fields, Fields]:
    """The header and the body of a message. Raises Malformed."""
    cursor = Cursor(frame, 0)
    try:
        return entity_coder(schema.__header_schema__).read(cursor), entity_coder(schema).read(cursor)
    except ValueError as error:
        raise Malformed(f"no {schema.__name__} of version {schema.__version__}: {error}") from error


def encode(schema: Any, head: Fields, body: Fields) -> bytes:
    """A message with its size."""
    first, rest = entity_coder(schema.__header_schema__).write(head), entity_coder(schema).write(body)
    return b"".join(((len(first) + len(rest)).to_bytes(4), first, rest))


def offset_commit_of_version_2(frame: bytes) -> bytes:
    """An OffsetCommit of version 1 as one of version 2, which has the same response. Raises Malformed.

    Apache Kafka 4 has dropped version 1, and so has kio. Old versions of sarama send it without asking. It has a
    timestamp for each partition, and no retention time.
    """
    take, head = Cursor(frame, HEADER.size).take, HEADER.pack(*read_header(frame)._replace(version=2))

    def string() -> bytes:
        return (size := take(2)) + take(max(int.from_bytes(size, signed=True), 0))

    try:
        parts = [head, string(), string(), take(4), string(), b"\xff" * 8, topics := take(4)]
        for _ in range(int.from_bytes(topics)):
            parts += string(), (partitions := take(4))
            for _ in range(int.from_bytes(partitions)):
                parts += take(20)[:12], string()
    except ValueError:
        raise Malformed("no OffsetCommitRequest of version 1: it ends too soon") from None
    return b"".join(parts)


# -- entities


@cache
def layout_of(schema: type) -> tuple[Field, ...]:
    """The fields of an entity."""
    found = list[Field]()
    for field in dataclasses.fields(schema):
        options = (field.type, *typing.get_args(field.type))
        parts = (*options, *(inner for option in options for inner in typing.get_args(option)))
        nested = next((part for part in parts if isinstance(part, type) and dataclasses.is_dataclass(part)), None)
        is_array = any(typing.get_origin(option) is tuple for option in options)
        kind, default = field.metadata.get("kafka_type", ""), cast("Any", field.default)
        if default is dataclasses.MISSING or dataclasses.is_dataclass(default) or kind == "datetime_i64":
            default = () if is_array else {} if nested else BLANKS.get(kind, 0)
        elif isinstance(default, timedelta):
            default //= timedelta(milliseconds=1)
        is_nullable = type(None) in options
        default = None if field.name == "error_message" else default
        found.append(Field(field.name, kind, nested, is_array, is_nullable, field.metadata.get("tag"), default))
    return tuple(found)


@cache
def entity_coder(schema: Any) -> Coder:
    """That of an entity. Tagged fields are only there if they are set."""
    layout, is_flexible = layout_of(schema), schema.__flexible__
    plain = [(it.name, it.default, *field_coder(schema, it)) for it in layout if it.tag is None]
    tagged = {it.tag: (it.name, field_coder(schema, it)) for it in layout if it.tag is not None}

    def read(cursor: Cursor) -> Fields:
        values = {name: read_value(cursor) for name, _, read_value, _ in plain}
        for _ in cursor.count("the list of tags", tags) if is_flexible and (tags := cursor.varint()) else ():
            known, data = tagged.get(cursor.varint()), cursor.take(cursor.varint())
            if known is not None:
                values[known[0]] = known[1].read(Cursor(data, 0))
        return values

    def write(values: Fields) -> bytes:
        parts = [write_value(values.get(name, default)) for name, default, _, write_value in plain]
        if tagged:
            given = [(tag, it.write(values[name])) for tag, (name, it) in sorted(tagged.items()) if name in values]
            parts += varint(len(given)), *(varint(tag) + varint(len(data)) + data for tag, data in given)
        elif is_flexible:
            parts.append(b"\0")
        return b"".join(parts)

    return Coder(read, write)


def field_coder(schema: Any, field: Field) -> Coder:
    """That of a field. The client id of a header has its old form in all versions."""
    is_compact = schema.__flexible__ and (schema.__name__, field.name) != ("RequestHeader", "client_id")
    name, is_nullable = f"{field.name} of {schema.__name__}", field.is_nullable and not field.is_array
    if field.nested is not None:
        one = nullable(entity_coder(field.nested)) if is_nullable else entity_coder(field.nested)
    elif field.kind in NUMBERS:
        one = number_coder(NUMBERS[field.kind])
    elif field.kind == "uuid":
        one = Coder(read_uuid, lambda value: bytes(16) if value is None else value.bytes)
    else:
        length = length_coder("h" if field.kind == "string" else "i", name, is_compact, is_nullable)
        one = bytes_coder(length, is_text=field.kind == "string")
    return array_coder(length_coder("i", name, is_compact, field.is_nullable), one, field) if field.is_array else one


# -- values


def varint(value: int) -> bytes:
    """An unsigned number with seven bits in each byte."""
    return value.to_bytes() if value < 0x80 else bytes((value & 0x7F | 0x80,)) + varint(value >> 7)


def read_uuid(cursor: Cursor) -> UUID | None:
    """An id. Zero is none."""
    return UUID(bytes=data) if any(data := cursor.take(16)) else None


def number_coder(form: str) -> Coder:
    """That of a number of a fixed size."""
    layout = struct.Struct(f">{form}")
    unpack, size = layout.unpack_from, layout.size

    def read(cursor: Cursor) -> Any:
        at = cursor.at
        if at + size > len(cursor.frame):
            cursor.take(size)  # it raises
        cursor.at = at + size
        return unpack(cursor.frame, at)[0]

    return Coder(read, layout.pack)


def length_coder(form: str, name: str, is_compact: bool, is_nullable: bool) -> Coder:  # noqa: FBT001 - by the schema
    """That of the length of a string or an array, which is -1 for null. What can't be null is written as empty."""
    fixed, least = number_coder(form), -is_nullable

    def read(cursor: Cursor) -> int:
        length: int = cursor.varint() - 1 if is_compact else fixed.read(cursor)
        if length == -1 and not is_nullable:
            raise ValueError(f"{name} is null, which it can't be")
        return length

    return Coder(read, lambda length: varint(max(length, least) + 1) if is_compact else fixed.write(max(length, least)))


def bytes_coder(length: Coder, *, is_text: bool) -> Coder:
    """That of a string, or of bytes."""
    read_length, write_length = length

    def read(cursor: Cursor) -> bytes | str | None:
        if (size := read_length(cursor)) == -1:
            return None
        return cursor.take(size).decode() if is_text else cursor.take(size)

    def write(value: Any) -> bytes:
        if value is None:
            return write_length(-1)
        data: bytes = value.encode() if is_text else value
        return write_length(len(data)) + data

    return Coder(read, write)


def array_coder(length: Coder, element: Coder, field: Field) -> Coder:
    """That of an array."""

    def read(cursor: Cursor) -> list[Any] | None:
        count = length.read(cursor)
        return None if count == -1 else [element.read(cursor) for _ in cursor.count(field.name, count)]

    def write(values: Any) -> bytes:
        if values is None:
            return length.write(-1)
        parts = list(map(element.write, values))
        return length.write(len(parts)) + b"".join(parts)

    return Coder(read, write)


def nullable(entity: Coder) -> Coder:
    """That of an entity that may be null."""
    return Coder(
        lambda cursor: None if cursor.take(1) == b"\xff" else entity.read(cursor),
        lambda value: b"\xff" if value is None else b"\1" + entity.write(value),
    )
