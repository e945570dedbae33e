"""A broker: its replicas of many partitions, its coordinators, and the handlers of requests.

A request goes into `Broker.handle` with its id. Its response comes out in `responses`, at once or, if the request is
parked, in a later event. A broker that stops forgets the requests that wait.

Source: kafka.server.BrokerServer, KafkaApis, ReplicaManager (applyDelta) and ForwardingManager of Apache Kafka.
Left out: the time that it takes to load the logs; blocks of producer ids, since each broker has ids of its own.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Any, Final, get_args

from msgspec import Struct

from logproof.model.cluster import events
from logproof.model.cluster.broker_client import BrokerClient
from logproof.model.cluster.group_service import GroupService
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.partition import ClusterContext, Partition
from logproof.model.cluster.record_service import RecordService
from logproof.model.cluster.replica import Replica
from logproof.model.cluster.share_service import ShareService
from logproof.model.cluster.storage import Storage
from logproof.model.cluster.transaction_service import TransactionService
from logproof.model.declarations.interface import envelope, interface
from logproof.model.events import NOBODY, Handlers, Message, Timer
from logproof.model.metadata import Metadata, Records
from logproof.model.protocol import (
    GROUP_RESPONSES,
    OFFSETS_TOPIC,
    TRANSACTIONS_TOPIC,
    DeleteRecordsRequest,
    Error,
    FetchRequest,
    FindCoordinatorRequest,
    InitProducerIdRequest,
    InitProducerIdResponse,
    ListOffsetsRequest,
    MetadataRequest,
    MetadataResponse,
    OffsetForLeaderEpochRequest,
    OutgoingResponse,
    PartitionId,
    PartitionMetadata,
    ProduceRequest,
    Request,
    RequestId,
    Response,
    TopicMetadata,
    TopicsRequest,
    TopicsResponse,
)

__all__ = ["FORWARDING_SESSIONS", "Broker"]

FORWARDING_SESSIONS: Final = 2
"""A broker waits for the controller's response to a forwarded request for this many session timeouts."""


@envelope
@dataclass(slots=True)
class Forwarded:
    """A request that a broker has sent on to the controller, and the response once that is committed."""

    request: TopicsRequest
    has_arrived: bool = False
    errors: tuple[Error, ...] | None = None


class BrokerState(Struct, frozen=True):
    """What judges see of a broker, besides its parts."""

    epoch: int
    metadata_offset: int
    has_stopped: bool


