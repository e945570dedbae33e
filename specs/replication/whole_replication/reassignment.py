"""The actions of the main spec of replication that create a partition and change its replicas.

A record of the metadata log names the brokers that have lost their replica. Each deletes its log when it reads that,
which may be long after the controller has given it the replica again.

Source: KIP-455; ReplicationControlManager and PartitionChangeBuilder of Apache Kafka.
"""

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import (
    NONE,
    Bool,
    Expect,
    Maybe,
    SetOf,
    ablation,
    action,
    contains,
    count,
    insert,
    is_subset,
    needs,
    remove,
    step_of,
)
from logproof.specs.replication.whole_replication import broker, controller, properties, state
from logproof.specs.replication.whole_replication.roles import ESSENTIAL
from logproof.specs.replication.whole_replication.state import BROKER_EPOCH, OFFSET, REPLICA, REPLICAS, State

BROKERS = SetOf(REPLICA)
TWO_COPIES = {"min_insync_replicas": 2, "max_lossy_restarts": 0, "max_reassignments": 0}
REMOVED_REPLICA_STAYS_IN_ELR = ablation(
    "removed_replica_stays_in_elr",
    "Apache Kafka 4.4, PartitionChangeBuilder: a replica that a reassignment removes from a small ISR enters the ELR, "
    "although it deletes its log.",
    Expect("leader_completeness", 13, TWO_COPIES | {"max_fences": 0}),
    finding="removed-replica",
)

# ------------------------------------------------------------------------------------------------------ a new partition


@upholds("REP-1")
@action(unassigned=BROKERS)
def initial(s: State, unassigned: int) -> None:
    """A new partition. The brokers in `unassigned` are not in its ISR, since only a reassignment may add them."""
    state.initial(s)
    if state.REPLICA_CHANGES == 1:
        s.metadata[0].isr = s.metadata[0].isr & ~unassigned
    note_eligible_replicas(s)


def note_eligible_replicas(s: State) -> None:
    """Call this when an operator has changed the replicas."""
    if count(state.current(s).isr | s.controller.elr) < state.MIN_INSYNC_REPLICAS:
        s.has_had_too_few_replicas = True


@upholds("REP-1")
@step_of("environment")  # it places the partition in a cluster that has run before
@needs(state.REPLICA_CHANGES)
@action(fenced=BROKERS)
def controller_create_partition(s: State, fenced: int) -> bool:
    """A partition is created in a running cluster. The replicas of fenced brokers are not in sync."""
    if state.REPLICA_CHANGES == 0 or s.controller.partition_epoch != 0:
        return False
    if not all(state.is_running(s, r) for r in range(REPLICAS)):
        return False
    s.controller.fenced = fenced
    s.metadata[0].isr = s.metadata[0].isr & ~fenced
    note_eligible_replicas(s)
    return True


def may_have_restarted(s: State, replica: int, broker_epoch: int) -> bool:
    """Whether clean restarts can have brought a broker to a broker epoch, within the bounds."""
    restarts = broker_epoch - s.replicas[replica].broker_epoch
    earlier_restarts = sum(log.broker_epoch for log in s.replicas) - s.lossy_restarts
    return state.REPLICA_CHANGES == 1 and restarts >= 0 and earlier_restarts + restarts <= state.MAX_CLEAN_RESTARTS


@upholds("REP-1")
@step_of("environment")  # it places the partition in a cluster that has run before
@needs(state.REPLICA_CHANGES)
@action(replica=REPLICA, broker_epoch=BROKER_EPOCH)
def broker_create_replica(s: State, replica: int, broker_epoch: int) -> bool:
    """A broker that has restarted before gets a replica of a new partition."""
    if s.controller.partition_epoch != 0 or not may_have_restarted(s, replica, broker_epoch):
        return False
    s.replicas[replica].broker_epoch = broker_epoch
    return True


# -------------------------------------------------------------------------------------------------------- reassignments


@upholds("REP-1")
@step_of("environment")  # it places the partition in a cluster that has run before
@needs(state.REPLICA_CHANGES)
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


@upholds("REP-1", leader_epoch="REP-7", partition_epoch="REP-5")
@step_of("broker", "controller")
@needs(state.MAX_REASSIGNMENTS)
@ESSENTIAL
@action(replica=REPLICA)
def controller_readd_replica(s: State, replica: int) -> bool:
    """Two reassignments remove a follower and add it again. In between, the follower deletes its log.

    This happens only if the other members of the ISR are at least min.insync.replicas. Both changes are one record
    here, because a broker may read both at once. For such a leader the follower was never removed, and only the new
    leader epoch shows that something has changed. The replica itself knows immediately.
    """
    if (
        s.reassignments >= state.MAX_REASSIGNMENTS
        or state.current(s).leader == NONE
        or state.current(s).leader == replica
    ):
        return False
    leader_epoch = state.current(s).leader_epoch + 1
    isr = remove(state.current(s).isr, replica)
    if count(isr) < state.MIN_INSYNC_REPLICAS or not controller.can_change_partition(s, leader_epoch):
        return False
    controller.change_partition(s, state.current(s).leader, leader_epoch, isr)
    state.truncate(s.replicas[replica], 0)
    state.reset_broker(s, replica)
    s.reassignments = s.reassignments + 1
    return True


def can_unassign(s: State, removed: int, unassigned: int) -> bool:
    """Whether each broker that is to be without a replica is removed now, or has been removed before."""
    return state.REPLICA_CHANGES == 1 and is_subset(unassigned, state.current(s).unassigned | removed)


