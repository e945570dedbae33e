"""A client for any system that speaks Kafka's protocol. It uses confluent-kafka (librdkafka).

A send waits for the delivery report of each record, which has an offset or an error. A poll returns what the consumer
has received. At the end of a partition, the position is updated too, so that it also moves past control records, which
consumers never get. The generation of a member is read from librdkafka's serialized group metadata, since there is no
function for it.

Source: the API of confluent-kafka; rd_kafka_consumer_group_metadata_write for the format of group metadata.
Left out: static membership, pausing partitions.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Literal

from logproof.checkers.host.clock import now
from logproof.checkers.results.verdict import UserError
from logproof.systems.kafka_client.errors import outcome_of_error
from logproof.systems.kafka_client.library import Endpoint, Foreign, library
from logproof.systems.kafka_client.settings import consumer_settings, producer_settings
from logproof.systems.system import (
    Client,
    ClientSettings,
    OutcomeUnknown,
    Rebalance,
    Record,
    Refused,
    SendResult,
    format_key,
    parse_key,
)

NO_OFFSET = -1001
"""librdkafka's value for an unknown offset."""
COMMITTED = -1000
"""librdkafka's value for starting at the committed offset of the group, or else according to `offset_reset`."""
GROUP_METADATA = b"CGMDv2:"
"""How serialized group metadata begins. An int32 generation follows, and then strings that end with a zero byte."""
BEGIN_SECONDS = 20.0
"""A new producer may have to wait until the last transaction of its transactional id is aborted."""
COMMIT_TRIES = 3
MORE_RECORDS_SECONDS = 0.005
"""How long a poll waits for more records after it has received one, within its total time."""
INT64_DIGITS = 18
"""Every number with this many digits fits 64 bits."""
FATAL_TO_CONSUMER = ("_MAX_POLL_EXCEEDED", "_FENCED", "FENCED_INSTANCE_ID")


def connect(at: Endpoint, settings: ClientSettings) -> Client:
    """Create a client. If it has a transactional id, the previous producer with this id is fenced."""
    return KafkaClient(at, settings)


