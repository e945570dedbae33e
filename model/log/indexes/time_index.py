"""An index from times to offsets in a segment: for some of its batches, the largest timestamp up to there.

    timestamp        int64  the largest of all records so far
    relative offset  int32  of the last record of the first batch that has it

So a record with a greater timestamp than an entry comes after the batch of this entry, however the timestamps are
ordered. When a batch gets an entry in the offset index, it gets one here too, if the largest timestamp has grown since
the last entry. The index of a complete segment ends with its largest timestamp.

Source: Apache Kafka's TimeIndex; KIP-33.
Left out: message format 0, which has no timestamps.
"""

import struct
from typing import NamedTuple

from logproof.model.declarations.interface import interface
from logproof.model.log.indexes.binary_search import find_last_at_most
from logproof.model.log.indexes.index_file import CorruptIndex, IndexFile
from logproof.model.log.records.header import NO_TIMESTAMP

__all__ = ["TimeIndex", "TimestampOffset"]

ENTRY = struct.Struct(">qi")


class TimestampOffset(NamedTuple):
    """A timestamp, and the last offset of the first batch that has it."""

    timestamp: int
    offset: int


@interface(queries="lookup", operations="truncate_to drop_last_unless")
class TimeIndex(IndexFile):
    """The time index of a segment (see the module). Both timestamps and offsets strictly increase."""

    entry_bytes = ENTRY.size
    entries_reserved = 1
    """The entry that completes the segment."""

    @property
    def last(self) -> TimestampOffset:
        """The last entry, or the start of the segment with no timestamp."""
        return self[len(self) - 1] if self._data else TimestampOffset(NO_TIMESTAMP, self.base_offset)

    @property
    def last_but_one(self) -> TimestampOffset:
        """The entry before the last one, or the start of the segment with no timestamp."""
        return self[len(self) - 2] if len(self) > 1 else TimestampOffset(NO_TIMESTAMP, self.base_offset)

    def __getitem__(self, slot: int) -> TimestampOffset:
        timestamp, relative = ENTRY.unpack_from(self._data, slot * ENTRY.size)
        return TimestampOffset(timestamp, self.base_offset + relative)

    def append_if_later(self, entry: TimestampOffset) -> None:
        """Add an entry if its timestamp is greater than the last one."""
        if entry.timestamp > self.last.timestamp:
            assert not self._data or entry.offset > self.last.offset, (self.path, entry)
            self._data += ENTRY.pack(entry.timestamp, self.relative_offset(entry.offset))

    def lookup(self, timestamp: int) -> TimestampOffset:
        """The last entry whose timestamp is at most `timestamp`, or the start of the segment with no timestamp."""
        slot = find_last_at_most(timestamp, len(self), self._timestamp)
        return self[slot] if slot >= 0 else TimestampOffset(NO_TIMESTAMP, self.base_offset)

    def start_for(self, timestamp: int) -> int:
        """An offset before which every record is earlier than `timestamp`, even if one entry is damaged.

        The offset comes from the entry before the one that `lookup` finds. If the found entry is damaged, the one
        before it is correct. If that one is damaged, `check` has ensured that its offset is still the lower of the two.
        """
        return self.lookup(self.lookup(timestamp).timestamp - 1).offset

    def truncate_to(self, offset: int) -> None:
        """Remove the entries with this offset or a later one."""
        self.truncate_to_entries(find_last_at_most(offset - 1, len(self), lambda slot: self[slot].offset) + 1)

    def drop_last_unless(self, largest: TimestampOffset) -> None:
        """Remove the last entry unless it is the largest timestamp or can precede it."""
        last = self.last
        is_before = last.timestamp < largest.timestamp and last.offset < largest.offset
        if self._data and last != largest and not is_before:
            self.truncate_to_entries(len(self) - 1)

    def check(self) -> None:
        """Raise CorruptIndex if timestamps or offsets don't strictly increase."""
        last = (NO_TIMESTAMP, -1)  # a timestamp and a relative offset that are below those of any valid entry
        for slot, entry in enumerate(ENTRY.iter_unpack(self._data)):
            if entry[0] <= last[0] or entry[1] <= last[1]:
                raise CorruptIndex(f"{self.path}: entry {slot} is {entry}, after {last}; both numbers must rise")
            last = entry

    def _timestamp(self, slot: int) -> int:
        # An entry begins with its timestamp, an int64.
        return int.from_bytes(self._data[slot * ENTRY.size : slot * ENTRY.size + 8], "big", signed=True)
