"""What must hold for the committed offset of one partition, and which states must be reachable.

An invariant takes one state, and a step property takes the states before and after any action. A function whose
docstring begins with the id of a guarantee is a property; docs/reference/guarantees.md lists the ids.

*Version* n is the committed offset after the first n replicated writes of the coordinator. An *answer* is a response to
OffsetFetch. At-least-once and at-most-once (OFF-2) are stated for one record, the one at `WATCHED_OFFSET`. Z3 proves
them for each value of that constant, and so for all records.

Kafka promises these two only under conditions, which are the first functions below. Each is marked as `assumed`, or as
`proved_by` other specs. For at-most-once, a member commits offset 5 *before* it processes record 4. The numbered runs
show how that record is processed twice all the same if a condition is false.
"""

from __future__ import annotations

from logproof.specs.catalogue import assumptions
from logproof.specs.catalogue.hypotheses import assumed, proved_by
from logproof.specs.language import NONE
from logproof.specs.offsets.group_offsets import state
from logproof.specs.offsets.group_offsets.state import MEMBERS, WATCHED_OFFSET, State


@assumed(assumptions.ONLY_MEMBERS_COMMIT)
def only_members_have_committed(s: State) -> bool:
    """Whether no other client has committed, and the offset was not removed.

    1. A member commits offset 5, and processes record 4.
    2. An operator resets the offset to 0, so the next owner processes record 4 again.
    """
    return not s.offsets.is_overwritten


@assumed(assumptions.NO_POSITION_RESET)
def no_position_was_reset(s: State) -> bool:
    """Whether no member's position was reset.

    1. A member commits offset 5, and processes record 4.
    2. Its position is out of range, and auto.offset.reset=earliest takes it back to record 4 or before.
    """
    return not s.offsets.is_reset


@assumed(assumptions.ONLY_MEMBERS_COMMIT, assumptions.NO_POSITION_RESET)
def nobody_has_passed_over_the_record(s: State) -> bool:
    """Whether no reset and no commit of another client has jumped over the watched record, as `latest` would."""
    return not s.offsets.is_passed_over


@assumed(assumptions.CURRENT_COORDINATOR_ANSWERS)
def members_have_begun_at_current_answers(s: State) -> bool:
    """Whether no member has begun at an outdated answer.

    1. The coordinator is replaced, and does not know it. It has offset 2.
    2. A member commits offset 5 at the new coordinator, and processes record 4.
    3. The next owner asks the old coordinator, begins at offset 2, and processes record 4 again.
    """
    return not s.offsets.is_answer_outdated


@assumed(assumptions.CURRENT_COORDINATOR_ANSWERS)
def is_answer_current(before: State, after: State) -> bool:
    """Whether a member that begins to read in this step does so at a current answer.

    `faults` counts rare events. There are two actions by which a member begins, and only the one for an outdated answer
    increments it.
    """
    return after.offsets.faults == before.offsets.faults


@assumed(assumptions.COMMITS_KEEP_THEIR_ORDER)
def commits_have_kept_their_order(s: State) -> bool:
    """Whether no commit of a member has overtaken an earlier one.

    1. A member commits offset 3, and gives up waiting for the response.
    2. It commits offset 5, and processes record 4.
    3. The first commit arrives now. The next owner begins at offset 3, and processes record 4 again.
    """
    return not s.offsets.is_reordered


@proved_by("classic_group_offsets", "consumer_group_offsets")
def commits_come_in_turn(s: State) -> bool:
    """OFF-1.fenced, OFF-2: between a member's fetch of the offset and its commit, no other member's commit is stored.

    Otherwise two members could both begin at offset 4, both commit 5, and both process record 4. This spec has no
    generations or epochs that would prevent that, so it takes this for granted. The specs of the two rebalance
    protocols prove it.
    """
    return not s.offsets.is_contested


def acknowledged_commits_are_kept(s: State) -> bool:
    """OFF-1.kept: the log has each acknowledged commit, whichever broker is the coordinator by now.

    Harm: A commit was acknowledged and is lost, so records are processed again.
    """
    o = s.offsets
    return all(
        0 < commit.version <= o.end and o.log[commit.version].offset == commit.offset
        for commit in o.commits
        if commit.stage == state.ACKNOWLEDGED
    )


