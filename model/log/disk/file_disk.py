"""A disk that is a directory of the real file system.

`flush` is fsync(2) of the file, and `flush_directory` is fsync(2) of the directory. After one of them has failed,
further ones would be meaningless: the kernel may have marked pages as written that it could not write, so that they can
be read for now, but are lost later. So all further changes raise FlushFailed. A new FileDisk for the same files would
see the same pages, even in another process. Before it is created, the pages must be dropped from memory: unmount the
file system, or restart the machine.

The most recently used file descriptors are kept open.

Source: POSIX open(2), pread(2), pwrite(2), fsync(2); Rebello et al., Can Applications Recover from fsync Failures? (ATC
2020).
Left out: locking the root against a second process; symbolic links, which are never followed.
"""

import errno
import os
import stat
from collections import OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol

from logproof.model.declarations.interface import interface
from logproof.model.log.disk.disk import DiskError, DiskFull, FlushFailed, ReadFailed, split_entry, split_path

__all__ = ["FileDisk"]

DISK_FULL_ERRNOS = {errno.ENOSPC, errno.EDQUOT}


class SystemCalls(Protocol):
    """The functions of `os` that can fail for the medium, or do only a part of their work."""

    def pread(self, descriptor: int, length: int, position: int, /) -> bytes: ...
    def pwrite(self, descriptor: int, data: memoryview, position: int, /) -> int: ...
    def fsync(self, descriptor: int, /) -> None: ...


