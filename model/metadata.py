"""The records of the metadata log, and the state that they lead to. Every controller and every broker has its own.

Source: TopicRecord, PartitionRecord, PartitionChangeRecord, RemoveTopicRecord, RegisterBrokerRecord,
BrokerRegistrationChangeRecord, ConfigRecord, PartitionRegistration (merge) and MetadataImage of Apache Kafka.
Left out: features other than the ELR; access control; more than one log directory with replicas on a broker.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from msgspec import Struct, structs

from logproof.model.declarations.interface import interface
from logproof.model.protocol import NO_EPOCH, NO_LEADER, Leader, PartitionId, Replicas, Topic

__all__ = [
    "Assignment", "BrokerChange", "ConfigChange", "Metadata", "PartitionChange", "PartitionRecord", "PartitionState",
    "Record", "Records", "RemoveTopic",
]  # fmt: skip


class PartitionState(Struct, frozen=True):
    """A partition from one partition epoch on. At epoch 0, it has had no leader yet."""

    topic: Topic
    index: int
    replicas: Replicas
    isr: frozenset[int]
    elr: frozenset[int] = frozenset()
    """The eligible leader replicas (KIP-966)."""
    leader: int | None = None
    leader_epoch: int = NO_EPOCH
    partition_epoch: int = 0
    adding: frozenset[int] = frozenset()
    removing: frozenset[int] = frozenset()
    """While the partition is reassigned, `replicas` has both those that come and those that go."""
    last_known_leader: tuple[int | None, ...] = ()
    """The leader before the partition had none, or empty. Only the bug `last_known_leader_is_elected` sets it."""

    @property
    def assignment(self) -> Assignment:
        """The replicas, with those that come and go."""
        return Assignment(self.replicas, self.adding, self.removing)

    @property
    def min_isr(self) -> int:
        """The effective min.insync.replicas, which is never above the number of replicas. Added ones count."""
        return min(self.topic.min_insync_replicas, len(self.replicas))

    @property
    def current_leader(self) -> Leader:
        """The leader as clients see it."""
        return Leader(NO_LEADER if self.leader is None else self.leader, self.leader_epoch)


class PartitionRecord(NamedTuple):
    """There is a new partition. The first one of a topic creates the topic, and its id is that of the topic."""

    partition: PartitionId
    state: PartitionState


class Assignment(NamedTuple):
    """The replicas of a partition; see `PartitionState`."""

    replicas: Replicas
    adding: frozenset[int] = frozenset()
    removing: frozenset[int] = frozenset()


class PartitionChange(NamedTuple):
    """A partition has changed. What is None stays as it is. The epochs are counted when the record is replayed."""

    partition: PartitionId
    isr: frozenset[int] | None
    elr: frozenset[int] | None
    has_new_leader_epoch: bool = False
    leader: int | None = None
    """The leader of the new epoch, if there is one."""
    assignment: Assignment | None = None
    last_known_leader: tuple[int | None, ...] | None = None


class RemoveTopic(NamedTuple):
    """A topic is deleted."""

    name: str
    partitions: tuple[PartitionId, ...]


class ConfigChange(NamedTuple):
    """A topic has another configuration."""

    topic: Topic


class BrokerChange(NamedTuple):
    """A broker was fenced or unfenced, or begins a new session."""

    broker: int
    is_fenced: bool
    is_shutting_down: bool = False
    is_new_session: bool = False


class DiskFailure(NamedTuple):
    """The log directory with a broker's replicas is offline until the broker's next session. The broker runs on."""

    broker: int


class ElrFeature(NamedTuple):
    """The feature eligible.leader.replicas.version is switched on or off."""

    is_enabled: bool


Record = PartitionRecord | PartitionChange | RemoveTopic | ConfigChange | BrokerChange | DiskFailure | ElrFeature
Records = tuple[Record, ...]
"""A batch. Either all of its records are committed or none."""


class MetadataState(Struct, frozen=True):
    """What judges see of the metadata of a node."""

    topics: Mapping[str, tuple[PartitionId, ...]]
    partitions: Mapping[PartitionId, PartitionState]
    next_partition: PartitionId
    broker_epochs: tuple[int, ...]
    fenced: frozenset[int]
    shutting_down: frozenset[int]
    failed_disks: frozenset[int]
    has_elr: bool


@interface(
    queries="copy is_deleted topic partitions_at partitions_of fenced_brokers",
    operations="replay drop_disabled_elr",
    for_tools="broker_epochs fenced partitions topics",
)
@dataclass(slots=True)
class Metadata:
    """What is known after some records."""

    broker_epochs: list[int]
    topics: dict[str, tuple[PartitionId, ...]] = field(default_factory=dict)
    """The partitions of each topic, by index."""
    partitions: dict[PartitionId, PartitionState] = field(default_factory=dict)
    next_partition: PartitionId = 0
    fenced: frozenset[int] = frozenset()
    shutting_down: frozenset[int] = frozenset()
    """The fenced brokers that have asked for a controlled shutdown. Heartbeats don't unfence them."""
    failed_disks: frozenset[int] = frozenset()
    """The brokers whose replicas are offline."""
    has_elr: bool = True

    def state(self) -> MetadataState:
        return MetadataState(
            topics=self.topics.copy(),
            partitions=self.partitions.copy(),
            next_partition=self.next_partition,
            broker_epochs=tuple(self.broker_epochs),
            fenced=self.fenced,
            shutting_down=self.shutting_down,
            failed_disks=self.failed_disks,
            has_elr=self.has_elr,
        )

    def copy(self) -> Metadata:
        """A copy that can be changed on its own."""
        epochs = list(self.broker_epochs)
        return replace(self, broker_epochs=epochs, topics=dict(self.topics), partitions=dict(self.partitions))

    def is_deleted(self, partition: PartitionId) -> bool:
        """Whether a partition has existed, and is gone."""
        return partition < self.next_partition and partition not in self.partitions

    def topic(self, name: str) -> Topic:
        """An existing topic, with its current configuration."""
        return self.partitions[self.topics[name][0]].topic

    def partitions_at(self, broker: int) -> list[tuple[PartitionId, PartitionState]]:
        """The partitions of which a broker has a replica."""
        return [(partition, state) for partition, state in self.partitions.items() if broker in state.replicas]

    def partitions_of(self, topic: str) -> tuple[PartitionId, ...]:
        """The partitions of a topic, if it exists."""
        return self.topics.get(topic, ())

    def fenced_brokers(self) -> frozenset[int]:
        """As in `state()`, whose cost grows with the number of partitions."""
        return self.fenced

    def drop_disabled_elr(self) -> None:
        """A snapshot has no eligible leaders while they are switched off. Only bugs leave any behind."""
        if not self.has_elr:
            for partition, state in self.partitions.items():
                self.partitions[partition] = structs.replace(state, elr=frozenset(), last_known_leader=())

    def replay(self, records: Iterable[Record]) -> list[PartitionId]:
        """Apply records. Returns the partitions that they create, change or delete.

        Only a controller with a bug writes records that do not fit. They are skipped.
        """
        touched = list[PartitionId]()
        for record in records:
            if isinstance(record, BrokerChange):
                self.change_broker(record)
            elif isinstance(record, DiskFailure):
                self.failed_disks |= {record.broker}
            elif isinstance(record, ElrFeature):
                self.has_elr = record.is_enabled
            elif isinstance(record, ConfigChange):
                touched += self.change_config(record)
            elif isinstance(record, RemoveTopic):
                touched += self.remove_topic(record)
            elif isinstance(record, PartitionRecord):
                if record.partition == self.next_partition:
                    self.add_partition(record)
                    touched.append(record.partition)
            elif record.partition in self.partitions:
                self.partitions[record.partition] = changed_state(self.partitions[record.partition], record)
                touched.append(record.partition)
        return touched

    def add_partition(self, record: PartitionRecord) -> None:
        """Add a partition to its topic."""
        partition, state = record
        self.partitions[partition] = state
        self.next_partition = partition + 1
        self.topics[state.topic.name] = (*self.topics.get(state.topic.name, ()), partition)

    def remove_topic(self, record: RemoveTopic) -> tuple[PartitionId, ...]:
        """Remove a topic. Returns its partitions."""
        partitions = self.topics.pop(record.name, ())
        for partition in partitions:
            del self.partitions[partition]
        return partitions

    def change_config(self, record: ConfigChange) -> tuple[PartitionId, ...]:
        """Change the configuration of a topic. Returns its partitions, whose epochs stay as they are."""
        partitions = self.topics.get(record.topic.name, ())
        for partition in partitions:
            self.partitions[partition] = structs.replace(self.partitions[partition], topic=record.topic)
        return partitions

    def change_broker(self, record: BrokerChange) -> None:
        """Change what is known of a broker."""
        broker = {record.broker}
        self.fenced = self.fenced | broker if record.is_fenced else self.fenced - broker
        self.shutting_down = self.shutting_down | broker if record.is_shutting_down else self.shutting_down - broker
        if record.is_new_session:
            self.broker_epochs[record.broker] += 1
            self.failed_disks -= broker


def changed_state(state: PartitionState, record: PartitionChange) -> PartitionState:
    """The state of a partition after a change."""
    reassigned = state if record.assignment is None else structs.replace(state, **record.assignment._asdict())
    return structs.replace(
        reassigned,
        isr=state.isr if record.isr is None else record.isr,
        elr=state.elr if record.elr is None else record.elr,
        leader=record.leader if record.has_new_leader_epoch else state.leader,
        leader_epoch=state.leader_epoch + 1 if record.has_new_leader_epoch else state.leader_epoch,
        partition_epoch=state.partition_epoch + 1,
        last_known_leader=state.last_known_leader if record.last_known_leader is None else record.last_known_leader,
    )
