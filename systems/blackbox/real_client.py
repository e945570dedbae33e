"""The steps of `librdkafka`, a real client, whose results the same oracle checks. Each returns what has happened.

It does what no script has thought of. Its producers live on across a fault, and its consumers last for one step.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from functools import partial, wraps
from importlib.util import find_spec
from typing import Final

from logproof.checkers.results.violation import Place
from logproof.model.log.records.record import Record
from logproof.systems.blackbox.client import Cluster, Stuck
from logproof.systems.blackbox.oracle import NO_OFFSET, Transaction, Violated, Write, name_of
from logproof.systems.blackbox.producers import Producer
from logproof.systems.blackbox.readers import LATEST, Reader, names_of
from logproof.systems.blackbox.scripts import CLASSIC_APIS, LOG_APIS, TRANSACTION_APIS
from logproof.systems.blackbox.stage import TRANSACTION, Stage, Unsupported
from logproof.systems.faults.process import LOOPBACK
from logproof.systems.kafka_client.library import Endpoint, Foreign, library
from logproof.systems.wire.codec import versions_of

RECORDS: Final = 20
"""How many records are written to each partition at a time, in five batches."""
POLL_RECORDS_MAX: Final = 1000
POLL_SECONDS: Final = 0.1
USED_APIS: Final = {**LOG_APIS, **CLASSIC_APIS, **TRANSACTION_APIS}
COMMON_CONFIG: Final = {"enable.metrics.push": False, "reconnect.backoff.max.ms": 500}
PRODUCER_CONFIG: Final = {"batch.num.messages": RECORDS // 5, "compression.type": "lz4"}
CONSUMER_CONFIG: Final = {"enable.auto.commit": False, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 100}


def real_client_obstacle(cluster: Cluster, *, is_started: bool) -> str:
    """Why librdkafka can't run. It connects to whatever is advertised, which may be another cluster's address."""
    if find_spec("confluent_kafka") is None:
        return "librdkafka needs pip install confluent-kafka"
    if is_started and any(host not in (LOOPBACK, "localhost") for host, _ in cluster.brokers.values()):
        return f"librdkafka needs a broker that advertises {LOOPBACK}"
    return ""


def dropped_versions(cluster: Cluster) -> str:
    """The first API of which the broker lacks old versions that Apache Kafka 4 has. librdkafka may need them."""
    for api in USED_APIS:
        offered = cluster.versions.get(api)
        if offered and offered.start > versions_of(api).start:
            return f"{api} before version {offered.start}"
    return ""


def explains_errors(step: Callable[[RealClient], str]) -> Callable[[RealClient], str]:
    """Let a step raise Stuck for an error of the library, and Unsupported if the broker's versions explain it."""

    @wraps(step)
    def run_step(client: RealClient) -> str:
        try:
            return step(client)
        except library().KafkaException as failure:
            error = failure.args[0]
            kind = Unsupported if "UNSUPPORTED" in error.name() else Stuck
            problem = kind(f"librdkafka gets {error.name()}: {error.str()}")
        except NoProgress as stuck:
            problem = stuck
        if dropped := dropped_versions(client.stage.cluster):
            raise Unsupported(f"{dropped} ({problem})")
        raise problem

    return run_step


class NoProgress(Stuck):
    """The library has neither done its work nor reported an error."""


