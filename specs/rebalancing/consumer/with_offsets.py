"""The state of `consumer_group_offsets`, and the actions that touch both the group and the offsets of its partition.

Each action here takes a step of `specs.rebalancing.consumer` or of `specs.offsets.group_offsets`, and adds the other
half.

Source: ConsumerGroup.validateOffsetCommit of Apache Kafka; KIP-1251.
"""

# mypy: disable-error-code="arg-type"
# The functions of `specs.offsets.group_offsets` and of `committed_offsets` take any state that has their fields.

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import NONE, Array, Bool, Maybe, Nested, action, bound, contains, insert
from logproof.specs.offsets.group_offsets import coordinator as offsets_coordinator
from logproof.specs.offsets.group_offsets import members
from logproof.specs.offsets.group_offsets.state import COMMIT, MAX_COMMITS, METADATA, OFFSET, Offsets
from logproof.specs.rebalancing import committed_offsets
from logproof.specs.rebalancing.committed_offsets import READING, Handover
from logproof.specs.rebalancing.consumer import consumers, coordinator, group_log, state
from logproof.specs.rebalancing.consumer.state import EPOCH, INSTANCE, MEMBER, OWNED, PARTITION, PARTITIONS

FIRST_EPOCH = bound("first_epoch", 0, low=0, high=1, doc="the epoch of a new group; Apache Kafka begins with 1")


class State(group_log.State):
    """The group, its log, and the offsets of one of its partitions. `commits` stays empty: `offsets` has them."""

    partition = PARTITION
    offsets = Nested(Offsets)
    handover = Nested(Handover)
    commit_epochs = Array(EPOCH, MAX_COMMITS)


HISTORY = "disturbances", "log", "partition", "offsets", "handover", "commit_epochs"
"""The fields at the end of the state that a journal does not write. The spec keeps them by itself."""


@upholds_as(state.initial)
@action(partition=PARTITION, commits_first=Bool())
def initial(s: State, partition: int, commits_first: bool) -> None:
    """There is no group, no consumer, and no offset."""
    assert not state.RENUMBERED or not READING, "with reading=1, the epochs of commits can't be renumbered"
    state.initial(s)
    s.epoch = FIRST_EPOCH
    group_log.write_target(s)
    s.partition = partition
    s.offsets.commits_first = commits_first and READING == 1


# ----------------------------------------------------------------------------- consumers that get or lose the partition


def owns(s: State, member: int) -> bool:
    return contains(s.consumers[member].owned, s.partition)


def drop_position_unless_owned(s: State, member: int) -> None:
    if not owns(s, member):
        committed_offsets.drop_position(s, member)


@upholds_as(consumers.consumer_start)
@action(member=MEMBER, instance_id=INSTANCE)
def consumer_start(s: State, member: int, instance_id: int) -> bool:
    """A consumer starts, with a member id that no commit of an earlier consumer names."""
    return not committed_offsets.has_commit_in_flight(s, member) and consumers.consumer_start(s, member, instance_id)


@upholds_as(consumers.consumer_handle_response)
@action(member=MEMBER)
def consumer_handle_response(s: State, member: int) -> bool:
    """A consumer hears of its epoch and its partitions. If it is fenced, it loses its position."""
    if not consumers.consumer_handle_response(s, member):
        return False
    drop_position_unless_owned(s, member)
    return True


@upholds_as(consumers.consumer_revoke)
@action(member=MEMBER)
def consumer_revoke(s: State, member: int) -> bool:
    """A consumer gives up the partitions that it was told to, with their positions."""
    if not consumers.consumer_revoke(s, member):
        return False
    drop_position_unless_owned(s, member)
    return True


@upholds_as(consumers.consumer_take)
@action(member=MEMBER, partitions=OWNED)
def consumer_take(s: State, member: int, partitions: int) -> bool:
    """A consumer takes partitions that it was assigned, and asks for their committed offsets."""
    if not consumers.consumer_take(s, member, partitions):
        return False
    drop_position_unless_owned(s, member)
    return not contains(partitions, s.partition) or committed_offsets.take_position(s, member)


