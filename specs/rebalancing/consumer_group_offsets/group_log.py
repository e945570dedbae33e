"""The log of a group of KIP-848, and the fail-over of its coordinator, for `consumer_group_offsets`.

Each step of the coordinator writes the records of just what it changes (see `joint_steps`). With unreplicated=1, the
followers get these records in a later step. The response to a heartbeat is held back until then, and a fail-over loses
the records and the response. So a step whose records are lost has never happened, as far as anybody can tell. A run
uses that: its journal has each step only once it is replicated, and so has unreplicated=0.

Source: GroupCoordinatorRecordHelpers and GroupMetadataManager.replay of Apache Kafka.
Left out: compaction of the log (see `specs.rebalancing.findings.group_log_replay`); the log and the fail-over with
renumbered=1; a heartbeat that is handled before the earlier records are replicated.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import (
    Array,
    Bool,
    Expect,
    Maybe,
    Nested,
    Record,
    SetOf,
    ablation,
    action,
    bound,
    contains,
    is_subset,
    needs,
    step_of,
)
from logproof.specs.rebalancing.consumer_group_offsets import ablations, sessions, state
from logproof.specs.rebalancing.consumer_group_offsets.state import (
    EPOCH,
    MEMBER,
    MEMBERS,
    OWNED,
    PARTITION,
    PARTITIONS,
    RENUMBERED,
)

UNREPLICATED = bound(
    "unreplicated", 0, low=0, high=1, doc="1: the followers get the coordinator's records in a later step"
)
ANSWERED_BEFORE_REPLICATION = ablation(
    "answered_before_replication",
    "The coordinator responds to a heartbeat before the followers have the records of that step.",
    Expect("consumers_know_what_is_replicated", 7, {"reading": 0, "delays": 0, "unreplicated": 1}),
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
    last_target_epoch = EPOCH


class State(sessions.State):
    """The group, and its log."""

    log = Nested(GroupLog).state_of("coordinator").spec_only()
    replicated = Nested(GroupLog).state_of("coordinator").spec_only()
    """With unreplicated=1, what the followers have of the log."""
    is_ahead = Bool().state_of("coordinator").spec_only()
    """The coordinator has written records that the followers lack."""
    is_held = Array(Bool(), MEMBER).message_of("member[self]", "coordinator").spec_only()
    """The response to a consumer waits for these records."""


def write_target(s: State) -> None:
    """Write the epoch of the group, and its target assignment."""
    if not RENUMBERED:
        s.log.epoch = s.epoch
        s.log.last_target_epoch = s.last_target_epoch
        s.log.target = s.target
        s.log.unassigned = s.unassigned
        s.is_ahead = UNREPLICATED == 1


def write_member(s: State, member: int) -> None:
    """Write a member with its current assignment, or its tombstone."""
    if not RENUMBERED:
        s.log.joined = s.joined
        s.log.away = s.away
        s.log.members[member] = s.members[member]
        s.is_ahead = UNREPLICATED == 1


def write_old_member(s: State, old: int) -> None:
    write_member(s, old)


def write_assignment(s: State, member: int) -> None:
    """Write a member after its heartbeat. Only a heartbeat that gets an assignment writes a record."""
    is_forgotten = REVOCATION_NOT_LOGGED and s.members[member].epoch == s.log.members[member].epoch
    # A refused second join lacks only its response.
    if (s.responses[member].kind == state.ASSIGNED and not is_forgotten) or ablations.SECOND_JOIN_REFUSED:
        write_member(s, member)
    s.is_held[member] = s.is_ahead


def is_log_replicated(s: State) -> bool:
    return not s.is_ahead


def is_response_released(s: State, member: int) -> bool:
    """The response leaves the coordinator only when its records are replicated."""
    return not s.is_held[member] or ANSWERED_BEFORE_REPLICATION


def is_unknown_to_followers(s: State, member: int) -> bool:
    """No member that a fail-over would bring back has its member id."""
    return not (s.is_ahead and contains(s.replicated.joined, member))


@upholds("GRP-4")
@step_of("coordinator")
@needs(UNREPLICATED)
@action()
def log_replicate_group(s: State) -> bool:
    """The followers have all records of the group, so the high watermark passes them."""
    if not s.is_ahead:
        return False
    s.replicated = s.log
    s.is_ahead = False
    for m in range(MEMBERS):
        s.is_held[m] = False
    return True


def lose_unreplicated_records(s: State) -> None:
    s.log = s.replicated
    s.is_ahead = False
    for m in range(MEMBERS):
        if s.is_held[m]:
            state.drop_response(s, m)
        s.is_held[m] = False


@upholds("GRP-4")
@step_of("coordinator")
@action()
def coordinator_fail_over(s: State) -> bool:
    """A follower becomes the coordinator, and has the group that is in its log."""
    if s.is_ahead:
        lose_unreplicated_records(s)
    if not RENUMBERED:
        s.epoch = s.log.epoch
        s.last_target_epoch = s.log.last_target_epoch
        s.joined = s.log.joined
        s.target = s.log.target
        s.unassigned = s.log.unassigned
        s.away = s.log.away
        s.members = s.log.members
    return True


def group_is_in_the_log(s: State) -> bool:
    """GRP-4: the log has all that the coordinator knows of the group, so the next coordinator has the same group.

    Harm: The next coordinator would have another group than the members were told.
    """
    return RENUMBERED == 1 or (
        s.log.epoch == s.epoch
        and s.log.last_target_epoch == s.last_target_epoch
        and s.log.joined == s.joined
        and s.log.away == s.away
        and s.log.unassigned == s.unassigned
        and all(s.log.target[p] == s.target[p] for p in range(PARTITIONS))
        and all(s.log.members[m] == s.members[m] for m in range(MEMBERS))
    )


def consumers_know_what_is_replicated(s: State) -> bool:
    """GRP-4: the followers have the epoch and the partitions that a consumer was told, unless it was removed since.

    Harm: A consumer has an assignment that the next coordinator would not know, and could give to another member.
    """
    kept = s.replicated
    return UNREPLICATED == 0 or all(
        consumer.epoch <= kept.members[m].epoch
        and is_subset(consumer.assigned, kept.members[m].assigned | kept.members[m].pending_revocation)
        for m, consumer in enumerate(s.consumers)
        if contains(kept.joined, m) and RENUMBERED == 0
    )
