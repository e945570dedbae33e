"""The work of a search that runs in parallel: one piece of a level at a time, expanded into buffers of its own.

Source: the tasks of TLC's workers, but of a fixed size and order, so that results don't depend on who does what.
"""

from __future__ import annotations

from copy import deepcopy
from typing import Any

import numpy as np

from logproof.checkers.explore.compiler import successors
from logproof.checkers.explore.compiler.compile import Program
from logproof.checkers.explore.compiler.successors import PARTITIONS
from logproof.checkers.explore.search import hash_table
from logproof.checkers.explore.search.state_store import NO_PARENT, Array
from logproof.checkers.machine_code.entry import Call, Entry
from logproof.specs.language.encoding import Words

CHUNK_SIZE = 2048
"""The states of a piece."""
BUFFER_BYTES_MAX = 1 << 17
"""Wide states get buffers of fewer rows than a piece has states, so that these stay in the processor's caches."""
PADDING = 16
"""Words between the counters of two tasks. If they shared a cache line, threads would take it from each other."""
FAULTS = (AssertionError, IndexError, OverflowError, ZeroDivisionError)
"""What compiled spec code raises where the plain code would have a finding."""
FAULT = -1
"""The reason of a task that was stopped by one of them."""
ROWS, LENGTH, LOW, HIGH, PARTITION = 0, 1, 3, 4, 6
"""The words of a call of `expand` that change from piece to piece."""
Chunk = tuple[int, int, int]
"""A partition, and the first and one past the last of the states to expand."""


class Buffers:
    """The memory of several tasks, in arrays whose first index is the task."""

    def __init__(self, program: Program, count: int) -> None:
        width = program.words + 2
        rows = min(CHUNK_SIZE, BUFFER_BYTES_MAX // (8 * width)) + program.successors_max
        self.out = np.zeros((count, PARTITIONS, rows, width), np.uint64)
        self.filled = np.zeros((count, PARTITIONS + PADDING), np.int64)
        self.reports = np.zeros((count, successors.COUNTS + program.actions + 1 + PADDING), np.int64)
        self.tasks = [Task(program, *own) for own in zip(self.out, self.filled, self.reports, strict=True)]


class Task:
    """The buffers of one piece at a time."""

    def __init__(self, program: Program, out: Array, filled: Array, report: Array) -> None:
        self.program, self.workspace = program, deepcopy(program.workspace)
        self.out, self.filled, self.report = out, filled[:PARTITIONS], report[:-PADDING]
        self.stopped = 0
        self.chunk: Chunk = (0, 0, 0)
        self.expand: Entry = program.module.expand
        self._prepared: tuple[Entry, Array, Call] | None = None

    def arguments(self, rows: Array, control: Array, piece: Chunk) -> tuple[Any, ...]:
        """See `Generator.expand`."""
        partition, low, high = piece
        buffers = (self.out.reshape(-1), self.filled, *self.workspace)
        return rows, low, high, PARTITIONS, partition, *buffers, control, self.report

    def prepare(self, rows: Array, control: Array, piece: Chunk) -> Call:
        """The call that expands a piece."""
        return self.expand.prepare(*self.arguments(rows, control, piece))

    def run(self, rows: Array, control: Array, piece: Chunk) -> None:
        """Expand a piece of some rows; the buffers then hold what came of it."""
        if self._prepared is None or self._prepared[0] is not self.expand or self._prepared[1] is not control:
            self._prepared = self.expand, control, self.prepare(rows, control, piece)
        call, self.chunk = self._prepared[2], piece
        call.words[ROWS], call.words[LENGTH] = rows.ctypes.data, len(rows)
        call.words[PARTITION], call.words[LOW], call.words[HIGH] = piece
        self.filled.fill(0)
        self.report.fill(0)
        try:
            self.stopped = call()
        except FAULTS:
            self.report[successors.REASON] = FAULT
            self.stopped = int(self.report[successors.POSITION])

    @property
    def rows_max(self) -> int:
        """How many rows each buffer holds."""
        return int(self.out.shape[1])

    def canonicalise(self, rows: Array) -> None:
        """Fill the buffers with at most `rows_max` given states, in canonical form."""
        self.filled.fill(0)
        states, scratch = self.workspace[0], self.workspace[-1]
        self.program.module.canonicalise(rows, len(rows), NO_PARENT, self.out.reshape(-1), self.filled, states, scratch)

    def canonical_form(self, words: Words) -> Words:
        """The canonical form of one packed state."""
        self.canonicalise(np.array([words], np.uint64))
        partition = int(np.flatnonzero(self.filled)[0])
        return tuple(int(w) for w in self.out[partition, 0, : len(words)])

    def parent_of(self, words: Words) -> int | None:
        """The position of the first state of the piece that has a step to a given state, if there is one."""
        wanted = np.array(words, np.uint64)
        for rows, count in zip(self.out, self.filled, strict=True):
            at = hash_table.find_row(rows, int(count), wanted)
            if at >= 0:
                return int(rows[at, -1]) // PARTITIONS
        return None
