"""A cluster with its clients, as one system that a scheduler drives. Clients reach brokers only by requests.

Left out: responses about membership of a coordinator that was replaced and does not know it, which are lost here.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from msgspec import Struct

from logproof.model.client import events
from logproof.model.client.applications import Applications, Consumer, Membership, Operator, Sender
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.handlers import CLIENT_HANDLERS
from logproof.model.client.network_client import Exchange, NetworkClient
from logproof.model.client.processor import Processor, Reader, Supervisor
from logproof.model.client.settings import ProducerSettings
from logproof.model.client.share_consumer import ShareConsumer, Shared
from logproof.model.client.transactional_sender import TransactionalSender
from logproof.model.cluster.assumptions import may_arrive_late, may_respond
from logproof.model.cluster.cluster import CLUSTER_HANDLERS, Cluster
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.settings import Settings
from logproof.model.cluster.storage import MemoryStorage, Storage
from logproof.model.declarations.interface import interface
from logproof.model.events import CLIENT, Event, Handlers, Message
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.outside_events import OutsideAppend, OutsideRequest
from logproof.model.protocol import (
    GROUP_RESPONSES,
    ConsumerGroupHeartbeatRequest,
    GroupRequest,
    JoinGroupRequest,
    OffsetCommitRequest,
    OffsetFetchRequest,
    OutgoingResponse,
    Request,
    RequestId,
    SyncGroupRequest,
    TxnOffsetCommitRequest,
)
from logproof.model.share.settings import ShareSettings
from logproof.model.transactions.settings import TransactionSettings

__all__ = ["MEMBER_REQUESTS", "OUTSIDE", "Deployment", "System"]

MEMBER_IDS: Final = 1 << 40
"""Member ids are below this. Each of the n consumers of a group has every n-th id for itself."""
OUTSIDE: Final = 1 << 30
"""The client that stands for all real ones."""
JOINING_REQUESTS: Final = frozenset({JoinGroupRequest, SyncGroupRequest, ConsumerGroupHeartbeatRequest})
"""The requests by which a member gets its place in a group, and its partitions."""
MEMBER_REQUESTS: Final = frozenset(GROUP_RESPONSES) - {TxnOffsetCommitRequest}
"""All that a consumer may send to its group's coordinator."""


@dataclass(frozen=True, slots=True)
class System:
    """The description of a simulated system. Any of its parts combines with any other.

    Clients count from `CLIENT` on: producers, consumers, the operator, processors, their reader, share members,
    and transactional producers.
    """

    cluster: Settings
    producers: tuple[ProducerSettings, ...] = ()
    consumers: tuple[ConsumerSettings, ...] = ()
    delivers_abandoned: bool = False
    """Whether requests about membership may arrive after their senders have given them up. All others always may."""
    processors: tuple[str, ...] = ()
    """The transactional ids of applications that consume, transform and produce."""
    share_members: tuple[str, ...] = ()
    """The groups of the members of share groups."""
    processor_versions: tuple[int, ...] = ()
    """The version of transactions that each processor knows. Without them, all use that of the cluster."""
    transactional_producers: tuple[str, ...] = ()
    """The transactional ids of the producers whose calls a test makes."""
    kafka_rules: tuple[str, ...] = ()
    """The rules of Apache Kafka that replace corrected ones, by their switches. A simulation turns these on."""
    producer_of_transactions: ProducerSettings | None = None
    """The settings of the processors' producers, or of the transactional producers. None: the usual ones."""
    consumer_of_processors: ConsumerSettings | None = None
    """None: the usual settings."""

    @property
    def first_processor(self) -> int:
        return CLIENT + len(self.producers) + len(self.consumers) + 1


class DeploymentState(Struct, frozen=True):
    """What judges see of a deployment, besides its parts."""

    has_dropped_late_request: bool
    has_dropped_response: bool


