"""A transactional producer whose calls a test makes one by one.

After an error, it can only abort. After a fatal one, each call fails until the application opens a new producer. The
key of a record is the number of its call, and its value is the message that the test has chosen, after a plus
sign. So no record of another producer has the same value.

Source: KafkaProducer and TransactionManager of Apache Kafka.
Left out: an abort that drops the records which have not been sent yet; more than one request in flight to a broker.
A call never times out here: the test stops waiting for it after max.block.ms.
"""

from collections import deque
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from logproof.model.client import events
from logproof.model.client.applications import Applications
from logproof.model.client.group_member import OTHER_COORDINATOR
from logproof.model.client.network_client import LONG_AGO, Exchange, NetworkClient
from logproof.model.client.producer import Producer
from logproof.model.client.settings import ProducerSettings
from logproof.model.client.transactional_producer import RETRIED
from logproof.model.declarations.interface import envelope, interface
from logproof.model.events import NEVER
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    NO_EPOCH,
    NO_PRODUCER_ID,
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
    PartitionOffset,
    Produced,
    ProduceResponse,
    Request,
    Response,
    TransactionalProduceRequest,
    TransactionResponse,
    TxnOffsetCommitRequest,
)
from logproof.model.transactions.settings import TransactionSettings

__all__ = ["usual_sender_settings"]

FATAL: Final = frozenset({Error.PRODUCER_FENCED, Error.INVALID_PRODUCER_ID_MAPPING, Error.INVALID_TXN_STATE})
RENAMED: Final = {
    Error.INVALID_PRODUCER_EPOCH: Error.PRODUCER_FENCED,
    Error.UNKNOWN_MEMBER_ID: Error.ILLEGAL_GENERATION,
    Error.STALE_MEMBER_EPOCH: Error.ILLEGAL_GENERATION,
}
"""For these errors of a coordinator, Kafka's producer throws the exception of another one."""


@envelope
@dataclass(slots=True)
class HandTransaction:
    """What the application has asked of one transaction, and what it has been told."""

    sends: list[int] = field(default_factory=list)
    """The numbers of their calls."""
    asks_to_commit: bool = False
    is_committed: bool | None = None
    """None unless a commit or an abort has succeeded."""


def usual_sender_settings(settings: TransactionSettings) -> ProducerSettings:
    """The settings of such a producer, unless the system has others."""
    return ProducerSettings(
        linger_ms=0,
        request_timeout_ms=settings.request_timeout_ms,
        delivery_timeout_ms=10 * settings.request_timeout_ms,
        retry_backoff_ms=settings.retry_backoff_ms,
        retry_backoff_max_ms=settings.retry_backoff_ms,
        metadata_max_age_ms=settings.request_timeout_ms,
    )


