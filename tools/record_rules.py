"""Records Apache Kafka for each rule of `checkers.verify.history_rules`: once as it should be, and once as a control.

    python tools/record_rules.py FOLDER

A control is a real run, too, whose settings differ from what its history states. It needs `logproof systems install
kafka`, and takes about two minutes.

Source: the protocol guide of Apache Kafka for Fetch (version 9), ListOffsets (4) and OffsetForLeaderEpoch (2).
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any, Final

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.json_lines_writer import Completion, Event, Recorder
from logproof.systems.brokers.kafka_cluster import STOP_SECONDS, Broker, KafkaCluster
from logproof.systems.kafka_client import requests
from logproof.systems.kafka_client.connection import errors_in
from logproof.systems.kafka_client.library import library
from logproof.systems.reproductions.rounds import NoVerdict, wait_until
from logproof.systems.system import format_key

VERSION: Final = "4.4.0"
SETTINGS: Final = {
    "log.cleaner.backoff.ms": "200",
    "log.initial.task.delay.ms": "0",
    "log.retention.check.interval.ms": "500",
    "offsets.topic.num.partitions": "1",
    "unclean.leader.election.interval.ms": "500",
}
TIMEOUT_SECONDS: Final = 60.0
FETCH = 1
LIST_OFFSETS = 2
OFFSET_FOR_LEADER_EPOCH = 23
NO_EPOCH: Final = -1
ALL_BROKERS: Final = (0, 1, 2)


class Topic:
    """A topic, with the history of what is done to it."""

    def __init__(self, cluster: KafkaCluster, name: str, recorder: Recorder) -> None:
        self.cluster = cluster
        self.name = name
        self.recorder = recorder
        self.key = format_key(name, 0)
        self._sent = 0

    def create(self, replicas: Sequence[int], settings: Mapping[str, str], partitions: int = 1) -> None:
        """Create it, and wait until its first replica leads."""
        through = self.cluster.brokers[replicas[0]]
        requests.create_topic(through.port, self.name, [replicas] * partitions, settings)
        self.cluster.wait_for_isr((self.name, partitions - 1), len(replicas), through)

    def note(self, process: str, function: str, value: Json = None, **fields: Json) -> None:
        """Record an observation."""
        self.recorder.record(Event("ok", process, function, value, fields=fields))

    def send(self, records: Sequence[Mapping[str, Json]], settings: Mapping[str, Any] | None = None) -> None:
        """Send a record for each of these fields, one by one. The history has the partition that the client chose."""
        producer = library().Producer(self.cluster.endpoint.config() | {"linger.ms": 0, **(settings or {})})
        for fields in records:
            value = self._sent
            self._sent += 1
            reports: list[Any] = []
            payload = None if fields.get("tombstone") else str(value)
            producer.produce(
                self.name,
                payload,
                fields.get("record_key"),
                on_delivery=lambda *report, reports=reports: reports.extend(report),
            )
            # With several partitions, the invocation is recorded only when the client has chosen one.
            if "partitions" not in fields:
                self.recorder.record(Event("invoke", "producer", "send", [["send", self.key, value]], fields=fields))
            producer.flush(TIMEOUT_SECONDS)
            error, message = reports
            key = format_key(self.name, max(0, message.partition()))  # it is -1 if none was chosen
            if "partitions" in fields:
                self.recorder.record(Event("invoke", "producer", "send", [["send", key, value]], fields=fields))
            outcome: Completion = "info" if error else "ok"
            result = [["send", key, value if error else [message.offset(), value]]]
            self.recorder.record(
                Event(outcome, "producer", "send", result, error=error and error.name(), fields=fields)
            )

    def consumer(self) -> Any:
        """A consumer of the first partition, at the committed offset of the topic's group."""
        settings = {"enable.auto.commit": False, "enable.partition.eof": True, "auto.offset.reset": "earliest"}
        consumer = library().Consumer(self.cluster.endpoint.config() | {"group.id": self.name, **settings})
        consumer.assign([library().TopicPartition(self.name, 0)])
        return consumer

    def records(self, consumer: Any) -> Iterator[list[Json]]:
        """The key, offset and value of each record up to the end of the partition."""
        while (message := consumer.poll(TIMEOUT_SECONDS)) is not None and not message.error():
            yield [self.key, message.offset(), None if message.value() is None else int(message.value())]
        if message is None or message.error().code() != library().KafkaError._PARTITION_EOF:
            raise NoVerdict(f"{self.key} could not be read to its end")

    def scan(self) -> list[list[Json]]:
        """Read the whole partition, and record that."""
        consumer = self.consumer()
        records = list(self.records(consumer))
        consumer.close()
        self.note("reader", "scan", records, key=self.key)
        return records


