"""Retention and DeleteRecords in a replicated partition: the log start offset only grows, up to the high watermark.

What is modelled: the three offsets of each replica. Any replica deletes old records by its own retention. The leader
deletes on request, and confirms that once all replicas in sync have followed. A follower learns the leader's start with
each fetch, and begins anew there if it has fallen behind it. Replicas leave the ISR, are elected, and restart.

Source: KIP-107; UnifiedLog (maybeIncrementLogStartOffset, deleteOldSegments, updateHighWatermark), Partition
(lowWatermarkIfLeader) and AbstractFetcherThread (fetchOffsetAndTruncate) of Apache Kafka.
Left out: the records themselves and leader epochs (see `specs.replication`), unclean elections, tiered storage.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    Array,
    Expect,
    Id,
    Int,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    insert,
    remove,
)

REPLICAS = bound("replicas", 3, low=2, high=4, doc="replicas of the partition")
LOG_SIZE = bound("log_size", 2, low=1, high=5, doc="offsets of the log")

REPLICA = Id("replica", REPLICAS)
OFFSET = Int(0, LOG_SIZE)

UNCOMMITTED_RECORDS_DELETED = ablation(
    "uncommitted_records_deleted",
    "Retention deletes a segment that reaches above the high watermark.",
    Expect("start_is_not_above_high_watermark", 2, {}),
)
HIGH_WATERMARK_BELOW_START = ablation(
    "high_watermark_below_start",
    "A follower adopts the lower high watermark of a new leader, although it has deleted records beyond it.",
    Expect("start_is_not_above_high_watermark", 7, {}),
)
START_NOT_STORED = ablation(
    "start_not_stored",
    "A new log start offset takes effect before it is in the checkpoint file, so a crash can undo it.",
    Expect("start_never_goes_back", 7, {}),
)
DELETION_CONFIRMED_BY_LEADER = ablation(
    "deletion_confirmed_by_leader",
    "DeleteRecords gets a response before the followers have deleted.",
    Expect("deleted_records_stay_deleted", 7, {}),
)


class Replica(Record):
    """The offsets of a replica. `stored_start` is the log start offset that it has after a crash."""

    log_start_offset = OFFSET
    high_watermark = OFFSET
    log_end_offset = OFFSET
    stored_start = OFFSET


class State(Record):
    """The partition. A client was told that the records below `confirmed` are deleted."""

    replicas = Array(Replica, REPLICA)
    leader = REPLICA
    isr = SetOf(REPLICA)
    confirmed = OFFSET


@action(leader=REPLICA)
def initial(s: State, leader: int) -> None:
    """All logs are empty and in sync."""
    s.leader = leader
    for r in range(REPLICAS):
        s.isr = insert(s.isr, r)


def raise_start(log: Replica, offset: int) -> None:
    """Delete the records below an offset."""
    log.log_start_offset = max(log.log_start_offset, offset)
    if not START_NOT_STORED:
        log.stored_start = log.log_start_offset


@action()
def append(s: State) -> bool:
    """The leader appends a record."""
    if s.replicas[s.leader].log_end_offset >= LOG_SIZE:
        return False
    s.replicas[s.leader].log_end_offset += 1
    return True


@action()
def advance_high_watermark(s: State) -> bool:
    """All replicas in sync have another record."""
    if any(
        contains(s.isr, r) and s.replicas[r].log_end_offset <= s.replicas[s.leader].high_watermark
        for r in range(REPLICAS)
    ):
        return False
    s.replicas[s.leader].high_watermark += 1
    return True


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower gets the next record, the high watermark and the start. With all records, it is in sync."""
    if follower == s.leader:
        return False
    log = s.replicas[follower]
    leader = s.replicas[s.leader]
    # The follower gets one more record if there is one, or begins anew at the leader's start if it is behind that.
    log.log_end_offset = max(leader.log_start_offset, min(log.log_end_offset + 1, leader.log_end_offset))
    log.high_watermark = min(leader.high_watermark, log.log_end_offset)
    if not HIGH_WATERMARK_BELOW_START:
        log.high_watermark = max(log.high_watermark, log.log_start_offset)
    raise_start(log, leader.log_start_offset)
    if log.log_end_offset == leader.log_end_offset:
        s.isr = insert(s.isr, follower)
    return True


