"""The sequence numbers of an idempotent producer, when batches fail, numbers wrap, and partitions forget it (KIP-360).

What is modelled: one producer with one epoch for all its partitions, and two batches in flight to each. Requests
overtake each other, and responses are lost. A batch that fails for good leaves a gap, and a partition that has
forgotten the producer expects sequence number 0. In both cases the producer raises its epoch, and numbers the batches
of that partition anew. Another partition changes to the new epoch once it has nothing in flight.

Source: KIP-98, KIP-360; TransactionManager (bumpIdempotentProducerEpoch, maybeUpdateProducerIdAndEpoch) of Apache
Kafka's producer, and ProducerAppendInfo (checkSequence) of its brokers; the JIRA issues that are named below.
Left out: replicas (see `specs.transactions.idempotent_producer`). Numbers that wrap just after a partition has
forgotten the producer: the partition would take the second batch for a first one.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    NONE,
    Array,
    Expect,
    Id,
    Int,
    Maybe,
    Record,
    Seq,
    Spec,
    ablation,
    action,
    append,
    bound,
    is_full,
    needs,
    take,
)

PARTITIONS = bound("partitions", 2, low=1, high=3, doc="partitions that the producer writes to")
MAX_RECORDS = bound("max_records", 4, low=1, high=6, doc="records that the producer sends, one a batch")
MAX_FAULTS = bound("max_faults", 2, low=0, high=3, doc="batches that fail for good, and producer states that expire")
SEQUENCES = bound("sequences", 8, low=3, high=8, doc="sequence numbers before they wrap; 2**31 in Kafka")

IN_FLIGHT = 2
"""How many batches are in flight to a partition, and how many it remembers."""
PARTITION = Id("partition", PARTITIONS)
RECORD = Int(0, MAX_RECORDS - 1)
EPOCH = Int(0, MAX_FAULTS)
SEQUENCE = Int(0, SEQUENCES - 1)

SEQUENCE_NOT_CHECKED = ablation(
    "sequence_not_checked",
    "P01, KAFKA-3197: without idempotence, a batch is appended although the one before it has not arrived.",
    Expect("written_once_and_in_order", 4, {}),
)
RETRY_APPENDED = ablation(
    "retry_appended",
    "P02, before KIP-98: a batch whose response was lost is appended again.",
    Expect("written_once_and_in_order", 3, {}),
)
GAP_NOT_CLOSED = ablation(
    "gap_not_closed",
    "P03, KAFKA-5494: the batches behind one that has failed keep their sequence numbers.",
    Expect("oldest_batch_is_accepted", 6, {}),
)
RENUMBERED_OUT_OF_ORDER = ablation(
    "renumbered_out_of_order",
    "P03, KAFKA-8483: the batches in flight get their new sequence numbers in another order than they were sent in.",
    Expect("written_once_and_in_order", 9, {}),
)
STATE_DELETED_WITH_RECORDS = ablation(
    "state_deleted_with_records",
    "P04, KAFKA-7190: a partition forgets a producer as soon as its records are deleted, also while it waits for them.",
    Expect("written_once_and_in_order", 4, {}),
)
OTHER_SEQUENCES_KEPT = ablation(
    "other_sequences_kept",
    "P07, KAFKA-12152: in a new epoch, only the partition that caused it begins at sequence number 0.",
    Expect("oldest_batch_is_accepted", 6, {}),
)
SEQUENCE_DOES_NOT_WRAP = ablation(
    "sequence_does_not_wrap",
    "P11, KAFKA-7692: after the last sequence number, a partition expects a greater one.",
    Expect("oldest_batch_is_accepted", 10, {"sequences": 3, "max_faults": 0}),
)


class Batch(Record):
    """A record in flight."""

    record = RECORD
    sequence = SEQUENCE


class Partition(Record):
    """A partition. The first three fields belong to the producer, and the others to the leader."""

    in_flight = Seq(Batch, IN_FLIGHT)
    epoch = EPOCH
    next_sequence = SEQUENCE
    log = Seq(RECORD, MAX_RECORDS + 1)
    known_epoch = Maybe(EPOCH)
    remembered = Seq(SEQUENCE, IN_FLIGHT)


class State(Record):
    """The producer has sent the records below `sent`."""

    partitions = Array(Partition, PARTITION)
    epoch = EPOCH
    sent = Int(0, MAX_RECORDS)
    faults = Int(0, MAX_FAULTS)


def initial(s: State) -> None:
    """Nothing is sent yet."""


@action(partition=PARTITION)
def send(s: State, partition: int) -> bool:
    """The producer sends its next record."""
    p = s.partitions[partition]
    if s.sent >= MAX_RECORDS or is_full(p.in_flight) or (p.epoch != s.epoch and len(p.in_flight) > 0):
        return False
    if p.epoch != s.epoch and not OTHER_SEQUENCES_KEPT:
        p.next_sequence = 0
    p.epoch = s.epoch
    append(p.in_flight, Batch(record=s.sent, sequence=p.next_sequence))
    p.next_sequence = (p.next_sequence + 1) % SEQUENCES
    s.sent = s.sent + 1
    return True


def renumber(s: State, partition: int) -> None:
    """The producer raises its epoch, in which the batches of a partition begin at 0."""
    p = s.partitions[partition]
    s.epoch = s.epoch + 1
    p.epoch = s.epoch
    p.next_sequence = len(p.in_flight)
    for index, batch in enumerate(p.in_flight):
        batch.sequence = len(p.in_flight) - 1 - index if RENUMBERED_OUT_OF_ORDER else index


def is_retry(p: Partition, index: int) -> bool:
    """Whether the leader remembers a batch."""
    return p.known_epoch == p.epoch and p.in_flight[index].sequence in p.remembered


def is_next(p: Partition, index: int) -> bool:
    """Whether a batch follows the last one of its epoch, or is the first of a new epoch."""
    if p.known_epoch != p.epoch:
        return p.in_flight[index].sequence == 0
    expected = p.remembered[-1] + 1
    return p.in_flight[index].sequence == (expected if SEQUENCE_DOES_NOT_WRAP else expected % SEQUENCES)


@action(partition=PARTITION, index=Int(0, IN_FLIGHT - 1))
def handle_produce(s: State, partition: int, index: int) -> bool:
    """A batch arrives, maybe again, and is appended."""
    p = s.partitions[partition]
    if index >= len(p.in_flight) or is_full(p.log):
        return False
    # Without an ablation, a batch is appended only if it is no retry and is next in sequence.
    if not (RETRY_APPENDED if is_retry(p, index) else is_next(p, index) or SEQUENCE_NOT_CHECKED):
        return False
    append(p.log, p.in_flight[index].record)
    # The leader forgets its oldest batch to make room, or all of them in a new epoch.
    for _ in range(IN_FLIGHT):
        if is_full(p.remembered) or (p.known_epoch != p.epoch and len(p.remembered) > 0):
            take(p.remembered, 0)
    append(p.remembered, p.in_flight[index].sequence)
    p.known_epoch = p.epoch
    return True


@action(partition=PARTITION)
def answer(s: State, partition: int) -> bool:
    """The producer learns that its oldest batch is written, or that the partition does not know the producer."""
    p = s.partitions[partition]
    if len(p.in_flight) == 0:
        return False
    if is_retry(p, 0):
        take(p.in_flight, 0)
        return True
    if p.known_epoch != NONE or is_next(p, 0) or s.epoch >= MAX_FAULTS:
        return False
    renumber(s, partition)
    return True


@needs(MAX_FAULTS)
@action(partition=PARTITION)
def fail_batch(s: State, partition: int) -> bool:
    """The oldest batch is refused for good, for example as too large."""
    p = s.partitions[partition]
    if s.faults >= MAX_FAULTS or s.epoch >= MAX_FAULTS or len(p.in_flight) == 0 or p.in_flight[0].record in p.log:
        return False
    s.faults = s.faults + 1
    take(p.in_flight, 0)
    if not GAP_NOT_CLOSED:
        renumber(s, partition)
    return True


@needs(MAX_FAULTS)
@action(partition=PARTITION)
def expire_producer(s: State, partition: int) -> bool:
    """A partition forgets the producer after producer.id.expiration.ms, which is far above delivery.timeout.ms."""
    p = s.partitions[partition]
    if s.faults >= MAX_FAULTS or p.known_epoch == NONE or (len(p.in_flight) > 0 and not STATE_DELETED_WITH_RECORDS):
        return False
    s.faults = s.faults + 1
    p.known_epoch = NONE
    for _ in range(IN_FLIGHT):
        if len(p.remembered) > 0:
            take(p.remembered, 0)
    return True


def written_once_and_in_order(s: State) -> bool:
    """TXN-1.once, TXN-1.order: each record of a log was sent after the one before it.

    Harm: A record of an idempotent producer is repeated, skipped or overtaken in the log.
    """
    return all(
        s.partitions[p].log[offset - 1] < s.partitions[p].log[offset]
        for p in range(PARTITIONS)
        for offset in range(1, len(s.partitions[p].log))
    )


def oldest_batch_is_accepted(s: State) -> bool:
    """TXN-1: a partition that knows the producer never refuses its oldest batch as out of sequence.

    Harm: A broker refuses an idempotent producer's next batch as out of sequence.
    """
    return all(
        len(s.partitions[p].in_flight) == 0
        or s.partitions[p].known_epoch == NONE
        or is_retry(s.partitions[p], 0)
        or is_next(s.partitions[p], 0)
        for p in range(PARTITIONS)
    )


def all_is_answered(s: State) -> bool:
    """The producer has sent all records and has none in flight."""
    return s.sent == MAX_RECORDS and all(len(s.partitions[p].in_flight) == 0 for p in range(PARTITIONS))


SPEC = Spec(
    name="sequence_numbers",
    doc="The sequence numbers of an idempotent producer, when batches fail and partitions forget it (KIP-360).",
    state=State,
    initial=initial,
    actions=(send, handle_produce, answer, fail_batch, expire_producer),
    invariants=(written_once_and_in_order, oldest_batch_is_accepted),
    reachable=(all_is_answered,),
    columns="partitions",
)
LISTING = Listing(larger=(Search("deep", {"max_records": 6, "max_faults": 3}),))
