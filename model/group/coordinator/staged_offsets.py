"""The offsets that transactions have staged at a group's coordinator. They count once their commit marker is written.

Of two records for a partition, the later one in the log counts, whichever marker comes first: compaction keeps only
that one. See `specs.groups.transactional_offsets`.

Source: OffsetMetadataManager of Apache Kafka (pendingTransactionalOffsets, replayEndTransactionMarker); KIP-447.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import NamedTuple

from logproof.model.group.coordinator.records import Record
from logproof.model.group.partitions import PartitionSet, set_of

Staged = tuple[str, Record, int]
"""A record of an offset, with its group and the end offset of its batch."""


class StagingSwitches(NamedTuple):
    """The `TransactionSwitches` that are bugs of a group's coordinator."""

    unstable_offset_fetched: bool = False
    generation_not_checked: bool = False


class StagedOffsets:
    """The offsets that open transactions have written to one partition of `__consumer_offsets`."""

    def __init__(self) -> None:
        self.by_producer: dict[int, list[Staged]] = {}
        self.ended = deque[tuple[int, list[Staged]]]()
        """The transactions whose markers may not be replicated yet, with the end offset of each marker."""

    def stage(self, producer_id: int, group_id: str, records: Iterable[Record], end_offset: int) -> None:
        """Note the records of a transactional batch."""
        self.by_producer.setdefault(producer_id, []).extend((group_id, record, end_offset) for record in records)

    def end(self, producer_id: int, end_offset: int) -> list[Staged]:
        """Note a marker. Returns what its transaction has staged."""
        staged = self.by_producer.pop(producer_id, [])
        self.ended.append((end_offset, staged))
        return staged

    def partitions(self, group_id: str) -> PartitionSet:
        """The partitions for which open transactions have offsets of a group."""
        return set_of(
            record.key.item for staged in self.by_producer.values() for name, record, _ in staged if name == group_id
        )

    def unstable_partitions(self, group_id: str, high_watermark: int) -> PartitionSet:
        """The partitions whose offsets a transaction may still change."""
        while self.ended and self.ended[0][0] <= high_watermark:
            self.ended.popleft()
        unstable = (*self.by_producer.values(), *(staged for _, staged in self.ended))
        return set_of(record.key.item for staged in unstable for name, record, _ in staged if name == group_id)
