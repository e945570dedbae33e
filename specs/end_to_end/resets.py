"""When a member of `end_to_end` may follow auto.offset.reset to a later offset, and which records that excuses.

A reset needs a cause: the group has no committed offset, or the leader lacks the member's position. A follower that
lacks the position is no cause, since it may only lag behind. Both answer OFFSET_OUT_OF_RANGE, and that error can wait
in the member's buffer. So the member remembers where it has sent the fetch, and after a follower's error it reads from
the leader again.

Source: SubscriptionState and FetchCollector of Apache Kafka's consumer; KIP-392.
"""

from typing import Final

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.end_to_end import state
from logproof.specs.end_to_end.state import Reader, State
from logproof.specs.language import NONE, Bool, Expect, Int, ablation, action, bound, needs
from logproof.specs.offsets.group_offsets.state import MAX_FAULTS, MAX_OFFSET, MEMBER, OFFSET, READING

RESETS = bound(
    "resets",
    0,
    low=0,
    high=1,
    doc="1: retention moves the log start, and members may reset to later offsets",
    in_runs=1,
)

FOLLOWER_OUT_OF_RANGE_RESETS = ablation(
    "follower_out_of_range_resets",
    "A member takes OFFSET_OUT_OF_RANGE for the leader's if it has no preferred replica by now (Apache Kafka 4.4).",
    Expect("acknowledged_records_are_processed", 14, {"members": 1, "resets": 1}),
    finding="follower-reset",
)

# What a member has heard before its reset.
NO_OFFSET: Final = 0
"""A coordinator has answered that the group has no committed offset."""
BEFORE_LOG_START: Final = 1
"""Retention has removed the position from the log of a leader."""
UNKNOWN_TO_LEADER: Final = 2
"""A leader has refused the position, in `leader_refuse_position`."""
BUFFERED_ERROR: Final = 3
"""The member has come to an OFFSET_OUT_OF_RANGE in its buffer. The two causes above are answers that did not wait."""
CAUSE = Int(0, 3, names=("NO_OFFSET", "BEFORE_LOG_START", "UNKNOWN_TO_LEADER", "BUFFERED_ERROR"))


@upholds("END-1")
@needs(RESETS)
@action(start=OFFSET)
def leader_move_log_start(s: State, start: int) -> bool:
    """Retention or DeleteRecords removes committed records from the start of a leader's log."""
    if not RESETS or not s.log_start < start <= s.records.high_watermark:
        return False
    s.log_start = start
    return True


@upholds("END-1.processed")
@needs(RESETS * MAX_FAULTS)
@action(offset=Int(0, MAX_OFFSET - 1), is_replaced=Bool())
def leader_refuse_position(s: State, offset: int, is_replaced: bool) -> bool:
    """The log of a broker that acts as the leader ends before a position, or lacks its epoch. That is a fault.

    A leader that was replaced lacks the later records. The current one has all that members have read, so it can lack
    only a position that comes from a seek, or from another client's commit.
    """
    is_foreign = s.offsets.is_reset or s.offsets.is_overwritten
    if not RESETS or MAX_FAULTS == 0:
        return False
    if not is_foreign and not (is_replaced and offset > 0):
        return False  # END-1.processed: the leader lacks a position that a member has reached by reading
    s.outcomes[offset].is_refused_as_position = True
    return True


def leader_lacks(s: State, offset: int) -> bool:
    return offset < s.log_start or (offset < MAX_OFFSET and s.outcomes[offset].is_refused_as_position)


def can_fetch(s: State, member: int) -> bool:
    """A member fetches no partition of which it has a response in its buffer."""
    return RESETS > 0 and s.offsets.positions[member].stage == READING and s.readers[member].error_offset == NONE


@upholds("END-1")
@needs(RESETS)
@action(member=MEMBER)
def leader_name_preferred_replica(s: State, member: int) -> bool:
    """The leader answers a fetch with a follower in the member's rack, from which the member reads from now on."""
    if not can_fetch(s, member):
        return False
    s.readers[member].prefers_follower = True
    return True


@upholds("END-1")
@needs(RESETS)
@action(member=MEMBER)
def member_forget_preferred_replica(s: State, member: int) -> bool:
    """The preference expires after metadata.max.age.ms, whatever the member has in its buffer."""
    if not s.readers[member].prefers_follower:
        return False
    s.readers[member].prefers_follower = False
    return True


