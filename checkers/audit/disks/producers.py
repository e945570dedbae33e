"""Follows the producers of a log: their sequence numbers, their epochs and their transactions.

Source: KIP-98; KIP-664 for hanging transactions; Apache Kafka's ProducerAppendInfo.
Left out: gaps between sequence numbers, which compaction and expiry leave, too.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import numpy as np

from logproof.checkers.audit.disks.copies import Copy
from logproof.checkers.audit.disks.findings import DiskFinding
from logproof.checkers.audit.disks.segments import (
    ATTRIBUTES,
    BASE,
    COUNT,
    LAST,
    MARKER,
    POSITION,
    PRODUCER,
    PRODUCER_EPOCH,
    SEGMENT,
    SEQUENCE,
    TIME,
    Table,
)
from logproof.checkers.compiler.llvm.kernel import machine_code
from logproof.checkers.history.batch_order import sequence_goes_back
from logproof.checkers.history.open_transactions import classify
from logproof.model.log.records.header import APPEND_TIME_BIT, CONTROL_BIT, TRANSACTIONAL_BIT
from logproof.model.log.records.varint import INT32_MAX

EPOCH_NOW, LAST_SEQUENCE, LAST_TIME, LAST_MARKER = range(4)
OPEN_OFFSET, OPEN_SEGMENT, OPEN_POSITION, OPEN_TIME, OPEN_BY = range(4, 9)
"""What is known of a producer. OPEN_OFFSET is -1 without an open transaction. OPEN_TIME is the log's highest timestamp
when it began, and OPEN_BY the first time that a broker has written into the log since then, or -1."""
STATE_COLUMNS: Final = 9
LATEST, LATEST_PRODUCER, LATEST_OF_OTHERS = range(3)
"""What is known of the log: its highest timestamp, the producer of that, and the highest one of all other producers."""
PRODUCERS_MAX: Final = 1 << 16
"""When there are more, those that wrote longest ago are forgotten, unless they have an open transaction."""


class Producers:
    """The producers of one copy."""

    def __init__(self, copy: Copy) -> None:
        self.copy = copy
        self.ids = np.zeros(0, np.int64)
        self.states = np.zeros((0, STATE_COLUMNS), np.int64)
        self.clock = np.full(3, -1, np.int64)
        self.written_ms: dict[int, float] = {}
        """When each segment was last written or copied."""

    def follow(self, table: Table) -> Any:
        """Take in some batches. Returns two rows of offsets with a column for each batch, and -1 where there is none.

        For a marker, row 0 has the start of the transaction that it ends, and row 1 its producer's previous marker.
        """
        numbers = self.numbers_of(table[:, PRODUCER])
        starts = np.full((2, len(table)), -1, np.int64)
        repeats = np.zeros(len(table), np.bool_)
        follow_batches(table, numbers, (self.states, self.clock), starts, repeats)
        self.note_times_of_brokers(table)
        if repeats.any() and not self.copy.partition.topic.startswith("__"):  # coordinators always send sequence 0
            row = table[repeats.argmax()].tolist()
            text = (
                f"producer {row[PRODUCER]} writes sequence {row[SEQUENCE]} in epoch {row[PRODUCER_EPOCH]}, "
                "although the log has later ones: records are there twice, or out of order"
            )
            finding = DiskFinding("sequence repeats", self.copy.file(row[SEGMENT]), text, row[POSITION], row[BASE])
            self.copy.findings.add(finding, more=int(repeats.sum()) - 1)
        return starts

    def note_times_of_brokers(self, table: Table) -> None:
        """Find OPEN_BY. Brokers stamp markers, the records of coordinators, and topics with LogAppendTime."""
        waiting = np.flatnonzero((self.states[:, OPEN_OFFSET] >= 0) & (self.states[:, OPEN_BY] < 0))
        if len(waiting):
            is_internal = self.copy.partition.topic.startswith("__")
            has_broker_time = (table[:, ATTRIBUTES] & (CONTROL_BIT | APPEND_TIME_BIT)) > 0
            rows = np.flatnonzero(has_broker_time | is_internal)
            first = np.searchsorted(table[rows, BASE], self.states[waiting, OPEN_OFFSET])
            self.states[waiting, OPEN_BY] = np.append(table[rows, TIME], -1)[first]  # -1 if no such batch follows

    def numbers_of(self, ids: Any) -> Any:
        """The row of each producer in `states`. New producers get a row."""
        ids = np.ascontiguousarray(ids)
        numbers = np.searchsorted(self.ids, ids)
        if len(self.ids) and (self.ids[np.minimum(numbers, len(self.ids) - 1)] == ids).all():
            return numbers
        if len(self.ids) > PRODUCERS_MAX:
            is_recent = self.states[:, LAST_TIME] > np.median(self.states[:, LAST_TIME])
            kept = is_recent | (self.states[:, OPEN_OFFSET] >= 0)
            self.ids, self.states = self.ids[kept], self.states[kept]
        old_ids = self.ids
        both = np.sort(np.concatenate((self.ids, ids)))
        self.ids = both[np.concatenate(([True], both[1:] != both[:-1]))]  # np.union1d would load numpy.ma
        old_states = self.states
        self.states = np.full((len(self.ids), STATE_COLUMNS), -1, np.int64)
        self.states[np.searchsorted(self.ids, old_ids)] = old_states
        return np.searchsorted(self.ids, ids)

    def open_transactions(self, timeout_ms: int) -> Iterator[DiskFinding]:
        """The transactions that have no marker. One hangs if the log has gone on for longer than it may be open.

        A producer may give its records the times of old events. So only a time of the broker proves that a transaction
        had begun: that of a later batch, or of the file. The timestamps of other producers show that the log went on.
        """
        for number in np.flatnonzero(self.states[:, OPEN_OFFSET] >= 0).tolist():
            state = self.states[number].tolist()
            producer = self.ids[number]
            latest = int(self.clock[LATEST_OF_OTHERS if self.clock[LATEST_PRODUCER] == producer else LATEST])
            now = min(latest, max(self.written_ms.values()))
            start_ms = min(self.written_ms[state[OPEN_SEGMENT]], now if state[OPEN_BY] < 0 else state[OPEN_BY])
            kind, text = classify(producer, state[EPOCH_NOW], now - start_ms, latest - state[OPEN_TIME], timeout_ms)
            yield DiskFinding(kind, self.copy.file(state[OPEN_SEGMENT]), text, state[OPEN_POSITION], state[OPEN_OFFSET])


goes_back = machine_code(sequence_goes_back)


@machine_code
def follow_batches(table: Any, numbers: Any, known: Any, starts: Any, repeats: Any) -> None:
    """See `Producers.follow`. `repeats` gets the batches whose sequence numbers or epochs go back."""
    states, clock = known
    for number in range(table.shape[0]):
        row = table[number]
        state = states[numbers[number]]
        if row[PRODUCER] != clock[LATEST_PRODUCER]:
            clock[LATEST_OF_OTHERS] = max(clock[LATEST_OF_OTHERS], min(clock[LATEST], row[TIME]))
        if row[TIME] > clock[LATEST]:
            clock[LATEST], clock[LATEST_PRODUCER] = row[TIME], row[PRODUCER]
        if row[PRODUCER] < 0:  # not an idempotent producer
            continue
        if row[ATTRIBUTES] & CONTROL_BIT:
            if row[MARKER] >= 0:  # compaction has not removed the marker's record
                starts[0, number] = state[OPEN_OFFSET]
                starts[1, number] = state[LAST_MARKER]
                state[LAST_MARKER] = row[BASE]
            state[OPEN_OFFSET] = -1
            continue
        epoch_change = row[PRODUCER_EPOCH] - state[EPOCH_NOW]
        repeats[number] = goes_back(row[SEQUENCE], state[LAST_SEQUENCE], epoch_change, row[TIME] - state[LAST_TIME])
        state[EPOCH_NOW], state[LAST_TIME] = row[PRODUCER_EPOCH], row[TIME]
        # Sequence numbers wrap around to 0 after INT32_MAX. A batch without one has -1.
        state[LAST_SEQUENCE] = (row[SEQUENCE] + row[LAST] - row[BASE]) & INT32_MAX if row[SEQUENCE] >= 0 else -1
        if row[ATTRIBUTES] & TRANSACTIONAL_BIT and row[COUNT] > 0 and state[OPEN_OFFSET] < 0:
            state[OPEN_OFFSET] = row[BASE]
            state[OPEN_SEGMENT] = row[SEGMENT]
            state[OPEN_POSITION] = row[POSITION]
            state[OPEN_TIME] = clock[LATEST]
            state[OPEN_BY] = -1
