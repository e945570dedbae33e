"""Reads and writes Kafka's messages as dicts, by the schemas in the jar `kafka-clients` of a build.

So it knows each version that the build has. Fields have the names of the schemas, such as "GroupId".

Source: Apache Kafka's protocol guide; KIP-482 for flexible versions, KIP-893 for structs that are null.
Left out: tagged fields, which are skipped.
"""

from __future__ import annotations

import json
import re
import struct
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Final
from zipfile import BadZipFile, ZipFile

from logproof.model.log.records.varint import encode_unsigned
from logproof.systems.apache_kafka.classes.jvm import DriverError
from logproof.systems.apache_kafka.classes.schemas import read_default, read_versions
from logproof.systems.apache_kafka.servers.files import UUID_BYTES, Fields

Body = dict[str, Any]
Entry = Mapping[str, Any]
"""A field as a schema declares it."""
NUMBERS: Final = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}
FORMATS: Final = {name: struct.Struct(f">{letter}") for name, letter in NUMBERS.items()}
REQUEST_HEADER: Final = struct.Struct(">hhih")
"""The API key, the version, the correlation id, and the length of the client id."""
NO_TAGS: Final = b"\0"
NULL: Final = -1


class Codec:
    """One version of a request or of a response."""

    def __init__(self, schema: Mapping[str, Any], version: int) -> None:
        self._schema = schema
        self._version = version
        self._is_flexible = version in read_versions(schema["flexibleVersions"])
        self._structs = {entry["name"]: entry["fields"] for entry in schema.get("commonStructs", ())}

    def _has(self, entry: Entry, versions: str) -> bool:
        return self._version in read_versions(entry.get(versions, "none"))

    def _fields_of(self, entry: Entry) -> Iterator[Entry]:
        fields: Sequence[Entry] = entry.get("fields") or self._structs[entry["type"].removeprefix("[]")]
        return (field for field in fields if self._has(field, "versions") and not self._has(field, "taggedVersions"))

    def read(self, frame: bytes) -> Body:
        """A message without its size. A request also gets the field "ClientId" of its header."""
        reader = Fields(frame)
        header = {}
        if self._schema["type"] == "request":
            *_, length = REQUEST_HEADER.unpack(reader.take(REQUEST_HEADER.size))
            header["ClientId"] = reader.take(max(length, 0)).decode()
        else:
            reader.integer()
        if self._is_flexible:
            reader.tagged()
        return header | self._read_struct(reader, self._schema)

    def _read_struct(self, reader: Fields, entry: Entry) -> Body:
        body = {field["name"]: self._read_value(reader, field, field["type"]) for field in self._fields_of(entry)}
        if self._is_flexible:
            reader.tagged()
        return body

    def _read_value(self, reader: Fields, entry: Entry, kind: str) -> Any:
        if kind in FORMATS:
            return FORMATS[kind].unpack(reader.take(FORMATS[kind].size))[0]
        if kind == "uuid":
            return reader.take(UUID_BYTES)
        if kind[0].isupper():
            is_nullable = kind == entry["type"] and self._has(entry, "nullableVersions")
            is_null = is_nullable and self._read_value(reader, entry, "int8") == NULL
            return None if is_null else self._read_struct(reader, entry)
        length = reader.unsigned() - 1 if self._is_flexible else self._read_value(reader, entry, type_of_length(kind))
        if length == NULL:
            return None
        if kind.startswith("[]"):
            return [self._read_value(reader, entry, kind[2:]) for _ in range(length)]
        return reader.take(length).decode() if kind == "string" else reader.take(length)

    def write_request(self, body: Mapping[str, Any]) -> bytes:
        """A request with its size. An absent field has its default."""
        header = REQUEST_HEADER.pack(self._schema["apiKey"], self._version, 0, 0)
        frame = self._with_tags(header) + self._write_struct(self._schema, body)
        return FORMATS["int32"].pack(len(frame)) + frame

    def _with_tags(self, data: bytes) -> bytes:
        return data + NO_TAGS if self._is_flexible else data

    def _write_struct(self, entry: Entry, body: Mapping[str, Any]) -> bytes:
        fields = self._fields_of(entry)
        parts = (self._write_value(one, one["type"], body.get(one["name"], read_default(one))) for one in fields)
        return self._with_tags(b"".join(parts))

    def _write_value(self, entry: Entry, kind: str, value: Any) -> bytes:
        if kind in FORMATS:
            return FORMATS[kind].pack(value)
        if kind[0].isupper():
            return self._write_struct(entry, value)
        if value is None:
            return self._write_length(kind, NULL)
        if kind.startswith("[]"):
            items = (self._write_value(entry, kind[2:], item) for item in value)
            return self._write_length(kind, len(value)) + b"".join(items)
        assert kind == "string", f"no request of logproof has a field of the type {kind}"
        text: bytes = value.encode()
        return self._write_length(kind, len(text)) + text

    def _write_length(self, kind: str, length: int) -> bytes:
        return encode_unsigned(length + 1) if self._is_flexible else FORMATS[type_of_length(kind)].pack(length)


def type_of_length(kind: str) -> str:
    return "int16" if kind == "string" else "int32"


@cache
def codec_of(jar: Path, message: str, version: int) -> Codec:
    """The codec of a message such as "FetchRequest". Raises DriverError."""
    try:
        with ZipFile(jar) as archive:
            text = archive.read(f"common/message/{message}.json").decode()
        return Codec(json.loads(re.sub(r"(?m)^\s*//.*$", "", text)), version)
    except (KeyError, BadZipFile, ValueError) as error:
        raise DriverError(f"the schema of {message} can't be read from {jar}: {error}") from None


def values_of(body: object, name: str) -> Iterator[Any]:
    """The values of all fields with a name, at any depth."""
    if isinstance(body, list):
        for item in body:
            yield from values_of(item, name)
    elif isinstance(body, dict):
        if name in body:
            yield body[name]
        yield from values_of(list(body.values()), name)


def first_error(body: Body) -> int:
    """The error code of a response, or else of the first of its parts that has one. It is 0 after a success."""
    return int(next(filter(None, values_of(body, "ErrorCode")), 0))
