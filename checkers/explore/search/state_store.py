"""The store of the states that a search has found. It is exact, or compact: then it keeps only hashes.

The states are divided into partitions by their hash. One task at a time fills a partition, in a fixed order, so the
store does not depend on the number of workers.

Source: Stern and Dill, Improved probabilistic verification by hash compaction (1995), for the compact mode.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from math import expm1
from typing import Any

import numpy as np

from logproof.checkers.explore.compiler.successors import PARTITIONS
from logproof.checkers.explore.search import hash_table
from logproof.checkers.explore.search.memory import reserve_array
from logproof.checkers.machine_code.entry import Call
from logproof.checkers.machine_code.kernel import prepare

Array = np.ndarray[Any, np.dtype[Any]]
Batches = tuple[Array, Array, int, int]
"""See `hash_table.insert_batches`."""
FIRST_LENGTH = 1 << 15
MAX_LOAD = 0.7
"""A hash table grows before a larger share of its slots is used."""
GROWTH = 1.5
NO_PARENT = 0xFFFFFFFF
"""The parent of an initial state."""


class OutOfMemory(Exception):
    """The store would exceed its memory limit."""


def state_id(partition: int, position: int) -> int:
    """The number of a state in an exact store, by which its parent is stored."""
    return position * PARTITIONS + partition


def grown_length(length: int, states: int) -> int:
    """The length to which a hash table must grow before it holds this number of states."""
    while states > MAX_LOAD * length:
        length = int(length * GROWTH)
    return length


@dataclass
class Partition:
    """The states whose hash begins with certain bits, in the order in which they were found.

    `known` is their number. `parents` has the number of the state from which each was found. Invariant: begin <= end <=
    known.
    """

    states: Array
    parents: Array
    table: Array
    known: int = 0
    begin: int = 0
    """The current level has the states from `begin` to `end` - 1."""
    end: int = 0

    def rows(self) -> Array:
        """The array that has the states of the current level, from `begin` to `end` - 1."""
        return self.states

    def has_room(self, count: int) -> bool:
        """Whether the reserved address space has room for `count` more states."""
        return self.known + count <= len(self.states)

    def insert(self, batches: Batches) -> None:
        """Insert the rows that are new."""
        self.known = self.prepare_insert(batches)()

    def prepare_insert(self, batches: Batches) -> Call:
        """The call that inserts rows, and returns how many states there are then. Its last word is `known`."""
        return prepare(hash_table.insert_batches, batches, self.table, self.states, self.parents, self.known)

    def length_for(self, count: int) -> int:
        """The length of the hash table after `count` more states."""
        return grown_length(len(self.table), self.known + count)

    def grow(self, length: int) -> None:
        """Enlarge the hash table."""
        old, self.table = self.table, reserve_array((length,), np.uint64, 0)
        hash_table.move_slots(self.table, old)

    def index(self) -> None:
        """Make the hash table anew, after states were written or dropped."""
        self.table = reserve_array((grown_length(FIRST_LENGTH, self.known),), np.uint64, 0)
        hash_table.rebuild(self.table, self.states, self.known, self.states.shape[1] == 1)

    def next_level(self) -> int:
        """Continue with the level that was found last. Returns how many states it has."""
        self.begin, self.end = self.end, self.known
        return self.end - self.begin


@dataclass
class CompactPartition:
    """A hash table of state hashes, and the states of the current level and the next one."""

    frontier: Array
    next_frontier: Array
    parents: Array
    table: Array
    known: int = 0
    begin: int = 0
    end: int = 0
    filled: int = 0
    """How many states of the next level have been found."""

    def rows(self) -> Array:
        """The array that has the states of the current level, from `begin` to `end` - 1."""
        return self.frontier

    def has_room(self, count: int) -> bool:
        """Whether the reserved address space has room for `count` more states."""
        return self.filled + count <= len(self.next_frontier)

    def insert(self, batches: Batches) -> None:
        """Insert the rows that are new."""
        out, filled, tasks, number = batches
        for task in range(tasks):
            rows, before = out[task, number, : filled[task, number]], self.filled
            self.filled = hash_table.insert_hashes(rows, self.table, self.next_frontier, self.parents, before)
            self.known += self.filled - before

    def length_for(self, count: int) -> int:
        """The length of the hash table after `count` more states."""
        return grown_length(len(self.table), self.known + count)

    def grow(self, length: int) -> None:
        """Enlarge the hash table."""
        old, self.table = self.table, np.zeros((length, self.table.shape[1]), np.uint64)
        hash_table.rebuild_hashes(self.table, old)

    def next_level(self) -> int:
        """Continue with the level that was found last. Returns how many states it has."""
        self.frontier, self.next_frontier = self.next_frontier, self.frontier
        self.begin, self.end, self.filled = 0, self.filled, 0
        return self.end


@dataclass
class Store:
    """All partitions.

    `words` is the length of a packed state. `hash_words` is 0 for an exact store, and 1 or 2 for hashes of 64 or 128
    bits.
    """

    words: int
    limit_bytes: int
    hash_words: int = 0
    partitions: list[Any] = field(default_factory=list)

    def __post_init__(self) -> None:
        """Reserve address space for as many states as the memory limit allows."""
        rows = max(self.limit_bytes // (PARTITIONS * (8 * self.words + 4)), FIRST_LENGTH)
        for _ in range(PARTITIONS):
            parents = reserve_array((rows,), np.uint32)
            states = reserve_array((rows, self.words), np.uint64)
            if self.hash_words:
                table = np.zeros((FIRST_LENGTH, self.hash_words), np.uint64)
                self.partitions.append(
                    CompactPartition(states, reserve_array((rows, self.words), np.uint64), parents, table)
                )
            else:
                self.partitions.append(Partition(states, parents, np.zeros(FIRST_LENGTH, np.uint64)))

    @property
    def count(self) -> int:
        """The number of distinct states."""
        return sum(int(p.known) for p in self.partitions)

    @property
    def bytes(self) -> int:
        """The memory that the states, their parents and the hash tables take."""
        row = 8 * self.words + 4
        held = sum(p.known if not self.hash_words else 2 * (p.end + p.filled) for p in self.partitions)
        return int(held * row + sum(p.table.nbytes for p in self.partitions))

    def make_room(self, incoming: list[int]) -> list[tuple[Any, int]]:
        """The partitions that must grow before `incoming` rows are inserted, with their new lengths.

        Raises OutOfMemory.
        """
        plan = [(p, p.length_for(n)) for p, n in zip(self.partitions, incoming, strict=True)]
        growing = [(p, length) for p, length in plan if length > p.table.shape[0]]
        extra = sum(length * p.table.itemsize * max(self.hash_words, 1) for p, length in growing)
        arriving = sum(incoming) * (8 * self.words + 4)
        if self.bytes + extra + arriving > self.limit_bytes or self.count + sum(incoming) >= NO_PARENT:
            raise OutOfMemory
        if not all(p.has_room(n) for p, n in zip(self.partitions, incoming, strict=True)):
            raise OutOfMemory
        return growing

    def release_tables(self) -> None:
        """Free the hash tables. Nothing can be inserted from now on."""
        for partition in self.partitions:
            partition.table = np.zeros(0, np.uint64)

    def release(self) -> None:
        """Forget all states, and free their memory."""
        self.partitions = []

    def room_in(self, partition: Partition) -> int:
        """How many more states a partition can take without growing, and within its share of the memory."""
        share = (self.limit_bytes - self.bytes) // (PARTITIONS * (8 * self.words + 4))
        return min(min(int(MAX_LOAD * len(partition.table)), len(partition.states)) - partition.known, share)

    def check_room(self, sizes: list[tuple[int, int]]) -> None:
        """Raise OutOfMemory unless each partition can hold so many states, and so many of them in one level."""
        rows = [level if self.hash_words else known for known, level in sizes]
        slots = sum(grown_length(FIRST_LENGTH, known) for known, _ in sizes)
        needed = sum(rows) * (8 * self.words + 4) + slots * 8 * max(self.hash_words, 1)
        if needed > self.limit_bytes or any(n > len(p.rows()) for p, n in zip(self.partitions, rows, strict=True)):
            raise OutOfMemory

    def next_level(self) -> int:
        """Continue with the next level in all partitions. Returns how many states it has."""
        return sum(int(p.next_level()) for p in self.partitions)

    def state(self, number: int) -> tuple[int, ...]:
        """A packed state of an exact store, by its number."""
        partition, position = number % PARTITIONS, number // PARTITIONS
        return tuple(int(word) for word in self.partitions[partition].states[position])

    def parent(self, number: int) -> int:
        """The number of the state from which a state was first found; NO_PARENT for an initial state."""
        return int(self.partitions[number % PARTITIONS].parents[number // PARTITIONS])

    def miss_probability(self) -> float:
        """The probability that a state was missed because of a hash collision. It is 0 for an exact store."""
        if not self.hash_words:
            return 0.0
        pairs = self.count * (self.count - 1) / 2
        return -expm1(-pairs / 2.0 ** (64 * self.hash_words - 1))
