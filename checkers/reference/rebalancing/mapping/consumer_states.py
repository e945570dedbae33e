"""What a group of KIP-848 does, as a journal of steps and writes in the state of `consumer_group_offsets`.

This module only translates. Whatever needs a decision belongs in the spec.
"""

# ruff: noqa: ARG002 - the observer gets more arguments than the spec needs

from __future__ import annotations

from collections.abc import Sized
from typing import Final, NamedTuple

from logproof.checkers.oracle.oracle import Array, Oracle
from logproof.checkers.reference.rebalancing.mapping.group_states import GroupStates, Part
from logproof.model.client.consumer_protocol_member import ConsumerProtocolMember
from logproof.model.client.group_member import OTHER_COORDINATOR, GroupMember
from logproof.model.declarations.hooks import listener
from logproof.model.group.coordinator.consumer_group import FIRST_EPOCH, ConsumerGroup
from logproof.model.group.coordinator.reconciliation import Member
from logproof.model.group.coordinator.records import Kind
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.protocol import (
    JOINS,
    LEAVES_FOR_A_WHILE,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    Error,
    Request,
    RequestId,
    Response,
)
from logproof.specs.language import NONE
from logproof.specs.rebalancing.consumer_group_offsets import state

NOBODY: Final = Member(None)
RESPONSES: Final = {
    Error.NONE: state.ASSIGNED,
    Error.UNRELEASED_INSTANCE_ID: state.REFUSED,
    Error.GROUP_MAX_SIZE_REACHED: state.REFUSED,
}
"""What the spec calls the responses to heartbeats. All others are `FENCED`."""
ACCEPT_HEARTBEAT: Final = "coordinator_accept_heartbeat"
BEGIN_AN_EPOCH: Final = frozenset(
    {"coordinator_add_member", "coordinator_fence", "coordinator_begin_epoch", "coordinator_notice_topics"}
)

# How many columns the records of the spec take. A group and a member have another one for each partition.
GROUP_COLUMNS: Final = 4
MEMBER_COLUMNS: Final = 5
CONSUMER_COLUMNS: Final = 6
HEARTBEAT_COLUMNS: Final = 3
RESPONSE_COLUMNS: Final = 3


def instance_id_of(instance: int | None) -> int:
    """An instance id as the spec has it."""
    return 0 if instance is None else instance + 1


class Move(NamedTuple):
    """What a coordinator has chosen for a member: the further arguments of `coordinator_accept_heartbeat`."""

    assigned: PartitionSet
    revoking: PartitionSet
    advances: bool
    ends_previous_epoch: bool


def move_of(member: Member, group_epoch: int) -> Move:
    """The choices of a coordinator, read from a member whose heartbeat it has accepted."""
    return Move(
        member.assigned,
        member.pending_revocation,
        advances=member.epoch == group_epoch,
        ends_previous_epoch=member.previous_epoch == member.epoch,
    )


