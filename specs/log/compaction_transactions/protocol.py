"""Compaction of a log with transactions: on every replica, committed records stay committed and aborted ones aborted.

Producers write records inside and outside transactions, and markers end the transactions. Each replica finds out from
the markers in its own log which records are open, committed or aborted, as it does when it loads or fetches the log.
Each has its own cleaner. A cleaner keeps a marker while a batch of its transaction is left, the last batch of each
producer for its sequence number, and the last batch that it cleans for the log end offset. A replica may fall behind,
and then fetches across the gaps.

The shortest way to go wrong if a cleaner ignores the other replicas: a producer writes record 0 and aborts, with the
marker at offset 1. A replica has fetched the record, but not the marker. The leader cleans twice, which removes both.
The producer writes record 2 and commits. The replica fetches from offset 1 on, and takes record 0 for a part of the
committed transaction.

Source: org.apache.kafka.storage.internals.log.Cleaner and CleanedTransactionMetadata of Apache Kafka; KIP-98;
Redpanda, "A compaction bug in Kafka and its fix" (2026); KAFKA-14055, KAFKA-13727, KAFKA-8351, KAFKA-5490.
Left out: tombstones, elections with divergent logs (see `specs.log.compaction`: here an append reaches all in-sync
replicas at once, so that any of them may lead), the time until the delete horizon of a marker, producers that expire.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import NONE, Bool, Maybe, Spec, action, contains, insert, remove
from logproof.specs.log.compaction_transactions import ablations, properties, state
from logproof.specs.log.compaction_transactions.state import KEY, LOG_SIZE, OFFSET, PRODUCER, REPLICA, REPLICAS, State

MARKER_KEY = 0
"""The number of the record key that has the same bytes as the key of a marker."""

# -------------------------------------------------------------------------------------------------------- replication


def append(s: State, kind: int, producer: int, key: int) -> None:
    """Append a record or a marker to the log of every in-sync replica."""
    offset = s.log_end_offset
    s.written[offset].kind = kind
    s.written[offset].producer = producer
    s.written[offset].key = key
    s.log_end_offset = offset + 1
    for r in range(REPLICAS):
        if s.replicas[r].in_sync:
            s.replicas[r].batches = insert(s.replicas[r].batches, offset)
            s.replicas[r].records = insert(s.replicas[r].records, offset)
            s.replicas[r].log_end_offset = offset + 1


def is_open(s: State, producer: int) -> bool:
    """Whether a producer has an open transaction with at least one record."""
    return any(
        state.is_data(s, o) and s.written[o].producer == producer and state.outcome(s, o) == state.OPEN
        for o in range(LOG_SIZE)
    )


@action(producer=Maybe(PRODUCER), key=KEY)
def write(s: State, producer: int, key: int) -> bool:
    """A producer writes a record, in its transaction or outside of any."""
    if s.log_end_offset >= LOG_SIZE:
        return False
    append(s, state.DATA, producer, key)
    return True


@action(producer=PRODUCER, committed=Bool())
def end_transaction(s: State, producer: int, committed: bool) -> bool:
    """The transaction coordinator writes the marker that ends a transaction."""
    if s.log_end_offset >= LOG_SIZE or not is_open(s, producer):
        return False
    append(s, state.COMMIT if committed else state.ABORT, producer, NONE)
    return True


@action(replica=REPLICA)
def fall_behind(s: State, replica: int) -> bool:
    """A replica goes offline or is slow, and leaves the ISR. It must not be the last member."""
    if s.failures >= state.MAX_FAILURES or not s.replicas[replica].in_sync:
        return False
    if not any(s.replicas[r].in_sync for r in range(REPLICAS) if r != replica):
        return False
    s.failures = s.failures + 1
    s.replicas[replica].in_sync = False
    return True


@action(follower=REPLICA, leader=REPLICA)
def fetch(s: State, follower: int, leader: int) -> bool:
    """A replica that is behind fetches the next batch from an in-sync one. At the log end it joins the ISR."""
    log = s.replicas[follower]
    if log.in_sync or not s.replicas[leader].in_sync:
        return False
    if log.log_end_offset == s.log_end_offset:
        log.in_sync = True
        return True
    for o in range(LOG_SIZE):
        if o >= log.log_end_offset and contains(s.replicas[leader].batches, o):
            log.batches = insert(log.batches, o)
            if contains(s.replicas[leader].records, o):
                log.records = insert(log.records, o)
            log.log_end_offset = o + 1
            return True
    return False


# ------------------------------------------------------------------------------------------------------- the cleaners


def is_known_aborted(s: State, replica: int, offset: int, end_offset: int) -> bool:
    """Whether the cleaner treats a record as aborted."""
    if ablations.PARTIAL_SEGMENT_LOSES_ABORTS and state.marker_of(s, offset) >= end_offset:
        return False
    return state.outcome_at(s, replica, offset) == state.ABORT


def is_superseded(s: State, replica: int, key: int, offset: int, end_offset: int) -> bool:
    """Whether a later record with the same key, which is not aborted, lies between the checkpoint and the end."""
    log = s.replicas[replica]
    return any(
        contains(log.records, o)
        and state.is_data(s, o)
        and s.written[o].key == key
        and not is_known_aborted(s, replica, o, end_offset)
        for o in range(LOG_SIZE)
        if offset < o < end_offset and log.cleaned_to <= o
    )


def has_data(s: State, batches: int, marker: int) -> bool:
    """Whether one of the batches, empty or not, belongs to the transaction of a marker."""
    return any(
        contains(batches, o)
        and state.is_data(s, o)
        and s.written[o].producer == s.written[marker].producer
        and state.marker_of(s, o) == marker
        and not (ablations.OPEN_TRANSACTION_FORGOTTEN and not state.same_segment(o, marker))
        for o in range(LOG_SIZE)
    )


def is_clean_everywhere(s: State, offset: int) -> bool:
    """Whether every replica has cleaned past an offset, so that no replica has, or will fetch, the removed records."""
    return all(s.replicas[r].cleaned_to > offset for r in range(REPLICAS))


def is_marker_without_data(s: State, replica: int, offset: int) -> bool:
    """Whether a replica has a marker but no batch of its transaction."""
    return s.written[offset].kind != state.DATA and not has_data(s, s.replicas[replica].batches, offset)


def is_marker_removable(s: State, replica: int, marker: int, end_offset: int) -> bool:
    """Whether an earlier cleaning has found a marker without data, and no replica has any data of it."""
    if ablations.MARKER_KEYS_COLLIDE and is_superseded(s, replica, MARKER_KEY, marker, end_offset):
        return True
    if not contains(s.replicas[replica].with_horizon, marker):
        return False
    kind = s.written[marker].kind
    if (ablations.ABORT_MARKER_REMOVED_ALONE and kind == state.ABORT) or (
        ablations.COMMIT_MARKER_REMOVED_ALONE and kind == state.COMMIT
    ):
        return True
    return is_clean_everywhere(s, marker)


def is_removable(s: State, replica: int, offset: int, end_offset: int) -> bool:
    """Whether the cleaner removes the record or marker at an offset."""
    if not state.is_data(s, offset):
        return is_marker_removable(s, replica, offset, end_offset)
    if is_known_aborted(s, replica, offset, end_offset):
        return True
    return is_superseded(s, replica, s.written[offset].key, offset, end_offset)


def keeps_batch(s: State, replica: int, offset: int, end_offset: int) -> bool:
    """Whether a batch stays without its record, to preserve the log end or a producer's last sequence number."""
    if offset == end_offset - 1:
        return True
    if ablations.LAST_SEQUENCE_REMOVED or not state.is_data(s, offset):
        return False
    return state.is_last_of_producer(s, offset, s.replicas[replica].batches)


