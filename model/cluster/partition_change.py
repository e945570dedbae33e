"""Builds the record for one change of a partition: it completes a reassignment, updates the ELR, and elects a leader.

Every record gets the next partition epoch. A change of leader, or the removal of a replica, also gets the next leader
epoch.

Source: PartitionChangeBuilder and PartitionReassignmentReplicas of Apache Kafka; KIP-966, KIP-455.
Left out: the recovery state of a leader.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum

from logproof.model.cluster.controller_switches import ControllerFault, ControllerSwitches
from logproof.model.metadata import Assignment, PartitionChange, PartitionState
from logproof.model.protocol import PartitionId

__all__ = ["Election"]


class Election(Enum):
    """Whom the controller elects."""

    ONLINE = "online"
    """The leader stays if it can. Otherwise the first replica that has all acknowledged records takes over."""
    PREFERRED = "preferred"
    """As ONLINE, but the first replica takes over if it can."""
    UNCLEAN = "unclean"
    """As ONLINE, but without a candidate any replica that is alive takes over."""


@dataclass(slots=True)
class PartitionChangeBuilder:
    """A partition, what the controller knows of the cluster, and what the partition is to become."""

    partition: PartitionId
    state: PartitionState
    inactive: frozenset[int]
    """The brokers that are fenced, or that this change takes out of the partition."""
    failed_disks: frozenset[int]
    """The brokers whose log directory is offline. They can't lead either."""
    min_isr: int
    has_elr: bool
    switches: ControllerSwitches
    isr: frozenset[int]
    elr: frozenset[int]
    assignment: Assignment
    election: Election = Election.ONLINE
    restarted_uncleanly: frozenset[int] = frozenset()
    """The brokers that may have lost records, and so must not be in the ELR."""

    def build(self) -> PartitionChange | None:
        """The record, or None if nothing changes."""
        state = self.state
        self.complete_reassignment()
        if self.has_elr:
            self.update_elr()
        leader = self.elect()
        if not self.has_elr:
            self.isr = self.isr or state.isr  # the last member stays, since nothing else remembers it
            self.elr = frozenset()
        self.drop_incomplete_replicas_from_elr()

        loses_replicas = not set(state.replicas).issubset(self.assignment.replicas)
        has_new_leader_epoch = leader != state.leader or loses_replicas
        record = PartitionChange(
            self.partition,
            isr=None if self.isr == state.isr else self.isr,
            elr=None if self.elr == state.elr else self.elr,
            has_new_leader_epoch=has_new_leader_epoch,
            leader=leader if has_new_leader_epoch else None,
            assignment=None if self.assignment == state.assignment else self.assignment,
            last_known_leader=self.last_known_leader_after(leader) if has_new_leader_epoch else None,
        )
        return None if record == PartitionChange(self.partition, isr=None, elr=None) else record

    def complete_reassignment(self) -> None:
        """Drop the replicas that the partition is moved away from, if it can do without them."""
        replicas, adding, removing = self.assignment
        if (adding or removing) and is_complete(self.assignment, self.isr):
            self.assignment = Assignment(tuple(broker for broker in replicas if broker not in removing))
            self.isr -= removing

    def update_elr(self) -> None:
        """Add the replicas that leave an ISR below min.insync.replicas to the ELR.

        They have all acknowledged records, since no more can be acknowledged. The ELR is void once the ISR is large
        enough again.
        """
        if len(self.isr) >= self.min_isr:
            self.elr = frozenset()
        else:
            self.elr = (self.elr | self.state.isr) - self.isr - self.restarted_uncleanly

    def drop_incomplete_replicas_from_elr(self) -> None:
        """Remove the members that are about to lack records."""
        if not self.switches.removed_replica_stays_in_elr:
            self.elr = self.elr.intersection(self.assignment.replicas)  # a replica that goes deletes its log
        # An ELR outlives a decrease of min.insync.replicas to 1 only while there is no leader to acknowledge records.
        acknowledges_alone = bool(self.isr) and self.state.topic.min_insync_replicas == 1
        if acknowledges_alone and not self.switches.min_isr_change_clears_elr:
            self.elr = frozenset()

    def elect(self) -> int | None:
        """Choose the leader. One from outside the ISR becomes its only member."""
        state = self.state
        replicas = self.assignment.replicas
        preferred = replicas[:1] if self.election is Election.PREFERRED else ()
        candidates = self.isr or self.elr
        leader = self.first_active(broker for broker in (*preferred, state.leader, *replicas) if broker in candidates)
        if leader is not None:
            if leader != state.leader and leader in self.elr:
                self.isr = frozenset({leader})
                self.elr -= self.isr
            return leader
        if self.has_elr and not candidates:
            leader = self.first_active(state.last_known_leader)
        if leader is None and self.election is Election.UNCLEAN:
            leader = self.first_active(replicas)
        if leader is not None:
            self.isr = frozenset({leader})
            self.elr = frozenset()
        return leader

    def first_active(self, brokers: Iterable[int | None]) -> int | None:
        """The first broker that can lead. Raises ControllerFault if an active one is no replica."""
        for broker in brokers:
            if broker is not None and broker not in self.inactive:
                if broker not in self.state.replicas:
                    raise ControllerFault(f"broker {broker} is a candidate for leader, but no replica")
                if broker not in self.failed_disks:
                    return broker
        return None

    def last_known_leader_after(self, leader: int | None) -> tuple[int | None, ...] | None:
        """The new value of `PartitionState.last_known_leader` in a new leader epoch, or None if it stays."""
        if not (self.has_elr and self.switches.last_known_leader_is_elected):
            return None
        if leader is not None:
            return ()
        return self.state.last_known_leader or (self.state.leader,)


def is_complete(moving: Assignment, isr: frozenset[int]) -> bool:
    """Whether a reassignment can end: the added replicas are in sync, and the ISR is not left empty.

    A partition that shrinks waits until all replicas that stay are in sync. As in Apache Kafka 4.4,
    min.insync.replicas does not count. So the ISR may be too small for writes afterwards.
    """
    staying_in_sync = isr - moving.removing
    if moving.removing and not staying_in_sync:
        return False
    shrinks = len(moving.adding) < len(moving.removing)
    awaited = moving.adding.union(set(moving.replicas) - moving.removing) if shrinks else moving.adding
    return awaited <= staying_in_sync
