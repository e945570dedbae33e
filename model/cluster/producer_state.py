"""What a replica knows of the producers that wrote to it: it tells duplicates and gaps apart from the next batch.

The state, its snapshots and the index of aborted transactions are those of `model.log`. A log on a disk keeps them in
its files. For a log in memory, `MemoryProducers` keeps them in the same form. They change with every batch, whoever
leads. After a truncation or a restart, the state comes from the latest snapshot and the batches after it.

Two rules differ from those of Apache Kafka, which the switches `last_batch_only` and `any_first_sequence` restore. A
snapshot has all five batches of a producer, and a leader that does not know a producer accepts only its first batch.

Source: org.apache.kafka.storage.internals.log.ProducerStateManager and ProducerAppendInfo.
Left out: producers that expire; snapshots in memory that a crash loses.
"""

from abc import ABC, abstractmethod
from bisect import bisect_left
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from logproof.model.cluster.first_sequences import FirstSequences
from logproof.model.declarations import misses
from logproof.model.declarations.bugs import bug
from logproof.model.declarations.interface import interface
from logproof.model.log.indexes.transaction_index import AbortedTransaction
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.producers.snapshot import decode_snapshot, encode_snapshot
from logproof.model.log.producers.state import (
    BATCHES_KEPT,
    CoordinatorFenced,
    InvalidProducerEpoch,
    InvalidTransactionState,
    OutOfOrderSequence,
    ProducerEntry,
    ProducerStates,
    SentBatch,
)
from logproof.model.log.reading import select_aborted_transactions
from logproof.model.log.records.batch import BatchHeader
from logproof.model.log.records.control import EndTransaction
from logproof.model.protocol import Error

__all__ = ["NO_BUGS", "MemoryProducers", "ProducerStateSwitches"]


