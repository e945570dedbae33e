"""The idempotent producer: whatever is lost or repeated, each record is written once and in order (KIP-98, KIP-360).

What is modelled: one producer that sends a few records, one a batch, and does not wait for responses. One partition
whose replicas are all in sync, restart cleanly and lead in turn. Requests and responses may be lost, late or repeated:
a batch that was ever sent may arrive at any time, any number of times.

A leader appends a batch whose sequence number follows the last one, and recognises those that it remembers as
duplicates. It refuses any other as out of sequence. If that one is the oldest in flight, the producer takes it for lost
data: it raises its epoch and writes all that is in flight again (KIP-360). With the right rule this never happens here,
since a replica remembers as many batches as can be in flight, which are five, and no acknowledged record is lost.

The shortest way to go wrong: records 0 and 1 are on both replicas, and the producer has no response yet. The follower
restarts. Its snapshot holds the last batch of each producer, so it remembers record 1 alone. It is elected, gets the
retry of record 0, and refuses it. The producer writes both records again.

Three changes would prevent that. To keep all five batches in the snapshot is the rule here. To confirm a batch that is
older than those remembered loses records, unless the leader waits until these are replicated.

Source: KIP-98, KIP-360; ProducerStateManager (writeSnapshot, readSnapshot) and ProducerAppendInfo (checkSequence) of
Apache Kafka, and TransactionManager (canRetry) of its producer.
Left out: producer state that is deleted or expires, batches that the producer gives up, followers outside the ISR and
unclean elections, more than one partition.
"""

from collections.abc import Mapping
from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Array,
    Expect,
    Id,
    Int,
    Nested,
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
    remove,
    truncate,
)

REPLICAS = bound("replicas", 3, low=1, high=4, doc="replicas of the partition")
MAX_RECORDS = bound("max_records", 5, low=1, high=5, doc="records that the producer sends")
MAX_PRODUCER_EPOCH = bound("max_producer_epoch", 2, low=0, high=4, doc="last epoch of the producer; the first is 0")
LOG_SIZE = bound("log_size", 10, low=1, high=15, doc="batches that fit a log")

REPLICA = Id("replica", REPLICAS)
RECORD = Int(0, MAX_RECORDS - 1)
EPOCH = Int(0, MAX_PRODUCER_EPOCH)
OFFSET = Int(0, LOG_SIZE)

# -------------------------------------------------------------------------------------------------------- the ablations

TWO_RECORDS: Final[Mapping[str, int]] = {"max_records": 2, "max_producer_epoch": 1, "log_size": 3}

LAST_BATCH_ONLY = ablation(
    "last_batch_only",
    "Apache Kafka up to 4.4: after a clean restart a replica remembers only the last batch of each producer.",
    Expect("written_once", 10, {"replicas": 2, **TWO_RECORDS}),
)
OLD_BATCH_CONFIRMED_AT_ONCE = ablation(
    "old_batch_confirmed_at_once",
    "A replica remembers only the last batch, and a leader refuses older ones with DUPLICATE_SEQUENCE_NUMBER at once.",
    Expect("acknowledged_is_written", 10, {"replicas": 3, **TWO_RECORDS}),
)
OLD_BATCH_CONFIRMED_ONCE_REPLICATED = ablation(
    "old_batch_confirmed_once_replicated",
    "A replica remembers only the last batch, and a leader confirms older ones once that one is replicated: safe.",
)
ANY_FIRST_SEQUENCE = ablation(
    "any_first_sequence",
    "P08, KAFKA-15591: a leader without records takes a producer's first batch whatever its sequence number.",
    Expect("written_in_order", 5, {"replicas": 1, **TWO_RECORDS}),
)


# ------------------------------------------------------------------------------------------------------------ the state


class Batch(Record):
    """A record in the log, with the epoch of the producer in which it was sent."""

    record = RECORD
    epoch = EPOCH


class Replica(Record):
    """How much a replica has of the leader's log, and the offsets of the batches that it remembers."""

    log_end_offset = OFFSET
    remembered = SetOf(Int(0, LOG_SIZE - 1))


class Producer(Record):
    """In each epoch the producer has sent the records from `first` on, in order, up to `sent`, exclusive.

    So the sequence number of a record is its distance from `first`. All records below `acknowledged` are acknowledged.
    """

    epoch = EPOCH
    first = Array(Int(0, MAX_RECORDS), MAX_PRODUCER_EPOCH + 1)
    sent = Array(Int(0, MAX_RECORDS), MAX_PRODUCER_EPOCH + 1)
    acknowledged = Int(0, MAX_RECORDS)


