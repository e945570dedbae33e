"""Sticky: as balanced as possible, while as many partitions as possible keep their owner (KIP-54, KIP-341, KIP-429).

The former owners are taken from the claims of the members. If two members claim the same partition, the later
generation wins. If both have the same generation, neither keeps it. If all members subscribe to the same topics, a fast
algorithm is used (`sticky_constrained`), and otherwise a general one (`sticky_general`).

Claims of partitions that do not exist are ignored. Kafka's rule is the bug `void_claims_are_kept`.

Source: StickyAssignor and AbstractStickyAssignor of Apache Kafka (org.apache.kafka.clients.consumer).
Left out: an assignor object that is reused for several rebalances and remembers the newest generation; user data of
consumer protocol versions before 2, in which the generations of subscription and user data may differ.
"""

from collections.abc import Iterable, Sequence

from logproof.model.group.assignors.assignment import Assignment, Group, Member, TopicPartition
from logproof.model.group.assignors.ownership import believe_claims, resolve_claims, subscriptions_equal
from logproof.model.group.assignors.racks import Racks
from logproof.model.group.assignors.sticky_constrained import ConstrainedAssignmentBuilder
from logproof.model.group.assignors.sticky_general import GeneralAssignmentBuilder

__all__ = ["assign_cooperative_sticky"]


def assign_sticky(group: Group) -> Assignment:
    """The sticky assignor of consumers with the eager protocol."""
    if not group.members:
        return Assignment(())
    if subscriptions_equal(group):
        return Assignment.of(ConstrainedAssignmentBuilder(group, Racks.of(group), resolve_claims(group)).assign())
    return Assignment.of(general_target(group))


def general_target(group: Group) -> dict[str, list[TopicPartition]]:
    """The partitions that each member should have, if subscriptions differ."""
    return GeneralAssignmentBuilder(group, Racks.of(group), resolve_claims(group)).assign()


def assign_sticky_by_belief(group: Group) -> Assignment:
    """The sticky assignor before KIP-341, which does not look at the generations of claims."""
    return Assignment.of(GeneralAssignmentBuilder(group, Racks.of(group), believe_claims(group)).assign())


def assign_cooperative_sticky(group: Group) -> Assignment:
    """The sticky assignor of consumers with the cooperative protocol.

    A partition that is to move has no owner in this assignment. Its former owner gives it up and rejoins, and the next
    rebalance assigns it.
    """
    if not group.members:
        return Assignment(())
    if subscriptions_equal(group):
        equal = ConstrainedAssignmentBuilder(group, Racks.of(group), resolve_claims(group))
        return without_partitions(equal.assign(), equal.moving_partitions)
    target = general_target(group)
    return without_partitions(target, moving_partitions(group.members, target))


def without_partitions(target: dict[str, list[TopicPartition]], partitions: Iterable[TopicPartition]) -> Assignment:
    """The assignment without some partitions."""
    gone = set(partitions)
    return Assignment.of(
        {member: [partition for partition in owned if partition not in gone] for member, owned in target.items()}
    )


def moving_partitions(members: Sequence[Member], target: dict[str, list[TopicPartition]]) -> set[TopicPartition]:
    """The partitions that one member gains and another one claims."""
    claimed = {partition for member in members for partition in member.owned}
    gained = {partition for member in members for partition in gains_of(member, target)}
    return {partition for partition in gained if partition in claimed}


def gains_of(member: Member, target: dict[str, list[TopicPartition]]) -> list[TopicPartition]:
    """The partitions of a member's target that it does not claim."""
    owned = set(member.owned)
    return [partition for partition in target[member.id] if partition not in owned]