Open = Callable[[str], Topic]


def record_partitioning(open_topic: Open) -> None:
    """Keys go through librdkafka's copy of Kafka's partitioner; in the control through its own default, CRC-32."""
    for name, partitioner in (("keys", "murmur2_random"), ("keys_by_crc32", "consistent_random")):
        topic = open_topic(name)
        topic.create(ALL_BROKERS, {}, partitions=7)
        keys = [f"{'käufer' * (number % 4)}{number % 40}" for number in range(80)]
        topic.send([{"record_key": key, "partitions": 7} for key in keys], {"partitioner": partitioner})


def record_compaction(open_topic: Open) -> None:
    """Keys are overwritten and deleted until the cleaner has run. The control also deletes by retention.bytes."""
    common = {"segment.ms": "100", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "100"}
    policies = {
        "compaction": {},
        "compaction_with_deletion": {"cleanup.policy": "compact,delete", "retention.bytes": "1"},
    }
    for name, policy in policies.items():
        topic = open_topic(name)
        topic.create(ALL_BROKERS, {"cleanup.policy": "compact", **common, **policy})
        topic.send([{"record_key": f"k{number % 9}", "tombstone": number % 7 == 3} for number in range(40)])

        def is_cleaned(topic: Topic = topic) -> bool:
            topic.send([{"record_key": "filler"}])
            records = topic.scan()
            return all(value is not None for _, _, value in records) and len(records) < 15

        if not wait_until(is_cleaned, TIMEOUT_SECONDS):
            raise NoVerdict(f"{name} was not cleaned")


def record_delivery(open_topic: Open) -> None:
    """Consumers take three records and die between processing and committing. A control states the other order."""
    for name, commits_first, stated in (
        ("commit_after", False, "at-least-once"),
        ("commit_before", True, "at-most-once"),
        ("commit_before_as_at_least_once", True, "at-least-once"),
        ("commit_after_as_at_most_once", False, "at-most-once"),
    ):
        topic = open_topic(name)
        topic.create(ALL_BROKERS, {})
        topic.send([{}] * 12)
        for incarnation in range(3):
            consumer = topic.consumer()
            process = f"consumer-{incarnation}"
            for count, record in enumerate(topic.records(consumer), 1):
                work = partial(topic.note, process, "processed", [record], group=name, delivery=stated)
                commit_offset = partial(commit, topic, consumer, process, record)
                first_step, second_step = (commit_offset, work) if commits_first else (work, commit_offset)
                first_step()
                if count == 3 and incarnation < 2:  # the last consumer reads to the end
                    topic.note(process, "crash")
                    break
                second_step()
            consumer.close()


def commit(topic: Topic, consumer: Any, process: str, record: Sequence[Any]) -> None:
    """Commit the position behind a record."""
    _, offset, _ = record
    position = offset + 1
    fields = {"group": topic.name}
    topic.recorder.record(Event("invoke", process, "commit", {topic.key: position}, fields=fields))
    consumer.commit(offsets=[library().TopicPartition(topic.name, 0, position)], asynchronous=False)
    topic.recorder.record(Event("ok", process, "commit", {topic.key: position}, fields=fields))


def request_in_epoch(broker: Broker, topic: str, request: int, epoch: int) -> int:
    """Send a request for partition 0 with a current leader epoch. Returns the error number."""
    versions = {FETCH: ("Fetch", 9), LIST_OFFSETS: ("ListOffsets", 4)}
    api, version = versions.get(request, ("OffsetForLeaderEpoch", 2))
    partition = {"current_leader_epoch": epoch, "partition_max_bytes": 1000, "timestamp": -1}
    topics = [{"name": topic, "topic": topic, "partitions": [partition]}]
    return next(errors_in(requests.send_request(broker.port, api, version, replica_id=-1, topics=topics)), 0)


