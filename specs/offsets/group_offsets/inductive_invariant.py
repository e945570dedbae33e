"""Why the properties of `group_offsets` hold for every size: the conjuncts of the inductive invariant."""

from __future__ import annotations

from logproof.specs.language import NONE
from logproof.specs.offsets.group_offsets import properties, state
from logproof.specs.offsets.group_offsets.state import (
    MAX_COMMITS,
    MAX_WRITES,
    MEMBERS,
    WATCHED_OFFSET,
    Commit,
    Offsets,
    Position,
    State,
)


def versions_are_stored(s: State) -> bool:
    """A coordinator has shown only versions that the log has. A later one waits for those of the earlier ones."""
    o = s.offsets
    is_shown = o.known <= o.end and o.inherited <= o.end and o.answered <= max(o.known, o.inherited)
    return is_shown and all(commit.fetched_version <= o.end for commit in o.commits)


def stored_commits_are_in_the_log(s: State) -> bool:
    """The log only grows, and the coordinator answers with nothing before an acknowledged commit."""
    o = s.offsets
    return all(
        commit.fetched_version < commit.version <= o.end
        and o.log[commit.version].offset == commit.offset
        and (commit.stage != state.ACKNOWLEDGED or commit.version <= max(o.known, o.inherited))
        for commit in o.commits
        if commit.stage >= state.STORED
    )


def later_commits_are_unsent(s: State) -> bool:
    """Commits are numbered in the order in which they are sent."""
    o = s.offsets
    return all(
        o.commits[c].stage == state.UNSENT and o.commits[c].member == NONE and not o.commits[c].is_current
        for c in range(MAX_COMMITS)
        if c >= o.sent
    )


def current_commits_have_a_reader(s: State) -> bool:
    """The member of a current commit still reads, unless it has got the acknowledgement, and commits no less since."""
    o = s.offsets
    return all(
        NONE not in (commit.member, commit.offset)
        and (commit.stage == state.ACKNOWLEDGED or is_of_position(commit, o.positions[commit.member]))
        for commit in o.commits
        if commit.is_current
    )


def is_of_position(commit: Commit, position: Position) -> bool:
    is_reading = position.stage == state.READING
    return is_reading and commit.offset <= position.sent and commit.fetched_version == position.version


def later_commits_are_higher(s: State) -> bool:
    """While a member keeps its position, the offsets that it commits don't go back."""
    o = s.offsets
    return all(
        o.commits[later].offset >= o.commits[c].offset
        for c in range(MAX_COMMITS)
        if o.commits[c].is_current and o.commits[c].stage != state.ACKNOWLEDGED
        for later in range(MAX_COMMITS)
        if later > c and o.commits[later].member == o.commits[c].member
    )


def positions_are_in_order(s: State) -> bool:
    """A member commits only what it has received, and one that has not begun has nothing."""
    o = s.offsets
    return all(
        position.version <= o.end
        and position.processed <= position.received
        and (not position.is_reset or (o.is_reset and o.commits_first))
        and position.sent <= position.received
        and (position.stage == state.READING or (position.received == 0 and position.acknowledged == 0))
        and (position.stage != state.FETCHED or position.fetched == o.log[position.version].offset)
        for position in o.positions
    )


def last_owner_has_stopped_at_the_offset(s: State) -> bool:
    """Any write ends a handover."""
    return s.offsets.stop in (NONE, state.committed_offset(s.offsets))


def no_offset_passes_an_unprocessed_record(s: State) -> bool:
    """Each offset comes from a member that has processed all records before it, or has begun at such an offset."""
    o = s.offsets
    return (
        not properties.is_at_least_once(s)
        or o.times_processed > 0
        or (
            all(write.offset <= WATCHED_OFFSET for write in o.log)
            and all(commit.offset <= WATCHED_OFFSET for commit in o.commits)
            and all(max(position.fetched, position.processed) <= WATCHED_OFFSET for position in o.positions)
        )
    )


# ------------------------------------------------------------------------------------------------------- at most once
# A member processes the watched record only after a current commit that covers the record. From the version of such a
# commit on, the offset stays beyond the record, and no member that has begun before the record gets a commit stored.


def covers_record(commit: Commit) -> bool:
    """Whether a stored commit lets its member process the watched record, now or when it is acknowledged."""
    return commit.is_current and commit.stage >= state.STORED and commit.offset > WATCHED_OFFSET