class ConsumerGroupStates(GroupStates):
    """Writes the journal of a group of the consumer protocol (KIP-848).

    The protocol leaves open how far one heartbeat moves a member towards its target. So the journal passes the
    coordinator's choice as arguments (`Move`), and the spec checks that the choice is safe.
    """

    def __init__(self, oracle: Oracle, events: Sized = ()) -> None:
        super().__init__(oracle, events)
        self.partitions = oracle.instance.bounds["partitions"]
        self.ever_assigned: PartitionSet = 0
        self.joining = set[int]()
        """The dynamic members whose last heartbeat is a join that has not added them."""
        column_of = oracle.column_of
        self.epoch_column = column_of["epoch",]
        self.joined = column_of["joined",]
        self.target = column_of["target", 0]
        self.unassigned = self.target + self.partitions
        count = oracle.instance.bounds["members"]
        self.members = [column_of["members", member, "epoch"] for member in range(count)]
        self.consumers = [column_of["consumers", member, "is_running"] for member in range(count)]
        self.heartbeats = [column_of["heartbeats", member, "is_sent"] for member in range(count)]
        self.responses = [column_of["responses", member, "kind"] for member in range(count)]

    # -- the coordinator

    def group_part(self, group: ConsumerGroup) -> Part:
        """The epoch of the group, its members, the target, what is yet to be assigned, and who is away."""
        target = [NONE] * self.partitions
        for member, partitions in group.target.items():
            for partition in partitions_of(partitions):
                target[partition] = member
        unassigned = (1 << self.partitions) - 1 if group.target_epoch < group.epoch else 0
        joined = sum(1 << member for member in group.members)
        away = sum(1 << number for number, member in group.members.items() if member.epoch == LEAVES_FOR_A_WHILE)
        columns = GROUP_COLUMNS + self.partitions
        return self.epoch_column, columns, group.epoch or FIRST_EPOCH, joined, *target, unassigned, away

    def member_part(self, group: ConsumerGroup, number: int) -> Part:
        """What the coordinator knows of a member."""
        member = group.members.get(number, NOBODY)
        assignment_epochs = [0] * self.partitions
        for partition, epoch in member.since.items():
            assignment_epochs[partition] = epoch
        return (
            self.members[number],
            MEMBER_COLUMNS + self.partitions,
            max(member.epoch, 0),
            member.previous_epoch,
            member.assigned,
            member.pending_revocation,
            *assignment_epochs,
            instance_id_of(member.instance),
        )

    @listener
    def add_member(self, group: ConsumerGroup, member: int) -> None:
        """A member has joined."""
        self.joining.discard(member)
        self.coordinate("coordinator_add_member", (member,), self.group_part(group), self.member_part(group, member))

    @listener
    def assign(self, group: ConsumerGroup) -> None:
        """The assignor has chosen a member for each partition, one after the other.

        Each new epoch that no step has reported yet is for a subscription, or for a dynamic member that joins again,
        which is the coordinator's choice. Any other one needs a change of the topics.
        """
        all_partitions = (1 << self.partitions) - 1
        subscriptions = [member.topics for member in group.members.values()]
        names = {name for topics in subscriptions for name in (group.settings.topics if topics is None else topics)}
        unassigned = set_of(partition for name in names for partition in group.topics.get(name, ()))

        new_epochs = sum(record.key.kind is Kind.GROUP_EPOCH for record in group.outbox.records)
        actions = self.oracle.instance.actions
        new_epochs -= sum(actions[step[0]].name in BEGIN_AN_EPOCH for step in self.new_steps)
        for epoch in range(group.epoch - new_epochs + 1, group.epoch + 1):
            parts = (self.epoch_column, 1, epoch), (self.unassigned, 1, all_partitions)
            if any(topics is not None for topics in subscriptions) or not self.joining.isdisjoint(group.members):
                self.coordinate("coordinator_begin_epoch", (), *parts)
            else:
                self.coordinate("coordinator_notice_topics", (unassigned,), *parts)

        # Partitions to which nobody has subscribed go to nobody.
        if omitted := all_partitions & ~unassigned:
            gone = ((self.target + partition, 1, NONE) for partition in partitions_of(omitted & self.ever_assigned))
            self.coordinate("coordinator_omit", (omitted,), (self.unassigned, 1, unassigned), *gone)
        self.ever_assigned |= unassigned

        for member, target in group.target.items():
            for partition in partitions_of(target):
                unassigned &= ~(1 << partition)
                parts = (self.target + partition, 1, member), (self.unassigned, 1, unassigned)
                self.coordinate("coordinator_assign", (partition, member), *parts)

    @listener
    def fence(self, group: ConsumerGroup, member: int) -> None:
        """A member has left, or was expelled."""
        parts = self.group_part(group), self.member_part(group, member)
        self.coordinate("coordinator_fence", (member,), *parts)

    @listener
    def release_member(self, group: ConsumerGroup, member: int) -> None:
        """A static member has left for a while."""
        parts = self.group_part(group), self.member_part(group, member)
        self.coordinate("coordinator_release_member", (member,), *parts)

    @listener
    def return_member(self, group: ConsumerGroup, old: int, new: int) -> None:
        """A static member is back under another member id."""
        parts = self.group_part(group), self.member_part(group, old), self.member_part(group, new)
        self.coordinate("coordinator_replace_member", (new, old), *parts)

    @listener
    def load_group(self, group: ConsumerGroup) -> None:
        """A new coordinator has read the log."""
        no_members = self.members[0], self.members[0] - self.consumers[0]
        members = (self.member_part(group, member) for member in group.members)
        self.coordinate("coordinator_fail_over", (), self.group_part(group), no_members, *members)

    @listener
    def handle_heartbeat(self, group: ConsumerGroup, member: int, error: Error) -> None:
        """A heartbeat was accepted, or refused."""
        recipient = group.members.get(member, NOBODY) if error is Error.NONE else NOBODY
        response = RESPONSES.get(error, state.FENCED), recipient.epoch, recipient.assigned
        parts = (
            self.member_part(group, member),
            (self.heartbeats[member], -HEARTBEAT_COLUMNS),
            (self.responses[member], RESPONSE_COLUMNS, *response),
        )
        if error is Error.NONE:
            self.coordinate(ACCEPT_HEARTBEAT, (member, *move_of(recipient, group.epoch)), *parts)
        else:
            self.coordinate("coordinator_handle_heartbeat", (member,), *parts)

    @listener
    def accept_commit(self, request_id: RequestId) -> None:
        """A commit is written."""
        if request := self.commits.pop(request_id, None):
            for partition, _, _ in request.offsets:
                self.coordinate("coordinator_accept_commit", (request.member_id, request.generation, partition))

    @listener
    def refuse_commit(self, request_id: RequestId, error: Error) -> None:
        """A commit is refused. The spec has no instance ids in commits, so it checks only the refusal of an epoch."""
        request = self.commits.pop(request_id, None)
        if request and error is Error.STALE_MEMBER_EPOCH:
            partitions = set_of(offset.partition for offset in request.offsets)
            self.coordinate("coordinator_refuse_stale_commit", (request.member_id, request.generation, partitions))

    # -- consumers

    def consumer_part(self, consumer: GroupMember) -> Part:
        """A consumer as it sees itself."""
        assert isinstance(consumer, ConsumerProtocolMember)
        column = self.consumers[consumer.member_id]
        is_running = 1
        return (
            column,
            CONSUMER_COLUMNS,
            is_running,
            consumer.generation,
            consumer.assignment,
            consumer.owned,
            consumer.unresolved,
            instance_id_of(consumer.instance),
        )

    @listener
    def start(self, consumer: GroupMember) -> None:
        self.consume(
            "consumer_start", (consumer.member_id, instance_id_of(consumer.instance)), self.consumer_part(consumer)
        )

    def write_consumer(self, action: str, consumer: GroupMember, *parts: Part) -> None:
        """Write down a step that changes a consumer."""
        self.consume(action, (consumer.member_id,), self.consumer_part(consumer), *parts)

    @listener
    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer owns what it was assigned."""
        self.member_ids[consumer.client] = consumer.member_id
        self.consume("consumer_take", (consumer.member_id, partitions), self.consumer_part(consumer))

    @listener
    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer has given up partitions."""
        self.write_consumer("consumer_revoke", consumer)

    @listener
    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        """A consumer has sent a heartbeat."""
        super().send(consumer, number, request)
        if isinstance(request, ConsumerGroupHeartbeatRequest) and request.member_epoch >= JOINS:
            member = consumer.member_id
            self.joining.discard(member)
            if request.member_epoch == JOINS and consumer.instance is None:
                self.joining.add(member)
            is_sent = 1
            parts = (
                (self.heartbeats[member], HEARTBEAT_COLUMNS, is_sent, request.member_epoch, request.owned),
                (self.responses[member], -RESPONSE_COLUMNS),
            )
            self.consume("consumer_send_heartbeat", (member,), *parts)

    @listener
    def receive(self, consumer: GroupMember, number: int, request: Request, response: Response | None) -> None:
        """A consumer has heard of its epoch and its partitions. The response to its leaving must change nothing."""
        if isinstance(response, ConsumerGroupHeartbeatResponse) and response.error not in OTHER_COORDINATOR:
            assert isinstance(request, ConsumerGroupHeartbeatRequest)
            assert isinstance(consumer, ConsumerProtocolMember)
            if request.member_epoch < JOINS and (consumer.has_left or consumer.generation >= JOINS):
                return
            self.write_consumer(
                "consumer_handle_response", consumer, (self.responses[consumer.member_id], -RESPONSE_COLUMNS)
            )

    @listener
    def leave(self, consumer: GroupMember) -> None:
        """A consumer has left, or has died."""
        member = consumer.member_id
        parts = (
            (self.consumers[member], -CONSUMER_COLUMNS),
            (self.heartbeats[member], -HEARTBEAT_COLUMNS),
            (self.responses[member], -RESPONSE_COLUMNS),
        )
        self.consume("consumer_leave", (member,), *parts)

    def full_row(self, _reported: Array) -> Array | None:
        """The group and its consumers, read again. It differs from the journal if a write was forgotten.

        The messages come last in the state, and are left out.
        """
        group = self.group_now()
        if not self.is_readable or not isinstance(group, ConsumerGroup):
            return None
        row = self.row_of(group)
        for consumer in self.consumers_now():
            if isinstance(consumer, ConsumerProtocolMember) and not consumer.has_left:
                column, _, *values = self.consumer_part(consumer)
                row[column : column + len(values)] = values
        return row[: self.heartbeats[0]]

    def row_of(self, group: ConsumerGroup) -> Array:
        """A group without consumers and messages."""
        row = self.oracle.initial.copy()
        for column, _, *values in (
            self.group_part(group),
            *(self.member_part(group, member) for member in group.members),
        ):
            row[column : column + len(values)] = values
        return row
