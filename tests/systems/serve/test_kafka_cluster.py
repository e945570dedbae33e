"""The fixture `kafka_cluster`: its faults reach real clients, and its history shows what they did."""

import asyncio
import socket
import struct

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from logproof import UserError
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.systems.serve.kafka_cluster import KafkaCluster
from tests.systems.wire.scripts import Client, batch, eventually, frame_of

QUICK = {"log_level": 0, "retry.backoff.ms": 1, "reconnect.backoff.ms": 1}


def sender(cluster, **settings):
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers} | QUICK | settings)

    def send(value):
        results = []
        producer.produce(
            "t", value, on_delivery=lambda error, it: results.append(error.name() if error else it.offset())
        )
        producer.flush(20)
        return results[0]

    return send


def values(cluster):
    return [record.value for record in cluster.read("t")]


@pytest.fixture
def cluster(kafka_cluster):
    kafka_cluster.create_topic("t")
    return kafka_cluster


def test_a_lost_response_repeats_a_message_without_idempotence(cluster):
    cluster.lose_next_response()
    assert sender(cluster)("a") == 1
    assert values(cluster) == [b"a", b"a"]
    with pytest.raises(AssertionError, match="duplicate"):
        cluster.history.assert_no("duplicate")


def test_an_idempotent_producer_in_a_coroutine_survives_faults(cluster):
    async def send():
        settings = {"bootstrap_servers": cluster.bootstrap_servers, "retry_backoff_ms": 1}
        async with AIOKafkaProducer(**settings, enable_idempotence=True) as producer:
            for fault in (cluster.lose_next_response, cluster.refuse_next, lambda: cluster.move_leader("t")):
                fault()
                await producer.send_and_wait("t", b"a")

    asyncio.run(send())
    assert values(cluster) == [b"a"] * 3
    cluster.history.assert_no()


def test_a_leader_that_is_cut_off_loses_what_it_acknowledges_with_acks_1(cluster):
    send, leader = sender(cluster, acks=1), cluster.leader("t")
    assert send("kept") == 0
    cluster.isolate_broker(leader)
    assert send("lost") == 1
    cluster.write("t", ["other"])
    cluster.reconnect(leader)
    assert values(cluster) == [b"kept", b"other"]
    with pytest.raises(AssertionError, match="lost"):
        cluster.history.assert_no()


def test_the_history_gives_no_verdict_on_the_read_of_an_aborted_record(cluster):
    servers = {"bootstrap.servers": cluster.bootstrap_servers} | QUICK
    producer = Producer(servers | {"transactional.id": "x"})
    producer.init_transactions(20)
    producer.begin_transaction()
    producer.produce("t", "a")
    producer.flush(20)
    producer.abort_transaction(20)
    consumer = Consumer(servers | {"group.id": "g", "isolation.level": "read_uncommitted"})
    consumer.assign([TopicPartition("t", 0, 0)])
    assert consumer.poll(20).value() == b"a"
    consumer.close()
    with pytest.raises(AssertionError, match="outcome of no transaction"):
        cluster.history.assert_no("aborted_read")
    cluster.history.assert_no("duplicate")


def test_records_survive_while_all_brokers_are_killed(cluster):
    cluster.write("t", ["a", None], key="k")
    for broker in (0, 1):
        cluster.kill_broker(broker)
    with pytest.raises(UserError, match="NOT_ENOUGH_REPLICAS"):
        cluster.write("t", ["b"])
    cluster.kill_broker(2)
    with pytest.raises(UserError, match="t-0 has no leader"):
        cluster.read("t")
    for broker in range(3):
        cluster.restart_broker(broker)
    assert cluster.write("t", ["c"]) == 2
    assert values(cluster) == [b"a", None, b"c"]


def test_a_refusal_reaches_the_application(cluster):
    cluster.refuse_next("Produce", "INVALID_RECORD")
    assert (sender(cluster)("a"), values(cluster)) == ("INVALID_RECORD", [])