def stored_commits_are_in_turn(s: State) -> bool:
    """What `commits_come_in_turn` means for the log."""
    o = s.offsets
    return not properties.is_at_most_once(s) or all(
        o.log[v].member == commit.member
        for commit in o.commits
        if commit.stage >= state.STORED
        for v in range(MAX_WRITES + 1)
        if commit.fetched_version < v <= commit.version
    )


def members_have_written_the_log(s: State) -> bool:
    """Without removals and commits from outside, each version is the commit of a member."""
    o = s.offsets
    return o.is_overwritten or (
        all(o.log[v].member != NONE for v in range(MAX_WRITES + 1) if 0 < v <= o.end)
        and all(commit.member != NONE for commit in o.commits if commit.stage != state.UNSENT)
    )


def members_begin_at_their_version(s: State) -> bool:
    """Without resets and outdated answers, a member is at least where its version says."""
    o = s.offsets
    return not properties.is_at_most_once(s) or all(
        o.log[position.version].offset <= position.acknowledged
        for position in o.positions
        if position.stage == state.READING
    )


def offsets_stay_beyond_the_record(s: State) -> bool:
    """No version after a covering commit is at or before the record."""
    o = s.offsets
    return not properties.is_at_most_once(s) or all(
        o.log[v].offset > WATCHED_OFFSET
        for commit in o.commits
        if covers_record(commit)
        for v in range(MAX_WRITES + 1)
        if commit.version <= v <= o.end
    )


def lower_commits_are_out_of_turn(s: State) -> bool:
    """A commit that would move the offset back before the record is an earlier one of the member, or is contested."""
    o = s.offsets
    return not properties.is_at_most_once(s) or all(
        d < c if o.commits[d].member == o.commits[c].member else o.commits[d].fetched_version < o.commits[c].version
        for c in range(MAX_COMMITS)
        if covers_record(o.commits[c])
        for d in range(MAX_COMMITS)
        if o.commits[d].stage in (state.SENT, state.WRITTEN) and o.commits[d].offset <= WATCHED_OFFSET
    )


def is_beyond_the_record(position: Position) -> bool:
    return position.stage < state.FETCHED or (
        position.fetched > WATCHED_OFFSET if position.stage == state.FETCHED else position.acknowledged > WATCHED_OFFSET
    )


def confirmed_members_stay_beyond_the_record(s: State) -> bool:
    """A member that has got the acknowledgement never begins before the record again."""
    o = s.offsets
    return not properties.is_at_most_once(s) or all(
        is_beyond_the_record(o.positions[commit.member])
        for commit in o.commits
        if covers_record(commit) and commit.stage == state.ACKNOWLEDGED
    )


def holds_record(position: Position) -> bool:
    """Whether a member may process the watched record, and has yet to."""
    return position.processed <= WATCHED_OFFSET < position.acknowledged


def has_released_record(o: Offsets, commit: Commit) -> bool:
    """Whether an acknowledged commit covers the record, and its member had begun at or before the record."""
    has_begun_before = o.log[commit.fetched_version].offset <= WATCHED_OFFSET
    return covers_record(commit) and commit.stage == state.ACKNOWLEDGED and has_begun_before


def record_is_released_by_a_commit(s: State) -> bool:
    """Nobody has held or processed the record without such a commit."""
    o = s.offsets
    is_unused = o.times_processed == 0 and not any(holds_record(position) for position in o.positions)
    return not properties.is_at_most_once(s) or is_unused or any(has_released_record(o, one) for one in o.commits)


def one_member_holds_the_record(s: State) -> bool:
    """At most one member holds the record, and only until it has processed it."""
    o = s.offsets
    return not properties.is_at_most_once(s) or all(
        o.times_processed == 0 and (a == b or not holds_record(o.positions[b]))
        for a in range(MEMBERS)
        if holds_record(o.positions[a])
        for b in range(MEMBERS)
    )


CONJUNCTS = (
    versions_are_stored,
    stored_commits_are_in_the_log,
    later_commits_are_unsent,
    current_commits_have_a_reader,
    later_commits_are_higher,
    positions_are_in_order,
    last_owner_has_stopped_at_the_offset,
    no_offset_passes_an_unprocessed_record,
    members_have_written_the_log,
    stored_commits_are_in_turn,
    members_begin_at_their_version,
    offsets_stay_beyond_the_record,
    lower_commits_are_out_of_turn,
    confirmed_members_stay_beyond_the_record,
    record_is_released_by_a_commit,
    one_member_holds_the_record,
)
