"""How a consumer reads partitions: it keeps its positions through changes of the leader, and notices truncated logs.

`Fetcher.next_requests` returns what the consumer sends. Each broker has at most one request of each kind under way.
Records wait in their `Position` until the application takes them, and only then more are fetched.

After a change of the leader, the consumer *validates* its position (KIP-320). It sends OffsetForLeaderEpoch with the
epoch of its last record. If that epoch ends before its position, the log was truncated, and the consumer goes back to
that end. If a leader names a closer replica, the consumer reads from there for a while (KIP-392).

Source: org.apache.kafka.clients.consumer.internals.SubscriptionState, FetchCollector, AbstractFetch and
OffsetFetcherUtils; KIP-320, KIP-392, KIP-951.
Left out: fetch sessions.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Any, Final, Literal, NamedTuple

from msgspec import Struct

from logproof.model.client.metadata import ClientMetadata
from logproof.model.declarations import misses
from logproof.model.declarations.bugs import bug
from logproof.model.declarations.hooks import Hooks
from logproof.model.declarations.interface import interface
from logproof.model.declarations.settings import setting
from logproof.model.events import NEVER
from logproof.model.group.partitions import PartitionSet
from logproof.model.log.records.batch import BatchHeader, read_header, records
from logproof.model.log.records.header import LENGTH_END
from logproof.model.protocol import (
    EARLIEST,
    LATEST,
    NO_EPOCH,
    NO_HINT,
    NO_LEADER,
    NO_OFFSET,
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
    PartitionOffset,
    Response,
)

__all__ = [
    "ConsumedRecord", "ConsumerSettings", "ConsumerSwitches", "FetchState", "Fetcher", "Position", "PositionObserver",
    "PositionState", "Query", "ReadRequest", "Records",
]  # fmt: skip

Query = FetchPartition | EpochQuery | OffsetQuery
ReadRequest = FetchRequest | OffsetForLeaderEpochRequest | ListOffsetsRequest
OUTDATED_METADATA: Final = frozenset(
    {
        Error.NETWORK_EXCEPTION,
        Error.NOT_LEADER_OR_FOLLOWER,
        Error.FENCED_LEADER_EPOCH,
        Error.KAFKA_STORAGE_ERROR,
        Error.UNKNOWN_TOPIC_ID,
    }
)
"""After these errors, the consumer asks who the leader is, and no longer reads from a replica that was named to it."""


@dataclass(frozen=True, slots=True)
class ConsumerSwitches:
    """Known bugs that tests can inject into a consumer. By default, there are none.

    The arguments of `bug` say which of logproof's checkers find each bug; see `model.declarations.bugs`.
    """

    follower_out_of_range_resets: bool = bug(
        kafka_guard="FetchCollector.handleInitializeErrors",
        finding="follower-reset",
        faithful=False,
        violates="nonmonotonic_poll",
    )
    """Before KIP-392: the consumer resets its position if it is out of range on a follower that lags behind."""
    fetch_returns_whole_batch: bool = bug(
        kafka_guard="CompletedFetch.nextFetchedRecord",
        missed_by_contracts="the trace has no offset in `seek`, so a consumer's first read may be anywhere",
        missed_by_histories="a repeat after a seek into a batch, which these recordings lack",
    )
    """The consumer hands over the records of a batch that are before its position."""
    offsets_counted_in_batch: bool = bug(kafka_guard="DefaultRecord.readFrom")
    """The consumer counts the offsets of a batch from its first one on, although compaction has left gaps."""
    position_not_validated: bool = bug(
        kafka_guard="TopicPartitionState.maybeValidatePosition",
        violates="no_record_is_skipped",
        missed_by_contracts=misses.TRACE_ENDS,
        missed_by_histories=misses.AFTER_UNCLEAN_ELECTION,
        spare_control_of="consumer",
    )
    """Before KIP-320: after a change of the leader, the consumer doesn't check whether its position still exists."""
    preferred_replica_kept: bool = bug(
        kafka_guard="FetchUtils.requestMetadataUpdate",
        violates="ask",
        without_harm="the consumer forgets the replica after metadata.max.age.ms, and skips nothing",
        missed_by_contracts=misses.NEEDLESS_WORK,
        missed_by_histories=misses.UNREAD_AT_THE_END,
        control_of="consumer",
    )
    """KAFKA-14379: the consumer returns to a replica that can't serve it."""
    buffer_kept_for_new_leader: bool = bug(
        finding="stale-buffer",
        faithful=True,
        without_harm="no run has lost records in a buffer during an unclean election; the spec `end_to_end` has",
        missed_by_contracts=misses.TRACE_ENDS,
        missed_by_histories=misses.AFTER_UNCLEAN_ELECTION,
    )
    """Only the position is checked at a new leader, and not the records in the buffer (Apache Kafka 4.4)."""


