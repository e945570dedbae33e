"""What a replica knows of the producers that wrote to it: it tells duplicates and gaps apart from the next batch.

A replica remembers the last five batches of each producer. It updates them with every batch that it appends, whoever
leads. After it has truncated its log or restarted, it loads the latest snapshot and reads the log from there on.

Two rules differ from those of Apache Kafka, which the switches `last_batch_only` and `any_first_sequence` restore. A
snapshot has all five batches of a producer, and a leader that does not know a producer accepts only its first batch.

Source: org.apache.kafka.storage.internals.log.ProducerStateManager and ProducerAppendInfo.
Left out: producers that expire; snapshots that a crash loses.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final

from logproof.model.log.producers.state import (
    InvalidProducerEpoch,
    OutOfOrderSequence,
    ProducerEntry,
    ProducerStates,
    SentBatch,
)
from logproof.model.log.records.batch import BatchHeader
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


NO_BUGS: Final = ProducerStateSwitches()


class ProducerStateManager:
    """The producer state of one replica. Offsets are those of records."""

    def __init__(self, switches: ProducerStateSwitches = NO_BUGS) -> None:
        """Create the state of an empty log."""
        self.switches = switches
        self.states = ProducerStates()
        self.snapshots: dict[int, dict[int, ProducerEntry]] = {0: {}}
        """The producers at some offsets of the log."""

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

    def append(self, header: BatchHeader) -> None:
        """Note a batch that was appended, by a leader or by a follower."""
        self.states.update(header, None)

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
                states.update(header, None)
        return states

    def reload(self, end_offset: int, headers: Iterable[BatchHeader]) -> None:
        """Forget what came after the end of the log, and restore the state there."""
        self.snapshots = {offset: entries for offset, entries in self.snapshots.items() if offset <= end_offset}
        self.states = self.replay(end_offset, headers)
