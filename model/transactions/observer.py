"""What the observer of transactions is told. This one ignores everything."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from logproof.model.protocol import PartitionId, TransactionRequest
from logproof.model.transactions.metadata import Decision, TransactionMetadata

if TYPE_CHECKING:
    from logproof.model.client.fetcher import ConsumedRecord
    from logproof.model.client.processor import Attempt


class Change(NamedTuple):
    """What a coordinator has decided for an id: on a request, or (None) by itself."""

    transactional_id: str
    old: TransactionMetadata
    request: TransactionRequest | None
    decision: Decision


class Observer:
    """The observer of all transaction coordinators, and of the applications."""

    def decide(self, change: Change) -> None:
        """A coordinator has applied a rule."""

    def write(self, partition: PartitionId, offset: int, epoch: int, old: TransactionMetadata) -> None:
        """A coordinator is about to append the record that follows `old`."""

    def end(self, attempt: Attempt) -> None:
        """A processor has learnt what has become of its transaction, or never will."""

    def read(self, partition: PartitionId, records: Sequence[ConsumedRecord]) -> None:
        """The read-committed consumer has handed records to its application."""
