"""Lets `consumer_group_offsets` check a step of a coordinator whose consumers are not known.

The spec gets a consumer that has sent just the request. It has no subscriptions, so the assignor is free to leave out
partitions.

Left out: the log of the group.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from logproof.checkers.oracle.single_step import NO_LIMIT, Refused, SingleStep, SmallSpec
from logproof.checkers.oracle.values import Changes, Values
from logproof.checkers.reference.rebalancing.mapping.consumer_translation import (
    DROP_TOPICS,
    ConsumerStep,
    heartbeat_values,
    snapshot_of,
)
from logproof.checkers.reference.rebalancing.mapping.coordinator_steps import instance_id_of
from logproof.checkers.reference.rebalancing.mapping.refused_step import take_step
from logproof.model.group.coordinator.consumer_group import FIRST_EPOCH, ConsumerGroupState, ConsumerMemberState
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.protocol import JOINS, OffsetCommitRequest
from logproof.specs.language import NONE
from logproof.specs.language.placement import spec_only_fields
from logproof.specs.rebalancing.consumer_group_offsets import coordinator, joining, protocol, with_offsets

IGNORED: Final = *spec_only_fields(with_offsets.State), "unassigned", "consumers", "heartbeats", "commits"
BOUNDS: Final = {"max_epoch": NO_LIMIT, "commits": 0}
SPEC: Final = SmallSpec(
    replace(protocol.SPEC, actions=(*protocol.SPEC.actions, coordinator.coordinator_drop_topics)),
    BOUNDS | {"batching": 1},
    IGNORED,
    "commit_checked_by_epoch_alone",  # as in Apache Kafka
)
ASSIGN: Final = "coordinator_assign"
NEW_GROUP: Final = Values(epoch=FIRST_EPOCH)


def whole_snapshot_of(group: ConsumerGroupState) -> Values:
    """A single step also needs what the spec keeps by itself in a journal."""
    is_assigned = group.target_epoch == group.epoch
    return Values(snapshot_of(group), last_target_epoch=0 if is_assigned else group.target_epoch or FIRST_EPOCH)


class Judge(SingleStep):
    """Takes the spec's steps from the group before, and compares the result with the group after. Raises TooLarge.

    The reference tells its steps. For Apache Kafka, a subclass searches them.
    """

    def __init__(self, before: Values, step: ConsumerStep, after: Values, spec: SmallSpec = SPEC) -> None:
        sent: Changes = {"members": {member: {} for member in step.arguments}}
        if step.epoch is not None:
            consumers = {step.member: {"instance_id": instance_id_of(step.instance)}}
            sent = {
                **sent,
                "heartbeats": {step.member: heartbeat_values(step.epoch, step.owned)},
                "consumers": consumers,
            }
        responses = {"responses": {step.member: step.response_values()} if step.response else {}}
        super().__init__(spec, before, after, sent, responses)
        self.store(self.expected, sent)
        self.store(self.reached, responses)
        if step.epoch == JOINS:  # a consumer that comes back keeps its member id; the spec would give it another one
            self.expected.away &= ~(1 << self.number("member", step.member))

    def take(self, action: str, *arguments: int) -> None:
        """Raises Refused."""
        take_step(self.instance, self.expected, action, *self.arguments(action, *arguments))

    def begin_epochs(self) -> None:
        """Begin an epoch for each change of subscriptions or topics. Raises Refused."""
        while self.expected.epoch < self.reached.epoch:
            self.take("coordinator_begin_epoch")

    def compare(self, *, has_assignment_epochs: bool = True) -> None:
        """Raises Refused. The epoch of a partition that a member does not have means nothing."""
        for index in partitions_of(int(self.reached.joined)):
            member = self.expected.members[index]
            held = member.assigned | member.pending_revocation if has_assignment_epochs else 0
            for partition, epoch in enumerate(self.reached.members[index].assignment_epochs):
                if not (held >> partition) & 1:
                    member.assignment_epochs[partition] = epoch
        super().compare()


def check_step(before: Values, step: ConsumerStep, after: Values) -> None:
    """Check that the spec's step leads from `before` to `after`. Raises Refused or TooLarge."""
    judge = Judge(before, step, after)
    judge.take(step.action, *step.arguments, *(step.move or ()))
    judge.compare()


def check_assignor(before: Values, targets: Iterable[tuple[int, int]], after: Values) -> None:
    """Let the assignor choose what it has chosen."""
    judge = Judge(before, ConsumerStep(ASSIGN), after)
    s = judge.expected
    judge.begin_epochs()
    for partition in range(len(s.target)):
        s.target[partition] = NONE
    for partition, member in targets:
        judge.take(ASSIGN, partition, member)
    judge.compare()


def check_delay(before: Values, subscription: tuple[int, PartitionSet], after: Values) -> None:
    """Let the assignor wait at the heartbeat of a member, which is given with the partitions that it reads."""
    member, readable = subscription
    judge = Judge(before, ConsumerStep(DROP_TOPICS, (member,)), after)
    judge.begin_epochs()
    judge.take(DROP_TOPICS, member, set_of(judge.ids.get("partition", ())) & ~readable)
    judge.compare()


def check_needs_capacity(group: Values, step: ConsumerStep) -> None:
    """Check that the spec lets a full group refuse a consumer. Raises Refused or TooLarge."""
    judge = Judge(group, step, group)
    if judge.instance.rebind(joining.is_returning)(judge.expected, judge.number("member", step.member)):
        raise Refused("a static member that returns is refused, although it has a place in the group")


def check_commit(group: ConsumerGroupState, request: OffsetCommitRequest) -> None:
    """Check that the spec allows a commit that the coordinator has accepted. Raises Refused."""
    sender = group.members.get(request.member_id)
    if not request.offsets:
        return
    if sender is None:
        raise Refused("a commit is accepted from a consumer that is no member")
    if not member_may_commit(sender, request):
        epoch = request.generation
        raise Refused(f"a commit is accepted from a member that has not had its partitions since epoch {epoch}")
    held = sender.assigned | sender.pending_revocation
    if group.settings.assignment_interval_ms and set_of(offset.partition for offset in request.offsets) & ~held:
        raise Refused("a commit is accepted for a partition that its member may have lost within its epoch")


def member_may_commit(member: ConsumerMemberState, request: OffsetCommitRequest) -> bool:
    """Whether a coordinator may accept a member's commit.

    At its current epoch, Apache Kafka lets a member commit any partition. Without batching, the spec's members
    never try that.
    """
    epoch = request.generation
    if epoch >= member.epoch:
        return epoch == member.epoch
    accepts_commit = SPEC.at(1, 1).rebind(coordinator.accepts_commit)
    held = member.assigned | member.pending_revocation
    return all(
        accepts_commit(epoch, member.epoch, bool((held >> partition) & 1), member.since.get(partition, 0))
        for partition, _, _ in request.offsets
    )
