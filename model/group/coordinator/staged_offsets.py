"""The offsets that transactions have staged at a group's coordinator. They count once their commit marker is written.

Of two records for a partition, the later one in the log counts, whichever marker comes first: compaction keeps only
that one. See `specs.offsets.findings.transactional_offsets`.

Source: OffsetMetadataManager of Apache Kafka (pendingTransactionalOffsets, replayEndTransactionMarker); KIP-447.
"""

from collections import deque
from collections.abc import Iterable
from itertools import chain
from typing import NamedTuple

from logproof.model.group.coordinator.records import Record
from logproof.model.group.partitions import PartitionSet, set_of

__all__ = ["StagingSwitches"]


class Staged(NamedTuple):
    """A record of an offset, with its group and the end offset of its batch."""

    group_id: str
    record: Record
    end_offset: int


class EndedTransaction(NamedTuple):
    """The end offset of a marker, and what its transaction has staged."""

    end_offset: int
    staged: list[Staged]


class StagingSwitches(NamedTuple):
    """The `TransactionSwitches` that are bugs of a group's coordinator."""

    unstable_offset_fetched: bool = False
    generation_not_checked: bool = False


class StagedOffsets:
    """The offsets that open transactions have written to one partition of `__consumer_offsets`."""

    def __init__(self) -> None:
        self.by_producer: dict[int, list[Staged]] = {}
        self.ended = deque[EndedTransaction]()
        """The transactions whose markers may not be replicated yet."""

    def stage(self, producer_id: int, group_id: str, records: Iterable[Record], end_offset: int) -> None:
        """Note the records of a transactional batch."""
        self.by_producer.setdefault(producer_id, []).extend(Staged(group_id, record, end_offset) for record in records)

    def end(self, producer_id: int, end_offset: int) -> list[Staged]:
        """Note a marker. Returns what its transaction has staged."""
        staged = self.by_producer.pop(producer_id, [])
        self.ended.append(EndedTransaction(end_offset, staged))
        return staged

    def partitions(self, group_id: str) -> PartitionSet:
        """The partitions for which open transactions have offsets of a group."""
        return partitions_in(self.by_producer.values(), group_id)

    def unstable_partitions(self, group_id: str, high_watermark: int) -> PartitionSet:
        """The partitions whose offsets a transaction may still change."""
        while self.ended and self.ended[0].end_offset <= high_watermark:
            self.ended.popleft()
        unstable = (*self.by_producer.values(), *(transaction.staged for transaction in self.ended))
        return partitions_in(unstable, group_id)


def partitions_in(transactions: Iterable[list[Staged]], group_id: str) -> PartitionSet:
    """The partitions for which some transactions have staged offsets of a group."""
    return set_of(staged.record.key.item for staged in chain.from_iterable(transactions) if staged.group_id == group_id)
