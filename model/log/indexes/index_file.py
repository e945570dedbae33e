"""The common part of the offset index and the time index: a file of fixed-size entries, kept in memory until a flush.

An index only speeds up searches in the log. So its file is used only if it was certainly flushed, and otherwise rebuilt
from the log.

Source: Apache Kafka's AbstractIndex, which maps the file into memory. There, too, a crash may keep or lose what was not
flushed.
Left out: files that are preallocated and truncated when the segment is complete.
"""

from abc import ABC, abstractmethod

from logproof.model.declarations.interface import interface
from logproof.model.log.config import RELATIVE_OFFSET_MAX
from logproof.model.log.disk.checkpoints import replace_file
from logproof.model.log.disk.disk import Disk

__all__ = ["CorruptIndex"]


class CorruptIndex(ValueError):
    """The index file is missing, or has contents that no log writes."""


@interface(queries="is_full data", operations="load flush")
class IndexFile(ABC):
    """Entries of `entry_bytes` each, in order. Their offsets are relative to the base offset of the segment."""

    entry_bytes: int
    entries_reserved = 0
    """The number of entries for which `is_full` leaves room."""

    def __init__(self, disk: Disk, path: str, base_offset: int, bytes_max: int) -> None:
        self.path = path
        self.base_offset = base_offset
        self._disk = disk
        self._entries_max = bytes_max // self.entry_bytes
        self._full_bytes = (self._entries_max - self.entries_reserved) * self.entry_bytes
        self._data = bytearray()
        self._written = 0
        """The number of bytes in the file that are known to equal those in memory."""

    def __len__(self) -> int:
        return len(self._data) // self.entry_bytes

    @property
    def entries_max(self) -> int:
        """The number of entries for which there is room."""
        return self._entries_max

    @property
    def is_full(self) -> bool:
        """Whether there is no room for another entry, apart from the reserved ones."""
        return len(self._data) >= self._full_bytes

    @property
    def data(self) -> bytes:
        """All entries, encoded as in the file."""
        return bytes(self._data)

    def load(self) -> None:
        """Read the file. Raises CorruptIndex if it is missing or inconsistent."""
        if not self._disk.exists(self.path):
            raise CorruptIndex(f"{self.path}: it is missing")
        self._data = bytearray(self._disk.read(self.path, 0, self._disk.size(self.path)))
        self._written = len(self._data)
        if len(self._data) % self.entry_bytes:
            raise CorruptIndex(f"{self.path}: it has {len(self._data)} bytes, not a multiple of {self.entry_bytes}")
        self.check()

    @abstractmethod
    def check(self) -> None:
        """Raise CorruptIndex if the entries are not in ascending order."""

    def truncate_to_entries(self, entries: int) -> None:
        """Keep only the first `entries` entries."""
        del self._data[entries * self.entry_bytes :]
        self._written = min(self._written, len(self._data))

    def flush(self) -> None:
        """Write all entries to the file. The caller must flush the directory in case the file is new."""
        if not self._disk.exists(self.path):
            self._disk.create(self.path)
            self._written = 0
        if self._disk.size(self.path) > self._written:
            self._disk.truncate(self.path, self._written)
        if self._written < len(self._data):
            self._disk.write(self.path, self._written, bytes(self._data[self._written :]))
        self._written = len(self._data)
        self._disk.flush(self.path)

    def replace(self) -> None:
        """Replace the contents of the file durably and atomically: a crash leaves either the old or the new ones."""
        replace_file(self._disk, self.path, self.data)
        self._written = len(self._data)

    def relative_offset(self, offset: int) -> int:
        """The offset as stored in an entry."""
        assert self.can_hold(offset), (self.path, offset)
        return offset - self.base_offset

    def can_hold(self, offset: int) -> bool:
        """Whether an entry can store the distance of an offset from the base offset."""
        return 0 <= offset - self.base_offset <= RELATIVE_OFFSET_MAX
