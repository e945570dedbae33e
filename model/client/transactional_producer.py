"""A transactional producer: it gets its epoch, and carries out one transaction at a time.

With version 1, it adds the partitions and the group to the transaction first. Then it sends the records, stages the
offsets, and asks to commit. It repeats each request until it has a clear response. If a record or an offset is refused,
it aborts; with version 1 it then gets a new epoch, since sequence numbers may be missing (KIP-360). A producer that
is fenced tries once to recover, which succeeds if only a timeout has fenced it (KIP-588). One whose transactional
id has expired or has another producer id does not try (KAFKA-18019).

Source: org.apache.kafka.clients.producer.internals.TransactionManager; KIP-98, KIP-447, KIP-890.
Left out: more than one request in flight to a broker, so that no batch overtakes one that is being verified.
"""

from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import partial
from typing import Final

from msgspec import Struct

from logproof.model.client.group_member import OTHER_COORDINATOR
from logproof.model.client.network_client import LONG_AGO, Exchange, NetworkClient
from logproof.model.client.producer import OUTDATED_METADATA, Producer, ProducerObserver
from logproof.model.client.producer_batch import SendOutcome
from logproof.model.client.settings import ProducerSettings, ProducerSwitches
from logproof.model.declarations.interface import envelope, interface
from logproof.model.events import NEVER
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    NO_PRODUCER,
    AddOffsetsToTxnRequest,
    AddPartitionsToTxnRequest,
    EndTxnRequest,
    Error,
    FindCoordinatorRequest,
    FindCoordinatorResponse,
    FindTransactionCoordinatorRequest,
    InitTransactionsRequest,
    OffsetCommitRequest,
    PartitionId,
    Produced,
    ProduceResponse,
    Request,
    Response,
    TransactionalProduceRequest,
    TransactionResponse,
    TxnOffsetCommitRequest,
)
from logproof.model.transactions.settings import TransactionSettings

__all__ = ["Phase", "Transaction", "TransactionalProducer", "usual_producer_settings"]

RETRIED: Final = OUTDATED_METADATA | {
    Error.NONE,
    Error.CONCURRENT_TRANSACTIONS,
    Error.NOT_ENOUGH_REPLICAS,
    Error.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    Error.REQUEST_TIMED_OUT,
}
"""The responses to a batch after which its transaction can go on."""


class CoordinatorType(Enum):
    """The two coordinators that a transactional producer talks to: of its group, and of its transactional id."""

    GROUP = auto()
    TRANSACTION = auto()


class Phase(Enum):
    """What the producer is doing."""

    STARTING = auto()
    READY = auto()
    ADDING = auto()
    WRITING = auto()
    STAGING = auto()
    ENDING = auto()
    FENCED = auto()
    """Another producer has the transactional id. This one is of no use any more."""


@envelope
@dataclass(slots=True)
class Transaction:
    """What an application wants to have done atomically, and the outcome that it has learned."""

    records: tuple[tuple[PartitionId, bytes], ...]
    offsets: OffsetCommitRequest | None = None
    commits: bool = True
    """False once the application or the producer has chosen to abort."""
    producer: tuple[int, int] = NO_PRODUCER
    is_fenced: bool = False
    outcome: SendOutcome | None = None
    """ACKNOWLEDGED if it is committed, and FAILED if it never will be."""
    keys: tuple[bytes, ...] = ()
    """The keys of the records, if they have any."""


class TransactionalProducerState(Struct, frozen=True):
    """What judges see of a transactional producer."""

    phase: Phase
    id_and_epoch: tuple[int, int]


def usual_producer_settings(settings: TransactionSettings) -> ProducerSettings:
    """The settings of such a producer, unless the system has others."""
    return ProducerSettings(
        linger_ms=0,
        request_timeout_ms=settings.request_timeout_ms,
        delivery_timeout_ms=3 * settings.request_timeout_ms,
        retry_backoff_ms=settings.retry_backoff_ms,
        retry_backoff_max_ms=4 * settings.retry_backoff_ms,
    )


