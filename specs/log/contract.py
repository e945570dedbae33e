"""What the clients of one partition may see: any implementation can follow this spec, whatever happens inside it.

Log each `send` before the request leaves the client, and `acknowledge` and `read` when the response has arrived. A
record is any value that identifies it. Crashes need no step, and a send whose outcome is unknown needs no second one.
Offsets may have gaps. A client that sends a record again logs another `send`, which permits another copy in the log.
Between `begin_final_read` and `reach_end`, every record must be read that was ever acknowledged or read. Without
`begin_final_read`, all reads count, and a trace without any `read` is only checked for the end of its log.

Source: the Apache Kafka documentation, "Guarantees" and "Message Delivery Semantics". `specs.log.log_order` refines it.
Left out: retention, compaction, transactions.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.contract_rules import Rule, enforce
from logproof.specs.language import NONE, Array, Bool, Expect, Id, Int, Maybe, Record, Spec, ablation, action, bound
from logproof.specs.log.log_order import LOG_SIZE, MAX_RECORDS

MAX_SENDS = bound("max_sends", 2, low=1, high=4, doc="times that one record is sent")

RECORD = Id("record", MAX_RECORDS)
OFFSET = Int(0, LOG_SIZE - 1)
END_OFFSET = Int(0, LOG_SIZE)

OFFSET_USED_TWICE = ablation(
    "offset_used_twice",
    "An offset that clients have seen gets another record, as after the loss of a log's tail.",
    Expect("seen_records_are_final", 4, {}),
)


class Sent(Record):
    """How often a record was sent, and at how many offsets it was seen. It can't be below `lowest_offset`."""

    sends = Int(0, MAX_SENDS)
    copies = Int(0, MAX_SENDS)
    lowest_offset = END_OFFSET


class State(Record):
    """`log` has the record that clients have seen at each offset, and `end_offset` is after the highest of these.

    `seen_offsets` counts these offsets, and `read_offsets` those of them that a consumer has read.
    """

    log = Array(Maybe(RECORD), LOG_SIZE)
    end_offset = END_OFFSET
    records = Array(Sent, RECORD)
    is_read = Array(Bool(), LOG_SIZE)
    seen_offsets = END_OFFSET
    read_offsets = END_OFFSET
    has_final_read = Bool()


def initial(s: State) -> None:
    """No record has been sent."""


@action(record=RECORD)
def send(s: State, record: int) -> bool:
    """A producer is about to send a record, for the first time or again."""
    sent = s.records[record]
    if sent.sends >= MAX_SENDS:
        return False
    if sent.copies == sent.sends:  # no earlier send may still arrive
        sent.lowest_offset = s.end_offset
    sent.sends += 1
    return True


def see(s: State, record: int, offset: int) -> bool:
    """A client learns that a record is at an offset."""
    sent = s.records[record]
    if s.log[offset] == record:
        return True
    if s.log[offset] != NONE and not OFFSET_USED_TWICE and enforce(Rule.ONE_RECORD_PER_OFFSET):
        return False
    if sent.sends == 0 and enforce(Rule.RECORD_WAS_SENT):
        return False
    if 0 < sent.sends == sent.copies and enforce(Rule.NO_DUPLICATES):
        return False
    if offset < sent.lowest_offset and enforce(Rule.REAL_TIME_ORDER):
        return False
    if s.log[offset] == NONE:
        s.seen_offsets += 1
    s.log[offset] = record
    sent.copies = min(sent.copies + 1, sent.sends)
    s.end_offset = max(s.end_offset, offset + 1)
    return True


@action(record=RECORD, offset=OFFSET)
def acknowledge(s: State, record: int, offset: int) -> bool:
    """A producer is told that its record is committed at an offset."""
    return see(s, record, offset)


@action(record=RECORD, offset=OFFSET)
def read(s: State, record: int, offset: int) -> bool:
    """A consumer gets a record with its offset."""
    if not see(s, record, offset):
        return False
    if not s.is_read[offset]:
        s.is_read[offset] = True
        s.read_offsets += 1
    return True


@action()
def begin_final_read(s: State) -> bool:
    """A reader that must get everything begins. It must also get the records that others have read before."""
    for offset in range(s.end_offset):
        s.is_read[offset] = False
    s.has_final_read = True
    s.read_offsets = 0
    return True


@action(end_offset=END_OFFSET)
def reach_end(s: State, end_offset: int) -> bool:
    """A reader that must get everything, such as the last one of a test, finds the end of the log."""
    if end_offset < s.end_offset and enforce(Rule.END_COVERS_RECORDS):
        return False
    has_readers = s.has_final_read or s.read_offsets > 0
    if has_readers and s.read_offsets < s.seen_offsets and enforce(Rule.FINAL_READ_IS_COMPLETE):  # noqa: SIM103 - a guard
        return False
    return True


def seen_records_are_final(before: State, after: State) -> bool:
    """LOG-1: a record that clients have seen at an offset stays there.

    Harm: Clients have seen two different records at the same offset.
    """
    return all(after.log[offset] == before.log[offset] for offset in range(LOG_SIZE) if before.log[offset] != NONE)


def records_were_sent(s: State) -> bool:
    """No record is in the log more often than it was sent."""
    return all(s.records[record].copies <= s.records[record].sends for record in range(MAX_RECORDS))


def retry_is_duplicated(s: State) -> bool:
    """A record that was sent twice is in the log twice."""
    return MAX_SENDS < 2 or LOG_SIZE < 2 or any(s.records[record].copies > 1 for record in range(MAX_RECORDS))


SPEC = Spec(
    name="log_contract",
    doc="What the clients of a partition may see, in any implementation: one order of records, which is final.",
    state=State,
    initial=initial,
    actions=(send, acknowledge, read, begin_final_read, reach_end),
    invariants=(records_were_sent,),
    step_properties=(seen_records_are_final,),
    reachable=(retry_is_duplicated,),
    defaults={"log_size": 2, "max_records": 2},
)
LISTING = Listing(is_slow=True)