@pytest.mark.parametrize("settings", [{"heartbeat.interval.ms": 10}, {"group.protocol": "consumer"}])
def test_a_rebalance_takes_partitions_away(kafka_cluster, settings):
    kafka_cluster.create_topic("t", 2)
    consumer, calls = Consumer({"bootstrap.servers": kafka_cluster.bootstrap_servers, "group.id": "g"} | settings), []
    consumer.subscribe(["t"], lambda *_: calls.append("assign"), lambda *_: calls.append("revoke"))
    assert any(consumer.poll(0.01) or consumer.assignment() for _ in range(2000))
    kafka_cluster.rebalance("g")
    assert any(consumer.poll(0.01) or "revoke" in calls for _ in range(2000))
    consumer.close()


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda c: c.create_topic("t"), "already exists"),
        (lambda c: c.create_topic("u", 10**9), "room for 20,000"),
        (lambda c: c.create_topic("u", config={"retention": 1}), "Unknown topic config name: retention"),
        (lambda c: c.write("t", "abc"), "give a list"),
        (lambda c: c.write("t", [1]), "must be bytes, text or None"),
        (lambda c: c.read("u"), "there is no topic 'u'"),
        (lambda c: c.read("t", 1), "has partitions 0 to 0, not 1"),
        (lambda c: c.kill_broker(3), "0, 1 and 2, not 3"),
        (lambda c: c.refuse_next("produce"), "but for Produce"),
        (lambda c: c.refuse_next("Produce", "BAD"), "'BAD' is no error"),
    ],
)
def test_a_wrong_call_is_explained(cluster, call, message):
    with pytest.raises(UserError, match=message):
        call(cluster)


def test_a_batch_without_a_max_timestamp_gets_one(cluster):
    client = Client(cluster.bootstrap_servers, "t")
    client.produce(encode(Batch(0, [Record(0, 1_000, None, b"a"), Record(1, 2_000, None, b"b")], max_timestamp=-1)))
    assert values(cluster) == [b"a", b"b"]
    assert client.offset(1_500) == (0, 1, 2_000)


def test_a_commit_of_version_1_is_served(cluster):
    partition = struct.pack(">iqqh", 0, 5, -1, -1)
    frame = struct.pack(">hhih", 8, 1, 7, -1) + b"\0\1g\xff\xff\xff\xff\0\0\0\0\0\1\0\1t\0\0\0\1" + partition
    for address in Client(cluster.bootstrap_servers, "t").addresses():
        with socket.create_connection(address, 20) as connection:
            connection.sendall(len(frame).to_bytes(4) + frame)
            assert connection.recv(99)
    assert cluster.committed("g", "t") == {0: 5}


def test_a_refused_write_with_acks_0_closes_its_connection(cluster):
    cluster.refuse_next("Produce", "INVALID_RECORD")
    topics = [{"name": "t", "partition_data": [{"index": 0, "records": batch()}]}]
    with socket.create_connection(Client(cluster.bootstrap_servers, "t").leader(), 20) as connection:
        connection.sendall(frame_of("Produce", 8, {"acks": 0, "topic_data": topics}))
        assert connection.recv(99) == b""


def test_a_producer_that_is_told_that_it_is_fenced_has_its_transaction_aborted(cluster):
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": "x"} | QUICK)
    producer.init_transactions(20)
    producer.begin_transaction()
    producer.produce("t", "aborted")
    cluster.refuse_next("EndTxn", "PRODUCER_FENCED")
    with pytest.raises(KafkaException):
        producer.commit_transaction(20)
    cluster.write("t", ["later"])
    assert eventually(lambda: values(cluster)) == [b"later"]


@pytest.mark.parametrize(
    ("fault", "argument", "reason"),
    [
        (KafkaCluster.rebalance, "g", r"rebalance\('g'\) found no member"),
        (KafkaCluster.lose_next_response, "Produce", "no Produce came"),
        (KafkaCluster.refuse_next, "OffsetCommit", "no OffsetCommit came"),
    ],
)
def test_a_fault_that_never_strikes_prevents_a_verdict(fault, argument, reason):
    with pytest.raises(AssertionError, match=f"no verdict: {reason}.*must_strike=False"), KafkaCluster() as cluster:
        fault(cluster, argument)
    with KafkaCluster() as cluster:
        fault(cluster, argument, must_strike=False)
