"""The decisions of a controller about topics, partitions and brokers.

It places and moves replicas, manages the ISR and the eligible leader replicas, fences brokers and elects leaders. A
decision is a batch of records for the metadata log, and changes nothing by itself. `partition_change` builds the record
for each partition. `controller_switches` has the rules in which Apache Kafka differs.

Source: ReplicationControlManager, ConfigurationControlManager and ClusterControlManager of Apache Kafka; KIP-966,
KIP-841, KIP-455, KIP-858.
Left out: unregistering a broker. The caller of `fence` decides when a session ends.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from itertools import count
from typing import Final

from msgspec import Struct, structs

from logproof.model.client.partitioner import partition_of
from logproof.model.cluster.controller_switches import (
    NO_CONTROLLER_BUGS,
    ControllerFault,
    ControllerSwitches,
    StaleIndexes,
)
from logproof.model.cluster.messages import AlterPartitionRequest
from logproof.model.cluster.partition_change import Election, PartitionChangeBuilder
from logproof.model.cluster.replica_placement import InvalidReplicationFactor, StripedPlacer, UsableBroker
from logproof.model.cluster.switches import NO_BUGS, Switches
from logproof.model.declarations.interface import interface
from logproof.model.metadata import (
    Assignment,
    BrokerChange,
    ConfigChange,
    DiskFailure,
    ElrFeature,
    Metadata,
    PartitionChange,
    PartitionRecord,
    PartitionState,
    Record,
    Records,
    RemoveTopic,
)
from logproof.model.protocol import NO_EPOCH, Error, PartitionId, Replicas, Topic

__all__ = ["PARTITIONS_MAX", "TOPIC_NAME", "Controller", "candidates"]

TOPIC_NAME: Final = re.compile(r"(?!\.\.?$)[A-Za-z0-9._-]{1,249}")
PARTITIONS_MAX: Final = 10_000
"""How many partitions a topic may have."""


class ControllerState(Struct, frozen=True):
    """What judges see of a controller, besides its metadata."""

    epoch: int


@interface(
    parts="metadata switches",
    operations="create_topic delete_topic create_partitions alter_configs switch_elr elect elect_on_request fence "
    "unfence register fail_disk reassign alter_partition forget_indexes",
    for_tools="are_brokers",
)
@dataclass(slots=True)
class Controller:
    """A controller, with the metadata on which it decides. Decisions are None if there is nothing to decide."""

    metadata: Metadata
    switches: Switches = NO_BUGS
    seed: int = 0
    """Decides where replicas are placed."""
    epoch: int = 0
    """The epoch of the quorum in which it was last active."""
    heartbeats: list[int] = field(default_factory=list)
    """For each broker, the time of its last heartbeat in ms, by the controller's clock."""
    bugs: ControllerSwitches = NO_CONTROLLER_BUGS
    stale: StaleIndexes = field(default_factory=StaleIndexes)
    elects_uncleanly_at_once: bool = False
    """Whether an unclean election is part of the decision that leaves a partition without a leader, as in Apache Kafka.

    The reference cluster calls `elect_uncleanly` instead, so that a simulation can choose the time and the replica.
    """

    def state(self) -> ControllerState:
        return ControllerState(epoch=self.epoch)

    def forget_indexes(self) -> None:
        """Forget the stale indexes that bugs leave behind, as when a snapshot is loaded."""
        self.stale = StaleIndexes()

    def builder(self, partition: PartitionId) -> PartitionChangeBuilder:
        """A builder for the next record of a partition, in which nothing has changed yet."""
        metadata = self.metadata
        state = metadata.partitions[partition]
        min_isr = state.min_isr
        if self.bugs.min_isr_of_first_partition:
            min_isr = metadata.partitions[metadata.topics[state.topic.name][0]].min_isr
        may_lose_records = self.elects_uncleanly_at_once and state.topic.unclean_leader_election_enable
        return PartitionChangeBuilder(
            partition,
            state,
            inactive=metadata.fenced,
            failed_disks=metadata.failed_disks,
            min_isr=min_isr,
            has_elr=metadata.has_elr,
            switches=self.bugs,
            isr=state.isr,
            elr=state.elr,
            assignment=state.assignment,
            election=Election.UNCLEAN if may_lose_records else Election.ONLINE,
        )

    # -- topics

    def create_topic(self, topic: Topic, assignment: Sequence[Replicas] = ()) -> Records | Error:
        """Create a topic, and elect its first leaders."""
        if not TOPIC_NAME.fullmatch(topic.name):
            return Error.INVALID_TOPIC_EXCEPTION
        if topic.name in self.metadata.topics:
            return Error.TOPIC_ALREADY_EXISTS
        return self.add_partitions(topic, range(topic.partitions), topic.replication_factor, assignment)

    def alter_configs(self, wanted: Topic) -> Records | Error:
        """Give a topic another configuration. Where min.insync.replicas changes, the ELR may be void."""
        if wanted.name not in self.metadata.topics:
            return Error.UNKNOWN_TOPIC_OR_PARTITION
        old = self.metadata.topic(wanted.name)
        new = replace(
            wanted, partitions=old.partitions, replication_factor=old.replication_factor, replicas=old.replicas
        )
        if new.min_insync_replicas == old.min_insync_replicas:
            return (ConfigChange(new),)
        changes = (self.change_min_isr(partition, new) for partition in self.metadata.topics[new.name])
        return ConfigChange(new), *filter(None, changes)

    def change_min_isr(self, partition: PartitionId, topic: Topic) -> PartitionChange | None:
        """The record of a partition whose topic gets another min.insync.replicas.

        It takes the next partition epoch, so that a leader can't change the ISR before it has read the new value.
        """
        before = self.metadata.partitions[partition]
        state = structs.replace(before, topic=topic)
        clears_all = self.bugs.min_isr_change_clears_elr and self.metadata.has_elr
        record = PartitionChange(partition, isr=None, elr=None)
        if self.metadata.has_elr and state.elr and (clears_all or len(state.isr) >= state.min_isr):
            record = record._replace(elr=frozenset())
            if self.bugs.elr_index_is_stale:
                self.stale.elrs += [(broker, partition) for broker in state.elr]
        if clears_all and state.last_known_leader:
            record = record._replace(last_known_leader=())
        needs_epoch = state.min_isr != before.min_isr and not self.bugs.min_isr_change_keeps_partition_epoch
        has_changed = record.elr is not None or record.last_known_leader is not None
        return record._replace(assignment=state.assignment) if needs_epoch or has_changed else None

    def switch_elr(self, *, is_enabled: bool) -> Records:
        """Switch the ELR on or off. When it goes off, its members join an empty ISR, and otherwise drop out."""
        if is_enabled or not self.metadata.has_elr or self.bugs.elr_kept_when_disabled:
            return (ElrFeature(is_enabled),)
        changes = (
            PartitionChange(partition, isr=state.isr or state.elr.intersection(state.replicas), elr=frozenset())
            for partition, state in self.metadata.partitions.items()
            if state.elr
        )
        return *changes, ElrFeature(is_enabled)

    def create_partitions(self, name: str, partitions: int, assignment: Sequence[Replicas] = ()) -> Records | Error:
        """Let a topic grow to this many partitions. The new ones have as many replicas as its first one."""
        if name not in self.metadata.topics:
            return Error.UNKNOWN_TOPIC_OR_PARTITION
        existing = self.metadata.topics[name]
        first = self.metadata.partitions[existing[0]]
        return self.add_partitions(first.topic, range(len(existing), partitions), len(first.replicas), assignment)

    def delete_topic(self, name: str) -> Records | Error:
        if name not in self.metadata.topics:
            return Error.UNKNOWN_TOPIC_OR_PARTITION
        partitions = self.metadata.topics[name]
        for partition in partitions:
            state = self.metadata.partitions[partition]
            # Apache Kafka removes all entries of the topic, but only for the brokers that are in an ELR now.
            cleaned = {(broker, sibling) for broker in state.elr for sibling in partitions}
            self.stale.elrs = [entry for entry in self.stale.elrs if entry not in cleaned]
            if self.bugs.directory_index_is_stale and not state.isr:
                self.stale.directories += [(broker, partition) for broker in state.replicas]
        return (RemoveTopic(name, partitions),)

    def are_brokers(self, replicas: Replicas) -> bool:
        """Whether there are replicas, and all are on different brokers that exist."""
        brokers = range(len(self.metadata.broker_epochs))
        distinct_brokers = set(replicas).intersection(brokers)
        return 0 < len(replicas) == len(distinct_brokers)

    def add_partitions(
        self, topic: Topic, indexes: range, replication_factor: int, assignment: Sequence[Replicas]
    ) -> Records | Error:
        """Create the partitions with these indexes. The replicas that are not fenced are in sync, and the first leads.

        `assignment` has the replicas of each new partition, or is empty. Then they are those of the topic, or, if it
        names none, the controller places them.
        """
        metadata = self.metadata
        if not 0 < len(indexes) <= indexes.stop <= PARTITIONS_MAX:
            return Error.INVALID_PARTITIONS
        if assignment and [len(replicas) for replicas in assignment] != [replication_factor] * len(indexes):
            return Error.INVALID_REPLICA_ASSIGNMENT
        assignment = assignment or [topic.replicas] * len(indexes)
        if any(replicas and not self.can_host(replicas) for replicas in assignment):
            return Error.INVALID_REPLICA_ASSIGNMENT
        placer = self.new_placer()
        records = list[Record]()
        for partition, index in enumerate(indexes, metadata.next_partition):
            try:
                replicas = assignment[index - indexes.start] or tuple(placer.place(replication_factor))
            except InvalidReplicationFactor:
                return Error.INVALID_REPLICATION_FACTOR
            state = PartitionState(topic, index, replicas, frozenset(replicas) - metadata.fenced)
            election = change(partition, state, state.isr, first_of(state, state.isr))
            records += PartitionRecord(partition, state), election
        return tuple(records)

    def can_host(self, replicas: Replicas) -> bool:
        """Whether a new partition can have these replicas. One of them must be able to lead."""
        return self.are_brokers(replicas) and not set(replicas) <= self.metadata.fenced

    def new_placer(self) -> StripedPlacer:
        """A placer over all brokers. It draws hashes of the seed and a counter, so that a replay repeats them."""
        metadata = self.metadata
        draws = count()

        def draw_below(limit: int) -> int:
            return partition_of(b"%d %d %d" % (self.seed, metadata.next_partition, next(draws)), limit)

        numbers = range(len(metadata.broker_epochs))
        brokers = [UsableBroker(number, fenced=number in metadata.fenced) for number in numbers]
        return StripedPlacer.over(brokers, draw_below)

    # -- leaders

    def elect(self, partition: PartitionId, leader: int) -> Records | None:
        """Elect a given member of the ISR without a failure, if it can lead and does not yet."""
        state = self.metadata.partitions.get(partition)
        if state is None or state.leader == leader or leader not in state.isr - self.metadata.fenced:
            return None
        return (change(partition, state, state.isr, leader),)

    def elect_on_request(self, partition: PartitionId, election: Election) -> Records | None:
        """Hold the preferred or the unclean election that an operator asks for, if the partition needs it."""
        builder = self.builder(partition)
        state = builder.state
        is_needed = state.leader != state.replicas[0] if election is Election.PREFERRED else state.leader is None
        builder.election = election
        return (records_of([builder]) or None) if is_needed else None

    def elect_first_leaders(self) -> Records | None:
        """Elect the leaders of the partitions that the cluster has begun with."""
        elections = tuple(
            change(partition, state, state.isr, first_of(state, state.isr))
            for partition, state in self.metadata.partitions.items()
            if state.leader_epoch == NO_EPOCH
        )
        return elections or None

    def elect_uncleanly(self, partition: PartitionId, leader: int) -> Records | None:
        """Elect a replica that may lack acknowledged records, if there is neither a leader nor a better one."""
        state = self.metadata.partitions.get(partition)
        fenced = self.metadata.fenced
        if state is None or state.leader is not None or state.leader_epoch == NO_EPOCH:
            return None
        if leader in fenced or leader not in state.replicas or candidates(state, state.isr, fenced):
            return None
        isr = state.replicas if self.switches.unclean_election_fills_isr else (leader,)
        election = change(partition, state, frozenset(isr), leader)
        return (election._replace(elr=frozenset(), last_known_leader=() if state.last_known_leader else None),)

    # -- brokers

    def isr_without(self, state: PartitionState, broker: int) -> frozenset[int]:
        """The ISR after a broker has left it. It may be empty."""
        return state.isr if self.switches.last_replica_standing and state.isr == {broker} else state.isr - {broker}

    def remove_from_isr(self, partition: PartitionId, broker: int) -> PartitionChangeBuilder:
        """A builder for a partition in which a broker can neither be in sync nor lead."""
        builder = self.builder(partition)
        builder.isr = self.isr_without(builder.state, broker)
        builder.inactive |= {broker}
        return builder

    def partitions_in_sync(self, broker: int) -> list[PartitionId]:
        """The partitions whose ISR has a broker."""
        return [partition for partition, state in self.metadata.partitions.items() if broker in state.isr]

    def fence(self, broker: int, *, is_shutting_down: bool = False) -> Records | None:
        """End a broker's session. It leaves each ISR, and where it was the leader, another one is elected.

        A broker that shuts down stays fenced until it has restarted. No broker is fenced before the first elections.
        """
        hosted = self.metadata.partitions_at(broker)
        if broker in self.metadata.fenced or any(state.leader_epoch == NO_EPOCH for _, state in hosted):
            return None
        changes = records_of(self.remove_from_isr(partition, broker) for partition in self.partitions_in_sync(broker))
        return *changes, BrokerChange(broker, is_fenced=True, is_shutting_down=is_shutting_down)

    def unfence(self, broker: int) -> Records | None:
        """Accept a broker's heartbeats again. Where there is no leader and it can lead, it is elected."""
        metadata = self.metadata
        if broker not in metadata.fenced:
            return None
        builders = [
            self.builder(partition)
            for partition, state in metadata.partitions.items()
            if state.leader is None and state.leader_epoch != NO_EPOCH
        ]
        for builder in builders:
            builder.inactive = metadata.fenced - {broker}
        return *records_of(builders), BrokerChange(broker, is_fenced=False)

    def register(self, broker: int, *, is_clean: bool) -> Records | None:
        """Begin a new session of a fenced broker. After an unclean shutdown, it leaves each ISR and each ELR."""
        metadata = self.metadata
        if broker not in metadata.fenced:
            return None
        partitions = self.partitions_in_sync(broker)
        leaves_elrs = metadata.has_elr and not is_clean
        if leaves_elrs:
            partitions += [partition for partition, state in metadata.partitions.items() if broker in state.elr]
            partitions += self.stale_partitions(self.stale.elrs, broker)
        builders = [self.remove_from_isr(partition, broker) for partition in partitions]
        for builder in builders:
            builder.restarted_uncleanly = frozenset({broker} if leaves_elrs else ())
        return *records_of(builders), BrokerChange(broker, is_fenced=True, is_new_session=True)

    def fail_disk(self, broker: int) -> Records:
        """Take the replicas of a broker offline, because its heartbeat says that their log directory has failed."""
        partitions = [partition for partition, _ in self.metadata.partitions_at(broker)]
        partitions += self.stale_partitions(self.stale.directories, broker)
        return *records_of(self.remove_from_isr(partition, broker) for partition in partitions), DiskFailure(broker)

    def stale_partitions(self, index: list[tuple[int, int]], broker: int) -> list[PartitionId]:
        """The partitions that a bug has left in an index for a broker. Raises ControllerFault if one is deleted."""
        partitions = [partition for member, partition in index if member == broker]
        if any(map(self.metadata.is_deleted, partitions)):
            raise ControllerFault(f"an index has an entry of a deleted topic for broker {broker}")
        return partitions

    # -- replicas

    def reassign(self, partition: PartitionId, target: Replicas | None) -> Records | Error:
        """Begin to move a partition to other replicas, or (None) cancel its reassignment."""
        if partition not in self.metadata.partitions:
            return Error.UNKNOWN_TOPIC_OR_PARTITION
        if target is None:
            return self.cancel_reassignment(partition)
        if not self.are_brokers(target):
            return Error.INVALID_REPLICA_ASSIGNMENT
        builder = self.builder(partition)
        state = builder.state
        removing = frozenset(state.replicas).difference(target)
        adding = frozenset(target).difference(state.replicas)
        replicas = (*target, *sorted(removing))
        if self.bugs.reassignment_keeps_old_lists:
            builder.assignment = Assignment(replicas, adding or state.adding, removing or state.removing)
        else:
            builder.assignment = Assignment(replicas, adding or state.adding.intersection(target), removing)
        builder.election = Election.ONLINE
        return records_of([builder])

    def cancel_reassignment(self, partition: PartitionId) -> Records | Error:
        """Drop the replicas that are being added. If only those are in sync, that takes an unclean election."""
        builder = self.builder(partition)
        state = builder.state
        if not state.adding | state.removing:
            return Error.NO_REASSIGNMENT_IN_PROGRESS
        original = tuple(broker for broker in state.replicas if broker not in state.adding)
        builder.assignment = Assignment(original)
        builder.isr = state.isr - state.adding
        if not builder.isr:
            if not original or builder.election is not Election.UNCLEAN:
                return Error.INVALID_REPLICA_ASSIGNMENT
            builder.isr = frozenset(original[:1])
        return records_of([builder])

    def readd(self, partition: PartitionId, replica: int) -> Records | None:
        """Remove a follower from a partition and add it again without data, if enough others are in sync.

        The leader stays the same, but gets a new leader epoch. In Kafka, this takes two reassignments. A broker may
        read both of them at once, so they are a single record here.
        """
        state = self.metadata.partitions.get(partition)
        if state is None or state.leader in (None, replica) or replica not in state.replicas:
            return None
        isr = state.isr - {replica}
        return (change(partition, state, isr, state.leader),) if len(isr) >= state.min_isr else None

    def alter_partition(self, partition: PartitionId, request: AlterPartitionRequest) -> Records | Error:
        """Decide on a leader's request to change the ISR. The same record completes a reassignment if it can."""
        metadata = self.metadata
        switches = self.switches
        state = self.metadata.partitions.get(partition)
        if state is None:
            return Error.INVALID_UPDATE_VERSION if metadata.is_deleted(partition) else Error.NOT_CONTROLLER
        is_ahead = request.leader_epoch > state.leader_epoch or request.partition_epoch > state.partition_epoch
        if is_ahead and not switches.deposed_controller_refuses:
            return Error.NOT_CONTROLLER
        is_leader = (state.leader, state.leader_epoch) == (request.leader, request.leader_epoch)
        is_latest = request.partition_epoch == state.partition_epoch
        if not is_leader or not (is_latest or switches.alter_partition_without_partition_epoch):
            return Error.INVALID_UPDATE_VERSION
        has_fenced = bool(request.isr & metadata.fenced) and not switches.fenced_replica_rejoins_isr
        has_stale_broker_epoch = any(
            metadata.broker_epochs[replica] != request.new_member_epoch for replica in request.isr - state.isr
        )
        if has_fenced or (has_stale_broker_epoch and not switches.stale_broker_epoch_joins_isr):
            return Error.INELIGIBLE_REPLICA
        builder = self.builder(partition)
        builder.isr = request.isr
        return records_of([builder])


