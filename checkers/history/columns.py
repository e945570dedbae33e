"""New events as columns, and the matching of completions with their invokes."""

from __future__ import annotations

import struct
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

INVOKE = 0
"""The type of an invoke, as in `checkers.history.history.EventType`."""
NONE = -1


@dataclass(frozen=True, slots=True)
class EventColumns:
    """Events for `HistoryBuilder.extend`. `rows` is the number of rows of each event."""

    index: NDArray[np.int64]
    time: NDArray[np.int64]
    process: NDArray[np.int64]
    type: NDArray[np.int64]
    function: NDArray[np.int64]
    error: NDArray[np.int64]
    rows: NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class RowColumns:
    """Rows for `HistoryBuilder.extend`."""

    kind: NDArray[np.int64]
    key: NDArray[np.int64]
    offset: NDArray[np.int64]
    value: NDArray[np.int64]


def int_column(numbers: Sequence[int]) -> NDArray[np.int64]:
    """A column of integers. Raises OverflowError if a number needs more than 64 bits."""
    try:
        return np.frombuffer(bytearray(struct.pack(f"{len(numbers)}q", *numbers)), np.int64)  # faster than np.fromiter
    except struct.error as error:
        raise OverflowError from error


@dataclass(frozen=True, slots=True)
class CompletionPairs:
    """Which invoke each new completion belongs to, and which operations stay open."""

    partner: NDArray[np.int64]  # of each
    earlier: list[tuple[int, int]]
    """(invoke, completion) of the operations that were invoked before the new events."""
    processes: list[int]
    """The processes that have new events."""
    left_open: dict[int, int]
    """Process -> its open invoke after the new events."""

    def update_open_invokes(self, open_invokes: dict[int, int]) -> None:
        """Update the open operation of each process."""
        for process in self.processes:
            open_invokes.pop(process, None)
        open_invokes.update(self.left_open)


def pair_completions(
    columns: EventColumns, first: int, open_invokes: Mapping[int, int], functions: Sequence[int]
) -> CompletionPairs | None:
    """Match completions with invokes among new events, numbered from `first`. None if an event would be refused.

    `open_invokes` maps a process to its open invoke, and `functions` has the function of each earlier event.
    """
    order = np.argsort(columns.process, kind="stable")  # by process, and for each in the order of the recording
    process, number = columns.process[order], order + first
    invokes, function = columns.type[order] == INVOKE, columns.function[order]
    begins = np.append(True, process[1:] != process[:-1])
    process_codes = process[begins].tolist()
    before = [open_invokes.get(code, NONE) for code in process_codes]
    invoked = np.append(NONE, np.where(invokes[:-1], number[:-1], NONE))
    invoked[begins] = before
    invoked_function = np.append(np.int64(NONE), function[:-1])
    invoked_function[begins] = [NONE if invoke == NONE else functions[invoke] for invoke in before]
    completes = ~invokes & (invoked != NONE)
    if np.any(invokes & (invoked != NONE)) or np.any(completes & (invoked_function != function)):
        return None
    partner = np.full(len(order), NONE)
    partner[order] = np.where(completes, invoked, NONE)
    here, earlier = completes & (invoked >= first), completes & (invoked < first)
    partner[invoked[here] - first] = number[here]
    last = np.append(begins[1:], True)
    opened = dict(_pairs(process[last & invokes], number[last & invokes]))
    return CompletionPairs(partner, list(_pairs(invoked[earlier], number[earlier])), process_codes, opened)


def _pairs(left: NDArray[np.int64], right: NDArray[np.int64]) -> Iterable[tuple[int, int]]:
    return zip(left.tolist(), right.tolist(), strict=True)
