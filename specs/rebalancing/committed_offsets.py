"""How both protocols of groups include `specs.offsets.group_offsets`: the partition goes from one member to the next.

The coordinator hands the partition to a member when it sends that member an assignment with the partition. All commits
that members have sent before are late from then on. Two rules keep the commits of different owners apart:

1. The coordinator writes no late commit. Each protocol has its own fencing for that.
2. The assignment leaves the coordinator only when all that it has written before is committed. So the new owner fetches
   an offset that includes each late commit that was written in time.

Source: CoordinatorRuntime of Apache Kafka, which holds a response back until the high watermark has passed its records.
"""

from __future__ import annotations

from collections.abc import Callable

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import NONE, Array, Bool, Nested, Record, SetOf, action, bound, contains
from logproof.specs.offsets.group_offsets import coordinator, members, properties, protocol
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import COMMIT, MAX_COMMITS, MEMBER, VERSION

READING = bound(
    "reading", 1, low=0, high=1, doc="1: the owners of one partition read it and commit; 0 makes a search smaller"
)


class Handover(Record):
    """The last time that the partition has gone to another member."""

    assignee = SetOf(MEMBER)
    """The member that has got it, or nobody before the first assignment."""
    is_late = Array(Bool(), MAX_COMMITS)
    """For each commit, whether the partition has gone to another member since its member had got it."""
    version = VERSION
    """The version of the log that has all late commits that are stored."""


class State(offsets.State):
    """The specs of groups have the same fields beside their own."""

    handover = Nested(Handover)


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


def send_commit(s: State, member: int, offset: int, metadata: int) -> bool:
    """A member commits. It may not know yet that the partition has gone to another member."""
    commit = s.offsets.sent
    if not members.member_send_commit(s, member, offset, metadata):
        return False
    s.handover.is_late[commit] = not contains(s.handover.assignee, member)
    return True


@upholds_as(coordinator.log_store_commit)
@action(commit=COMMIT)
def log_store_commit(s: State, commit: int) -> bool:
    """The high watermark of the coordinator's log passes a commit, for which the next owner may be waiting."""
    if not coordinator.log_store_commit(s, commit):
        return False
    if s.handover.is_late[commit]:
        s.handover.version = s.offsets.end
    return True


def late_commits_are_refused(before: State, after: State) -> bool:
    """OFF-1.fenced: once the partition has gone to another member, no commit of an earlier owner is written."""
    return not any(before.handover.is_late[c] and is_being_written(before, after, c) for c in range(MAX_COMMITS))


def is_being_written(before: State, after: State, commit: int) -> bool:
    """Whether a step takes a commit into the coordinator's log."""
    was_in_flight = before.offsets.commits[commit].stage == offsets.SENT
    return was_in_flight and after.offsets.commits[commit].stage != offsets.SENT


VACUOUS_IF_ZERO: tuple[tuple[Callable[..., bool], int], ...] = (
    *protocol.SPEC.vacuous_if_zero,
    (members.member_begin, READING),
    (members.member_begin_at_outdated_answer, READING),
    (members.member_receive, READING),
    (members.member_process, READING),
    (members.member_reset_position, READING),
    (members.member_hand_over, READING),
    (coordinator.coordinator_refuse_commit, READING),
    (log_store_commit, READING),
    (coordinator.coordinator_acknowledge, READING),
    (coordinator.coordinator_answer_fetch, READING),
    (properties.record_is_processed_after_its_commit, READING),
)
"""What a search of a group can't reach in the offsets of its partition if a bound is 0."""
