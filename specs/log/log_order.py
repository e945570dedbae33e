"""The append-only log that a partition promises its users: a total order of records whose committed prefix is final.

This is the most abstract spec of the log, and the specs of replication refine it. Producers send records. Some of them
are committed, each at the next offset. A committed record never changes, moves or disappears.

Source: the Apache Kafka documentation, "Replication" and "Guarantees"; Kreps, The Log.
Left out: uncommitted records in the log, consumers, retention, compaction, more than one partition.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import NONE, Array, Int, Maybe, Record, Spec, action, bound

LOG_SIZE = bound("log_size", 3, low=1, high=8, doc="records that fit the log")
MAX_RECORDS = bound("max_records", 4, low=1, high=8, doc="records that producers send")

RECORD = Int(0, MAX_RECORDS - 1)


class State(Record):
    """Records 0 to `produced` - 1 have been sent. Records below `high_watermark`, an exclusive end, are committed."""

    produced = Int(0, MAX_RECORDS)
    committed = Array(Maybe(RECORD), LOG_SIZE)
    high_watermark = Int(0, LOG_SIZE)


def initial(s: State) -> None:
    """No record has been sent."""


@action()
def produce(s: State) -> bool:
    """A producer sends the next record, which may never be committed."""
    if s.produced >= MAX_RECORDS:
        return False
    s.produced = s.produced + 1
    return True


@action(record=RECORD)
def commit(s: State, record: int) -> bool:
    """A record that was sent, and is not committed yet, is committed at the next offset."""
    if record >= s.produced or s.high_watermark >= LOG_SIZE:
        return False
    if any(s.committed[offset] == record for offset in range(LOG_SIZE)):
        return False
    s.committed[s.high_watermark] = record
    s.high_watermark = s.high_watermark + 1
    return True


def no_record_committed_twice(s: State) -> bool:
    """LOG-2.total: no record is committed at two offsets."""
    return all(
        s.committed[a] != s.committed[b] for a in range(LOG_SIZE) for b in range(LOG_SIZE) if a < b < s.high_watermark
    )


def log_has_no_gaps(s: State) -> bool:
    """LOG-2.total: every offset below the high watermark holds a record that was sent, and no other offset does."""
    return all((0 <= s.committed[offset] < s.produced) == (offset < s.high_watermark) for offset in range(LOG_SIZE))


def free_offsets_are_empty(s: State) -> bool:
    """No offset from the high watermark on holds a record, not even one that has yet to be sent."""
    return all(s.committed[offset] == NONE for offset in range(LOG_SIZE) if offset >= s.high_watermark)


def committed_records_are_final(before: State, after: State) -> bool:
    """LOG-1.final: the high watermark never goes back, and committed records neither change nor disappear."""
    return after.high_watermark >= before.high_watermark and all(
        after.committed[offset] == before.committed[offset]
        for offset in range(LOG_SIZE)
        if offset < before.high_watermark
    )


def log_is_full(s: State) -> bool:
    """Every offset holds a committed record."""
    return s.high_watermark == LOG_SIZE


def record_is_passed_over(s: State) -> bool:
    """A record is committed before one that was sent earlier, so the log's order differs from the order of sending."""
    return s.high_watermark > 0 and s.committed[0] > 0


SPEC = Spec(
    name="log_order",
    doc="The append-only log with a committed prefix that users are promised.",
    state=State,
    initial=initial,
    actions=(produce, commit),
    invariants=(no_record_committed_twice, log_has_no_gaps),
    step_properties=(committed_records_are_final,),
    reachable=(log_is_full, record_is_passed_over),
    auxiliary_invariants=(free_offsets_are_empty,),
)
LISTING = Listing()
