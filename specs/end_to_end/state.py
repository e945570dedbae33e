"""The parts of `end_to_end`, and its state."""

from __future__ import annotations

from logproof.specs.language import Array, Bool, Include, Int, Maybe, Nested, Record
from logproof.specs.log import partition_log as log
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import MAX_OFFSET, MAX_WRITES, MEMBER

OF_REPLICAS = (
    log.replica_move_log_start,
    log.replica_lose_log,
    log.log_starts_are_committed,
    log.log_starts_never_go_back,
)
"""Retention shows here only in the reset of a position."""
OF_PRODUCERS = (
    log.producers_keep_their_order,
    log.any_two_records_are_in_order,
    log.only_committed_records_are_acknowledged,
)
"""The order in which a producer has sent its records is no part of the theorem."""
OF_CONSUMERS = log.consumer_seek, log.consumer_receive, log.consumer_has_skipped_a_replaced_record
RECORDS = Include(
    log.SPEC,
    under="records",
    bounds={"log_size": MAX_OFFSET},
    ids={log.CONSUMER: MEMBER},
    without=(*OF_REPLICAS, *OF_PRODUCERS, *OF_CONSUMERS),
)
"""The partition that the group reads. Its consumers are the applications of the members: to get a record is to process
it."""
OFFSETS_LOG = Include(
    log.SPEC,
    under="offsets_log",
    prefix="offsets_",
    bounds={"log_size": MAX_WRITES, "max_records": MAX_OFFSET + 2},
    ids={log.CONSUMER: MEMBER},
    without=(
        *OF_REPLICAS,
        *OF_PRODUCERS,
        *OF_CONSUMERS,
        log.log_commit,
        log.producer_learn_offset,
        log.consumers_see_the_log,
        log.polls_repeat_nothing,
        log.polls_skip_nothing,
    ),
)
"""The partition of `__consumer_offsets`, whose only producer is the coordinator. Record n + 1 commits the offset n, and
record 0 is a tombstone."""


class Outcome(Record):
    """What has become of the record at one offset. No action reads this."""

    acknowledged = Maybe(log.RECORD)
    """The record of which a producer was told that it has this offset."""
    processed = Maybe(log.RECORD)
    """The record that an application has got last from this offset."""
    times_processed = Int(0, 2)
    """2 stands for any larger number."""
    is_reset_over = Bool()
    """The reset of a position has gone past the record."""
    is_committed_over = Bool()
    """A client that is no member has committed a later offset."""


class State(offsets.State):
    """The offset of the group, the two logs, and the outcome of each record."""

    records: Nested[log.State] = Nested(RECORDS.state)
    offsets_log: Nested[log.State] = Nested(OFFSETS_LOG.state)
    outcomes = Array(Outcome, MAX_OFFSET)
