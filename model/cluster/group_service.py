"""How a broker serves groups: it has a coordinator for each partition of `__consumer_offsets` that it leads.

A coordinator begins when its broker reads that it is the leader. It ends when the broker reads of another leader or
epoch or that the partition is deleted, restarts, or loses its disk.

Each leader first writes a batch of its own, as the leader of the metadata log does. Once that is committed, nothing
that earlier leaders have written in vain can come back. Apache Kafka's group coordinator does not do that.

Source: org.apache.kafka.coordinator.group.GroupCoordinatorService (onElection, onResignation, partitionFor) and
CoordinatorRuntime.HighWatermarkListener of Apache Kafka; KIP-595 for the first batch.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache, partial
from typing import TYPE_CHECKING

from logproof.model.cluster.events import CheckGroups, LoadGroups, UpdateHighWatermark
from logproof.model.cluster.log import EncodedBatch
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.controller.metadata import Metadata
from logproof.model.events import NOBODY, Timer
from logproof.model.group.assignors.java_hash_order import string_hash
from logproof.model.group.coordinator.coordinator import Coordinator
from logproof.model.group.coordinator.log import GroupBatch, Records, decode_batch, encode_batch
from logproof.model.group.coordinator.records import Key, Kind, Record
from logproof.model.log.records.batch import Producer
from logproof.model.protocol import (
    ACKS_ALL,
    GROUP_RESPONSES,
    OFFSETS_TOPIC,
    CreateTopicsRequest,
    Error,
    FindCoordinatorRequest,
    FindCoordinatorResponse,
    GroupRequest,
    PartitionId,
    RequestId,
)

if TYPE_CHECKING:
    from logproof.model.cluster.broker import Broker


@cache
def index_of(group_id: str, partitions: int) -> int:
    """The index of the partition of `__consumer_offsets` that has a group."""
    unsigned = string_hash(group_id) & 0xFFFFFFFF
    return (min(unsigned, (1 << 32) - unsigned) & 0x7FFFFFFF) % partitions


def partition_of_group(metadata: Metadata, group_id: str) -> PartitionId | None:
    """The partition that has a group, unless `__consumer_offsets` is missing."""
    partitions = metadata.topics.get(OFFSETS_TOPIC)
    return None if partitions is None else partitions[index_of(group_id, len(partitions))]


@dataclass(slots=True)
class ReplicatedLog:
    """A replica as its coordinator sees it. See `GroupLog`."""

    partition: Partition
    replica: Replica

    @property
    def end_offset(self) -> int:
        """The offset of the next record."""
        return self.replica.log.end_offset

    @property
    def high_watermark(self) -> int:
        """The offset up to which the broker knows the log as committed."""
        return self.replica.high_watermark

    @property
    def is_writable(self) -> bool:
        """Whether the broker leads, and enough replicas are in sync."""
        return self.replica.leads and self.replica.accepts_acks_all()

    def read(self, offset: int, count: int) -> Sequence[GroupBatch]:
        """Up to so many batches from an offset on."""
        return [decode_batch(batch.data) for batch in self.replica.log.serve(offset, count)]

    def append(
        self, group_id: str, records: Records, now: int, producer: Producer | None = None, acks: int = ACKS_ALL
    ) -> int:
        """Append a batch. Returns its end offset."""
        self.partition.append(self.replica, EncodedBatch.of(encode_batch(group_id, records, now, producer)), acks)
        return self.end_offset


@dataclass(slots=True)
class Office:
    """What a broker has as the coordinator of one partition."""

    coordinator: Coordinator
    wake_ms: int = 0
    """When it looks at the time next, if that is already arranged."""
    is_behind: bool = False
    """Whether the coordinator has yet to hear that the high watermark has moved."""


class GroupService:
    """What a broker does for groups. The methods that take `now` last are those of the `CoordinatorEvent`s."""

    def __init__(self, broker: Broker) -> None:
        self.broker, self.settings = broker, broker.settings
        self.offices: dict[int, Office] = {}
        """By the indexes of their partitions."""
        self.former: dict[int, Coordinator] = {}
        """With `former_coordinator_stays`, the coordinators of the partitions that the broker has lost."""

    # -- requests

    def find_coordinator(self, request_id: RequestId, request: FindCoordinatorRequest, _now: int) -> None:
        """Tell who leads the partition of a group. If there is no `__consumer_offsets`, have it created."""
        broker = self.broker
        partition = partition_of_group(broker.metadata, request.key)
        leader = None if partition is None else broker.metadata.partitions[partition].leader
        if partition is None:
            broker.forward(RequestId(NOBODY, 0), CreateTopicsRequest((self.settings.offsets_topic,)))
        refusal = FindCoordinatorResponse(Error.COORDINATOR_NOT_AVAILABLE)
        broker.answer(request_id, refusal if leader is None else FindCoordinatorResponse(Error.NONE, leader))

    def coordinator_of(self, group_id: str) -> Coordinator | None:
        """The coordinator of a group, if this broker has it."""
        office = self.offices.get(index_of(group_id, self.settings.offsets_topic.partitions))
        return None if office is None else office.coordinator

    def handle(self, request_id: RequestId, request: GroupRequest, now: int) -> None:
        """Hand a request to the coordinator of its group."""
        index = index_of(request.group_id, self.settings.offsets_topic.partitions)
        if index in self.offices:
            self.offices[index].coordinator.handle(request_id, request, now)
            self.follow_up(index, now)
        else:
            self.broker.answer(request_id, GROUP_RESPONSES[type(request)](Error.NOT_COORDINATOR))

    def follow_up(self, index: int, now: int) -> None:
        """Send the answers of a coordinator, and wake it in time."""
        office, number = self.offices[index], self.broker.number
        coordinator = office.coordinator
        for request_id, response in coordinator.take_answers():
            self.broker.answer(request_id, response)
        deadline = coordinator.next_deadline()
        if coordinator.is_active and not now < office.wake_ms <= deadline:
            office.wake_ms = max(deadline, now + 1)
            self.broker.effects.append(Timer(number, office.wake_ms - now, CheckGroups(number, index)))

    # -- who coordinates

    def follow(self, replica: Replica, now: int, *, is_deleted: bool = False) -> None:
        """Have a coordinator for a replica that leads in a new epoch, and none for one that does not lead."""
        index, epoch = replica.state.index, replica.state.leader_epoch
        if index in self.offices:
            is_later = epoch > self.offices[index].coordinator.epoch
            if is_later or (is_deleted and not self.settings.switches.unload_needs_later_epoch):
                self.unload(index, replica)
        if replica.leads and index not in self.offices:
            self.load(index, replica, now)

    def unload(self, index: int, replica: Replica) -> None:
        """End a coordinator, and refuse all requests that wait for it."""
        coordinator, number = self.offices.pop(index).coordinator, self.broker.number
        replica.watchers.pop(self, None)
        for request_id, response in coordinator.refuse_unanswered():
            self.broker.answer(request_id, response)
        bugs = [group.settings.switches for group in coordinator.groups.values()]
        if any(switches.load_activates_any_coordinator for switches in bugs) and not coordinator.is_loaded:
            left_ms = (coordinator.end_offset - coordinator.position) // self.settings.load_batches + 1
            self.broker.effects.append(Timer(number, left_ms, LoadGroups(number, index, coordinator.epoch)))
        if any(switches.former_coordinator_stays for switches in bugs) and coordinator.is_active:
            self.former[index] = coordinator

    def load(self, index: int, replica: Replica, now: int) -> None:
        """Begin a coordinator."""
        broker, epoch, count = self.broker, replica.state.leader_epoch, self.settings.offsets_topic.partitions
        log = ReplicatedLog(broker.around.partitions[replica.partition], replica)
        log.append("", (Record(Key(Kind.LEADER_EPOCH), epoch),), now, acks=1)  # too few replicas don't stop it
        if index in self.former:
            coordinator = self.former.pop(index)
            coordinator.epoch, coordinator.end_offset = epoch, log.end_offset
        else:
            groups = [group for group in self.settings.all_groups if index_of(group.group_id, count) == index]
            coordinator = Coordinator(epoch, log, broker.metadata, groups, broker.around.observer.observe_group)
            coordinator.defaults = self.settings.group_defaults
            if self.settings.transactions is not None:
                coordinator.switches = self.settings.transactions.switches
            broker.effects.append(Timer(broker.number, 1, LoadGroups(broker.number, index, epoch)))
        self.offices[index] = Office(coordinator)
        replica.watchers[self] = partial(self.tell_high_watermark, index)

    def notice_deletion(self, now: int) -> None:
        """Let all coordinators delete the offsets of partitions that are gone."""
        for index, office in self.offices.items():
            office.coordinator.check_offsets_soon()
            self.follow_up(index, now)

    def tell_high_watermark(self, index: int) -> None:
        """Let a coordinator hear of its high watermark, unless it is about to."""
        office, number = self.offices.get(index), self.broker.number
        if office is not None and not office.is_behind:
            office.is_behind = True
            self.broker.effects.append(Timer(number, 0, UpdateHighWatermark(number, index)))

    # -- events

    def load_groups(self, index: int, epoch: int, now: int) -> bool:
        """Let a coordinator read more of its log."""
        if index not in self.offices or (coordinator := self.offices[index].coordinator).is_active:
            return False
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
        if index not in self.offices:
            return False
        self.offices[index].is_behind = False
        self.offices[index].coordinator.commit(now)
        self.follow_up(index, now)
        return True

    def check_groups(self, index: int, now: int) -> bool:
        """Let a coordinator do what is due. Only the timer that was started last counts."""
        office = self.offices.get(index)
        if office is None or not office.coordinator.is_active or now < office.wake_ms:
            return False
        office.wake_ms = 0
        office.coordinator.check_time(now)
        self.follow_up(index, now)
        return True