@dataclass(frozen=True, slots=True)
class ConsumerSettings:
    """The configuration of a consumer, with Apache Kafka's names and defaults."""

    auto_offset_reset: Literal["earliest", "latest", "none"] = setting(
        "latest", "auto.offset.reset", usual=("earliest", "earliest", "earliest", "latest")
    )
    client_rack: int | None = setting(None, "client.rack")
    request_timeout_ms: int = setting(30_000, "request.timeout.ms", wide=(50, 2000))
    retry_backoff_ms: int = setting(100, "retry.backoff.ms", wide=(1, 250))
    metadata_max_age_ms: int = setting(300_000, "metadata.max.age.ms", wide=(50, 2000))
    """How long the consumer reads from a replica that the leader has named."""
    fetch_max_wait_ms: int = setting(50, "fetch.max.wait.ms", usual=(50, 50, 20, 100), wide=(20, 500))
    """How long a broker holds a fetch back that finds no records. Apache Kafka's default is 500."""
    topics: tuple[str, ...] = ("t",)
    """What the consumer reads, unless it is a member of a group."""
    group_id: str | None = None
    group_instance_id: int | None = None
    isolation_level: Literal["read_uncommitted", "read_committed"] = setting(
        "read_uncommitted", "isolation.level", usual=("read_uncommitted", "read_committed")
    )
    switches: ConsumerSwitches = ConsumerSwitches()
    subscription: tuple[str, ...] | None = None
    """What the consumer reads as a member, if that is not all the topics of its group."""
    metadata_recovery_strategy: Literal["rebootstrap", "none"] = "rebootstrap"
    fetch_min_bytes: int = setting(1, "fetch.min.bytes")
    """A broker also holds a fetch back that finds fewer bytes than this."""


class FetchState(Enum):
    """Whether the position can be used."""

    FETCHING = auto()
    AWAIT_VALIDATION = auto()
    AWAIT_RESET = auto()
    STOPPED = auto()
    """The position doesn't exist, and without auto.offset.reset, the application must choose another one."""


class ConsumedRecord(NamedTuple):
    """A record as the application gets it."""

    offset: int
    value: bytes | None
    key: bytes | None = None
    leader_epoch: int = NO_EPOCH


class Records(NamedTuple):
    """The records of a partition that a poll returns."""

    partition: PartitionId
    records: tuple[ConsumedRecord, ...]


class PositionObserver(Hooks):
    """Observes what a consumer does with its positions, right after. The base class does nothing."""

    def assign(self, position: Position, offset: int, epoch: int) -> None:
        """The consumer begins to read a partition, at an offset or at `NO_OFFSET`."""

    def seek(self, position: Position) -> None:
        """The application has chosen an offset. The position is a new one, which knows no leader yet."""

    def hear_of_leader(self, position: Position, leader: Leader) -> None:
        """The consumer has learned of a leader, which it may have known."""

    def send_request(self, position: Position, broker: int, query: Query) -> None:
        """A query is sent."""

    def take_result(self, position: Position, query: Query, result: Fetched | FoundOffset) -> None:
        """A query has its result."""

    def hand_over(self, position: Position, count: int, taken: Sequence[ConsumedRecord]) -> None:
        """The application has asked for this many records, and has got some."""


class PositionState(Struct, frozen=True):
    """What judges see of a position."""

    phase: FetchState
    is_known: bool
    offset: int
    offset_epoch: int
    leader: Leader
    buffer: tuple[ConsumedRecord, ...]
    fetched: PartitionOffset | None
    query: Query | None
    uncertain_checks: tuple[tuple[int, int], ...]