def assign_replicas(s: State, removed: int, unassigned: int) -> None:
    """Write the replicas into the newest record. A removed replica will delete its log, so it is no eligible leader."""
    state.current(s).unassigned = unassigned
    if not REMOVED_REPLICA_STAYS_IN_ELR:
        s.controller.elr = s.controller.elr & ~removed
    note_eligible_replicas(s)


@upholds_as(controller_readd_replica)
@step_of("controller")
@needs(state.REPLICA_CHANGES)
@action(removed=BROKERS, leader=Maybe(REPLICA), unassigned=BROKERS)
def controller_reassign(s: State, removed: int, leader: int, unassigned: int) -> bool:
    """The controller changes the replicas, so that the brokers in `unassigned` have none. A new one is not in sync.

    It removes replicas only if another one is in sync. That takes a new leader epoch, in which no leader counts what
    they have fetched before. The leader stays, unless it is removed.
    """
    old = state.current(s)
    isr = old.isr & ~removed
    leader_epoch = old.leader_epoch if removed == 0 else old.leader_epoch + 1
    if removed != 0 and (leader == NONE or not contains(isr, leader)):
        return False
    if leader != old.leader and (removed == 0 or contains(isr, old.leader)):
        return False
    if not can_unassign(s, removed, unassigned) or not controller.can_change_partition(s, leader_epoch):
        return False
    controller.change_partition(s, leader, leader_epoch, isr)
    assign_replicas(s, removed, unassigned)
    return True


def complete_reassignment(s: State, removed: int, leader: int, elr: int, unassigned: int) -> bool:
    """Remove replicas in the record that the controller has just written, as `controller_reassign` does in a new one.

    `elr` has the replicas that are eligible leaders if the ISR is too small afterwards.
    """
    record = state.current(s)
    isr = record.isr & ~removed
    if removed == 0 or not contains(isr, leader) or (leader != record.leader and contains(isr, record.leader)):
        return False
    if record.leader_epoch >= state.MAX_LEADER_EPOCH or not can_unassign(s, removed, unassigned):
        return False
    record.isr = isr
    record.leader = leader
    record.leader_epoch = record.leader_epoch + 1
    s.controller.elr = 0 if count(isr) >= state.MIN_INSYNC_REPLICAS else elr & ~isr
    assign_replicas(s, removed, unassigned)
    return True


@upholds_as(controller.controller_alter_partition)
@step_of("controller")
@needs(state.REPLICA_CHANGES, state.MAX_LEADER_EPOCH)
@action(requester=REPLICA, removed=BROKERS, leader=REPLICA, unassigned=BROKERS)
def controller_alter_partition_and_complete(
    s: State, requester: int, removed: int, leader: int, unassigned: int
) -> bool:
    """The controller accepts a request for a larger ISR, and completes a reassignment in the same record."""
    elr = s.controller.elr
    if not controller.controller_alter_partition(s, requester) or s.requests[requester].stage != state.ACCEPTED:
        return False
    return complete_reassignment(s, removed, leader, elr, unassigned)


@upholds_as(broker.broker_restart_uncleanly)
@step_of("broker", "controller")
@needs(state.REPLICA_CHANGES, state.MIN_INSYNC_REPLICAS - 1, state.MAX_LOSSY_RESTARTS, state.MAX_PARTITION_EPOCH - 2)
@action(replica=REPLICA, kept=OFFSET, removed=BROKERS, leader=REPLICA, unassigned=BROKERS)
def broker_restart_uncleanly_and_complete(  # noqa: PLR0913, PLR0917 - the parameters of an action
    s: State, replica: int, kept: int, removed: int, leader: int, unassigned: int
) -> bool:
    """A member of the ELR restarts uncleanly, and the record that takes it out also completes a reassignment.

    A reassignment is due but not complete if an election has put the last awaited replica into the ISR.
    """
    if not contains(s.controller.elr, replica) or not broker.broker_restart_uncleanly(s, replica, kept):
        return False
    return complete_reassignment(s, removed, leader, s.controller.elr, unassigned)


@upholds_as(controller.controller_register_broker)
@step_of("controller")
@needs(state.SLOW_RESTARTS, state.MAX_LOSSY_RESTARTS + state.MAX_CLEAN_RESTARTS, state.REPLICA_CHANGES)
@needs(
    state.MIN_INSYNC_REPLICAS - 1,
    state.MAX_LOSSY_RESTARTS,
    state.MAX_PARTITION_EPOCH - 2,
)
@action(replica=REPLICA, removed=BROKERS, leader=REPLICA, unassigned=BROKERS)
def controller_register_broker_and_complete(s: State, replica: int, removed: int, leader: int, unassigned: int) -> bool:
    """The controller's part of `broker_restart_uncleanly_and_complete`, for a broker that has restarted before."""
    if not contains(s.controller.elr, replica) or not s.registrations[replica].is_unclean:
        return False
    if not controller.controller_register_broker(s, replica):
        return False
    return complete_reassignment(s, removed, leader, s.controller.elr, unassigned)


@upholds("REP-1")
@step_of("broker")
@needs(state.REPLICA_CHANGES)
@action(replica=REPLICA)
def broker_delete_replica(s: State, replica: int) -> bool:
    """A broker that has read of its removal deletes its log.

    A removal takes the replica out of the ISR and the ELR, and begins a leader epoch in which it has not fetched. So it
    can't be back in the ISR before it has read a later record.
    """
    if not state.is_running(s, replica) or not contains(state.view(s, replica).unassigned, replica):
        return False
    state.truncate(s.replicas[replica], 0)
    return True
