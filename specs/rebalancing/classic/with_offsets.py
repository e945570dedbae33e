"""The state of `classic_group_offsets`, and the actions that touch both the group and the offsets of its partition.

Each action here takes a step of `specs.rebalancing.classic` or of `specs.offsets.group_offsets`, and adds the other
half.

Source: ClassicGroup.validateOffsetCommit and ConsumerCoordinator.onJoinPrepare of Apache Kafka.
"""

# mypy: disable-error-code="arg-type"
# The functions of `specs.offsets.group_offsets` and of `committed_offsets` take any state that has their fields.

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import NONE, Array, Bool, Expect, Maybe, Nested, ablation, action, contains, insert
from logproof.specs.offsets.group_offsets import coordinator as offsets_coordinator
from logproof.specs.offsets.group_offsets import members
from logproof.specs.offsets.group_offsets.state import COMMIT, MAX_COMMITS, METADATA, OFFSET, Offsets
from logproof.specs.rebalancing import committed_offsets
from logproof.specs.rebalancing.classic import consumers, coordinator, joining, state, static_members
from logproof.specs.rebalancing.classic.state import GENERATION, MEMBER, MEMBERS, PARTITION
from logproof.specs.rebalancing.committed_offsets import READING, Handover

UNFENCED_COMMIT = ablation(
    "unfenced_commit",
    "KAFKA-2596: the coordinator accepts the commits of consumers that it does not know as members.",
    Expect("outdated_commits_are_refused", 16, {}),
)


class State(state.State):
    """The group, and the offsets of one of its partitions."""

    partition = PARTITION
    offsets = Nested(Offsets)
    handover = Nested(Handover)
    commit_generations = Array(GENERATION, MAX_COMMITS)


HISTORY = "disturbances", "partition", "offsets", "handover", "commit_generations"
"""The fields at the end of the state that a journal does not write. The spec keeps them by itself."""


@upholds_as(state.initial)
@action(is_cooperative=Bool(), partition=PARTITION, commits_first=Bool())
def initial(s: State, is_cooperative: bool, partition: int, commits_first: bool) -> None:
    """There is no group, no consumer, and no offset."""
    state.initial(s, is_cooperative)
    s.partition = partition
    s.offsets.commits_first = commits_first and READING == 1


# ----------------------------------------------------------------------------- consumers that get or lose the partition


def owns(s: State, member: int) -> bool:
    return contains(s.consumers[member].owned, s.partition)


def drop_position_unless_owned(s: State, member: int) -> None:
    if not owns(s, member):
        committed_offsets.drop_position(s, member)


@upholds_as(consumers.consumer_handle_join_response)
@action(member=MEMBER)
def consumer_handle_join_response(s: State, member: int) -> bool:
    """A consumer hears of its generation. If it has missed one, it loses its position."""
    if not consumers.consumer_handle_join_response(s, member):
        return False
    drop_position_unless_owned(s, member)
    return True


@upholds_as(consumers.consumer_handle_sync_response)
@action(member=MEMBER)
def consumer_handle_sync_response(s: State, member: int) -> bool:
    """A consumer has its assignment. If the partition is new to it, it asks for the committed offset.

    If it has to give the partition up, it keeps its position for a last commit, until it joins again.
    """
    has_owned = owns(s, member)
    if not consumers.consumer_handle_sync_response(s, member):
        return False
    return has_owned or not owns(s, member) or committed_offsets.take_position(s, member)


@upholds_as(consumers.consumer_lose_membership)
@action(member=MEMBER)
def consumer_lose_membership(s: State, member: int) -> bool:
    """A consumer hears that it is no member, and loses its position."""
    if not consumers.consumer_lose_membership(s, member):
        return False
    committed_offsets.drop_position(s, member)
    return True


@upholds_as(consumers.consumer_leave)
@action(member=MEMBER)
def consumer_leave(s: State, member: int) -> bool:
    """A consumer leaves or crashes, with its position."""
    if not consumers.consumer_leave(s, member):
        return False
    committed_offsets.drop_position(s, member)
    return True