class RealClient:
    """One process of an application."""

    def __init__(self, stage: Stage, name: str, security: Mapping[str, str]) -> None:
        self.stage = stage
        self.name = name
        bootstrap = ",".join(f"{host}:{port}" for host, port in stage.cluster.brokers.values())
        self._config = Endpoint(bootstrap, security).config() | COMMON_CONFIG
        self._seconds = 2 * stage.cluster.patience
        self._producer: Foreign = None
        self._transactional: Foreign = None
        self._is_idempotent = True

    def close(self) -> None:
        """End the threads of the producers."""
        self._producer = None
        self._transactional = None

    # -- writing

    @explains_errors
    def produce(self) -> str:
        """Write to both partitions, with idempotence if the broker gives out producer ids."""
        if self._producer is None:
            try:
                Producer(self.stage, "idempotent").started()
            except Stuck:
                self._is_idempotent = False
                self.stage.untried.add("librdkafka with idempotence")
            ordering_config = {"enable.idempotence": True} if self._is_idempotent else {"max.in.flight": 1}
            self._producer = library().Producer(self._config | PRODUCER_CONFIG | ordering_config)
        return self._write(self._producer, transaction=None)

    @explains_errors
    def transact(self) -> str:
        """Abort a transaction, and commit one."""
        if self._transactional is None:
            transactional_id = self.stage.coordinator(self.name, TRANSACTION).key
            self._transactional = library().Producer(
                self._config | PRODUCER_CONFIG | {"transactional.id": transactional_id}
            )
            self._transactional.init_transactions(self._seconds)
        producer = self._transactional
        oracle = self.stage.oracle
        producer.begin_transaction()
        transaction = oracle.begin()
        aborted = self._write(producer, transaction)
        producer.abort_transaction(self._seconds)
        oracle.end(transaction, "aborted")
        producer.begin_transaction()
        transaction = oracle.begin()
        committed = self._write(producer, transaction)
        producer.commit_transaction(self._seconds)
        oracle.end(transaction, "committed")
        return f"{aborted} are aborted, and {committed} committed"

    def _write(self, producer: Foreign, transaction: Transaction | None) -> str:
        stage = self.stage
        scripted = Producer(stage, "plain")
        writes = list[Write]()
        for partition in stage.partitions:
            writes += scripted.build(session=None, partition=partition, changes=[{}] * RECORDS).writes
        reports: dict[Write, Foreign] = {}
        # If a leader that is not ready refuses a producer's first batch and takes the second, librdkafka reports both
        # as delivered. The broker has not acknowledged that loss, so wait for the leaders.
        for partition in stage.partitions:
            Reader(stage).list_offset(partition, LATEST)
        producer.list_topics(stage.topic, timeout=self._seconds)  # or it may wait a second for the leaders
        for write in writes:
            write.transaction = transaction
            write.is_idempotent = self._is_idempotent
            write.copies = 1 if self._is_idempotent else sys.maxsize
            record = write.record
            producer.produce(
                stage.topic,
                record.value,
                record.key,
                partition=write.partition,
                timestamp=record.timestamp,
                headers=list(record.headers),
                on_delivery=lambda _, message, write=write: reports.update({write: message}),
            )
        if not self._flush(producer):
            raise NoProgress(
                f"librdkafka has delivered {len(reports)} of {len(writes)} records in {self._seconds:.0f} s"
            )
        for write in writes:
            if error := reports[write].error():
                raise library().KafkaException(error)
            offset = reports[write].offset()
            scripted.acknowledge([write], NO_OFFSET if offset is None else offset)
        return f"{writes[0].name} to {writes[-1].name}"

    def _flush(self, producer: Foreign) -> bool:
        """Wait for the delivery reports. Returns whether all have come in time."""
        for _ in self.stage.cluster.attempts(self._seconds):
            undelivered_count = producer.flush(POLL_SECONDS)
            if not undelivered_count:
                return True
        return False

    # -- reading

    def _consumer(self, group: str) -> Foreign:
        isolation = "read_committed" if self.stage.oracle.transactions else "read_uncommitted"
        return library().Consumer(self._config | CONSUMER_CONFIG | {"group.id": group, "isolation.level": isolation})

    def _log_of(self, partition: int) -> list[Record]:
        return self.stage.eventually(partial(Reader(self.stage).check_partition, partition)).records

    @explains_errors
    def consume(self) -> str:
        """Read both partitions from their start, without a group."""
        stage = self.stage
        kafka = library()
        expected_records = {partition: self._log_of(partition) for partition in stage.partitions}
        with closing(self._consumer(stage.topic)) as consumer:
            consumer.assign(
                [kafka.TopicPartition(stage.topic, partition, kafka.OFFSET_BEGINNING) for partition in expected_records]
            )
            return self._read(consumer, expected_records)

    @explains_errors
    def subscribe(self) -> str:
        """Join the group, read on from its offsets, commit, and leave."""
        stage = self.stage
        reader = Reader(self.stage)
        reader.offsets()
        expected_records = {}
        for partition in stage.partitions:
            start = reader.committed_offset(partition) or 0  # None means that the offset is unstable
            expected_records[partition] = [record for record in self._log_of(partition) if record.offset >= start]
        next_offsets = {partition: records[-1].offset + 1 for partition, records in expected_records.items() if records}
        with closing(self._consumer(stage.group_id())) as consumer:
            consumer.subscribe([stage.topic])
            summary = self._read(consumer, expected_records)
            for partition, next_offset in next_offsets.items():
                consumer.commit(
                    offsets=[library().TopicPartition(stage.topic, partition, next_offset)], asynchronous=False
                )
                stage.oracle.commit(partition, next_offset, is_certain=True)
        return summary

    def _read(self, consumer: Foreign, expected_records: Mapping[int, Sequence[Record]]) -> str:
        unread = {partition: list(records) for partition, records in expected_records.items()}
        last_error = "no error"
        for _ in self.stage.cluster.attempts(self._seconds):
            for message in consumer.consume(POLL_RECORDS_MAX, POLL_SECONDS):
                if message.error():
                    last_error = message.error().str()
                else:
                    check_next(message, unread.get(message.partition(), []))
            if not any(unread.values()):
                return f"it gets {sum(map(len, expected_records.values()))} records"
        if not consumer.assignment():
            raise NoProgress(f"librdkafka gets no partitions in {self._seconds:.0f} s ({last_error})")
        missing = names_of([record for records in unread.values() for record in records])
        problem = f"librdkafka does not get {missing} in {self._seconds:.0f} s ({last_error})"
        if dropped_versions(self.stage.cluster):
            raise NoProgress(problem)
        raise Violated("client_misreads", problem)


def check_next(message: Foreign, unread: list[Record]) -> None:
    """Remove the first of the unread records, and raise Violated unless the message is that record."""
    record = unread.pop(0) if unread else None
    received = message.offset(), message.key(), message.value()
    if record is None or received != (record.offset, record.key, record.value):
        expected = "nothing" if record is None else f"{name_of(record)} at {record.offset}"
        problem = f"librdkafka gets {message.value()!r:.40} at offset {message.offset()}, and {expected} is next"
        raise Violated("client_misreads", problem, Place("t", message.partition()))
