"""The actions of the main spec of replication for retention and compaction, and for fetches that meet their gaps.

The *gap* of a log is its part below `intact_offset`. There the replica may lack records, and does not know exactly
where leader epochs end. The spec's `entries` keep what is removed, or was never fetched. So the properties need no
exception: for them, a follower that starts over at its leader's log start offset has the leader's records up to there.

A response that touches a gap stands for a prefix of the leader's log, which the spec keeps in `prefixes`. A follower
compares only its leader epochs with that prefix, and never the records. The spec lets the follower compare where a real
leader compares offsets, because a record of the spec may be a batch of any size.

Source: AbstractFetcherThread (fetchOffsetAndTruncate), LeaderEpochFileCache and LogCleaner of Apache Kafka; KIP-107.
Left out: which records are due for removal (see `specs.log.retention` and `specs.log.compaction`).
"""

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import NONE, Bool, Expect, ablation, action, contains, needs, step_of
from logproof.specs.replication.replica_log import Log, copy_prefix, epoch_before, first_offset_above_epoch, last_epoch
from logproof.specs.replication.whole_replication import follower as followers
from logproof.specs.replication.whole_replication import leader as leaders
from logproof.specs.replication.whole_replication import properties, state
from logproof.specs.replication.whole_replication.roles import OTHER_CHOICE, UNCLEAN
from logproof.specs.replication.whole_replication.state import (
    GAPS,
    MAX_PARTITION_EPOCH,
    OFFSET,
    REPLICA,
    REPLICAS,
    State,
    are_elections_clean,
)

TWO_LEADERS = {"gaps": 1, "max_records": 2, "max_leader_epoch": 1, "max_lossy_restarts": 0, "max_reassignments": 0}
ONE_RECORD = TWO_LEADERS | {"max_records": 1, "max_fences": 0}
RETENTION_BEYOND_HIGH_WATERMARK = ablation(
    "retention_beyond_high_watermark",
    "Retention removes old records that are not committed yet.",
    Expect("logs_start_below_high_watermark", 4, {"gaps": 1}),
    Expect("only_acknowledged_records_are_removed", 4, {"gaps": 1}),
)
ANY_TRUNCATION_IN_GAP = ablation(
    "any_truncation_in_gap",
    "A follower that can't look up where the logs diverge also drops records that its leader has.",
    Expect("leader_completeness", 15, {"gaps": 1, "max_fences": 0, "max_reassignments": 0}),
)
TRUNCATION_BELOW_LOG_START = ablation(
    "truncation_below_log_start",
    "A follower that can't look up where the logs diverge truncates its log below its own log start offset.",
    Expect("log_starts_never_go_back", 17, ONE_RECORD),
)
REMOVED_EPOCH_ENDS_AT_LOG_START = ablation(
    "removed_epoch_ends_at_log_start",
    "Apache Kafka 4.4, LeaderEpochFileCache: a leader takes an epoch that it has removed to end at its log start, so "
    "it counts the fetch of a follower whose log diverges below that.",
    Expect("leader_completeness", 13, TWO_LEADERS | {"max_fences": 0, "max_partition_epoch": 3}),
    finding="deleted-divergence",
)

# --------------------------------------------------------------------------------------------------------- every broker


@upholds("LOG-7.bound")
@step_of("broker")
@needs(GAPS)
@action(replica=REPLICA, start=OFFSET)
def replica_advance_log_start(s: State, replica: int, start: int) -> bool:
    """Retention or DeleteRecords removes the first records of a log, or a follower adopts its leader's log start."""
    log = s.replicas[replica]
    if GAPS == 0 or not state.is_running(s, replica) or not log.log_start_offset < start <= log.log_end_offset:
        return False
    if start > log.high_watermark and not RETENTION_BEYOND_HIGH_WATERMARK:
        return False
    log.log_start_offset = start
    log.intact_offset = max(log.intact_offset, start)
    return True


