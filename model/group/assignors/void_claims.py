"""What Apache Kafka's sticky assignors do with void claims, which are claims of partitions that do not exist.

A member can keep such a partition. Kafka then finds the free partitions by going through the sorted lists of all
partitions and of the kept ones side by side. It never gets past a kept one that does not exist, so all later ones
count as free.

Source: `getUnassignedPartitions` and `isBalanced` in AbstractStickyAssignor, and CooperativeStickyAssignor of Apache
Kafka.
"""

from collections.abc import Sequence

from logproof.model.group.assignors.assignment import Assignment, AssignorFault, Group, TopicPartition
from logproof.model.group.assignors.java_hash_order import hash_order, string_hash
from logproof.model.group.assignors.ownership import Claims, resolve_claims_among, subscriptions_equal
from logproof.model.group.assignors.racks import Racks
from logproof.model.group.assignors.sticky import without_partitions
from logproof.model.group.assignors.sticky_constrained import ConstrainedAssignmentBuilder
from logproof.model.group.assignors.sticky_general import GeneralAssignmentBuilder

__all__ = ["assign_with_void_claims"]


def assign_with_void_claims(group: Group, *, is_cooperative: bool) -> Assignment:
    """A sticky assignment as Kafka computes it. Raises AssignorFault where Kafka throws an exception."""
    if not group.members:
        return Assignment(())
    subscribed = {topic.name for topic in group.subscribed_topics()}
    claimed = {partition for member in group.members for partition in member.owned if partition.topic in subscribed}
    claims = resolve_claims_among(group, claimed)
    if subscriptions_equal(group):
        builder = KafkaConstrainedBuilder(group, Racks.of(group), claims)
        target = builder.assign()
        return without_partitions(target, builder.moving_partitions if is_cooperative else ())
    target = KafkaGeneralBuilder(group, Racks.of(group), claims).assign()
    if is_cooperative:
        withhold_from_one_owner(group, target)
    return Assignment.of(target)


def withhold_from_one_owner(group: Group, target: dict[str, list[TopicPartition]]) -> None:
    """Remove each moving partition from `target` once. Of two new owners, the later in hash order loses it."""
    claimed = {member.id: member.owned for member in group.members}
    new_owners = {
        partition: member
        for member in hash_order(claimed, string_hash)
        for partition in target[member]
        if partition not in claimed[member]
    }
    lost = {partition for member, owned in claimed.items() for partition in owned if partition not in target[member]}
    for partition in lost.intersection(new_owners):
        target[new_owners[partition]].remove(partition)


def seemingly_free(partitions: Sequence[TopicPartition], kept: set[TopicPartition]) -> list[TopicPartition]:
    """The partitions that nobody keeps, and all from the first topic after one with a void claim.

    `partitions` lists the topics one after the other. A void claim sorts after the other partitions of its topic.
    """
    shrunken_topics = {partition.topic for partition in kept.difference(partitions)}
    first_shrunken = None
    free = []
    for partition in partitions:
        is_past_void_claim = first_shrunken not in (None, partition.topic)
        if is_past_void_claim or partition not in kept:
            free.append(partition)
        if first_shrunken is None and partition.topic in shrunken_topics:
            first_shrunken = partition.topic
    return free


class KafkaConstrainedBuilder(ConstrainedAssignmentBuilder):
    """For equal subscriptions. A void claim fills a member's quota, so there may be no room for the free partitions."""

    def free_partitions(self, kept: set[TopicPartition]) -> list[TopicPartition]:
        return seemingly_free(self.partitions, kept)

    def fill(self, free: list[TopicPartition]) -> None:
        lacking = sum(self.quota - len(self.assigned[member]) for member in self.below)
        if len(free) > lacking + len(self.below) + len(self.at_quota):
            raise AssignorFault("every member has its share, and there are partitions left")
        super().fill(free)


class KafkaGeneralBuilder(GeneralAssignmentBuilder):
    """For different subscriptions. A partition can have two owners."""

    def __init__(self, group: Group, racks: Racks, claims: Claims) -> None:
        super().__init__(group, racks, claims)
        self.hash_order = hash_order(self.assigned, string_hash)

    def free_partitions(self, kept: set[TopicPartition]) -> list[TopicPartition]:
        return seemingly_free(self.partitions, kept)

    def is_balanced(self) -> bool:
        """Whether no partition could go to a member with two fewer. Of two owners, the later in hash order counts."""
        order = self.members_by_load()
        if self.load(order[0]) >= self.load(order[-1]) - 1:
            return True
        owner = {partition: member for member in self.hash_order for partition in self.assigned.get(member, ())}
        return not any(
            self.load(member) + 1 < self.load(owner[partition])
            for member in order
            if self.load(member) != self.capacity(member)
            for partition in self.partitions
            if partition.topic in self.wanted[member] and partition not in self.assigned[member]
        )