@upholds_as(consumers.consumer_leave)
@action(member=MEMBER)
def consumer_leave(s: State, member: int) -> bool:
    """A consumer leaves or crashes, with its position."""
    if not consumers.consumer_leave(s, member):
        return False
    committed_offsets.drop_position(s, member)
    return True


@upholds_as(coordinator.coordinator_handle_heartbeat)
@action(member=MEMBER)
def coordinator_handle_heartbeat(s: State, member: int) -> bool:
    """A heartbeat arrives. The member gets all that it can, or hears that it is refused."""
    epoch_before = s.members[member].epoch
    if not coordinator.coordinator_handle_heartbeat(s, member):
        return False
    publish_assignment(s, member, epoch_before)
    return True


@upholds_as(coordinator.coordinator_accept_heartbeat)
@action(member=MEMBER, assigned=OWNED, revoking=OWNED, advances=Bool(), ends_previous_epoch=Bool())
def coordinator_accept_heartbeat(  # noqa: PLR0913, PLR0917 - the parameters of an action
    s: State, member: int, assigned: int, revoking: int, advances: bool, ends_previous_epoch: bool
) -> bool:
    """A heartbeat arrives, and the member gets any assignment between its present one and its target."""
    epoch_before = s.members[member].epoch
    if not coordinator.coordinator_accept_heartbeat(s, member, assigned, revoking, advances, ends_previous_epoch):
        return False
    publish_assignment(s, member, epoch_before)
    return True


def publish_assignment(s: State, member: int, epoch_before: int) -> None:
    """The assignment in the response to a member goes to the log, and may hand the partition over."""
    group_log.write_assignment(s, member, epoch_before)
    if contains(s.responses[member].assigned, s.partition):
        nobody = s.joined & 0  # the empty set, written so that the prover sees a set
        committed_offsets.hand_to(s, insert(nobody, member))


# -------------------------------------------------------------------------------------------------------------- commits


@upholds_as(members.member_send_commit)
@action(member=MEMBER, offset=OFFSET, metadata=METADATA)
def member_send_commit(s: State, member: int, offset: int, metadata: int) -> bool:
    """A member commits at the epoch that it knows."""
    commit = s.offsets.sent
    if not committed_offsets.send_commit(s, member, offset, metadata):
        return False
    s.commit_epochs[commit] = s.consumers[member].epoch
    return True


@upholds("OFF-1.fenced")
@action(member=MEMBER, epoch=EPOCH, partition=PARTITION)
def coordinator_accept_commit(s: State, member: int, epoch: int, partition: int) -> bool:
    """The coordinator accepts the commit of a partition that the member has had since the epoch of the commit.

    As a step of its own, this checks the commits of all the partitions whose offsets the state does not have.
    """
    return coordinator.may_commit(s, member, epoch, partition)


@upholds("OFF-1")
@action(member=MEMBER, epoch=EPOCH, partitions=OWNED)
def coordinator_refuse_stale_commit(s: State, member: int, epoch: int, partitions: int) -> bool:
    """The coordinator refuses a commit with STALE_MEMBER_EPOCH, since it can't accept one of the partitions."""
    return not all(coordinator.may_commit(s, member, epoch, p) for p in range(PARTITIONS) if contains(partitions, p))


@upholds("OFF-1.fenced")
@action(commit=COMMIT, offset=Maybe(OFFSET), metadata=METADATA)
def coordinator_write_commit(s: State, commit: int, offset: int, metadata: int) -> bool:
    """The coordinator writes a commit that it accepts. A client that is no member may commit for an empty group."""
    member = s.offsets.commits[commit].member
    if member == NONE and s.joined != 0:
        return False
    if member != NONE and not coordinator_accept_commit(s, member, s.commit_epochs[commit], s.partition):
        return False
    return offsets_coordinator.coordinator_write_commit(s, commit, offset, metadata)
