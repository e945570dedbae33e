"""The codec reads and writes the same bytes as kio's own, and no frame costs more than its length allows."""

import dataclasses
from io import BytesIO
from uuid import UUID

import numpy as np
import pytest
from kio.serial import entity_reader, entity_writer

from logproof.systems.wire import codec, coders
from logproof.systems.wire.apis.table import APIS
from tests.systems.wire.scripts import frame_of

VALUES = {"string": "é" * 70, "bytes": b"\xff", "records": b"\0" * 200, "uuid": UUID(int=5), "bool": True}


def random_fields(entity, random):
    def value_of(field):
        return (
            random_fields(field.nested, random) if field.nested else VALUES.get(field.kind, int(random.integers(2, 99)))
        )

    def whole(field):
        if field.is_nullable and field.tag is None and field.kind != "datetime_i64" and random.integers(3) == 0:
            return None
        return [value_of(field) for _ in range(random.integers(1, 3))] if field.is_array else value_of(field)

    return {field.name: whole(field) for field in entity.fields}


def plain(value):
    """An entity of kio as dicts, lists and numbers."""
    if dataclasses.is_dataclass(value):
        return {field.name: plain(getattr(value, field.name)) for field in dataclasses.fields(value)}
    if hasattr(value, "total_seconds") or hasattr(value, "timestamp"):
        return round(1000 * (value.timestamp() if hasattr(value, "timestamp") else value.total_seconds()))
    return [plain(item) for item in value] if isinstance(value, tuple) else value


@pytest.mark.parametrize("key", APIS)
def test_messages_are_read_and_written_as_kio_does(key, monkeypatch):
    monkeypatch.setitem(VALUES, "datetime_i64", 5000)  # kio drops the ms of a time
    random, api = np.random.default_rng(key), APIS[key]
    for version in range(api.lowest, api.highest + 1):
        for body in (codec.request_schema(key, version), codec.response_schema(key, version)):
            for schema in (body.__header_schema__, body):
                fields, coder, buffer = (
                    random_fields(codec.entity_of(schema), random),
                    codec.coder_of(schema),
                    BytesIO(),
                )
                entity, size = entity_reader(schema)(data := coder.bytes_of(fields), 0)
                entity_writer(schema)(buffer, entity)
                assert (plain(entity), size) == (fields, len(data))
                assert (buffer.getvalue(), coder.read(data, 0, [0])) == (data, (fields, size))


def test_the_arrays_of_a_request_share_one_limit(monkeypatch):
    frame = frame_of("ListOffsets", 1, {"topics": [{"partitions": [{}] * 4}] * 2})[4:]
    monkeypatch.setattr(coders, "ELEMENTS_MAX", 10)
    codec.decode_request(codec.read_header(frame), frame)
    monkeypatch.setattr(coders, "ELEMENTS_MAX", 9)
    with pytest.raises(codec.Malformed, match="more than 9 elements"):
        codec.decode_request(codec.read_header(frame), frame)
