"""Reassignments and gaps as release 0.9 had them.

It did not know which brokers have a replica, so none is left without one. Its guards on gaps read other nodes' state.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import Bool, Maybe, action, contains
from logproof.specs.replication.replica_log import Log, first_offset_above_epoch
from logproof.specs.replication.whole_replication import gaps, reassignment, state
from logproof.specs.replication.whole_replication.follower import truncation_offset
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


def share_no_record(log: Log, other: Log, first: int) -> bool:
    """Whether two logs have no record in common from an offset on."""
    end = min(log.log_end_offset, other.log_end_offset)
    return all(log.entries[offset].id != other.entries[offset].id for offset in range(first, end))


@upholds_as(gaps.leader_answer_with_log_start)
@action(leader=REPLICA, follower=REPLICA, is_outside=Bool())
def leader_answer_with_log_start(s: State, leader: int, follower: int, is_outside: bool) -> bool:
    """A leader tells a follower to start over, if that follower has none of the records that the leader still has."""
    if not gaps.is_asked(s, leader, follower, state.REQUEST):
        return False
    if not is_outside and contains(state.view(s, leader).isr, follower):
        return False
    log = s.replicas[follower]
    start = s.replicas[leader].log_start_offset
    is_leftover = not state.are_elections_clean(s) and gaps.is_empty(log) and gaps.may_drop_records(s, follower, 0)
    has_reason = gaps.has_removed_epoch(s.fetches[follower], s.replicas[leader]) or is_leftover
    if not has_reason and not share_no_record(log, s.replicas[leader], start):
        return False  # REP-1: the follower would drop records that the leader has
    gaps.send_prefix(s, leader, follower, state.OUT_OF_RANGE, start)
    return True


@upholds_as(gaps.leader_guess_divergence)
@action(leader=REPLICA, follower=REPLICA)
def leader_guess_divergence(s: State, leader: int, follower: int) -> bool:
    """A leader says that the logs diverge, if the epoch of the fetch ends in its own gap or in the follower's."""
    fetch = s.fetches[follower]
    log = s.replicas[leader]
    if not gaps.is_asked(s, leader, follower, state.REQUEST):
        return False
    ends_in_own_gap = first_offset_above_epoch(log, fetch.epoch) <= log.intact_offset
    if not ends_in_own_gap and fetch.offset > s.replicas[follower].intact_offset:
        return False
    gaps.send_prefix(s, leader, follower, state.DIVERGING_IN_GAP, log.log_end_offset)
    return True


@upholds_as(gaps.follower_start_over)
@action(follower=REPLICA)
def follower_start_over(s: State, follower: int) -> bool:
    """A follower empties its log, and goes on at the leader's log start offset."""
    if not gaps.may_take(s, follower, state.OUT_OF_RANGE):
        return False
    gaps.start_over(s.replicas[follower], s.prefixes[follower], s.fetches[follower].end_offset)
    gaps.drop_response(s, follower)
    return True


@upholds_as(gaps.follower_truncate_in_gap)
@action(follower=REPLICA, end=OFFSET)
def follower_truncate_in_gap(s: State, follower: int, end: int) -> bool:
    """A follower truncates its log by a guess. It may cut too much only if nobody relies on it."""
    log = s.replicas[follower]
    fetch = s.fetches[follower]
    is_own_guess = fetch.stage == state.DIVERGING and gaps.is_guess(s, follower)
    if not is_own_guess and not gaps.may_take(s, follower, state.DIVERGING_IN_GAP):
        return False
    if end > log.log_end_offset or (end == log.log_end_offset and not gaps.is_empty(log)):
        return False
    if end < log.log_start_offset and state.are_elections_clean(s) and not gaps.TRUNCATION_BELOW_LOG_START:
        return False  # LOG-7.forward: the log would start earlier than before
    is_exact = end >= truncation_offset(fetch, log) if is_own_guess else share_no_record(log, s.prefixes[follower], end)
    if not is_exact and not gaps.may_drop_records(s, follower, end) and not gaps.ANY_TRUNCATION_IN_GAP:
        return False  # REP-1: the follower drops records that its leader has, and that may be acknowledged
    state.truncate(log, end)
    gaps.drop_response(s, follower)
    return True