class KafkaClient:
    """A producer and a consumer of librdkafka; see `systems.system.Client`."""

    def __init__(self, at: Endpoint, settings: ClientSettings) -> None:
        self._kafka = library()
        self._settings = settings
        self._positions: dict[str, int] = {}
        self._prefix = at.prefix
        common = at.config() | {"client.id": settings.name}
        try:
            self._producer = self._kafka.Producer(common | producer_settings(settings, at.prefix))
            self._consumer = self._kafka.Consumer(common | consumer_settings(settings, at.prefix))
        except self._kafka.KafkaException as error:
            raise UserError(f"librdkafka refuses the settings of {settings.name}: {error.args[0].str()}") from error
        self._is_subscribed = False
        self._is_closing = False
        self._member = ""
        self._was_revoked = False
        if settings.transactional:
            try:
                self._call(self._producer.init_transactions, BEGIN_SECONDS)
            except (Refused, OutcomeUnknown):
                self.close()
                raise

    def send(self, records: Sequence[tuple[str, int]]) -> list[SendResult]:
        """Send records and wait for their delivery reports. An error of the library is the outcome of its record."""
        results: list[SendResult | None] = [None] * len(records)
        for number, (key, value) in enumerate(records):
            topic, partition = parse_key(key)
            try:
                self._producer.produce(
                    self._prefix + topic,
                    str(value).encode(),
                    partition=partition,
                    on_delivery=self._delivery_callback(results, number),
                )
            except BufferError:
                results[number] = SendResult("fail", error="_QUEUE_FULL")
            except self._kafka.KafkaException as error:
                results[number] = failed_send(error.args[0], may_be_retry=False)  # it was not queued
        deadline = now() + 2 * self._settings.timeout_seconds
        while None in results and now() < deadline:
            try:
                self._producer.poll(0.1)
            except self._kafka.KafkaException as error:  # a fatal one, which may concern earlier records
                raise OutcomeUnknown(error.args[0].name()) from error
        return [result or SendResult("info", error="no delivery report") for result in results]

    def _delivery_callback(self, results: list[SendResult | None], number: int) -> Callable[[Foreign, Foreign], None]:
        def report(error: Foreign, message: Foreign) -> None:
            if error is None:
                offset = message.offset()  # None with acks=0
                is_known = offset is not None and offset >= 0
                results[number] = SendResult("ok", offset if is_known else None)
            else:
                results[number] = failed_send(error, may_be_retry=True)

        return report

    def begin(self) -> None:
        """Begin a transaction."""
        self._was_revoked = False
        self._call(self._producer.begin_transaction)

    def send_offsets(self, positions: Mapping[str, int]) -> None:
        """Add offsets of the group to the transaction. Refused if any key was revoked since the transaction began.

        Another member may process the records that this transaction has polled from such a key.
        """
        if self._was_revoked:
            raise Refused("revoked")
        metadata = self._consumer.consumer_group_metadata()
        self._call(
            self._producer.send_offsets_to_transaction,
            self._partitions(positions),
            metadata,
            self._settings.timeout_seconds,
        )

    def commit_transaction(self) -> None:
        """Commit, and retry while the library allows it. Never raises Refused (see `systems.kafka_client.errors`)."""
        for _ in range(COMMIT_TRIES):
            try:
                self._producer.commit_transaction(self._settings.timeout_seconds)
            except self._kafka.KafkaException as error:
                last_error = error
                if not error.args[0].retriable():
                    break
            else:
                return
        raise OutcomeUnknown(last_error.args[0].name()) from last_error

    def abort_transaction(self) -> None:
        """Abort the transaction."""
        self._call(self._producer.abort_transaction, self._settings.timeout_seconds)

    def poll(self, seconds: float) -> list[Record]:
        """The received records, up to the configured maximum. Raises Refused if there is only an error."""
        records: list[Record] = []
        problem: str | None = None
        deadline = now() + seconds
        while len(records) < self._settings.poll_records_max:
            seconds_left = max(deadline - now(), 0)
            message = self._consumer.poll(min(seconds_left, MORE_RECORDS_SECONDS) if records else seconds_left)
            if message is None:
                break
            error = message.error()
            if error is None:
                key = self._key(message.topic(), message.partition())
                record = Record(key, message.offset(), decode_value(message.value()))
                self._positions[record.key] = record.offset + 1
                records.append(record)
            elif error.code() == self._kafka.KafkaError._PARTITION_EOF:
                self._positions[self._key(message.topic(), message.partition())] = message.offset()
            else:
                problem = error.name()
                if problem in FATAL_TO_CONSUMER and not records:
                    raise OutcomeUnknown(problem)
        if problem is not None and not records:
            raise Refused(problem)
        return records

    def positions(self) -> Mapping[str, int]:
        """The offset of the next poll for each assigned key, unless nothing was read from it yet."""
        return dict(self._positions)

    def rewind(self, positions: Mapping[str, int]) -> None:
        """Seek to these positions in the keys that are still assigned."""
        owned = {self._key(partition.topic, partition.partition) for partition in self._call(self._consumer.assignment)}
        for key, offset in positions.items():
            if key in owned:
                self._call(self._consumer.seek, self._partition(key, offset))
                self._positions[key] = offset

    def assign(self, positions: Mapping[str, int]) -> None:
        """Consume exactly these keys from these offsets."""
        if self._is_subscribed:
            self._call(self._consumer.unsubscribe)
            self._is_subscribed = False
        self._call(self._consumer.assign, self._partitions(positions))
        self._positions = {key: offset for key, offset in positions.items() if offset != COMMITTED}

    def subscribe(self, topics: Sequence[str]) -> None:
        """Consume the keys of these topics that the group assigns."""
        names = [self._prefix + topic for topic in topics]
        on_assign = self._rebalance_callback("assigned")
        on_revoke = self._rebalance_callback("revoked")
        on_lost = self._rebalance_callback("revoked", lost=True)
        self._call(self._consumer.subscribe, names, on_assign, on_revoke, on_lost)
        self._is_subscribed = True

    def _rebalance_callback(
        self, kind: Literal["assigned", "revoked"], *, lost: bool = False
    ) -> Callable[[Foreign, Foreign], None]:
        def report(consumer: Foreign, partitions: Foreign) -> None:
            keys = tuple(sorted(self._key(partition.topic, partition.partition) for partition in partitions))
            for key in keys:
                self._positions.pop(key, None)
            generation = None
            member = self._member
            # During a close, librdkafka may never return from a call in a callback (compare its issue 4041).
            # That call holds Python's lock, so it would stop all threads.
            if not self._is_closing:
                with suppress(self._kafka.KafkaException, RuntimeError):
                    generation, member = membership(consumer.consumer_group_metadata())
            if kind == "assigned":
                self._member = member
            else:
                self._was_revoked = True
            change = Rebalance(kind, keys, self._settings.group, generation, member=self._member, lost=lost)
            self._settings.on_rebalance(change)

        return report

    def commit(self, positions: Mapping[str, int]) -> None:
        """Commit and wait. Most errors leave the outcome unknown, because the library retries by itself."""
        results = self._call(self._consumer.commit, offsets=self._partitions(positions), asynchronous=False)
        for partition in results or ():
            if partition.error is not None:
                raise OutcomeUnknown(partition.error.name())

    def committed_offsets(self, keys: Sequence[str]) -> Mapping[str, int | None]:
        """The committed offsets of the group."""
        requested = [self._partition(key) for key in keys]
        committed = self._call(self._consumer.committed, requested, timeout=self._settings.timeout_seconds)
        for partition in committed:
            if partition.error is not None:
                raise Refused(partition.error.name())
        return {
            self._key(partition.topic, partition.partition): partition.offset if partition.offset >= 0 else None
            for partition in committed
        }

    def end_offsets(self, keys: Sequence[str]) -> Mapping[str, int]:
        """The end offsets according to the leaders. With read_committed, these are the last stable offsets."""
        ends = {}
        for key in keys:
            partition = self._partition(key)
            _, ends[key] = self._call(
                self._consumer.get_watermark_offsets, partition, timeout=self._settings.timeout_seconds
            )
        return ends

    def close(self) -> None:
        """Leave the group. Records that are still in the producer's queue are discarded."""
        self._is_closing = True
        with suppress(self._kafka.KafkaException, RuntimeError):
            self._consumer.close()
        with suppress(self._kafka.KafkaException, RuntimeError):
            self._producer.purge()
            self._producer.flush(0.1)
        self._producer = None
        self._consumer = None

    def _key(self, topic: str, partition: int) -> str:
        return format_key(topic.removeprefix(self._prefix), partition)

    def _partition(self, key: str, offset: int = NO_OFFSET) -> Foreign:
        topic, partition = parse_key(key)
        return self._kafka.TopicPartition(self._prefix + topic, partition, offset)

    def _partitions(self, positions: Mapping[str, int]) -> list[Foreign]:
        """Convert positions to partitions of the library."""
        return [self._partition(key, offset) for key, offset in positions.items()]

    def _call(self, function: Callable[..., Foreign], *arguments: Foreign, **named: Foreign) -> Foreign:
        """Call a function of the library, and turn its errors into Refused or OutcomeUnknown."""
        try:
            return function(*arguments, **named)
        except self._kafka.KafkaException as error:
            name = error.args[0].name()
            if outcome_of_error(name, may_be_retry=True) == "fail":
                raise Refused(name) from error
            raise OutcomeUnknown(name) from error


def failed_send(error: Foreign, *, may_be_retry: bool) -> SendResult:
    """The outcome of a record for which the library reports an error."""
    return SendResult(outcome_of_error(error.name(), may_be_retry=may_be_retry), error=error.name())


def decode_value(content: bytes | None) -> int | str | None:
    """The value of a record: an integer, or text if it was not sent by this program."""
    if content is None:
        return None
    is_int64 = content.isdigit() and len(content) <= INT64_DIGITS
    return int(content) if is_int64 else content.decode(errors="backslashreplace")


def membership(metadata: bytes) -> tuple[int | None, str]:
    """The generation (or None) and the member id in serialized group metadata."""
    if not metadata.startswith(GROUP_METADATA):
        return None, ""
    start = len(GROUP_METADATA)
    (generation,) = struct.unpack_from("=i", metadata, start)
    _group, member, *_ = metadata[start + 4 :].split(b"\0")
    return (generation if generation >= 0 else None), member.decode()