@upholds("REP-4")
@step_of("broker")
@needs(GAPS)
@action(replica=REPLICA, end=OFFSET)
def replica_compact(s: State, replica: int, end: int) -> bool:
    """Compaction removes some records below an offset, which is at most the high watermark."""
    log = s.replicas[replica]
    if GAPS == 0 or not state.is_running(s, replica) or not log.intact_offset < end <= log.high_watermark:
        return False
    log.intact_offset = end
    return True


@upholds("LOG-7.forward")
@step_of("environment")  # what a crash does to the disk
@needs(GAPS, state.MAX_FENCES)
@action(replica=REPLICA, start=OFFSET)
def broker_recover_removed_records(s: State, replica: int, start: int) -> bool:
    """A crash has undone a removal, so a broker that restarts finds an earlier log start offset."""
    log = s.replicas[replica]
    if not contains(s.controller.fenced, replica) or start >= log.log_start_offset:
        return False
    log.log_start_offset = start
    return True


# ----------------------------------------------------------------------------------------------------------- the leader


def is_asked(s: State, leader: int, follower: int, stage: int) -> bool:
    """Whether a leader has a fetch of its own epoch at a stage, and logs may have gaps."""
    fetch = s.fetches[follower]
    return GAPS == 1 and fetch.stage == stage and leaders.leads_in(s, leader, fetch.leader_epoch)


def send_prefix(s: State, leader: int, follower: int, stage: int, end: int) -> None:
    """Respond to a fetch with what the leader has left of its log up to an offset."""
    s.fetches[follower].stage = stage
    s.fetches[follower].epoch = NONE
    s.fetches[follower].end_offset = end
    copy_prefix(s.replicas[leader], s.prefixes[follower], end)
    s.prefixes[follower].intact_offset = min(s.replicas[leader].intact_offset, end)
    s.prefixes[follower].allows_any_cut = False


def leads_or_will_lead(s: State, replica: int) -> bool:
    """Whether a broker is the leader in the record of the metadata log that it has read last, or in a later one."""
    return any(
        s.replicas[replica].partition_epoch <= change and s.metadata[change].leader == replica
        for change in range(MAX_PARTITION_EPOCH + 1)
    )


def may_drop_records(s: State, replica: int, end_offset: int) -> bool:
    """Whether nobody relies on the records that a replica has from an offset on.

    The replica can't be elected and has not been, and the leader of its epoch has counted no fetch beyond the offset.
    A fetch from before the replica's restart does not matter, since it can't bring the replica into the ISR.
    """
    if properties.is_electable(s, replica) or leads_or_will_lead(s, replica):
        return False
    return all(
        s.replicas[leader].followers[replica].log_end_offset <= end_offset
        for leader in range(REPLICAS)
        if state.view(s, leader).leader_epoch == state.view(s, replica).leader_epoch
        and s.replicas[leader].followers[replica].broker_epoch == s.replicas[replica].broker_epoch
    )


def has_removed_epoch(fetch: state.Fetch, log: state.Replica) -> bool:
    """Whether a leader has no record left of the last epoch of a fetch, nor of any earlier epoch."""
    return first_offset_above_epoch(log, fetch.epoch) <= log.log_start_offset


def is_empty(log: state.Replica) -> bool:
    return log.log_start_offset == log.log_end_offset


def committed_end(log: state.Replica) -> int:
    """Up to where a replica knows that its records are committed. A follower's high watermark may have fallen."""
    return max(log.high_watermark, log.intact_offset)