@interface(parts="partition settings", queries="reached", operations="update_leader handle_fetch")
class Position:
    """Where a consumer reads one partition."""

    def __init__(
        self, partition: PartitionId, settings: ConsumerSettings, offset: int = 0, epoch: int = NO_EPOCH
    ) -> None:
        """Begin at an offset. No leader is known yet."""
        self.partition = partition
        self.settings = settings
        self.phase = FetchState.FETCHING
        self.observer = PositionObserver()
        self.offset = offset
        """The offset of the next record for the application."""
        self.offset_epoch = epoch
        """The leader epoch of the record before that one."""
        self.buffer: list[ConsumedRecord] = []
        self.fetched: PartitionOffset | None = None
        """Where the records in the buffer end."""
        self.fetched_ms = 0
        """When the records in the buffer have arrived."""
        self.is_unread = False
        """Whether the application has taken none of them yet."""
        self.leader = NO_HINT
        self.high_watermark = 0
        self.preferred_read_replica: int | None = None
        self.preferred_until_ms = 0
        self.retry_ms = 0
        self.query: Query | None = None
        """The query that is in flight."""
        self.fetches_from_follower = False
        """Whether the query in flight has gone to a read replica. News of a leader may come before its response."""
        self.uncertain_checks: list[tuple[int, int]] = []
        """For each validation that got an earlier epoch than it asked for: that epoch, and where the consumer went on.

        For example, the consumer asks for the end of epoch 2, and hears that epoch 1 ends at 20. The logs may differ
        even before 20, and Kafka's consumer doesn't notice. Only logproof's checkers read this list, to excuse that
        loss.
        """

    def state(self) -> PositionState:
        return PositionState(
            phase=self.phase,
            is_known=self.is_known,
            offset=self.offset,
            offset_epoch=self.offset_epoch,
            leader=self.leader,
            buffer=tuple(self.buffer),
            fetched=self.fetched,
            query=self.query,
            uncertain_checks=tuple(self.uncertain_checks),
        )

    @property
    def is_known(self) -> bool:
        """Whether the offset means anything."""
        return self.phase is FetchState.FETCHING or self.phase is FetchState.AWAIT_VALIDATION

    @property
    def has_records(self) -> bool:
        """Whether a fetch has returned batches that the application may take."""
        return self.fetched is not None and self.phase is FetchState.FETCHING

    @property
    def reached(self) -> PartitionOffset:
        """How far the application has come."""
        return PartitionOffset(self.partition, self.offset, self.offset_epoch)

    # -- what changes the position

    def seek(self, offset: int) -> None:
        """Continue at an offset that the application has chosen."""
        self.offset = offset
        self.offset_epoch = NO_EPOCH
        self.phase = FetchState.FETCHING
        self.drop_records()

    def drop_records(self) -> None:
        self.buffer = []
        self.fetched = None

    def update_leader(self, leader: Leader) -> None:
        """Learn of a leader. The position must be checked there, if its epoch is known. Older news are ignored."""
        if leader.epoch > self.leader.epoch:
            self.leader = leader
            self.retry_ms = 0
            if self.is_known:
                self.preferred_read_replica = None
                if not self.settings.switches.buffer_kept_for_new_leader:
                    self.drop_records()
                skips_validation = self.offset_epoch == NO_EPOCH or self.settings.switches.position_not_validated
                self.phase = FetchState.FETCHING if skips_validation else FetchState.AWAIT_VALIDATION
        self.observer.hear_of_leader(self, leader)

    def reset(self) -> None:
        """Give up the position, because there is no such offset."""
        self.phase = FetchState.STOPPED if self.settings.auto_offset_reset == "none" else FetchState.AWAIT_RESET

    def take(self, count: int) -> tuple[ConsumedRecord, ...]:
        """Hand up to this many records to the application."""
        taken = tuple(self.buffer[:count])
        self.buffer = self.buffer[count:]
        self.is_unread = False
        if self.buffer:
            self.offset = taken[-1].offset + 1
            self.offset_epoch = taken[-1].leader_epoch
        elif self.fetched is not None:
            _, self.offset, self.offset_epoch = self.fetched
            self.fetched = None
        self.observer.hand_over(self, count, taken)
        return taken

    # -- requests

    def next_query(self, now: int) -> tuple[int, Query]:
        """The query that the state calls for, and the broker for it."""
        broker, epoch = self.leader
        if self.phase is FetchState.AWAIT_VALIDATION:
            return broker, EpochQuery(self.partition, self.offset_epoch, epoch)
        if self.phase is FetchState.AWAIT_RESET:
            timestamp = LATEST if self.settings.auto_offset_reset == "latest" else EARLIEST
            return broker, OffsetQuery(self.partition, timestamp, epoch)
        if now > self.preferred_until_ms:
            self.preferred_read_replica = None
        replica = self.preferred_read_replica
        self.fetches_from_follower = replica is not None
        source = broker if replica is None else replica
        return source, FetchPartition(self.partition, self.offset, epoch)

    def handle_result(self, query: Query, result: Fetched | FoundOffset, now: int) -> None:
        """Take the response to the query that was in flight."""
        self.query = None
        if result.error is Error.OFFSET_OUT_OF_RANGE:
            self.handle_out_of_range(now)
        elif result.error:
            self.handle_error(result, now)
        elif isinstance(result, Fetched):
            self.handle_fetch(result, now)
        elif isinstance(query, EpochQuery):
            self.handle_epoch_end(result, query)
        elif self.phase is FetchState.AWAIT_RESET:
            self.seek(result.offset)
        self.observer.take_result(self, query, result)

    def handle_error(self, result: Fetched | FoundOffset, now: int) -> None:
        """Try again later, at the leader if that may have changed."""
        self.retry_ms = now + self.settings.retry_backoff_ms
        if result.error in OUTDATED_METADATA:
            if not self.settings.switches.preferred_replica_kept:
                self.preferred_read_replica = None
            self.update_leader(result.current_leader)

    def handle_out_of_range(self, now: int) -> None:
        """Read from the leader if a follower doesn't have the position. If the leader doesn't have it, it is gone."""
        if self.phase is not FetchState.FETCHING:
            return
        if self.fetches_from_follower and not self.settings.switches.follower_out_of_range_resets:
            self.preferred_read_replica = None
            return
        self.retry_ms = now + self.settings.retry_backoff_ms
        self.reset()

    def handle_fetch(self, result: Fetched, now: int) -> None:
        """Keep the records from the position on for the application, or note the replica to read from."""
        if self.phase is not FetchState.FETCHING:
            return
        self.high_watermark = result.high_watermark
        data = result.records
        if result.preferred_read_replica is not None:
            self.preferred_read_replica = result.preferred_read_replica
            self.preferred_until_ms = now + self.settings.metadata_max_age_ms
        aborted = list(result.aborted_transactions)
        switches = self.settings.switches
        while data:
            header = read_header(data)
            size = LENGTH_END + header.batch_length
            epoch = header.leader_epoch
            visible = () if header.is_transactional and is_hidden(header, aborted) else records(data[:size])
            if switches.offsets_counted_in_batch:
                visible = [replace(record, offset=offset) for offset, record in enumerate(visible, header.base_offset)]
            self.buffer += [
                ConsumedRecord(record.offset, record.value, record.key, epoch)
                for record in visible
                if record.offset >= self.offset or switches.fetch_returns_whole_batch
            ]
            if header.next_offset > self.offset:
                self.fetched = PartitionOffset(self.partition, header.next_offset, epoch)
                self.fetched_ms = now
                self.is_unread = True
            data = data[size:]

    def handle_epoch_end(self, result: FoundOffset, query: EpochQuery) -> None:
        """Go back to where the leader's log ends the epoch, if that is before the position."""
        if self.phase is not FetchState.AWAIT_VALIDATION or query.current_leader_epoch != self.leader.epoch:
            return
        if NO_EPOCH < result.leader_epoch < self.offset_epoch:
            self.uncertain_checks.append((result.leader_epoch, min(result.offset, self.offset)))
        if result.leader_epoch == NO_EPOCH:
            self.reset()
        elif result.offset >= self.offset:
            self.phase = FetchState.FETCHING
        elif self.settings.auto_offset_reset == "none":
            self.phase = FetchState.STOPPED
        else:
            self.offset = result.offset
            self.offset_epoch = result.leader_epoch
            self.phase = FetchState.FETCHING
            self.drop_records()


