"""A broker: topics come and go, and requests about records wait or are refused, by Kafka's error codes."""

from __future__ import annotations

from collections import Counter
from typing import Any

import pytest

from logproof.checkers.environment.choices import first_alternatives
from logproof.checkers.simulator.network.scheduler import Scheduler
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.settings import Settings
from logproof.model.events import CLIENT
from logproof.model.log.records.batch import Batch, encode, records
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    Error,
    FetchPartition,
    FetchRequest,
    MetadataRequest,
    ProduceRequest,
    Request,
    RequestId,
    Topic,
)

pytestmark = pytest.mark.guarantees("REP-5")


class Client:
    """A cluster without faults, and a client that waits for each response."""

    def __init__(self, *topics: Topic) -> None:
        settings = Settings(topics=topics, replica_fetch_wait_max_ms=50, log_cleanup_interval_ms=100)
        self.cluster = Cluster(settings)
        self.scheduler = Scheduler(first_alternatives())
        self.scheduler.shell = self.cluster
        self.wait(20)

    def wait(self, duration_ms: int) -> None:
        """Let time pass."""
        self.scheduler.schedule_effects()
        self.scheduler.run(until_ms=self.scheduler.now + duration_ms)

    def send_request(self, request: Request, broker: int = 0) -> Any:
        """The response to a request."""
        self.cluster.handle(broker, RequestId(CLIENT, self.scheduler.now), request, self.scheduler.now)
        self.scheduler.schedule_effects()
        while not self.cluster.responses:
            self.wait(1)
        self.wait(5)
        return self.cluster.responses.pop().response

    def produce(self, key: bytes | None, partition: int = 0, broker: int = 0) -> Error:
        """Write a record with acks=all."""
        data = encode(Batch(0, [Record(0, self.scheduler.now, key, b"v")]))
        error: Error = self.send_request(ProduceRequest(-1, 100, ((partition, data),)), broker).partitions[0].error
        return error

    def fetch(self, offset: int) -> Any:
        """Read the first partition."""
        return self.send_request(FetchRequest((FetchPartition(0, offset),), 30)).partitions[0]


def test_a_topic_that_is_created_again_has_other_partitions() -> None:
    client, topic = Client(), Topic("a", 2, replicas=(0, 1, 2))
    for request in (CreateTopicsRequest((topic,)), CreatePartitionsRequest((("a", 3),)), DeleteTopicsRequest(("a",))):
        assert client.send_request(request).errors == (Error.NONE,)
    assert client.send_request(CreateTopicsRequest((topic, topic))).errors == (Error.NONE, Error.TOPIC_ALREADY_EXISTS)
    assert [part.partition for part in client.send_request(MetadataRequest()).topics[0].partitions] == [3, 4]
    assert [client.produce(None, partition) for partition in (0, 3)] == [Error.UNKNOWN_TOPIC_ID, Error.NONE]
    assert list(client.cluster.partitions) == [3, 4]


@pytest.mark.parametrize(
    ("topic", "error"),
    [
        (Topic("a b"), Error.INVALID_TOPIC_EXCEPTION),
        (Topic("a", 0), Error.INVALID_PARTITIONS),
        (Topic("a", 1, 4), Error.INVALID_REPLICATION_FACTOR),
        (Topic("a", replicas=(0, 0)), Error.INVALID_REPLICA_ASSIGNMENT),
    ],
)
def test_a_topic_that_can_not_be_is_refused(topic: Topic, error: Error) -> None:
    assert Client().send_request(CreateTopicsRequest((topic,))).errors == (error,)


def test_leaders_are_spread_over_the_brokers() -> None:
    states = Client(Topic("t", 6, 2, 1)).cluster.metadata.partitions.values()
    assert Counter(state.leader for state in states) == {0: 2, 1: 2, 2: 2}


def test_only_the_leader_takes_batches_and_only_whole_ones() -> None:
    client = Client(Topic(replicas=(0, 1, 2)))
    assert client.produce(None, broker=1) is Error.NOT_LEADER_OR_FOLLOWER
    assert client.send_request(ProduceRequest(1, 100, ((0, b"no batch"),))).partitions[0].error is Error.CORRUPT_MESSAGE


def test_a_fetch_without_records_waits_until_its_time_is_up() -> None:
    client = Client(Topic(replicas=(0, 1, 2)))
    start = client.scheduler.now
    assert (client.fetch(0).records, client.scheduler.now >= start + 30) == (b"", True)


def test_retention_passes_a_slow_consumer() -> None:
    client = Client(Topic(retention_ms=100, replicas=(0, 1, 2)))
    client.produce(None)
    client.wait(300)
    found = client.fetch(0)
    assert (found.error, found.log_start_offset) == (Error.OFFSET_OUT_OF_RANGE, 1)


def test_compaction_leaves_the_last_record_of_each_key() -> None:
    client = Client(Topic(is_compacted=True, replicas=(0, 1, 2)))
    assert [client.produce(key) for key in (None, b"k", b"k")] == [Error.INVALID_RECORD, Error.NONE, Error.NONE]
    client.wait(200)
    assert [record.offset for record in records(client.fetch(0).records)] == [1]
