"""A setting has Kafka's effect, or is refused, or is warned of."""

import asyncio
import re
import socket
import struct
from contextlib import nullcontext
from pathlib import Path

import pytest

from logproof import UserError
from logproof.checkers.host.begun import NothingExamined
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.systems.kafka_client.connection import errors_in
from logproof.systems.serve.kafka_cluster import KafkaCluster
from logproof.systems.wire import settings
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.apis.table import APIS
from logproof.systems.wire.codec import API_KEYS, Header, decode_request, encode_request
from logproof.systems.wire.control import Control
from tests.systems.wire.scripts import Client, batch

TOPIC = {"resource_type": 2, "resource_name": "t"}


def responses(given, *requests, config=None):
    """Those of brokers with some settings and a topic t, and their warnings. Each request goes to who can serve it."""

    async def send_request(control, api, version, fields):
        header = Header(API_KEYS[api], version, 0)
        body = decode_request(header, encode_request(header, "", fields)[4:])[1]
        topic = (
            "__transaction_state" if api == "InitProducerId" else "__consumer_offsets" if "group_id" in body else "t"
        )
        endpoints = control.new_endpoints()
        endpoints.addresses += [("", 0)] * 3
        return await APIS[header.api_key].handle(Call(endpoints, control.leader(topic, 0), api, version, "", body))

    async def run():
        control, warnings = Control(1, given, is_checked=False), []
        control.cluster.warn = warnings.append
        await control.start()
        await control.create_topic("t", config=config)
        found = [await send_request(control, *request) for request in requests]
        control.cluster.close()
        return found, warnings

    return asyncio.run(run())


def write(data):
    return "Produce", 9, {"acks": 1, "topic_data": [{"name": "t", "partition_data": [{"records": data}]}]}


def alter(name, value, operation=0):
    changes = [{"name": name, "value": value, "config_operation": operation}]
    return "IncrementalAlterConfigs", 1, {"resources": [TOPIC | {"configs": changes}]}


JOIN = {"group_id": "g", "session_timeout": 9000, "protocol_type": "c", "protocols": [{"name": "a"}]}
COMMIT = {"group_id": "g", "topics": [{"name": "t", "partitions": [{"committed_metadata": "abc"}]}]}
FUTURE = encode(Batch(0, [Record(0, 1 << 42, None, b"")]))


@pytest.mark.parametrize(
    ("name", "value", "requested", "errors"),
    [
        ("auto.create.topics.enable", False, ("Metadata", 9, {"topics": [{"name": "u"}]}), (0, 3)),
        ("delete.topic.enable", "FALSE", ("DeleteTopics", 4, {"topic_names": ["t"]}), (0, 73)),
        (
            "num.partitions",
            2,
            ("CreatePartitions", 1, {"topics": [{"name": "t", "count": 2, "assignments": None}]}),
            (0, 37),
        ),
        ("message.max.bytes", 61, write(batch()), (0, 10)),
        ("log.message.timestamp.before.max.ms", 1000, write(batch()), (0, 32)),
        ("log.message.timestamp.after.max.ms", 1 << 50, write(FUTURE), (32, 0)),
        ("log.cleanup.policy", "compact", write(encode(Batch(0, [Record(0, 0, None, b"")]))), (0, 87)),
        ("group.min.session.timeout.ms", 9001, ("JoinGroup", 5, JOIN), (79, 26)),
        ("group.max.session.timeout.ms", 8999, ("JoinGroup", 5, JOIN), (79, 26)),
        ("offset.metadata.max.bytes", 2, ("OffsetCommit", 8, COMMIT), (0, 12)),
        (
            "transaction.max.timeout.ms",
            8,
            ("InitProducerId", 1, {"transactional_id": "x", "transaction_timeout": 9}),
            (0, 50),
        ),
    ],
)
def test_a_setting_of_brokers_has_its_effect(name, value, requested, errors):
    found = (
        responses(given, *[requested] * (1 + (requested[0] == "Metadata")))[0][-1] for given in ({}, {name: value})
    )
    assert tuple(next(errors_in(it), 0) for it in found) == errors


DELETE = "DeleteRecords", 2, {"topics": [{"name": "t", "partitions": [{"offset": -1}]}]}


