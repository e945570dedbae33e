"""Lets `consumer_group_offsets` check a step of a coordinator whose consumers are not known.

The spec gets a consumer that has sent just the request. It has no subscriptions, so the assignor is free to leave out
partitions.

Left out: the log of the group.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from logproof.checkers.oracle.single_step import NO_LIMIT, Ids, Refused, SmallSpec
from logproof.checkers.reference.rebalancing.mapping.consumer_states import Move
from logproof.checkers.reference.rebalancing.mapping.refused_step import take_step
from logproof.model.group.coordinator.consumer_group import FIRST_EPOCH, ConsumerGroup
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.protocol import JOINS, LEAVES_FOR_A_WHILE
from logproof.specs.language import NONE
from logproof.specs.rebalancing.consumer_group_offsets import coordinator, joining, protocol, state

SPEC: Final = SmallSpec(
    protocol.SPEC,
    {"max_epoch": NO_LIMIT, "commits": 0},
    ("epoch", "joined", "target", "away", "members", "responses"),
    "commit_checked_by_epoch_alone",  # as in Apache Kafka
)
ASSIGN: Final = "coordinator_assign"


class Member(NamedTuple):
    """A member as its coordinator knows it."""

    number: int
    instance: int | None
    epoch: int
    previous_epoch: int
    assigned: PartitionSet
    pending_revocation: PartitionSet
    target: PartitionSet
    since: tuple[tuple[int, int], ...]
    """Each of its partitions, with the epoch in which it was assigned."""


class Snapshot(NamedTuple):
    """A group at one moment."""

    epoch: int = FIRST_EPOCH
    is_assigned: bool = True
    members: tuple[Member, ...] = ()


class ConsumerStep(NamedTuple):
    """An action with the members that are its arguments, what their heartbeat says, and the kind of its response."""

    action: str
    arguments: tuple[int, ...] = ()
    instance: int | None = None
    epoch: int | None = None
    """None if there is no heartbeat."""
    owned: PartitionSet = 0
    response: int = state.NOTHING
    move: Move | None = None
    """The further arguments of a step that accepts a heartbeat."""
    member_epoch: int = 0
    assignment: PartitionSet = 0
    """What the response says, where it is read and not taken from the group."""

    @property
    def member(self) -> int:
        return self.arguments[0]


def snapshot_of(group: ConsumerGroup) -> Snapshot:
    """The group as it is now."""
    members = tuple(
        Member(
            number=number,
            instance=member.instance,
            epoch=member.epoch,
            previous_epoch=member.previous_epoch,
            assigned=member.assigned,
            pending_revocation=member.pending_revocation,
            target=group.target.get(number, 0),
            since=tuple(member.since.items()),
        )
        for number, member in group.members.items()
    )
    return Snapshot(group.epoch or FIRST_EPOCH, group.target_epoch == group.epoch, members)


class Judge:
    """Takes the spec's steps from the group before, and compares the result with the group after. Raises TooLarge.

    The reference tells its steps. For Apache Kafka, a subclass searches them.
    """

    def __init__(self, before: Snapshot, step: ConsumerStep, after: Snapshot, spec: SmallSpec = SPEC) -> None:
        members = (*before.members, *after.members)
        used = step.owned | step.assignment
        for member in members:
            used |= member.assigned | member.pending_revocation | member.target
        self.ids = Ids((*(member.number for member in members), *step.arguments))
        self.partitions = Ids(partitions_of(used))
        self.instances = Ids((*(member.instance for member in members), step.instance))
        self.instance = spec.at(max(self.ids.bound, self.instances.bound), self.partitions.bound)
        self.spec = spec
        self.expected = self.state_of(before)
        self.reached = self.state_of(after)
        if step.epoch is not None:
            self.send(step)

    def set_of(self, partitions: PartitionSet) -> int:
        """Partitions as the spec has them."""
        return self.partitions.set_of(partitions_of(partitions))

    def state_of(self, group: Snapshot) -> Any:
        """A group without consumers."""
        s: Any = self.instance.struct.default()
        s.epoch = group.epoch
        s.joined = self.ids.set_of(member.number for member in group.members)
        s.away = self.ids.set_of(member.number for member in group.members if member.epoch == LEAVES_FOR_A_WHILE)
        s.unassigned = 0 if group.is_assigned else (1 << self.partitions.bound) - 1
        for member in group.members:
            spec_member = s.members[self.ids[member.number]]
            spec_member.epoch = max(member.epoch, 0)
            spec_member.previous_epoch = max(member.previous_epoch, 0)
            spec_member.assigned = self.set_of(member.assigned)
            spec_member.pending_revocation = self.set_of(member.pending_revocation)
            spec_member.instance_id = self.instances.or_zero(member.instance)
            for partition, epoch in member.since:
                if ((member.assigned | member.pending_revocation) >> partition) & 1:
                    spec_member.assignment_epochs[self.partitions[partition]] = epoch
            for partition in partitions_of(member.target):
                s.target[self.partitions[partition]] = self.ids[member.number]
        return s

    def send(self, step: ConsumerStep) -> None:
        """Let a heartbeat be on its way."""
        s = self.expected
        index = self.ids[step.member]
        heartbeat = s.heartbeats[index]
        heartbeat.is_sent = True
        heartbeat.epoch = step.epoch
        heartbeat.owned = self.set_of(step.owned)
        s.consumers[index].instance_id = self.instances.or_zero(step.instance)
        if step.epoch == JOINS:  # a consumer that comes back keeps its member id; the spec would give it another one
            s.away &= ~(1 << index)

    def take(self, action: str, *members: int, move: Move | None = None) -> None:
        """Raises Refused."""
        arguments = [self.ids[member] for member in members]
        if move is not None:
            arguments += move._replace(assigned=self.set_of(move.assigned), revoking=self.set_of(move.revoking))
        take_step(self.instance, self.expected, action, *arguments)

    def assign(self, after: Snapshot) -> None:
        """Let the assignor choose what it has chosen, after an epoch for each change of subscriptions or topics."""
        s = self.expected
        while s.epoch < after.epoch:
            self.take("coordinator_begin_epoch")
        for partition in range(self.partitions.bound):
            s.target[partition] = NONE
        for member in after.members:
            for partition in partitions_of(member.target):
                take_step(self.instance, s, ASSIGN, self.partitions[partition], self.ids[member.number])

    def respond(self, member: int, kind: int, epoch: int, assigned: PartitionSet) -> None:
        """Record the coordinator's response to a heartbeat."""
        response = self.reached.responses[self.ids[member]]
        response.kind = kind
        if kind == state.ASSIGNED:
            response.epoch = epoch
            response.assigned = self.set_of(assigned)

    def compare(self, after: Snapshot, *, has_assignment_epochs: bool = True) -> None:
        """Raises Refused. The epoch of a partition that a member does not have means nothing."""
        for remaining in after.members:
            index = self.ids[remaining.number]
            member = self.expected.members[index]
            held = member.assigned | member.pending_revocation if has_assignment_epochs else 0
            for partition in range(self.partitions.bound):
                if not (held >> partition) & 1:
                    member.assignment_epochs[partition] = self.reached.members[index].assignment_epochs[partition]
        self.spec.compare(self.instance, self.reached, self.expected)