class State(Record):
    """The producer, and the partition with its leader's log, of which every replica holds a prefix."""

    producer = Nested(Producer)
    leader = REPLICA
    log = Seq(Batch, LOG_SIZE)
    replicas = Array(Replica, REPLICA)


@action(leader=REPLICA)
def initial(s: State, leader: int) -> None:
    """Nothing is sent yet."""
    s.leader = leader


# -------------------------------------------------------------------------------------------- what the leader remembers


def is_remembered(s: State, offset: int) -> bool:
    """Whether the leader remembers the sequence number of a batch in its log."""
    return contains(s.replicas[s.leader].remembered, offset)


def is_replicated(s: State, offset: int) -> bool:
    """Whether all replicas have the batch at an offset."""
    return all(offset < s.replicas[r].log_end_offset for r in range(REPLICAS))


def offset_of_duplicate(s: State, record: int, epoch: int) -> int:
    """Where the leader remembers a batch; NONE if it does not."""
    for offset, batch in enumerate(s.log):
        if is_remembered(s, offset) and batch.record == record and batch.epoch == epoch:
            return offset
    return NONE


def offset_of_newer(s: State, record: int, epoch: int) -> int:
    """The oldest batch that the leader remembers, if it is a later one of the same epoch; NONE if not."""
    for offset, batch in enumerate(s.log):
        if is_remembered(s, offset):
            return offset if batch.epoch == epoch and batch.record > record else NONE
    return NONE


def is_taken_for_duplicate(s: State, record: int, epoch: int) -> bool:
    """Whether the leader takes a batch for one that it has, and does not append it."""
    if offset_of_duplicate(s, record, epoch) != NONE:
        return True
    takes_old_ones = OLD_BATCH_CONFIRMED_AT_ONCE or OLD_BATCH_CONFIRMED_ONCE_REPLICATED
    return takes_old_ones and offset_of_newer(s, record, epoch) != NONE


def is_confirmed(s: State, record: int, epoch: int) -> bool:
    """Whether the leader tells the producer that a batch is written, which is so once all replicas have it."""
    offset = offset_of_duplicate(s, record, epoch)
    if offset != NONE:
        return is_replicated(s, offset)
    newer = offset_of_newer(s, record, epoch)
    if newer == NONE:
        return False
    return OLD_BATCH_CONFIRMED_AT_ONCE or (OLD_BATCH_CONFIRMED_ONCE_REPLICATED and is_replicated(s, newer))


def is_next_in_sequence(s: State, record: int, epoch: int) -> bool:
    """Whether a batch follows the last one of its epoch, or is the first of a new epoch."""
    if len(s.log) == 0:
        return ANY_FIRST_SEQUENCE or record == s.producer.first[epoch]
    last = s.log[-1]
    return record == (last.record + 1 if last.epoch == epoch else s.producer.first[epoch])


# --------------------------------------------------------------------------------------------------------- the producer


@action()
def send(s: State) -> bool:
    """The producer sends its next record, without waiting for responses to those before."""
    if s.producer.sent[s.producer.epoch] >= MAX_RECORDS:
        return False
    s.producer.sent[s.producer.epoch] += 1
    return True


def write_again(s: State) -> None:
    """The producer raises its epoch and sends all that is in flight with new sequence numbers."""
    epoch = s.producer.epoch + 1
    s.producer.epoch = epoch
    s.producer.first[epoch] = s.producer.acknowledged
    s.producer.sent[epoch] = s.producer.sent[epoch - 1]


@action()
def acknowledge(s: State) -> bool:
    """The producer learns that its oldest record in flight is written, from the response to its request or a retry."""
    if s.producer.acknowledged >= s.producer.sent[s.producer.epoch]:
        return False
    if not is_confirmed(s, s.producer.acknowledged, s.producer.epoch):
        return False
    s.producer.acknowledged += 1
    return True


# --------------------------------------------------------------------------------------------------------- the replicas


