"""A disk that records changes without making them, until they are committed in the same order.

When a log is opened, all of it must be read before it is known whether it may be repaired or must be left alone. So it
is opened on this disk, which reads as if all changes so far had been made. If opening fails, nothing was changed.
Otherwise the changes are committed, and from then on every operation goes directly to the underlying disk.

Left out: renaming and removing directories.
"""

import errno
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from logproof.model.declarations.interface import interface
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import ancestors, base_name, parent

__all__ = ["StagedDisk"]


@dataclass(slots=True)
class _Draft:
    """The future contents of a file: the first `kept_bytes` of a file on the disk, followed by `added`."""

    source: str
    kept_bytes: int
    added: bytearray = field(default_factory=bytearray)

    @property
    def size_bytes(self) -> int:
        return self.kept_bytes + len(self.added)


@interface(
    queries="names exists size read",
    operations="make_directory create write truncate rename remove flush flush_directory commit",
)
class StagedDisk:
    """Records changes until `commit`. It implements `Disk`."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self._is_committed = False
        self._changes = list[Callable[[], object]]()
        self._drafts = dict[str, _Draft | None]()
        """The changed files, by path. None stands for a removed file."""
        self._directories = set[str]()
        """The directories to be created."""

    def commit(self) -> None:
        """Make all changes. If the disk raises an error, some of them may have been made."""
        changes = self._changes
        self._changes = []
        self._is_committed = True
        self._drafts.clear()
        self._directories.clear()
        for change in changes:
            change()

    # -------------------------------------------------------------------------------------------------------- looking

    def names(self, directory: str) -> list[str]:
        """The names of the files and directories directly in `directory`, sorted."""
        if self._is_committed:
            return self._disk.names(directory)
        names = set[str]() if directory in self._directories else set(self._disk.names(directory))
        names |= {base_name(path) for path in self._directories if parent(path) == directory}
        for path, draft in self._drafts.items():
            if parent(path) == directory:
                name = base_name(path)
                if draft is None:
                    names.discard(name)
                else:
                    names.add(name)
        return sorted(names)

    def exists(self, path: str) -> bool:
        """Whether there is a file or directory with this path."""
        if path in self._drafts:
            return self._drafts[path] is not None
        return path in self._directories or self._disk.exists(path)

    def size(self, path: str) -> int:
        """The length of a file."""
        return self._draft(path).size_bytes if path in self._drafts else self._disk.size(path)

    def read(self, path: str, position: int, length: int) -> bytes:
        """Read up to `length` bytes from `position` on, and fewer only at the end of the file. Raises ReadFailed."""
        if path not in self._drafts:
            return self._disk.read(path, position, length)
        draft = self._draft(path)
        bytes_on_disk = min(length, max(draft.kept_bytes - position, 0))
        data = self._disk.read(draft.source, position, bytes_on_disk) if bytes_on_disk else b""
        start = max(position - draft.kept_bytes, 0)
        return data + bytes(draft.added[start : start + length - bytes_on_disk])

    def _draft(self, path: str) -> _Draft:
        """The future contents of a file. A file that was not changed yet gets a new draft."""
        if path not in self._drafts:
            return _Draft(path, self._disk.size(path))
        draft = self._drafts[path]
        if draft is None:
            raise FileNotFoundError(errno.ENOENT, "the file does not exist", path)
        return draft

    # ------------------------------------------------------------------------------------------------------- changing

    def make_directory(self, path: str) -> None:
        """Create a directory and its parents, unless they exist."""
        if not self._is_committed:
            missing = [
                directory for directory in (*ancestors(path), path) if directory and not self._disk.exists(directory)
            ]
            self._directories.update(missing)
        self._apply_or_defer(partial(self._disk.make_directory, path))

    def create(self, path: str) -> None:
        """Create an empty file. Raises FileExistsError if the path exists."""
        if not self._is_committed:
            if self.exists(path):
                raise FileExistsError(errno.EEXIST, "the name is taken", path)
            self._drafts[path] = _Draft(path, kept_bytes=0)
        self._apply_or_defer(partial(self._disk.create, path))

    def write(self, path: str, position: int, data: bytes) -> None:
        """Write `data` at `position`, which must not be beyond the end of the file. Raises DiskFull."""
        if self._is_committed:
            return self._disk.write(path, position, data)
        draft = self._draft(path)
        # Only `added` can change, so the bytes from the position on move there first.
        if position < draft.kept_bytes:
            draft.added[:0] = self._disk.read(draft.source, position, draft.kept_bytes - position)
            draft.kept_bytes = position
        start = position - draft.kept_bytes
        draft.added[start : start + len(data)] = data
        self._drafts[path] = draft
        return self._apply_or_defer(partial(self._disk.write, path, position, data))

    def truncate(self, path: str, size: int) -> None:
        """Shorten a file to `size` bytes, which must not be more than it has."""
        if not self._is_committed:
            draft = self._draft(path)
            del draft.added[max(size - draft.kept_bytes, 0) :]
            draft.kept_bytes = min(draft.kept_bytes, size)
            self._drafts[path] = draft
        self._apply_or_defer(partial(self._disk.truncate, path, size))

    def rename(self, path: str, to: str) -> None:
        """Rename a file atomically. An existing file of that name is replaced."""
        if not self._is_committed:
            self._drafts[to] = self._draft(path)
            self._drafts[path] = None
        self._apply_or_defer(partial(self._disk.rename, path, to))

    def remove(self, path: str) -> None:
        """Remove a file."""
        if not self._is_committed:
            self._draft(path)  # raises FileNotFoundError if there is no such file
            self._drafts[path] = None
        self._apply_or_defer(partial(self._disk.remove, path))

    def flush(self, path: str) -> None:
        """Make the contents and the length of a file durable before returning. Raises FlushFailed."""
        self._apply_or_defer(partial(self._disk.flush, path))

    def flush_directory(self, path: str) -> None:
        """Make the names in a directory durable before returning. Raises FlushFailed."""
        self._apply_or_defer(partial(self._disk.flush_directory, path))

    def _apply_or_defer(self, change: Callable[[], object]) -> None:
        """Make a change now if the staged ones are committed, and otherwise record it."""
        if self._is_committed:
            change()
        else:
            self._changes.append(change)
