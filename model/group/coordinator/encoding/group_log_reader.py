"""Translates what Apache Kafka writes to `__consumer_offsets`, so that simulated coordinators can read it."""

from typing import Any
from uuid import UUID

from logproof.model.declarations.interface import interface
from logproof.model.group.coordinator.encoding.fields import Message
from logproof.model.group.coordinator.encoding.messages import ASSIGNMENT, SUBSCRIPTION, StoredRecord
from logproof.model.group.coordinator.encoding.names import GroupNames, id_text
from logproof.model.group.coordinator.records import (
    ClassicGroupMetadata,
    ClassicMemberMetadata,
    CommittedOffset,
    CurrentAssignment,
    Key,
    Kind,
    MemberMetadata,
    Record,
    TargetMetadata,
)
from logproof.model.group.partitions import PartitionSet, set_of
from logproof.model.protocol import NO_EPOCH, NO_GENERATION

__all__ = ["CONSUMER", "MEMBER_KINDS", "GroupLogReader", "number_of"]

CONSUMER = "consumer"
"""The protocol type of groups whose members are consumers."""
MEMBER_KINDS = {Kind.MEMBER, Kind.TARGET, Kind.CURRENT}
"""The kinds of records whose key names a member."""


def number_of[Name](names: list[Name], name: Name) -> int:
    """The number of a name. A new one gets the next number."""
    if name not in names:
        names.append(name)
    return names.index(name)


@interface(operations="translate", for_tools="instance")
class GroupLogReader:
    """Translates the log of a group of Apache Kafka, and numbers its members and partitions."""

    def __init__(self, names: GroupNames) -> None:
        self.names = names

    def translate(self, record: StoredRecord) -> Record | None:
        """The record that a simulated coordinator would write. Returns None if it would write none."""
        if record.kind not in {*Kind}:
            return None
        kind = Kind(record.kind)
        key = record.key
        value = record.value
        item = 0
        if kind is Kind.OFFSET:
            item = number_of(self.names.partitions, (key["topic"], key["partition"]))
        elif kind in MEMBER_KINDS:
            item = number_of(self.names.members, key["member_id"])
        return Record(Key(kind, item), self.value(kind, value) if isinstance(value, dict) else None)

    def value(self, kind: Kind, value: Message) -> Any:
        """What the simulation keeps of a value."""
        if kind is Kind.OFFSET:
            return CommittedOffset(value["offset"], value["commit_timestamp"], value.get("leader_epoch", NO_EPOCH))
        if kind is Kind.CLASSIC_GROUP:
            return self.classic_group(value)
        if kind is Kind.MEMBER:
            return MemberMetadata(self.instance(value["instance_id"]))
        if kind is Kind.TARGET:
            return self.owned(value["topic_partitions"])
        if kind is Kind.CURRENT:
            assigned = value["assigned_partitions"]
            revoked = value["partitions_pending_revocation"]
            assignment_epochs = [
                (number_of(self.names.partitions, (self.topic(topic["topic_id"]), number)), epoch)
                for topic in (*assigned, *revoked)
                for number, epoch in zip(topic["partitions"], topic["assignment_epochs"] or (), strict=False)
            ]
            return CurrentAssignment(
                value["member_epoch"],
                value["previous_member_epoch"],
                self.owned(assigned),
                self.owned(revoked),
                tuple(assignment_epochs),
            )
        is_target = kind is Kind.TARGET_EPOCH
        return TargetMetadata(value["assignment_epoch"], value["assignment_timestamp"]) if is_target else value["epoch"]

    def instance(self, name: str | None) -> int | None:
        """The number of a static member."""
        return None if name is None else number_of(self.names.instances, name)

    def topic(self, topic_id: UUID) -> str:
        """The name of a topic. If it is deleted, its id stands for it."""
        return self.names.topic_ids.get(topic_id, id_text(topic_id))

    def owned(self, topics: list[Message]) -> PartitionSet:
        """Partitions that are named by the ids of their topics."""
        return set_of(
            number_of(self.names.partitions, (self.topic(topic["topic_id"]), number))
            for topic in topics
            for number in topic["partitions"]
        )

    def named(self, topics: list[Message]) -> PartitionSet:
        """Partitions that are named by their topics."""
        return set_of(
            number_of(self.names.partitions, (topic["topic"], number))
            for topic in topics
            for number in topic["partitions"]
        )

    def classic_group(self, value: Message) -> ClassicGroupMetadata:
        """The state of a classic group. Members that are no consumers have no partitions."""
        members = []
        for member in value["members"]:
            number = number_of(self.names.members, member["member_id"])
            instance = self.instance(member["group_instance_id"])
            generation = NO_GENERATION
            owned = 0
            assignment = 0
            if value["protocol_type"] == CONSUMER:
                _, subscription = SUBSCRIPTION.decode(member["subscription"])
                generation = subscription["generation_id"]
                owned = self.named(subscription["owned_partitions"])
                if member["assignment"]:
                    _, message = ASSIGNMENT.decode(member["assignment"])
                    assignment = self.named(message["assigned_partitions"])
            members.append(ClassicMemberMetadata(number, instance, generation, owned, assignment))
        leader = None if value["leader"] is None else number_of(self.names.members, value["leader"])
        return ClassicGroupMetadata(value["generation"], leader, tuple(members), value["current_state_timestamp"])
