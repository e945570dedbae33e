"""The owners of partitions before a sticky assignment, according to the claims of the members.

Source: AbstractStickyAssignor.allSubscriptionsEqual of Apache Kafka.
"""

from dataclasses import dataclass, field, replace

from logproof.model.group.assignors.assignment import Group, Member, TopicPartition

__all__ = ["NO_GENERATION", "generation_of", "without_void_claims"]

NO_GENERATION = -1
"""Kafka's generation of a member that doesn't know any."""


@dataclass(slots=True)
class Claims:
    """The former owners."""

    owned: dict[str, list[TopicPartition]] = field(default_factory=dict)
    """The valid claims of each member, for existing partitions."""
    disputed: set[TopicPartition] = field(default_factory=set)
    """The partitions that two members of the same generation claim."""
    newest_generation: int = NO_GENERATION


def generation_of(member: Member) -> int:
    """The generation of a member's claims, or NO_GENERATION."""
    return NO_GENERATION if member.generation is None else member.generation


def without_void_claims(group: Group) -> Group:
    """The group without the claims of partitions that do not exist."""
    existing = {partition for topic in group.topics for partition in topic.each_partition()}
    members = (
        replace(member, owned=tuple(partition for partition in member.owned if partition in existing))
        for member in group.members
    )
    return Group(tuple(members), group.topics)


def believe_claims(group: Group) -> Claims:
    """Let every member keep what it claims, even if several claim the same (StickyAssignor before KIP-341)."""
    return Claims({member.id: list(member.owned) for member in group.members})


def resolve_claims(group: Group) -> Claims:
    """Resolve the claims of the partitions that must be assigned."""
    existing = {partition for topic in group.subscribed_topics() for partition in topic.each_partition()}
    return resolve_claims_among(group, existing)


def resolve_claims_among(group: Group, partitions: set[TopicPartition]) -> Claims:
    """Resolve the claims that all members have to some partitions, in the order of the members."""
    claims = Claims()
    claimant: dict[TopicPartition, Member] = {}
    for member in group.members:
        claims.owned[member.id] = []
        claims.newest_generation = max(claims.newest_generation, generation_of(member))
        for partition in member.owned:
            if partition in partitions:
                resolve_claim(claims, claimant, member, partition)
    return claims


def resolve_claim(
    claims: Claims, claimant: dict[TopicPartition, Member], member: Member, partition: TopicPartition
) -> None:
    """Accept a claim unless one of a later generation exists. Earlier and disputed claims become invalid."""
    other = claimant.get(partition)
    if other is not None and generation_of(member) < generation_of(other):
        return
    claimant[partition] = member
    if other is not None:
        claims.owned[other.id] = [claimed for claimed in claims.owned[other.id] if claimed != partition]
    if other is not None and generation_of(member) == generation_of(other):
        claims.disputed.add(partition)
    else:
        claims.owned[member.id].append(partition)


def subscriptions_equal(group: Group) -> bool:
    """Whether all members subscribe to the same topics, by Kafka's criterion.

    Kafka compares with the first subscription that is not empty. So members without a subscription that come before it
    count as equal, and get partitions of topics that they don't subscribe to.
    """
    subscriptions = [frozenset(member.topics) for member in group.members]
    while subscriptions and not subscriptions[0]:
        subscriptions.pop(0)
    return all(topics == subscriptions[0] for topics in subscriptions)
