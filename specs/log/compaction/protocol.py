"""Compaction of one replicated partition: keys, tombstones, a cleaner on each replica, and a reader.

Each replica has a log, and its own cleaner removes records from it, batch by batch. A replica may go offline and
return, possibly without its disk, and then fetches across the gaps that compaction has left. Elections are clean, and
followers truncate. A reader scans one replica from the start. Tombstones have a delete horizon (KIP-534), compared with
a clock that only counts the ticks that are left.

A cleaning covers the log up to some end, which may be any offset up to the high watermark, since a segment may be
rolled anywhere. It finds the last offset of each key between the checkpoint and that end, and removes every record
below the end whose key has a later one there. The first cleaning that meets a tombstone sets its horizon. The tombstone
is removed when the horizon has passed and every replica has cleaned beyond it.

The shortest way to go wrong without the condition on all replicas: key k has a value at offset 0 on both replicas, and
one replica goes offline. k is deleted at offset 1. The other replica cleans twice, which removes both records. The
first replica returns, fetches from offset 1, finds an empty batch there and is in sync: its old value of k is back.

Source: org.apache.kafka.storage.internals.log.Cleaner and LogCleanerManager of Apache Kafka; KIP-534; the Apache Kafka
documentation, "Log Compaction"; Redpanda, "A compaction bug in Kafka and its fix" (2026) for the condition on all
replicas, which Apache Kafka lacks.
Left out: transactions (see `specs.log.compaction_transactions`), dirty ratio and lag (a cleaning may happen at any
time), zombies (a replica that does not know the leader's epoch yet neither cleans nor serves), the order of messages
between replicas (a follower reads its leader's log atomically; see `specs.replication.whole_replication`).
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import NONE, Bool, Eventually, Fairness, Spec, action, contains, insert, remove
from logproof.specs.log.compaction import ablations, properties, state
from logproof.specs.log.compaction.state import KEY, KEYS, LOG_SIZE, OFFSET, REPLICA, REPLICAS, Replica, State

# -------------------------------------------------------------------------------------------------------- replication


@action(key=KEY, tombstone=Bool())
def append(s: State, key: int, tombstone: bool) -> bool:
    """The leader appends a record: a value for a key, or a tombstone that deletes the key."""
    if s.leader == NONE or s.replicas[s.leader].log_end_offset >= LOG_SIZE:
        return False
    log = s.replicas[s.leader]
    entry = log.entries[log.log_end_offset]
    entry.epoch = s.leader_epoch
    entry.batch = True
    entry.key = key
    entry.tombstone = tombstone
    if ablations.HORIZON_FROM_APPEND and tombstone:
        entry.horizon = state.RETENTION
    log.log_end_offset = log.log_end_offset + 1
    commit(s)
    return True


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower fetches the leader's next batch, which may come after a gap."""
    if s.leader in (NONE, follower) or not state.is_current(s, follower):
        return False
    log = s.replicas[follower]
    leader = s.replicas[s.leader]
    offset = state.next_batch(leader, log.log_end_offset, leader.log_end_offset)
    if offset == NONE:
        return False
    for o in range(LOG_SIZE):
        if log.log_end_offset <= o <= offset:
            log.entries[o].epoch = leader.entries[o].epoch
    log.entries[offset] = leader.entries[offset]
    if not (ablations.INHERITED_HORIZON or ablations.HORIZON_FROM_APPEND):
        log.entries[offset].horizon = NONE
    log.log_end_offset = offset + 1
    commit(s)
    return True


def commit(s: State) -> None:
    """Commit all offsets that every member of the ISR has in the leader's epoch."""
    if s.leader == NONE:
        return
    end = s.replicas[s.leader].log_end_offset
    for r in range(REPLICAS):
        if contains(s.isr, r):
            end = min(end, s.replicas[r].log_end_offset if state.is_current(s, r) else s.high_watermark)
    for o in range(LOG_SIZE):
        if s.high_watermark <= o < end:
            s.committed[o].key = s.replicas[s.leader].entries[o].key
            s.committed[o].tombstone = s.replicas[s.leader].entries[o].tombstone
    s.high_watermark = max(s.high_watermark, end)