@pytest.mark.parametrize(
    ("name", "value", "requested", "errors"),
    [
        ("cleanup.policy", "compact", write(encode(Batch(0, [Record(0, 0, None, b"")]))), (0, 87)),
        ("cleanup.policy", "compact", DELETE, (0, 44)),
        ("cleanup.policy", "compact,delete", DELETE, (0, 0)),
        ("message.timestamp.type", "LogAppendTime", write(FUTURE), (32, 0)),
    ],
)
def test_a_later_change_of_a_topic_has_its_effect(name, value, requested, errors):
    (before, _, after), warnings = responses({}, requested, alter(name, value), requested)
    assert (next(errors_in(before), 0), next(errors_in(after), 0), warnings) == (*errors, [])


def test_a_topic_gets_the_default_number_of_replicas():
    (first, found), _ = responses(
        {"default.replication.factor": 2}, *[("Metadata", 9, {"topics": [{"name": "u"}]})] * 2
    )
    assert list(errors_in(first)) == [3]
    assert len(found["topics"][0]["partitions"][0]["replica_nodes"]) == 2


@pytest.mark.parametrize(
    ("kind", "resource", "name", "error", "warnings"),
    [
        (4, "", "num.io.threads", 0, ["all brokers: num.io.threads=9 has no effect here"]),
        (32, "g", "consumer.session.timeout.ms", 0, ["group g: consumer.session.timeout.ms=9 has no effect here"]),
        (4, "", "message.max.bytes", 42, []),
        (32, "g", "no.such.name", 40, []),
        (4, "7", "num.io.threads", 42, []),
    ],
)
def test_a_later_setting_of_a_broker_or_a_group_is_refused_or_warned_of(kind, resource, name, error, warnings):
    named = {"resource_type": kind, "resource_name": resource, "configuration_keys": [name]}
    change = "IncrementalAlterConfigs", 1, {"resources": [named | {"configs": [{"name": name, "value": "9"}]}]}
    (changed, described), reported = responses({}, change, ("DescribeConfigs", 4, {"resources": [named]}))
    values = [it["value"] for it in described["results"][0].get("configs", ())]
    assert (next(errors_in(changed), 0), reported, values) == (error, warnings, [] if error else ["9"])


def test_a_password_is_never_told_and_a_group_with_settings_is_listed():
    def change(kind, resource, name):
        named = {"resource_type": kind, "resource_name": resource}
        return "IncrementalAlterConfigs", 1, {"resources": [named | {"configs": [{"name": name, "value": "9"}]}]}

    describe = "DescribeConfigs", 4, {"resources": [{"resource_type": 4, "configuration_keys": None}]}
    changes = change(4, "", "ssl.key.password"), change(32, "g", "consumer.session.timeout.ms")
    (*_, described, listed), reported = responses(
        {}, *changes, describe, ("ListConfigResources", 1, {"resource_types": [32]})
    )
    assert [(it["value"], it["is_sensitive"]) for it in described["results"][0]["configs"]] == [(None, True)]
    assert reported[0] == "all brokers: ssl.key.password has no effect here"
    assert [it["resource_name"] for it in listed["config_resources"]] == ["g"]


def test_a_default_without_effect_is_warned_of_once_at_the_start():
    assert responses({"log.retention.bytes": 1})[1] == ["all topics: retention.bytes=1 has no effect here"]


def test_the_log_of_groups_takes_the_minimum_of_the_brokers():
    async def run():
        control = Control(1, {"min.insync.replicas": 1}, is_checked=False)
        await control.start()
        control.cluster.close()
        return {it.topic.name: it.min_isr for it in control.cluster.model.metadata.partitions.values()}

    assert asyncio.run(run()) == {"__consumer_offsets": 1, "__transaction_state": 2}


def test_a_topic_s_own_value_is_its_own_also_if_the_brokers_have_the_same():
    describe = "DescribeConfigs", 4, {"resources": [TOPIC | {"configuration_keys": ["max.message.bytes"]}]}
    found, _ = responses({"message.max.bytes": 61}, describe, alter("max.message.bytes", "61"), describe)
    assert [found[n]["results"][0]["configs"][0]["config_source"] for n in (0, 2)] == [4, 1]


def test_a_refusal_names_the_records_without_a_key():
    data = encode(Batch(0, [Record(n, 0, key, b"") for n, key in enumerate((b"k", None, b"k", None))]))
    (found,), _ = responses({"log.cleanup.policy": "compact"}, write(data))
    assert [it["batch_index"] for it in found["responses"][0]["partition_responses"][0]["record_errors"]] == [1, 3]


