"""How many batches an idempotent producer may have in flight, if a broker remembers only the last few (KIP-98).

What is modelled: one producer that sends records, one a batch, to a partition whose replicas are always in sync.
Another replica may be elected while requests are at the old leader. Their responses are lost, and the producer sends
them again, oldest first. It may also give up its oldest batch after a while. A leader takes a batch for a duplicate if
it is among the last that it has appended, and refuses it as out of sequence if it is older. The producer concludes from
some refusals that records were lost. Then it raises its epoch, and writes all that is in flight again (KIP-360).

The right rule keeps every unfinished batch among those that the leader remembers. Apache Kafka's producer counts the
requests to each broker instead, so after an election it sends as many again, and the new leader forgets the older ones.

The shortest way to go wrong: record 0 is written, and another leader is elected before the response. The producer sends
record 1 there. The leader now remembers record 1 alone, and refuses record 0 when it comes again. The producer takes
that for lost data, and writes both records again.

Source: KIP-98, KIP-360; TransactionManager (canRetry) and InFlightRequests (canSendMore) of Apache Kafka's producer,
ProducerStateEntry and ProducerAppendInfo (checkSequence) of its brokers.
Left out: replicas that restart (see `specs.transactions.idempotent_producer`), records that a partition loses, and what
the producer sends after it has given up a batch or has raised its epoch. A broker of Apache Kafka responds to a request
before it reads the next one of that connection. So several batches are written and in doubt only if the network loses
responses.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Expect,
    Int,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    count,
    insert,
    remove,
)

RECORDS = bound("records", 8, low=1, high=16, doc="records that the producer sends")
REMEMBERED = bound("remembered", 3, low=1, high=5, doc="last batches that a leader remembers; five in Apache Kafka")

RECORD = Int(0, RECORDS - 1)
END = Int(0, RECORDS)

LIMIT_PER_BROKER = ablation(
    "limit_per_broker",
    "Apache Kafka up to 4.4: the limit of batches in flight counts only those at the current leader.",
    Expect("written_once", 6, {"records": 2, "remembered": 1}),
)
LIMIT_OF_UNFINISHED = ablation(
    "limit_of_unfinished",
    "The limit counts the unfinished batches wherever they are, but not the finished ones between them.",
    Expect("written_once", 15, {"records": 5, "remembered": 3}),
)


class State(Record):
    """The producer, and the partition, which has the records 0 to `written`, exclusive."""

    written = END
    sent = END
    at_leader = SetOf(RECORD)
    """Batches in flight that were first sent to the current leader."""
    at_others = SetOf(RECORD)
    """Batches in flight that were first sent to an earlier leader, and must be sent again."""
    last_acknowledged = Int(-1, RECORDS - 1)
    last_given_up = Int(-1, RECORDS - 1)
    """Like `last_acknowledged`, this is -1 while there is no such batch."""
    written_again = SetOf(RECORD)
    """The batches that were in flight when the producer raised its epoch."""


def initial(s: State) -> None:
    """Nothing is sent yet."""
    s.last_acknowledged = -1
    s.last_given_up = -1


def in_flight(s: State) -> int:
    """The batches of which the producer does not know yet whether they are written."""
    return int(s.at_leader | s.at_others)


def oldest(batches: int) -> int:
    """The oldest of some batches; `RECORDS` if there are none."""
    for record in range(RECORDS):
        if contains(batches, record):
            return record
    return RECORDS


def is_limit_reached(s: State) -> bool:
    """Whether the producer must wait for a response before it sends another batch."""
    if LIMIT_PER_BROKER:
        return count(s.at_leader) >= REMEMBERED
    if LIMIT_OF_UNFINISHED:
        return count(in_flight(s)) >= REMEMBERED
    return oldest(in_flight(s)) + REMEMBERED <= s.sent


def is_remembered(s: State, record: int) -> bool:
    """Whether the leader takes a batch for a duplicate if it comes again."""
    return s.written - REMEMBERED <= record < s.written


def is_taken_for_lost(s: State, record: int) -> bool:
    """Whether the producer concludes from the refusal of a batch that the partition has lost records.

    It does so if the batch is next after the last one that was acknowledged or given up.
    """
    return record == (s.last_acknowledged if s.last_given_up < 0 else s.last_given_up) + 1


@action()
def send(s: State) -> bool:
    """The producer sends its next record, unless too much is in flight or it has given up a batch."""
    if s.sent >= RECORDS or s.written_again != 0 or s.last_given_up >= 0 or is_limit_reached(s):
        return False
    s.at_leader = insert(s.at_leader, s.sent)
    s.sent += 1
    return True


@action(record=RECORD)
def handle_produce(s: State, record: int) -> bool:
    """A batch reaches the leader, which appends it or refuses it. One that comes again must be the oldest in flight."""
    if s.written_again != 0 or is_remembered(s, record):
        return False
    if not contains(s.at_leader, record) and record != oldest(in_flight(s)):
        return False
    if record == s.written:
        s.written += 1
        return True
    if not is_taken_for_lost(s, record):
        return False
    s.written_again = in_flight(s)
    return True


@action(record=RECORD)
def acknowledge(s: State, record: int) -> bool:
    """The producer gets the response that a batch is written.

    A leader responds in the order of its requests. It confirms a batch that comes again only if it remembers it.
    """
    if record >= s.written or s.written_again != 0:
        return False
    if record != oldest(s.at_leader) and (record != oldest(in_flight(s)) or not is_remembered(s, record)):
        return False
    s.at_leader = remove(s.at_leader, record)
    s.at_others = remove(s.at_others, record)
    s.last_acknowledged = max(s.last_acknowledged, record)
    return True


@action()
def give_up(s: State) -> bool:
    """The oldest batch in flight has reached delivery.timeout.ms."""
    record = oldest(in_flight(s))
    if record >= RECORDS or s.written_again != 0:
        return False
    s.at_leader = remove(s.at_leader, record)
    s.at_others = remove(s.at_others, record)
    s.last_given_up = record
    return True


@action()
def elect_leader(s: State) -> bool:
    """Another replica leads.

    It has all that is written, and the producer gets no more responses from the old leader.
    """
    if s.at_leader == 0 or s.written_again != 0:
        return False
    s.at_others = s.at_others | s.at_leader
    s.at_leader = 0
    return True


def written_once(s: State) -> bool:
    """TXN-1.once: the producer writes nothing again that is written.

    Harm: An idempotent producer has sent a batch again, and the batch is in the log twice.
    """
    return not any(contains(s.written_again, record) for record in range(s.written))


def batch_is_lost_and_written_again(s: State) -> bool:
    """The producer raises its epoch for good reason: it has given up a batch that was never written."""
    return s.written_again != 0 and s.last_given_up == s.written


def all_in_flight_is_in_doubt(s: State) -> bool:
    """As many batches are in flight as a leader remembers, all are written, and another leader must confirm them."""
    return count(s.at_others) == REMEMBERED and s.written == s.sent


SPEC = Spec(
    name="in_flight_batches",
    doc="How many batches an idempotent producer may have in flight, if a broker remembers only the last few.",
    state=State,
    initial=initial,
    actions=(send, handle_produce, acknowledge, give_up, elect_leader),
    invariants=(written_once,),
    reachable=(batch_is_lost_and_written_again, all_in_flight_is_in_doubt),
)
LISTING = Listing()
