"""Range: the subscribers of a topic get contiguous ranges of its partitions, whose lengths differ by at most one.

With racks (KIP-881), a first round assigns only partitions with a replica in the member's rack. Topics with the same
subscribers and the same number of partitions are kept aligned: a member gets the same partition numbers of each. The
remaining partitions are assigned without regard to racks, within the same limits.

The group coordinator's range assignor (KIP-848) ignores racks and former owners. Its results are those of Apache Kafka
4.0.0 (`tests/model/group`); other versions may differ.

Source: org.apache.kafka.clients.consumer.RangeAssignor; KIP-881; RangeAssignor in
org.apache.kafka.coordinator.group.assignor of Apache Kafka 4.0.0.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from logproof.model.group.assignors.assignment import Assignment, Group, Member, Topic, TopicPartition, join_order
from logproof.model.group.assignors.racks import racks_matter

AlignmentKey = tuple[tuple[tuple[str, str | None], ...], int]
"""The subscribers of a topic with their racks, and its number of partitions, or 0 if no subscriber has a rack."""


def range_share(members: int, partitions: int, position: int) -> tuple[int, int]:
    """The first partition and the number of partitions for the member at `position` (from 0) among `members` members.

    The first `partitions % members` members get one more than the others.
    """
    quota = partitions // members
    members_with_extra = partitions % members
    if position < members_with_extra:
        return position * (quota + 1), quota + 1
    return position * quota + members_with_extra, quota


def topic_ranges(subscribers: Sequence[Member], partitions: int) -> list[tuple[Member, int, int]]:
    """The subscribers of a topic in order, each with its first partition and its number of partitions."""
    ordered = join_order(subscribers)
    return [(member, *range_share(len(ordered), partitions, i)) for i, member in enumerate(ordered)]


def assign_server_range(group: Group) -> Assignment:
    """The range assignor of the group coordinator in Apache Kafka 4.0.0.

    Raises ValueError for a subscription to a topic that doesn't exist.
    """
    require_topics(group)
    return assign_without_racks(group)


def require_topics(group: Group) -> None:
    """Raise ValueError if a member subscribes to a topic that doesn't exist."""
    known = {topic.name for topic in group.topics}
    for member in group.members:
        for name in member.topics:
            if name not in known:
                raise ValueError(f"{member.id} subscribes to {name!r}, which does not exist")


def assign_without_racks(group: Group) -> Assignment:
    """The range assignment without regard to racks."""
    owned: dict[str, list[TopicPartition]] = {member.id: [] for member in group.members}
    for topic in group.subscribed_topics():
        for member, first, count in topic_ranges(subscribers(group, topic), topic.partitions):
            owned[member.id] += (TopicPartition(topic.name, number) for number in range(first, first + count))
    return Assignment.of(owned)


def assign_range(group: Group) -> Assignment:
    """The range assignor of consumers."""
    shares = [TopicShares.of(topic, subscribers(group, topic)) for topic in group.subscribed_topics()]
    if not any(share.racks_matter for share in shares):
        return assign_without_racks(group)
    owned: dict[str, list[TopicPartition]] = {member.id: [] for member in group.members}
    assign_within_racks(shares)
    for share in shares:
        share.take_in_order(within_racks=False)
        for member, partitions in share.assigned.items():
            owned[member] += (TopicPartition(share.topic.name, partition) for partition in partitions)
    return Assignment.of(owned)


def subscribers(group: Group, topic: Topic) -> list[Member]:
    """The members that subscribe to a topic."""
    return [member for member in group.members if topic.name in member.topics]


@dataclass(slots=True)
class TopicShares:
    """The partitions of a topic while they are assigned to its subscribers, none of which gets more than its share."""

    topic: Topic
    racks: dict[str, str | None]
    """The rack of each subscriber, in the order in which they take partitions."""
    racks_matter: bool
    quota: int
    extra_shares: int
    """How many more members may still exceed the quota by one."""
    unassigned: list[int]
    assigned: dict[str, list[int]] = field(default_factory=dict)

    @staticmethod
    def of(topic: Topic, members: Sequence[Member]) -> TopicShares:
        """All partitions of a topic, unassigned."""
        racks = {member.id: member.rack or None for member in join_order(members)}
        replica_racks = [topic.racks_of(partition) for partition in range(topic.partitions)]
        quota, extra_shares = divmod(topic.partitions, len(racks))
        return TopicShares(
            topic=topic,
            racks=racks,
            racks_matter=racks_matter([rack for rack in racks.values() if rack], replica_racks),
            quota=quota,
            extra_shares=extra_shares,
            unassigned=list(range(topic.partitions)),
            assigned={member: [] for member in racks},
        )

    def alignment_key(self) -> AlignmentKey:
        """The properties that topics must share to be assigned together."""
        partitions = self.topic.partitions if any(self.racks.values()) else 0
        return tuple(self.racks.items()), partitions

    def room(self, member: str) -> int:
        """The number of partitions that a member may still take."""
        return max(0, self.quota + (1 if self.extra_shares > 0 else 0) - len(self.assigned[member]))

    def is_near(self, member: str, partition: int) -> bool:
        """Whether a member's rack has a replica of a partition, or the member has no rack."""
        rack = self.racks[member]
        return rack is None or rack in self.topic.racks_of(partition)

    def take(self, member: str, partitions: Iterable[int]) -> None:
        """Assign some of the remaining partitions to a member."""
        chosen = list(partitions)
        self.assigned[member] += chosen
        if len(self.assigned[member]) > self.quota:
            self.extra_shares -= 1
        self.unassigned = [number for number in self.unassigned if number not in chosen]

    def take_in_order(self, *, within_racks: bool) -> None:
        """Let each subscriber take the first remaining partitions, up to its share.

        If `within_racks` is set, it takes only those that are near.
        """
        for member in self.racks:
            offered = [number for number in self.unassigned if not within_racks or self.is_near(member, number)]
            chosen = offered[: self.room(member)]
            if chosen:
                self.take(member, chosen)


def assign_within_racks(shares: Sequence[TopicShares]) -> None:
    """The first round, which considers racks: aligned topics together, and single topics only if racks matter."""
    alike: dict[AlignmentKey, list[TopicShares]] = {}
    for share in shares:
        alike.setdefault(share.alignment_key(), []).append(share)
    for (_, partitions), together in alike.items():
        if len(together) > 1:
            assign_aligned(together, partitions)
        elif together[0].racks_matter:
            together[0].take_in_order(within_racks=True)


def assign_aligned(together: Sequence[TopicShares], partitions: int) -> None:
    """Assign each partition number, in all topics at once, to the first member that is near and has room in each."""
    for number in range(partitions):
        for member in together[0].racks:
            if all(share.is_near(member, number) and share.room(member) > 0 for share in together):
                for share in together:
                    share.take(member, [number])
                break