def test_a_topic_falls_back_to_the_setting_of_the_brokers():
    describe = "DescribeConfigs", 4, {"resources": [TOPIC | {"configuration_keys": ["max.message.bytes"]}]}
    steps = write(batch()), describe, alter("max.message.bytes", None, 1), write(batch()), describe
    found, warnings = responses({"message.max.bytes": 61}, *steps, config={"max.message.bytes": "999"})
    entries = [found[n]["results"][0]["configs"][0] for n in (1, 4)]
    assert [(it["value"], it["config_source"]) for it in entries] == [("999", 1), ("61", 4)]
    assert (list(errors_in(found)), warnings) == ([10], [])


@pytest.mark.parametrize(
    ("config", "change", "error", "warnings"),
    [
        ({"retention.ms": "1", "flush.ms": str(2**63 - 1)}, ("max.message.bytes", "9"), 0, []),
        ({"retention.bytes": "9"}, ("retention.bytes", "9"), 0, ["topic t: retention.bytes=9 has no effect here"]),
        ({}, ("flush.ms", "9"), 0, ["topic t: flush.ms=9 has no effect here"]),
        ({}, ("segment.ms", "9"), 0, ["topic t: segment.ms=9 has no effect here"]),
        ({"cleanup.policy": "compact"}, ("segment.ms", "9"), 0, []),
        ({}, ("remote.storage.enable", "true"), 40, []),
    ],
)
def test_what_has_no_effect_is_refused_or_warned_of(config, change, error, warnings):
    found, reported = responses({}, alter(*change), config=config)
    assert (next(errors_in(found), 0), reported) == (error, warnings)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"num.partition": 4}, "but they have num.partitions"),
        ({"num.partitions": "x"}, "a whole number from 1 to"),
        (
            {"group.consumer.session.timeout.ms": 500},
            "it must be below group.consumer.session.timeout.ms, which is 500",
        ),
        ({"group.max.session.timeout.ms": 500}, "it must be at most group.max.session.timeout.ms"),
        ({"log.cleaner.min.compaction.lag.ms": 9, "log.cleaner.max.compaction.lag.ms": 5}, "no topic can be created"),
    ],
)
def test_the_fixture_refuses_a_wrong_setting(tmp_path, given, message):
    with pytest.raises(UserError, match=message):
        KafkaCluster(tmp_path / "history", given)
    assert not list(tmp_path.iterdir())


def test_the_fixture_warns_of_a_setting_without_effect(tmp_path):
    cluster = KafkaCluster(tmp_path / "history")
    cluster.create_topic("t", config={"preallocate": True})
    with pytest.warns(UserWarning, match="topic t: preallocate=true has no effect"):
        cluster.close(keep=False)


@pytest.mark.filterwarnings("ignore:.*has no effect")
@pytest.mark.parametrize(
    ("limit", "ignored", "passes"), [(10_000, (), True), (10, (), False), (10, ("retention.bytes",), True)]
)
def test_a_setting_that_kafka_would_follow_visibly_leaves_no_verdict(limit, ignored, passes):
    cluster = KafkaCluster()
    cluster.ignore_settings(*ignored)
    cluster.create_topic("t", config={"retention.bytes": limit})
    cluster.write("t", ["a"])
    with nullcontext() if passes else pytest.raises(NothingExamined, match=r"retention\.bytes=10 has no effect"):
        cluster.close()


def test_a_request_that_is_not_served_leaves_no_verdict():
    cluster = KafkaCluster()
    host, port = cluster.bootstrap_servers.split(",")[0].split(":")
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(struct.pack(">ihhih", 10, 29_999, 0, 1, -1))
        assert connection.recv(1) == b""
    with pytest.raises(NothingExamined, match="does not serve the API with key 29999"):
        cluster.close()


@pytest.mark.kafka_cluster({"num.partitions": 4, "offsets.topic.num.partitions": 5})
def test_a_marker_configures_the_fixture(kafka_cluster):
    kafka_cluster.create_topic("t")
    client = Client(kafka_cluster.bootstrap_servers, "t")
    topics = client.admin.list_topics(timeout=20).topics
    assert len(topics["t"].partitions) == 4
    assert (len(topics["__consumer_offsets"].partitions), client.commit()) == (5, 0)


def test_the_manual_lists_the_settings_that_have_an_effect():
    page = (Path(__file__).parents[3] / "docs/reference/served-cluster.md").read_text("utf-8")
    own = settings.BROKER_SETTINGS.keys() - {it.of_broker for it in settings.TOPIC_SETTINGS.values()}
    assert {*own, *settings.EFFECTIVE} <= {*re.findall(r"`([a-z.]+)`", page)}
