"""How a broker serves transactions: as the coordinator of some ids, and as the leader of partitions that they write to.

Before a leader appends the first batch of a transaction, it asks the coordinator: with version 1 whether the partition
is a part of the transaction, with version 2 to add it. The response counts only if the producer's state is still the
same, since a marker may have come in between. For these requests and for markers, the broker is a client of the others.

Source: kafka.server.AddPartitionsToTxnManager, KafkaApis (handleWriteTxnMarkersRequest) and ReplicaManager
(handleProduceAppend) of Apache Kafka; KIP-890, KIP-1228.
Left out: one request for several partitions or transactions.
"""

from collections.abc import Callable
from typing import Any, Final, Protocol

from logproof.model.client.network_client import Done, Exchange
from logproof.model.cluster.broker_client import BrokerClient
from logproof.model.cluster.broker_context import BrokerContext
from logproof.model.cluster.group_service import GroupService, partition_of_group
from logproof.model.cluster.partition import stamped
from logproof.model.cluster.record_service import RecordService
from logproof.model.cluster.replica import Replica
from logproof.model.cluster.replicated_log import ReplicatedLog, index_of, locate_coordinator, name_coordinator
from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER
from logproof.model.log.records import batch
from logproof.model.log.records.control import ControlType, EndTransaction, encode_control
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.header import NO_SEQUENCE
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    ACKS_ALL,
    NO_EPOCH,
    OFFSETS_TOPIC,
    AddOffsetsToTxnRequest,
    AddPartitionsToTxnRequest,
    EndTxnRequest,
    Error,
    FindTransactionCoordinatorRequest,
    InitTransactionsRequest,
    OffsetCommitResponse,
    PartitionId,
    Produced,
    ProduceRequest,
    ProduceResponse,
    Request,
    RequestId,
    Response,
    TransactionalProduceRequest,
    TransactionRequest,
    TransactionResponse,
    TxnOffsetCommitRequest,
    WriteTxnMarkerRequest,
)
from logproof.model.transactions.coordinator import TransactionCoordinator
from logproof.model.transactions.metadata import Rules
from logproof.model.transactions.settings import TransactionSettings

__all__ = ["TransactionService"]

FATAL_ERRORS: Final = frozenset({Error.PRODUCER_FENCED, Error.INVALID_PRODUCER_ID_MAPPING, Error.TRANSACTION_ABORTABLE})
"""The errors of a verification that a retry would not change."""
Proceed = Callable[[Error, int], None]
"""Takes the result of a verification, and the time."""


class TransactionHost(BrokerContext, Protocol):
    """A broker, with the services that transactions need."""

    records: RecordService
    groups: GroupService


