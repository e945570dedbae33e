"""The last stable offset of a partition, and what a consumer with isolation.level=read_committed is handed.

What is modelled: producers whose transactions interleave in one log; the leader's bookkeeping of where each open
transaction begins; entries that are replicated one by one, or lost in an election; a fetch that finds its limit and
reads in two steps; and the consumer, which drops records by the list of aborted transactions that comes with them.

Source: KIP-98; ProducerStateManager (firstUnstableOffset, unreplicatedTxns), UnifiedLog
(fetchLastStableOffsetMetadata, collectAbortedTransactions) and CompletedFetch of Apache Kafka; the JIRA issues below.
Left out: epochs and the coordinator, which `specs.transactions.protocol` has; compaction, which
`specs.log.compaction_transactions` has.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    NONE,
    Bool,
    Expect,
    Id,
    Int,
    Maybe,
    Record,
    Seq,
    SetOf,
    Spec,
    ablation,
    action,
    append,
    bound,
    contains,
    insert,
    is_full,
    remove,
    truncate,
)

PRODUCERS = bound("producers", 2, low=1, high=3, doc="transactional producers")
LOG_SIZE = bound("log_size", 5, low=2, high=8, doc="records and markers that fit the log")

PRODUCER = Id("producer", PRODUCERS)
OFFSET = Int(0, LOG_SIZE)
OFFSETS = SetOf(Int(0, LOG_SIZE - 1))

DATA = 0
COMMIT = 1
ABORT = 2

HIGH_WATERMARK_READ_TWICE = ablation(
    "high_watermark_read_twice",
    "T12, KAFKA-9807: a fetch finds no open transaction below the high watermark, and reads that anew as its limit.",
    Expect("consumer_has_the_committed_records", 4, {}),
)
ABORTED_LIST_MISSING = ablation(
    "aborted_list_missing",
    "T13, KAFKA-5376: the response to a fetch that had to wait lacks the list of aborted transactions.",
    Expect("consumer_has_the_committed_records", 6, {}),
)
STABLE_BEFORE_REPLICATION = ablation(
    "stable_before_replication",
    "A transaction is stable as soon as its marker is appended, although an election may still lose the marker.",
    Expect("last_stable_offset_is_exact", 3, {}),
)
UNSTABLE_OFFSET_SURVIVES_TRUNCATION = ablation(
    "unstable_offset_survives_truncation",
    "P10, KAFKA-12153: the first offset of an open transaction is remembered although its record is truncated.",
    Expect("last_stable_offset_is_exact", 6, {}),
)


class Entry(Record):
    """A record or a marker."""

    kind = Int(DATA, ABORT, names=("DATA", "COMMIT", "ABORT"))
    producer = PRODUCER


class State(Record):
    """`unstable` has the first offsets of transactions that are open, or whose markers are not replicated yet.

    A fetch under way has its `limit`; `limit_is_high_watermark` says that no transaction held it back.
    """

    log = Seq(Entry, LOG_SIZE)
    high_watermark = OFFSET
    unstable = OFFSETS
    limit = Maybe(OFFSET)
    limit_is_high_watermark = Bool()
    position = OFFSET
    delivered = OFFSETS


def initial(s: State) -> None:
    """The log is empty."""


def first_offset(s: State, producer: int, end: int) -> int:
    """Where the transaction begins that a producer has open before `end`; NONE if it has none."""
    first = NONE
    for offset in range(end):
        if s.log[offset].producer == producer:
            # A marker ends the open transaction. A record begins one if none is open.
            begun = offset if first == NONE else first
            first = begun if s.log[offset].kind == DATA else NONE
    return first


def last_stable_offset(s: State) -> int:
    """The last stable offset, as the leader computes it."""
    for offset in range(s.high_watermark):
        if contains(s.unstable, offset):
            return offset
    return s.high_watermark


def stabilise(s: State, marker: int) -> None:
    """The transaction that a marker ends no longer holds readers back."""
    first = first_offset(s, s.log[marker].producer, marker)
    if first != NONE:
        s.unstable = remove(s.unstable, first)


@action(producer=PRODUCER, kind=Int(DATA, ABORT, names=("DATA", "COMMIT", "ABORT")))
def append_entry(s: State, producer: int, kind: int) -> bool:
    """The leader appends a record, which may begin a transaction, or the marker of an open one."""
    is_open = first_offset(s, producer, len(s.log)) != NONE
    if is_full(s.log) or (kind != DATA and not is_open):
        return False
    if not is_open:
        s.unstable = insert(s.unstable, len(s.log))
    append(s.log, Entry(kind=kind, producer=producer))
    if kind != DATA and STABLE_BEFORE_REPLICATION:
        stabilise(s, len(s.log) - 1)
    return True


@action()
def replicate(s: State) -> bool:
    """The high watermark passes an entry."""
    if s.high_watermark >= len(s.log):
        return False
    if s.log[s.high_watermark].kind != DATA:
        stabilise(s, s.high_watermark)
    s.high_watermark = s.high_watermark + 1
    return True


@action()
def elect_leader(s: State) -> bool:
    """What is not replicated is lost, and so is the fetch."""
    if s.high_watermark == len(s.log):
        return False
    truncate(s.log, s.high_watermark)
    for offset in range(LOG_SIZE):
        if offset >= s.high_watermark and not UNSTABLE_OFFSET_SURVIVES_TRUNCATION:
            s.unstable = remove(s.unstable, offset)
    s.limit = NONE
    s.limit_is_high_watermark = False
    return True


@action()
def begin_fetch(s: State) -> bool:
    """The leader finds out how far the consumer may read."""
    if s.limit != NONE:
        return False
    s.limit = last_stable_offset(s)
    s.limit_is_high_watermark = HIGH_WATERMARK_READ_TWICE and s.limit == s.high_watermark
    return True


def outcome(s: State, offset: int, end: int) -> int:
    """The kind of the marker below `end` that ends the transaction of a record; DATA if there is none."""
    for later in range(offset + 1, end):
        if s.log[later].producer == s.log[offset].producer and s.log[later].kind != DATA:
            return s.log[later].kind
    return DATA


@action(end=OFFSET)
def end_fetch(s: State, end: int) -> bool:
    """The consumer gets the entries up to `end`, and hands on the records that the leader does not list as aborted."""
    limit = s.high_watermark if s.limit_is_high_watermark else s.limit
    if s.limit == NONE or not s.position <= end <= max(limit, s.position):
        return False
    for offset in range(s.position, end):
        if s.log[offset].kind == DATA and (ABORTED_LIST_MISSING or outcome(s, offset, len(s.log)) != ABORT):
            s.delivered = insert(s.delivered, offset)
    s.position = end
    s.limit = NONE
    s.limit_is_high_watermark = False
    return True


def last_stable_offset_is_exact(s: State) -> bool:
    """TXN-3.stable: the last stable offset is at the first replicated record without a replicated marker.

    Harm: The last stable offset is wrong, so read_committed consumers wait or read too far.
    """
    for offset in range(s.high_watermark):
        if s.log[offset].kind == DATA and outcome(s, offset, s.high_watermark) == DATA:
            return last_stable_offset(s) == offset
    return last_stable_offset(s) == s.high_watermark


def consumer_has_the_committed_records(s: State) -> bool:
    """TXN-3.all, TXN-3.none: up to its position, the consumer got exactly the records of committed transactions.

    Harm: A consumer with read_committed gets other records than the committed ones.
    """
    return all(
        contains(s.delivered, offset) == (s.log[offset].kind == DATA and outcome(s, offset, s.high_watermark) == COMMIT)
        for offset in range(s.position)
    )


def aborted_record_is_passed(s: State) -> bool:
    """The consumer was handed a record that follows an aborted one."""
    return s.position > 1 and s.log[0].kind == DATA and not contains(s.delivered, 0) and s.delivered != 0


SPEC = Spec(
    name="read_committed",
    doc="The last stable offset, and what a read_committed consumer is handed while transactions interleave.",
    state=State,
    initial=initial,
    actions=(append_entry, replicate, elect_leader, begin_fetch, end_fetch),
    invariants=(last_stable_offset_is_exact, consumer_has_the_committed_records),
    reachable=(aborted_record_is_passed,),
)
LISTING = Listing(larger=(Search("deep", {"producers": 3, "log_size": 7}),))