@upholds("REP-4", "REP-1")
@step_of("broker")
@needs(GAPS)
@action(leader=REPLICA, follower=REPLICA, is_outside=Bool())
def leader_answer_with_log_start(s: State, leader: int, follower: int, is_outside: bool) -> bool:
    """A leader does not count a fetch, and tells the follower to start over where the leader's log starts.

    It does so if the offset is outside its log (OFFSET_OUT_OF_RANGE), and may do so if it has no record left to compare
    with. The records of a diverging follower may be smaller than the leader's. So its offset may be outside the
    leader's log although it has more records than the leader has removed.
    """
    fetch = s.fetches[follower]
    log = s.replicas[leader]
    if not is_asked(s, leader, follower, state.REQUEST):
        return False
    if not is_outside and contains(state.view(s, leader).isr, follower):
        return False  # it has the committed records, and would forget what it knows of their producers
    if fetch.offset > log.log_start_offset and not leaders.diverges(fetch, log):
        return False  # REP-1: the follower would drop records that the leader has
    send_prefix(s, leader, follower, state.OUT_OF_RANGE, log.log_end_offset)
    fetch.end_offset = log.log_start_offset
    return True


@upholds("REP-4")
@step_of("broker")
@needs(GAPS)
@action(leader=REPLICA, follower=REPLICA, end=OFFSET)
def leader_answer_from_gap(s: State, leader: int, follower: int, end: int) -> bool:
    """A leader counts a fetch in its gap as any other, and sends what compaction has left up to `end`.

    To check a fetch at its log start offset, the leader must remember the epoch of the last record that it has removed.
    """
    fetch = s.fetches[follower]
    log = s.replicas[leader]
    is_request = is_asked(s, leader, follower, state.REQUEST)
    if not (is_request or is_asked(s, leader, follower, state.PARKED)) or fetch.offset > log.intact_offset:
        return False
    if not fetch.offset <= end <= min(log.log_end_offset, log.intact_offset + state.FETCH_SIZE):
        return False
    if is_request:
        if fetch.offset == log.log_start_offset and has_removed_epoch(fetch, log):
            if fetch.epoch != epoch_before(log, log.log_start_offset) and not REMOVED_EPOCH_ENDS_AT_LOG_START:
                return False  # the follower's last record is not the one that the leader has removed last
        elif leaders.diverges(fetch, log):
            return False
        leaders.count_fetch(fetch, log.followers[follower])
    send_prefix(s, leader, follower, state.RESPONSE_WITH_GAP, end)
    fetch.end_offset = log.high_watermark
    return True


@upholds("REP-4")
@step_of("broker")
@needs(GAPS)
@action(leader=REPLICA, follower=REPLICA)
def leader_guess_divergence(s: State, leader: int, follower: int) -> bool:
    """A leader says that the logs diverge, and can only guess where: the epoch of the fetch ends in a gap.

    It may be wrong. What matters is how far the follower truncates, which `follower_truncate_in_gap` limits. A guess
    that is too low does no harm if the follower lacks a committed record, since such a follower can't be elected.
    """
    fetch = s.fetches[follower]
    log = s.replicas[leader]
    if not is_asked(s, leader, follower, state.REQUEST):
        return False
    known = log.followers[follower]
    is_counted = known.log_end_offset != NONE and known.broker_epoch == fetch.broker_epoch
    lacks_committed_record = first_offset_above_epoch(log, fetch.epoch) < committed_end(log)
    send_prefix(s, leader, follower, state.DIVERGING_IN_GAP, log.log_end_offset)
    s.prefixes[follower].allows_any_cut = lacks_committed_record and not is_counted
    return True


# -------------------------------------------------------------------------------------------------------- the followers


def may_take(s: State, follower: int, stage: int) -> bool:
    """Whether a follower has a response of some kind that is not outdated, and logs may have gaps."""
    has_response = GAPS == 1 and s.fetches[follower].stage == stage
    return has_response and state.acts_as_follower(s, follower) and followers.is_answer_now(s, follower)


def drop_response(s: State, follower: int) -> None:
    state.drop_fetch(s.fetches[follower])
    copy_prefix(s.replicas[follower], s.prefixes[follower], 0)
    s.prefixes[follower].intact_offset = 0
    s.prefixes[follower].allows_any_cut = False