def lose_markers(s: State, log: state.Replica, end_offset: int) -> int:
    """The records left after a cleaning that ends within a segment: ABORT markers of unknown transactions are lost."""
    records = log.records
    for o in range(LOG_SIZE):
        if (
            end_offset <= o < log.log_end_offset
            and s.written[o].kind == state.ABORT
            and state.same_segment(o, end_offset - 1)
        ):
            records = remove(records, o)
    return records


@action(replica=REPLICA, end_offset=OFFSET)
def clean(s: State, replica: int, end_offset: int) -> bool:
    """A replica's cleaner cleans the log up to a stable offset. It decides by the log as it was before."""
    log = s.replicas[replica]
    if not 0 < end_offset <= state.last_stable_offset_at(s, replica) or end_offset < log.cleaned_to:
        return False
    batches = log.batches
    records = log.records
    with_horizon = log.with_horizon
    if ablations.PARTIAL_SEGMENT_LOSES_ABORTS:
        records = lose_markers(s, log, end_offset)
    for o in range(LOG_SIZE):
        if o < end_offset and contains(log.batches, o):
            if contains(log.records, o) and is_removable(s, replica, o, end_offset):
                records = remove(records, o)
                with_horizon = remove(with_horizon, o)
            elif contains(log.records, o) and is_marker_without_data(s, replica, o):
                with_horizon = insert(with_horizon, o)
            if not contains(records, o) and not keeps_batch(s, replica, o, end_offset):
                batches = remove(batches, o)
    log.batches = batches
    log.records = records
    log.with_horizon = with_horizon
    log.cleaned_to = end_offset
    return True


SPEC = Spec(
    name="compaction_transactions",
    doc="Compaction of a log with transactions: markers, aborted records and last sequences, on every replica.",
    state=State,
    initial=state.initial,
    actions=(write, end_transaction, fall_behind, fetch, clean),
    invariants=(
        properties.marker_not_before_data,
        properties.no_aborted_read,
        properties.no_committed_record_is_hidden,
        properties.last_stable_offset_is_not_pinned,
        properties.latest_committed_value_retained,
        properties.last_sequence_retained,
        properties.cleaned_is_stable,
        properties.compacting_twice_changes_nothing,
    ),
    reachable=(
        properties.marker_is_removed_everywhere,
        properties.last_sequence_is_all_that_is_left,
        properties.replica_has_a_record_that_others_removed,
        properties.cleaning_stops_at_an_open_transaction,
    ),
    columns="replicas",
)
LISTING = Listing(is_slow=True, larger=(Search("deep", {"keys": 2}),))
