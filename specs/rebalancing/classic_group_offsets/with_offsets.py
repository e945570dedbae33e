"""The state of `classic_group_offsets`, and the guards and effects that connect the group with its offsets.

`joint_steps` says with which actions they happen.

Source: ClassicGroup.validateOffsetCommit and ConsumerCoordinator.onJoinPrepare of Apache Kafka.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Array, Expect, ablation, action, contains, insert, not_local, step_of
from logproof.specs.offsets.group_offsets.state import MAX_COMMITS
from logproof.specs.rebalancing import committed_offsets
from logproof.specs.rebalancing.classic_group_offsets import sessions, state
from logproof.specs.rebalancing.classic_group_offsets.state import GENERATION, MEMBER, MEMBERS, PARTITION

UNFENCED_COMMIT = ablation(
    "unfenced_commit",
    "KAFKA-2596: the coordinator accepts the commits of consumers that it does not know as members.",
    Expect("outdated_commits_are_refused", 16, {}),
)


class State(sessions.State, committed_offsets.State):
    """The group, and the offsets of one of its partitions."""

    partition = PARTITION.read_by("member", "coordinator").spec_only()
    commit_generations = Array(GENERATION, MAX_COMMITS).message_of("member", "coordinator").spec_only()


@action(partition=PARTITION)
def initial(s: State, partition: int) -> None:
    """The state has the offsets of any one partition."""
    s.partition = partition
    committed_offsets.choose_delivery(s)


# ----------------------------------------------------------------------------- consumers that get or lose the partition


def owns(s: State, member: int) -> bool:
    return contains(s.consumers[member].owned, s.partition)


def drop_position_unless_owned(s: State, member: int) -> None:
    """A consumer that no longer owns the partition has no position in it."""
    if not owns(s, member):
        committed_offsets.drop_position(s, member)


@not_local("the consumer waits for late commits, where the coordinator would hold the assignment back")
def take_new_position(s: State, member: int) -> bool:
    """If the partition is new to a consumer, it asks for the committed offset.

    If it has to give the partition up, it keeps its position for a last commit, until it joins again.
    """
    is_new = contains(s.responses[member].assignment, s.partition) and not owns(s, member)
    return not is_new or committed_offsets.take_position(s, member)


# ------------------------------------------------------------------------------------------------------ the coordinator


def has_fresh_id(s: State, member: int) -> bool:
    """A member id that was removed is not given out again."""
    return contains(s.group.members, member) or not committed_offsets.has_commit_in_flight(s, member)


def may_begin_generation(s: State) -> bool:
    return s.last_generation < state.MAX_GENERATION


def hand_partition_over(s: State, member: int) -> None:
    """If the group is stable after a SyncGroup, one of the responses may hand the partition over."""
    if s.state == state.STABLE or member == s.group.leader:
        committed_offsets.hand_to(s, recipients_among(s, insert(s.awaiting_sync, member)))


def recipients_among(s: State, waiting: int) -> int:
    """The members that wait for their assignment, and find the partition in it."""
    recipients = waiting & 0  # the empty set, written so that the prover sees a set
    for m in range(MEMBERS):
        if s.consumers[m].state == state.SYNCING and contains(s.group.assignment[m], s.partition):
            recipients = insert(recipients, m)
    return recipients & waiting


# -------------------------------------------------------------------------------------------------------------- commits


def note_commit_generation(s: State, member: int) -> None:
    """The commit has the generation that the member knows."""
    s.commit_generations[s.offsets.sent - 1] = s.consumers[member].generation


def accepts_classic_commit(is_member: bool, generation: int, current_generation: int, is_assigning: bool) -> bool:
    """The rule of ClassicGroup.validateOffsetCommit. The checks of single requests call it, too."""
    return is_member and generation == current_generation and not is_assigning


@upholds("OFF-1.fenced")
@step_of("coordinator")
@action(member=MEMBER, generation=GENERATION)
def coordinator_accept_commit(s: State, member: int, generation: int) -> bool:
    """The coordinator accepts the commit of a member of the current generation, unless the leader is assigning.

    As a step of its own, this checks the commits of all the partitions whose offsets the state does not have.
    """
    if UNFENCED_COMMIT:
        return True
    is_assigning = s.state == state.COMPLETING_REBALANCE
    return accepts_classic_commit(contains(s.group.members, member), generation, s.group.generation, is_assigning)


def is_commit_accepted(s: State, commit: int) -> bool:
    """The group must accept the commit. A client that is no member may commit for an empty group."""
    member = s.offsets.commits[commit].member
    if member == NONE and s.group.members != 0:
        return False
    if member != NONE and not coordinator_accept_commit(s, member, s.commit_generations[commit]):  # noqa: SIM103
        return False
    return True
