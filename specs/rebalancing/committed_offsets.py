"""How both protocols of groups include `specs.offsets.group_offsets`: the partition goes from one member to the next.

The coordinator hands the partition to a member when it sends that member an assignment with the partition. All commits
that members have sent before are late from then on. Two rules keep the commits of different owners apart:

1. The coordinator writes no late commit. Each protocol has its own fencing for that.
2. The assignment leaves the coordinator only when all that it has written before is committed. So the new owner fetches
   an offset that includes each late commit that was written in time.

Source: CoordinatorRuntime of Apache Kafka, which holds a response back until the high watermark has passed its records.
"""

from dataclasses import replace

from logproof.specs.language import (
    NONE,
    Array,
    Bool,
    Fairness,
    Include,
    Nested,
    Record,
    SetOf,
    bound,
    contains,
    together,
)
from logproof.specs.offsets.group_offsets import coordinator, members, properties, protocol
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import MAX_COMMITS, MAX_OFFSET, MEMBER, VERSION

READING = bound(
    "reading", 1, low=0, high=1, doc="1: the owners of one partition read it and commit; 0 makes a search smaller"
)

OF_READERS = tuple((part, READING) for part in (*protocol.SPEC.actions, *protocol.SPEC.reachable))
"""With reading=0, a search leaves the offsets out, so nothing has to happen there."""
OFFSETS = Include(
    replace(protocol.SPEC, vacuous_if_zero=OF_READERS),
    without=(
        members.member_take,  # `take_position`, when the group gives the partition to the member
        members.member_drop,  # `drop_position`, when the member no longer owns it
        properties.partition_is_handed_over,
        properties.record_is_processed_twice,
        *protocol.SPEC.liveness,  # a group may refuse a commit for good
    ),
)
"""The spec of offsets as a part of a group's spec. Its state is the field `offsets`."""


class Handover(Record):
    """The last time that the partition has gone to another member."""

    assignee = SetOf(MEMBER)
    """The member that has got it, or nobody before the first assignment."""
    is_late = Array(Bool(), MAX_COMMITS)
    """For each commit, whether the partition has gone to another member since its member had got it."""
    version = VERSION
    """The version of the log that has all late commits that are stored."""


class State(offsets.State):
    """The states of both main specs of groups are derived from this one."""

    handover = Nested(Handover).history()


def hand_to(s: State, recipients: int) -> None:
    """The coordinator sends the partition to a set of members, which is empty or has one."""
    if not READING or recipients & ~s.handover.assignee == 0:
        return
    s.handover.assignee = recipients
    s.handover.version = s.offsets.end
    for commit in range(MAX_COMMITS):
        if s.offsets.commits[commit].member != NONE:
            s.handover.is_late[commit] = True


def awaits_late_commit(s: State) -> bool:
    """Whether the coordinator has written a commit before the handover that is not committed yet."""
    return any(s.handover.is_late[c] and s.offsets.commits[c].stage == offsets.WRITTEN for c in range(MAX_COMMITS))


def take_position(s: State, member: int) -> bool:
    """A member takes the partition, and asks for its offset. Returns False while the assignment is held back.

    The assignment may be so old that the partition has gone to another member since. Then nothing is waited for.
    """
    if not READING:
        return True
    if contains(s.handover.assignee, member):
        if awaits_late_commit(s):
            return False
        s.offsets.known = max(s.offsets.known, s.handover.version)
    members.drop_position(s.offsets, member)
    s.offsets.positions[member].stage = offsets.OWNER
    return True


def drop_position(s: State, member: int) -> None:
    """A member that does not own the partition has no position in it."""
    if s.offsets.positions[member].stage != offsets.NO_OWNER:
        members.drop_position(s.offsets, member)


def has_commit_in_flight(s: State, member: int) -> bool:
    """Whether a commit names a member id. No new member gets such an id, since Kafka's member ids are UUIDs."""
    return any(commit.member == member and commit.stage == offsets.SENT for commit in s.offsets.commits)


def note_late_commit(s: State, member: int) -> None:
    """It may not know yet that the partition has gone to another member."""
    s.handover.is_late[s.offsets.sent - 1] = not contains(s.handover.assignee, member)


def note_stored_commit(s: State, commit: int) -> None:
    """The next owner may be waiting for it."""
    if s.handover.is_late[commit]:
        s.handover.version = s.offsets.end


def choose_delivery(s: State) -> None:
    """Without readers, it makes no difference when they commit."""
    s.offsets.commits_first = s.offsets.commits_first and READING == 1


log_store_commit = together(coordinator.log_store_commit, note_stored_commit)


def late_commits_are_refused(before: State, after: State) -> bool:
    """OFF-1.fenced: once the partition has gone to another member, no commit of an earlier owner is written.

    Harm: A late commit of a former owner can overwrite the offset of the partition's new owner.
    """
    return not any(before.handover.is_late[c] and is_being_written(before, after, c) for c in range(MAX_COMMITS))


def is_being_written(before: State, after: State, commit: int) -> bool:
    """Whether a step takes a commit into the coordinator's log."""
    was_in_flight = before.offsets.commits[commit].stage == offsets.SENT
    return was_in_flight and after.offsets.commits[commit].stage != offsets.SENT


def lacks_room_for_commit(s: State) -> bool:
    """Whether only the bound on its log keeps the coordinator from storing a commit, and so from a handover."""
    o = s.offsets
    return o.end == offsets.MAX_WRITES and any(commit.stage == offsets.WRITTEN for commit in o.commits)


def has_processed_all(s: State) -> bool:
    """Whether the owner of the partition has processed all records. If it commits first, all that it has committed.

    One that has handed the partition over has no position.
    """
    o = s.offsets
    return all(
        position.stage == offsets.NO_OWNER
        or (position.stage == offsets.READING and has_reached_the_end(position, o.commits_first))
        for m, position in enumerate(o.positions)
        if contains(s.handover.assignee, m)
    )


def has_reached_the_end(position: offsets.Position, commits_first: bool) -> bool:
    end = position.acknowledged if commits_first else MAX_OFFSET
    return position.is_reset or (position.received == MAX_OFFSET and position.processed >= end)


FAIRNESS = (
    Fairness((coordinator.coordinator_answer_fetch,), each=("member",)),
    Fairness((members.member_begin, members.member_receive, members.member_process, log_store_commit), each=True),
)
"""Commits are stored, and an owner gets its offset, polls, and processes what it has received."""