@interface(
    parts="system cluster clients operator senders consumers processors supervisor share_members applications "
    "transactional_senders effects responses seen shared",
    operations="perform",
    for_tools="send_responses",
)
class Deployment:
    """A cluster and its clients. See `Shell`."""

    def __init__(
        self, system: System, observer: Observer | None = None, storage: Callable[[], Storage] = MemoryStorage
    ) -> None:
        """Nothing has happened yet. Raises ValueError if the description contradicts itself."""
        if any(producer.first_sequence != system.cluster.first_sequence for producer in system.producers):
            raise ValueError(f"each producer must have the cluster's first_sequence, {system.cluster.first_sequence}")
        self.system = system
        self.cluster = Cluster(system.cluster, observer, storage)
        self.effects = self.cluster.effects
        shared = self.create_applications()
        self.applications = shared
        self.seen = shared.seen
        self.senders = [Sender(CLIENT + number, settings, shared) for number, settings in enumerate(system.producers)]
        self.consumers = self._create_consumers(CLIENT + len(self.senders))
        self.clients: dict[int, NetworkClient] = {client.number: client for client in (*self.senders, *self.consumers)}
        self.operator = CLIENT + len(self.clients)
        if self.clients or system.processors or system.share_members or system.transactional_producers:
            self.clients[self.operator] = Operator(self.operator, shared)
        self.metadata_offset = 0
        self.broker_epochs = [0] * system.cluster.brokers
        """The epochs as of `metadata_offset`. A broker that has another one by now has restarted."""
        self.supervisor: Supervisor | None = None
        self.processors: list[Processor] = []
        self.has_dropped_late_request = False
        self.has_dropped_response = False
        """Whether the network has lost a message only because runs assume that; see `cluster.assumptions`."""
        self.responses: list[OutgoingResponse] = []
        """The responses for the client `OUTSIDE`. The caller removes what it has read."""
        self.clients |= {broker.number: broker.client for broker in self.cluster.brokers if broker.client is not None}
        if system.processors:
            if system.cluster.transactions is None:
                raise ValueError("processors need a cluster with transactions")
            self.add_processors(system.cluster.transactions)
        self.share_members: list[ShareConsumer] = []
        self.shared: list[Shared] = []
        """What the members of share groups have done and seen, in order."""
        if system.cluster.share is not None:
            self.add_share_members(system.cluster.share)
        elif system.share_members:
            raise ValueError("members of share groups need a cluster with share groups")
        self.transactional_senders = list[TransactionalSender]()
        self.add_transactional_senders()

    def add_transactional_senders(self) -> None:
        """Add the producers whose transactions a test carries out."""
        settings = self.system.cluster.transactions
        first = self.operator + 1 + len(self.share_members)
        for number, name in enumerate(self.system.transactional_producers, first):
            if settings is None or self.processors:
                raise ValueError("transactional producers need a cluster with transactions, and without processors")
            sender = TransactionalSender(
                number, name, settings, self.applications, self.system.producer_of_transactions
            )
            self.transactional_senders.append(sender)
            self.clients[number] = sender

    def state(self) -> DeploymentState:
        return DeploymentState(
            has_dropped_late_request=self.has_dropped_late_request, has_dropped_response=self.has_dropped_response
        )

    def _create_consumers(self, first: int) -> list[Consumer]:
        consumers = [
            Consumer(first + index, settings, self.applications, self.membership(index))
            for index, settings in enumerate(self.system.consumers)
        ]
        switches = self.system.cluster.scenario_switches
        for consumer in consumers:
            consumer.prefers_connections = switches.connected_broker_is_asked
            consumer.polls_at_once = switches.waiting_poll_returns_at_once
        return consumers

    def create_applications(self) -> Applications:
        """What all clients share. They tell the cluster's observer what they learn."""
        observer = self.cluster.observer
        return Applications(
            self.system.cluster.brokers,
            self.effects,
            on_check=observer.truncate_position,
            on_outcome=observer.learn_outcome,
            observe_positions=observer.observe_positions,
            observe_group=observer.observe_group,
        )

    def add_share_members(self, settings: ShareSettings) -> None:
        """Add the members of share groups."""
        readers = 1 if self.processors else 0
        first = self.operator + 1 + len(self.processors) + readers
        self.share_members = [
            ShareConsumer(number, name, settings, self.applications, self.shared)
            for number, name in enumerate(self.system.share_members, first)
        ]
        self.clients |= {member.number: member for member in self.share_members}

    def add_processors(self, settings: TransactionSettings) -> None:
        """Add the applications with transactions and their reader."""
        group_id = settings.group.group_id
        observer = self.cluster.observer
        if any(group.group_id == group_id for group in self.system.cluster.groups):
            raise ValueError(f"group {group_id!r} is that of the processors; other groups need other ids")
        supervisor = Supervisor(
            settings,
            self.applications,
            observer.observe_transactions(),
            observer.observe_group(group_id),
            producer_settings=self.system.producer_of_transactions,
            consumer_settings=self.system.consumer_of_processors,
        )
        self.supervisor = supervisor
        names = self.system.processors
        first = self.system.first_processor
        versions = self.system.processor_versions or (settings.version,) * len(names)
        if len(versions) != len(names) or not set(versions) <= {1, 2}:
            raise ValueError(
                f"processor_versions is {versions}; it must have 1 or 2 for each of {len(names)} processors"
            )
        self.processors = [
            Processor(first + number, name, supervisor, range(number, MEMBER_IDS, len(names)), versions[number])
            for number, name in enumerate(names)
        ]
        reader = Reader(first + len(names), supervisor)
        self.clients |= {client.number: client for client in (*self.processors, reader)}

    def membership(self, index: int) -> Membership | None:
        """The group of a consumer."""
        group_id = self.system.consumers[index].group_id
        if group_id is None:
            return None
        settings = next((group for group in self.system.cluster.groups if group.group_id == group_id), None)
        if settings is None:
            raise ValueError(f"group {group_id!r} is not configured")
        subscription = self.system.consumers[index].subscription or ()
        if not set(subscription) <= set(settings.topics):
            raise ValueError(
                f"subscription is {subscription}; it must be among the topics of its group, {settings.topics}"
            )
        members = [number for number, consumer in enumerate(self.system.consumers) if consumer.group_id == group_id]
        ids = range(members.index(index), MEMBER_IDS, len(members))
        return Membership(settings, self.cluster.observer.observe_group(group_id), ids)

    def perform(self, event: Event, now: int = 0) -> bool:
        """Carry out an event. Returns False, and changes nothing, if it is impossible now."""
        cluster = self.cluster
        kind = type(event)
        if kind in CLUSTER_HANDLERS:
            is_possible = CLUSTER_HANDLERS[kind](cluster, event, now)
        else:
            is_possible = HANDLERS[kind](self, event, now)
        if cluster.context.failed_brokers:
            cluster.stop_failed_brokers()
        if len(cluster.log) != self.metadata_offset:
            self.break_connections()
        if cluster.responses:
            self.send_responses()
        return is_possible

    def handle_request(self, client: NetworkClient, correlation_id: int, broker: int, now: int) -> bool:
        """Take a request to a broker, after the earlier ones of its connection."""
        arriving = client.exchanges.get(correlation_id)
        if arriving is None or arriving.has_arrived:
            return False
        transactions = self.system.cluster.transactions
        is_abandoned = arriving.done is None
        if transactions is not None and is_abandoned and not may_arrive_late(transactions, arriving.request):
            self.has_dropped_late_request = True
            return False
        if type(arriving.request) in MEMBER_REQUESTS and not self.announce(client, correlation_id, broker):
            return False
        for number, exchange in client.in_order(correlation_id):
            if not exchange.has_arrived:
                exchange.has_arrived = True
                if exchange.done is None:
                    del client.exchanges[number]
                self.cluster.handle(broker, RequestId(client.number, number), exchange.request, now)
        return True

    def announce(self, client: NetworkClient, number: int, broker: int) -> bool:
        """Tell the observer of a group what is special about a request. Returns False if that can't arrive."""
        request = client.exchanges[number].request
        assert isinstance(request, GroupRequest)
        if isinstance(client, Consumer) and (member := client.member) is not None:
            if number not in member.awaited and not isinstance(request, OffsetCommitRequest | OffsetFetchRequest):
                if not self.system.delivers_abandoned:
                    return False
                member.observer.request_in_vain(request)
            if self.is_former_coordinator(broker, request.group_id):
                member.observer.reach_former_coordinator(RequestId(client.number, number))
        return True

    def is_former_coordinator(self, broker: int, group_id: str) -> bool:
        """Whether a broker coordinates a group, though a later leader has committed something."""
        coordinator = self.cluster.brokers[broker].groups.coordinator_of(group_id)
        partition = coordinator and self.cluster.offsets_partition(group_id)
        return bool(coordinator and partition and coordinator.epoch < partition.committed_epoch)

    def is_assumed_lost(self, client: int, broker: int, request: Request) -> bool:
        """Whether a response of a replaced coordinator is dropped, because runs assume that it never arrives."""
        kind = type(request)
        # Of the clients that fetch offsets, only processors are numbered after the operator.
        if kind in JOINING_REQUESTS or (kind is OffsetFetchRequest and client > self.operator):
            assert isinstance(request, GroupRequest)
            return self.is_former_coordinator(broker, request.group_id)
        return self.supervisor is not None and not may_respond(self.cluster, broker, request)

    def send_responses(self) -> None:
        """Put the responses of brokers on their way."""
        for response in self.cluster.responses:
            client, number = response.request_id
            if client == OUTSIDE:
                self.responses.append(response)
            exchange: Exchange | None = self.clients[client].exchanges.get(number) if client in self.clients else None
            if exchange is None or exchange.done is None:
                continue
            request = exchange.request
            if self.is_assumed_lost(client, response.broker, request):
                self.has_dropped_response = True
                continue
            exchange.response = response.response
            loss = events.GiveUp(client, number) if exchange.connection is None else None
            self.effects.append(Message(response.broker, client, events.ReceiveResponse(client, number), loss))
        self.cluster.responses.clear()

    def break_connections(self) -> None:
        """Notify the clients of brokers that have restarted. What was on its way to these is lost."""
        self.metadata_offset = len(self.cluster.log)
        for broker, epoch in enumerate(self.cluster.metadata.broker_epochs):
            if epoch != self.broker_epochs[broker]:
                self.broker_epochs[broker] = epoch
                for client in self.clients.values():
                    self.break_connection(client, broker)

    def break_connection(self, client: NetworkClient, broker: int) -> None:
        """Lose the requests of a client to a broker and their responses. If there are any, the client hears of it."""
        client.restarted.add(broker)
        lost = [(number, exchange) for number, exchange in client.exchanges.items() if exchange.broker == broker]
        for number, exchange in lost:
            if exchange.is_detained and not exchange.has_arrived:
                continue
            exchange.has_arrived = True  # so that it can't arrive any more
            exchange.response = None
            if exchange.done is None:
                del client.exchanges[number]
        if lost:
            self.effects.append(Message(broker, client.number, events.Disconnect(client.number, broker)))