@interface(parts="transactional_id transactions results has_restarted", for_tools="settings")
class TransactionalSender(NetworkClient):
    """An application whose producer has a transactional id. Each call has a number, and gets an entry in `results`."""

    def __init__(
        self,
        number: int,
        transactional_id: str,
        settings: TransactionSettings,
        shared: Applications,
        producer_settings: ProducerSettings | None = None,
    ) -> None:
        own = producer_settings or usual_sender_settings(settings)
        super().__init__(number, shared.brokers, shared.effects, own.request_timeout_ms, own.metadata_max_age_ms)
        self.producer_settings = replace(own, max_in_flight_requests=1, is_transactional=True)
        self.transactional_id = transactional_id
        self.settings = settings
        self.shared = shared
        self.transactions = list[HandTransaction]()
        self.results: dict[int, Error] = {}
        self.has_restarted = False
        """Whether the process is a new one that has yet to open a producer."""
        self.open_producer()

    def open_producer(self) -> None:
        """Begin with a producer that has no id, and wait for nothing of the last one."""
        self.forget()
        self.take_epoch(NO_PRODUCER_ID, NO_EPOCH)
        self.error = Error.NONE
        self.call: int | None = None
        """The call that has not returned, unless it is a send."""
        self.requests = deque[Request]()
        """What it has to ask of coordinators, one after the other."""
        self.is_awaiting = False
        self.retry_ms = LONG_AGO
        self.coordinators: dict[Request, int] = {}
        """The brokers that its lookups have found."""
        self.unsent = deque[events.SendInTransaction]()
        self.open_sends = set[int]()
        self.added = set[PartitionId | str]()
        """The partitions and the group in the transaction."""

    def take_epoch(self, producer_id: int, epoch: int) -> None:
        """Sequence numbers start over with each epoch."""
        self.id_and_epoch = producer_id, epoch
        self.producer = Producer(producer_id, self.producer_settings)
        self.producer.epoch = epoch
        self.needs_epoch = False

    # -- the application

    def take_call(self, event: events.TransactionCall, now: int) -> bool:
        """Begin a call, unless an earlier one has yet to return."""
        is_init = isinstance(event, events.InitTransactions)
        has_transaction = bool(self.transactions) or isinstance(event, events.BeginTransaction)
        if not is_init and (self.call is not None or self.has_restarted or not has_transaction):
            return False
        is_abort = isinstance(event, events.EndTransaction) and not event.commits
        if is_init:
            self.open_producer()
            self.has_restarted = False
            self.call = event.call
            self.ask_for_epoch()
        elif self.error in FATAL or (self.error and not is_abort):
            self.results[event.call] = self.error
        elif isinstance(event, events.SendInTransaction):
            self.transactions[-1].sends.append(event.call)
            self.open_sends.add(event.call)
            self.unsent.append(event)
        elif isinstance(event, events.SendOffsetsToTransaction):
            self.send_offsets(event)
        elif isinstance(event, events.EndTransaction):
            self.end(event)
        else:
            self.transactions.append(HandTransaction())
            self.results[event.call] = Error.NONE
        return self.run(now)

    def restart_client(self, now: int) -> bool:
        """Start as another process. The open calls never return, and the transaction stays open."""
        self.open_producer()
        self.has_restarted = True
        return self.run(now)

    def ask_for_epoch(self) -> None:
        version = self.settings.version
        self.requests.append(InitTransactionsRequest(self.transactional_id, self.id_and_epoch, version=version))

    def send_offsets(self, event: events.SendOffsetsToTransaction) -> None:
        """Observers of the group hear of a commit whose outcome nobody learns."""
        self.call = event.call
        name = self.transactional_id
        version = self.settings.version
        group_id = event.group_id
        offsets = tuple(PartitionOffset(*item) for item in event.offsets)
        member = event.member_id, event.instance_id, event.generation
        if version == 1:
            self.requests.append(AddOffsetsToTxnRequest(name, self.id_and_epoch, group_id, version=1))
        self.added.add(group_id)
        self.requests.append(
            TxnOffsetCommitRequest(
                *member, offsets, transactional_id=name, producer=self.id_and_epoch, version=version, group_id=group_id
            )
        )
        commit = OffsetCommitRequest(*member, offsets, group_id=group_id)
        observer = self.shared.observe_group(group_id)
        observer.send_outside_commit(self.number, event.call, commit)
        observer.end_outside_commit(self.number, event.call, commit, None)

    def end(self, event: events.EndTransaction) -> None:
        """The request follows once each send has its outcome."""
        self.call = event.call
        self.transactions[-1].asks_to_commit |= event.commits
        request = EndTxnRequest(self.transactional_id, self.id_and_epoch, event.commits, version=self.settings.version)
        self.requests.append(request)

    def fail(self, error: Error) -> None:
        """End the sends that have not begun, and the current call, unless that is an abort which can go on."""
        self.error = self.error if self.error in FATAL else error
        for send in self.unsent:
            self.end_send(send.call, error)
        self.unsent.clear()
        is_aborting = any(isinstance(one, EndTxnRequest) and not one.committed for one in self.requests)
        if self.error in FATAL or not is_aborting:
            self.requests.clear()
            self.end_call(error)

    def end_call(self, error: Error) -> None:
        if self.call is not None:
            self.results[self.call] = error
        self.call = None

    def end_send(self, call: int, error: Error) -> None:
        self.open_sends.discard(call)
        self.results.setdefault(call, error)

    # -- requests

    def work(self, now: int) -> int:
        """Send the records that are ready, and the next request for a coordinator."""
        self.hand_over(now)
        producer = self.producer
        producer.is_flushing = any(isinstance(request, EndTxnRequest) for request in self.requests)
        for partition, leader in self.metadata.leaders.items():
            producer.update_leader(partition, leader)
        for number, broker, _, partition, batch in producer.poll(now, draw=0):
            request = TransactionalProduceRequest(
                self.transactional_id, self.timeout_ms, partition, batch.data, version=self.settings.version
            )
            self.send_request(Exchange(broker, request, partial(self.take_result, producer, number)), now)
        self.metadata.is_needed |= producer.take_metadata_need()
        for delivery in producer.deliveries:
            for call in delivery.tickets:
                self.end_send(call, delivery.error)
            if delivery.error:
                self.needs_epoch = self.settings.version == 1
                self.fail(delivery.error)
        producer.deliveries.clear()
        return min(self.ask_coordinator(now), producer.next_poll_ms(now))

    def hand_over(self, now: int) -> None:
        """With version 1, a record waits until its partition is in the transaction."""
        while self.unsent:
            send = self.unsent[0]
            partitions = self.metadata.newest.get(send.topic, ())
            if send.index >= len(partitions):
                self.metadata.is_needed = True
                return
            partition = partitions[send.index]
            addition = AddPartitionsToTxnRequest(self.transactional_id, self.id_and_epoch, partition, version=1)
            if self.settings.version == 1 and partition not in self.added:
                self.requests.insert(int(self.is_awaiting), addition)
            self.added.add(partition)
            if addition in self.requests:
                return
            self.producer.send(partition, send.call, Record(0, now, b"%d" % send.call, b"+%d" % send.message))
            self.unsent.popleft()

    def ask_coordinator(self, now: int) -> int:
        """Returns the time of the next try."""
        if self.is_awaiting or not self.requests:
            return NEVER
        request = self.requests[0]
        if isinstance(request, EndTxnRequest) and (self.open_sends or not self.added):
            if not self.open_sends:  # the coordinator knows nothing of an empty transaction
                self.take_success(self.requests.popleft())
            return NEVER
        if now < self.retry_ms:
            return self.retry_ms
        lookup: Request = FindTransactionCoordinatorRequest(self.transactional_id)
        if isinstance(request, TxnOffsetCommitRequest):
            lookup = FindCoordinatorRequest(request.group_id)
        done = partial(self.take_response, request, lookup)
        broker = self.coordinators.get(lookup)
        exchange = Exchange(self.next_broker(), lookup, done) if broker is None else Exchange(broker, request, done)
        self.send_request(exchange, now)
        self.is_awaiting = True
        return NEVER

    # -- responses

    def take_result(self, producer: Producer, number: int, _id: int, response: Response | None, now: int) -> None:
        """Hear what became of a batch."""
        result = response.partitions[0] if isinstance(response, ProduceResponse) else Produced(Error.NETWORK_EXCEPTION)
        if result.error in RETRIED or result.error in (Error.CORRUPT_MESSAGE, Error.UNKNOWN_TOPIC_OR_PARTITION):
            producer.handle_response(number, result, now, draw=0)
        elif (request := producer.requests.pop(number, None)) is not None:
            producer.fail(request.batch, result.error)

    def take_response(self, request: Request, lookup: Request, _id: int, response: Response | None, now: int) -> None:
        """Take the response of a coordinator, or that to its lookup."""
        self.is_awaiting = False
        if request not in self.requests:
            return
        if response is None or response.error in OTHER_COORDINATOR:
            self.coordinators.pop(lookup, None)
            self.retry_ms = now + self.producer_settings.retry_backoff_ms
        elif isinstance(response, FindCoordinatorResponse):
            self.coordinators[lookup] = response.node_id
        elif response.error is Error.CONCURRENT_TRANSACTIONS:
            self.retry_ms = now + self.producer_settings.retry_backoff_ms
        elif response.error:
            self.requests.remove(request)
            self.fail(RENAMED.get(response.error, response.error))
        else:
            self.requests.remove(request)
            has_epoch = isinstance(request, EndTxnRequest) and self.settings.version == 2
            if isinstance(response, TransactionResponse) and (has_epoch or type(request) is InitTransactionsRequest):
                self.take_epoch(response.producer_id, response.producer_epoch)
            self.take_success(request)

    def take_success(self, request: Request) -> None:
        if isinstance(request, EndTxnRequest):
            self.transactions[-1].is_committed = request.committed
            self.error = Error.NONE
            self.added.clear()
            if self.needs_epoch:
                self.ask_for_epoch()
        if not self.requests:
            self.end_call(Error.NONE)