def answers_have_acknowledged_commits(s: State) -> bool:
    """OFF-1.last: the coordinator answers with the last acknowledged commit, or with a later write.

    Harm: A commit was acknowledged, but the coordinator returns an older offset.
    """
    o = s.offsets
    return o.answered == NONE or all(
        0 < commit.version <= o.answered for commit in o.commits if commit.stage == state.ACKNOWLEDGED
    )


def answers_never_go_back(before: State, after: State) -> bool:
    """OFF-1.last: an answer has no earlier version than the answer before it, also after a fail-over.

    Otherwise a member could begin before records that an earlier owner was told are committed.
    """
    return after.offsets.answered == NONE or after.offsets.answered >= before.offsets.answered


def is_at_least_once(s: State) -> bool:
    """Whether members commit after processing, and nobody has skipped the watched record on purpose."""
    return not s.offsets.commits_first and nobody_has_passed_over_the_record(s)


def no_record_is_skipped(s: State) -> bool:
    """OFF-2.all: if members commit after processing, neither a commit nor a member passes an unprocessed record.

    Harm: A reader goes on beyond a record that it has never got.
    """
    o = s.offsets
    is_passed = state.committed_offset(o) > WATCHED_OFFSET or any(
        position.processed > WATCHED_OFFSET for position in o.positions
    )
    return not is_at_least_once(s) or not is_passed or o.times_processed > 0


def is_at_most_once(s: State) -> bool:
    """Whether members commit first, and nothing has happened after which Kafka delivers committed records again."""
    return (
        s.offsets.commits_first
        and only_members_have_committed(s)
        and no_position_was_reset(s)
        and members_have_begun_at_current_answers(s)
        and commits_have_kept_their_order(s)
        and commits_come_in_turn(s)
    )


def no_record_is_processed_twice(s: State) -> bool:
    """OFF-2.once: if members commit before processing, no record is processed twice.

    Harm: A record is processed twice, although members commit before they process.
    """
    return not is_at_most_once(s) or s.offsets.times_processed <= 1


def next_owner_goes_on(before: State, after: State) -> bool:
    """OFF-2.next: the next owner begins just where the last one has stopped: it neither repeats nor skips a record.

    A handover is orderly if the last owner has waited for its last commit. The field `stop` then has that owner's
    position, and becomes NONE again with the next stored write. Only a member whose answer has the newest version
    counts as the next owner. A member with an older answer has asked before the handover was complete.

    Harm: After an orderly handover, the next owner repeats or skips records.
    """
    o = before.offsets
    if o.stop == NONE or not is_answer_current(before, after):
        return True
    return all(
        after.offsets.positions[m].received == o.stop and after.offsets.positions[m].processed == o.stop
        for m in range(MEMBERS)
        if o.positions[m].stage == state.FETCHED and after.offsets.positions[m].stage == state.READING
        if o.positions[m].version == o.end
    )


def offsets_expire_when_due(before: State, after: State) -> bool:
    """OFF-3: only an offset beyond its retention expires, in a group that was empty that long or is unsubscribed.

    Harm: A group loses its offset too early, and then repeats or skips records.
    """
    o = before.offsets
    if after.offsets.end == o.end or not after.offsets.log[after.offsets.end].is_expiry:
        return True
    has_been_empty = o.membership == state.EMPTY and o.clock - o.emptied > o.retention
    return o.clock - o.log[o.end].time > o.retention and (has_been_empty or o.membership == state.UNSUBSCRIBED)


def deleted_topics_have_no_offsets(s: State) -> bool:
    """OFF-5: a deleted topic has no committed offset, once the coordinator has cleaned up after the deletion.

    Harm: A new topic of the same name would begin at an old offset, and skip records.
    """
    return not s.offsets.is_cleaned or state.committed_offset(s.offsets) == NONE


def new_topics_have_no_offsets(s: State) -> bool:
    """OFF-5: a new topic of the same name begins without a committed offset.

    Harm: A new topic begins at the offset of a deleted topic, and its group skips records.
    """
    return s.offsets.offset_of_new_topic == NONE


def partition_is_handed_over(s: State) -> bool:
    """A member has begun where an earlier owner has stopped after some records."""
    o = s.offsets
    return o.stop > 0 and any(position.received == o.stop for position in o.positions)


def record_is_processed_twice(s: State) -> bool:
    """Members that commit after processing have repeated a record."""
    return not s.offsets.commits_first and s.offsets.times_processed == 2


def record_is_processed_after_its_commit(s: State) -> bool:
    """A member that commits first has processed a record."""
    return is_at_most_once(s) and s.offsets.times_processed == 1
