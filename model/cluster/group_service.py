"""How a broker serves groups: it has a coordinator for each partition of `__consumer_offsets` that it leads.

A coordinator begins when its broker reads that it is the leader. It ends when the broker reads of another leader or
epoch or that the partition is deleted, restarts, or loses its disk.

Each leader first writes a batch of its own, as the leader of the metadata log does. Once that is committed, nothing
that earlier leaders have written in vain can come back. Apache Kafka's group coordinator does not do that.

Source: org.apache.kafka.coordinator.group.GroupCoordinatorService (onElection, onResignation, partitionFor) and
CoordinatorRuntime.HighWatermarkListener of Apache Kafka; KIP-595 for the first batch.
"""

from dataclasses import dataclass
from functools import partial

from logproof.model.cluster.broker_context import BrokerContext
from logproof.model.cluster.events import CheckGroups, LoadGroups, UpdateHighWatermark
from logproof.model.cluster.replica import Replica
from logproof.model.cluster.replicated_log import (
    index_of,
    locate_coordinator,
    log_of_groups,
    name_coordinator,
    partition_of_key,
)
from logproof.model.declarations.interface import interface
from logproof.model.events import Timer
from logproof.model.group.coordinator.coordinator import Coordinator
from logproof.model.group.coordinator.log import encode_batch
from logproof.model.group.coordinator.records import Key, Kind, Record
from logproof.model.group.coordinator.staged_offsets import StagingSwitches
from logproof.model.metadata import Metadata
from logproof.model.protocol import (
    GROUP_RESPONSES,
    OFFSETS_TOPIC,
    Error,
    FindCoordinatorRequest,
    GroupRequest,
    PartitionId,
    RequestId,
)


def partition_of_group(metadata: Metadata, group_id: str) -> PartitionId | None:
    """The partition that has a group, unless `__consumer_offsets` is missing."""
    return partition_of_key(metadata, OFFSETS_TOPIC, group_id)


@interface(for_tools="coordinator")
@dataclass(slots=True)
class CoordinatorContext:
    """What a broker has as the coordinator of one partition."""

    coordinator: Coordinator
    wake_ms: int = 0
    """When the coordinator next checks its timers. 0 if that is not scheduled."""
    is_behind: bool = False
    """Whether the coordinator has yet to hear that the high watermark has moved."""


