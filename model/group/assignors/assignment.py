"""The input and output of assignors, as immutable values.

Source: ConsumerPartitionAssignor.Subscription, Cluster, MemberSubscription and GroupAssignment of Apache Kafka.
Left out: user data of custom assignors; topic names with characters beyond U+FFFF, which Java orders by code units.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

__all__ = ["Assignment", "AssignorFault", "Group", "Member", "Topic", "TopicPartition"]


@dataclass(frozen=True, slots=True, order=True)
class TopicPartition:
    """A partition: the name of its topic, and its number from 0."""

    topic: str
    partition: int


@dataclass(frozen=True, slots=True)
class Topic:
    """A topic. `racks` has, for each partition, the racks of its replicas; it is empty if they are unknown.

    `uuid` is the topic's 128-bit id, which the assignors of the group coordinator use.
    """

    name: str
    partitions: int
    racks: tuple[tuple[str, ...], ...] = ()
    uuid: int = 0

    def each_partition(self) -> Iterator[TopicPartition]:
        """The partitions of the topic, in order."""
        return (TopicPartition(self.name, number) for number in range(self.partitions))

    def racks_of(self, partition: int) -> frozenset[str]:
        """The racks that have a replica of a partition."""
        return frozenset(self.racks[partition]) if self.racks else frozenset()


@dataclass(frozen=True, slots=True)
class Member:
    """A member: the topics that it subscribes to, and the partitions that it claims to own.

    `generation` is that of this claim. `instance` is the group.instance.id of a static member.
    """

    id: str
    topics: tuple[str, ...]
    owned: tuple[TopicPartition, ...] = ()
    generation: int | None = None
    instance: str | None = None
    rack: str | None = None


@dataclass(frozen=True, slots=True)
class Group:
    """All members, in the order in which Kafka's own map iterates over them (see `java_hash_order`), and all topics.

    Raises ValueError for two members with the same id, or two topics with the same name.
    """

    members: tuple[Member, ...]
    topics: tuple[Topic, ...]

    def __post_init__(self) -> None:
        for names in ([member.id for member in self.members], [topic.name for topic in self.topics]):
            if len(set(names)) < len(names):
                doubled = sorted(name for name in names if names.count(name) > 1)
                raise ValueError(f"{doubled[0]!r} appears twice; a group has each member and each topic once")

    def subscribed_topics(self) -> tuple[Topic, ...]:
        """The topics that have a subscriber and at least one partition, ordered by name."""
        wanted = {name for member in self.members for name in member.topics}
        return tuple(
            sorted(
                (topic for topic in self.topics if topic.name in wanted and topic.partitions),
                key=lambda topic: topic.name,
            )
        )


@dataclass(frozen=True, slots=True)
class Assignment:
    """The partitions of each member. Both are sorted, so that equal assignments are equal values."""

    owned: tuple[tuple[str, tuple[TopicPartition, ...]], ...]

    @staticmethod
    def of(owned: Mapping[str, Iterable[TopicPartition]]) -> Assignment:
        """The assignment that gives each member these partitions."""
        return Assignment(tuple((member, tuple(sorted(owned[member]))) for member in sorted(owned)))

    def by_member(self) -> dict[str, tuple[TopicPartition, ...]]:
        """The partitions of each member."""
        return dict(self.owned)

    def owners(self) -> dict[TopicPartition, tuple[str, ...]]:
        """The owners of each assigned partition. If there is more than one, the assignor is faulty."""
        owners: dict[TopicPartition, tuple[str, ...]] = {}
        for member, partitions in self.owned:
            for partition in partitions:
                owners[partition] = (*owners.get(partition, ()), member)
        return owners


class AssignorFault(Exception):
    """Apache Kafka's own algorithm fails for this group."""


def join_order(members: Iterable[Member]) -> list[Member]:
    """Sort members for range and round robin: static ones by instance id, then dynamic ones by member id.

    A coordinator admits no two members with one instance id. If there are any, their member ids decide.
    """
    return sorted(members, key=join_key)


def join_key(member: Member) -> tuple[int, str, str]:
    return (1, member.id, member.id) if member.instance is None else (0, member.instance, member.id)


def subscribers(group: Group, topic: Topic) -> list[Member]:
    """The members that subscribe to a topic."""
    return [member for member in group.members if topic.name in member.topics]
