"""The first offset of each leader epoch, which shows which leader wrote which records.

Two replicas use this to find where their logs diverge: a follower asks the leader for the end offset of the follower's
last epoch in the leader's log, and truncates its own log there.

Both epochs and start offsets strictly increase from entry to entry, and a new entry removes those that contradict it.
The file is written before the first record of an epoch, so that it has the epochs of all records in the log. Entries
beyond the end of the log, which may remain after a crash, are removed when the log is opened.

A follower may copy a log whose compaction has removed the first batches of an epoch. It records that the epoch starts
at the end of its own log, not at the first remaining batch. Otherwise, after it has become the leader, another replica
could keep uncommitted records that an earlier leader had written in between. Apache Kafka records the offset of the
batch.

Source: KIP-101, KIP-279; Apache Kafka's LeaderEpochFileCache, LeaderEpochCheckpointFile.
Left out: epochs of records in remote storage.
"""

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass

from logproof.model.declarations.interface import interface
from logproof.model.log.disk.checkpoints import HEADER_LINES, CorruptCheckpoint, read_lines, write_lines
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import join_path

__all__ = ["LEADER_EPOCH_CHECKPOINT", "LeaderEpochs"]

LEADER_EPOCH_CHECKPOINT = "leader-epoch-checkpoint"


@dataclass(frozen=True, slots=True)
class EpochStart:
    """A leader epoch and its first offset."""

    epoch: int
    start_offset: int


@dataclass(frozen=True, slots=True)
class EpochEnd:
    """The largest epoch in the log up to the requested one, and the offset at which the next epoch starts."""

    epoch: int
    end_offset: int


@interface(parts="path", queries="entries latest epoch_of last_before", operations="assign")
class LeaderEpochs:
    """The epochs of one log, and the file that stores them."""

    def __init__(self, disk: Disk, directory: str) -> None:
        """Read the file, if it exists. Raises CorruptCheckpoint."""
        self._disk = disk
        self.path = join_path(directory, LEADER_EPOCH_CHECKPOINT)
        self._entries = list[EpochStart]()
        for number, words in enumerate(read_lines(disk, self.path, numbers=2), start=HEADER_LINES + 1):
            *other_words, epoch, start_offset = words
            entry = EpochStart(int(epoch), int(start_offset))
            last = self._entries[-1] if self._entries else EpochStart(-1, 0)
            if other_words or entry.epoch <= last.epoch or entry.start_offset < last.start_offset:
                raise CorruptCheckpoint(
                    f"{self.path}: line {number} is {' '.join(words)!r}; it should be an epoch and its start offset, "
                    f"a larger epoch than in the line before and no smaller offset"
                )
            # Before version 2.1, Apache Kafka also stored epochs without records. They start where the next one does.
            del self._entries[self._first_conflict(entry) :]
            self._entries.append(entry)

    @property
    def entries(self) -> tuple[EpochStart, ...]:
        """All epochs, in ascending order."""
        return tuple(self._entries)

    @property
    def latest(self) -> int | None:
        """The largest epoch, or None."""
        return self._entries[-1].epoch if self._entries else None

    def assign(self, epoch: int, start_offset: int) -> None:
        """Record durably that an epoch starts at an offset.

        Entries with the same or later offsets or epochs are removed. Nothing changes if this is already the latest
        epoch and it starts at or before this offset.
        """
        assert epoch >= 0, epoch
        assert start_offset >= 0, start_offset
        if self._entries and self._entries[-1].epoch == epoch and self._entries[-1].start_offset <= start_offset:
            return
        entry = EpochStart(epoch, start_offset)
        del self._entries[self._first_conflict(entry) :]
        self._entries.append(entry)
        self._write()

    def _first_conflict(self, new: EpochStart) -> int:
        """The index from which on the entries contradict a new one: their epoch or their start offset is not lower."""
        index = len(self._entries)
        while index and (
            self._entries[index - 1].epoch >= new.epoch or self._entries[index - 1].start_offset >= new.start_offset
        ):
            index -= 1
        return index

    def end_offset_for(self, epoch: int, log_end_offset: int) -> EpochEnd | None:
        """The end of the log for a replica whose last epoch is `epoch`.

        None if `epoch` is -1 or later than all known epochs. The latest epoch ends at the end of the log. If the log
        doesn't have the requested epoch, the response is the largest epoch below it, which ends where the next one
        starts, and the replica must ask again with that epoch. If there is no epoch below it, it ends where the first
        one starts.
        """
        if epoch < 0 or not self._entries or epoch > self._entries[-1].epoch:
            return None
        if epoch == self._entries[-1].epoch:
            return EpochEnd(epoch, log_end_offset)
        higher = bisect_right(self._entries, epoch, key=lambda entry: entry.epoch)
        floor = self._entries[higher - 1].epoch if higher else epoch
        return EpochEnd(floor, self._entries[higher].start_offset)

    def epoch_of(self, offset: int) -> int | None:
        """The epoch in which an offset was written, or None for an offset below the first entry."""
        if self._entries and offset >= self._entries[-1].start_offset:
            return self._entries[-1].epoch  # This is the most frequent case.
        index = bisect_right(self._entries, offset, key=lambda entry: entry.start_offset)
        return self._entries[index - 1].epoch if index else None

    def last_before(self, end_offset: int) -> int:
        """The epoch of the last offset before `end_offset`, or -1."""
        epoch = self.epoch_of(end_offset - 1)
        return -1 if epoch is None else epoch

    def truncate_from_end(self, end_offset: int) -> None:
        """Remove the epochs that start at or after `end_offset`."""
        kept = [entry for entry in self._entries if entry.start_offset < end_offset]
        self._replace(kept)

    def truncate_from_start(self, start_offset: int) -> None:
        """Remove the epochs that end at or before `start_offset`. The epoch of this offset now starts there."""
        below = [entry for entry in self._entries if entry.start_offset <= start_offset]
        if below:
            first = EpochStart(below[-1].epoch, start_offset)
            self._replace([first, *self._entries[len(below) :]])

    def clear(self) -> None:
        """Remove all epochs."""
        self._replace([])

    def restore(self, entries: Iterable[EpochStart]) -> None:
        """Replace all epochs. Both their numbers and their start offsets must strictly increase."""
        self._replace(list(entries))

    def _replace(self, entries: list[EpochStart]) -> None:
        if entries != self._entries:
            self._entries = entries
            self._write()

    def _write(self) -> None:
        write_lines(self._disk, self.path, [f"{entry.epoch} {entry.start_offset}" for entry in self._entries])