@dataclass(frozen=True, slots=True)
class ProducerStateSwitches:
    """The bugs of a replica's producer state. By default, there are none.

    A bug that `specs.transactions.idempotent_producer` describes has the name of its ablation.
    """

    last_batch_only: bool = bug(finding="suspended-producer", faithful=True, violates="duplicate", scripts="TXN-1")
    """Apache Kafka up to 4.4: a snapshot has only the last batch of each producer."""
    old_batch_confirmed_at_once: bool = bug(
        kafka_guard="ProducerAppendInfo.checkSequence",
        violates="responses_follow_commits",
        missed_by_scripts=misses.SMALL_ISR,
        missed_by_contracts="the early acknowledgement has no offset, so it is not logged",
    )
    """A snapshot has only the last batch, and a leader refuses older ones with DUPLICATE_SEQUENCE_NUMBER at once."""
    any_first_sequence: bool = bug(
        kafka_guard="ProducerAppendInfo.checkSequence",
        kafka_lacks="P08, KAFKA-15591: only transactions of version 2 have the check. Whole servers in virtual time "
        "show the harm, and the served cluster has this bug",
        faithful=False,
    )
    """KAFKA-15591: a leader that doesn't know a producer accepts any of its batches as the first one."""
    one_batch_remembered: bool = bug(
        kafka_guard="ProducerStateEntry.findDuplicateBatch", violates="duplicate", scripts="TXN-1"
    )
    """Before KAFKA-5494: a leader recognises only the last batch of a producer as a duplicate."""
    state_kept_on_truncation: bool = bug(kafka_guard="UnifiedLog.truncateTo", scripts="TXN-1 REP-1")
    """KAFKA-6683: the state is ahead of the log after a truncation, so that removed batches count as duplicates."""
    aborted_list_missing: bool = bug(
        kafka_guard="LocalLog.read", finding="hidden-abort", faithful=False, profile="transactions", scripts="TXN-3"
    )
    """KAFKA-5376: the response to a read_committed fetch does not list the aborted transactions."""
    stable_before_replication: bool = bug(
        kafka_guard="ProducerStateManager.firstUnstableOffset",
        kafka_lacks="run on UnifiedLog: after a restart, a transaction was stable before its marker was replicated. "
        "An aborted one was still listed as aborted, so readers only learn the outcome early",
        faithful=False,
        profile="transactions",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """A transaction is stable as soon as its marker is appended."""

    @property
    def snapshot_batches(self) -> int:
        """How many batches of each producer a snapshot has."""
        return 1 if self.last_batch_only or self.old_batch_confirmed_at_once else BATCHES_KEPT


NO_BUGS: Final = ProducerStateSwitches()


@interface(parts="switches states", queries="find_duplicate check check_marker aborted_between aborted_transactions")
class ProducerStateManager(ABC):
    """The producer state of one replica, and what a leader decides by it. Offsets are those of records."""

    def __init__(self, switches: ProducerStateSwitches) -> None:
        self.switches = switches
        self.first_sequences = FirstSequences()

    @property
    @abstractmethod
    def states(self) -> ProducerStates:
        """The state at the end of the log."""

    @abstractmethod
    def aborted_transactions(self, offset: int, end_offset: int) -> list[AbortedTransaction]:
        """The entries of the index for a part of the log, which ends by the last stable offset."""

    def find_duplicate(self, header: BatchHeader) -> SentBatch | None:
        """Where a batch was appended earlier, if that is remembered."""
        duplicate = self.states.duplicate_of(header)
        if duplicate is not None and self.switches.one_batch_remembered:
            return duplicate if duplicate is self.states.entries[header.producer_id].batches[-1] else None
        return duplicate

    def note_attempt(self, header: BatchHeader, version: int) -> None:
        """A transactional batch is about to be verified. That matters only with `any_first_sequence`."""
        if self.switches.any_first_sequence:
            self.first_sequences.note(header, self.states.entries.get(header.producer_id), version)

    def check(self, header: BatchHeader, first_sequence: int = 0) -> Error:
        """Whether a leader may append a batch that is no duplicate of a remembered one.

        An idempotent producer begins its epoch 0 with `first_sequence`. All others begin with 0.
        """
        entry = self.states.entries.get(header.producer_id)
        if self.first_sequences.is_out_of_order(header, entry):
            return Error.OUT_OF_ORDER_SEQUENCE_NUMBER
        if entry is None:
            expected = 0 if header.producer_epoch or header.is_transactional else first_sequence
            is_first = header.base_sequence < 0 or header.base_sequence == expected or self.switches.any_first_sequence
            return Error.NONE if is_first else Error.OUT_OF_ORDER_SEQUENCE_NUMBER
        return self.check_successor(header, entry)

    def check_successor(self, header: BatchHeader, entry: ProducerEntry) -> Error:
        """Whether a batch may follow what a known producer has written."""
        try:
            self.states.validate(header, end=None)
        except InvalidProducerEpoch:
            return Error.INVALID_PRODUCER_EPOCH
        except InvalidTransactionState:
            return Error.INVALID_TXN_STATE
        except OutOfOrderSequence:
            is_old = header.producer_epoch == entry.epoch and header.base_sequence <= entry.last_sequence
            if is_old and self.switches.old_batch_confirmed_at_once:
                return Error.DUPLICATE_SEQUENCE_NUMBER
            return Error.OUT_OF_ORDER_SEQUENCE_NUMBER
        return Error.NONE

    def check_marker(self, header: BatchHeader, end: EndTransaction, version: int) -> Error:
        """Whether a leader may append the marker of a transaction of some version."""
        try:
            self.states.validate(header, end, version)
        except (InvalidProducerEpoch, CoordinatorFenced) as error:
            is_of_producer = isinstance(error, InvalidProducerEpoch)
            return Error.INVALID_PRODUCER_EPOCH if is_of_producer else Error.TRANSACTION_COORDINATOR_FENCED
        return Error.NONE

    def last_stable_offset(self, high_watermark: int) -> int:
        """The first offset of a transaction without a marker below the high watermark, or else the high watermark."""
        states = self.states
        stable = min(high_watermark, *states.ongoing) if states.ongoing else high_watermark
        if self.switches.stable_before_replication:
            return stable
        for first_offset, marker_offset in reversed(states.unreplicated.items()):
            if marker_offset < high_watermark:
                break
            stable = min(stable, first_offset)
        return stable

    def aborted_between(self, offset: int, end_offset: int) -> tuple[tuple[int, int], ...]:
        """The producer id and the first offset of each aborted transaction that reaches into a part of the log."""
        aborted = () if self.switches.aborted_list_missing else self.aborted_transactions(offset, end_offset)
        return tuple((entry.producer_id, entry.first_offset) for entry in aborted)

    def restore_markers(self, headers: Iterable[BatchHeader]) -> None:
        """Find the markers that readers may have to wait for, which a snapshot leaves out."""
        starts = dict[int, int]()  # for each producer, the first offset of its open transaction
        ended = dict[int, int]()  # for the first offset of each transaction, that of its marker
        for header in headers:
            if header.is_transactional and not header.is_control:
                starts.setdefault(header.producer_id, header.base_offset)
            elif header.is_control and header.producer_id in starts:
                ended[starts.pop(header.producer_id)] = header.base_offset
        self.states.unreplicated = ended


class StoredProducers(ProducerStateManager):
    """The producers of a log on a disk, which keeps them up to date by itself."""

    def __init__(self, switches: ProducerStateSwitches, log: PartitionLog) -> None:
        super().__init__(switches)
        self.log = log

    @property
    def states(self) -> ProducerStates:
        """The state at the end of the log."""
        return self.log.producers

    def aborted_transactions(self, offset: int, end_offset: int) -> list[AbortedTransaction]:
        """The entries in the indexes of the segments."""
        return self.log.aborted_transactions(offset, end_offset)


@interface(queries="last_snapshot_offset", operations="append take_snapshot reload")
class MemoryProducers(ProducerStateManager):
    """The producers of a log in memory."""

    def __init__(self, switches: ProducerStateSwitches = NO_BUGS) -> None:
        """Create the state of an empty log."""
        super().__init__(switches)
        self._states = ProducerStates()
        self.snapshots = {0: encode_snapshot(self._states)}
        """The producers at some offsets of the log."""
        self.markers: dict[int, EndTransaction] = {}
        """What each control batch of the log says, by its offset. The batch's header does not show that."""
        self.index: list[AbortedTransaction] = []
        """The aborted transactions, in the order of their markers."""

    @property
    def states(self) -> ProducerStates:
        """The state at the end of the log."""
        return self._states

    def aborted_transactions(self, offset: int, end_offset: int) -> list[AbortedTransaction]:
        """The entries of the index."""
        first = bisect_left(self.index, offset, key=lambda entry: entry.last_offset)
        return select_aborted_transactions(self.index[first:], offset, end_offset)

    def append(self, header: BatchHeader, end: EndTransaction | None = None) -> None:
        """Note a batch that was appended, by a leader or by a follower. `end` is the marker in it, if any."""
        if end is not None:
            self.markers[header.base_offset] = end
        if (aborted := self._states.update(header, end)) is not None:
            self.index.append(aborted)

    def last_snapshot_offset(self) -> int:
        return max(self.snapshots)

    def take_snapshot(self, end_offset: int) -> None:
        """Store the state at the end of the log, as a clean shutdown does."""
        self.snapshots[end_offset] = encode_snapshot(self._states, self.switches.snapshot_batches)

    def take_earlier_snapshot(self, offset: int, headers: Iterable[BatchHeader]) -> None:
        """Store the state at an offset of the log, as that of a segment's start is stored."""
        self.snapshots[offset] = encode_snapshot(self.replay(offset, headers), self.switches.snapshot_batches)

    def replay(self, end_offset: int, headers: Iterable[BatchHeader]) -> ProducerStates:
        """The state at an offset, from the latest snapshot up to there and the batches after it.

        `headers` are those of the whole log, or at least of the part after this snapshot.
        """
        start = max(offset for offset in self.snapshots if offset <= end_offset)
        states = decode_snapshot(self.snapshots[start], f"the snapshot at {start}")
        for header in headers:
            if start <= header.base_offset < end_offset:
                has_control_record = header.is_control and header.record_count
                states.update(header, self.markers.get(header.base_offset) if has_control_record else None)
        return states

    def reload(self, end_offset: int, headers: Iterable[BatchHeader]) -> None:
        """Forget what came after the end of the log, and restore the state there."""
        self.snapshots = {offset: data for offset, data in self.snapshots.items() if offset <= end_offset}
        self.markers = {offset: end for offset, end in self.markers.items() if offset < end_offset}
        self.index = [entry for entry in self.index if entry.last_offset < end_offset]
        self._states = self.replay(end_offset, headers)
