"""The committed offsets of a group.

A commit is in memory at once, and gets a response when it is in the log. Whoever asks for offsets gets those that are
committed in the log.

Source: OffsetMetadataManager of Apache Kafka; KIP-211 and KIP-496 for expiry.
"""

from collections import deque
from collections.abc import Callable, Mapping
from itertools import repeat

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.group.coordinator.records import CommittedOffset, Key, Kind, Record
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.protocol import NO_OFFSET, Error, OffsetCommitRequest, OffsetFetchResponse, PartitionOffset

Names = Mapping[int, tuple[str, int]]
"""The topic and the index of each partition, also of the deleted ones."""


class PendingCommit(Struct, frozen=True):
    """An offset with its text, which count when the followers have the log up to `end_offset`."""

    end_offset: int
    position: PartitionOffset
    text: str


@interface(for_tools="committed latest")
class Offsets:
    """The offsets as the log has them, and those that followers have yet to copy."""

    def __init__(self) -> None:
        self.latest: dict[int, CommittedOffset] = {}
        """All that was appended."""
        self.committed: dict[int, PartitionOffset] = {}
        """What the followers have, too."""
        self.metadata: dict[int, str] = {}
        """The texts that came with those offsets."""
        self._written: dict[int, int] = {}
        """For each partition, the end offset of the batch with its last record, which may be a tombstone."""
        self._pending = deque[PendingCommit]()
        self.outlived = frozenset[int]()
        """The deleted partitions whose offsets stay. The corrected rules have none."""
        self._names: Names = {}

    def miss_deletions(self, is_deleted: Callable[[int], bool], names: Names) -> None:
        """Keep the offsets of the partitions that are deleted by now. They count for later ones of the same names."""
        self.outlived = frozenset(filter(is_deleted, self.latest))
        self._names = names

    def with_namesakes(self, partitions: PartitionSet) -> PartitionSet:
        """Some partitions, and those of `outlived` that had the name of one."""
        names = [self._names.get(partition) for partition in partitions_of(partitions)] if self.outlived else []
        return partitions | set_of(old for old in self.outlived if self._names[old] in names)

    def last_namesake(self, partition: int) -> int:
        """The partition whose record is the last one under the name of a partition."""
        name = self._names.get(partition)
        if all(self._names[old] != name for old in self.outlived):
            return partition
        return max((other for other in self.committed if self._names.get(other) == name), default=partition)

    @property
    def is_replicating(self) -> bool:
        """Whether the followers have yet to copy a change."""
        return bool(self._pending)

    def replay(self, record: Record, end_offset: int, marker_end_offset: int | None = None) -> None:
        """Apply a record of the log, unless a later one replaces it.

        A record of a transaction counts as committed only when its marker is, which ends at `marker_end_offset`.
        """
        partition = record.key.item
        value = record.value
        if end_offset < self._written.get(partition, 0):
            return
        self._written[partition] = end_offset
        if value is None:
            self.latest.pop(partition, None)
            position = PartitionOffset(partition, NO_OFFSET)
            text = ""
        else:
            self.latest[partition] = value
            position = PartitionOffset(partition, value.offset, value.leader_epoch)
            text = value.metadata
        self._pending.append(PendingCommit(marker_end_offset or end_offset, position, text))

    def commit(self, high_watermark: int) -> None:
        """Learn that the followers have the log up to an offset."""
        pending = self._pending
        while pending and pending[0].end_offset <= high_watermark:
            commit = pending.popleft()
            self.committed[commit.position.partition] = commit.position
            self.metadata[commit.position.partition] = commit.text

    def fetch(self, partitions: PartitionSet, *, by_name: bool = False) -> OffsetFetchResponse:
        """The committed offset of each partition, or `NO_OFFSET`."""
        committed = self.committed
        if by_name and self.outlived:
            found = {partition: committed.get(self.last_namesake(partition)) for partition in partitions_of(partitions)}
            committed = {partition: one._replace(partition=partition) for partition, one in found.items() if one}
        offsets = tuple(
            committed.get(partition) or PartitionOffset(partition, NO_OFFSET) for partition in partitions_of(partitions)
        )
        texts = tuple(self.metadata.get(commit.partition, "") for commit in offsets)
        return OffsetFetchResponse(Error.NONE, offsets, texts if any(texts) else ())

    def expired(self, before_ms: int, kept: PartitionSet = 0) -> tuple[Record, ...]:
        """The tombstones of the offsets that were committed before a time, except for those of `kept`."""
        return self.tombstones(
            lambda partition: self.latest[partition].committed_ms < before_ms and not (kept >> partition) & 1
        )

    def tombstones(self, is_gone: Callable[[int], object], staged: PartitionSet = 0) -> tuple[Record, ...]:
        """The tombstones of the offsets of some partitions, also of those that are only staged."""
        partitions = sorted({*self.latest, *partitions_of(staged)})
        return tuple(Record(Key(Kind.OFFSET, partition), None) for partition in partitions if is_gone(partition))


def commit_records(request: OffsetCommitRequest, now: int) -> list[Record]:
    """The records of a commit."""
    annotated = zip(request.offsets, request.metadata or repeat(""), strict=False)
    return [
        Record(Key(Kind.OFFSET, partition), CommittedOffset(offset, now, epoch, text))
        for (partition, offset, epoch), text in annotated
    ]
