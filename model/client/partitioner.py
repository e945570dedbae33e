"""Chooses the partition of a record: by the murmur2 hash of its key, or, without a key, the current sticky partition.

A partitioner is an immutable value, and its methods return the next one. Randomness comes in as `draw`, a function that
returns a uniformly distributed integer from 0 to 2^31 - 1.

Source: org.apache.kafka.common.utils.Utils (murmur2, toPositive), KIP-480 with Apache Kafka's StickyPartitionCache,
KIP-794 with its BuiltInPartitioner; Appleby's MurmurHash2.
Left out: the queues of the accumulator, whose sizes are passed in as numbers, and its locks.
"""

from bisect import bisect_right
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate

__all__ = [
    "Draw", "StickyBatches", "StickyBytes", "load_table", "murmur2", "next_partition", "partition_of", "to_positive",
]  # fmt: skip

Draw = Callable[[], int]

SEED = 0x9747B28C
MULTIPLIER = 0x5BD1E995
MASK = 0xFFFFFFFF


def murmur2(key: bytes) -> int:
    """Kafka's 32-bit hash of a key, signed as in Java."""
    tail_start = len(key) & ~3  # the end of the whole words of 4 bytes
    mixed = (SEED ^ len(key)) & MASK
    for start in range(0, tail_start, 4):
        word = (int.from_bytes(key[start : start + 4], "little") * MULTIPLIER) & MASK
        word = ((word ^ (word >> 24)) * MULTIPLIER) & MASK
        mixed = ((mixed * MULTIPLIER) & MASK) ^ word
    if tail_start < len(key):
        mixed = ((mixed ^ int.from_bytes(key[tail_start:], "little")) * MULTIPLIER) & MASK
    mixed = ((mixed ^ (mixed >> 13)) * MULTIPLIER) & MASK
    mixed ^= mixed >> 15
    return mixed - (1 << 32) if mixed >> 31 else mixed


def to_positive(number: int) -> int:
    """Clear the sign bit of a signed 32-bit integer. This is not the absolute value, which -2^31 doesn't have."""
    return number & 0x7FFFFFFF


def partition_of(key: bytes, partitions: int) -> int:
    """The partition of a record with a key. `partitions` is the number of all partitions, available or not."""
    return to_positive(murmur2(key)) % partitions


# ------------------------------------------------------------------------------------------------ by batches (KIP-480)


@dataclass(frozen=True, slots=True)
class StickyBatches:
    """KIP-480: records without a key go to one partition until a new batch starts there, and then to another one."""

    partition: int | None = None
    """None before the first record."""

    def after_batch(self, full: int | None, available: Sequence[int], partitions: int, draw: Draw) -> StickyBatches:
        """The next partitioner after a batch of the partition `full` was completed. At the start, `full` is None.

        If another thread has already switched to another partition, nothing changes. `available` are the partitions
        that have a leader. If there are none, any of the `partitions` partitions may be chosen.
        """
        if self.partition is not None and self.partition != full:
            return self
        if not available:
            return StickyBatches(draw() % partitions)
        if len(available) == 1:
            return StickyBatches(available[0])
        chosen = self.partition
        while chosen is None or chosen == self.partition:
            chosen = available[draw() % len(available)]
        return StickyBatches(chosen)


# -------------------------------------------------------------------------------------------------- by bytes (KIP-794)


@dataclass(frozen=True, slots=True)
class LoadTable:
    """A table for a weighted random choice: the fewer batches are queued for a partition, the likelier it is chosen."""

    cumulative: tuple[int, ...]
    """Running sums of the weights. A weight is the length of the longest queue plus 1, minus that of the partition's
    own queue, so it is always positive."""
    partitions: tuple[int, ...]

    def choose(self, random_number: int) -> int:
        """The partition for a random number: the first whose running sum exceeds the number modulo the total."""
        return self.partitions[bisect_right(self.cumulative, random_number % self.cumulative[-1])]


def load_table(queued: Sequence[int], eligible: Sequence[int], partitions: int) -> LoadTable | None:
    """The table for the `eligible` ones of the `partitions` partitions that have a leader.

    `queued` has the number of queued batches of each eligible partition. The result is None if the table would make no
    difference: there is nothing to choose from, or all queues have the same length and no partition is excluded.
    """
    if not eligible or partitions < 2:
        return None
    if len(eligible) == partitions and min(queued) == max(queued):
        return None
    longest = max(queued)
    return LoadTable(tuple(accumulate(longest + 1 - size for size in queued)), tuple(eligible))


@dataclass(frozen=True, slots=True)
class StickyBytes:
    """KIP-794: records without a key go to one partition until it has received `batch_bytes`, and then to a random one.

    Between two switches, a partition receives at least `batch_bytes`, and less than twice as many plus one record. If a
    switch is always allowed, it receives less than `batch_bytes` plus one record.
    """

    batch_bytes: int
    partition: int
    produced_bytes: int = 0
    loads: LoadTable | None = None

    def after_append(self, size: int, available: Sequence[int], draw: Draw, *, may_switch: bool = True) -> StickyBytes:
        """The next partitioner after a record of `size` bytes was appended.

        `may_switch` is whether the batch is ready to be sent. If it is not, a switch would leave it behind, so the
        switch is postponed until the partition has received `2 * batch_bytes`.
        """
        produced = self.produced_bytes + size
        if should_switch_partition(produced, self.batch_bytes, may_switch=may_switch):
            return replace(self, partition=next_partition(self.loads, available, draw), produced_bytes=0)
        return replace(self, produced_bytes=produced)


def should_switch_partition(produced_bytes: int, batch_bytes: int, *, may_switch: bool) -> bool:
    """Whether a partition has received enough bytes."""
    if produced_bytes >= 2 * batch_bytes:
        return True
    return may_switch and produced_bytes >= batch_bytes


def next_partition(loads: LoadTable | None, available: Sequence[int], draw: Draw) -> int:
    """The next random partition, which may be the same as the last one."""
    if loads is not None:
        return loads.choose(draw())
    return available[draw() % len(available)]
