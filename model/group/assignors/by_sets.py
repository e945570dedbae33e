"""Runs an assignor for a group, with partitions as sets of numbers."""

from collections.abc import Iterable, Mapping, Sequence

from logproof.model.group.assignors.assignment import Group, Member, Topic, TopicPartition
from logproof.model.group.assignors.catalogue import ASSIGNORS, CATALOGUE, Assignor
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.group.settings import Protocol
from logproof.model.protocol import NO_GENERATION, ClaimingMember

__all__ = ["Topics", "all_of", "assign", "run_assignor", "subscribed"]

Topics = Mapping[str, Sequence[int]]
"""The partitions of each topic, by index."""


def assign(assignor: str, members: Iterable[ClaimingMember], topics: Topics) -> dict[int, PartitionSet]:
    """The partitions of each member, by its id, according to the assignor with this name."""
    entry = CATALOGUE[assignor]
    keeps_names = entry.is_sticky and entry.protocol is not Protocol.CONSUMER
    return run_assignor(ASSIGNORS[assignor], members, topics, keeps_names=keeps_names)


def run_assignor(
    assignor: Assignor, members: Iterable[ClaimingMember], topics: Topics, *, keeps_names: bool = False
) -> dict[int, PartitionSet]:
    """The partitions of each member, by its id.

    With `keeps_names`, a member whose topics are all deleted still subscribes to them. The sticky assignors of clients
    would take an empty subscription for that of the others.
    """
    members_by_name = {name_of(member.member): member for member in members}
    topic_partitions = {
        partition: TopicPartition(name, index) for name, ids in topics.items() for index, partition in enumerate(ids)
    }
    if not topic_partitions:
        return {member.member: 0 for member in members_by_name.values()}

    # Assignors know members, topics and partitions by names instead of numbers.
    named_members = list[Member]()
    for name, member in members_by_name.items():
        existing = (partition for partition in partitions_of(member.owned) if partition in topic_partitions)
        named_members.append(
            Member(
                id=name,
                topics=subscription_of(member, topics, keeps_names=keeps_names),
                owned=tuple(topic_partitions[partition] for partition in existing),
                generation=None if member.generation == NO_GENERATION else member.generation,
                instance=None if member.instance is None else name_of(member.instance),
            )
        )
    named_topics = tuple(Topic(name, len(ids), uuid=ids[0]) for name, ids in topics.items())
    assignment = assignor(Group(tuple(named_members), named_topics))

    return {
        members_by_name[name].member: set_of(topics[owned.topic][owned.partition] for owned in partitions)
        for name, partitions in assignment.owned
    }


def subscription_of(member: ClaimingMember, topics: Topics, *, keeps_names: bool) -> tuple[str, ...]:
    """The topics that an assignor sees a member subscribe to. For `keeps_names`, see `run_assignor`."""
    if member.topics is None:
        return tuple(topics)
    existing = tuple(subscribed(topics, member.topics))
    if keeps_names and not existing:
        return member.topics
    return existing


def subscribed(topics: Topics, names: Iterable[str]) -> Topics:
    """The topics with some names, as far as they exist."""
    return {name: topics[name] for name in names if name in topics}


def all_of(topics: Topics) -> PartitionSet:
    """The partitions of all topics."""
    return set_of(partition for ids in topics.values() for partition in ids)


def name_of(number: int) -> str:
    """A member id or an instance id as assignors have it. Up to 9,999, the names sort as the numbers do."""
    return f"{number:04}"
