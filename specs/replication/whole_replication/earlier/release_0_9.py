"""Reassignments as release 0.9 had them. It did not know which brokers have a replica, so none is left without one."""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import Maybe, action
from logproof.specs.replication.whole_replication import gaps, reassignment, state
from logproof.specs.replication.whole_replication.reassignment import BROKERS
from logproof.specs.replication.whole_replication.state import OFFSET, REPLICA, State


@upholds_as(reassignment.controller_reassign)
@action(removed=BROKERS, leader=Maybe(REPLICA))
def controller_reassign(s: State, removed: int, leader: int) -> bool:
    """The controller changes the replicas."""
    return reassignment.controller_reassign(s, removed, leader, 0)


@upholds_as(reassignment.controller_alter_partition_and_complete)
@action(requester=REPLICA, removed=BROKERS, leader=REPLICA)
def controller_alter_partition_and_complete(s: State, requester: int, removed: int, leader: int) -> bool:
    """The controller accepts a request for a larger ISR, and completes a reassignment in the same record."""
    return reassignment.controller_alter_partition_and_complete(s, requester, removed, leader, 0)


@upholds_as(reassignment.broker_restart_uncleanly_and_complete)
@action(replica=REPLICA, kept=OFFSET, removed=BROKERS, leader=REPLICA)
def broker_restart_uncleanly_and_complete(s: State, replica: int, kept: int, removed: int, leader: int) -> bool:
    """A member of the ELR restarts uncleanly, and the record that takes it out also completes a reassignment."""
    return reassignment.broker_restart_uncleanly_and_complete(s, replica, kept, removed, leader, 0)


@upholds_as(reassignment.broker_delete_replica)
@action(replica=REPLICA)
def broker_delete_replica(s: State, replica: int) -> bool:
    """A broker deletes a log on which nobody relies."""
    if s.fetches[replica].stage != state.NOTHING or not gaps.may_drop_records(s, replica, 0):
        return False
    state.truncate(s.replicas[replica], 0)
    return True