@action(replica=REPLICA)
def go_offline(s: State, replica: int) -> bool:
    """A broker stops and leaves the ISR. It must not be the last member, and a leader needs another epoch to follow."""
    if s.failures >= state.MAX_FAILURES or not s.replicas[replica].online or remove(s.isr, replica) == 0:
        return False
    if s.leader == replica and s.leader_epoch == state.MAX_LEADER_EPOCH:
        return False
    s.failures = s.failures + 1
    s.replicas[replica].online = False
    s.isr = remove(s.isr, replica)
    if s.leader == replica:
        s.leader = NONE
    if s.reader.replica == replica:
        end_scan(s)
    commit(s)
    return True


@action(replica=REPLICA, disk_lost=Bool())
def come_back(s: State, replica: int, disk_lost: bool) -> bool:
    """A replica comes back online, with its log or with an empty disk."""
    if s.replicas[replica].online:
        return False
    s.replicas[replica].online = True
    if disk_lost:
        truncate_with_checkpoint(s.replicas[replica], 0)
    return True


def truncate_with_checkpoint(log: Replica, end_offset: int) -> None:
    """Truncate a log, and lower its cleaner's checkpoint to the new end."""
    state.truncate(log, end_offset)
    if not ablations.CHECKPOINT_OUTLIVES_THE_LOG:
        log.cleaned_to = min(log.cleaned_to, end_offset)


@action(replica=REPLICA)
def reload(s: State, replica: int) -> bool:
    """A replica restarts, and sets its log end after the last batch that is left."""
    if not s.replicas[replica].online:
        return False
    end = 0
    for o in range(LOG_SIZE):
        if s.replicas[replica].entries[o].batch:
            end = o + 1
    truncate_with_checkpoint(s.replicas[replica], end)
    return True


@action(leader=REPLICA)
def elect(s: State, leader: int) -> bool:
    """Another member of the ISR becomes the leader in the next epoch."""
    if s.leader_epoch >= state.MAX_LEADER_EPOCH or s.leader == leader or not contains(s.isr, leader):
        return False
    s.leader_epoch = s.leader_epoch + 1
    s.leader = leader
    s.replicas[leader].epoch = s.leader_epoch
    commit(s)
    return True


@action(replica=REPLICA)
def follow(s: State, replica: int) -> bool:
    """A replica learns of the leader's epoch, and truncates its log where its epochs differ from the leader's."""
    log = s.replicas[replica]
    if s.leader == NONE or not log.online or log.epoch == s.leader_epoch:
        return False
    leader = s.replicas[s.leader]
    end = min(log.log_end_offset, leader.log_end_offset)
    for o in range(LOG_SIZE):
        if o < end and log.entries[o].epoch != leader.entries[o].epoch:
            end = o
    truncate_with_checkpoint(log, end)
    log.epoch = s.leader_epoch
    commit(s)
    return True


@action(replica=REPLICA)
def join_isr(s: State, replica: int) -> bool:
    """A follower that has reached the high watermark joins the ISR."""
    if s.leader == NONE or contains(s.isr, replica) or not state.is_current(s, replica):
        return False
    if s.replicas[replica].log_end_offset < s.high_watermark:
        return False
    s.isr = insert(s.isr, replica)
    return True


# ------------------------------------------------------------------------------------------------------- the cleaners


def is_superseded(log: Replica, offset: int, end_offset: int) -> bool:
    """Whether a later record with the same key lies between the checkpoint and the end of the cleaning."""
    return any(
        log.entries[o].key == log.entries[offset].key
        for o in range(LOG_SIZE)
        if offset < o < end_offset and log.cleaned_to <= o
    )


def is_removable(s: State, replica: int, offset: int) -> bool:
    """Whether the horizon of a tombstone has passed, and every replica has removed the values before it."""
    if s.replicas[replica].entries[offset].horizon != 0:
        return False
    if ablations.TOMBSTONE_REMOVED_ALONE:
        return True
    if ablations.TOMBSTONE_REMOVED_ONCE_REPLICATED:
        return all(s.replicas[r].log_end_offset > offset for r in range(REPLICAS))
    return all(s.replicas[r].cleaned_to > offset for r in range(REPLICAS))


def remove_record(log: Replica, offset: int, end_offset: int) -> None:
    """Remove a record and its batch. The last batch of a cleaning stays, empty, to preserve the log end."""
    state.clear(log.entries[offset])
    if offset < end_offset - 1 or ablations.LAST_BATCH_REMOVED:
        log.entries[offset].batch = False