@action(record=RECORD, epoch=EPOCH)
def handle_produce(s: State, record: int, epoch: int) -> bool:
    """A batch reaches the leader, maybe again, maybe late. The leader appends it, or refuses it as out of sequence.

    A refusal matters only for the oldest batch in flight; the producer sends the others again as they are. A batch of
    an old epoch changes nothing.
    """
    if not s.producer.first[epoch] <= record < s.producer.sent[epoch] or is_taken_for_duplicate(s, record, epoch):
        return False
    if len(s.log) > 0 and epoch < s.log[-1].epoch:
        return False
    if not is_next_in_sequence(s, record, epoch):
        if epoch != s.producer.epoch or record != s.producer.acknowledged or epoch >= MAX_PRODUCER_EPOCH:
            return False
        write_again(s)
        return True
    if len(s.log) >= LOG_SIZE:
        return False
    append(s.log, Batch(record=record, epoch=epoch))
    copy_next(s, s.leader)
    return True


def copy_next(s: State, replica: int) -> None:
    """A replica gets the next batch of the log, and remembers it."""
    end = s.replicas[replica].log_end_offset
    s.replicas[replica].remembered = insert(s.replicas[replica].remembered, end)
    s.replicas[replica].log_end_offset = end + 1


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower copies the next batch from the leader."""
    if s.replicas[follower].log_end_offset >= len(s.log):
        return False
    copy_next(s, follower)
    return True


@action(replica=REPLICA)
def restart(s: State, replica: int) -> bool:
    """A replica stops cleanly and starts from its snapshot. A leader does so only if no other replica can take over."""
    end = s.replicas[replica].log_end_offset
    if (replica == s.leader and REPLICAS > 1) or end == 0:
        return False
    if LAST_BATCH_ONLY or OLD_BATCH_CONFIRMED_AT_ONCE or OLD_BATCH_CONFIRMED_ONCE_REPLICATED:
        s.replicas[replica].remembered = insert(0, end - 1)  # only the last batch; 0 is the empty set
    return True


@action(replica=REPLICA)
def elect_leader(s: State, replica: int) -> bool:
    """Another replica leads, and the others truncate what it does not have."""
    if replica == s.leader:
        return False
    s.leader = replica
    truncate(s.log, s.replicas[replica].log_end_offset)
    for r in range(REPLICAS):
        if s.replicas[r].log_end_offset > len(s.log):
            truncate_replica(s, r)
    return True


def truncate_replica(s: State, replica: int) -> None:
    """A replica cuts its log and reads what is left from its snapshot on, or from the start if that is cut off."""
    s.replicas[replica].log_end_offset = len(s.log)
    for offset in range(LOG_SIZE):
        if offset >= len(s.log):
            s.replicas[replica].remembered = remove(s.replicas[replica].remembered, offset)
    if s.replicas[replica].remembered == 0:
        for offset in range(len(s.log)):
            s.replicas[replica].remembered = insert(s.replicas[replica].remembered, offset)


# ------------------------------------------------------------------------------------------------------- what must hold


def written_once(s: State) -> bool:
    """TXN-1.once: no record is in the log twice.

    Harm: An idempotent producer has sent a batch again, and the batch is in the log twice.
    """
    return all(s.log[a].record != s.log[b].record for b in range(len(s.log)) for a in range(b))


def written_in_order(s: State) -> bool:
    """TXN-1.order: no record is in the log before one that was sent earlier.

    Harm: An idempotent producer's records are in the log in another order than it has sent them.
    """
    return all(s.log[a].record <= s.log[b].record for b in range(len(s.log)) for a in range(b))


def acknowledged_is_written(s: State) -> bool:
    """REP-1: whoever leads has every acknowledged record.

    Harm: A record was acknowledged, but a leader does not have it, so the record is lost.
    """
    return all(any(batch.record == record for batch in s.log) for record in range(s.producer.acknowledged))


# ------------------------------------------------------------------------------------------------ what must be possible


def all_is_acknowledged(s: State) -> bool:
    """The producer has a response for every record."""
    return s.producer.acknowledged == MAX_RECORDS


def all_is_in_doubt(s: State) -> bool:
    """Every record is written and replicated, and the producer has a response for none."""
    return len(s.log) == MAX_RECORDS and is_replicated(s, MAX_RECORDS - 1) and s.producer.acknowledged == 0


SPEC = Spec(
    name="idempotent_producer",
    doc="An idempotent producer with several batches in flight, while brokers restart and leaders change.",
    state=State,
    initial=initial,
    actions=(send, handle_produce, acknowledge, fetch, restart, elect_leader),
    invariants=(written_once, written_in_order, acknowledged_is_written),
    reachable=(all_is_acknowledged, all_is_in_doubt),
    columns="replicas",
)
LISTING = Listing()