def member_in(group: Snapshot, number: int) -> Member | None:
    return next((member for member in group.members if member.number == number), None)


def check_step(before: Snapshot, step: ConsumerStep, after: Snapshot) -> None:
    """Check that the spec's step leads from `before` to `after`. Raises Refused or TooLarge."""
    judge = Judge(before, step, after)
    if step.action == ASSIGN:
        judge.assign(after)
    else:
        judge.take(step.action, *step.arguments, move=step.move)
    if step.response != state.NOTHING:
        member = member_in(after, step.member)
        told = (0, 0) if member is None else (max(member.epoch, 0), member.assigned)
        judge.respond(step.member, step.response, *told)
    judge.compare(after)


def check_needs_capacity(group: Snapshot, step: ConsumerStep) -> None:
    """Check that the spec lets a full group refuse a consumer. Raises Refused or TooLarge."""
    judge = Judge(group, step, group)
    if judge.instance.rebind(joining.is_returning)(judge.expected, judge.ids[step.member]):
        raise Refused("a static member that returns is refused, although it has a place in the group")


def check_commit(group: Snapshot, member: int, epoch: int, partitions: PartitionSet) -> None:
    """Check that the spec allows a commit that the coordinator has accepted. Raises Refused."""
    if not partitions:
        return
    sender = member_in(group, member)
    if sender is None:
        raise Refused("a commit is accepted from a consumer that is no member")
    since = dict(sender.since)
    held = {
        partition: since.get(partition, 0) for partition in partitions_of(sender.assigned | sender.pending_revocation)
    }
    if not member_may_commit(sender.epoch, held, epoch, partitions_of(partitions)):
        raise Refused(f"a commit is accepted from a member that has not had its partitions since epoch {epoch}")


def member_may_commit(
    member_epoch: int, assignment_epochs: Mapping[int, int], epoch: int, partitions: Iterable[int]
) -> bool:
    """Whether a coordinator may accept a member's commit. `assignment_epochs` has the partitions that it holds.

    At its current epoch, Apache Kafka lets a member commit any partition. The spec's members never try that.
    """
    if epoch >= member_epoch:
        return epoch == member_epoch
    accepts_commit = SPEC.at(1, 1).rebind(coordinator.accepts_commit)
    return all(
        accepts_commit(epoch, member_epoch, partition in assignment_epochs, assignment_epochs.get(partition, 0))
        for partition in partitions
    )
