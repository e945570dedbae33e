"""The log of a replica: its batches in memory, and, if the broker has a disk, in the files of the reference log.

Each change is made in memory and then in the files. After anything but an append, the files are read again, so they
have the last word. If they fail, the current event ends with what is in memory, and then the broker stops.

The state of producers and the aborted transactions exist once: in the files if there are any, and else in memory.

Source: kafka.log.UnifiedLog and LeaderEpochFileCache of Apache Kafka; KIP-101, KIP-279.
Left out: retention.bytes. In memory there are no segments, so retention and compaction go batch by batch.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence

from msgspec import Struct

from logproof.model.cluster.producer_state import (
    NO_BUGS,
    MemoryProducers,
    ProducerStateManager,
    ProducerStateSwitches,
    StoredProducers,
)
from logproof.model.declarations.interface import interface
from logproof.model.log.compaction.cleaner import MAP_KEYS_MAX, LogCleaner
from logproof.model.log.compaction.offset_map import OffsetMap
from logproof.model.log.compaction.retention_rules import CleaningRound, Compaction
from logproof.model.log.compaction.transactions import CleanedTransactions
from logproof.model.log.disk.disk import Disk
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.producers.state import decode_end_of_transaction
from logproof.model.log.records.batch import BatchHeader
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.segment import StoredBatch
from logproof.model.protocol import NO_EPOCH

__all__ = ["Log"]


class Files(Struct, frozen=True):
    """A log on a disk, which is flushed whenever this many records were appended."""

    disk: Disk
    log: PartitionLog
    flush_interval_messages: int


class LogState(Struct, frozen=True):
    """What the checks may know of a replica's log at one moment. `Log` explains the fields of the same names.

    The checks read nothing else of a log but what `@interface` names below, so all the rest can change without them.
    The batches are too many to copy at each event, and so a check asks for them with one of the `queries`.
    """

    start_offset: int
    end_offset: int
    intact_offset: int
    flushed_offset: int
    cleaned_offset: int
    last_epoch: int
    batch_count: int
    failure: Exception | None


@interface(
    parts="producers files",
    queries="read all_batches last_batches count_before end_of_epoch all_epochs last_stable_offset committed_only",
    operations="append truncate start_at keep_producers reload_producers",
    for_tools="batches end_offset start_offset",
)
class Log:
    """The log of one replica."""

    def __init__(self, switches: ProducerStateSwitches = NO_BUGS) -> None:
        """Create an empty log in memory."""
        self.batches: list[EncodedBatch] = []
        self.ends: list[int] = []
        """The offset after each batch."""
        self.start_offset = 0
        self.end_offset = 0
        self.intact_offset = 0
        """From here on, neither retention nor compaction has removed a batch."""
        self.flushed_offset = 0
        """A crash loses nothing below this offset, unless the disk is lost."""
        self.cleaned_offset = 0
        """Up to here, this replica has compacted the log."""
        self.producers: ProducerStateManager = MemoryProducers(switches)
        self.epochs: list[int] = []
        """The leader epochs of the records, ascending."""
        self.epoch_starts: list[int] = []
        self.last_epoch = NO_EPOCH
        self.files: Files | None = None
        self.failure: Exception | None = None
        """Why the files have failed. Then the last change is only in memory, and the broker must stop."""
        self.on_failure: Callable[[], object] = lambda: None

    def state(self) -> LogState:
        """Return a frozen copy, which does not follow later changes of the log."""
        return LogState(
            start_offset=self.start_offset,
            end_offset=self.end_offset,
            intact_offset=self.intact_offset,
            flushed_offset=self.flushed_offset,
            cleaned_offset=self.cleaned_offset,
            last_epoch=self.last_epoch,
            batch_count=len(self.batches),
            failure=self.failure,
        )

    # -- reading

    def read(self, offset: int, count: int, end_offset: int | None = None) -> Sequence[EncodedBatch]:
        """Up to so many batches, from the one that contains an offset or follows it, which end by `end_offset`."""
        first = bisect_right(self.ends, offset)
        last = first + count if end_offset is None else min(first + count, bisect_right(self.ends, end_offset))
        return self.batches[first:last]

    def all_batches(self) -> tuple[EncodedBatch, ...]:
        return tuple(self.batches)

    def last_batches(self, count: int) -> Sequence[EncodedBatch]:
        return self.batches[-count:]

    def count_before(self, offset: int) -> int:
        """How many batches end by an offset."""
        return bisect_right(self.ends, offset)

    def serve(self, offset: int, count: int, end_offset: int | None = None) -> Sequence[EncodedBatch]:
        """Read batches for another node. The files must have the same bytes, where their index points."""
        batches = self.read(offset, count, end_offset)
        if batches and self.files is not None and self.failure is None:
            wanted = [batch.data for batch in batches]
            if self.files.log.read(offset, sum(map(len, wanted))) != wanted:
                raise ValueError(f"{self.files.log.directory}: the batches from {offset} on are not those appended")
        return batches

    def headers(self) -> Iterator[BatchHeader]:
        return (batch.header for batch in self.batches)

    def last_stable_offset(self, high_watermark: int) -> int:
        """Where read_committed consumers must wait. Retention may have removed the start of an open transaction."""
        return max(self.producers.last_stable_offset(high_watermark), min(self.start_offset, high_watermark))

    def first_younger(self, age_ms: int, end_offset: int, now: int) -> int:
        """The offset of the first batch that is younger than an age, but at most `end_offset`. Age 0 is no limit."""
        young = (header.base_offset for header in self.headers() if now - header.max_timestamp < age_ms)
        return min(next(young, end_offset), end_offset) if age_ms else end_offset

    def committed_only(self, batches: Sequence[EncodedBatch]) -> list[EncodedBatch]:
        """Some batches below the last stable offset, without markers and aborted ones."""
        start_offset = batches[0].header.base_offset if batches else 0
        end_offset = batches[-1].header.next_offset if batches else 0
        transactions = CleanedTransactions(self.producers.aborted_transactions(start_offset, end_offset))
        return [batch for batch in batches if not batch.header.is_control and not transactions.is_aborted(batch.header)]

    def end_of_epoch(self, epoch: int) -> tuple[int, int]:
        """The largest epoch of a record that is not above the given one, and the offset after its last record.

        If retention may have removed the epoch, it ends where the log starts.
        """
        next_index = bisect_right(self.epochs, epoch)
        end_offset = self.epoch_starts[next_index] if next_index < len(self.epochs) else self.end_offset
        if next_index:
            return self.epochs[next_index - 1], end_offset
        return (epoch if self.start_offset else NO_EPOCH), end_offset

    def has_removed(self, epoch: int) -> bool:
        """Whether the log starts after all records of an epoch and of earlier ones. Then `end_of_epoch` is a guess."""
        return self.start_offset > 0 and bisect_right(self.epochs, epoch) == 0

    # -- the end of the log

    def append(self, batch: EncodedBatch) -> None:
        """Append a batch that has its offset. There may be a gap before it, which compaction has left."""
        header = batch.header
        if header.leader_epoch != self.last_epoch:
            self.last_epoch = header.leader_epoch
            self.epochs.append(header.leader_epoch)
            self.epoch_starts.append(self.end_offset)
        if header.base_offset > self.end_offset:
            self.intact_offset = header.base_offset
        self.end_offset = header.base_offset + header.last_offset_delta + 1
        self.batches.append(batch)
        self.ends.append(self.end_offset)
        if self.files is not None:
            self.change_files(lambda files: self.write(files, batch))
        elif header.producer_id >= 0 and isinstance(self.producers, MemoryProducers):
            self.producers.append(header, decode_end_of_transaction(header, batch.data))

    def write(self, files: Files, batch: EncodedBatch) -> None:
        """Append a batch to the files. The replica has checked it, so they take it as a follower's would."""
        files.log.append_as_follower(batch.data, now=0)
        if self.end_offset - self.flushed_offset >= files.flush_interval_messages:
            files.log.flush()
            self.flushed_offset = self.end_offset

    def truncate(self, end_offset: int) -> None:
        """Remove all batches that end after an offset."""
        if end_offset >= self.end_offset:
            return
        keeps_state = self.producers.switches.state_kept_on_truncation

        def truncate(files: Files) -> None:
            before = files.log.producers
            files.log.truncate_to(end_offset, now=0)
            if keeps_state:
                files.log.producers = before

        if end_offset <= self.start_offset:
            self.clear(end_offset)
        else:
            self.keep(self.batches[: bisect_right(self.ends, end_offset)])
            self.set_epochs((epoch, start) for epoch, start in self.all_epochs() if start < self.end_offset)
            self.flushed_offset = min(self.flushed_offset, self.end_offset)
            self.cleaned_offset = min(self.cleaned_offset, self.end_offset)
        self.rewrite_files(truncate)
        if not keeps_state:
            self.reload_producers()

    def start_at(self, offset: int) -> None:
        """Remove all batches, forget their producers, and continue at an offset."""
        self.clear(offset)
        self.producers = MemoryProducers(self.producers.switches)
        self.rewrite_files(lambda files: files.log.truncate_fully_and_start_at(offset, now=0))

    def clear(self, offset: int) -> None:
        """Let the log in memory be empty, and end at an offset."""
        self.start_offset = offset
        self.flushed_offset = offset
        self.cleaned_offset = 0
        self.keep([])
        self.set_epochs(())

    # -- the producers of a log in memory. Files do the same by themselves

    def reload_producers(self, *, takes_snapshot: bool = False) -> None:
        """Restore the state from the latest snapshot and the log. A clean shutdown has taken one at the end."""
        if isinstance(self.producers, MemoryProducers):
            if takes_snapshot:
                self.producers.take_snapshot(self.end_offset)
            self.producers.reload(self.end_offset, self.headers())
            self.producers.restore_markers(self.headers())

    def keep_producers(self, offset: int) -> None:
        """Store the state at a committed offset, before batches below it are removed."""
        if isinstance(self.producers, MemoryProducers):
            self.producers.take_earlier_snapshot(offset, self.headers())

    # -- retention and compaction. They only touch what is below the high watermark

    def lower_high_watermark(self, offset: int) -> None:
        """The files remember the high watermark of the last removal, and that of a follower may have fallen since."""
        self.change_files(lambda files: files.log.lower_high_watermark(offset))

    def delete_before(self, offset: int) -> None:
        """Let the log start at an offset."""

        def delete(files: Files) -> None:
            files.log.advance_high_watermark(offset)
            files.log.delete_records_before(offset)

        if offset > self.start_offset:
            self.forget_before(offset)
            self.rewrite_files(delete)

    def forget_before(self, offset: int) -> None:
        """Let the log in memory start at an offset. The epoch of this offset now starts there."""
        self.keep_producers(offset)  # a crash may take the log back to its start, and later snapshots with it
        self.start_offset = offset
        self.flushed_offset = max(self.flushed_offset, offset)
        self.keep(self.batches[bisect_right(self.ends, offset) :])
        first = max(bisect_right(self.epoch_starts, offset) - 1, 0)
        self.set_epochs((epoch, max(start, offset)) for epoch, start in self.all_epochs()[first:])

    def apply_retention(self, retention_ms: int, high_watermark: int, now: int) -> None:
        """Remove the first batches while they are too old."""

        def apply(files: Files) -> None:
            files.log.advance_high_watermark(high_watermark)
            files.log.apply_retention(now)

        offset = self.start_offset
        for batch, end in zip(self.batches, self.ends, strict=True):
            if end > high_watermark or now - batch.header.max_timestamp <= retention_ms:
                break
            offset = end
        if offset > self.start_offset and self.files is None:
            self.forget_before(offset)
        elif offset > self.start_offset:
            self.rewrite_files(apply)

    def compact(self, high_watermark: int, now: int, delete_retention_ms: int, cleaned_elsewhere: int) -> None:
        """Remove aborted records, and those that later ones with the same keys replace, up to the last stable offset.

        Tombstones and markers go once their time is up, if all other replicas have cleaned beyond them.
        """

        def clean(files: Files) -> None:
            files.log.advance_high_watermark(high_watermark)
            files.log.roll(now)
            if self.cleaned_offset <= files.log.high_watermark:  # the cleaner also goes over all that is clean
                LogCleaner(files.disk, files.log).clean(now, cleaned_elsewhere)

        producers = self.producers
        end = self.last_stable_offset(high_watermark)
        if not isinstance(producers, MemoryProducers):
            self.rewrite_files(clean)
            return
        first_dirty = bisect_right(self.ends, self.cleaned_offset)
        cleanable_count = bisect_right(self.ends, end)
        # The cleaner takes batches from files. Those in memory have neither a position nor a path.
        stored = [StoredBatch(0, batch.header, memoryview(batch.data), "") for batch in self.batches[:cleanable_count]]

        # Find the last offset of each key in the dirty part, and then clean all that is cleanable.
        offsets = OffsetMap(max(self.cleaned_offset, self.start_offset), MAP_KEYS_MAX)
        offsets.fill(stored[first_dirty:], end, CleanedTransactions(producers.index))
        removable_before = min(self.cleaned_offset, cleaned_elsewhere)
        cleaning = CleaningRound(offsets, producers.states.entries, now, delete_retention_ms, removable_before)
        cleaned = list(Compaction(cleaning, CleanedTransactions(producers.index)).compact(stored))

        # Put what is left in the place of the cleanable part, in the index of aborted transactions and in the log.
        aborted_later = (entry for entry in producers.index if entry.last_offset >= end)
        producers.index = [*(batch.aborted for batch in cleaned if batch.aborted is not None), *aborted_later]
        self.keep([*(EncodedBatch(batch.header, batch.data) for batch in cleaned), *self.batches[cleanable_count:]])
        self.cleaned_offset = offsets.end
        self.flushed_offset = max(self.flushed_offset, offsets.end)

    # -- memory and files

    def keep(self, batches: list[EncodedBatch]) -> None:
        """Have these batches in memory, and no others."""
        self.batches = batches
        self.ends = [batch.header.next_offset for batch in batches]
        boundaries = (self.start_offset, *self.ends)
        gap_ends = (
            batch.header.base_offset
            for batch, end in zip(batches, boundaries, strict=False)
            if batch.header.base_offset > end
        )
        self.intact_offset = max(gap_ends, default=self.start_offset)
        self.end_offset = boundaries[-1]

    def all_epochs(self) -> list[tuple[int, int]]:
        """Each leader epoch with its start offset."""
        return list(zip(self.epochs, self.epoch_starts, strict=True))

    def set_epochs(self, epochs: Iterable[tuple[int, int]]) -> None:
        """Replace the leader epochs and their start offsets."""
        given = list(epochs)
        self.epochs = [epoch for epoch, _ in given]
        self.epoch_starts = [start for _, start in given]
        self.last_epoch = self.epochs[-1] if given else NO_EPOCH

    def load(self, files: Files) -> None:
        """Replace the log in memory by the contents of some files, and write to them from now on."""
        log = files.log
        self.files = files
        self.failure = None
        stored_batches = (stored for segment in log.segments for stored in segment.batches())
        self.start_offset = log.log_start_offset
        self.keep(
            [
                EncodedBatch(stored.header, bytes(stored.data))
                for stored in stored_batches
                if stored.header.next_offset > self.start_offset
            ]
        )
        self.set_epochs((entry.epoch, entry.start_offset) for entry in log.epochs.entries)
        if log.log_end_offset > self.end_offset:  # a truncation has left a gap of compaction at the end
            self.intact_offset = log.log_end_offset
        self.end_offset = log.log_end_offset
        self.flushed_offset = min(self.flushed_offset, self.end_offset)
        self.cleaned_offset = LogCleaner(files.disk, log).first_dirty_offset if log.config.compacts else 0
        self.producers = StoredProducers(self.producers.switches, log)
        self.producers.restore_markers(self.headers())

    def change_files(self, change: Callable[[Files], object]) -> None:
        """Change the files, unless there are none or they have failed."""
        if self.files is not None and self.failure is None:
            try:
                change(self.files)
            except (OSError, ValueError) as error:
                self.fail(error)

    def fail(self, error: Exception) -> None:
        """Write no more to the files, and notify the broker."""
        self.failure = error
        self.on_failure()

    def rewrite_files(self, change: Callable[[Files], object]) -> None:
        """Change the files, and read them again."""
        self.change_files(change)
        self.change_files(self.load)
