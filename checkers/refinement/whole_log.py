"""The log of a replica as the spec of replication has it, with the batches that retention and compaction remove."""

from __future__ import annotations

from bisect import bisect_left, bisect_right

from logproof.model.cluster.log import Log


class WholeLog:
    """All batches up to the end of a log, whether the replica holds them, has removed them, or never got them."""

    def __init__(self, log: Log) -> None:
        """The log is empty."""
        self.log = log
        self.ends: list[int] = []
        """The offset after each batch. After an unclean election, a log may start within a batch, which ends there."""
        self.entries: list[int] = []
        """Two items for each batch, one after the other: its number and its leader epoch."""
        self.known_offset = 0
        """What the replica holds below this offset may be left from a log that diverged. No leader has it any more."""
        self.widest_gap_end = 0
        """The largest `gap_end` so far."""
        self.has_missed_batches = False
        """Whether the replica may never have seen some of these batches, or may have forgotten what they said."""
        self.unpassed_offset = 0
        """A high watermark up to here has not passed the first batch, though that may have been cut to end there."""

    def passed(self, high_watermark: int) -> int:
        """How many batches are below a high watermark."""
        return bisect_right(self.ends, high_watermark) if high_watermark > self.unpassed_offset else 0

    @property
    def gap_end(self) -> int:
        """From this offset on, the replica holds exactly these batches."""
        end = max(self.log.intact_offset, self.known_offset)
        self.widest_gap_end = max(self.widest_gap_end, end)
        return end

    def is_in_former_gap(self, offset: int) -> bool:
        """Whether the log has or had a gap at or after an offset. It does not know exactly where epochs end there."""
        end = max(self.gap_end, self.widest_gap_end)
        return end > 0 and offset <= end

    def truncate(self, end_offset: int) -> None:
        """End at an offset."""
        count = bisect_left(self.ends, end_offset) + 1 if end_offset else 0
        if count <= len(self.ends):
            del self.ends[count:]
            del self.entries[2 * count :]
            if count and self.is_in_former_gap(end_offset):
                self.ends[-1] = end_offset
                self.has_missed_batches = True
        self.known_offset = min(self.known_offset, end_offset)

    def prefix(self, end_offset: int) -> WholeLog:
        """A copy that ends at an offset."""
        copy = WholeLog(self.log)
        copy.ends = self.ends.copy()
        copy.entries = self.entries.copy()
        copy.widest_gap_end = end_offset
        copy.truncate(end_offset)
        return copy

    def become(self, other: WholeLog, known_offset: int, fetched: int) -> None:
        """Copy the batches of a leader, of which the follower has just fetched the last `fetched`."""
        entries_before_fetch = other.entries[: len(other.entries) - 2 * fetched]
        self.has_missed_batches |= self.entries != entries_before_fetch
        self.ends[:] = other.ends
        self.entries[:] = other.entries
        self.known_offset = min(max(self.known_offset, known_offset), self.log.end_offset)
