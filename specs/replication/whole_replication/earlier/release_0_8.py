"""The first state and the changes of replicas, as release 0.8 had them."""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import NONE, Bool, action, contains, insert
from logproof.specs.replication.whole_replication import reassignment, state
from logproof.specs.replication.whole_replication.earlier import release_0_9
from logproof.specs.replication.whole_replication.state import BROKER_EPOCH, REPLICA, State


@upholds_as(reassignment.initial)
@action()
def initial(s: State) -> None:
    """A new partition, with all brokers in its ISR."""
    reassignment.initial(s, 0)


@upholds_as(reassignment.broker_create_replica)
@action(replica=REPLICA, broker_epoch=BROKER_EPOCH)
def broker_create_replica(s: State, replica: int, broker_epoch: int) -> bool:
    """A broker that has restarted before gets a replica of a new partition."""
    if s.controller.partition_epoch != 0 or s.lossy_restarts != 0:
        return False
    s.replicas[replica].broker_epoch = broker_epoch
    return sum(broker.broker_epoch for broker in s.replicas) <= state.MAX_CLEAN_RESTARTS


@upholds_as(reassignment.controller_add_replica)
@action(replica=REPLICA, broker_epoch=BROKER_EPOCH, is_fenced=Bool())
def controller_add_replica(s: State, replica: int, broker_epoch: int, is_fenced: bool) -> bool:
    """A broker gets its first replica. Until then, a saved run gives it a partition epoch in the future."""
    if s.replicas[replica].partition_epoch <= s.controller.partition_epoch:
        return False
    s.replicas[replica].partition_epoch = s.controller.partition_epoch
    s.replicas[replica].broker_epoch = broker_epoch
    if is_fenced:
        s.controller.fenced = insert(s.controller.fenced, replica)
    return True


@upholds_as(reassignment.broker_delete_replica)
@action(replica=REPLICA)
def broker_delete_replica(s: State, replica: int) -> bool:
    """A broker that has read of its removal deletes its log. No record that it has yet to read has it in the ISR."""
    unread = range(s.replicas[replica].partition_epoch, state.MAX_PARTITION_EPOCH + 1)
    is_in_sync = any(contains(s.metadata[epoch].isr, replica) for epoch in unread)
    is_counted = any(
        s.replicas[leader].followers[replica].log_end_offset != NONE
        for leader in range(state.REPLICAS)
        if state.view(s, leader).leader_epoch == state.view(s, replica).leader_epoch
    )
    return not is_in_sync and not is_counted and release_0_9.broker_delete_replica(s, replica)