def differ_from(log: Log, other: Log, offset: int) -> bool:
    """Whether one of two logs has no record at an offset, or they have different leader epochs there.

    The proof shows that they then have no later record in common.
    """
    if offset >= min(log.log_end_offset, other.log_end_offset):
        return True
    return bool(log.entries[offset].epoch != other.entries[offset].epoch)


def has_leader_lost_records(s: State, follower: int) -> bool:
    """Whether a response shows that the leader lacks a record which the follower knows to be committed.

    The proof shows that this happens only after an unclean election.
    """
    fetch = s.fetches[follower]
    log = s.replicas[follower]
    if fetch.stage == state.DIVERGING:
        return followers.truncation_offset(fetch, log) < committed_end(log)
    return committed_end(log) > 0 and differ_from(log, s.prefixes[follower], committed_end(log) - 1)


def note_records_lost_by_election(s: State, follower: int) -> None:
    """An unclean election also loses what the elected broker drops before it has read of that election."""
    if state.has_unread_unclean_election(s, follower):
        for offset in range(state.LOG_SIZE):
            if offset >= s.replicas[follower].log_end_offset:
                s.acknowledged[offset] = NONE


def start_over(log: state.Replica, source: Log, start: int) -> None:
    """Empty a log, and let it go on at an offset of another log."""
    copy_prefix(source, log, start)
    log.log_start_offset = start
    log.intact_offset = start
    log.high_watermark = start


@upholds("REP-4", "REP-1", high_watermark="REP-2")
@step_of("broker")
@needs(GAPS)
@action(follower=REPLICA)
def follower_start_over(s: State, follower: int) -> bool:
    """A follower empties its log, and goes on at the leader's log start offset.

    It has none of the records that the leader still has, unless it sees that an unclean election has lost some.
    """
    if not may_take(s, follower, state.OUT_OF_RANGE):
        return False
    log = s.replicas[follower]
    start = s.fetches[follower].end_offset
    if not differ_from(log, s.prefixes[follower], start) and not has_leader_lost_records(s, follower):
        return False  # REP-1: the follower would drop records that the leader has
    start_over(log, s.prefixes[follower], start)
    note_records_lost_by_election(s, follower)
    drop_response(s, follower)
    return True


@upholds("REP-4", "LOG-3.agree", high_watermark="REP-2")
@step_of("broker")
@needs(GAPS)
@action(follower=REPLICA, intact_offset=OFFSET)
def follower_append_from_gap(s: State, follower: int, intact_offset: int) -> bool:
    """A follower appends what compaction has left, and so gets a gap where its leader has one."""
    if not may_take(s, follower, state.RESPONSE_WITH_GAP):
        return False
    log = s.replicas[follower]
    prefix = s.prefixes[follower]
    committed_end = min(s.fetches[follower].end_offset, prefix.log_end_offset)
    if intact_offset > max(log.intact_offset, prefix.intact_offset, committed_end):
        return False  # it lacks a record that may not be committed
    copy_prefix(prefix, log, prefix.log_end_offset)
    log.intact_offset = max(log.intact_offset, intact_offset)
    log.high_watermark = followers.adopted_high_watermark(s.fetches[follower], log)
    drop_response(s, follower)
    return True


@upholds_as(followers.follower_append_with_other_high_watermark)
@step_of("broker")
@needs(GAPS)
@OTHER_CHOICE
@action(follower=REPLICA, intact_offset=OFFSET, high_watermark=OFFSET)
def follower_append_from_gap_with_other_high_watermark(
    s: State, follower: int, intact_offset: int, high_watermark: int
) -> bool:
    """A follower appends what compaction has left, and takes another high watermark than the leader's."""
    log = s.replicas[follower]
    log_end_offset = s.prefixes[follower].log_end_offset
    if not followers.is_other_high_watermark(s.fetches[follower], log, log_end_offset, high_watermark):
        return False  # REP-2: the follower would expose a record that may not be committed
    if not follower_append_from_gap(s, follower, intact_offset):
        return False
    log.high_watermark = high_watermark
    return True


