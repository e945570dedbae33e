"""Requests and responses of any version as dicts, read and written by kio's schemas.

kio has one class for each version of a message. Here, what is read has the fields of its version, and what is written
may have those of all versions: each version takes what it needs. Durations and times are numbers of ms.

kio's own readers reserve the memory for an array before they have seen its elements, and its writers need an object
for each entity. So only its schemas are used, and the tests compare the bytes with its own.

Source: Apache Kafka's protocol guide; KIP-511 for the response to an ApiVersions request that is too new.
"""

import dataclasses
import struct
import sys
from collections.abc import Callable
from datetime import timedelta  # noqa: TID251 - it reads no clock
from functools import cache
from io import BytesIO
from typing import Any, Final, NamedTuple, cast, get_args, get_origin

from logproof.checkers.results.verdict import UserError
from logproof.systems.wire.coders import BLANKS, UNREADABLE, Coder, Entity, Field, entity_coder
from logproof.systems.wire.coders import Fields as Fields  # noqa: PLC0414 - it is exported

# kio registers strategies if it can import Hypothesis, which takes a second and leaves a folder `.hypothesis`.
sys.modules.setdefault("hypothesis", cast("Any", None))
try:
    from kio.index import load_request_schema, load_response_schema
    from kio.schema.consumer_protocol_assignment.v0 import ConsumerProtocolAssignment
    from kio.schema.consumer_protocol_subscription.v0 import ConsumerProtocolSubscription
    from kio.schema.errors import ErrorCode as ErrorCode  # noqa: PLC0414 - it is exported
    from kio.schema.index import api_key_map, schema_name_map
except ImportError as error:
    raise UserError("Kafka's protocol needs the extra `wire` of logproof: pip install 'kio>=0.7.1'") from error
finally:
    if sys.modules["hypothesis"] is None:
        del sys.modules["hypothesis"]

API_KEYS: Final = {name.title().replace("_", ""): key for key, name in api_key_map.items()}
HEADER: Final = struct.Struct(">hhi")
ASSIGNMENT = ConsumerProtocolAssignment
SUBSCRIPTION = ConsumerProtocolSubscription
CONSUMER_VERSION_BYTES: Final = 2
"""A subscription or an assignment begins with its version."""
request_schema = cache(load_request_schema)
response_schema = cache(load_response_schema)


class Malformed(ValueError):
    """A frame is no message that can be read. A broker closes its connection."""


class Header(NamedTuple):
    """How every request begins."""

    api_key: int
    version: int
    correlation_id: int


def versions_of(api: str) -> range:
    """The versions of an API that can be read and written."""
    versions = schema_name_map[api_key_map[API_KEYS[api]]]
    return range(min(versions), max(versions) + 1)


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
    # In every version of ApiVersions, the error code follows the four bytes of the correlation id.
    is_too_new = header.api_key == API_KEYS["ApiVersions"] and frame[4:6] == ErrorCode.unsupported_version.to_bytes(2)
    version = 0 if is_too_new else header.version
    _, body = decode(response_schema(header.api_key, version), frame)
    return body


def encode_request(header: Header, client_id: str, fields: Fields) -> bytes:
    """The frame of a request, with its size."""
    head = dict(zip(("request_api_key", "request_api_version", "correlation_id"), header, strict=True))
    return encode(request_schema(header.api_key, header.version), head | {"client_id": client_id}, fields)


def encode_response(header: Header, fields: Fields) -> bytes:
    """The frame, with its size, that responds to a request."""
    return encode(response_schema(header.api_key, header.version), {"correlation_id": header.correlation_id}, fields)


def decode(schema: Any, frame: bytes) -> tuple[Fields, Fields]:
    """The header and the body of a message. Raises Malformed."""
    header_coder, body_coder = coders_of(schema)
    try:
        elements = [0]  # the readers count the elements of all arrays in it, to limit them
        head, position = header_coder.read(frame, 0, elements)
        body, _ = body_coder.read(frame, position, elements)
    except UNREADABLE as error:
        reason = error if isinstance(error, ValueError) else "it ends too soon"
        raise Malformed(f"no {schema.__name__} of version {schema.__version__}: {reason}") from error
    return head, body


