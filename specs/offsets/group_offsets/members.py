"""The members of `group_offsets`: they take the partition, begin at its committed offset, process and commit.

Members either process records and then commit (at least once), or *commit first* (at most once). A member that commits
first holds the polled records back until their commit is acknowledged.

The protocol of the group decides who may take the partition. `specs.log.partition_log` says which records a poll
returns, and `specs.offsets.consumer` says when a position is reset.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False. `count_fault` limits how many rare events a
search tries. The spec counts how often one record is processed, the one at `WATCHED_OFFSET`.

Source: KafkaConsumer, ConsumerCoordinator and CommitRequestManager of Apache Kafka.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Maybe, action, needs, not_local, step_of
from logproof.specs.offsets.group_offsets import ablations, state
from logproof.specs.offsets.group_offsets.roles import BOOKKEEPING, OUTDATED_ANSWER
from logproof.specs.offsets.group_offsets.state import (
    MAX_COMMITS,
    MAX_FAULTS,
    MEMBER,
    METADATA,
    OFFSET,
    VERSION,
    WATCHED_OFFSET,
    Offsets,
    Position,
    State,
)


@upholds("OFF-2.next")
@step_of("member")
@action(member=MEMBER)
def member_take(s: State, member: int) -> bool:
    """A member takes the partition. It has no position yet."""
    position = s.offsets.positions[member]
    if position.stage != state.NO_OWNER:
        return False
    position.stage = state.OWNER
    return True


def move(position: Position, offset: int) -> None:
    """Let a member read from an offset on, as if it had committed that."""
    position.stage = state.READING
    position.fetched = NONE
    position.metadata = 0
    position.received = offset
    position.processed = offset
    position.acknowledged = offset
    position.sent = NONE
    position.is_reset = False
    position.has_commit_failed = False


@upholds("OFF-2.next", "OFF-2.all", "OFF-2.once")
@step_of("member")
@action(member=MEMBER, offset=Maybe(OFFSET), metadata=METADATA)
def member_begin(s: State, member: int, offset: int, metadata: int) -> bool:
    """A member begins at the offset that the coordinator has answered. Without an offset, it tries offset 0."""
    position = s.offsets.positions[member]
    if position.stage != state.FETCHED or position.fetched != offset or position.metadata != metadata:
        return False
    move(position, max(offset, 0))
    return True


@upholds("OFF-2.all")
@step_of("member")
@not_local("a replaced coordinator's answer is no message, so the member reads the log")
@needs(MAX_FAULTS)
@OUTDATED_ANSWER
@action(member=MEMBER, version=VERSION, offset=Maybe(OFFSET), metadata=METADATA)
def member_begin_at_outdated_answer(s: State, member: int, version: int, offset: int, metadata: int) -> bool:
    """A member begins at an outdated OffsetFetch response, which Apache Kafka allows.

    The response is from a replaced coordinator, or from before the member took the partition. The member may then
    repeat records, so the at-most-once property excuses the run (`is_answer_outdated`).
    """
    o = s.offsets
    position = o.positions[member]
    if position.stage not in (state.OWNER, state.FETCHED) or not state.says(o, version, offset, metadata):
        return False
    move(position, max(offset, 0))
    position.version = o.end
    o.is_answer_outdated = True
    return state.count_fault(o)


@upholds("OFF-2.all")
@step_of("member")
@action(member=MEMBER, end=OFFSET)
def member_receive(s: State, member: int, end: int) -> bool:
    """A poll returns the next records of the partition."""
    position = s.offsets.positions[member]
    if position.stage != state.READING or end <= position.received:
        return False
    position.received = end
    return True


@upholds("OFF-2.all", "OFF-2.once")
@step_of("member")
@action(member=MEMBER, end=OFFSET)
def member_process(s: State, member: int, end: int) -> bool:
    """The application processes records that it has received."""
    o = s.offsets
    position = o.positions[member]
    if position.is_reset:
        return process_after_reset(o, end)
    if not position.processed < end <= position.received:
        return False  # OFF-2.once: the member has processed these records already, or has not received them
    if o.commits_first and end > position.acknowledged and not ablations.PROCESSED_BEFORE_ACKNOWLEDGEMENT:
        return False  # OFF-2.once: no commit of these records is acknowledged
    if position.processed <= WATCHED_OFFSET < end:
        o.times_processed = min(o.times_processed + 1, 2)
    position.processed = end
    return True


def process_after_reset(o: Offsets, end: int) -> bool:
    """After a reset, the spec lets a member that commits first process any record, since it may hold older ones.

    This run needs that freedom, and so the at-most-once property assumes that no position is reset:
      1. The member polls the records 3 and 4, commits offset 5, and holds them back.
      2. Retention removes the records before 9, and the member's position is reset to 9.
      3. The commit is acknowledged, and the application processes 3 and 4, which are before its position.
    """
    if end == WATCHED_OFFSET + 1:
        o.times_processed = min(o.times_processed + 1, 2)
    return end > 0


@upholds("OFF-2")
@step_of("member")
@needs(MAX_FAULTS)
@action(member=MEMBER, offset=OFFSET)
def member_reset_position(s: State, member: int, offset: int) -> bool:
    """The position does not exist in the partition. The member follows auto.offset.reset, or a truncation (KIP-320)."""
    o = s.offsets
    position = o.positions[member]
    if position.stage != state.READING or not state.count_fault(o):
        return False
    move(position, offset)
    position.is_reset = o.commits_first
    outdate_commits(o, member)
    o.is_passed_over = o.is_passed_over or offset > WATCHED_OFFSET
    o.is_reset = True
    return True


@upholds("OFF-2.all", "OFF-2.next")
@step_of("member")
@action(member=MEMBER, offset=OFFSET, metadata=METADATA)
def member_send_commit(s: State, member: int, offset: int, metadata: int) -> bool:
    """A member commits what it has processed. If it commits first, it commits what it has received."""
    o = s.offsets
    position = o.positions[member]
    may_be_ahead = o.commits_first or ablations.COMMIT_OF_PREFETCHED_RECORDS
    if position.stage != state.READING or o.sent >= MAX_COMMITS:
        return False
    if position.has_commit_failed and ablations.COMMITS_STOP_AFTER_FAILURE:
        return False
    if offset > (position.received if may_be_ahead else position.processed):
        return False  # OFF-2.all: the commit covers records that are not processed
    if offset < max(position.acknowledged, position.sent):
        return False  # OFF-2.next: the commit goes back
    request = o.commits[o.sent]
    request.stage = state.SENT
    request.member = member
    request.offset = offset
    request.metadata = metadata
    request.fetched_version = position.version
    request.is_current = True
    o.sent = o.sent + 1
    position.sent = offset
    position.has_commit_failed = False
    return True


def awaits_commit(position: Position) -> bool:
    """Whether a member's last commit covers further records, and has neither succeeded nor failed yet."""
    return position.sent > position.acknowledged and not position.has_commit_failed


