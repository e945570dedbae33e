"""The cleaner of a log: it finds out what is dirty and may be cleaned, and replaces segments by cleaned ones.

    0 .. log start offset .. first dirty .. first uncleanable .. log end
         |------ clean ------|--- cleanable ---|

The first uncleanable offset is the start of the first segment that must not be cleaned. This is the one with the last
stable offset (so records above the high watermark or in open transactions never supersede others), one with a record
younger than the compaction lag, or the last segment, which is still written to.

Segments are cleaned in groups that fit into one segment. The groups are replaced one after the other, from the first
one on. So after a crash, the log is cleaned up to some group, which is a valid state, and the next cleaning starts
again. A rewritten batch may be larger than before, because its delete horizon is far from its timestamps, or because
another library had compressed it better. So a group ends before the segment that would make it larger than
`segment_bytes`.

Source: Apache Kafka's LogCleanerManager.cleanableOffsets, Cleaner.doClean, groupSegmentsBySize.
Left out: several logs and threads; throttling; max.compaction.lag.ms; marking a log as uncleanable after an error.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from logproof.model.declarations.interface import interface
from logproof.model.log.compaction.offset_map import OffsetMap
from logproof.model.log.compaction.retention_rules import CleaningRound, Compaction
from logproof.model.log.compaction.transactions import CleanedTransactions
from logproof.model.log.config import RELATIVE_OFFSET_MAX, LogConfig
from logproof.model.log.disk.checkpoints import CLEANER, OffsetCheckpoint
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import CLEANED, join_path, log_files, parent, parse_topic_partition
from logproof.model.log.local_log import floor
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.segment import FILE_BYTES_MAX, Segment, StoredBatch

__all__ = ["LogCleaner"]

MAP_KEYS_MAX = 5_000_000
"""Roughly the capacity of Apache Kafka's buffer of 128 MiB, at 24 bytes per key."""


class SegmentTooLarge(ValueError):
    """The cleaned segment would be larger than a file may be. The log is unchanged and usable."""


@dataclass(frozen=True, slots=True)
class Cleanable:
    """The range of offsets that a cleaning would process, and the sizes of its clean and dirty parts in bytes."""

    first_dirty: int
    end: int
    clean_bytes: int
    dirty_bytes: int

    @property
    def dirty_ratio(self) -> float:
        """The dirty fraction of what a cleaning would read, or 0 if there is nothing to read."""
        total = self.clean_bytes + self.dirty_bytes
        return self.dirty_bytes / total if total else 0.0


@dataclass(frozen=True, slots=True)
class CleaningResult:
    """The end offset of a cleaning, the numbers of segments before and after it, and their sizes in bytes."""

    end: int
    segments_before: int
    segments_after: int
    bytes_before: int
    bytes_after: int