@upholds("END-1.processed")
@needs(RESETS)
@action(member=MEMBER)
def broker_answer_out_of_range(s: State, member: int) -> bool:
    """The broker that a member reads from lacks the fetched offset. Its error goes into the member's buffer.

    A follower may lack any offset, since it lags behind and has its own check of retention.
    """
    reader = s.readers[member]
    offset = s.offsets.positions[member].received
    if not can_fetch(s, member):
        return False
    if not reader.prefers_follower and not leader_lacks(s, offset):
        return False  # END-1.processed: the leader has the offset
    reader.error_offset = offset
    reader.is_error_from_follower = reader.prefers_follower
    return True


def error_demands_reset(s: State, member: int) -> bool:
    """The member's rule for the error in its buffer: it must be about the position, and come from the leader.

    Apache Kafka infers the sender from the preference that the member has now:
      1. The member fetches offset 3 from a follower, whose error waits in the buffer.
      2. The preference expires.
      3. The member takes the error for the leader's, and goes on at the end of the log, although the leader has 3.
    """
    reader = s.readers[member]
    blames_follower = reader.prefers_follower if FOLLOWER_OUT_OF_RANGE_RESETS else reader.is_error_from_follower
    return reader.error_offset == s.offsets.positions[member].processed and not blames_follower


def remove_error(reader: Reader) -> None:
    reader.error_offset = NONE
    reader.is_error_from_follower = False
    reader.prefers_follower = False


@upholds("END-1")
@needs(RESETS)
@action(member=MEMBER)
def member_discard_error(s: State, member: int) -> bool:
    """A member drops the error in its buffer, keeps its position, and sends its next fetch to the leader."""
    if s.readers[member].error_offset == NONE:
        return False
    remove_error(s.readers[member])
    return True


STEPS_OF_FETCHES = (
    leader_name_preferred_replica,
    member_forget_preferred_replica,
    broker_answer_out_of_range,
    member_discard_error,
)


@upholds("END-1")
@needs(RESETS)
@action(member=MEMBER, is_latest=Bool())
def member_set_reset_policy(s: State, member: int, is_latest: bool) -> bool:
    """A member that has no position is configured with auto.offset.reset=latest, or with earliest."""
    if not RESETS or s.offsets.positions[member].stage == READING:
        return False
    s.readers[member].resets_to_latest = is_latest
    return True


def note_answer(s: State, member: int, version: int) -> None:
    """An answer of the current coordinator is wrong if it lacks what an earlier coordinator has stored."""
    if RESETS and member != NONE:
        s.readers[member].answer = state.WRONG if version < s.offsets.inherited else state.CURRENT


def note_outdated_answer(s: State, member: int) -> None:
    if RESETS:
        s.readers[member].answer = state.OUTDATED


def note_beginning(s: State, member: int, offset: int) -> None:
    if RESETS:
        s.readers[member].has_no_offset = offset == NONE


@needs(RESETS)
@action(member=MEMBER, end=OFFSET, cause=CAUSE)
def follow_reset(s: State, member: int, end: int, cause: int) -> bool:  # noqa: PLR0911 - a guard for each cause
    """A member goes on at a later offset, after it has processed all that it had received before."""
    reader = s.readers[member]
    position = s.offsets.positions[member].processed
    if not RESETS:
        return False
    if cause == NO_OFFSET and not (reader.has_no_offset and position == 0):
        return False  # END-1.processed: the member has begun at a committed offset, and no broker has refused it
    if cause == BEFORE_LOG_START and position >= s.log_start:
        return False  # END-1.processed: each leader has had the position
    if cause == UNKNOWN_TO_LEADER and not (position < MAX_OFFSET and s.outcomes[position].is_refused_as_position):
        return False  # END-1.processed: no leader has refused the position
    if cause == BUFFERED_ERROR and not error_demands_reset(s, member):
        return False  # END-1.processed: the member has no error of the leader for its position
    if end > s.log_start and not reader.resets_to_latest:
        return False  # END-1.processed: with auto.offset.reset=earliest, the member goes on at the log start
    if cause == BUFFERED_ERROR:
        remove_error(reader)
    is_unknown = position < s.log_start or (cause != NO_OFFSET and leader_lacks(s, position))
    if is_unknown or (cause == NO_OFFSET and reader.answer == state.CURRENT):
        note_reset(s, member, end)
    elif cause == NO_OFFSET and reader.answer == state.OUTDATED:
        note_reset_by_outdated_answer(s, member, end)
    return True


def note_reset(s: State, member: int, offset: int) -> None:
    """Excuse the records from a member's position up to its new one."""
    for passed in range(MAX_OFFSET):
        if s.offsets.positions[member].processed <= passed < offset:
            s.outcomes[passed].is_reset_over = True


def note_reset_by_outdated_answer(s: State, member: int, offset: int) -> None:
    for passed in range(MAX_OFFSET):
        if s.offsets.positions[member].processed <= passed < offset:
            s.outcomes[passed].is_passed_by_outdated_answer = True
