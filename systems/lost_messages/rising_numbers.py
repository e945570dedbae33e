"""Infers the order of sends by the numbers of kafka-verifiable-producer: it sends 0, 1, 2 or PREFIX.0, PREFIX.1.

Source: VerifiableProducer.getValue of Apache Kafka.
Left out: runs with other payloads, or with a number that comes twice, as when two producers write into one file.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from logproof.checkers.history.accounting.ledger import Records
from logproof.checkers.history.events.builder import int_column
from logproof.checkers.results.scope import NotExamined
from logproof.systems.lost_messages.tool_file import ToolFile

DECODER = msgspec.json.Decoder(list[int])


class RisingNumbers:
    """The acknowledgements of one run of a producer, which is a client of its own."""

    def __init__(self, file: ToolFile, *, has_start: bool) -> None:
        self._file = file
        self.has_start = has_start
        self.count = 0
        self._clients: list[int] = []
        self._numbers: list[NDArray[np.int32]] | None = []
        """None once a payload is no number."""

    def add(self, rows: Records, begin: int, values: Sequence[Any]) -> None:
        """Take the values of the rows from `begin` on, and set their client and their `turn`, the order of sending."""
        self.count += len(values)
        if not values or self._numbers is None:
            return
        numbers = _numbers_of(values)
        end = begin + len(values)
        if numbers is None:
            self._numbers = None
            return
        self._numbers.append(numbers)
        self._clients = self._clients or [self._file.client()]
        rows.turn[begin:end] = numbers
        rows.client[begin:end] = self._clients[-1]
        if not self.has_start and numbers.min() == 0:  # the 0 may begin another run
            self._clients.append(self._file.client())
            rows.client[begin + int(np.argmin(numbers)) : end] = self._clients[-1]

    def end(self) -> None:
        """Record in the ledger whether the turns are the order of the sends."""
        builder = self._file.builder
        numbers = np.sort(np.concatenate(self._numbers or [np.zeros(0, np.int32)]))
        if self._numbers is None or np.any(numbers[1:] == numbers[:-1]):
            reason = "its payloads are not rising numbers"
            rule = "nothing says in which order they were sent"
            builder.omissions.append(NotExamined(f"the order of the sends of {self._file.name}", reason, rule))
        else:
            for client in self._clients:
                builder.clients[client] = replace(builder.clients[client], shows_order=True)


def _numbers_of(values: Sequence[Any]) -> NDArray[np.int32] | None:
    """The numbers, unless a value has none."""
    try:
        has_prefix = "." in values[0]
        texts = [value.partition(".")[2] for value in values] if has_prefix else values
        numbers = int_column(DECODER.decode(f"[{','.join(texts)}]"))
    except msgspec.DecodeError, ValueError, TypeError, AttributeError, OverflowError:
        return None
    is_valid = len(numbers) == len(values) and 0 <= numbers.min() <= numbers.max() <= np.iinfo(np.int32).max
    return numbers.astype(np.int32) if is_valid else None
