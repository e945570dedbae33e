"""The disk as a log sees it: files of bytes, whose writes are durable only after a flush.

The guarantees are those of POSIX. `write` and `truncate` are visible to readers at once, but survive a crash only after
`flush` of the file. A new, renamed or removed name survives a crash only after `flush_directory` of its directory.
Before that, a crash may keep any part of the changes, sector by sector.

A failed flush is final. Part of what was written may be lost although it can still be read, and a later flush that
succeeds would say nothing about that part. So the disk accepts no more changes. Its contents can only be relied on
again after a new disk object has read the medium itself rather than the operating system's cache.

Paths are relative to the root of the disk, with `/` between the parts; the root itself is "". All sizes and positions
are in bytes. An invalid path or range raises ValueError. Other errors are those of the system calls, with the same
class and errno.

Source: POSIX write(2), fsync(2), rename(2); Pillai et al., All File Systems Are Not Created Equal (OSDI 2014); Rebello
et al., Can Applications Recover from fsync Failures? (ATC 2020).
Left out: permissions, links, memory-mapped files, open file handles (a removed file is gone at once).
"""

from functools import lru_cache
from typing import Protocol

from logproof.model.declarations.interface import interface

__all__ = ["Disk", "DiskError", "DiskFull", "FlushFailed", "ReadFailed", "split_entry", "split_path"]


class DiskError(OSError):
    """The disk could not carry out an operation. After a failed write, the file may have any part of the data."""


class DiskFull(DiskError):
    """There was no room for a write. The data written before is intact."""


class ReadFailed(DiskError):
    """The requested sectors can't be read."""


class FlushFailed(DiskError):
    """A flush failed, now or earlier: data written since the last successful one may be lost.

    No more changes are accepted.
    """


@lru_cache(maxsize=1 << 10)
def split_path(path: str) -> tuple[str, ...]:
    """The parts of a path, none for the root. Raises ValueError if the path could lead out of the root."""
    parts = tuple(path.split("/")) if path else ()
    if any(part in {"", ".", ".."} or "\0" in part for part in parts):
        raise ValueError(f"{path!r}: a path is relative to the disk's root, such as topic-0/00000000000000000000.log")
    return parts


def split_entry(path: str) -> tuple[tuple[str, ...], str]:
    """The parts of the directory, and the name in it. Raises ValueError for the root, which has no name."""
    parts = split_path(path)
    if not parts:
        raise ValueError("the root of a disk can't be made, renamed or removed")
    return parts[:-1], parts[-1]


@interface(queries="names")
class Disk(Protocol):
    """Files by name. A missing file raises FileNotFoundError. A read beyond the end of a file returns fewer bytes."""

    def names(self, directory: str) -> list[str]:
        """The names of the files and directories directly in `directory`, sorted."""

    def exists(self, path: str) -> bool:
        """Whether there is a file or directory with this path."""

    def size(self, path: str) -> int:
        """The length of a file."""

    def read(self, path: str, position: int, length: int) -> bytes:
        """Read up to `length` bytes from `position` on, and fewer only at the end of the file. Raises ReadFailed."""

    def make_directory(self, path: str) -> None:
        """Create a directory and its parents, unless they exist."""

    def create(self, path: str) -> None:
        """Create an empty file. Raises FileExistsError if the path exists."""

    def write(self, path: str, position: int, data: bytes) -> None:
        """Write `data` at `position`, which must not be beyond the end of the file. Raises DiskFull."""

    def truncate(self, path: str, size: int) -> None:
        """Shorten a file to `size` bytes, which must not be more than it has."""

    def rename(self, path: str, to: str) -> None:
        """Rename a file or directory atomically. An existing file of that name is replaced."""

    def remove(self, path: str) -> None:
        """Remove a file or an empty directory."""

    def flush(self, path: str) -> None:
        """Make the contents and the length of a file durable before returning. Raises FlushFailed."""

    def flush_directory(self, path: str) -> None:
        """Make the names in a directory durable before returning. Raises FlushFailed."""
