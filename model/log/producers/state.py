"""The state of producers in a partition, used to detect duplicates, fence zombies and track transactions.

For each idempotent producer, it has the epoch, the last five batches, and the start of the open transaction, if any. A
batch that repeats one of the five gets a response with the earlier offsets. Any other batch must continue with the next
sequence number; 2^31-1 is followed by 0.

A transaction is open from its first record to its marker. Readers of committed records stop at the last stable offset,
which is the first record of the first transaction that is open or whose marker is not replicated yet.

In transactions of version 2 (KIP-890), the epoch of a marker is that of its records plus 1, and the producer continues
with the new epoch. So if the epoch of a marker equals that of an open transaction, it is a late copy of the previous
marker, and must not end the transaction (KAFKA-19446). If there is no open transaction, the marker was sent again
because the response was lost, and is accepted (KAFKA-19999). In version 1, a marker has the epoch of its records. The
coordinator says which version it is (KIP-1228). If it doesn't, version 2 is assumed for producers whose current epoch
began with a marker that ended a transaction of an earlier epoch.

Source: KIP-98, KIP-360, KIP-890, KIP-1228; Apache Kafka's ProducerStateManager, ProducerAppendInfo, ProducerStateEntry.
Left out: asking the coordinator whether a transaction is open (KIP-890); handling of hanging transactions; the version
of a transaction that was open when a snapshot was taken, if the coordinator doesn't say it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.log.indexes.transaction_index import AbortedTransaction
from logproof.model.log.records.batch import BatchHeader, records
from logproof.model.log.records.control import ControlType, EndTransaction, decode_control
from logproof.model.log.records.header import NO_PRODUCER_ID, NO_SEQUENCE, NO_TIMESTAMP
from logproof.model.log.records.varint import INT32_MAX, Bytes

__all__ = [
    "BATCHES_KEPT", "CoordinatorFenced", "InvalidProducerEpoch", "InvalidTransactionState", "OutOfOrderSequence",
    "ProducerRefused", "decode_end_of_transaction",
]  # fmt: skip

BATCHES_KEPT = 5
NO_EPOCH = -1
MARKERS_BEGIN_EPOCHS = 2
"""The first version of transactions in which a marker begins a new epoch."""


class ProducerRefused(ValueError):
    """The producer should not have sent this batch. Nothing was appended."""


class InvalidProducerEpoch(ProducerRefused):
    """The producer was fenced by another one with the same id and a greater epoch."""


class OutOfOrderSequence(ProducerRefused):
    """Records before this batch are missing."""


class InvalidTransactionState(ProducerRefused):
    """The producer sent a record outside of its open transaction."""


class CoordinatorFenced(ProducerRefused):
    """The marker comes from a coordinator that was replaced by another one."""


@dataclass(frozen=True, slots=True)
class SentBatch:
    """An appended batch: its last sequence number and offset, and the difference between its last and first offset."""

    last_sequence: int
    last_offset: int
    offset_delta: int
    timestamp: int

    @property
    def first_sequence(self) -> int:
        """The sequence number of the first record."""
        return (self.last_sequence - self.offset_delta) & INT32_MAX

    @property
    def first_offset(self) -> int:
        """The offset of the first record."""
        return self.last_offset - self.offset_delta


@dataclass(frozen=True, slots=True)
class ProducerEntry:
    """The state of one producer. `batches` are the last ones of the current epoch, oldest first."""

    producer_id: int
    epoch: int = NO_EPOCH
    batches: tuple[SentBatch, ...] = ()
    coordinator_epoch: int = NO_EPOCH
    timestamp: int = NO_TIMESTAMP
    transaction_start: int | None = None
    is_begun_by_marker: bool = False
    """Whether the current epoch began with a marker that ended a transaction of an earlier epoch."""

    @property
    def last_sequence(self) -> int:
        """The last sequence number in the current epoch, or -1."""
        return self.batches[-1].last_sequence if self.batches else NO_SEQUENCE

    def in_epoch(self, epoch: int) -> ProducerEntry:
        """The state of this producer in another epoch, which starts without batches."""
        return self if epoch == self.epoch else replace(self, epoch=epoch, batches=(), is_begun_by_marker=False)


def decode_end_of_transaction(header: BatchHeader, data: Bytes) -> EndTransaction | None:
    """The transaction marker in a control batch. None for other batches and for markers that compaction has emptied.

    Raises CorruptBatch.
    """
    if not header.is_control or header.producer_id == NO_PRODUCER_ID or not header.record_count:
        return None
    control = decode_control(records(data)[0])
    return control if isinstance(control, EndTransaction) else None


class KnownProducers(Struct, frozen=True):
    """What judges see of the producers of a log."""

    entries: Mapping[int, ProducerEntry]
    ongoing: Mapping[int, int]


@interface(queries="validate", for_tools="entries")
@dataclass(slots=True)
class ProducerStates:
    """The state of all producers of a partition, and its unfinished transactions."""

    entries: dict[int, ProducerEntry] = field(default_factory=dict)
    ongoing: dict[int, int] = field(default_factory=dict)
    """The open transactions: maps the first offset to the producer id, in the order of first offsets."""
    unreplicated: dict[int, int] = field(default_factory=dict)
    """The finished transactions whose marker may not be replicated: maps the first offset to that of the marker."""

    def state(self) -> KnownProducers:
        return KnownProducers(entries=self.entries.copy(), ongoing=self.ongoing.copy())

    @property
    def first_unstable_offset(self) -> int | None:
        """The start of the first transaction that is open or may not be replicated, or None."""
        return min((*self.ongoing, *self.unreplicated), default=None)

    def duplicate_of(self, header: BatchHeader) -> SentBatch | None:
        """The batch with the same sequence numbers and epoch that was already appended, or None."""
        entry = self.entries.get(header.producer_id)
        if entry is None or header.is_control or entry.epoch != header.producer_epoch:
            return None
        wanted = header.base_sequence, header.last_sequence
        return next((sent for sent in entry.batches if (sent.first_sequence, sent.last_sequence) == wanted), None)

    def validate(self, header: BatchHeader, end: EndTransaction | None, version: int | None = None) -> None:
        """Raise ProducerRefused if a leader must not append the batch.

        `end` is the marker in the batch, if any, and `version` that of its transaction, or None if the coordinator
        didn't say.
        """
        entry = self.entries.get(header.producer_id)
        if entry is None:
            return
        who = f"producer {header.producer_id}"
        if header.producer_epoch < entry.epoch:
            raise InvalidProducerEpoch(f"{who} has epoch {header.producer_epoch}; the latest is {entry.epoch}")
        if end is not None:
            _check_marker(header, end, entry, version)
        if header.is_control:
            return
        last = entry.in_epoch(header.producer_epoch).last_sequence
        expected = 0 if last in {NO_SEQUENCE, INT32_MAX} else last + 1
        if header.base_sequence != expected:
            raise OutOfOrderSequence(
                f"{who} sends sequence {header.base_sequence} in epoch {header.producer_epoch}; {expected} is next"
            )
        if entry.transaction_start is not None and not header.is_transactional:
            raise InvalidTransactionState(
                f"{who} sends outside of its transaction, which began at offset {entry.transaction_start}"
            )

    def update(self, header: BatchHeader, end: EndTransaction | None) -> AbortedTransaction | None:
        """Update the state after a batch was appended. Returns the transaction that the batch aborts, if any.

        A marker that compaction has emptied still fences older epochs of its producer. Apache Kafka ignores such a
        marker, and therefore accepts zombies after it had to restore the state from the log.
        """
        if header.producer_id == NO_PRODUCER_ID:
            return None
        if header.is_control and end is None:
            if not header.record_count:
                self._fence(header)
            return None
        old_entry = self.entries.get(header.producer_id) or ProducerEntry(header.producer_id)
        entry = old_entry.in_epoch(header.producer_epoch)
        if end is not None:
            return self._end(entry, header, end)
        sent = SentBatch(header.last_sequence, header.last_offset, header.last_offset_delta, header.max_timestamp)
        start = entry.transaction_start
        if start is None and header.is_transactional:
            start = header.base_offset
            self.ongoing[start] = header.producer_id
        self.entries[header.producer_id] = ProducerEntry(
            producer_id=header.producer_id,
            epoch=header.producer_epoch,
            batches=(*entry.batches[1 - BATCHES_KEPT :], sent),  # the last BATCHES_KEPT, with the new one
            coordinator_epoch=entry.coordinator_epoch,
            timestamp=header.max_timestamp,
            transaction_start=start,
            is_begun_by_marker=entry.is_begun_by_marker,
        )
        return None

    def _fence(self, header: BatchHeader) -> None:
        """Raise the epoch of the producer to that of this batch."""
        entry = self.entries.get(header.producer_id, ProducerEntry(header.producer_id))
        if header.producer_epoch > entry.epoch:
            self.entries[header.producer_id] = replace(
                entry.in_epoch(header.producer_epoch), timestamp=header.max_timestamp
            )

    def _end(self, entry: ProducerEntry, header: BatchHeader, end: EndTransaction) -> AbortedTransaction | None:
        """End the producer's transaction. A marker without an open transaction only updates its epochs."""
        start = entry.transaction_start
        begins_epoch = start is not None and self.entries[entry.producer_id].epoch < entry.epoch
        self.entries[entry.producer_id] = replace(
            entry,
            coordinator_epoch=end.coordinator_epoch,
            timestamp=header.max_timestamp,
            transaction_start=None,
            is_begun_by_marker=begins_epoch or entry.is_begun_by_marker,
        )
        if start is None:
            return None
        del self.ongoing[start]
        self.unreplicated[start] = header.last_offset
        if end.type is not ControlType.ABORT:
            return None
        stable = min(self.ongoing, default=header.next_offset)
        return AbortedTransaction(entry.producer_id, start, header.last_offset, stable)

    def advance_high_watermark(self, high_watermark: int) -> None:
        """Forget the finished transactions whose markers are below the high watermark, and so replicated."""
        if self.unreplicated:
            self.unreplicated = {start: last for start, last in self.unreplicated.items() if last >= high_watermark}

    def expire(self, now: int, expiration_ms: int) -> None:
        """Forget the producers that have no open transaction and have sent nothing for `expiration_ms`."""
        self.entries = {
            id_: entry
            for id_, entry in self.entries.items()
            if entry.transaction_start is not None or now - entry.timestamp < expiration_ms
        }

    @classmethod
    def of(cls, entries: Iterable[ProducerEntry]) -> ProducerStates:
        """The state that consists of these entries."""
        by_id = {entry.producer_id: entry for entry in entries}
        starts = sorted(
            (entry.transaction_start, id_) for id_, entry in by_id.items() if entry.transaction_start is not None
        )
        return cls(by_id, dict(starts))


def _check_marker(header: BatchHeader, end: EndTransaction, entry: ProducerEntry, version: int | None) -> None:
    """Raise ProducerRefused if a marker must not end the producer's open transaction."""
    who = f"producer {header.producer_id}"
    if end.coordinator_epoch < entry.coordinator_epoch:
        known = entry.coordinator_epoch
        raise CoordinatorFenced(f"{who}: a marker of coordinator epoch {end.coordinator_epoch}; {known} is known")
    begins_epoch = entry.is_begun_by_marker if version is None else version >= MARKERS_BEGIN_EPOCHS
    if begins_epoch and entry.transaction_start is not None and header.producer_epoch == entry.epoch:
        raise InvalidProducerEpoch(
            f"{who}: a late copy of the marker of epoch {entry.epoch}; the transaction that began at offset "
            f"{entry.transaction_start} ends with a marker of epoch {entry.epoch + 1}"
        )
