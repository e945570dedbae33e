"""Finds reordered messages by the numbers of kafka-verifiable-producer: it sends 0, 1, 2 or PREFIX.0, PREFIX.1.

Source: VerifiableProducer.getValue of Apache Kafka.
Left out: runs with other payloads, or with a number that comes twice, as when two producers write into one file.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import msgspec
import numpy as np

from logproof.checkers.history.accounting.ledger import Inversion, Records
from logproof.checkers.history.builder import int_column
from logproof.checkers.history.grouping import Ints

NUMBER_MAX = 1 << 28
DECODER = msgspec.json.Decoder(list[int])


class RisingNumbers:
    """The acknowledgements of one run of a producer."""

    def __init__(self, *, has_start: bool) -> None:
        self.has_start, self.is_numbered, self.count = has_start, True, 0
        self._seen = np.zeros(0, bool)
        self._last = np.zeros((4, 0), np.int64)
        """The log, the offset, the number and the place of the last acknowledgement in each log."""
        self._inversions: list[Inversion] = []

    @property
    def inversions(self) -> list[Inversion]:
        """The pairs of consecutive acknowledgements in a log whose numbers are in another order than their offsets."""
        return self._inversions if self.is_numbered else []

    def add(self, rows: Records, values: Sequence[Any]) -> None:
        """Take in further acknowledgements, in the order of their file."""
        self.count += len(rows)
        numbers = self._numbers_of(values) if self.is_numbered and len(rows) else None
        if numbers is None:
            self.is_numbered &= not len(rows)
            return
        table = np.hstack((self._last, np.stack((rows.log, rows.offset, numbers, rows.place))))
        table = table if rows.offset.min() >= 0 else table[:, table[1] >= 0]
        order = np.argsort(table[0].astype(np.min_scalar_type(table[0].max(initial=0))), kind="stable")
        log, offset, number, _ = table = table.take(order, axis=1)
        is_same = log[1:] == log[:-1]
        is_inverted = is_same & (np.sign(np.diff(offset)) * np.sign(np.diff(number)) < 0)
        if not self.has_start:  # then a 0 may begin another run
            is_inverted &= number[1:] != 0
        for row in np.flatnonzero(is_inverted).tolist():
            pair = [row, row + 1] if number[row] < number[row + 1] else [row + 1, row]
            self._inversions.append(Inversion(int(log[row]), *(column[pair].tolist() for column in table[1:])))
        self._last = table[:, np.append(~is_same, True)[: len(log)]]

    def _numbers_of(self, values: Sequence[Any]) -> Ints | None:
        """The numbers, unless a value has none or repeats one."""
        try:
            texts = [value.partition(".")[2] for value in values] if "." in values[0] else values
            numbers = int_column(DECODER.decode(f"[{','.join(texts)}]"))
        except (msgspec.DecodeError, ValueError, TypeError, AttributeError, OverflowError):
            return None
        if len(numbers) != len(values) or not 0 <= numbers.min() <= numbers.max() < NUMBER_MAX:
            return None
        if numbers.max() >= len(self._seen):
            self._seen = np.append(self._seen, np.zeros(int(numbers.max()) + 1, bool))
        ordered = np.sort(numbers)
        is_repeated = self._seen[numbers].any() or (ordered[1:] == ordered[:-1]).any()
        self._seen[numbers] = True
        return None if is_repeated else numbers
