"""The aborted transactions of a segment, with which a reader of committed records can skip their records.

    version             int16  0
    producer id         int64
    first offset        int64  of the transaction's first record, which may be in an earlier segment
    last offset         int64  of its abort marker, which is in this segment
    last stable offset  int64  of the log, after the marker was written

Source: KIP-98; Apache Kafka's TransactionIndex, AbortedTxn.
Left out: reading single entries from the file. The few entries are kept in memory and written by a flush.
"""

import struct
from dataclasses import dataclass

from logproof.model.declarations.interface import interface
from logproof.model.log.disk.disk import Disk
from logproof.model.log.indexes.index_file import CorruptIndex

__all__ = ["AbortedTransaction", "TransactionIndex"]

VERSION = 0
ENTRY = struct.Struct(">hqqqq")


@dataclass(frozen=True, slots=True)
class AbortedTransaction:
    """An aborted transaction, from the offset of its first record to that of its marker (inclusive)."""

    producer_id: int
    first_offset: int
    last_offset: int
    last_stable_offset: int


@interface(queries="entries", operations="load append truncate_to flush")
class TransactionIndex:
    """The aborted transactions whose markers are in one segment, in the order of the markers."""

    def __init__(self, disk: Disk, path: str, base_offset: int) -> None:
        self.path = path
        self._disk = disk
        self._base_offset = base_offset
        self._entries = list[AbortedTransaction]()

    @property
    def entries(self) -> tuple[AbortedTransaction, ...]:
        """All entries, in order."""
        return tuple(self._entries)

    @property
    def data(self) -> bytes:
        """All entries, encoded as in the file."""
        return b"".join(
            ENTRY.pack(VERSION, entry.producer_id, entry.first_offset, entry.last_offset, entry.last_stable_offset)
            for entry in self._entries
        )

    def load(self) -> None:
        """Read the file, which exists only if there are entries. Raises CorruptIndex."""
        self._entries = []
        if not self._disk.exists(self.path):
            return
        data = self._disk.read(self.path, 0, self._disk.size(self.path))
        if len(data) % ENTRY.size:
            raise CorruptIndex(f"{self.path}: it has {len(data)} bytes, not a multiple of {ENTRY.size}")
        for slot, (version, *fields) in enumerate(ENTRY.iter_unpack(data)):
            entry = AbortedTransaction(*fields)
            before = self._entries[-1] if self._entries else None
            marker_min = before.last_offset + 1 if before else self._base_offset
            stable_min = before.last_stable_offset if before else 0
            if version != VERSION or entry.producer_id < 0 or not 0 <= entry.first_offset < entry.last_offset:
                raise CorruptIndex(f"{self.path}: entry {slot} of version {version} is {entry}, which is impossible")
            if entry.last_offset < marker_min:
                raise CorruptIndex(
                    f"{self.path}: entry {slot} ends at {entry.last_offset}; it should end at {marker_min} or later"
                )
            if not stable_min <= entry.last_stable_offset <= entry.last_offset + 1:
                bounds = f"{stable_min}..{entry.last_offset + 1}"
                raise CorruptIndex(
                    f"{self.path}: entry {slot} is {entry}; its last stable offset should be in {bounds}"
                )
            self._entries.append(entry)

    def append(self, entry: AbortedTransaction) -> None:
        """Add a transaction, whose marker must come after the last one."""
        assert not self._entries or entry.last_offset > self._entries[-1].last_offset, (self.path, entry)
        self._entries.append(entry)

    def truncate_to(self, offset: int) -> None:
        """Remove the transactions whose marker is at this offset or later."""
        self._entries = [entry for entry in self._entries if entry.last_offset < offset]

    def flush(self) -> None:
        """Write all entries to the file. The caller must flush the directory in case the file is new."""
        data = self.data
        exists = self._disk.exists(self.path)
        if not exists and not data:
            return
        if exists:
            self._disk.truncate(self.path, 0)
        else:
            self._disk.create(self.path)
        if data:
            self._disk.write(self.path, 0, data)
        self._disk.flush(self.path)