@interface(queries="first_dirty_offset cleanable is_due", operations="clean")
class LogCleaner:
    """Compacts one log. `now` is always the time in ms."""

    def __init__(self, disk: Disk, log: PartitionLog, *, map_keys_max: int = MAP_KEYS_MAX) -> None:
        """`log` must have been opened on `disk`."""
        self._disk = disk
        self._log = log
        self._map_keys_max = map_keys_max
        self._partition = parse_topic_partition(log.directory)
        self._checkpoint = OffsetCheckpoint(disk, parent(log.directory), CLEANER)

    @property
    def first_dirty_offset(self) -> int:
        """The first dirty offset.

        If the checkpoint is outside the log, it belongs to an earlier one, and everything is dirty.
        """
        start = self._log.segments[0].base_offset
        checkpointed = self._checkpoint.get(self._partition)
        if checkpointed is None or not start <= checkpointed <= self._log.log_end_offset:
            return start
        return checkpointed

    def cleanable(self, now: int) -> Cleanable:
        """The range that a cleaning would process now."""
        first_dirty = self.first_dirty_offset
        end = self.first_uncleanable(now)
        clean = 0
        dirty = 0
        for segment, following in pairwise(self._log.segments):
            if following.base_offset <= first_dirty:
                clean += segment.size_bytes
            elif segment.base_offset < first_dirty:
                dirty_part = sum(stored.header.size_bytes for stored in segment.batches_from(first_dirty))
                clean += segment.size_bytes - dirty_part
                dirty += dirty_part
            elif segment.base_offset < end:
                dirty += segment.size_bytes
        return Cleanable(first_dirty, max(end, first_dirty), clean, dirty)

    def first_uncleanable(self, now: int) -> int:
        """The start of the first segment that must not be cleaned yet."""
        lag_ms = self._log.config.min_compaction_lag_ms
        for segment, following in pairwise(self._log.segments):
            is_young = lag_ms > 0 and segment.max_timestamp > now - lag_ms
            if is_young or following.base_offset > self._log.last_stable_offset:
                return segment.base_offset
        return self._log.segments[-1].base_offset

    def is_due(self, now: int) -> bool:
        """Whether the log is configured for compaction and a large enough part of it is dirty."""
        cleanable = self.cleanable(now)
        config = self._log.config
        return (
            config.compacts and cleanable.dirty_bytes > 0 and cleanable.dirty_ratio > config.min_cleanable_dirty_ratio
        )

    def clean(self, now: int, cleaned_to_elsewhere: int | None = None) -> CleaningResult:
        """Clean up to the first uncleanable offset, or until the map of keys is full.

        `cleaned_to_elsewhere` is the lowest offset up to which another replica has cleaned, or None if there is no
        other replica. Tombstones and markers at or after it are kept. Raises CorruptBatch, SegmentTooLarge, DiskError
        or LogStopped, in which case the log remains valid.
        """
        self._log.flush()  # A producer's last batch must be durable before its earlier ones are removed.
        self._remove_leftovers()
        cleanable = self.cleanable(now)
        aborted = [entry for segment in self._log.segments for entry in segment.transaction_index.entries]
        offsets = OffsetMap(cleanable.first_dirty, self._map_keys_max)
        offsets.fill(self._batches_from(cleanable.first_dirty), cleanable.end, CleanedTransactions(aborted))
        removable_before = cleanable.first_dirty
        if cleaned_to_elsewhere is not None:
            removable_before = min(removable_before, cleaned_to_elsewhere)
        config = self._log.config
        cleaning = CleaningRound(
            offsets=offsets,
            producers=self._log.producers.entries,
            now=now,
            delete_retention_ms=0 if config.switches.tombstones_removed_at_once else config.delete_retention_ms,
            removable_before=removable_before,
        )
        result = self._replace(Compaction(cleaning, CleanedTransactions(aborted)), now)
        self._checkpoint.put(self._partition, offsets.end)
        return result

    def _batches_from(self, offset: int) -> Iterator[StoredBatch]:
        """Yield the batches from an offset on, beginning with the one that contains it or the next one after it."""
        segments = self._log.segments
        for segment in segments[floor(segments, offset) :]:
            yield from segment.batches_from(offset)

    def _replace(self, compaction: Compaction, now: int) -> CleaningResult:
        """Replace each group of segments by its cleaned version."""
        end = compaction.round.end
        old = [segment for segment in self._log.segments[:-1] if segment.base_offset < end]
        bytes_before = sum(segment.size_bytes for segment in old)
        sizes_after = list[int]()
        for group in group_segments(old, self._log.segments[len(old)].base_offset, self._log.config):
            while group:
                new, count = self._clean_first(group, compaction, now)
                self._log.replace(group[:count], new)
                sizes_after.append(new.size_bytes)
                del group[:count]
        return CleaningResult(end, len(old), len(sizes_after), bytes_before, sum(sizes_after))

    def _clean_first(self, segments: Sequence[Segment], compaction: Compaction, now: int) -> tuple[Segment, int]:
        """Clean as many of the first segments as fit into one. Returns the new segment and their number."""
        new = self._log.create_cleaned_segment(segments[0].base_offset, now)
        fill(new, segments[0], compaction, FILE_BYTES_MAX)
        for count, segment in enumerate(segments[1:], start=1):
            size_bytes = new.size_bytes
            with_data = compaction.transactions.with_data
            try:
                fill(new, segment, compaction, self._log.config.segment_bytes)
            except SegmentTooLarge:
                # Take back what was written of this segment. It begins the next new one.
                new.truncate_to(size_bytes, segment.base_offset)
                compaction.transactions.restore(with_data)
                return new, count
        return new, len(segments)

    def _remove_leftovers(self) -> None:
        """Remove the files of an earlier cleaning that failed.

        Recovery would take them for a sign of an incomplete swap.
        """
        leftovers = [file.name for file in log_files(self._disk, self._log.directory) if file.stage == CLEANED]
        for name in leftovers:
            self._disk.remove(join_path(self._log.directory, name))
        if leftovers:
            self._disk.flush_directory(self._log.directory)


def fill(new: Segment, old: Segment, compaction: Compaction, bytes_max: int) -> None:
    """Write the cleaned batches of one segment into another one. Raises SegmentTooLarge."""
    for batch in compaction.compact(old.batches()):
        if new.size_bytes + len(batch.data) > bytes_max:
            raise SegmentTooLarge(f"{old.log_path}: with what is left of it, a segment has more than {bytes_max} bytes")
        new.append(batch.header, batch.data)
        if batch.aborted is not None:
            new.transaction_index.append(batch.aborted)


def group_segments(segments: Sequence[Segment], end: int, config: LogConfig) -> list[list[Segment]]:
    """Group adjacent segments that fit into one by their sizes, the sizes of their indexes, and their range of offsets.

    `end` is the end offset of the last segment.
    """
    groups = list[list[Segment]]()
    # Each segment ends where the next one begins.
    boundaries = [*(segment.base_offset for segment in segments), end]
    for segment, next_base in zip(segments, boundaries[1:], strict=True):
        if groups and fit_one_segment([*groups[-1], segment], next_base, config):
            groups[-1].append(segment)
        else:
            groups.append([segment])
    return groups


def fit_one_segment(segments: Sequence[Segment], end: int, config: LogConfig) -> bool:
    """Whether adjacent segments that end before `end` would fit into one."""
    indexes = [(segment.offset_index, segment.time_index) for segment in segments]
    return (
        sum(segment.size_bytes for segment in segments) <= config.segment_bytes
        and sum(len(offsets) * offsets.entry_bytes for offsets, _ in indexes) <= config.segment_index_bytes
        and sum(len(times) * times.entry_bytes for _, times in indexes) <= config.segment_index_bytes
        and end - 1 - segments[0].base_offset <= RELATIVE_OFFSET_MAX
    )
