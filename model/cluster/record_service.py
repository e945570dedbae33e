"""How a broker serves the requests about records: Produce, Fetch, DeleteRecords, and those for offsets.

It appends the batches of producers and responds once they are replicated. Consumers can read up to the high watermark.
A request that can't be served yet is parked: it watches its replicas until it can, or until its time is up.

Source: kafka.server.KafkaApis, kafka.server.ReplicaManager with DelayedProduce, DelayedFetch and DelayedDeleteRecords,
and kafka.cluster.Partition of Apache Kafka; KIP-32, KIP-107, KIP-207, KIP-320, KIP-392, KIP-951.
Left out: fetch.max.bytes; ListOffsets with read_committed.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any, NamedTuple

from logproof.model.cluster.broker_context import BrokerContext
from logproof.model.cluster.events import ExpireRequests
from logproof.model.cluster.partition import stamped
from logproof.model.cluster.replica import Replica
from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER, Timer
from logproof.model.log.config import CleanupPolicy, LogConfig
from logproof.model.log.records.batch import CorruptBatch, check_batch, records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.validation import InvalidRecord, check_producer_batch
from logproof.model.protocol import (
    ACKS_ALL,
    EARLIEST,
    INTERNAL_TOPICS,
    LATEST,
    NO_EPOCH,
    NO_HINT,
    NO_TIME,
    DeletePartition,
    DeleteRecordsRequest,
    EpochQuery,
    Error,
    Fetched,
    FetchPartition,
    FetchRequest,
    FetchResponse,
    FoundOffset,
    Leader,
    ListOffsetsRequest,
    OffsetForLeaderEpochRequest,
    OffsetQuery,
    OffsetsResponse,
    PartitionId,
    Produced,
    ProduceRequest,
    ProduceResponse,
    RequestId,
    Response,
)

__all__ = ["RecordService"]


class Parked(NamedTuple):
    """A request that waits: until when, for which replicas, and its response if the time is up."""

    deadline_ms: int
    replicas: Sequence[Replica]
    respond: Callable[[], Response]


@interface(parts="parked", queries="read")
class RecordService:
    """What a broker does for producers and consumers."""

    def __init__(self, broker: BrokerContext) -> None:
        self.broker = broker
        self.parked: dict[RequestId, Parked] = {}
        self.wake_ms = NEVER
        """When the timer ends that looks for requests whose time is up."""

    # -- parked requests

    def park(self, request_id: RequestId, parked: Parked, now: int) -> None:
        """Let a request wait. The caller has registered it with its replicas."""
        self.parked[request_id] = parked
        self.wake_at(parked.deadline_ms, now)

    def wake_at(self, deadline_ms: int, now: int) -> None:
        """Look at the parked requests by some time."""
        if deadline_ms < self.wake_ms:
            self.wake_ms = deadline_ms
            number = self.broker.number
            self.broker.effects.append(Timer(number, deadline_ms - now, ExpireRequests(number)))

    def complete(self, request_id: RequestId) -> None:
        """Respond to a parked request."""
        parked = self.parked.pop(request_id)
        for replica in parked.replicas:
            replica.watchers.pop(request_id, None)
        self.broker.respond(request_id, parked.respond())

    def expire(self, now: int) -> bool:
        """Respond to the requests whose time is up. Only the timer that was started last counts."""
        if now < self.wake_ms:
            return False
        self.wake_ms = NEVER
        for request_id in [request_id for request_id, parked in self.parked.items() if parked.deadline_ms <= now]:
            self.complete(request_id)
        self.wake_at(min((parked.deadline_ms for parked in self.parked.values()), default=NEVER), now)
        return True

    def respond_when_done[Result: (Produced, FoundOffset)](
        self,
        request_id: RequestId,
        request: ProduceRequest | DeleteRecordsRequest,
        results: list[Result],
        waiting: dict[int, Replica],
        now: int,
    ) -> None:
        """Respond once each entry of `waiting` has its final result, or when the request's time is up.

        `waiting` maps indexes of `results` to the replicas that they wait for.
        """
        is_deletion = isinstance(request, DeleteRecordsRequest)
        final_result: Callable[[Replica, Any], Any] = self.deleted if is_deletion else replicated
        response_type: Callable[..., Response] = OffsetsResponse if is_deletion else ProduceResponse

        def respond() -> Response:
            reported = list(results)
            for index in waiting:
                reported[index] = type(results[index])(Error.REQUEST_TIMED_OUT)
            return response_type(Error.NONE, tuple(reported))

        def complete_if_done() -> None:
            for index, replica in tuple(waiting.items()):
                if (result := final_result(replica, results[index])) is not None:
                    results[index] = result
                    del waiting[index]
            if not waiting and request_id in self.parked:
                self.complete(request_id)

        complete_if_done()
        if waiting:
            for replica in waiting.values():
                replica.watchers[request_id] = complete_if_done
            self.park(request_id, Parked(now + request.timeout_ms, tuple(waiting.values()), respond), now)
        else:
            self.broker.respond(request_id, respond())

    # -- who may be asked

    def check(self, partition: PartitionId, leader_epoch: int, *, may_follow: bool = False) -> Error:
        """Whether the broker serves a partition to a client that knows a certain leader epoch, or none."""
        replica = self.broker.replicas.get(partition)
        if replica is None:
            is_known = partition in self.broker.metadata.partitions
            return Error.NOT_LEADER_OR_FOLLOWER if is_known else Error.UNKNOWN_TOPIC_ID
        own_epoch = replica.known.leader_epoch
        if leader_epoch not in (own_epoch, NO_EPOCH) and not replica.switches.client_leader_epoch_ignored:
            return Error.FENCED_LEADER_EPOCH if leader_epoch < own_epoch else Error.UNKNOWN_LEADER_EPOCH
        return Error.NONE if replica.leads or (may_follow and replica.follows) else Error.NOT_LEADER_OR_FOLLOWER

    def leader_of(self, partition: PartitionId) -> Leader:
        """The leader according to the metadata that the broker has read."""
        state = self.broker.metadata.partitions.get(partition)
        return NO_HINT if state is None else state.current_leader

    # -- producers

    def produce(self, request_id: RequestId, request: ProduceRequest, now: int, *, is_verified: bool = False) -> None:
        """Append batches. A transactional batch must have been verified with its coordinator."""
        results = [
            self.append(partition, data, request.acks, now, is_verified=is_verified)
            for partition, data in request.batches
        ]
        self.respond_when_replicated(request_id, request, results, now)

    def respond_when_replicated(
        self, request_id: RequestId, request: ProduceRequest, results: list[Produced], now: int
    ) -> None:
        """Report what became of batches: with acks=all, when all that were appended are below the high watermark."""
        waiting = {
            index: self.broker.replicas[partition]
            for index, (partition, _) in enumerate(request.batches)
            if request.acks == ACKS_ALL and results[index].error is Error.NONE
        }
        if request.acks:
            self.respond_when_done(request_id, request, results, waiting, now)

    def append(
        self, partition: PartitionId, data: bytes, acks: int, now: int, *, is_verified: bool = False
    ) -> Produced:
        """Append a batch, recognise it as one that was appended earlier, or refuse it."""
        if error := self.check(partition, NO_EPOCH):
            return Produced(error, current_leader=self.leader_of(partition))
        replica = self.broker.replicas[partition]
        batch = self.read_batch(data, acks, replica)
        if isinstance(batch, Error):
            return Produced(batch)
        if batch.header.is_transactional and not is_verified:
            return Produced(Error.INVALID_TXN_STATE)
        if batch.header.producer_id >= 0:
            if (duplicate := replica.producers.find_duplicate(batch.header)) is not None:
                offset = duplicate.first_offset
                if replica.switches.retry_acknowledged_at_log_end:
                    offset = replica.log.end_offset
                return Produced(Error.NONE, offset, log_append_time=duplicate.timestamp)
            if error := replica.producers.check(batch.header, self.broker.settings.first_sequence):
                return Produced(error)
        base_offset = replica.log.end_offset
        topic = replica.known.topic
        self.broker.context.partitions[partition].append(replica, stamped(batch, topic, now), acks)
        error = Error.NONE if replica.log.failure is None else Error.KAFKA_STORAGE_ERROR
        return Produced(error, base_offset, log_append_time=now if topic.has_log_append_time else NO_TIME)

    def read_batch(self, data: bytes, acks: int, leader: Replica) -> EncodedBatch | Error:
        """The batch that a producer has sent, or why a leader refuses it, whoever has sent it."""
        config = config_of(leader.known.topic.configs, is_compacted=leader.known.topic.is_compacted)
        if acks not in (ACKS_ALL, 0, 1):
            return Error.INVALID_REQUIRED_ACKS
        if acks == ACKS_ALL and not leader.accepts_acks_all():
            return Error.NOT_ENOUGH_REPLICAS
        if len(data) > config.max_message_bytes:
            return Error.MESSAGE_TOO_LARGE
        try:
            header = check_batch(data)
            check_producer_batch(header, data, config, self.broker.context.check_records)
        except (CorruptBatch, InvalidRecord) as error:
            return Error.CORRUPT_MESSAGE if isinstance(error, CorruptBatch) else Error.INVALID_RECORD
        return Error.INVALID_RECORD if header.is_control else EncodedBatch(header, data)

    # -- operators

    def delete_records(self, request_id: RequestId, request: DeleteRecordsRequest, now: int) -> None:
        """Move the starts of logs, and respond when the followers that are not fenced have done the same."""
        results = list(map(self.delete_before, request.partitions))
        parts = enumerate(request.partitions)
        waiting = {index: self.broker.replicas[part.partition] for index, part in parts if not results[index].error}
        self.respond_when_done(request_id, request, results, waiting, now)

    def delete_before(self, part: DeletePartition) -> FoundOffset:
        """Move the start of a leader's log. The result has the offset that was asked for."""
        if error := self.check(part.partition, NO_EPOCH):
            return FoundOffset(error)
        replica = self.broker.replicas[part.partition]
        topic = replica.known.topic
        offset = replica.high_watermark if part.offset == LATEST else part.offset
        if topic.name in INTERNAL_TOPICS:
            return FoundOffset(Error.INVALID_TOPIC_EXCEPTION)
        if topic.is_compacted and topic.retention_ms is None:
            return FoundOffset(Error.POLICY_VIOLATION)
        if not 0 <= offset <= replica.high_watermark:
            return FoundOffset(Error.OFFSET_OUT_OF_RANGE)
        self.broker.context.partitions[part.partition].delete_records(replica.number, offset)
        replica.wake()
        return FoundOffset(Error.NONE if replica.log.failure is None else Error.KAFKA_STORAGE_ERROR, offset)

    def deleted(self, replica: Replica, requested: FoundOffset) -> FoundOffset | None:
        """The result of a deletion, or None while it must wait."""
        if not replica.leads:
            return FoundOffset(Error.NOT_LEADER_OR_FOLLOWER)
        low_watermark = replica.low_watermark(self.broker.metadata.fenced)
        return FoundOffset(Error.NONE, low_watermark) if low_watermark >= requested.offset else None

    # -- consumers

    def fetch(self, request_id: RequestId, request: FetchRequest, now: int) -> None:
        """Respond with batches or errors as soon as there are enough, or else after `max_wait_ms`."""

        def respond() -> Response:
            return FetchResponse(Error.NONE, tuple([self.read(part, request) for part in request.partitions]))

        def complete_if_news(part: FetchPartition) -> None:
            if request_id in self.parked and self.has_news(part, request) and self.has_enough(request):
                self.complete(request_id)

        has_news = any(self.has_news(part, request) for part in request.partitions)
        if min(request.max_wait_ms, request.min_bytes) <= 0 or (has_news and self.has_enough(request)):
            self.broker.respond(request_id, respond())
            return
        replicas = [self.broker.replicas[part.partition] for part in request.partitions]
        for replica, part in zip(replicas, request.partitions, strict=True):
            replica.watchers[request_id] = partial(complete_if_news, part)
        self.park(request_id, Parked(now + request.max_wait_ms, replicas, respond), now)

    def has_news(self, part: FetchPartition, request: FetchRequest) -> bool:
        """Whether `read` would return batches, an error, or another replica."""
        if self.check(part.partition, part.current_leader_epoch, may_follow=True):
            return True
        replica = self.broker.replicas[part.partition]
        offset = part.fetch_offset
        rack = request.rack_id
        end = replica.last_stable_offset if request.is_read_committed else replica.high_watermark
        has_batches_or_error = offset < end or not replica.log.start_offset <= offset <= replica.log.end_offset
        return has_batches_or_error or (rack is not None and can_serve(replica, rack, offset))

    def has_enough(self, request: FetchRequest) -> bool:
        """Whether a fetch that has news need not wait for `min_bytes`. An error or another replica never waits."""
        if request.min_bytes <= 1:
            return True
        results = [self.read(part, request) for part in request.partitions]
        is_urgent = any(one.error or one.preferred_read_replica is not None for one in results)
        return is_urgent or sum(len(one.records) for one in results) >= request.min_bytes

    def read(self, part: FetchPartition, request: FetchRequest) -> Fetched:
        """The batches from an offset on that are below the high watermark, or the replica to read from instead."""
        if error := self.check(part.partition, part.current_leader_epoch, may_follow=True):
            return Fetched(error, current_leader=self.leader_of(part.partition))
        replica = self.broker.replicas[part.partition]
        offset = part.fetch_offset
        rack = request.rack_id
        log = replica.log
        high_watermark = replica.high_watermark
        if not log.start_offset <= offset <= log.end_offset:
            return Fetched(Error.OFFSET_OUT_OF_RANGE, b"", high_watermark, log.start_offset)
        if rack is not None and can_serve(replica, rack, offset):
            return Fetched(Error.NONE, b"", high_watermark, log.start_offset, preferred_read_replica=rack)
        batches = list[bytes]()
        size = 0
        end = replica.last_stable_offset if request.is_read_committed else high_watermark
        if replica.switches.fetch_beyond_high_watermark:
            end = log.end_offset
        if offset < end and not replica.switches.fetch_returns_nothing:
            count = end - offset if request.min_bytes > 1 else self.broker.context.fetch_batches_max
            for batch in log.serve(offset, count, end):
                if batches and size + len(batch.data) > part.partition_max_bytes:
                    break
                batches.append(batch.data)
                size += len(batch.data)
        aborted = replica.producers.aborted_between(offset, end) if request.is_read_committed else ()
        return Fetched(Error.NONE, b"".join(batches), high_watermark, log.start_offset, aborted_transactions=aborted)

    def offset_for_leader_epoch(self, request_id: RequestId, request: OffsetForLeaderEpochRequest, _now: int) -> None:
        """Report where leader epochs end."""
        self.broker.respond(request_id, OffsetsResponse(Error.NONE, tuple(map(self.find_offset, request.partitions))))

    def list_offsets(self, request_id: RequestId, request: ListOffsetsRequest, _now: int) -> None:
        """Report offsets by time."""
        self.broker.respond(request_id, OffsetsResponse(Error.NONE, tuple(map(self.find_offset, request.partitions))))

    def find_offset(self, query: EpochQuery | OffsetQuery) -> FoundOffset:
        """The response of a leader to one query."""
        if error := self.check(query.partition, query.current_leader_epoch):
            return FoundOffset(error, current_leader=self.leader_of(query.partition))
        replica = self.broker.replicas[query.partition]
        if isinstance(query, OffsetQuery):
            return offset_for_time(replica, query.timestamp)
        epoch, end_offset = replica.log.end_of_epoch(query.leader_epoch)
        return FoundOffset(Error.NONE, end_offset, epoch)


