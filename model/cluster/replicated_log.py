"""What the coordinators of groups, transactions and share groups have in common: a key's partition, and its log."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

from logproof.model.cluster.broker_context import BrokerContext
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.declarations.interface import interface
from logproof.model.events import NOBODY
from logproof.model.group.assignors.java_hash_order import string_hash
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.metadata import Metadata
from logproof.model.protocol import (
    ACKS_ALL,
    INTERNAL_TOPICS,
    CreateTopicsRequest,
    Error,
    FindCoordinatorResponse,
    PartitionId,
    RequestId,
    Topic,
)

__all__ = ["partition_of_key"]


@cache
def index_of(key: str, partitions: int) -> int:
    """The index of the partition of an internal topic that has a key, such as the id of a group."""
    # The absolute value of Java's signed hash, where -2^31 becomes 0.
    unsigned = string_hash(key) & 0xFFFFFFFF
    return (min(unsigned, (1 << 32) - unsigned) & 0x7FFFFFFF) % partitions


def partition_of_key(metadata: Metadata, topic: str, key: str) -> PartitionId | None:
    """The partition of an internal topic that has a key, unless the topic is missing.

    Keys are spread over the partitions that the topic was created with, so those added later have none.
    """
    partitions = metadata.topics.get(topic)
    if not partitions:
        return None
    original_count = metadata.partitions[partitions[0]].topic.partitions
    return partitions[index_of(key, original_count)]


def locate_coordinator(broker: BrokerContext, topic: Topic, key: str) -> int | None:
    """Who coordinates a key, as far as a broker has read. The broker has a missing internal topic created."""
    partition = partition_of_key(broker.metadata, topic.name, key)
    if partition is None:
        # No client waits for this request. Its id is fixed for each topic, so only one is on its way at a time.
        broker.forward(RequestId(NOBODY, INTERNAL_TOPICS.index(topic.name)), CreateTopicsRequest((topic,)))
    return None if partition is None else broker.metadata.partitions[partition].leader


def name_coordinator(leader: int | None) -> FindCoordinatorResponse:
    """The response to FindCoordinator."""
    if leader is None:
        return FindCoordinatorResponse(Error.COORDINATOR_NOT_AVAILABLE)
    return FindCoordinatorResponse(Error.NONE, leader)


@interface(parts="partition_id", queries="high_watermark")
@dataclass(slots=True)
class ReplicatedLog:
    """A replica as its coordinator sees it. See `CoordinatorLog`."""

    partition: Partition
    replica: Replica
    needs_min_isr: bool = True
    """Otherwise a batch is appended however small the ISR is. It is committed only when that has grown."""

    @property
    def partition_id(self) -> PartitionId:
        """The partition."""
        return self.partition.id

    @property
    def end_offset(self) -> int:
        """The offset of the next record."""
        return self.replica.log.end_offset

    @property
    def high_watermark(self) -> int:
        """The offset up to which the broker knows the log as committed."""
        return self.replica.high_watermark

    @property
    def is_writable(self) -> bool:
        """Whether the broker leads, and as many replicas are in sync as this log needs."""
        return self.replica.leads and (self.replica.accepts_acks_all() or not self.needs_min_isr)

    def read(self, offset: int, count: int, end_offset: int | None = None) -> Sequence[EncodedBatch]:
        """Up to this many batches from an offset on, which end by `end_offset`."""
        return self.replica.log.serve(max(offset, self.replica.log.start_offset), count, end_offset)

    def append(self, data: bytes, acks: int = ACKS_ALL) -> int:
        """Append a batch. Returns its end offset."""
        if not self.needs_min_isr and not self.replica.accepts_acks_all():
            acks = 1
        self.partition.append(self.replica, EncodedBatch.of(data), acks)
        return self.end_offset


def log_of_groups(broker: BrokerContext, replica: Replica) -> ReplicatedLog:
    """The log of a coordinator of groups or of share groups. In Kafka, both write through one CoordinatorRuntime."""
    needs_min_isr = not broker.settings.writes_groups_below_min_isr
    return ReplicatedLog(broker.context.partitions[replica.partition], replica, needs_min_isr)