def is_hidden(header: BatchHeader, aborted: list[tuple[int, int]]) -> bool:
    """Whether a batch of a transaction is a marker, or is aborted.

    `aborted` has the producer id and the first offset of each aborted transaction. An abort marker removes its
    transaction from that list, so that the producer's later batches are visible.
    """
    own_transactions = [
        (producer_id, first_offset)
        for producer_id, first_offset in aborted
        if producer_id == header.producer_id and first_offset <= header.base_offset
    ]
    if own_transactions and header.is_control:
        aborted.remove(own_transactions[0])
    return header.is_control or bool(own_transactions)


class FetcherState(Struct, frozen=True):
    """What judges see of a fetcher, besides its positions."""

    wake_ms: int
    in_flight: int
    """How many requests are under way."""
    paused: PartitionSet = 0


@interface(parts="settings metadata observer positions", operations="add take_records next_requests handle_response")
class Fetcher:
    """The positions of a consumer, and the requests that serve them."""

    def __init__(self, settings: ConsumerSettings, metadata: ClientMetadata) -> None:
        self.settings = settings
        self.metadata = metadata
        self.observer = PositionObserver()
        self.positions: dict[PartitionId, Position] = {}
        self.paused: PartitionSet = 0
        """The partitions that the application has paused, since the consumer last began to read them."""
        self.in_flight = set[tuple[int, type]]()
        """For each request that is under way: its broker, and the type of its queries."""
        self.wake_ms = NEVER
        """When a backoff ends, according to the last `next_requests`."""

    def state(self) -> FetcherState:
        return FetcherState(wake_ms=self.wake_ms, in_flight=len(self.in_flight), paused=self.paused)

    def add(self, partition: PartitionId, offset: int = NO_OFFSET, epoch: int = NO_EPOCH) -> None:
        """Begin to read a partition. Without an offset, auto.offset.reset decides where."""
        position = Position(partition, self.settings, max(offset, 0), epoch)
        self.positions[partition] = position
        self.paused &= ~(1 << partition)
        if offset == NO_OFFSET and self.settings.auto_offset_reset != "earliest":
            position.reset()
        position.observer = self.observer
        self.observer.assign(position, offset, epoch)
        position.update_leader(self.metadata.leaders.get(partition, NO_HINT))

    def seek(self, partition: PartitionId, offset: int) -> None:
        """Go on at an offset that the application has chosen. What was fetched or requested before is dropped."""
        position = Position(partition, self.settings, offset)
        self.positions[partition] = position
        position.observer = self.observer
        self.observer.seek(position)
        position.update_leader(self.metadata.leaders.get(partition, NO_HINT))

    def take_records(self, count: int, paused: PartitionSet = 0) -> list[Records]:
        """Hand up to this many records to the application, beginning with those that were fetched first."""
        paused |= self.paused
        ready = [
            position
            for partition, position in self.positions.items()
            if position.has_records and not (paused >> partition) & 1
        ]
        received = list[Records]()
        for position in sorted(ready, key=lambda position: position.fetched_ms):
            if count and (taken := position.take(count)):
                received.append(Records(position.partition, taken))
                count -= len(taken)
        return received

    def next_requests(self, now: int) -> list[tuple[int, ReadRequest]]:
        """The requests that are due, with their brokers.

        If the known leader has an older epoch than the last record that was read, the consumer first gets new metadata.
        """
        queries = dict[tuple[int, type], list[Any]]()
        self.wake_ms = NEVER
        for position in self.positions.values():
            if position.query is not None or position.has_records or position.phase is FetchState.STOPPED:
                continue
            if position.leader.broker == NO_LEADER or position.leader.epoch < position.offset_epoch:
                self.metadata.is_needed = True
            elif now < position.retry_ms:
                self.wake_ms = min(self.wake_ms, position.retry_ms)
            else:
                broker, query = position.next_query(now)
                if (broker, type(query)) not in self.in_flight:
                    position.query = query
                    self.observer.send_request(position, broker, query)
                    queries.setdefault((broker, type(query)), []).append(query)
        self.in_flight.update(queries)
        return [(broker, self.request_of(tuple(parts))) for (broker, _), parts in queries.items()]

    def request_of(self, queries: tuple[Any, ...]) -> ReadRequest:
        """The request with some queries of one type."""
        if isinstance(queries[0], FetchPartition):
            settings = self.settings
            is_read_committed = settings.isolation_level == "read_committed"
            return FetchRequest(
                queries, settings.fetch_max_wait_ms, settings.client_rack, is_read_committed, settings.fetch_min_bytes
            )
        if isinstance(queries[0], EpochQuery):
            return OffsetForLeaderEpochRequest(queries)
        return ListOffsetsRequest(queries)

    def handle_response(self, broker: int, request: ReadRequest, response: Response | None, now: int) -> None:
        """Take the response to a request, or give it up."""
        queries: Sequence[Query] = request.partitions
        self.in_flight.discard((broker, type(queries[0])))
        results: Sequence[Fetched | FoundOffset] = [Fetched(Error.NETWORK_EXCEPTION)] * len(queries)
        if isinstance(response, FetchResponse | OffsetsResponse):
            results = response.partitions
        for query, result in zip(queries, results, strict=True):
            position = self.positions.get(query.partition)
            if position is not None and position.query is query:
                position.handle_result(query, result, now)
                if result.error in OUTDATED_METADATA:
                    self.metadata.is_needed = True