@interface(parts="idempotent_producer transaction", operations="begin abort work")
class TransactionalProducer:
    """One producer. It sends through the client of its process, which calls `work` after every event."""

    def __init__(
        self,
        transactional_id: str,
        settings: TransactionSettings,
        client: NetworkClient,
        observer: ProducerObserver,
        producer_settings: ProducerSettings | None = None,
    ) -> None:
        """The producer starts without an id. Its requests have the version of the settings."""
        self.transactional_id = transactional_id
        self.settings = settings
        self.client = client
        self.producer_settings = replace(
            producer_settings or usual_producer_settings(settings),
            linger_ms=0,  # the application flushes after its sends
            max_in_flight_requests=1,
            is_transactional=True,
            switches=ProducerSwitches(batches_given_up_leave_no_gap=settings.switches.expired_batch_keeps_epoch),
        )
        self.extra_ms = self.producer_settings.request_timeout_ms - client.timeout_ms
        """How much longer its requests may take than those of the consumer in its process."""
        self.phase = Phase.STARTING
        self.id_and_epoch = NO_PRODUCER
        self.idempotent_producer = self.new_idempotent_producer(observer)
        """Sends the records of this epoch."""
        self.transaction = Transaction((), outcome=SendOutcome.FAILED)
        """The current transaction, or else the last one."""
        self.additions: list[Request] = []
        """With version 1: the requests that have yet to add a partition or the group to the transaction."""
        self.unacknowledged = 0
        """How many records of the transaction are not acknowledged yet."""
        self.needs_epoch = False
        """Whether sequence numbers may be missing."""
        self.is_in_doubt = False
        """Whether a request of this phase has had no response."""
        self.coordinators: dict[CoordinatorType, int] = {}
        """The brokers that it takes for its coordinators."""
        self.awaited: int | None = None
        """The correlation id of the request for a coordinator that is in flight."""
        self.retry_ms = LONG_AGO
        self.late_records: list[tuple[PartitionId, Record]] = []
        """With `unsent_records_miss_commit`: what the last commit has left behind."""
        self.forgets_to_ask = False
        """With `epoch_not_requested_after_abort`: whether it waits for an epoch without a request."""

    def state(self) -> TransactionalProducerState:
        return TransactionalProducerState(phase=self.phase, id_and_epoch=self.id_and_epoch)

    def new_idempotent_producer(self, observer: ProducerObserver) -> Producer:
        """The sender of the records of one epoch."""
        producer_id, epoch = self.id_and_epoch
        producer = Producer(producer_id, self.producer_settings)
        producer.epoch = epoch
        producer.observer = observer
        observer.take_epoch(producer)
        return producer

    # -- the application

    def begin(self, transaction: Transaction, now: int) -> None:
        """Carry out a transaction. The producer must be ready."""
        assert self.phase is Phase.READY
        late_records = self.late_records if self.transaction.outcome is SendOutcome.ACKNOWLEDGED else []
        self.late_records = []
        self.transaction = transaction
        transaction.producer = self.id_and_epoch
        name = self.transactional_id
        self.unacknowledged = len(late_records) + len(transaction.records)
        for ticket, (partition, record) in enumerate(late_records, len(transaction.records)):
            self.idempotent_producer.send(partition, ticket, Record(0, max(now, 0), record.key, record.value))
        for ticket, (partition, value) in enumerate(transaction.records):
            key = transaction.keys[ticket] if transaction.keys else None
            self.idempotent_producer.send(partition, ticket, Record(0, max(now, 0), key, value))
        self.additions = []
        if self.settings.version == 1:
            partitions = sorted({partition for partition, _ in transaction.records})
            self.additions += (
                AddPartitionsToTxnRequest(name, self.id_and_epoch, partition, version=1) for partition in partitions
            )
            if transaction.offsets is not None:
                self.additions.append(
                    AddOffsetsToTxnRequest(name, self.id_and_epoch, transaction.offsets.group_id, version=1)
                )
        self.enter(Phase.ADDING if self.additions else Phase.WRITING)

    def abort(self) -> bool:
        """Give the transaction up, whatever is in flight. Returns False if it is too late for that, or too early."""
        if self.phase not in (Phase.WRITING, Phase.STAGING):
            return False
        self.transaction.commits = False
        self.needs_epoch = self.settings.version == 1 and self.unacknowledged > 0
        self.enter(Phase.ENDING)
        return True

    def expire_during_abort(self) -> None:
        """With either of two bugs, the unacknowledged batches expire while the application's abort is under way."""
        switches = self.settings.switches
        producer = self.idempotent_producer
        if any(batch.failures for sequences in producer.sequences.values() for batch in sequences.unfinished):
            self.forgets_to_ask = self.needs_epoch and switches.epoch_not_requested_after_abort
        elif self.needs_epoch and switches.expired_batch_keeps_epoch:
            producer.expire_batches(NEVER)
            producer.deliveries.clear()
            self.needs_epoch = False

    def enter(self, phase: Phase) -> None:
        """Go on with another phase, and wait for nothing of the last one."""
        if self.awaited is not None and self.awaited in self.client.exchanges:
            self.client.abandon(self.awaited)
        self.phase = phase
        self.awaited = None
        self.is_in_doubt = False

    # -- requests

    def work(self, now: int) -> int:
        """Send what is due. Returns the time at which there is more to do."""
        wake_ms = self.send_records(now) if self.phase is Phase.WRITING else NEVER
        request = None if self.awaited is not None else self.next_request()
        if request is None:
            return wake_ms
        if now < self.retry_ms:
            return self.retry_ms
        kind = CoordinatorType.GROUP if isinstance(request, TxnOffsetCommitRequest) else CoordinatorType.TRANSACTION
        done = partial(self.take_response, kind)
        if kind in self.coordinators:
            exchange = Exchange(self.coordinators[kind], request, done)
        else:
            lookup: Request = FindTransactionCoordinatorRequest(self.transactional_id)
            if isinstance(request, TxnOffsetCommitRequest):
                lookup = FindCoordinatorRequest(request.group_id)
            exchange = Exchange(self.client.next_broker(), lookup, done)
        self.awaited = self.client.send_request(exchange, now, self.extra_ms)
        return NEVER

    def next_request(self) -> Request | None:
        """What the phase asks of a coordinator."""
        name = self.transactional_id
        offsets = self.transaction.offsets
        version = self.settings.version
        if self.phase is Phase.STARTING and not self.forgets_to_ask:
            return InitTransactionsRequest(name, self.id_and_epoch, version=version)
        if self.phase is Phase.ADDING:
            return self.additions[0]
        if self.phase is Phase.STAGING and offsets is not None:
            return TxnOffsetCommitRequest(
                member_id=offsets.member_id,
                instance_id=offsets.instance_id,
                generation=offsets.generation,
                offsets=offsets.offsets,
                transactional_id=name,
                producer=self.id_and_epoch,
                version=version,
                group_id=offsets.group_id,
            )
        if self.phase is Phase.ENDING:
            return EndTxnRequest(name, self.id_and_epoch, self.transaction.commits, version=version)
        return None

    def send_records(self, now: int) -> int:
        """Send the batches that are ready, and go on once all are acknowledged."""
        producer = self.idempotent_producer
        client = self.client
        for partition, leader in client.metadata.leaders.items():
            producer.update_leader(partition, leader)
        if self.settings.switches.unsent_records_miss_commit:
            self.leave_unsent_records()
        ready = producer.poll(now, draw=0)
        client.metadata.is_needed |= producer.needs_metadata
        producer.needs_metadata = False
        if any(delivery.outcome is not SendOutcome.ACKNOWLEDGED for delivery in producer.deliveries):
            self.abort()
            return NEVER
        self.unacknowledged -= sum(len(delivery.tickets) for delivery in producer.deliveries)
        producer.deliveries.clear()
        timeout_ms = self.producer_settings.request_timeout_ms
        for number, broker, _, partition, batch in ready:
            request = TransactionalProduceRequest(
                self.transactional_id, timeout_ms, partition, batch.data, version=self.settings.version
            )
            client.send_request(
                Exchange(broker, request, partial(self.take_result, producer, number)), now, self.extra_ms
            )
        if self.unacknowledged:
            return producer.next_poll_ms(now)
        self.enter(Phase.ENDING if self.transaction.offsets is None else Phase.STAGING)
        return NEVER

    def leave_unsent_records(self) -> None:
        """With version 2, once all that was sent is acknowledged, keep the rest for the next transaction."""
        producer = self.idempotent_producer
        has_unfinished = any(sequences.unfinished for sequences in producer.sequences.values())
        if self.settings.version == 2 and producer.deliveries and not has_unfinished:
            unsent = [batch for queue in producer.accumulator.queues.values() for batch in queue]
            self.late_records = [(batch.partition, record) for batch in unsent for record in batch.records]
            self.unacknowledged -= len(self.late_records)
            producer.accumulator.queues.clear()

    # -- responses

    def take_result(self, producer: Producer, number: int, _id: int, response: Response | None, now: int) -> None:
        """Hear what became of a batch."""
        result = response.partitions[0] if isinstance(response, ProduceResponse) else Produced(Error.NETWORK_EXCEPTION)
        if producer is self.idempotent_producer and number in producer.requests and self.phase is Phase.WRITING:
            if result.error in RETRIED:
                producer.handle_response(number, result, now, draw=0)
            elif result.error is Error.INVALID_PRODUCER_ID_MAPPING:
                self.take_refusal(result.error)
            else:
                self.abort()

    def take_response(self, kind: CoordinatorType, _id: int, response: Response | None, now: int) -> None:
        """Take the response of a coordinator, or the response to FindCoordinator."""
        self.awaited = None
        if response is None or response.error in OTHER_COORDINATOR:
            self.coordinators.pop(kind, None)
            self.retry_ms = now + self.producer_settings.retry_backoff_ms
            self.is_in_doubt = True
        elif isinstance(response, FindCoordinatorResponse):
            self.coordinators[kind] = response.node_id
        elif response.error is Error.CONCURRENT_TRANSACTIONS:
            self.retry_ms = now + self.producer_settings.retry_backoff_ms
        elif response.error is Error.INVALID_PRODUCER_ID_MAPPING:
            self.take_refusal(response.error)
        # What is no TransactionResponse comes from the group's coordinator, and is about the staged offsets.
        elif not isinstance(response, TransactionResponse):
            if response.error:
                self.abort()
            else:
                self.enter(Phase.ENDING)
        elif response.error:
            self.take_refusal(response.error)
        else:
            self.take_success(response)

    def take_refusal(self, error: Error) -> None:
        """Be fenced. A commit may have succeeded before that."""
        transaction = self.transaction
        if transaction.outcome is None:
            transaction.outcome = SendOutcome.FAILED
            transaction.is_fenced = True
            if self.phase is Phase.ENDING and transaction.commits and self.is_in_doubt:
                counts_as_committed = self.settings.switches.unknown_commit_counts
                transaction.outcome = SendOutcome.ACKNOWLEDGED if counts_as_committed else SendOutcome.UNKNOWN
        is_fatal = error is Error.INVALID_PRODUCER_ID_MAPPING and not self.settings.switches.expired_producer_recovers
        self.enter(Phase.FENCED if is_fatal or self.phase is Phase.STARTING else Phase.STARTING)

    def take_success(self, response: TransactionResponse) -> None:
        """Go on after a response of the transaction's coordinator. Sequence numbers start over with each epoch."""
        if self.phase is Phase.ADDING:
            del self.additions[0]
            self.enter(Phase.ADDING if self.additions else Phase.WRITING)
            return
        if self.phase is Phase.ENDING:
            self.transaction.outcome = SendOutcome.ACKNOWLEDGED if self.transaction.commits else SendOutcome.FAILED
        if self.phase is Phase.STARTING or self.settings.version == 2:
            self.id_and_epoch = (response.producer_id, response.producer_epoch)
            self.needs_epoch = False
            self.idempotent_producer = self.new_idempotent_producer(self.idempotent_producer.observer)
        self.enter(Phase.STARTING if self.needs_epoch else Phase.READY)
