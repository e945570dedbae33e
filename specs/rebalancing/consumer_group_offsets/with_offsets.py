"""The state of `consumer_group_offsets`, and the guards and effects that connect the group with its offsets.

`joint_steps` says with which actions they happen.

Source: ConsumerGroup.validateOffsetCommit of Apache Kafka; KIP-1251.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Array, action, bound, contains, insert, not_local, step_of
from logproof.specs.offsets.group_offsets.state import MAX_COMMITS
from logproof.specs.rebalancing import committed_offsets
from logproof.specs.rebalancing.committed_offsets import READING
from logproof.specs.rebalancing.consumer_group_offsets import coordinator, group_log, state
from logproof.specs.rebalancing.consumer_group_offsets.state import (
    EPOCH,
    MEMBER,
    OWNED,
    PARTITION,
    PARTITIONS,
)

FIRST_EPOCH = bound("first_epoch", 0, low=0, high=1, doc="the epoch of a new group; Apache Kafka begins with 1")


class State(group_log.State, committed_offsets.State):
    """The group, its log, and the offsets of one of its partitions. `commits` stays empty: `offsets` has them."""

    partition = PARTITION.read_by("member", "coordinator").spec_only()
    commit_epochs = Array(EPOCH, MAX_COMMITS).message_of("member", "coordinator").spec_only()


@action(partition=PARTITION)
def initial(s: State, partition: int) -> None:
    """The state has the offsets of any one partition."""
    assert not state.RENUMBERED or not READING, "with reading=1, the epochs of commits can't be renumbered"
    s.epoch = FIRST_EPOCH
    group_log.write_target(s)
    group_log.log_replicate_group(s)
    s.partition = partition
    committed_offsets.choose_delivery(s)


# ----------------------------------------------------------------------------- consumers that get or lose the partition


def owns(s: State, member: int) -> bool:
    return contains(s.consumers[member].owned, s.partition)


def drop_position_unless_owned(s: State, member: int) -> None:
    """A consumer that no longer owns the partition has no position in it."""
    if not owns(s, member):
        committed_offsets.drop_position(s, member)


def has_fresh_id(s: State, member: int) -> bool:
    """No commit of an earlier consumer names its member id."""
    return not committed_offsets.has_commit_in_flight(s, member)


@not_local("the consumer waits for late commits, where the coordinator would hold the assignment back")
def take_position(s: State, member: int, partitions: int) -> bool:
    """It asks for their committed offsets."""
    return not contains(partitions, s.partition) or committed_offsets.take_position(s, member)


def hand_partition_over(s: State, member: int) -> None:
    """The assignment in the response may hand the partition over."""
    if contains(s.responses[member].assigned, s.partition):
        nobody = s.joined & 0  # the empty set, written so that the prover sees a set
        committed_offsets.hand_to(s, insert(nobody, member))


# -------------------------------------------------------------------------------------------------------------- commits


def note_commit_epoch(s: State, member: int) -> None:
    """The commit has the epoch that the member knows."""
    s.commit_epochs[s.offsets.sent - 1] = s.consumers[member].epoch


@upholds("OFF-1.fenced")
@step_of("coordinator")
@action(member=MEMBER, epoch=EPOCH, partition=PARTITION)
def coordinator_accept_commit(s: State, member: int, epoch: int, partition: int) -> bool:
    """The coordinator accepts the commit of a partition that the member has had since the epoch of the commit.

    As a step of its own, this checks the commits of all the partitions whose offsets the state does not have.
    """
    return coordinator.may_commit(s, member, epoch, partition)


@upholds("OFF-1")
@step_of("coordinator")
@action(member=MEMBER, epoch=EPOCH, partitions=OWNED)
def coordinator_refuse_stale_commit(s: State, member: int, epoch: int, partitions: int) -> bool:
    """The coordinator refuses a commit with STALE_MEMBER_EPOCH, since it can't accept one of the partitions."""
    return not all(coordinator.may_commit(s, member, epoch, p) for p in range(PARTITIONS) if contains(partitions, p))


def is_commit_accepted(s: State, commit: int) -> bool:
    """The group must accept the commit. A client that is no member may commit for an empty group."""
    member = s.offsets.commits[commit].member
    if member == NONE and s.joined != 0:
        return False
    if member != NONE and not coordinator_accept_commit(s, member, s.commit_epochs[commit], s.partition):  # noqa: SIM103
        return False
    return True
