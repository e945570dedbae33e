"""Turns JSON into Avro and back, framed as serializers do it: a zero, the schema's id in four bytes, and the datum.

fastavro has no common type for its errors. Bad input raises anything from KeyError to EOFError.
"""

import json
from collections.abc import Iterable, Sequence
from contextlib import suppress
from io import BytesIO, StringIO
from pathlib import Path
from typing import Any, Final

lazy import fastavro as fastavro_library

from logproof.checkers.host.files.decompress import read_chunks
from logproof.checkers.results.verdict import UserError
from logproof.systems.schema_registry.registry import NotFound, Schema, SchemaRegistry

MAGIC: Final = b"\0"
HEADER_BYTES: Final = 5
SCHEMA_BYTES_MAX: Final = 1 << 20


def fastavro() -> Any:
    """The library, which only the extra `wire` installs. Raises UserError."""
    try:
        return fastavro_library
    except ImportError as error:
        raise UserError("Avro needs fastavro: install logproof with the extra `wire`") from error


def parse_schema(registry: SchemaRegistry, schema: Schema) -> Any:
    """A schema with all that it refers to, as fastavro needs it. Raises UserError."""
    library = fastavro()
    named_schemas: dict[str, Any] = {}

    def parse(part: Schema) -> Any:
        for reference in part.references:
            if reference.name not in named_schemas:
                parse(registry.schema(registry.id_of_version(reference.subject, reference.version)))
        return library.parse_schema(json.loads(part.text), named_schemas)

    try:
        return parse(schema)
    except Exception as error:
        raise UserError(f"not an Avro schema: {type(error).__name__}: {error!s:.200}") from error


def subject_of(name: str, topics: Sequence[str]) -> str:
    """The subject for the values of a topic. A name that ends with -key or -value may be a subject already."""
    return name if name.endswith(("-key", "-value")) and name not in topics else f"{name}-value"


def read_schemas(options: Iterable[str], topics: Sequence[str]) -> dict[str, str]:
    """The schema of each subject, from options like TOPIC=FILE. A file alone is for all `topics`. Raises UserError."""
    schemas = {}
    for option in options:
        name, has_name, path = option.partition("=")
        is_complete = bool(name and path) if has_name else bool(topics)
        if not is_complete:
            raise UserError(f"--schema {option}: must name a topic and a file, as in orders=order.avsc")
        data = b"".join(read_chunks(Path(path or option), bytes_max=SCHEMA_BYTES_MAX))
        try:
            text = data.decode()
            parse_schema(SchemaRegistry(), Schema(text))
        except (UserError, UnicodeDecodeError) as error:
            raise UserError(f"{path or option}: {error}") from error
        names = [name] if has_name else topics
        for topic in names:
            schemas[subject_of(topic, topics)] = text
    return schemas


def encode(registry: SchemaRegistry, schema_id: int, text: bytes) -> bytes:
    """A text as framed Avro. Raises UserError.

    The text is plain JSON, or Avro's JSON with the types of unions. If the schema is a string, it may be any text.
    """
    library = fastavro()
    schema = parse_schema(registry, registry.schema(schema_id))
    is_string = schema in ("string", {"type": "string"})
    try:
        datum = text.decode() if is_string and not text.startswith(b'"') else json.loads(text)
        if not library.validate(datum, schema, raise_errors=False):
            with suppress(Exception):  # the error about plain JSON is the clearer one
                converted = next(library.json_reader(StringIO(json.dumps(datum)), schema))
                is_record = isinstance(schema, dict) and schema["type"] == "record"
                datum = datum | converted if is_record else converted  # unknown fields stay, and are refused
        library.validate(datum, schema)
        output = BytesIO()
        library.schemaless_writer(output, schema, datum, strict_allow_default=True)
    except Exception as error:
        reason = " ".join(str(error).split())
        raise UserError(f"it must be JSON that fits its schema: {reason:.200}") from error
    return MAGIC + schema_id.to_bytes(HEADER_BYTES - 1) + output.getvalue()


def is_framed(payload: bytes) -> bool:
    """Whether a payload may begin with the id of a schema."""
    return payload.startswith(MAGIC) and len(payload) >= HEADER_BYTES


def decode(registry: SchemaRegistry, payload: bytes) -> bytes | None:
    """A payload as JSON. None unless it fits a schema of Avro or JSON in the registry."""
    if not is_framed(payload):
        return None
    try:
        schema = registry.schema(int.from_bytes(payload[1:HEADER_BYTES]))
    except NotFound:
        return None
    body = BytesIO(payload[HEADER_BYTES:])
    if schema.kind != "AVRO":
        return body.read() if schema.kind == "JSON" else None
    parsed = parse_schema(registry, schema)
    with suppress(Exception):
        datum = fastavro().schemaless_reader(body, parsed)
        if not body.read(1):  # with bytes left over, it does not fit
            return json.dumps(datum, default=as_text).encode()
    return None


def as_text(value: object) -> str:
    """Bytes as Avro's JSON has them, or a value of a logical type."""
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)