# ------------------------------------------------------------------------------------------------------ the coordinator


@upholds_as(joining.coordinator_handle_join)
@action(member=MEMBER)
def coordinator_handle_join(s: State, member: int) -> bool:
    """A JoinGroup arrives. Its consumer has sent it only after the last commit of a partition that it gives up."""
    if not contains(s.group.members, member) and committed_offsets.has_commit_in_flight(s, member):
        return False  # a member id that was removed is not given out again
    if not joining.coordinator_handle_join(s, member):
        return False
    drop_position_unless_owned(s, member)
    return True


@upholds_as(static_members.coordinator_replace_member)
@action(member=MEMBER, old=MEMBER)
def coordinator_replace_member(s: State, member: int, old: int) -> bool:
    """A static member has restarted, and gets a new member id. That may begin a rebalance."""
    if s.last_generation >= state.MAX_GENERATION or committed_offsets.has_commit_in_flight(s, member):
        return False
    return static_members.coordinator_replace_member(s, member, old)


@upholds_as(coordinator.coordinator_handle_sync)
@action(member=MEMBER)
def coordinator_handle_sync(s: State, member: int) -> bool:
    """A SyncGroup arrives. If the group is stable then, one of the responses may hand the partition over."""
    waiting = insert(s.awaiting_sync, member)
    if not coordinator.coordinator_handle_sync(s, member):
        return False
    if s.state == state.STABLE:
        committed_offsets.hand_to(s, recipients_among(s, waiting))
    return True


def recipients_among(s: State, waiting: int) -> int:
    """The members that wait for their assignment, and find the partition in it."""
    recipients = waiting & 0  # the empty set, written so that the prover sees a set
    for m in range(MEMBERS):
        if s.consumers[m].state == state.SYNCING and contains(s.group.assignment[m], s.partition):
            recipients = insert(recipients, m)
    return recipients & waiting


# -------------------------------------------------------------------------------------------------------------- commits


@upholds_as(members.member_send_commit)
@action(member=MEMBER, offset=OFFSET, metadata=METADATA)
def member_send_commit(s: State, member: int, offset: int, metadata: int) -> bool:
    """A member commits in the generation that it knows."""
    commit = s.offsets.sent
    if not committed_offsets.send_commit(s, member, offset, metadata):
        return False
    s.commit_generations[commit] = s.consumers[member].generation
    return True


def accepts_classic_commit(is_member: bool, generation: int, current_generation: int, is_assigning: bool) -> bool:
    """The rule of ClassicGroup.validateOffsetCommit. The checks of single requests call it, too."""
    return is_member and generation == current_generation and not is_assigning


@upholds("OFF-1.fenced")
@action(member=MEMBER, generation=GENERATION)
def coordinator_accept_commit(s: State, member: int, generation: int) -> bool:
    """The coordinator accepts the commit of a member of the current generation, unless the leader is assigning.

    As a step of its own, this checks the commits of all the partitions whose offsets the state does not have.
    """
    if UNFENCED_COMMIT:
        return True
    is_assigning = s.state == state.COMPLETING_REBALANCE
    return accepts_classic_commit(contains(s.group.members, member), generation, s.group.generation, is_assigning)


@upholds("OFF-1.fenced")
@action(commit=COMMIT, offset=Maybe(OFFSET), metadata=METADATA)
def coordinator_write_commit(s: State, commit: int, offset: int, metadata: int) -> bool:
    """The coordinator writes a commit that it accepts. A client that is no member may commit for an empty group."""
    member = s.offsets.commits[commit].member
    if member == NONE and s.group.members != 0:
        return False
    if member != NONE and not coordinator_accept_commit(s, member, s.commit_generations[commit]):
        return False
    return offsets_coordinator.coordinator_write_commit(s, commit, offset, metadata)
