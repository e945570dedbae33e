"""What a replica knows of the producers that wrote to it: it tells duplicates and gaps apart from the next batch.

A replica remembers the last five batches of each producer. It updates them with every batch that it appends, whoever
leads. After it has truncated its log or restarted, it loads the latest snapshot and reads the log from there on.

Two rules differ from those of Apache Kafka, which the switches `last_batch_only` and `any_first_sequence` restore. A
snapshot has all five batches of a producer, and a leader that does not know a producer accepts only its first batch.

Source: org.apache.kafka.storage.internals.log.ProducerStateManager and ProducerAppendInfo.
Left out: producers that expire; snapshots that a crash loses.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from logproof.model.log.producers.state import (
    CoordinatorFenced,
    InvalidProducerEpoch,
    OutOfOrderSequence,
    ProducerEntry,
    ProducerStates,
    SentBatch,
)
from logproof.model.log.records.batch import BatchHeader
from logproof.model.log.records.control import ControlType, EndTransaction
from logproof.model.protocol import Error


@dataclass(frozen=True, slots=True)
class ProducerStateSwitches:
    """The bugs of a replica's producer state. By default, there are none.

    A bug that `specs.idempotent_producer` describes has the name of its ablation.
    """

    last_batch_only: bool = False
    """Apache Kafka up to 4.4: a snapshot has only the last batch of each producer."""
    old_batch_confirmed_at_once: bool = False
    """A snapshot has only the last batch, and a leader answers older ones with DUPLICATE_SEQUENCE_NUMBER at once."""
    any_first_sequence: bool = False
    """KAFKA-15591: a leader that doesn't know a producer accepts any of its batches as the first one."""
    one_batch_remembered: bool = False
    """Before KAFKA-5494: a leader recognises only the last batch of a producer as a duplicate."""
    state_kept_on_truncation: bool = False
    """KAFKA-6683: the state is ahead of the log after a truncation, so that removed batches count as duplicates."""
    aborted_list_missing: bool = False
    """KAFKA-5376: the answer to a read_committed fetch does not list the aborted transactions."""
    stable_before_replication: bool = False
    """A transaction is stable as soon as its marker is appended."""


NO_BUGS: Final = ProducerStateSwitches()


class EndedTransaction(NamedTuple):
    """The offsets of the first batch of a transaction and of its marker."""

    producer_id: int
    first_offset: int
    marker_offset: int
    is_aborted: bool


class ProducerStateManager:
    """The producer state of one replica. Offsets are those of records."""

    def __init__(self, switches: ProducerStateSwitches = NO_BUGS) -> None:
        """Create the state of an empty log."""
        self.switches = switches
        self.states = ProducerStates()
        self.snapshots: dict[int, dict[int, ProducerEntry]] = {0: {}}
        """The producers at some offsets of the log."""
        self.markers: dict[int, EndTransaction] = {}
        """What each control batch of the log says, by its offset. Its header does not tell."""
        self.ended: list[EndedTransaction] = []
        """The transactions that have their markers, in the order of these."""

    def find_duplicate(self, header: BatchHeader) -> SentBatch | None:
        """Where a batch was appended earlier, if that is remembered."""
        found = self.states.duplicate_of(header)
        if found is not None and self.switches.one_batch_remembered:
            return found if found is self.states.entries[header.producer_id].batches[-1] else None
        return found

    def check(self, header: BatchHeader) -> Error:
        """Whether a leader may append a batch that is no duplicate of a remembered one."""
        entry = self.states.entries.get(header.producer_id)
        if entry is None:
            is_first = header.base_sequence <= 0 or self.switches.any_first_sequence
            return Error.NONE if is_first else Error.OUT_OF_ORDER_SEQUENCE_NUMBER
        try:
            self.states.validate(header, None)
        except InvalidProducerEpoch:
            return Error.INVALID_PRODUCER_EPOCH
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

    def append(self, header: BatchHeader, end: EndTransaction | None = None) -> None:
        """Note a batch that was appended, by a leader or by a follower. `end` is the marker in it, if any."""
        if end is not None:
            self.markers[header.base_offset] = end
        entry = self.states.entries.get(header.producer_id)
        if end is not None and entry is not None and entry.transaction_start is not None:
            is_aborted = end.type is ControlType.ABORT
            self.ended.append(
                EndedTransaction(entry.producer_id, entry.transaction_start, header.base_offset, is_aborted)
            )
        self.states.update(header, end)

    def ended_from(self, offset: int) -> list[EndedTransaction]:
        """The transactions whose markers are at an offset or after it."""
        return self.ended[bisect_left(self.ended, offset, key=lambda ended: ended.marker_offset) :]

    def last_stable_offset(self, high_watermark: int) -> int:
        """The first offset of a transaction without a marker below the high watermark, or else the high watermark."""
        unreplicated = () if self.switches.stable_before_replication else self.ended_from(high_watermark)
        return min((high_watermark, *self.states.ongoing, *(ended.first_offset for ended in unreplicated)))

    def aborted_between(self, offset: int, end_offset: int) -> tuple[tuple[int, int], ...]:
        """The producer id and the first offset of each aborted transaction that reaches into a part of the log."""
        found = () if self.switches.aborted_list_missing else self.ended_from(offset)
        return tuple(
            (it.producer_id, it.first_offset) for it in found if it.is_aborted and it.first_offset < end_offset
        )

    def take_snapshot(self, end_offset: int) -> None:
        """Store the state at the end of the log, as a clean shutdown does."""
        self.store(end_offset, self.states)

    def take_earlier_snapshot(self, offset: int, headers: Iterable[BatchHeader]) -> None:
        """Store the state at an offset of the log, as that of a segment's start is stored."""
        self.store(offset, self.replay(offset, headers))

    def store(self, offset: int, states: ProducerStates) -> None:
        """Store the state at an offset."""
        entries = dict(states.entries)
        if self.switches.last_batch_only or self.switches.old_batch_confirmed_at_once:
            entries = {id_: replace(entry, batches=entry.batches[-1:]) for id_, entry in entries.items()}
        self.snapshots[offset] = entries

    def replay(self, end_offset: int, headers: Iterable[BatchHeader]) -> ProducerStates:
        """The state at an offset, from the latest snapshot up to there and the batches after it.

        `headers` are those of the whole log, or at least of the part after this snapshot.
        """
        start = max(offset for offset in self.snapshots if offset <= end_offset)
        states = ProducerStates.of(self.snapshots[start].values())
        for header in headers:
            if start <= header.base_offset < end_offset:
                states.update(header, self.markers[header.base_offset] if header.is_control else None)
        return states

    def reload(self, end_offset: int, headers: Iterable[BatchHeader]) -> None:
        """Forget what came after the end of the log, and restore the state there."""
        self.snapshots = {offset: entries for offset, entries in self.snapshots.items() if offset <= end_offset}
        self.ended = [ended for ended in self.ended if ended.marker_offset < end_offset]
        self.states = self.replay(end_offset, headers)