@action(replica=REPLICA, offset=OFFSET)
def delete(s: State, replica: int, offset: int) -> bool:
    """Records are too old, or the leader is asked to delete them. Only committed ones go."""
    log = s.replicas[replica]
    if not log.log_start_offset < offset <= (log.log_end_offset if UNCOMMITTED_RECORDS_DELETED else log.high_watermark):
        return False
    raise_start(log, offset)
    return True


@action()
def confirm_deletion(s: State) -> bool:
    """The leader responds to DeleteRecords with the lowest start among the replicas in sync."""
    low_watermark = s.replicas[s.leader].log_start_offset
    for r in range(REPLICAS):
        if contains(s.isr, r) and not DELETION_CONFIRMED_BY_LEADER:
            low_watermark = min(low_watermark, s.replicas[r].log_start_offset)
    if low_watermark <= s.confirmed:
        return False
    s.confirmed = low_watermark
    return True


@action(follower=REPLICA)
def restart(s: State, follower: int) -> bool:
    """A follower crashes and leaves the ISR."""
    if follower == s.leader or not contains(s.isr, follower):
        return False
    s.isr = remove(s.isr, follower)
    s.replicas[follower].log_start_offset = s.replicas[follower].stored_start
    return True


@action(replica=REPLICA)
def elect_leader(s: State, replica: int) -> bool:
    """A replica in sync leads, and the others truncate what it does not have."""
    if replica == s.leader or not contains(s.isr, replica):
        return False
    s.leader = replica
    end = s.replicas[replica].log_end_offset
    for r in range(REPLICAS):
        s.replicas[r].log_end_offset = min(s.replicas[r].log_end_offset, end)
    return True


def start_is_not_above_high_watermark(s: State) -> bool:
    """LOG-7.bound: on every replica, the log start offset is at most the high watermark, and that at most the end.

    Harm: The log start offset of a replica has passed its high watermark.
    """
    return all(
        s.replicas[r].log_start_offset <= s.replicas[r].high_watermark <= s.replicas[r].log_end_offset
        for r in range(REPLICAS)
    )


def start_never_goes_back(before: State, after: State) -> bool:
    """LOG-7.forward: the log start offset of a replica never goes back.

    Harm: The log start offset of a replica has gone back, so deleted records reappear.
    """
    return all(before.replicas[r].log_start_offset <= after.replicas[r].log_start_offset for r in range(REPLICAS))


def deleted_records_stay_deleted(s: State) -> bool:
    """LOG-7.forward: no leader has a record whose deletion was confirmed.

    Harm: The deletion of records was confirmed, but a new leader serves them again.
    """
    return s.confirmed <= s.replicas[s.leader].log_start_offset


def follower_is_behind_the_start(s: State) -> bool:
    """A follower needs a record that the leader has deleted."""
    return any(s.replicas[r].log_end_offset < s.replicas[s.leader].log_start_offset for r in range(REPLICAS))


SPEC = Spec(
    name="retention",
    doc="Retention and DeleteRecords in a replicated partition: the log start offset (KIP-107).",
    state=State,
    initial=initial,
    actions=(append, advance_high_watermark, fetch, delete, confirm_deletion, restart, elect_leader),
    invariants=(start_is_not_above_high_watermark, deleted_records_stay_deleted),
    step_properties=(start_never_goes_back,),
    reachable=(follower_is_behind_the_start,),
    columns="replicas",
)
LISTING = Listing(larger=(Search("deep", {"replicas": 4, "log_size": 4}),))
