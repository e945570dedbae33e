"""The log of a group of KIP-848, and the fail-over of its coordinator, for `consumer_group_offsets`.

Each step of the coordinator writes the records of just what it changes (see `joint_steps`). Nobody hears of a
step before its records are committed, so a step whose records are lost has never happened.

Source: GroupCoordinatorRecordHelpers and GroupMetadataManager.replay of Apache Kafka.
Left out: compaction of the log (see `specs.rebalancing.findings.group_log_replay`); the log and the fail-over with
renumbered=1.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import Array, Expect, Maybe, Nested, Record, SetOf, ablation, action
from logproof.specs.rebalancing.consumer_group_offsets import state
from logproof.specs.rebalancing.consumer_group_offsets.state import (
    EPOCH,
    MEMBER,
    MEMBERS,
    OWNED,
    PARTITION,
    PARTITIONS,
    RENUMBERED,
)

REVOCATION_NOT_LOGGED = ablation(
    "revocation_not_logged",
    "The coordinator writes a member's assignment only with a new member epoch, and so forgets what it has to give up.",
    Expect("group_is_in_the_log", 12, {"reading": 0, "delays": 0}),
)


class GroupLog(Record):
    """What the records of a group say. The fields are those of the coordinator's memory."""

    epoch = EPOCH
    joined = SetOf(MEMBER)
    target = Array(Maybe(MEMBER), PARTITION)
    unassigned = OWNED
    away = SetOf(MEMBER)
    members = Array(state.Member, MEMBER)


class State(state.State):
    """The group, and its log."""

    log = Nested(GroupLog)


def write_target(s: State) -> None:
    """Write the epoch of the group, and its target assignment."""
    if not RENUMBERED:
        s.log.epoch = s.epoch
        s.log.target = s.target
        s.log.unassigned = s.unassigned


def write_member(s: State, member: int) -> None:
    """Write a member with its current assignment, or its tombstone."""
    if not RENUMBERED:
        s.log.joined = s.joined
        s.log.away = s.away
        s.log.members[member] = s.members[member]


def write_old_member(s: State, old: int) -> None:
    write_member(s, old)


def write_assignment(s: State, member: int) -> None:
    """Write a member after its heartbeat. Only a heartbeat that gets an assignment writes a record."""
    is_forgotten = REVOCATION_NOT_LOGGED and s.members[member].epoch == s.log.members[member].epoch
    if s.responses[member].kind == state.ASSIGNED and not is_forgotten:
        write_member(s, member)


@upholds("GRP-4")
@action()
def coordinator_fail_over(s: State) -> bool:
    """Another broker becomes the coordinator, and has the group that is in the log."""
    if not RENUMBERED:
        s.epoch = s.log.epoch
        s.joined = s.log.joined
        s.target = s.log.target
        s.unassigned = s.log.unassigned
        s.away = s.log.away
        s.members = s.log.members
    return True


def group_is_in_the_log(s: State) -> bool:
    """GRP-4: the log has all that the coordinator knows of the group, so the next coordinator has the same group."""
    return RENUMBERED == 1 or (
        s.log.epoch == s.epoch
        and s.log.joined == s.joined
        and s.log.away == s.away
        and s.log.unassigned == s.unassigned
        and all(s.log.target[p] == s.target[p] for p in range(PARTITIONS))
        and all(s.log.members[m] == s.members[m] for m in range(MEMBERS))
    )