def perform_at_client(system: Deployment, event: events.ClientEvent, now: int) -> bool:
    """Let a client carry out an event."""
    return CLIENT_HANDLERS[type(event)](system.clients[event.client], event, now)


def take_outside_request(system: Deployment, event: OutsideRequest, now: int) -> bool:
    """Take a request to a broker. Its response goes to `Deployment.responses`."""
    system.cluster.handle(event.broker, RequestId(OUTSIDE, event.correlation_id), event.request, now)
    return True


def append_from_outside(system: Deployment, event: OutsideAppend, _now: int) -> bool:
    """Let a broker append a batch, if it leads."""
    replica = system.cluster.brokers[event.broker].replicas.get(event.partition)
    if replica is None or not replica.leads:
        return False
    system.cluster.partitions[event.partition].append(replica, EncodedBatch.of(event.batch), acks=1)
    return True


HANDLERS: Final = Handlers[Deployment]()
HANDLERS.on(OutsideRequest, take_outside_request)
HANDLERS.on(OutsideAppend, append_from_outside)
HANDLERS.update(dict.fromkeys(CLIENT_HANDLERS, perform_at_client))
HANDLERS.on(
    events.HandleRequest,
    lambda system, e, now: system.handle_request(system.clients[e.client], e.correlation_id, e.broker, now),
)
