"""The names that Apache Kafka has for what are numbers here: members, static members, and partitions.

Source: ConsumerGroupMember, Uuid and TopicIdPartition of Apache Kafka.
Left out: racks.
"""

from base64 import urlsafe_b64encode
from dataclasses import dataclass
from uuid import UUID

from logproof.model.group.partitions import PartitionSet, partitions_of

__all__ = ["GroupNames", "id_text"]


def id_text(topic_id: UUID) -> str:
    """A topic id as Apache Kafka prints it."""
    return urlsafe_b64encode(topic_id.bytes).decode().rstrip("=")


@dataclass(frozen=True, slots=True)
class GroupNames:
    """The names in the log of one group. A number stands for the name at this place of a list."""

    group: str
    topic_ids: dict[UUID, str]
    partitions: list[tuple[str, int]]
    """The topic of each partition, and its number there."""
    members: list[str]
    instances: list[str]

    def topic_id(self, topic: str) -> UUID:
        return next(topic_id for topic_id, name in self.topic_ids.items() if name == topic)

    def by_topic(self, partitions: PartitionSet) -> dict[str, list[int]]:
        """The numbers that partitions have within their topics."""
        topics: dict[str, list[int]] = {}
        for partition in partitions_of(partitions):
            topic, number = self.partitions[partition]
            topics.setdefault(topic, []).append(number)
        return topics