@upholds("OFF-2")
@step_of("member")
@needs(MAX_FAULTS)
@BOOKKEEPING
@action(member=MEMBER, offset=OFFSET)
def member_give_up_commit(s: State, member: int, offset: int) -> bool:
    """A member's commit is refused, or gets no response in time. It may be stored all the same.

    If that is the commit for which the member waits, it stops waiting. The failure of an earlier commit changes
    nothing. If `MAX_FAULTS` is 0, no commit fails at all.
    """
    position = s.offsets.positions[member]
    if offset != position.sent or not awaits_commit(position):
        return MAX_FAULTS > 0
    position.has_commit_failed = True
    return state.count_fault(s.offsets)


@upholds("OFF-2")
@step_of("member")
@action(member=MEMBER)
def member_drop(s: State, member: int) -> bool:
    """A member hears that it has lost the partition, or it crashes."""
    if s.offsets.positions[member].stage == state.NO_OWNER:
        return False
    drop_position(s.offsets, member)
    return True


@upholds("OFF-2.next")
@step_of("member")
@BOOKKEEPING  # with transactions, a member just drops the partition
@action(member=MEMBER)
def member_hand_over(s: State, member: int) -> bool:
    """A member gives up the partition in good order: its last commit, if it has sent any, covers all it has received.

    It waits for that commit. Whether it succeeds is not up to the member. If it fails, the next owner repeats records.
    Otherwise `stop` notes where the next owner must begin, for the property `next_owner_goes_on`.
    """
    o = s.offsets
    position = o.positions[member]
    may_read_on = ablations.PROCESSING_WHILE_REVOKING or ablations.REVOKED_WITHOUT_COMMIT
    if position.sent != NONE and position.received > position.sent and not may_read_on:
        return False
    if awaits_commit(position) and not ablations.HANDOVER_DOES_NOT_WAIT:
        return False  # OFF-2.next: the last commit is still under way
    if awaits_commit(position) or (position.sent != NONE and state.committed_offset(o) == position.sent):
        o.stop = position.received
    return member_drop(s, member)


def drop_position(o: Offsets, member: int) -> None:
    move(o.positions[member], 0)
    o.positions[member].stage = state.NO_OWNER
    o.positions[member].version = 0
    outdate_commits(o, member)


def outdate_commits(o: Offsets, member: int) -> None:
    """Mark the member's unacknowledged commits as belonging to a position that it has given up.

    Otherwise a late acknowledgement would let a member that commits first process records from its next position.
    """
    for commit in range(MAX_COMMITS):
        if o.commits[commit].member == member and o.commits[commit].stage != state.ACKNOWLEDGED:
            o.commits[commit].is_current = False