@interface(parts="coordinators client", queries="index_of")
class TransactionService:
    """What a broker does for transactions."""

    def __init__(self, broker: TransactionHost, client: BrokerClient, settings: TransactionSettings) -> None:
        self.broker = broker
        self.client = client
        self.settings = settings
        self.rules = Rules(settings, broker.new_producer_id)
        self.coordinators: dict[int, TransactionCoordinator] = {}
        """Keyed by the indexes of their partitions."""
        self.handlers: dict[type[Request], Callable[[RequestId, Any, int], None]] = {
            FindTransactionCoordinatorRequest: self.find_coordinator,
            **dict.fromkeys((InitTransactionsRequest, AddPartitionsToTxnRequest, EndTxnRequest), self.coordinate),
            AddOffsetsToTxnRequest: self.add_offsets,
            TransactionalProduceRequest: self.produce,
            TxnOffsetCommitRequest: self.commit_offsets,
            WriteTxnMarkerRequest: self.write_marker,
        }

    def send_request(self, exchange: Exchange, now: int) -> None:
        """Send a request to a broker."""
        self.client.send_request(exchange, now, self.settings.request_timeout_ms)

    # -- as a coordinator

    def index_of(self, transactional_id: str) -> int:
        """The index of the partition of `__transaction_state` that has an id."""
        return index_of(transactional_id, self.settings.topic.partitions)

    def leader_of(self, partition: PartitionId) -> int | None:
        """Who leads a partition, as far as the broker has read."""
        state = self.broker.metadata.partitions.get(partition)
        return None if state is None else state.leader

    def broker_of(self, transactional_id: str) -> int | None:
        """Who coordinates an id, as far as the broker has read."""
        return locate_coordinator(self.broker, self.settings.topic, transactional_id)

    def find_coordinator(self, request_id: RequestId, request: FindTransactionCoordinatorRequest, _now: int) -> None:
        """Report who coordinates an id."""
        self.broker.respond(request_id, name_coordinator(self.broker_of(request.key)))

    def follow(self, replica: Replica, now: int, *, is_deleted: bool) -> None:
        """Have a coordinator for a replica that leads in a new epoch, and none for one that does not lead."""
        index = replica.known.index
        epoch = replica.known.leader_epoch
        if index in self.coordinators and (is_deleted or self.coordinators[index].epoch != epoch):
            former = self.coordinators.pop(index)
            former.refuse_waiting()
            self.send_responses(former)
            replica.watchers.pop(self, None)
            is_still_loading = not replica.leads and not former.is_active
            if self.settings.switches.partial_load_sends_markers and is_still_loading:
                self.send_unawaited(former.markers_of_partial_load(), now)
        if replica.leads and index not in self.coordinators:
            log = ReplicatedLog(self.broker.context.partitions[replica.partition], replica)
            observer = self.broker.observer.observe_transactions()
            self.coordinators[index] = TransactionCoordinator(epoch, log, self.rules, observer, now)
            replica.watchers[self] = self.client.wake_soon
            self.client.wake_soon()

    def send_unawaited(self, markers: list[WriteTxnMarkerRequest], now: int) -> None:
        """Send markers whose responses no coordinator waits for."""
        for marker in markers:
            if (leader := self.leader_of(marker.partition)) is not None:
                self.send_request(Exchange(leader, marker, lambda *_: None), now)

    def coordinate(self, request_id: RequestId, request: TransactionRequest, now: int) -> None:
        """Hand a request to the coordinator of its id."""
        coordinator = self.coordinators.get(self.index_of(request.transactional_id))
        if coordinator is None:
            self.broker.respond(request_id, TransactionResponse(Error.NOT_COORDINATOR))
        else:
            coordinator.handle(request_id, request, now)
            self.client.run(now)

    def add_offsets(self, request_id: RequestId, request: AddOffsetsToTxnRequest, now: int) -> None:
        """Add the partition of `__consumer_offsets` that has a group."""
        partition = partition_of_group(self.broker.metadata, request.group_id)
        if partition is None:
            self.broker.respond(request_id, TransactionResponse(Error.COORDINATOR_NOT_AVAILABLE))
        else:
            name = request.transactional_id
            addition = AddPartitionsToTxnRequest(name, request.producer, partition, version=request.version)
            self.coordinate(request_id, addition, now)

    def send_responses(self, coordinator: TransactionCoordinator) -> None:
        """Send what a coordinator has ready."""
        for request_id, response in coordinator.responses:
            self.broker.respond(request_id, response)
        coordinator.responses.clear()

    def work(self, now: int) -> int:
        """Let the coordinators do what is due, and send their markers. A deleted partition needs none."""
        wake_ms = NEVER
        for coordinator in self.coordinators.values():
            coordinator.commit(now)
            for name, marker in coordinator.work(now):
                leader = self.leader_of(marker.partition)
                if leader is None:
                    is_deleted = self.broker.metadata.is_deleted(marker.partition)
                    is_skipped = is_deleted or self.settings.switches.leaderless_marker_skipped
                    coordinator.note_marker(name, marker.partition, now, is_written=is_skipped)
                else:
                    done = self.confirmation_of(coordinator, name, marker.partition)
                    self.send_request(Exchange(leader, marker, done), now)
            self.send_responses(coordinator)
            wake_ms = min((wake_ms, *map(coordinator.due_ms, coordinator.entries.values())))
        return max(wake_ms, now)

    def confirmation_of(self, sender: TransactionCoordinator, name: str, partition: PartitionId) -> Done:
        """What passes a leader's response to a marker on to the coordinator that has sent the marker."""

        def take_confirmation(_number: int, response: Response | None, now: int) -> None:
            is_written = isinstance(response, ProduceResponse) and not response.partitions[0].error
            coordinator = sender
            if is_written and self.settings.switches.late_confirmation_counts:
                coordinator = self.coordinators.get(self.index_of(name), sender)
            coordinator.note_marker(name, partition, now, is_written=is_written)

        return take_confirmation

    # -- as the leader of a partition

    def verify(self, request: AddPartitionsToTxnRequest, proceed: Proceed, now: int) -> None:
        """Find out whether a partition is a part of a producer's transaction, and call `proceed` with the result."""
        broker = self.broker
        switches = self.settings.switches
        producer_id, epoch = request.producer
        if error := broker.records.check(request.partition, NO_EPOCH):
            return proceed(error, now)
        replica = broker.replicas[request.partition]
        leader_epoch = replica.known.leader_epoch
        entry = replica.producers.states.entries.get(producer_id)
        if entry is not None and epoch < entry.epoch:
            return proceed(Error.INVALID_PRODUCER_EPOCH, now)
        # A transaction that is open in this partition has been verified already.
        is_open = entry and entry.transaction_start is not None and epoch == entry.epoch
        if is_open or switches.unverified_transaction:
            return proceed(Error.NONE, now)
        coordinator = self.broker_of(request.transactional_id)
        if coordinator is None:
            return proceed(Error.CONCURRENT_TRANSACTIONS, now)

        def on_response(_number: int, response: Response | None, later: int) -> None:
            entry_now = replica.producers.states.entries.get(producer_id)
            is_same_producer_state = entry_now is entry or switches.verification_outlives_marker
            is_still_valid = is_same_producer_state and replica.known.leader_epoch == leader_epoch
            if response is not None and response.error in FATAL_ERRORS:
                proceed(response.error, later)
            elif response is None or response.error or not is_still_valid:
                proceed(Error.CONCURRENT_TRANSACTIONS, later)
            else:
                proceed(Error.NONE, later)

        self.send_request(Exchange(coordinator, request, on_response), now)
        return None

    def produce(self, request_id: RequestId, request: TransactionalProduceRequest, now: int) -> None:
        """Append the batch of a transaction."""
        broker = self.broker
        partition = request.partition

        def proceed(error: Error, later: int) -> None:
            if error:
                refusal = Produced(error, current_leader=broker.records.leader_of(partition))
                broker.respond(request_id, ProduceResponse(Error.NONE, (refusal,)))
            else:
                plain = ProduceRequest(ACKS_ALL, request.timeout_ms, ((partition, request.batch),))
                broker.records.produce(request_id, plain, later, is_verified=True)

        leader_error = broker.records.check(partition, NO_EPOCH)
        result = leader_error or broker.records.read_batch(request.batch, ACKS_ALL, broker.replicas[partition])
        if isinstance(result, Error):
            proceed(result, now)
        else:
            producer = result.header.producer_id, result.header.producer_epoch
            broker.replicas[partition].producers.note_attempt(result.header, self.settings.version_of(request))
            self.verify(self.verification_request(request, producer, partition), proceed, now)

    def commit_offsets(self, request_id: RequestId, request: TxnOffsetCommitRequest, now: int) -> None:
        """Let the coordinator of a group stage offsets."""

        def proceed(error: Error, later: int) -> None:
            if error:
                is_elsewhere = error is Error.NOT_LEADER_OR_FOLLOWER
                self.broker.respond(request_id, OffsetCommitResponse(Error.NOT_COORDINATOR if is_elsewhere else error))
            else:
                self.broker.groups.handle(request_id, request, later)

        partition = partition_of_group(self.broker.metadata, request.group_id)
        if partition is None:
            proceed(Error.NOT_COORDINATOR, now)
        else:
            self.verify(self.verification_request(request, request.producer, partition), proceed, now)

    def verification_request(
        self,
        request: TransactionalProduceRequest | TxnOffsetCommitRequest,
        producer: tuple[int, int],
        partition: PartitionId,
    ) -> AddPartitionsToTxnRequest:
        """The request by which a leader has its partition verified (version 1) or added (version 2)."""
        name = request.transactional_id
        version = self.settings.version_of(request)
        return AddPartitionsToTxnRequest(name, producer, partition, verify_only=version == 1, version=version)

    def write_marker(self, request_id: RequestId, request: WriteTxnMarkerRequest, now: int) -> None:
        """Append a marker, and respond like a producer's batch: once it is replicated."""
        broker = self.broker
        partition = request.partition
        error = broker.records.check(partition, NO_EPOCH)
        result = Produced(error) if error else self.append_marker(broker.replicas[partition], request, now)
        # This request only says what to wait for, so it needs no data.
        awaited = ProduceRequest(ACKS_ALL, self.settings.request_timeout_ms, ((partition, b""),))
        broker.records.respond_when_replicated(request_id, awaited, [result], now)

    def append_marker(self, replica: Replica, request: WriteTxnMarkerRequest, now: int) -> Produced:
        """Append a marker, unless it is of a former coordinator or transaction. A group's coordinator hears of it."""
        switches = self.settings.switches
        version = self.settings.version_of(request)
        offset = replica.log.end_offset
        is_of_groups = replica.known.topic.name == OFFSETS_TOPIC
        context = self.broker.groups.contexts.get(replica.known.index) if is_of_groups else None
        if is_of_groups and not (context and context.coordinator.is_active):
            return Produced(Error.COORDINATOR_LOAD_IN_PROGRESS)
        has_min_isr = replica.accepts_acks_all()
        if not has_min_isr and not (is_of_groups and self.broker.settings.writes_groups_below_min_isr):
            return Produced(Error.NOT_ENOUGH_REPLICAS)
        end = EndTransaction(ControlType.COMMIT if request.committed else ControlType.ABORT, request.coordinator_epoch)
        producer = batch.Producer(*request.producer, NO_SEQUENCE)
        marker = encode_marker(end, producer, now)
        entry = replica.producers.states.entries.get(producer.id)
        if switches.repeated_marker_refused and version == 2 and entry and entry.epoch == producer.epoch:
            return Produced(Error.INVALID_PRODUCER_EPOCH)
        checked_version = 1 if switches.marker_of_same_epoch else version
        if error := replica.producers.check_marker(marker.header, end, checked_version):
            return Produced(error)
        partition = self.broker.context.partitions[replica.partition]
        partition.append(replica, stamped(marker, replica.known.topic, now), ACKS_ALL if has_min_isr else 1)
        if context is not None:
            context.coordinator.end_transaction(producer.id, replica.log.end_offset, commits=request.committed)
        return Produced(Error.NONE if replica.log.failure is None else Error.KAFKA_STORAGE_ERROR, offset)


def encode_marker(end: EndTransaction, producer: batch.Producer, now: int) -> EncodedBatch:
    """The control batch that ends a producer's transaction."""
    key, value = encode_control(end)
    record = Record(offset=0, timestamp=max(now, 0), key=key, value=value)
    marker = batch.Batch(0, [record], producer=producer, is_transactional=True, is_control=True)
    return EncodedBatch.of(batch.encode(marker))
