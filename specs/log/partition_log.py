"""The main spec of the log: what the producers and the consumers of one partition do and see.

Records are numbered in the order in which they are sent. A committed record gets the next offset, and keeps it. With
acks=all, a producer hears of the offset only when its record is committed there. A consumer gets the committed records
from its position on, in their order, and misses only those that compaction may remove or that it may not see. A replica
removes only committed records from the start of its log.

This spec is a contract, and has no brokers or messages. Each action simply refuses what the contract forbids, so its
properties are easy to prove. The hard part is to show that replication keeps this contract, which
`specs.replication.whole_replication.with_clients` does.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: the Apache Kafka documentation, Guarantees, Replication and Log Compaction; KIP-98, KIP-107.
Left out: unclean elections; which records a transaction hides (see `specs.transactions.read_committed`); when a
position is reset (see `specs.offsets.consumer`); when records are due for removal (see `specs.log.retention`).
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import NONE, Array, Bool, Expect, Id, Int, Maybe, Record, Spec, ablation, action, bound

LOG_SIZE = bound("log_size", 2, low=1, high=8, doc="records that fit the log")
MAX_RECORDS = bound("max_records", 2, low=1, high=8, doc="records that producers send")
KEYS = bound("keys", 1, low=1, high=3, doc="different keys in a compacted topic")
PRODUCERS = bound("producers", 1, low=1, high=3, doc="idempotent producers")
CONSUMERS = bound("consumers", 2, low=1, high=3, doc="consumers, in groups or not")
REPLICAS = bound("replicas", 1, low=1, high=3, doc="replicas of the partition")

RECORD = Int(0, MAX_RECORDS - 1)
KEY = Int(0, KEYS - 1)
OFFSET = Int(0, LOG_SIZE)
PRODUCER = Id("producer", PRODUCERS)
CONSUMER = Id("consumer", CONSUMERS)
REPLICA = Id("replica", REPLICAS)

RETRY_ACKNOWLEDGED_AT_LOG_END = ablation(
    "retry_acknowledged_at_log_end",
    "A retry is acknowledged with the offset of the last record, and not with its own.",
    Expect("acknowledged_record_is_at_its_offset", 2, {}),
)
NEWEST_BATCH_GOES_FIRST = ablation(
    "newest_batch_goes_first",
    "A producer sends its newest batch first.",
    Expect("producers_keep_their_order", 4, {}),
)
FETCH_BEYOND_HIGH_WATERMARK = ablation(
    "fetch_beyond_high_watermark",
    "A consumer gets a record that is not committed, and that another record may replace.",
    Expect("consumers_see_the_log", 1, {}),
)
FETCH_RETURNS_WHOLE_BATCH = ablation(
    "fetch_returns_whole_batch",
    "A consumer hands over the records of a batch that are before its position.",
    Expect("polls_repeat_nothing", 3, {}),
)
POSITION_AT_END_OF_BATCH = ablation(
    "position_at_end_of_batch",
    "A consumer that hands over only a part of a batch goes on behind the batch.",
    Expect("polls_skip_nothing", 3, {}),
)
RETENTION_BEYOND_HIGH_WATERMARK = ablation(
    "retention_beyond_high_watermark",
    "Retention removes old records that are not committed yet.",
    Expect("log_starts_are_committed", 1, {}),
)
LOG_START_OF_LEADER_ADOPTED = ablation(
    "log_start_of_leader_adopted",
    "A follower adopts the log start offset of its leader even if its own is later.",
    Expect("log_starts_never_go_back", 3, {}),
)


class Entry(Record):
    """A committed record."""

    record = Maybe(RECORD)
    key = Maybe(KEY)
    """Only the records of a compacted topic have a key here."""
    is_optional = Bool()
    """Consumers need not get it: a later record has its key, it is a tombstone, or its transaction may abort."""
    producer = Maybe(PRODUCER)
    """The idempotent producer to which it was acknowledged."""


class Consumer(Record):
    """A consumer, and the last record that it has got since it was positioned."""

    position = OFFSET
    previous_position = OFFSET
    record = Maybe(RECORD)


class State(Record):
    """The committed records, the last acknowledgement, the consumers, and where each replica's log starts."""

    entries = Array(Entry, LOG_SIZE)
    high_watermark = OFFSET
    acknowledged_offset = OFFSET
    acknowledged_record = Maybe(RECORD)
    consumers = Array(Consumer, CONSUMER)
    log_starts = Array(Maybe(OFFSET), REPLICA)
    """NONE for a broker without a log of the partition."""


@upholds("LOG-1")
def initial(s: State) -> None:
    """Nothing is committed."""


