"""An index from offsets to positions in a segment: the last offset and the start of some of its batches.

    relative offset  int32  of the last record of the batch
    position         int32  of the first byte of the batch in the segment

A batch gets an entry if it starts more than `index_interval_bytes` after the last batch with an entry (or after the
start of the segment). So the index depends only on the contents of the segment.

Source: Apache Kafka's OffsetIndex; its AbstractIndex, which also tries the entries at the end first; and
LogSegment.recover for the rule above. Kafka's LogSegment.append behaves differently after a restart or a truncation:
it counts from where it continued.
Left out: looking up the end of a read by its size.
"""

import struct
from typing import NamedTuple

from logproof.model.declarations.interface import interface
from logproof.model.log.indexes.binary_search import find_last_at_most
from logproof.model.log.indexes.index_file import CorruptIndex, IndexFile

__all__ = ["OffsetIndex", "OffsetPosition"]

ENTRY = struct.Struct(">ii")
WARM_ENTRIES = 4
"""In a larger index, so many entries at the end are tried first, since most reads are near the end of the log."""


class OffsetPosition(NamedTuple):
    """An offset, and the position at which its batch starts, or an earlier one."""

    offset: int
    position: int


@interface(queries="last lookup", operations="append truncate_to")
class OffsetIndex(IndexFile):
    """The offset index of a segment (see the module). Both offsets and positions strictly increase."""

    entry_bytes = ENTRY.size

    @property
    def last(self) -> OffsetPosition:
        """The last entry, or the start of the segment if there are none."""
        return self[len(self) - 1] if self._data else OffsetPosition(self.base_offset, 0)

    @property
    def last_position(self) -> int:
        """The position of the last entry, or 0 if there are none."""
        return int.from_bytes(self._data[-4:], "big")  # An entry ends with its position, an int32.

    def __getitem__(self, slot: int) -> OffsetPosition:
        relative, position = ENTRY.unpack_from(self._data, slot * ENTRY.size)
        return OffsetPosition(self.base_offset + relative, position)

    def append(self, offset: int, position: int) -> None:
        """Add an entry, which must be greater than the last one."""
        assert not self.is_full, self.path
        relative = self.relative_offset(offset)
        assert not self._data or relative > self._relative_offset(-1), (self.path, offset)
        self._data += ENTRY.pack(relative, position)

    def lookup(self, offset: int) -> OffsetPosition:
        """The last entry that is not after an offset, or the start of the segment.

        The batch that contains the offset, or the next one after it, starts at the position of this entry or later.
        """
        relative = offset - self.base_offset
        end = len(self)
        if end > WARM_ENTRIES:
            for slot in range(end - 1, end - 1 - WARM_ENTRIES, -1):
                if self._relative_offset(slot) <= relative:
                    return self[slot]
        slot = find_last_at_most(relative, end, self._relative_offset)
        return self[slot] if slot >= 0 else OffsetPosition(self.base_offset, 0)

    def truncate_to(self, position: int) -> None:
        """Remove the entries of batches that start at or after `position`."""
        self.truncate_to_entries(find_last_at_most(position - 1, len(self), lambda slot: self[slot].position) + 1)

    def check(self) -> None:
        """Raise CorruptIndex if offsets or positions don't strictly increase."""
        last = (-1, 0)  # a relative offset and a position that are below those of any valid entry
        for slot, entry in enumerate(ENTRY.iter_unpack(self._data)):
            if entry[0] <= last[0] or entry[1] <= last[1]:
                raise CorruptIndex(f"{self.path}: entry {slot} is {entry}, after {last}; both numbers must rise")
            last = entry

    def _relative_offset(self, slot: int) -> int:
        relative: int = ENTRY.unpack_from(self._data, slot * ENTRY.size)[0]  # Slot -1 is the last one.
        return relative
