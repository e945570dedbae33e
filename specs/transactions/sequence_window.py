"""The idempotent producer in a form that can be proved for logs of any length and any number of batches in flight.

What is modelled: as in `specs.transactions.idempotent_producer`, a producer whose batches arrive at any time, any
number of times, and replicas that lead in turn. A replica remembers the last `window` batches of its log, and the
producer has at most so many in flight. If the oldest of them is refused, the producer writes all of them again in a new
epoch (KIP-360). No action has a loop over the log, so the prover can quantify over its offsets.

Source: KIP-98, KIP-360; ProducerStateEntry (NUM_BATCHES_TO_RETAIN) and ProducerAppendInfo of Apache Kafka.
Left out: restarts and late batches of an old epoch, which `specs.transactions.idempotent_producer` has, and what it
leaves out.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import Array, Expect, Id, Int, Record, Spec, ablation, action, bound

REPLICAS = bound("replicas", 3, low=1, high=5, doc="replicas of the partition")
MAX_RECORDS = bound("max_records", 8, low=1, high=20, doc="records that the producer sends, one a batch")
WINDOW = bound("window", 5, low=1, high=8, doc="batches in flight, and batches that a replica remembers")
MAX_EPOCH = bound("max_epoch", 1, low=1, high=4, doc="last epoch of the producer; the first is 0")

REPLICA = Id("replica", REPLICAS)
COUNT = Int(0, MAX_RECORDS)
EPOCH = Int(0, MAX_EPOCH)

ONE_BATCH_REMEMBERED = ablation(
    "one_batch_remembered",
    "P02, KAFKA-5494: a replica remembers only the last batch, although several may be in flight.",
    Expect("written_once_and_in_order", 6, {}),
)
ONE_MORE_IN_FLIGHT = ablation(
    "one_more_in_flight",
    "The producer has one batch more in flight than a replica remembers.",
    Expect("written_once_and_in_order", 14, {}),
)
ANY_FIRST_SEQUENCE = ablation(
    "any_first_sequence",
    "A leader without records takes a producer's first batch whatever its sequence number.",
    Expect("written_once_and_in_order", 3, {}),
)
ACKNOWLEDGED_BEFORE_REPLICATION = ablation(
    "acknowledged_before_replication",
    "A leader confirms a retry at once, although the batch may not be replicated yet.",
    Expect("written_once_and_in_order", 7, {}),
)


class Batch(Record):
    """A record in the log, with the epoch and the sequence number that it was sent with."""

    record = COUNT
    epoch = EPOCH
    sequence = COUNT


class State(Record):
    """The producer has sent the records below `sent`, and numbers those from `first` on in its present epoch.

    Each replica has the log up to its offset in `ends`. What lies beyond the leader's has no meaning.
    """

    epoch = EPOCH
    first = COUNT
    sent = COUNT
    acknowledged = COUNT
    leader = REPLICA
    log = Array(Batch, MAX_RECORDS)
    ends = Array(COUNT, REPLICA)


@action(leader=REPLICA)
def initial(s: State, leader: int) -> None:
    """Nothing is sent yet."""
    s.leader = leader


def next_sequence(s: State) -> int:
    """The sequence number that the leader expects in the producer's epoch."""
    end = s.ends[s.leader]
    return s.log[end - 1].sequence + 1 if end > 0 and s.log[end - 1].epoch == s.epoch else 0


def is_remembered(s: State, record: int, below: int) -> bool:
    """Whether the leader recognises a batch at an offset below a given one. Its sequence number says where to look."""
    end = s.ends[s.leader]
    offset = end - (next_sequence(s) - (record - s.first))
    if not max(0, end - (1 if ONE_BATCH_REMEMBERED else WINDOW)) <= offset < below:
        return False
    return s.log[offset].epoch == s.epoch and s.log[offset].sequence == record - s.first


@action()
def send(s: State) -> bool:
    """The producer sends its next record, if the window has room."""
    if s.sent >= MAX_RECORDS or s.sent - s.acknowledged >= WINDOW + (1 if ONE_MORE_IN_FLIGHT else 0):
        return False
    s.sent = s.sent + 1
    return True


@action(record=Int(0, MAX_RECORDS - 1))
def handle_produce(s: State, record: int) -> bool:
    """A batch arrives, and is appended if it is the next one. If the oldest is refused, the producer begins anew."""
    end = s.ends[s.leader]
    if not s.first <= record < s.sent or end >= MAX_RECORDS or is_remembered(s, record, end):
        return False
    if record - s.first == next_sequence(s) or (ANY_FIRST_SEQUENCE and end == 0):
        s.log[end].record = record
        s.log[end].epoch = s.epoch
        s.log[end].sequence = record - s.first
        s.ends[s.leader] = end + 1
        return True
    if record != s.acknowledged or s.epoch >= MAX_EPOCH:
        return False
    s.epoch = s.epoch + 1
    s.first = record
    return True


@action()
def acknowledge(s: State) -> bool:
    """The producer learns that all replicas have its oldest record in flight."""
    high_watermark = s.ends[s.leader]
    for r in range(REPLICAS):
        if not ACKNOWLEDGED_BEFORE_REPLICATION:
            high_watermark = min(high_watermark, s.ends[r])
    if s.acknowledged >= s.sent or not is_remembered(s, s.acknowledged, high_watermark):
        return False
    s.acknowledged = s.acknowledged + 1
    return True


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower copies the next batch."""
    if s.ends[follower] >= s.ends[s.leader]:
        return False
    s.ends[follower] = s.ends[follower] + 1
    return True


@action(replica=REPLICA)
def elect_leader(s: State, replica: int) -> bool:
    """Another replica leads, and the others truncate what it does not have."""
    if replica == s.leader:
        return False
    s.leader = replica
    end = s.ends[replica]
    for r in range(REPLICAS):
        s.ends[r] = min(s.ends[r], end)
    return True


def written_once_and_in_order(s: State) -> bool:
    """TXN-1.once, TXN-1.order: record number n is at offset n, so none is repeated, skipped or overtaken.

    Harm: A record of an idempotent producer is repeated, skipped or overtaken in the log.
    """
    return all(offset >= s.ends[s.leader] or s.log[offset].record == offset for offset in range(MAX_RECORDS))


def sequences_are_offsets(s: State) -> bool:
    """The producer never has to begin anew, so the sequence number of each batch is its offset."""
    return (s.epoch, s.first) == (0, 0) and all(
        offset >= s.ends[s.leader] or (s.log[offset].epoch == 0 and s.log[offset].sequence == offset)
        for offset in range(MAX_RECORDS)
    )


def logs_end_within_the_window(s: State) -> bool:
    """Every replica has all that is acknowledged and only what was sent, and no more than a window is in flight."""
    return s.sent - s.acknowledged <= WINDOW and all(
        s.acknowledged <= s.ends[r] <= s.ends[s.leader] <= s.sent for r in range(REPLICAS)
    )


def window_has_moved(s: State) -> bool:
    """A record is acknowledged."""
    return s.acknowledged > 0


SPEC = Spec(
    name="sequence_window",
    doc="The idempotent producer as it is proved: a window of batches in flight, and replicas that lead in turn.",
    state=State,
    initial=initial,
    actions=(send, handle_produce, acknowledge, fetch, elect_leader),
    invariants=(written_once_and_in_order, sequences_are_offsets, logs_end_within_the_window),
    reachable=(window_has_moved,),
)
LISTING = Listing()