@interface(queries="coordinator_of coordinators", for_tools="contexts")
class GroupService:
    """What a broker does for groups. The methods that take `now` last are those of the `CoordinatorEvent`s."""

    def __init__(self, broker: BrokerContext) -> None:
        self.broker = broker
        self.settings = broker.settings
        self.contexts: dict[int, CoordinatorContext] = {}
        """Keyed by the indexes of their partitions."""
        self.former_coordinators: dict[int, Coordinator] = {}
        """With `former_coordinator_stays`, the coordinators of the partitions that the broker has lost."""

    @property
    def coordinators(self) -> dict[int, Coordinator]:
        """By the index of their partition."""
        return {index: context.coordinator for index, context in self.contexts.items()}

    # -- requests

    def find_coordinator(self, request_id: RequestId, request: FindCoordinatorRequest, _now: int) -> None:
        """Report who leads the partition of a group. If there is no `__consumer_offsets`, have it created."""
        leader = locate_coordinator(self.broker, self.settings.offsets_topic, request.key)
        self.broker.respond(request_id, name_coordinator(leader))

    def coordinator_of(self, group_id: str) -> Coordinator | None:
        """The coordinator of a group, if this broker has it."""
        context = self.contexts.get(index_of(group_id, self.settings.offsets_topic.partitions))
        return None if context is None else context.coordinator

    def handle(self, request_id: RequestId, request: GroupRequest, now: int) -> None:
        """Hand a request to the coordinator of its group."""
        index = index_of(request.group_id, self.settings.offsets_topic.partitions)
        if index in self.contexts:
            self.contexts[index].coordinator.handle(request_id, request, now)
            self.follow_up(index, now)
        else:
            self.broker.respond(request_id, GROUP_RESPONSES[type(request)](Error.NOT_COORDINATOR))

    def follow_up(self, index: int, now: int) -> None:
        """Send the responses of a coordinator, and wake it in time."""
        context = self.contexts[index]
        number = self.broker.number
        coordinator = context.coordinator
        for request_id, response in coordinator.take_responses():
            self.broker.respond(request_id, response)
        deadline = coordinator.next_deadline()
        wakes_in_time = now < context.wake_ms <= deadline
        if coordinator.is_active and not wakes_in_time:
            context.wake_ms = max(deadline, now + 1)
            self.broker.effects.append(Timer(number, context.wake_ms - now, CheckGroups(number, index)))

    # -- who coordinates

    def follow(self, replica: Replica, now: int, *, is_deleted: bool = False) -> None:
        """Have a coordinator for a replica that leads in a new epoch, and none for one that does not lead."""
        index = replica.known.index
        epoch = replica.known.leader_epoch
        if index in self.contexts:
            is_later = epoch > self.contexts[index].coordinator.epoch
            if is_later or (is_deleted and not self.settings.switches.unload_needs_later_epoch):
                self.unload(index, replica)
        if replica.leads and index not in self.contexts:
            self.load(index, replica, now)

    def unload(self, index: int, replica: Replica) -> None:
        """End a coordinator, and refuse all requests that wait for it."""
        coordinator = self.contexts.pop(index).coordinator
        number = self.broker.number
        replica.watchers.pop(self, None)
        for request_id, response in coordinator.refuse_pending():
            self.broker.respond(request_id, response)
        bugs = [group.settings.switches for group in coordinator.groups.values()]
        if any(switches.load_activates_any_coordinator for switches in bugs) and not coordinator.is_loaded:
            # A load reads `load_batches` in each millisecond. The timer ends when this one would have been done.
            left_ms = (coordinator.end_offset - coordinator.position) // self.settings.load_batches + 1
            self.broker.effects.append(Timer(number, left_ms, LoadGroups(number, index, coordinator.epoch)))
        if any(switches.former_coordinator_stays for switches in bugs) and coordinator.is_active:
            self.former_coordinators[index] = coordinator

    def load(self, index: int, replica: Replica, now: int) -> None:
        """Begin a coordinator."""
        broker = self.broker
        epoch = replica.known.leader_epoch
        count = self.settings.offsets_topic.partitions
        log = log_of_groups(broker, replica)
        first_batch = encode_batch(group_id="", records=(Record(Key(Kind.LEADER_EPOCH), epoch),), now=now)
        log.append(first_batch, acks=1)  # too few replicas don't stop it
        if index in self.former_coordinators:
            coordinator = self.former_coordinators.pop(index)
            coordinator.epoch = epoch
            coordinator.end_offset = log.end_offset
        else:
            groups = [group for group in self.settings.all_groups if index_of(group.group_id, count) == index]
            coordinator = Coordinator(epoch, log, broker.metadata, groups, broker.observer.observe_group)
            coordinator.defaults = self.settings.group_defaults
            coordinator.names = broker.context.names if self.settings.scenario_switches.topic_id_ignored else None
            if self.settings.transactions is not None:
                bugs = self.settings.transactions.switches
                coordinator.switches = StagingSwitches(bugs.unstable_offset_fetched, bugs.generation_not_checked)
            broker.effects.append(Timer(broker.number, 1, LoadGroups(broker.number, index, epoch)))
        self.contexts[index] = CoordinatorContext(coordinator)
        replica.watchers[self] = partial(self.notice_high_watermark, index)

    def notice_deletion(self, now: int) -> None:
        """Let all coordinators delete the offsets of partitions that are gone."""
        for index, context in self.contexts.items():
            context.coordinator.check_offsets_soon()
            self.follow_up(index, now)

    def notice_high_watermark(self, index: int) -> None:
        """Let a coordinator hear of its high watermark, unless it is about to."""
        context = self.contexts.get(index)
        number = self.broker.number
        if context is not None and not context.is_behind:
            context.is_behind = True
            self.broker.effects.append(Timer(number, 0, UpdateHighWatermark(number, index)))

    # -- events

    def load_groups(self, index: int, epoch: int, now: int) -> bool:
        """Let a coordinator read more of its log."""
        if index not in self.contexts or self.contexts[index].coordinator.is_active:
            return False
        coordinator = self.contexts[index].coordinator
        if coordinator.epoch == epoch:
            coordinator.load(self.settings.load_batches, now)
            if not coordinator.is_loaded:
                self.broker.effects.append(Timer(self.broker.number, 1, LoadGroups(self.broker.number, index, epoch)))
        elif any(group.settings.switches.load_activates_any_coordinator for group in coordinator.groups.values()):
            coordinator.activate(now)
        else:
            return False
        self.follow_up(index, now)
        return True

    def update_high_watermark(self, index: int, now: int) -> bool:
        """Let a coordinator hear that more is committed."""
        if index not in self.contexts:
            return False
        self.contexts[index].is_behind = False
        self.contexts[index].coordinator.notice_high_watermark(now)
        self.follow_up(index, now)
        return True

    def check_groups(self, index: int, now: int) -> bool:
        """Let a coordinator do what is due. Only the timer that was started last counts."""
        context = self.contexts.get(index)
        if context is None or not context.coordinator.is_active or now < context.wake_ms:
            return False
        context.wake_ms = 0
        context.coordinator.check_time(now)
        self.follow_up(index, now)
        return True