def is_guess(s: State, follower: int) -> bool:
    """Whether a follower has a response about diverging logs, and the epoch in question ends in either log's gap."""
    log = s.replicas[follower]
    fetch = s.fetches[follower]
    prefix = s.prefixes[follower]
    if may_take(s, follower, state.DIVERGING):
        return bool(min(first_offset_above_epoch(log, fetch.epoch), fetch.end_offset) <= log.intact_offset)
    ends_in_leaders_gap = first_offset_above_epoch(prefix, last_epoch(log)) <= prefix.intact_offset
    return may_take(s, follower, state.DIVERGING_IN_GAP) and (ends_in_leaders_gap or fetch.offset <= log.intact_offset)


def allows_cut_at(s: State, follower: int, end: int) -> bool:
    """Whether a response shows that the logs diverge at an offset or before it, or that the follower is not needed."""
    fetch = s.fetches[follower]
    log = s.replicas[follower]
    if fetch.stage == state.DIVERGING:
        return end >= followers.truncation_offset(fetch, log)
    return s.prefixes[follower].allows_any_cut or differ_from(log, s.prefixes[follower], end)


@upholds("REP-4", "REP-1", "LOG-7.forward", high_watermark="REP-2")
@step_of("broker")
@needs(GAPS)
@action(follower=REPLICA, end=OFFSET)
def follower_truncate_in_gap(s: State, follower: int, end: int) -> bool:
    """A follower truncates its log by a guess: its leader's, or its own if the epoch of the response ends in its gap.

    It may cut too little, since its next fetch is checked again. It may cut too much only if one of the two brokers has
    seen that the other lacks a committed record. An empty log has nothing to cut, so it only forgets its last epoch.
    """
    log = s.replicas[follower]
    if not is_guess(s, follower) or end > log.log_end_offset or (end == log.log_end_offset and not is_empty(log)):
        return False
    if not has_leader_lost_records(s, follower):
        if end < log.log_start_offset:
            if not TRUNCATION_BELOW_LOG_START:
                return False  # LOG-7.forward: the log would start earlier than before
        elif not allows_cut_at(s, follower, end) and not ANY_TRUNCATION_IN_GAP:
            return False  # REP-1: the follower drops records that its leader has, and that may be acknowledged
    state.truncate(log, end)
    note_records_lost_by_election(s, follower)
    drop_response(s, follower)
    return True


@upholds("REP-9")
@step_of("environment")  # it changes only records that no replica has any more
@needs(GAPS, state.MAX_FENCES, MAX_PARTITION_EPOCH - 2)
@UNCLEAN
@action(leader=REPLICA, follower=REPLICA, offset=OFFSET)
def follower_forget_lost_records(s: State, leader: int, follower: int, offset: int) -> bool:
    """A follower with an empty log has removed records that an unclean election has lost. Its fetch has no epoch.

    No broker can notice that. So before the leader counts the fetch, at `offset` of its own log, the leader's records
    take the place of the removed ones in the spec.
    """
    fetch = s.fetches[follower]
    log = s.replicas[follower]
    if are_elections_clean(s) or not is_asked(s, leader, follower, state.REQUEST):
        return False
    if contains(state.maximal_isr(s, leader), follower) or offset > s.replicas[leader].log_end_offset:
        return False
    if followers.is_answer_now(s, follower):
        if not is_empty(log) or not may_drop_records(s, follower, 0):
            return False
        start_over(log, s.replicas[leader], offset)
    elif fetch.leader_epoch == state.view(s, follower).leader_epoch and log.log_end_offset >= offset:
        return False  # an outdated fetch must stay outdated
    fetch.offset = offset
    fetch.epoch = epoch_before(s.replicas[leader], offset)
    return True