def encode(schema: Any, head: Fields, body: Fields) -> bytes:
    """A message with its size."""
    header_coder, body_coder = coders_of(schema)
    parts = [b""]
    header_coder.write(head, parts.append)
    body_coder.write(body, parts.append)
    data = b"".join(parts)
    return len(data).to_bytes(4) + data


@cache
def coders_of(schema: Any) -> tuple[Coder, Coder]:
    """The coders of the header and the body of a message."""
    return coder_of(schema.__header_schema__), coder_of(schema)


@cache
def coder_of(schema: type) -> Coder:
    return entity_coder(entity_of(schema))


def entity_of(schema: Any) -> Entity:
    """The layout of one of kio's classes."""
    fields = tuple(field_of(schema, field) for field in dataclasses.fields(schema))
    return Entity(schema.__name__, schema.__flexible__, fields)


def field_of(schema: Any, field: dataclasses.Field[Any]) -> Field:
    # The type may be as deep as `tuple[Entity, ...] | None`: its alternatives, and then their elements.
    options = (field.type, *get_args(field.type))
    parts = (*options, *(inner for option in options for inner in get_args(option)))
    nested = next((entity_of(part) for part in parts if dataclasses.is_dataclass(part)), None)
    is_array = any(get_origin(option) is tuple for option in options)
    kind = field.metadata.get("kafka_type", "")
    default = cast("Any", None if field.name == "error_message" else field.default)
    if default is dataclasses.MISSING or dataclasses.is_dataclass(default) or kind == "datetime_i64":
        blank = {} if nested else BLANKS.get(kind, 0)
        default = () if is_array else blank
    elif isinstance(default, timedelta):
        default //= timedelta(milliseconds=1)
    # The client id keeps its old form in flexible headers.
    is_compact = schema.__flexible__ and (schema.__name__, field.name) != ("RequestHeader", "client_id")
    is_nullable = type(None) in options
    return Field(field.name, kind, nested, is_array, is_nullable, is_compact, field.metadata.get("tag"), default)


def encode_for_consumers(schema: Any, fields: Fields) -> bytes:
    """A `SUBSCRIPTION` or an `ASSIGNMENT`, as the requests of classic groups carry it."""
    return bytes(CONSUMER_VERSION_BYTES) + coder_of(schema).bytes_of(fields)


def decode_for_consumers(schema: Any, data: bytes) -> Fields:
    """The fields of a `SUBSCRIPTION` or an `ASSIGNMENT`, without those of later versions. Empty if it is neither."""
    try:
        elements = [0]  # as in `decode`
        fields, _ = coder_of(schema).read(data, CONSUMER_VERSION_BYTES, elements)
    except UNREADABLE:
        return {}
    return cast("Fields", fields)


def offset_commit_of_version_2(frame: bytes) -> bytes:
    """An OffsetCommit of version 1 as one of version 2, which has the same response. Raises Malformed.

    Apache Kafka 4 has dropped version 1, and so has kio. Old versions of sarama send it without asking. It has a
    timestamp for each partition, and no retention time.
    """
    stream = BytesIO(frame[HEADER.size :])
    head = HEADER.pack(*read_header(frame)._replace(version=2))

    def read_exactly(size: int) -> bytes:
        data = stream.read(size)
        if len(data) < size:
            raise Malformed("no OffsetCommitRequest of version 1: it ends too soon")
        return data

    def read_string() -> bytes:
        """A string with its length, which is -1 for null."""
        size = read_exactly(2)
        return size + read_exactly(max(int.from_bytes(size, signed=True), 0))

    def read_partition() -> bytes:
        index_and_offset = read_exactly(4 + 8)
        _timestamp = read_exactly(8)
        metadata = read_string()
        return index_and_offset + metadata

    def read_topic() -> bytes:
        name = read_string()
        return name + read_array(read_partition)

    def read_array(read_element: Callable[[], bytes]) -> bytes:
        count = read_exactly(4)
        return count + b"".join(read_element() for _ in range(int.from_bytes(count)))

    client_id = read_string()
    group_id = read_string()
    generation = read_exactly(4)
    member_id = read_string()
    default_retention = (-1).to_bytes(8, signed=True)
    topics = read_array(read_topic)
    return b"".join((head, client_id, group_id, generation, member_id, default_retention, topics))