@interface(
    parts="number settings metadata storage replicas records groups transactions shares forwarded",
    queries="partition",
    for_tools="metadata_offset",
)
class Broker:
    """One broker. The methods that take `now` last are those of the `BrokerEvent`s."""

    def __init__(
        self,
        number: int,
        context: ClusterContext,
        observer: Observer,
        storage: Storage,
        responses: list[OutgoingResponse],
    ) -> None:
        """Create a broker, which does nothing until it is started."""
        self.number = number
        self.context = context
        self.storage = storage
        self.responses = responses
        self.settings = context.settings
        self.effects = context.effects
        self.observer = observer
        self.metadata = Metadata([])
        self.metadata_offset = 0
        """How many batches of the metadata log it has read."""
        self.epoch = 0
        self.producer_ids_issued = 0
        self.replicas: dict[PartitionId, Replica] = {}
        self.metadata_response: MetadataResponse | None = None
        """The response to a MetadataRequest, kept until the broker reads more metadata."""
        sends_requests = self.settings.transactions is not None or self.settings.share is not None
        self.client = BrokerClient(number, self.settings.brokers, self.effects) if sends_requests else None
        self.transactions: TransactionService | None = None
        self.shares: ShareService | None = None
        self.stop()  # This also creates the services and the table of handlers.

    def partition(self, number: PartitionId) -> Partition | None:
        """A partition of the cluster, with all its replicas."""
        return self.context.partitions.get(number)

    def state(self) -> BrokerState:
        return BrokerState(epoch=self.epoch, metadata_offset=self.metadata_offset, has_stopped=self.has_stopped)

    # -- requests

    def handle(self, request_id: RequestId, request: Request, now: int) -> None:
        """Take a request of a client. A broker that has stopped never responds."""
        if not self.has_stopped:
            self.observer.receive_request(self.number, request_id, request, now)
            self.handlers[type(request)](request_id, request, now)
            self.observer.finish_request(self.number, request_id)

    def respond(self, request_id: RequestId, response: Response) -> None:
        """Send a response."""
        self.observer.send_response(self.number, request_id, response)
        self.responses.append(OutgoingResponse(self.number, request_id, response))

    def handle_metadata(self, request_id: RequestId, _request: MetadataRequest, _now: int) -> None:
        """Report what the broker has read of topics and brokers."""
        if self.metadata_response is None:
            brokers = tuple(number for number in range(self.settings.brokers) if number not in self.metadata.fenced)
            topics = tuple(map(self.describe_topic, self.metadata.topics))
            self.metadata_response = MetadataResponse(Error.NONE, brokers, topics)
        self.respond(request_id, self.metadata_response)

    def describe_topic(self, name: str) -> TopicMetadata:
        """A topic as clients hear of it. Its id is that of its first partition."""
        ids = self.metadata.topics[name]
        partitions = list[PartitionMetadata]()
        for partition in ids:
            state = self.metadata.partitions[partition]
            partitions.append(PartitionMetadata(partition, state.current_leader, state.replicas, state.isr))
        return TopicMetadata(name, topic_id=ids[0], partitions=tuple(partitions))

    def init_producer_id(self, request_id: RequestId, _request: InitProducerIdRequest, _now: int) -> None:
        """Give out a producer id."""
        self.respond(request_id, InitProducerIdResponse(Error.NONE, self.new_producer_id()))

    def new_producer_id(self) -> int:
        """An id that no producer has had. Of n brokers, each has every n-th id for itself."""
        self.producer_ids_issued += 1
        return (self.producer_ids_issued - 1) * self.settings.brokers + self.number

    def forward(self, request_id: RequestId, request: TopicsRequest, _now: int = 0) -> None:
        """Send a request on to the controller, unless it is on its way already."""
        if request_id not in self.forwarded:
            self.forwarded[request_id] = Forwarded(request)
            controller = self.context.controllers[self.number]
            give_up = events.RelayResponse(self.number, *request_id)  # without a response, it reports a timeout
            arrival = events.Forward(self.number, *request_id, controller)
            timeout_ms = FORWARDING_SESSIONS * self.settings.broker_session_timeout_ms
            self.effects.append(Message(self.number, controller, arrival, give_up))
            self.effects.append(Timer(self.number, timeout_ms, give_up))

    def relay_response(self, client: int, correlation_id: int, _now: int) -> bool:
        """Relay the controller's response to a client, or the lack of one."""
        request_id = RequestId(client, correlation_id)
        forwarded = self.forwarded.pop(request_id, None)
        if forwarded is not None and client != NOBODY:
            errors = forwarded.errors or (Error.REQUEST_TIMED_OUT,) * len(forwarded.request.topics)
            self.respond(request_id, TopicsResponse(Error.NONE, errors))
        return forwarded is not None

    def expire_requests(self, now: int) -> bool:
        """Respond to the parked requests whose time is up."""
        return self.records.expire(now)

    # -- metadata

    def read_metadata(self, batches: Iterable[Records], now: int) -> None:
        """Read the next batches of the metadata log. Of several changes of a partition, only the last has an effect."""
        touched: dict[PartitionId, None] = {}
        for records in batches:
            touched |= dict.fromkeys(self.metadata.replay(records))
            self.metadata_offset += 1
        self.metadata_response = None
        deleted = [number for number in touched if number not in self.metadata.partitions]
        for number in deleted:
            self.remove_replica(number, now)
        for number in touched:
            state = self.metadata.partitions.get(number)
            partition = self.context.partitions.get(number)
            if state is not None and partition is not None and self.number in partition.replicas:
                if self.number in state.replicas:
                    self.add_replica(partition)
                partition.read_metadata(self.number, state, now)
                self.leave_if_moved(partition, now)
                if (replica := self.replicas.get(number)) is not None:
                    self.storage.configure(number, replica.known, replica.log)
                    self.follow(replica, now)
        if deleted:
            self.groups.notice_deletion(now)

    def follow(self, replica: Replica, now: int, *, is_deleted: bool = False) -> None:
        """Begin or end the coordinator of a replica whose role may have changed."""
        if replica.known.topic.name == OFFSETS_TOPIC:
            self.groups.follow(replica, now, is_deleted=is_deleted)
        elif replica.known.topic.name == TRANSACTIONS_TOPIC and self.transactions is not None:
            self.transactions.follow(replica, now, is_deleted=is_deleted)
        if self.shares is not None:
            self.shares.follow(replica, is_deleted=is_deleted)

    def add_replica(self, partition: Partition) -> Replica:
        """The replica of a partition. Its log is created if the broker does not have it yet."""
        if partition.id not in self.replicas:
            replica = partition.replicas[self.number]
            self.replicas[partition.id] = replica
            replica.log.on_failure = partial(self.context.failed_brokers.append, self.number)
            self.storage.create(partition.id, replica.known, replica.log)
        return self.replicas[partition.id]

    def remove_replica(self, number: PartitionId, now: int) -> None:
        """Remove the replica of a partition, if the broker has one."""
        replica = self.replicas.pop(number, None)
        if replica is not None:
            replica.stop()
            replica.wake()
            self.follow(replica, now, is_deleted=True)
            self.storage.delete(replica.log)

    def leave_if_moved(self, partition: Partition, now: int) -> None:
        """Remove a replica that has learnt that it is moved away."""
        if partition.id in self.replicas and self.number not in self.replicas[partition.id].known.replicas:
            self.remove_replica(partition.id, now)
            partition.empty(self.number)

    def begin_without_data(self, partition: Partition) -> None:
        """Begin to follow a partition with an empty log."""
        replica = self.add_replica(partition)
        partition.end_parked_fetches(self.number)
        replica.start_at(0)
        partition.start_anew(self.number)
        if self.has_stopped:
            replica.stop()
        partition.observer.readd(self.number)
        partition.context.observer.empty_replica(replica)
        replica.wake()
        self.follow(replica, now=0)

    # -- logs

    def check_logs(self, now: int) -> bool:
        """Apply retention and compaction to all logs. The broker does so regularly."""
        if self.has_stopped:
            return False
        self.effects.append(Timer(self.number, self.settings.log_cleanup_interval_ms, events.CheckLogs(self.number)))
        for replica in self.replicas.values():
            if replica.known.topic.removes_records:
                self.context.partitions[replica.partition].clean(self.number, now)
        return True

    def clean_log(self, partition: PartitionId, now: int) -> bool:
        """Apply retention and compaction to one log."""
        has_replica = not self.has_stopped and partition in self.replicas
        return has_replica and self.context.partitions[partition].clean(self.number, now)

    def fail_disk(self, fault: int, _now: int) -> bool:
        """Let the storage fail soon."""
        return not self.has_stopped and self.storage.fail(fault)

    # -- sessions

    def stop(self) -> None:
        """Forget everything but the logs, and do nothing more until the next start."""
        self.has_stopped = True
        """Whether the broker's disk has failed, or it is not registered yet."""
        self.metadata_response = None
        self.forwarded: dict[RequestId, Forwarded] = {}
        self.records = RecordService(self)
        self.groups = GroupService(self)
        self.handlers: dict[type[Request], Callable[[RequestId, Any, int], None]] = {
            MetadataRequest: self.handle_metadata,
            InitProducerIdRequest: self.init_producer_id,
            ProduceRequest: self.records.produce,
            FetchRequest: self.records.fetch,
            DeleteRecordsRequest: self.records.delete_records,
            ListOffsetsRequest: self.records.list_offsets,
            OffsetForLeaderEpochRequest: self.records.offset_for_leader_epoch,
            FindCoordinatorRequest: self.groups.find_coordinator,
            **dict.fromkeys(GROUP_RESPONSES, self.groups.handle),
            **dict.fromkeys(get_args(TopicsRequest), self.forward),
        }
        if self.client is not None:
            self.renew_services(self.client)
        for replica in self.replicas.values():
            replica.stop()
            replica.watchers.clear()

    def renew_services(self, client: BrokerClient) -> None:
        """Serve transactions and share groups, as far as the cluster has them."""
        client.forget()
        transactions = self.settings.transactions
        share = self.settings.share
        self.transactions = None if transactions is None else TransactionService(self, client, transactions)
        self.shares = None if share is None else ShareService(self, client, share)
        for service in (self.transactions, self.shares):
            if service is not None:
                self.handlers |= service.handlers
                client.tasks.append(service.work)

    def start(self, metadata: Metadata, metadata_offset: int) -> None:
        """Start with all that is committed of the metadata."""
        self.metadata = metadata.copy()
        self.metadata_offset = metadata_offset
        self.has_stopped = False
        self.epoch = metadata.broker_epochs[self.number]
        for number in [number for number in self.replicas if number not in metadata.partitions]:
            self.remove_replica(number, now=0)
        for number, state in metadata.partitions_at(self.number):
            replica = self.add_replica(self.context.partitions[number])
            self.storage.configure(number, state, replica.log)
        self.effects.append(Timer(self.number, 0, events.SendHeartbeat(self.number)))
        self.effects.append(Timer(self.number, self.settings.log_cleanup_interval_ms, events.CheckLogs(self.number)))

    def restart(self, metadata: Metadata, metadata_offset: int, loss: int | None) -> None:
        """Begin a new session with what the storage has kept. `loss` is None after a clean shutdown."""
        self.stop()
        ends = {number: replica.log.end_offset for number, replica in self.replicas.items()}
        self.storage.restart({number: replica.log for number, replica in self.replicas.items()}, loss)
        self.start(metadata, metadata_offset)
        for partition in self.context.partitions.values():
            if partition.is_deleted:  # a follower that has not heard of that may still wait here
                partition.end_parked_fetches(self.number)
        for partition in self.context.partitions_of(self.number):
            replica = partition.replicas[self.number]
            if replica.log.end_offset < ends.get(partition.id, 0):
                self.observer.restart_with_shorter_log(partition, ends[partition.id])
            self.observer.reload_producers(replica)
            partition.end_parked_fetches(self.number)
            partition.isr_timers.discard(self.number)
            partition.parked_timers.discard(self.number)
            replica.broker_epoch = self.epoch
            partition.start_anew(self.number)
            if self.number in partition.registrations:
                partition.request_registration(self.number, is_unclean=loss is not None)  # it may have sent both kinds
            if loss is None:
                partition.observer.restart(self.number)
            else:
                partition.observer.restart_uncleanly(self.number)
            partition.registrations.pop(self.number, None)
            self.leave_if_moved(partition, now=0)


BROKER_HANDLERS: Final = Handlers[Broker]()
BROKER_HANDLERS.on(events.ExpireRequests, lambda broker, _, now: broker.expire_requests(now))
BROKER_HANDLERS.on(events.CheckLogs, lambda broker, _, now: broker.check_logs(now))
BROKER_HANDLERS.on(events.CleanLog, lambda broker, e, now: broker.clean_log(e.partition, now))
BROKER_HANDLERS.on(events.FailDisk, lambda broker, e, now: broker.fail_disk(e.fault, now))
BROKER_HANDLERS.on(events.RelayResponse, lambda broker, e, now: broker.relay_response(e.client, e.correlation_id, now))
BROKER_HANDLERS.on(events.LoadGroups, lambda broker, e, now: broker.groups.load_groups(e.index, e.epoch, now))
BROKER_HANDLERS.on(events.UpdateHighWatermark, lambda broker, e, now: broker.groups.update_high_watermark(e.index, now))
BROKER_HANDLERS.on(events.CheckGroups, lambda broker, e, now: broker.groups.check_groups(e.index, now))
