"""Avro has the bytes of its specification, and Confluent's serializers work with the registry."""

import json
import subprocess
import sys
import warnings

import pytest
from confluent_kafka import Consumer
from confluent_kafka.serialization import SerializationContext

from logproof import UserError
from logproof.systems.schema_registry import avro
from logproof.systems.schema_registry.registry import Reference, Schema, SchemaRegistry
from logproof.systems.schema_registry.server import serve_registry

FIELDS = [{"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": None}]
ORDER = json.dumps({"type": "record", "name": "Order", "fields": FIELDS})
CONTEXT = SerializationContext("orders", "value")


@pytest.fixture
def registry():
    registry = SchemaRegistry()
    registry.register("orders-value", Schema(ORDER))
    return registry


@pytest.fixture
def confluent():
    with warnings.catch_warnings(record=True):  # of its own dependencies
        pytest.importorskip("confluent_kafka.schema_registry.avro")
    return sys.modules["confluent_kafka.schema_registry"]


@pytest.mark.parametrize(
    ("text", "datum", "note"),
    [
        (b'{"id": 27}', b"\x36\0", None),
        (b'{"id": 27, "note": "foo"}', b"\x36\2\6foo", "foo"),
        (b'{"id": 27, "note": {"string": "foo"}}', b"\x36\2\6foo", "foo"),
    ],
)
def test_json_becomes_avro_and_back(registry, text, datum, note):
    assert avro.encode(registry, 1, text) == b"\0\0\0\0\1" + datum
    assert json.loads(avro.decode(registry, b"\0\0\0\0\1" + datum)) == {"id": 27, "note": note}


@pytest.mark.parametrize("text", [b"{}", b'{"id": "x"}', b'{"id": 1.5}', b'{"id": 1, "nose": "x"}', b"[]", b"\xff"])
def test_a_record_that_does_not_fit_is_refused(registry, text):
    with pytest.raises(UserError, match="fits its schema"):
        avro.encode(registry, 1, text)


@pytest.mark.parametrize("payload", [b"", b"text", b"\0\0\0\0\2\x36\0", b"\0\0\0\0\1\x36", b"\0\0\0\0\1\x36\0\0"])
def test_other_bytes_are_not_taken_for_avro(registry, payload):
    assert avro.decode(registry, payload) is None


def test_a_schema_can_refer_to_another(registry):
    bill = json.dumps({"type": "record", "name": "Bill", "fields": [{"name": "order", "type": "Order"}]})
    registry.register("bills-value", Schema(bill, references=(Reference("Order", "orders-value", 1),)))
    assert json.loads(avro.decode(registry, b"\0\0\0\0\2\x36\0")) == {"order": {"id": 27, "note": None}}


def test_serializers_register_look_up_and_take_the_latest_version(confluent):
    registry, known = SchemaRegistry(), {"auto.register.schemas": False}
    with serve_registry(registry) as url:

        def serialize(settings):
            with confluent.SchemaRegistryClient({"url": url}) as client:
                return confluent.avro.AvroSerializer(client, ORDER, conf=settings)({"id": 27, "note": None}, CONTEXT)

        with pytest.raises(confluent.SchemaRegistryError, match="40401"):
            serialize(known)
        for settings in ({}, known, known | {"use.latest.version": True}):
            assert avro.decode(registry, serialize(settings)) == b'{"id": 27, "note": null}'
    assert registry.subjects == {"orders-value": [1]}


def test_serve_takes_json_for_a_consumer_of_avro(tmp_path, confluent):
    (tmp_path / "order.avsc").write_text(ORDER)
    (tmp_path / "orders.jsonl").write_text('{"id": 27}\n')
    options = "--port 0 --json --schema orders=order.avsc --records orders=orders.jsonl --out history.jsonl"
    command = [sys.executable, "-m", "logproof.cli.program", "serve", *options.split()]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE) as server:  # noqa: S603
        try:
            addresses = json.loads(server.stdout.readline())
            settings = {"group.id": "g", "auto.offset.reset": "earliest"}
            with Consumer(settings | {"bootstrap.servers": addresses["bootstrap_servers"]}) as consumer:
                consumer.subscribe(["orders"])
                payload = consumer.poll(120).value()
            with confluent.SchemaRegistryClient({"url": addresses["schema_registry_url"]}) as client:
                assert confluent.avro.AvroDeserializer(client)(payload, CONTEXT) == {"id": 27, "note": None}
        finally:
            server.kill()


def test_two_spellings_of_one_avro_schema_have_one_id():
    def record(name, kind, **more):
        return Schema(json.dumps({"type": "record", "name": name, "fields": [{"name": "id", "type": kind}], **more}))

    registry = SchemaRegistry()
    first = registry.register("s", record("shop.Order", ["long", "shop.Order"]))
    assert registry.register("s", record("Order", [{"type": "long"}, "Order"], namespace="shop")) == first
    assert registry.register("s", record("Order", ["long", "Order"], namespace="other")) != first