def records_of(builders: Iterable[PartitionChangeBuilder]) -> Records:
    """The records of the partitions that change."""
    return tuple(filter(None, map(PartitionChangeBuilder.build, builders)))


def change(partition: PartitionId, state: PartitionState, isr: frozenset[int], *leader: int | None) -> PartitionChange:
    """The record for another ISR, and for another leader or a new epoch of the same one if `leader` is given.

    `leader` takes one value at most. It has no default, since None is a value too: the partition gets no leader.

    A replica that leaves an ISR smaller than min.insync.replicas has all acknowledged records, since no more can be
    acknowledged. So it joins the ELR.
    """
    elr = frozenset[int]() if len(isr) >= state.min_isr else (state.elr | state.isr) - isr
    new_isr = None if isr == state.isr else isr
    new_elr = None if elr == state.elr else elr
    return PartitionChange(partition, new_isr, new_elr, bool(leader), *leader)  # type: ignore[arg-type]


def candidates(state: PartitionState, isr: frozenset[int], fenced: frozenset[int]) -> frozenset[int]:
    """The brokers that can be elected cleanly: the unfenced members of the ISR, or else those of the ELR."""
    return (isr - fenced) or (state.elr.intersection(state.replicas) - fenced)


def first_of(state: PartitionState, brokers: frozenset[int]) -> int | None:
    """Of some brokers, the one that comes first among the replicas of a partition, and so is preferred as leader."""
    return next((replica for replica in state.replicas if replica in brokers), None)
