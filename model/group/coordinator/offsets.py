"""The committed offsets of a group.

A commit is in memory at once, and is answered when it is in the log. Whoever asks for offsets gets those that are
committed in the log.

Source: OffsetMetadataManager of Apache Kafka; KIP-211 for expiry.
Left out: metadata of offsets.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from logproof.model.group.coordinator.records import CommittedOffset, Key, Kind, Record
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.protocol import NO_OFFSET, PartitionOffset


class Offsets:
    """The offsets as the log has them, and those that followers have yet to copy."""

    def __init__(self) -> None:
        """There are no offsets yet."""
        self.latest: dict[int, CommittedOffset] = {}
        """All that was appended."""
        self.committed: dict[int, PartitionOffset] = {}
        """What the followers have, too."""
        self._pending = deque[tuple[int, PartitionOffset]]()
        """The end offset in the log, and the offset of each commit that is yet to be copied."""

    def replay(self, record: Record, end_offset: int) -> None:
        """Apply a record of the log."""
        partition, value = record.key.item, record.value
        if value is None:
            self.latest.pop(partition, None)
        else:
            self.latest[partition] = value
        position = (NO_OFFSET,) if value is None else (value.offset, value.leader_epoch)
        self._pending.append((end_offset, PartitionOffset(partition, *position)))

    def commit(self, high_watermark: int) -> None:
        """Learn that the followers have the log up to an offset."""
        pending = self._pending
        while pending and pending[0][0] <= high_watermark:
            _, offset = pending.popleft()
            self.committed[offset.partition] = offset

    def fetch(self, partitions: PartitionSet) -> tuple[PartitionOffset, ...]:
        """The committed offset of each partition, or `NO_OFFSET`."""
        return tuple(self.committed.get(p) or PartitionOffset(p, NO_OFFSET) for p in partitions_of(partitions))

    def expired(self, before_ms: int) -> tuple[Record, ...]:
        """The tombstones of the offsets that were committed before a time."""
        return self.tombstones(lambda partition: self.latest[partition].committed_ms < before_ms)

    def tombstones(self, is_gone: Callable[[int], object]) -> tuple[Record, ...]:
        """The tombstones of the offsets of some partitions."""
        return tuple(Record(Key(Kind.OFFSET, p), None) for p in sorted(self.latest) if is_gone(p))


def commit_records(offsets: tuple[PartitionOffset, ...], now: int) -> list[Record]:
    """The records of a commit."""
    return [Record(Key(Kind.OFFSET, p), CommittedOffset(offset, now, epoch)) for p, offset, epoch in offsets]