@action(replica=REPLICA, end_offset=OFFSET)
def clean(s: State, replica: int, end_offset: int) -> bool:
    """A replica's cleaner cleans the log up to the end of a segment."""
    log = s.replicas[replica]
    limit = log.log_end_offset if ablations.UNCOMMITTED_RECORDS_SUPERSEDE else state.readable_end(s, replica)
    if not state.is_current(s, replica) or end_offset < log.cleaned_to or not 0 < end_offset <= limit:
        return False
    for o in range(LOG_SIZE):
        if o < end_offset:
            if log.entries[o].key == NONE or is_superseded(log, o, end_offset) or is_removable(s, replica, o):
                remove_record(log, o, end_offset)
            elif log.entries[o].tombstone and (ablations.HORIZON_RESET_BY_CLEANING or log.entries[o].horizon == NONE):
                log.entries[o].horizon = state.RETENTION
    log.cleaned_to = end_offset
    return True


@action()
def tick(s: State) -> bool:
    """Time passes for all replicas and the reader. A scan that takes as long as the retention ends without a result."""
    # Time passes only if that changes something: the age of a scan, or a delete horizon.
    passes = s.reader.replica != NONE
    if passes and s.reader.age == state.RETENTION - 1:
        end_scan(s)
    elif passes:
        s.reader.age = s.reader.age + 1
    for r in range(REPLICAS):
        for o in range(LOG_SIZE):
            if s.replicas[r].entries[o].horizon > 0:
                s.replicas[r].entries[o].horizon = s.replicas[r].entries[o].horizon - 1
                passes = True
    return passes


# --------------------------------------------------------------------------------------------------------- the reader


def end_scan(s: State) -> None:
    """End the scan and forget what was read."""
    s.reader.replica = NONE
    s.reader.position = 0
    s.reader.age = 0
    for k in range(KEYS):
        s.reader.seen[k] = NONE


@action(replica=REPLICA)
def start_scan(s: State, replica: int) -> bool:
    """A reader starts to scan a replica from its earliest offset. The replica need not be the leader (KIP-392)."""
    if s.reader.replica != NONE or not state.is_current(s, replica):
        return False
    s.reader.replica = replica
    return True


@action(replica=REPLICA)
def stop_or_move_scan(s: State, replica: int) -> bool:
    """A reader switches to another replica, where it starts from the beginning."""
    if s.reader.replica in (NONE, replica) or not state.is_current(s, replica):
        return False
    if not ablations.SCAN_MOVES_ON:
        end_scan(s)
    s.reader.replica = replica
    return True


@action()
def scan(s: State) -> bool:
    """The reader reads the next batch, or reaches the end if only a gap is left."""
    replica = s.reader.replica
    if replica == NONE or not state.is_current(s, replica) or s.reader.position >= state.readable_end(s, replica):
        return False
    log = s.replicas[replica]
    offset = state.next_batch(log, s.reader.position, state.readable_end(s, replica))
    if offset == NONE:
        s.reader.position = state.readable_end(s, replica)
        return True
    if log.entries[offset].key != NONE:
        s.reader.seen[log.entries[offset].key] = NONE if log.entries[offset].tombstone else offset
    s.reader.position = offset + 1
    return True


FAIR_ACTIONS = (come_back, elect, fetch, follow, join_isr, tick)

SPEC = Spec(
    name="compaction",
    doc="Compaction of a replicated partition: tombstones, a cleaner on each replica, replicas that return, a reader.",
    state=State,
    initial=state.initial,
    actions=(
        append,
        fetch,
        go_offline,
        come_back,
        reload,
        elect,
        follow,
        join_isr,
        clean,
        tick,
        start_scan,
        stop_or_move_scan,
        scan,
    ),
    invariants=(
        properties.latest_committed_value_retained,
        properties.no_resurrection,
        properties.survivors_are_as_written,
        properties.log_end_offset_preserved,
        properties.checkpoint_is_in_the_log,
        properties.cleaned_is_committed,
        properties.compacting_twice_changes_nothing,
        properties.tombstone_seen_by_full_scan,
    ),
    reachable=(
        properties.tombstone_is_removed_everywhere,
        properties.follower_has_a_gap,
        properties.scan_outruns_the_cleaner,
        properties.divergent_record_is_truncated,
    ),
    liveness=(
        Eventually(
            "tombstones_eventually_removed",
            properties.no_tombstone_is_left,
            fairness=(*(Fairness((one,)) for one in FAIR_ACTIONS), Fairness((clean,), each=True)),
        ),
    ),
    columns="replicas",
)
LISTING = Listing(liveness=(Search("default"),), larger=(Search("deep", {"keys": 2}),))
