"""The cluster: brokers, and controllers with one metadata log for all topics.

`perform` carries out an event if it is possible, and returns whether it was. So parts of a run can be repeated, which
is needed for shrinking. `handle` takes the request of a client to a broker. The caller is responsible for
randomness, time and faults; `effects` tells it what is on its way, and `responses` what brokers have returned.

An active controller decides, and a change takes effect when it is committed. Brokers read of it later.

Source: QuorumController, BrokerLifecycleManager, BrokerHeartbeatManager, ClusterControlManager and
AlterPartitionManager of Apache Kafka.
Left out: a broker that restarts has read all metadata when its registration is committed. A controller that
can't decide, which takes one of Kafka's rules, stays active; Kafka's resigns.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import zip_longest
from typing import Final

from msgspec import Struct

from logproof.model.cluster import events
from logproof.model.cluster.broker import BROKER_HANDLERS, Broker
from logproof.model.cluster.controller import Controller
from logproof.model.cluster.controller_quorum import ControllerQuorum, Controllers, SoleController
from logproof.model.cluster.controller_switches import ControllerFault
from logproof.model.cluster.events import BrokerEvent, PartitionEvent
from logproof.model.cluster.group_service import partition_of_group
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.partition import PARTITION_HANDLERS, ClusterContext, Partition
from logproof.model.cluster.partition_observer import PartitionObserver
from logproof.model.cluster.settings import Settings
from logproof.model.cluster.storage import MemoryStorage, Storage
from logproof.model.declarations.interface import interface
from logproof.model.events import CONTROLLER, Effect, Event, Handlers, Message, Timer
from logproof.model.group.coordinator.coordinator import Coordinator
from logproof.model.metadata import ConfigChange, Metadata, PartitionChange, PartitionRecord, Records
from logproof.model.protocol import (
    INTERNAL_TOPICS,
    AlterConfigsRequest,
    AlterPartitionReassignmentsRequest,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    Error,
    OutgoingResponse,
    PartitionId,
    Request,
    RequestId,
    TopicsRequest,
)
from logproof.model.quorum.quorum import QUORUM_HANDLERS

__all__ = ["SMALLEST_LOSS", "Cluster"]

SMALLEST_LOSS: Final = 1
"""The `loss` of a broker that has stopped by itself. Any number means an unclean shutdown; see `Storage.restart`."""


class ClusterState(Struct, frozen=True):
    """What judges see of a cluster, besides its parts."""

    metadata_offset: int
    """The end of the committed metadata log."""
    produced: int
    """How many records were written without a client."""


@interface(
    parts="settings brokers partitions metadata controllers effects responses",
    queries="decisions partitions_of offsets_partition active_coordinator",
    operations="perform handle restart alter_partition read_metadata use_one_controller elect fence unfence",
    for_tools="context log",
)
class Cluster:
    """Brokers and controllers. The methods that take `now` last are those of the `ClusterEvent`s."""

    def __init__(
        self, settings: Settings, observer: Observer | None = None, storage: Callable[[], Storage] = MemoryStorage
    ) -> None:
        """Create a cluster whose partitions have no leaders yet. Raises ValueError for a topic that it can't have."""
        self.settings = settings
        self.observer = observer or Observer()
        self.effects: list[Effect] = []
        self.responses: list[OutgoingResponse] = []
        """The responses that have left the brokers. The caller removes what it has read."""
        self.context = ClusterContext(settings, self.observer, self.effects)
        self.partitions = self.context.partitions
        self.metadata = Metadata(broker_epochs=[0] * settings.brokers)
        """What is committed."""
        self.log: list[Records] = []
        """The committed batches of the metadata log, without those of the first topics."""
        self.sent_offsets = [0] * settings.brokers
        """For each broker, up to where it was sent the metadata log."""
        self.brokers = [
            Broker(number, self.context, self.observer, storage(), self.responses) for number in range(settings.brokers)
        ]
        for topic in settings.first_topics:
            if topic.name in INTERNAL_TOPICS and topic not in settings.internal_topics:
                raise ValueError(f"topic {topic.name!r} must be the one that the settings of its coordinators have")
            records = Controller(self.metadata, seed=settings.seed).create_topic(topic)
            if isinstance(records, Error):
                raise ValueError(f"topic {topic.name!r}: {records.name}")
            for record in records:
                if isinstance(record, PartitionRecord):
                    self.create_partition(record)
        self.controllers: Controllers
        if settings.quorum is None:
            self.use_one_controller()
        else:
            quorum_observer = self.observer.observe_quorum()
            self.controllers = ControllerQuorum(settings, self.metadata, self.commit, self.effects, quorum_observer)
            self.context.controllers = self.controllers.addresses
        for broker in self.brokers:
            broker.start(self.metadata, metadata_offset=0)

    def state(self) -> ClusterState:
        return ClusterState(metadata_offset=len(self.log), produced=self.context.values)

    def decisions(self, start: int, end: int | None = None) -> list[Records]:
        """A part of the committed metadata log."""
        return self.log[start:end]

    def partitions_of(self, broker: int) -> list[Partition]:
        return self.context.partitions_of(broker)

    def use_one_controller(self) -> None:
        """Let a single controller decide from now on. It begins with what is committed."""
        self.controllers = SoleController(self.settings, self.metadata, self.commit, self.effects)
        self.context.controllers = self.controllers.addresses

    def perform(self, event: Event, now: int = 0) -> bool:
        """Carry out an event. Returns False, and changes nothing, if it is impossible now."""
        is_possible = CLUSTER_HANDLERS[type(event)](self, event, now)
        if self.context.failed_brokers:
            self.stop_failed_brokers()
        return is_possible

    def handle(self, broker: int, request_id: RequestId, request: Request, now: int) -> None:
        """Take the request of a client to a broker."""
        self.brokers[broker].handle(request_id, request, now)
        if self.context.failed_brokers:
            self.stop_failed_brokers()

    # -- what no node knows, for observers and for those who cause faults

    def offsets_partition(self, group_id: str) -> Partition | None:
        """The partition that has a group, unless `__consumer_offsets` is missing."""
        number = partition_of_group(self.metadata, group_id)
        return None if number is None else self.partitions[number]

    def active_coordinator(self, group_id: str) -> Coordinator | None:
        """The coordinator of a group that can commit something."""
        partition = self.offsets_partition(group_id)
        for broker in self.brokers:
            coordinator = broker.groups.coordinator_of(group_id)
            if partition and coordinator and coordinator.is_active and coordinator.epoch == partition.committed_epoch:
                return coordinator
        return None

    # -- the metadata log

    def decide(self, number: int, cause: Event, decision: Callable[[Controller], Records | None]) -> bool:
        """Let a controller decide, and write what follows. Returns False if it is not active or refuses."""
        active = self.controllers.active(number)
        try:
            records = None if active is None else decision(active)
        except ControllerFault:
            return False
        if records is not None:
            self.controllers.append(number, records, cause)
        return records is not None

    def commit(self, records: Records, cause: Event) -> None:
        """Let committed records take effect."""
        self.log.append(records)
        changed = list[Partition]()
        for record in records:
            if isinstance(record, PartitionRecord):
                self.create_partition(record)
                continue
            for number in self.metadata.replay((record,)):
                partition = self.partitions[number]
                if isinstance(record, ConfigChange):
                    partition.states[-1] = self.metadata.partitions[number]
                elif isinstance(record, PartitionChange) and record.assignment and isinstance(cause, events.Forward):
                    partition.reassign(self.metadata.partitions[number], self.metadata.broker_epochs)
                elif number in self.metadata.partitions:
                    partition.states.append(self.metadata.partitions[number])
                    changed.append(partition)
                else:
                    partition.is_deleted = True
                    partition.observer = PartitionObserver()
                    self.observer.delete_partition(partition)
        self.take_effect(cause, changed)
        for broker in self.brokers:
            has_read_all_sent = self.sent_offsets[broker.number] <= broker.metadata_offset
            if has_read_all_sent:
                self.send_metadata(broker.number)

    def create_partition(self, record: PartitionRecord) -> None:
        """Let a partition exist."""
        if self.metadata.replay((record,)):
            partition = Partition(record.partition, record.state, self.context)
            self.partitions[record.partition] = partition
            self.context.names[record.partition] = record.state.topic.name, record.state.index
            for number, replica in partition.replicas.items():
                replica.broker_epoch = self.metadata.broker_epochs[number]
            self.observer.create_partition(partition)

    def take_effect(self, cause: Event, changed: list[Partition]) -> None:
        """Do what follows at once from a committed change, and notify the observers of the partitions."""
        if isinstance(cause, events.Register):
            self.brokers[cause.broker].restart(self.metadata, len(self.log), cause.loss)
            self.forget_deleted()
        elif isinstance(cause, events.Fence | events.ShutDown | events.Unfence):
            self.change_session(cause.broker, changed, is_fenced=not isinstance(cause, events.Unfence))
        else:
            for partition in changed:
                leader = partition.newest.leader
                if isinstance(cause, events.AlterPartition):
                    partition.accept(cause.leader, cause.controller)
                elif isinstance(cause, events.Readd):
                    self.brokers[cause.broker].begin_without_data(partition)
                elif isinstance(cause, events.ElectUncleanly):
                    partition.observer.elect_uncleanly(cause.leader)
                    self.observer.elect_uncleanly(partition)
                elif leader is not None:
                    partition.observer.elect(leader)

    def change_session(self, broker: int, changed: list[Partition], *, is_fenced: bool) -> None:
        """Notify observers that a broker was fenced or unfenced. If it shuts down, set the timer for that."""
        # Each changed partition has just got a new state, so `states[-2]` is the one before the change.
        successors = {
            partition.id: partition.newest.leader for partition in changed if partition.states[-2].leader == broker
        }
        for partition in self.context.partitions_of(broker):
            if is_fenced:
                partition.observer.fence(broker, successors.get(partition.id))
            else:
                partition.observer.unfence(broker)
        if broker in self.metadata.shutting_down:
            self.effects.append(Timer(broker, self.settings.broker_heartbeat_interval_ms, events.EndShutdown(broker)))

    def send_metadata(self, broker: int, _now: int = 0) -> bool:
        """Send a broker all batches of the metadata log that it has not read. What is lost is sent again."""
        count = len(self.log) - self.brokers[broker].metadata_offset
        if count:
            self.sent_offsets[broker] = len(self.log)
            delivery = events.ReadMetadata(broker, count)
            on_loss = events.SendMetadata(broker)
            self.effects.append(Message(self.controllers.newest, broker, delivery, on_loss))
        return count > 0

    def read_metadata(self, broker: int, count: int, now: int = 0) -> bool:
        """Let a broker read up to `count` more batches of the metadata log at once."""
        reader = self.brokers[broker]
        batches = self.log[reader.metadata_offset : reader.metadata_offset + count]
        if not batches or reader.has_stopped:
            return False
        reader.read_metadata(batches, now)
        self.forget_deleted()
        self.send_metadata(broker)
        return True

    def forget_deleted(self) -> None:
        """Forget the deleted partitions of which no broker has a replica any more."""
        if len(self.partitions) > len(self.metadata.partitions):
            for number in [number for number, partition in self.partitions.items() if partition.is_deleted]:
                if all(number not in broker.replicas for broker in self.brokers):
                    del self.partitions[number]

    def write_no_op(self, controller: int, epoch: int, _now: int = 0) -> bool:
        """Let an active controller write a NoOpRecord, so that brokers learn what is committed before.

        The interval is as long as the leader holds a fetch back, as it is by default. See `writes_no_ops_when_idle`.
        """
        active = self.controllers.active(controller)
        quorum = self.settings.quorum
        if quorum is None or active is None or active.epoch != epoch:
            return False
        if self.settings.writes_no_ops_when_idle or self.controllers.has_news(controller):
            self.controllers.append(controller, (), events.WriteNoOp(controller, epoch))
        self.effects.append(Timer(controller, quorum.fetch_wait_max_ms, events.WriteNoOp(controller, epoch)))
        return True

    # -- topics and leaders

    def forward(self, broker: int, client: int, correlation_id: int, controller: int, _now: int = 0) -> bool:
        """Deliver a request about topics to a controller. It responds when its decisions are committed."""
        forwarded = self.brokers[broker].forwarded.get(RequestId(client, correlation_id))
        if forwarded is None or forwarded.has_arrived:
            return False
        forwarded.has_arrived = True
        active = self.controllers.active(controller)
        errors = list[Error]()

        def reply() -> None:
            forwarded.errors = tuple(errors) or (Error.NOT_CONTROLLER,) * len(forwarded.request.topics)
            self.effects.append(Message(controller, broker, events.RelayResponse(broker, client, correlation_id)))

        if active is None:
            self.find_controller(broker)
            reply()
            return True
        cause = events.Forward(broker, client, correlation_id, controller)
        with suppress(ControllerFault):  # the request then times out
            for decision in decisions_on(forwarded.request, active):
                errors.append(decision if isinstance(decision, Error) else Error.NONE)
                if decision and not isinstance(decision, Error):
                    self.controllers.append(controller, decision, cause)
            self.controllers.respond(controller, reply)
        return True

    def elect_first_leaders(self, controller: int, _now: int = 0) -> bool:
        """Elect the leaders of the partitions that the cluster has begun with."""
        return self.decide(controller, events.ElectFirstLeaders(controller), Controller.elect_first_leaders)

    def elect(self, partition: PartitionId, leader: int, _now: int = 0) -> bool:
        """Elect the preferred leader."""
        cause = events.Elect(partition, leader)
        return self.decide(self.controllers.newest, cause, lambda active: active.elect(partition, leader))

    def elect_uncleanly(self, partition: PartitionId, leader: int, _now: int = 0) -> bool:
        """Elect a replica that may lack acknowledged records, because no better one is alive."""
        cause = events.ElectUncleanly(partition, leader)
        return self.decide(self.controllers.newest, cause, lambda active: active.elect_uncleanly(partition, leader))

    def readd(self, partition: PartitionId, broker: int, _now: int = 0) -> bool:
        """Remove a follower from a partition, and add it again without data."""
        cause = events.Readd(partition, broker)
        is_running = not self.brokers[broker].has_stopped
        newest = self.controllers.newest
        return is_running and self.decide(newest, cause, lambda active: active.readd(partition, broker))

    def alter_partition(self, partition: PartitionId, leader: int, controller: int = CONTROLLER, _now: int = 0) -> bool:
        """Deliver a request to change the ISR to a controller. Without a response, the leader repeats it."""
        requester = self.partitions.get(partition)
        if requester is None:
            return False
        request = requester.pending_request(leader) or requester.first_copies.pop(leader, None)
        if request is None:
            return False
        if self.controllers.retry_ms is not None:
            self.effects.append(Timer(leader, self.controllers.retry_ms, events.SendAlterPartition(partition, leader)))
        requester.attempts[leader] += 1
        attempt = requester.attempts[leader]
        active = self.controllers.active(controller)
        response = Error.NOT_CONTROLLER if active is None else active.alter_partition(partition, request)

        def refuse(error: Error) -> None:
            # The leader hears only of its last attempt, and not what a deposed controller says of a replica.
            is_awaited = requester.pending_request(leader) == request and attempt == requester.attempts[leader]
            if is_awaited and (error is Error.INVALID_UPDATE_VERSION or self.controllers.is_up_to_date(controller)):
                requester.refuse(request, error, controller)

        if response is Error.NOT_CONTROLLER:
            self.find_controller(leader)
        elif isinstance(response, Error):
            self.controllers.respond(controller, partial(refuse, response))
        else:
            cause = events.AlterPartition(partition, leader, controller)
            self.controllers.append(controller, response, cause)
        return True

    # -- sessions

    def send_heartbeat(self, broker: int, _now: int = 0) -> bool:
        """Let a broker send a heartbeat to the controller."""
        if self.brokers[broker].has_stopped:
            return False
        address = self.controllers.addresses[broker]
        on_loss = None if self.controllers.retry_ms is None else events.FindController(broker)
        self.effects.append(Message(broker, address, events.Heartbeat(broker, address), on_loss))
        self.effects.append(Timer(broker, self.settings.broker_heartbeat_interval_ms, events.SendHeartbeat(broker)))
        return True

    def heartbeat(self, broker: int, controller: int, now: int = 0) -> bool:
        """Deliver a heartbeat to a controller. One that is not active tells the broker to look for another one."""
        active = self.controllers.active(controller)
        if active is None:
            self.effects.append(Message(controller, broker, events.FindController(broker)))
            return True
        self.observer.hear_broker(controller, active.epoch, broker, now)
        active.heartbeats = active.heartbeats or [now] * self.settings.brokers
        active.heartbeats[broker] = now
        is_fenced = broker in active.metadata.fenced and broker not in active.metadata.shutting_down
        if is_fenced and self.controllers.can_unfence(controller, broker):
            self.decide(controller, events.Unfence(broker), lambda _: active.unfence(broker))
        return True

    def find_controller(self, broker: int, _now: int = 0) -> bool:
        """Let a broker turn to the newest active controller. Returns False if it does so already."""
        addresses = self.controllers.addresses
        newest = self.controllers.newest
        is_new = addresses[broker] != newest
        addresses[broker] = newest
        return is_new

    def check_sessions(self, controller: int, epoch: int, now: int = 0) -> bool:
        """Let a controller fence the brokers whose heartbeats have not arrived for long.

        It does so as long as it is active. It begins without heartbeats, and gives every broker the time of a session.
        Afterwards it holds the unclean elections that are due.
        """
        active = self.controllers.active(controller)
        timeout = self.settings.broker_session_timeout_ms
        if active is None or active.epoch != epoch:
            return False
        self.effects.append(Timer(controller, timeout // 2, events.CheckSessions(controller, epoch)))
        self.observer.hear_broker(controller, epoch, None, now)  # no broker: the check begins
        active.heartbeats = active.heartbeats or [now] * self.settings.brokers
        # This is lazy, so that each decision sees the records of the one before it.
        fences: Iterable[tuple[int, Records | None]] = (
            (number, active.fence(number)) for number, last in enumerate(active.heartbeats) if now - last > timeout
        )
        if self.settings.switches.expired_sessions_forget_each_other:
            fences = list(fences)
        for number, records in fences:
            if records is not None:
                self.observer.expire_session(controller, epoch, number, now)
                self.controllers.append(controller, records, events.Fence(number))
        self.elect_unclean_leaders(controller, active)
        return True

    def elect_unclean_leaders(self, controller: int, active: Controller) -> None:
        """Let a controller elect uncleanly where that is allowed."""
        for partition, state in tuple(active.metadata.partitions.items()):
            if state.leader is None and state.topic.unclean_leader_election_enable:
                for replica in state.replicas:
                    if (records := active.elect_uncleanly(partition, replica)) is not None:
                        self.controllers.append(controller, records, events.ElectUncleanly(partition, replica))

    def fence(self, broker: int, _now: int = 0) -> bool:
        """End a broker's session, whatever the reason."""
        return self.decide(self.controllers.newest, events.Fence(broker), lambda active: active.fence(broker))

    def unfence(self, broker: int, _now: int = 0) -> bool:
        """Let a fenced broker send heartbeats again."""
        return self.decide(self.controllers.newest, events.Unfence(broker), lambda active: active.unfence(broker))

    def shut_down(self, broker: int, _now: int = 0) -> bool:
        """Let a broker ask for a controlled shutdown: the controller moves its leaderships away before it stops."""
        cause = events.ShutDown(broker)
        return self.decide(self.controllers.newest, cause, lambda active: active.fence(broker, is_shutting_down=True))

    def end_shutdown(self, broker: int, _now: int = 0) -> bool:
        """Stop and restart a broker cleanly, as soon as all others have read that it does not lead."""
        if broker not in self.metadata.shutting_down:
            return False
        others = (other for other in self.brokers if other.number not in self.metadata.fenced)
        is_replaced = all(replica.known.leader != broker for other in others for replica in other.replicas.values())
        # A second restart of a broker that waits for its registration would count as unclean.
        is_restarting = self.settings.restarts_before_fencing and self.brokers[broker].has_stopped
        if is_replaced and not is_restarting:
            return self.restart(broker)
        self.effects.append(Timer(broker, self.settings.broker_heartbeat_interval_ms, events.EndShutdown(broker)))
        return True

    def restart(self, broker: int, loss: int | None = None, _now: int = 0) -> bool:
        """Restart a broker, which must be fenced unless the settings say otherwise.

        One that has stopped by itself was not shut down cleanly.
        """
        if loss is None and self.brokers[broker].has_stopped:
            loss = SMALLEST_LOSS
        may_restart = broker in self.metadata.fenced or self.settings.restarts_before_fencing
        return may_restart and self.register(broker, self.brokers[broker].epoch, loss)

    def register(self, broker: int, broker_epoch: int, loss: int | None, _now: int = 0) -> bool:
        """Register a broker that has restarted. It does nothing but repeat this until it has a new broker epoch."""
        if self.brokers[broker].epoch != broker_epoch:
            return False
        self.brokers[broker].stop()
        cause = events.Register(broker, broker_epoch, loss)
        newest = self.controllers.newest
        retry_ms = self.controllers.retry_ms
        if self.settings.restarts_before_fencing:
            retry_ms = retry_ms or self.settings.broker_heartbeat_interval_ms
            for partition in self.context.partitions_of(broker):
                partition.request_registration(broker, is_unclean=loss is not None)
        if retry_ms is not None:
            self.effects.append(Timer(broker, retry_ms, cause))
        active = self.controllers.active(newest)
        if active is not None and active.metadata.broker_epochs[broker] == broker_epoch:
            self.decide(newest, cause, lambda _: active.register(broker, is_clean=loss is None))
        return True

    # -- disks

    def stop_failed_brokers(self) -> None:
        """Stop the brokers whose disks have failed, as Kafka does if no log directory is left.

        Their sessions end, and the others go on. After a while, somebody repairs the disks and restarts the brokers.
        """
        for number in self.context.failed_brokers:
            if not self.brokers[number].has_stopped:
                self.brokers[number].stop()
                self.effects.append(Timer(number, self.settings.repair_ms, events.Repair(number)))
        self.context.failed_brokers.clear()

    def repair(self, broker: int, _now: int = 0) -> bool:
        """Restart a broker whose disk had failed, as soon as the controller has fenced it."""
        if not self.brokers[broker].has_stopped:
            return False
        if not self.restart(broker, loss=SMALLEST_LOSS):
            self.effects.append(Timer(broker, self.settings.repair_ms, events.Repair(broker)))
        return True


def decisions_on(request: TopicsRequest, controller: Controller) -> Iterator[Records | Error]:
    """The decision on each topic of a request. The caller writes one before it asks for the next."""
    if isinstance(request, CreateTopicsRequest):
        return (
            controller.create_topic(topic, assignment or ())
            for topic, assignment in zip_longest(request.topics, request.assignments)
        )
    if isinstance(request, CreatePartitionsRequest):
        pairs = zip_longest(request.topics, request.assignments)
        return (controller.create_partitions(name, count, assignment or ()) for (name, count), assignment in pairs)
    if isinstance(request, AlterConfigsRequest):
        return map(controller.alter_configs, request.topics)
    if isinstance(request, AlterPartitionReassignmentsRequest):
        return (controller.reassign(partition, target) for partition, target in request.topics)
    return map(controller.delete_topic, request.topics)


def perform_at_partition(cluster: Cluster, event: PartitionEvent, now: int) -> bool:
    """Let a partition carry out an event, if it still exists."""
    partition = cluster.partitions.get(event.partition)
    return partition is not None and PARTITION_HANDLERS[type(event)](partition, event, now)


def perform_at_broker(cluster: Cluster, event: BrokerEvent, now: int) -> bool:
    """Let a broker carry out an event."""
    return BROKER_HANDLERS[type(event)](cluster.brokers[event.broker], event, now)


CLUSTER_HANDLERS: Final = Handlers[Cluster]()
CLUSTER_HANDLERS.update(dict.fromkeys(PARTITION_HANDLERS, perform_at_partition))
CLUSTER_HANDLERS.update(dict.fromkeys(BROKER_HANDLERS, perform_at_broker))
CLUSTER_HANDLERS.update(dict.fromkeys(QUORUM_HANDLERS, lambda cluster, e, now: cluster.controllers.perform(e, now)))
CLUSTER_HANDLERS.on(events.SendMetadata, lambda cluster, e, now: cluster.send_metadata(e.broker, now))
CLUSTER_HANDLERS.on(events.ReadMetadata, lambda cluster, e, now: cluster.read_metadata(e.broker, e.count, now))
CLUSTER_HANDLERS.on(
    events.AlterPartition, lambda cluster, e, now: cluster.alter_partition(e.partition, e.leader, e.controller, now)
)
CLUSTER_HANDLERS.on(
    events.Forward, lambda cluster, e, now: cluster.forward(e.broker, e.client, e.correlation_id, e.controller, now)
)
CLUSTER_HANDLERS.on(events.SendHeartbeat, lambda cluster, e, now: cluster.send_heartbeat(e.broker, now))
CLUSTER_HANDLERS.on(events.Heartbeat, lambda cluster, e, now: cluster.heartbeat(e.broker, e.controller, now))
CLUSTER_HANDLERS.on(events.FindController, lambda cluster, e, now: cluster.find_controller(e.broker, now))
CLUSTER_HANDLERS.on(events.CheckSessions, lambda cluster, e, now: cluster.check_sessions(e.controller, e.epoch, now))
CLUSTER_HANDLERS.on(events.WriteNoOp, lambda cluster, e, now: cluster.write_no_op(e.controller, e.epoch, now))
CLUSTER_HANDLERS.on(events.ElectFirstLeaders, lambda cluster, e, now: cluster.elect_first_leaders(e.controller, now))
CLUSTER_HANDLERS.on(events.Elect, lambda cluster, e, now: cluster.elect(e.partition, e.leader, now))
CLUSTER_HANDLERS.on(events.ElectUncleanly, lambda cluster, e, now: cluster.elect_uncleanly(e.partition, e.leader, now))
CLUSTER_HANDLERS.on(events.Readd, lambda cluster, e, now: cluster.readd(e.partition, e.broker, now))
CLUSTER_HANDLERS.on(events.Fence, lambda cluster, e, now: cluster.fence(e.broker, now))
CLUSTER_HANDLERS.on(events.Unfence, lambda cluster, e, now: cluster.unfence(e.broker, now))
CLUSTER_HANDLERS.on(events.ShutDown, lambda cluster, e, now: cluster.shut_down(e.broker, now))
CLUSTER_HANDLERS.on(events.EndShutdown, lambda cluster, e, now: cluster.end_shutdown(e.broker, now))
CLUSTER_HANDLERS.on(events.Restart, lambda cluster, e, now: cluster.restart(e.broker, e.loss, now))
CLUSTER_HANDLERS.on(events.Register, lambda cluster, e, now: cluster.register(e.broker, e.broker_epoch, e.loss, now))
CLUSTER_HANDLERS.on(events.Repair, lambda cluster, e, now: cluster.repair(e.broker, now))