@upholds("LOG-1.final", "LOG-2.total")
@action(offset=OFFSET, record=RECORD, key=Maybe(KEY), is_optional=Bool())
def log_commit(s: State, offset: int, record: int, key: int, is_optional: bool) -> bool:
    """A record is committed at the next offset. Compaction may now remove the earlier records with its key."""
    if offset != s.high_watermark or offset >= LOG_SIZE:
        return False
    if key != NONE:
        for earlier in range(offset):
            if s.entries[earlier].key == key:
                s.entries[earlier].is_optional = True
    s.entries[offset].record = record
    s.entries[offset].key = key
    s.entries[offset].is_optional = is_optional
    s.high_watermark = offset + 1
    return True


def is_in_order(s: State, producer: int, offset: int, record: int) -> bool:
    """Whether a record at this offset keeps the order in which its producer has sent its acknowledged records.

    Records that were sent earlier must have lower offsets, and records that were sent later must have higher offsets.
    """
    return all(
        (other < offset) == (s.entries[other].record < record)
        for other in range(s.high_watermark)
        if s.entries[other].producer == producer and other != offset
    )


@upholds("LOG-1.final", "REP-1", "LOG-2.sent")
@action(producer=Maybe(PRODUCER), offset=OFFSET, record=RECORD)
def producer_learn_offset(s: State, producer: int, offset: int, record: int) -> bool:
    """A producer with acks=all hears where its record is. NONE stands for a producer that is not idempotent."""
    if offset >= s.high_watermark:
        return False  # REP-1: the record is acknowledged, and not committed
    if s.entries[offset].record != record and not RETRY_ACKNOWLEDGED_AT_LOG_END:
        return False
    if producer != NONE and not is_in_order(s, producer, offset, record) and not NEWEST_BATCH_GOES_FIRST:
        return False  # LOG-2.sent: the record has overtaken another record of its producer
    s.entries[offset].producer = producer
    s.acknowledged_offset = offset
    s.acknowledged_record = record
    return True


@upholds("OFF-4")
@action(consumer=CONSUMER, offset=OFFSET)
def consumer_seek(s: State, consumer: int, offset: int) -> bool:
    """A consumer begins to read the partition, or its position is reset."""
    s.consumers[consumer].position = offset
    s.consumers[consumer].previous_position = 0
    s.consumers[consumer].record = NONE
    return True


def skips_nothing(s: State, position: int, offset: int) -> bool:
    """Whether a consumer need not get any record from its position up to an offset."""
    return all(s.entries[skipped].is_optional for skipped in range(position, offset))


@upholds("LOG-2.total", "REP-2.safe", "OFF-4.skip", "OFF-4.repeat")
@action(consumer=CONSUMER, offset=OFFSET, record=RECORD)
def consumer_receive(s: State, consumer: int, offset: int, record: int) -> bool:
    """A poll returns the next committed record."""
    reader = s.consumers[consumer]
    if offset >= (LOG_SIZE if FETCH_BEYOND_HIGH_WATERMARK else s.high_watermark):
        return False  # REP-2.safe: no record is committed at this offset
    if offset < s.high_watermark and s.entries[offset].record != record:
        return False
    if offset < reader.position and not FETCH_RETURNS_WHOLE_BATCH:
        return False  # OFF-4.repeat: the consumer has passed this offset
    if not skips_nothing(s, reader.position, offset) and not POSITION_AT_END_OF_BATCH:
        return False  # OFF-4.skip: the consumer has not got an earlier record
    reader.previous_position = reader.position
    reader.position = offset + 1
    reader.record = record
    return True


@upholds("LOG-7.bound", "LOG-7.forward")
@action(replica=REPLICA, start=OFFSET)
def replica_move_log_start(s: State, replica: int, start: int) -> bool:
    """Retention or DeleteRecords moves the start of a replica's log, or a follower goes on at its leader's start."""
    if start > s.high_watermark and not RETENTION_BEYOND_HIGH_WATERMARK:
        return False
    if start < s.log_starts[replica] and not LOG_START_OF_LEADER_ADOPTED:
        return False  # LOG-7.forward: the start of the log would go back
    s.log_starts[replica] = start
    return True


@upholds("LOG-7")
@action(replica=REPLICA)
def replica_lose_log(s: State, replica: int) -> bool:
    """A broker deletes its replica after a reassignment, or loses records in a crash."""
    s.log_starts[replica] = NONE
    return True


def committed_records_are_final(before: State, after: State) -> bool:
    """LOG-1.final: a committed record keeps its offset.

    Otherwise two consumers that read the same offset at different times could get different records.
    """
    return after.high_watermark >= before.high_watermark and all(
        after.entries[offset].record == before.entries[offset].record for offset in range(before.high_watermark)
    )


def acknowledged_record_is_at_its_offset(s: State) -> bool:
    """LOG-1.final: the record of an acknowledgement is committed at the offset that the producer has heard.

    Harm: A producer is told an offset at which the log has another record.
    """
    offset = s.acknowledged_offset
    return s.acknowledged_record == NONE or (
        offset < s.high_watermark and s.entries[offset].record == s.acknowledged_record
    )


