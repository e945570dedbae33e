"""The log of a group of KIP-848, and the fail-over of its coordinator, for `consumer_group_offsets`.

Each action here takes a step of the coordinator, and writes the records of just what that step changes. Nobody hears of
a step before its records are committed, so a step whose records are lost has never happened.

Source: GroupCoordinatorRecordHelpers and GroupMetadataManager.replay of Apache Kafka.
Left out: compaction of the log (see `specs.rebalancing.findings.group_log_replay`); the log and the fail-over with
renumbered=1.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import Array, Expect, Maybe, Nested, Record, SetOf, ablation, action
from logproof.specs.rebalancing import changing_topics
from logproof.specs.rebalancing.consumer import coordinator, state, static_members
from logproof.specs.rebalancing.consumer.state import EPOCH, MEMBER, MEMBERS, OWNED, PARTITION, PARTITIONS, RENUMBERED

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


@upholds_as(coordinator.coordinator_add_member)
@action(member=MEMBER)
def coordinator_add_member(s: State, member: int) -> bool:
    """A new member joins, which begins a new epoch."""
    if not coordinator.coordinator_add_member(s, member):
        return False
    write_member(s, member)
    write_target(s)
    return True


@upholds_as(coordinator.coordinator_fence)
@action(member=MEMBER)
def coordinator_fence(s: State, member: int) -> bool:
    """A member leaves or times out, which begins a new epoch."""
    if not coordinator.coordinator_fence(s, member):
        return False
    write_member(s, member)
    write_target(s)
    return True


@upholds_as(static_members.coordinator_release_member)
@action(member=MEMBER)
def coordinator_release_member(s: State, member: int) -> bool:
    """A static member stops for a while."""
    if not static_members.coordinator_release_member(s, member):
        return False
    write_member(s, member)
    return True


@upholds_as(static_members.coordinator_replace_member)
@action(member=MEMBER, old=MEMBER)
def coordinator_replace_member(s: State, member: int, old: int) -> bool:
    """A static member is back under another member id."""
    if not static_members.coordinator_replace_member(s, member, old):
        return False
    write_member(s, old)
    write_member(s, member)
    write_target(s)
    return True


@upholds_as(coordinator.coordinator_begin_epoch)
@action()
def coordinator_begin_epoch(s: State) -> bool:
    """A subscription has changed."""
    if not coordinator.coordinator_begin_epoch(s):
        return False
    write_target(s)
    return True


@upholds_as(changing_topics.coordinator_notice_topics)
@action(partitions=OWNED)
def coordinator_notice_topics(s: State, partitions: int) -> bool:
    """The subscribed topics have other partitions."""
    if not changing_topics.coordinator_notice_topics(s, partitions):
        return False
    write_target(s)
    return True


@upholds_as(coordinator.coordinator_assign)
@action(partition=PARTITION, member=MEMBER)
def coordinator_assign(s: State, partition: int, member: int) -> bool:
    """The assignor chooses the member that should have a partition."""
    if not coordinator.coordinator_assign(s, partition, member):
        return False
    write_target(s)
    return True


@upholds_as(changing_topics.coordinator_omit)
@action(partitions=OWNED)
def coordinator_omit(s: State, partitions: int) -> bool:
    """The assignor gives some partitions to nobody."""
    if not changing_topics.coordinator_omit(s, partitions):
        return False
    write_target(s)
    return True


def write_assignment(s: State, member: int, epoch_before: int) -> None:
    """Write a member after its heartbeat. Only a heartbeat that gets an assignment writes a record."""
    is_forgotten = REVOCATION_NOT_LOGGED and s.members[member].epoch == epoch_before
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