@interface(
    queries="names exists size read",
    operations="make_directory create write truncate rename remove flush flush_directory close",
)
class FileDisk:
    """The files under a directory, which is created if it doesn't exist."""

    def __init__(self, root: Path, open_files_max: int = 64, system: SystemCalls = os) -> None:
        self._system = system
        root.mkdir(parents=True, exist_ok=True)
        self._root = root.resolve()
        self._open: OrderedDict[str, int] = OrderedDict()
        self._open_files_max = open_files_max
        self._flush_failed = ""
        """Which flush has failed, and why. Empty as long as none has."""

    def close(self) -> None:
        """Close all open files. The disk can still be used."""
        while self._open:
            _, descriptor = self._open.popitem()
            os.close(descriptor)

    def names(self, directory: str) -> list[str]:
        """The names of the files and directories directly in `directory`, sorted."""
        return sorted(os.listdir(self._resolve(directory)))  # noqa: PTH208 - names, not paths

    def exists(self, path: str) -> bool:
        """Whether there is a file or directory with this path."""
        try:
            return self._resolve(path).exists()
        except NotADirectoryError:
            return False

    def size(self, path: str) -> int:
        """The length of a file."""
        return os.fstat(self._descriptor(path)).st_size

    def read(self, path: str, position: int, length: int) -> bytes:
        """Read up to `length` bytes from `position` on, and fewer only at the end of the file. Raises ReadFailed."""
        if position < 0 or length < 0:
            raise ValueError(f"{path}: reads {length} bytes at {position}; neither may be negative")
        descriptor = self._descriptor(path)
        try:
            data = self._system.pread(descriptor, length, position)
            while len(data) < length:
                more = self._system.pread(descriptor, length - len(data), position + len(data))
                if not more:
                    break
                data += more
        except OSError as error:
            raise ReadFailed(error.errno, error.strerror, path) from error
        return data

    def make_directory(self, path: str) -> None:
        """Create a directory and its parents, unless they exist."""
        parts = split_path(path)
        for end in range(1, len(parts) + 1):
            place = self._resolve("/".join(parts[:end]))
            with self._translate_errors(path):
                if not place.is_dir():
                    place.mkdir()

    def create(self, path: str) -> None:
        """Create an empty file. Raises FileExistsError if the path exists."""
        with self._translate_errors(path):
            descriptor = os.open(self._resolve_entry(path), os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o644)
        self._remember_descriptor(path, descriptor)

    def write(self, path: str, position: int, data: bytes) -> None:
        """Write `data` at `position`, which must not be beyond the end of the file. Raises DiskFull."""
        descriptor = self._descriptor(path)
        size = os.fstat(descriptor).st_size
        if not 0 <= position <= size:
            raise ValueError(f"{path}: writes at {position}, but the file has {size} bytes")
        unwritten = memoryview(data)
        with self._translate_errors(path):
            while unwritten:
                written_bytes = self._system.pwrite(descriptor, unwritten, position)
                unwritten = unwritten[written_bytes:]
                position += written_bytes

    def truncate(self, path: str, size: int) -> None:
        """Shorten a file to `size` bytes, which must not be more than it has."""
        descriptor = self._descriptor(path)
        length = os.fstat(descriptor).st_size
        if not 0 <= size <= length:
            raise ValueError(f"{path}: cut to {size} bytes, but the file has {length}")
        with self._translate_errors(path):
            os.ftruncate(descriptor, size)

    def rename(self, path: str, to: str) -> None:
        """Rename a file or directory atomically. An existing file of that name is replaced."""
        source = self._resolve_entry(path)
        target = self._resolve_entry(to)
        with self._translate_errors(path):
            source.rename(target)
        self._close_descriptors(path)
        self._close_descriptors(to)

    def remove(self, path: str) -> None:
        """Remove a file or an empty directory."""
        place = self._resolve_entry(path)
        with self._translate_errors(path):
            if stat.S_ISDIR(place.lstat().st_mode):
                place.rmdir()
            else:
                place.unlink()
        self._close_descriptors(path)

    def flush(self, path: str) -> None:
        """Make the contents and the length of a file durable before returning. Raises FlushFailed."""
        self._fsync(self._descriptor(path), path)

    def flush_directory(self, path: str) -> None:
        """Make the names in a directory durable before returning. Raises FlushFailed."""
        descriptor = os.open(self._resolve(path), os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            self._fsync(descriptor, path)
        finally:
            os.close(descriptor)

    def _fsync(self, descriptor: int, path: str) -> None:
        """Call fsync. If it fails, this and every later change raises FlushFailed."""
        with self._translate_errors(path):
            try:
                self._system.fsync(descriptor)
            except OSError as error:
                self._flush_failed = f"a flush of {path!r} failed: {error.strerror}"
                raise FlushFailed(error.errno, error.strerror, path) from error

    @contextmanager
    def _translate_errors(self, path: str) -> Iterator[None]:
        """Raise DiskFull or DiskError for failures of the medium.

        Other errors are the caller's fault and are passed on. After a failed flush, this raises FlushFailed before
        anything is changed.
        """
        if self._flush_failed:
            raise FlushFailed(errno.EIO, self._flush_failed, path)
        try:
            yield
        except FlushFailed:
            raise
        except OSError as error:
            if error.errno in DISK_FULL_ERRNOS:
                raise DiskFull(error.errno, error.strerror, path) from error
            if error.errno == errno.EIO:
                raise DiskError(error.errno, error.strerror, path) from error
            raise

    def _resolve(self, path: str) -> Path:
        """The real path. Raises OSError if any part of it is a symbolic link."""
        parts = split_path(path)
        place = self._root
        for part in parts:
            place = place / part
            if place.is_symlink():
                raise OSError(errno.ELOOP, "is a symbolic link", path)
        return place

    def _resolve_entry(self, path: str) -> Path:
        """The real path of anything but the root."""
        split_entry(path)  # raises ValueError for the root
        return self._resolve(path)

    def _descriptor(self, path: str) -> int:
        """The file descriptor of a path, which is opened if necessary."""
        if path in self._open:
            self._open.move_to_end(path)
            return self._open[path]
        descriptor = os.open(self._resolve(path), os.O_RDWR | os.O_NOFOLLOW | os.O_CLOEXEC)
        self._remember_descriptor(path, descriptor)
        return descriptor

    def _remember_descriptor(self, path: str, descriptor: int) -> None:
        if len(self._open) >= self._open_files_max:
            _, least_recent = self._open.popitem(last=False)
            os.close(least_recent)
        self._open[path] = descriptor

    def _close_descriptors(self, path: str) -> None:
        """Close a file that was renamed or removed, or all files in a directory that was."""
        for name in [name for name in self._open if name == path or name.startswith(f"{path}/")]:
            os.close(self._open.pop(name))