def next_of_producer(s: State, offset: int) -> int:
    """The offset of the next record that was acknowledged to the same producer, or the given offset if none was."""
    for later in range(offset + 1, s.high_watermark):
        if s.entries[later].producer == s.entries[offset].producer:
            return later
    return offset


def producers_keep_their_order(s: State) -> bool:
    """LOG-2.sent: the acknowledged records of an idempotent producer are in the order in which it has sent them.

    Harm: The records of a producer are in another order than it has sent them.
    """
    return all(
        s.entries[offset].record <= s.entries[next_of_producer(s, offset)].record
        for offset in range(s.high_watermark)
        if s.entries[offset].producer != NONE
    )


def consumers_see_the_log(s: State) -> bool:
    """LOG-2.total, REP-2.safe: each consumer has got the record that is committed at its offset, as all others.

    Harm: A consumer gets a record that other consumers never get at that offset.
    """
    return all(
        0 < reader.position <= s.high_watermark and s.entries[reader.position - 1].record == reader.record
        for reader in s.consumers
        if reader.record != NONE
    )


def polls_repeat_nothing(s: State) -> bool:
    """OFF-4.repeat: each record that a consumer gets is after the one before it.

    Harm: A consumer gets a record twice, without any rebalance.
    """
    return all(reader.previous_position < reader.position for reader in s.consumers if reader.record != NONE)


def polls_skip_nothing(s: State) -> bool:
    """OFF-4.skip: between two records that a consumer gets, there are only records that it need not get.

    Harm: A consumer skips a record.
    """
    return all(
        skips_nothing(s, reader.previous_position, reader.position - 1)
        for reader in s.consumers
        if reader.record != NONE
    )


def log_starts_are_committed(s: State) -> bool:
    """LOG-7.bound: no log starts after the high watermark.

    Harm: A replica removes records that are not committed yet.
    """
    return all(start <= s.high_watermark for start in s.log_starts)


def log_starts_never_go_back(before: State, after: State) -> bool:
    """LOG-7.forward: while a replica has its log, the start of that log never goes back.

    Harm: A log claims to have records that it has removed.
    """
    return all(after.log_starts[r] == NONE or after.log_starts[r] >= before.log_starts[r] for r in range(REPLICAS))


def only_replaced_records_become_optional(before: State, after: State) -> bool:
    """OFF-4.skip: a committed record that consumers must get stays so, until a later record has its key.

    Otherwise `polls_skip_nothing` would mean little, since any skipped record could be declared optional afterwards.
    """
    return all(
        before.entries[offset].key != NONE
        and after.high_watermark > before.high_watermark
        and after.entries[before.high_watermark].key == before.entries[offset].key
        for offset in range(before.high_watermark)
        if after.entries[offset].is_optional and not before.entries[offset].is_optional
    )


def only_committed_records_are_acknowledged(s: State) -> bool:
    """No offset from the high watermark on has a producer."""
    return all(s.entries[offset].producer == NONE for offset in range(s.high_watermark, LOG_SIZE))


def any_two_records_are_in_order(s: State) -> bool:
    """`producers_keep_their_order` for any two records of a producer, and not only for neighbours."""
    return all(
        s.entries[earlier].record <= s.entries[later].record
        for later in range(LOG_SIZE)
        for earlier in range(later)
        if s.entries[earlier].producer == s.entries[later].producer != NONE
    )


def consumer_has_skipped_a_replaced_record(s: State) -> bool:
    """A consumer has passed a record that compaction may have removed."""
    return any(reader.record != NONE and reader.previous_position + 1 < reader.position for reader in s.consumers)


SPEC = Spec(
    name="partition_log",
    doc="The main spec of the log: what the producers and the consumers of a partition do and see.",
    state=State,
    initial=initial,
    actions=(
        log_commit,
        producer_learn_offset,
        consumer_seek,
        consumer_receive,
        replica_move_log_start,
        replica_lose_log,
    ),
    invariants=(
        acknowledged_record_is_at_its_offset,
        producers_keep_their_order,
        consumers_see_the_log,
        polls_repeat_nothing,
        polls_skip_nothing,
        log_starts_are_committed,
    ),
    step_properties=(committed_records_are_final, only_replaced_records_become_optional, log_starts_never_go_back),
    auxiliary_invariants=(only_committed_records_are_acknowledged, any_two_records_are_in_order),
    reachable=(consumer_has_skipped_a_replaced_record,),
)
LISTING = Listing(
    larger=(
        Search("default", {"log_size": 3, "consumers": 1}),
        Search("default", {"producers": 2, "max_records": 3, "consumers": 1}),
    )
)
