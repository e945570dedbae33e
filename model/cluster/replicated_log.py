"""What the coordinators of groups, transactions and share groups have in common: a key's partition, and its log."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.group.assignors.java_hash_order import string_hash
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import ACKS_ALL, PartitionId


@cache
def index_of(key: str, partitions: int) -> int:
    """The index of the partition of an internal topic that has a key, such as the id of a group."""
    unsigned = string_hash(key) & 0xFFFFFFFF
    return (min(unsigned, (1 << 32) - unsigned) & 0x7FFFFFFF) % partitions


@dataclass(slots=True)
class ReplicatedLog:
    """A replica as its coordinator sees it. See `CoordinatorLog`."""

    partition: Partition
    replica: Replica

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
        """Whether the broker leads, and enough replicas are in sync."""
        return self.replica.leads and self.replica.accepts_acks_all()

    def read(self, offset: int, count: int, end_offset: int | None = None) -> Sequence[EncodedBatch]:
        """Up to so many batches from an offset on, which end by `end_offset`."""
        return self.replica.log.serve(offset, count, end_offset)

    def append(self, data: bytes, acks: int = ACKS_ALL) -> int:
        """Append a batch. Returns its end offset."""
        self.partition.append(self.replica, EncodedBatch.of(data), acks)
        return self.end_offset
