"""What a client knows of topics and leaders. Brokers may know less than it does, so it never goes back.

Source: org.apache.kafka.clients.Metadata of Apache Kafka; KIP-320, KIP-516.
"""

from collections.abc import Mapping

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.protocol import NO_HINT, Leader, MetadataResponse, PartitionId

__all__ = ["ClientMetadata"]


class MetadataState(Struct, frozen=True):
    """What judges see of the metadata of a client."""

    topics: Mapping[str, tuple[PartitionId, ...]]
    newest: Mapping[str, tuple[PartitionId, ...]]
    leaders: Mapping[PartitionId, Leader]
    is_needed: bool


@interface(operations="update set_needed")
class ClientMetadata:
    """The topics and leaders that a client has heard of."""

    def __init__(self) -> None:
        self.topics: dict[str, tuple[PartitionId, ...]] = {}
        """The partitions of the topics that the last response had."""
        self.newest: dict[str, tuple[PartitionId, ...]] = {}
        """The partitions of all topics that any response had."""
        self.leaders: dict[PartitionId, Leader] = {}
        self.last: MetadataResponse | None = None
        """The last response that the client has taken."""
        self.is_needed = True
        """Whether the client should ask a broker."""

    def state(self) -> MetadataState:
        return MetadataState(
            topics=dict(self.topics), newest=dict(self.newest), leaders=dict(self.leaders), is_needed=self.is_needed
        )

    def set_needed(self, *, is_needed: bool) -> None:
        """Let the client ask a broker, or not."""
        self.is_needed = is_needed

    def update(self, response: MetadataResponse) -> list[tuple[PartitionId, Leader]]:
        """Take a response. Returns the leaders that are news."""
        new_leaders = list[tuple[PartitionId, Leader]]()
        self.is_needed = False
        if response is self.last:
            return new_leaders
        self.last = response
        self.topics = {}
        for topic in response.topics:
            ids = tuple(part.partition for part in topic.partitions)
            # Ids only grow, so a topic that has grown or was created again has the larger tuple.
            newest_ids = max(ids, self.newest.get(topic.name, ()))
            self.topics[topic.name] = newest_ids
            self.newest[topic.name] = newest_ids
            for part in topic.partitions:
                if part.leader.epoch > self.leaders.get(part.partition, NO_HINT).epoch:
                    new_leaders.append((part.partition, part.leader))
        self.leaders.update(new_leaders)
        return new_leaders