def leads(broker: Broker, topic: str, epoch: int) -> bool:
    """Whether a broker serves a fetch in an epoch."""
    return request_in_epoch(broker, topic, FETCH, epoch) == 0


def record_fencing(open_topic: Open) -> None:
    """The leader changes twice, and every broker is asked in every epoch so far. The control's requests name none."""
    for name, names_epoch in (("leader_epochs", True), ("leader_epochs_not_sent", False)):
        topic = open_topic(name)
        topic.create(ALL_BROKERS, {})
        for current_epoch, replicas in enumerate(((0, 1, 2), (1, 0, 2), (0, 1, 2))):
            leader = topic.cluster.brokers[replicas[0]]
            topic.cluster.move_leadership((name, 0), replicas, leader)
            if not wait_until(partial(leads, leader, name, current_epoch), TIMEOUT_SECONDS):
                raise NoVerdict(f"broker {leader.number} does not lead {name} in epoch {current_epoch}")
            topic.send([{}])
            for epoch in reversed(range(current_epoch + 1)):
                for broker in topic.cluster.brokers:
                    for request in (FETCH, LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH):
                        record_request(topic, broker, request, epoch, names_epoch=names_epoch)


def record_request(topic: Topic, broker: Broker, request: int, epoch: int, *, names_epoch: bool) -> None:
    """Send a request and record it. The history states the epoch, even if the request does not name it."""
    fields: dict[str, Json] = {"key": topic.key, "broker": broker.number, "leader_epoch": epoch}
    topic.recorder.record(Event("invoke", "asker", "request", request, fields=fields))
    error = request_in_epoch(broker, topic.name, request, epoch if names_epoch else NO_EPOCH)
    outcome: Completion = "fail" if error else "ok"
    topic.recorder.record(Event(outcome, "asker", "request", request, error=error or None, fields=fields))


def record_outages(open_topic: Open) -> None:
    """The follower stops, then the leader, and the follower returns alone.

    One control has min.insync.replicas=1 and states 2. In the other, the follower's log is deleted while it is down.
    """
    topics = [open_topic(name) for name in ("min_isr", "min_isr_of_1", "unclean", "unclean_wiped")]
    strict, lax, unclean, wiped = topics
    leader, follower, _ = strict.cluster.brokers
    for topic in topics:
        is_unclean = topic in (unclean, wiped)
        minimum = "2" if topic is strict else "1"
        topic.create(
            (0, 1), {"min.insync.replicas": minimum, "unclean.leader.election.enable": str(is_unclean).lower()}
        )
        topic.note("operator", "replicas", [0, 1], key=topic.key, min_insync_replicas=1 if is_unclean else 2)
        topic.send([{"acks": "all"}] * 4)
    stop(follower, topics)
    for topic in topics:
        topic.send([{"acks": "all"}] * 3, {"retries": 0, "message.timeout.ms": 10_000})
    for topic in (strict, lax):
        topic.send([{"acks": "1"}] * 2, {"acks": 1})
        topic.scan()
    stop(leader, topics)
    shutil.rmtree(strict.cluster.folder / "data-1" / wiped.key)
    for topic in topics:
        topic.note("operator", "up", follower.number)
    follower.start()
    for topic in (unclean, wiped):
        topic.cluster.wait_for_metadata(
            topic.name, lambda partitions: 0 in partitions and partitions[0].leader == 1, follower, "a leader"
        )
        topic.note("operator", "unclean_election", follower.number, key=topic.key)
        topic.send([{"acks": "all"}] * 2)
        topic.scan()


def stop(broker: Broker, topics: Sequence[Topic]) -> None:
    """Shut a broker down, and note when it is gone."""
    broker.stop(STOP_SECONDS)
    for topic in topics:
        topic.note("operator", "down", broker.number)


def record_all(folder: Path) -> None:
    """Write all histories into a folder."""
    with KafkaCluster(VERSION, SETTINGS) as cluster, ExitStack() as stack:
        for record in (record_partitioning, record_compaction, record_delivery, record_fencing, record_outages):
            record(lambda name: Topic(cluster, name, stack.enter_context(Recorder(folder / f"{name}.jsonl"))))


if __name__ == "__main__":
    record_all(Path(sys.argv[1]))
