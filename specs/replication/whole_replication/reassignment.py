"""The actions of the main spec of replication that create a partition and change its replicas.

The spec does not know which brokers are assigned to the partition. One that is not is outside the ISR and the ELR.

Source: KIP-455; ReplicationControlManager and PartitionChangeBuilder of Apache Kafka.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import NONE, Bool, Maybe, SetOf, action, contains, count, insert
from logproof.specs.replication.whole_replication import controller, properties, state
from logproof.specs.replication.whole_replication.state import BROKER_EPOCH, OFFSET, REPLICA
from logproof.specs.replication.whole_replication.whole_state import State, may_drop_records, note_eligible_replicas

# ------------------------------------------------------------------------------------------------------ a new partition


@upholds("REP-1")
@action(fenced=SetOf(REPLICA))
def controller_create_partition(s: State, fenced: int) -> bool:
    """A partition is created in a running cluster. The replicas of fenced brokers are not in sync."""
    if s.controller.partition_epoch != 0:
        return False
    s.controller.fenced = fenced
    s.metadata[0].isr = s.metadata[0].isr & ~fenced
    note_eligible_replicas(s)
    return True


def may_have_restarted(s: State, replica: int, broker_epoch: int) -> bool:
    """Whether clean restarts can have brought a broker to a broker epoch, within the bounds."""
    restarts = broker_epoch - s.replicas[replica].broker_epoch
    earlier_restarts = sum(broker.broker_epoch for broker in s.replicas) - s.lossy_restarts
    return restarts >= 0 and earlier_restarts + restarts <= state.MAX_CLEAN_RESTARTS


@upholds("REP-1")
@action(replica=REPLICA, broker_epoch=BROKER_EPOCH)
def broker_create_replica(s: State, replica: int, broker_epoch: int) -> bool:
    """A broker that has restarted before gets a replica of a new partition."""
    if s.controller.partition_epoch != 0 or not may_have_restarted(s, replica, broker_epoch):
        return False
    s.replicas[replica].broker_epoch = broker_epoch
    return True


# -------------------------------------------------------------------------------------------------------- reassignments


@upholds("REP-1")
@action(replica=REPLICA, broker_epoch=BROKER_EPOCH, is_fenced=Bool())
def controller_add_replica(s: State, replica: int, broker_epoch: int, is_fenced: bool) -> bool:
    """A broker that has read nothing of the partition so far gets a replica, and reads all of the metadata log."""
    if 0 < s.replicas[replica].partition_epoch <= s.controller.partition_epoch:
        return False
    if properties.is_electable(s, replica) or not may_have_restarted(s, replica, broker_epoch):
        return False
    s.replicas[replica].broker_epoch = broker_epoch
    state.reset_broker(s, replica)
    if is_fenced:
        s.controller.fenced = insert(s.controller.fenced, replica)
    return True


@upholds_as(controller.controller_readd_replica)
@action(removed=SetOf(REPLICA), leader=Maybe(REPLICA))
def controller_reassign(s: State, removed: int, leader: int) -> bool:
    """The controller changes the replicas. A new one is not in sync.

    It removes replicas only if another one is in sync. That takes a new leader epoch, in which no leader counts what
    they have fetched before. The leader stays, unless it is removed. A removed replica is no eligible leader.
    """
    old = state.current(s)
    isr = old.isr & ~removed
    leader_epoch = old.leader_epoch if removed == 0 else old.leader_epoch + 1
    if removed != 0 and (leader == NONE or not contains(isr, leader)):
        return False
    if leader != old.leader and (removed == 0 or contains(isr, old.leader)):
        return False
    if not controller.can_change_partition(s, leader_epoch):
        return False
    controller.change_partition(s, leader, leader_epoch, isr)
    s.controller.elr = s.controller.elr & ~removed
    note_eligible_replicas(s)
    return True


def complete_reassignment(s: State, removed: int, leader: int, elr: int) -> bool:
    """Remove replicas in the record that the controller has just written, as `controller_reassign` does in a new one.

    `elr` has the replicas that are eligible leaders if the ISR is too small afterwards.
    """
    record = state.current(s)
    isr = record.isr & ~removed
    if removed == 0 or not contains(isr, leader) or (leader != record.leader and contains(isr, record.leader)):
        return False
    if record.leader_epoch >= state.MAX_LEADER_EPOCH:
        return False
    record.isr = isr
    record.leader = leader
    record.leader_epoch = record.leader_epoch + 1
    s.controller.elr = 0 if count(isr) >= state.MIN_INSYNC_REPLICAS else elr & ~isr & ~removed
    note_eligible_replicas(s)
    return True


@upholds_as(controller.controller_alter_partition)
@action(requester=REPLICA, removed=SetOf(REPLICA), leader=REPLICA)
def controller_alter_partition_and_complete(s: State, requester: int, removed: int, leader: int) -> bool:
    """The controller accepts a request for a larger ISR, and completes a reassignment in the same record."""
    elr = s.controller.elr
    if not controller.controller_alter_partition(s, requester) or s.requests[requester].stage != state.ACCEPTED:
        return False
    return complete_reassignment(s, removed, leader, elr)


@upholds_as(controller.broker_restart_uncleanly)
@action(replica=REPLICA, kept=OFFSET, removed=SetOf(REPLICA), leader=REPLICA)
def broker_restart_uncleanly_and_complete(s: State, replica: int, kept: int, removed: int, leader: int) -> bool:
    """A member of the ELR restarts uncleanly, and the record that takes it out also completes a reassignment.

    A reassignment is due but not complete if an election has put the last awaited replica into the ISR.
    """
    if not contains(s.controller.elr, replica) or not controller.broker_restart_uncleanly(s, replica, kept):
        return False
    return complete_reassignment(s, removed, leader, s.controller.elr)


@upholds("REP-1")
@action(replica=REPLICA)
def broker_delete_replica(s: State, replica: int) -> bool:
    """A broker that has read of its removal deletes its log.

    A removal takes the replica out of the ISR and the ELR, and begins a leader epoch in which it has not fetched.
    """
    if s.fetches[replica].stage != state.NOTHING or not may_drop_records(s, replica, 0):
        return False
    state.truncate(s.replicas[replica], 0)
    return True