@lru_cache(maxsize=64)
def config_of(configs: tuple[tuple[str, str], ...], *, is_compacted: bool) -> LogConfig:
    """What the batches of a topic are checked against."""
    config = LogConfig(cleanup_policy=CleanupPolicy.COMPACT if is_compacted else CleanupPolicy.DELETE)
    max_message_bytes = dict(configs).get("max.message.bytes", config.max_message_bytes)
    return replace(config, max_message_bytes=int(max_message_bytes))


def replicated(replica: Replica, appended: Produced) -> Produced | None:
    """The result for a batch with acks=all, or None while it must wait.

    A deposed leader can't tell whether the next one has the batch. A high watermark is never within a batch.
    """
    if not replica.leads:
        return Produced(Error.NOT_LEADER_OR_FOLLOWER)
    if replica.high_watermark <= appended.base_offset:
        return None
    return appended if replica.accepts_acks_all() else Produced(Error.NOT_ENOUGH_REPLICAS_AFTER_APPEND)


def can_serve(leader: Replica, rack: int, offset: int) -> bool:
    """Whether a leader knows a follower in the consumer's rack that is in sync and has an offset.

    Each broker is a rack of its own, so `rack` is also the number of that follower.
    """
    if not leader.leads or rack == leader.number or rack not in leader.known.isr:
        return False
    follower = leader.followers[rack]
    return follower.log_end_offset is not None and follower.log_start_offset <= offset <= follower.log_end_offset


def offset_for_time(leader: Replica, timestamp: int) -> FoundOffset:
    """The first offset whose record is not older than a time. A new leader may not know yet what is committed."""
    log = leader.log
    if timestamp == EARLIEST:
        return FoundOffset(Error.NONE, log.start_offset)
    if leader.high_watermark < leader.epoch_start_offset:
        return FoundOffset(Error.OFFSET_NOT_AVAILABLE)
    if timestamp == LATEST:
        return FoundOffset(Error.NONE, leader.high_watermark)
    for batch in log.read(log.start_offset, len(log.batches), leader.high_watermark):
        if batch.header.max_timestamp < timestamp:
            continue
        for record in records(batch.data):
            if record.timestamp >= timestamp and record.offset >= log.start_offset:
                return FoundOffset(Error.NONE, record.offset, batch.header.leader_epoch)
    return FoundOffset(Error.NONE)
