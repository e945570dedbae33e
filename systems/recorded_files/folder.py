"""A folder whose changes are recorded as operations of a simulated disk, in their order.

The program works on the real folder, so all that it reads is real. After each system call that changes something,
`RecordedFolder` records what was done. It knows files by their inodes, so it can follow a file that is renamed while it
is open. A file that was removed while it was open has no name, and nothing of it survives a crash.

Source: the recordings of ALICE (Pillai et al., OSDI 2014) and CrashMonkey (Mohan et al., OSDI 2018).
Left out: links; changes through mmap, other processes or C code. `check` notices them before a recorded change can hide
them, and `difference` at the end.
"""

import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Literal
lazy import fcntl

from logproof.checkers.environment.disk.disk import Image, SimulatedDisk
from logproof.checkers.results.verdict import UserError

FileName = str | bytes | os.PathLike[str]
Identity = tuple[int, int]
"""The device and the inode of a file."""
Method = Literal[
    "create", "write", "truncate", "rename", "remove", "make_directory", "flush", "flush_data", "flush_directory"
]  # fmt: skip


@dataclass(frozen=True, slots=True)
class Change:
    """An operation of a simulated disk, with its arguments."""

    method: Method
    arguments: tuple[str | int | bytes, ...]

    @property
    def is_flush(self) -> bool:
        """Whether the change makes other changes durable."""
        return self.method in {"flush", "flush_data", "flush_directory"}

    def repeat(self, disk: SimulatedDisk) -> None:
        """Perform the operation on a disk."""
        getattr(disk, self.method)(*self.arguments)


class RecordedFolder:
    """The recorded changes of a folder. What is in it at the beginning is durable."""

    def __init__(self, folder: Path) -> None:
        self.root = folder.resolve()
        self.before = read_folder(self.root)
        """The files at the beginning."""
        self.changes: list[Change] = []
        self.changed_outside: dict[str, None] = {}
        """The names of the files that were changed elsewhere."""
        self._disk = SimulatedDisk.from_image(self.before)
        """The files as the program sees them now."""
        self._paths = {self.identity(path): path for path in ("", *(path for path, _ in self.before))}
        """The path of each file and directory on the simulated disk."""
        self._open_before = {self._paths.get(identity) for identity in files_open_for_writing()}
        self.mapped: set[Identity] = set()
        """The files that the program has mapped into memory."""
        self.refusal: str | None = None
        """The first reason why the recording is not what the program does on a real disk."""

    def refuse(self, reason: str) -> None:
        """Remember why the recording can't be used, whether or not the program catches an error about it."""
        self.refusal = self.refusal or reason

    def require_complete(self) -> None:
        """Raise UserError unless the recording has all that the program did, and would do on a real disk."""
        __tracebackhide__ = True
        if (changed := self.difference()) is not None:
            self._refuse_change(changed)
        if self.refusal is not None:
            raise UserError(self.refusal)

    def _refuse_change(self, path: str) -> None:
        how = "by something else than Python's functions for files (such as mmap, C code or another process)"
        advice = ""
        if self.identity(path) in self.mapped:
            how = "through mmap"
            advice = "; write it with write() or os.pwrite()"
        elif path in self._open_before:
            how = "through a file that was opened before the program began"
            advice = "; open it within the program"
        self.refuse(f"{self.root / path} was changed {how}, so its crashes can't be simulated{advice}")

    def check(self, path: str | None, position: int = 0, length: int | None = None) -> None:
        """Refuse a file whose length or some bytes, by default all, are not what the recorded changes lead to."""
        if path is None or self.refusal is not None:
            return
        if (self.identity(path) is not None) != self.exists(path):
            self._refuse_change(path)
        elif (self.root / path).is_file():
            size = self._disk.size(path)
            if length is None:
                length = size
            with suppress(PermissionError), (self.root / path).open("rb") as file:
                actual_size = file.seek(0, os.SEEK_END)
                file.seek(position)
                if (actual_size, file.read(length)) != (size, self._disk.read(path, position, length)):
                    self._refuse_change(path)

    def check_mapped(self) -> None:
        """Refuse any file that was changed through mmap."""
        for identity in sorted(self.mapped):
            self.check(self._paths.get(identity))

    def difference(self) -> str | None:
        """A file that differs from what the recorded changes lead to; None if there is none."""
        on_disk = dict(read_folder(self.root))
        expected = dict(self._disk.image)
        missing = object()  # None stands for a directory
        for path in sorted({*on_disk, *expected}):
            if on_disk.get(path, missing) != expected.get(path, missing):
                return path
        return None

    # ------------------------------------------------------------------------------------------------------------ paths

    def path_of(self, file: FileName | int, directory: int | None = None) -> str | None:
        """The path on the simulated disk of a name or an open file. None if it is not in the folder.

        `directory` is the open directory to which a name is relative.
        """
        if isinstance(file, int):
            status = os.fstat(file)
            return self._paths.get((status.st_dev, status.st_ino))
        name = Path(os.fsdecode(file))
        if directory is not None and not name.is_absolute():
            parent = self.path_of(directory)
            if parent is None:
                return None
            name = self.root / parent / name
        # A symbolic link in the last part of the name is not followed.
        resolved = name.parent.resolve() / name.name if name.name not in {"", ".."} else name.resolve()
        if not resolved.is_relative_to(self.root):
            self.changed_outside[str(name.absolute())] = None  # only calls that change a file ask for its path
            return None
        path = resolved.relative_to(self.root).as_posix()
        return "" if path == "." else path

    def identity(self, path: str) -> Identity | None:
        """The identity of a file or directory, or None if there is none."""
        try:
            status = (self.root / path).lstat()
        except FileNotFoundError, NotADirectoryError:
            return None
        return status.st_dev, status.st_ino

    def exists(self, path: str) -> bool:
        """Whether there is a file or directory."""
        return self._disk.exists(path)

    # ---------------------------------------------------------------------------------------------------------- changes

    def _record(self, method: Method, *arguments: str | int | bytes) -> None:
        change = Change(method, arguments)
        try:
            change.repeat(self._disk)
        except (FileNotFoundError, NotADirectoryError) as error:
            reason = f"{self.root / str(arguments[0])} was not made by Python's functions for files"
            self.refuse(reason)
            raise UserError(reason) from error
        self.changes.append(change)
        self.check_mapped()

    def created(self, path: str) -> None:
        """A file or a directory was created."""
        self._paths[self.identity(path)] = path
        self._record("make_directory" if (self.root / path).is_dir() else "create", path)

    def written(self, path: str, position: int, data: bytes) -> None:
        """Bytes were written. After the old end, there are zeros up to `position`."""
        gap = max(position - self._disk.size(path), 0)
        if data:
            self._record("write", path, position - gap, bytes(gap) + data)

    def resized(self, path: str, size: int) -> None:
        """A file was shortened, or extended with zeros."""
        before = self._disk.size(path)
        if size < before:
            self._record("truncate", path, size)
        elif size > before:
            self._record("write", path, before, bytes(size - before))

    def renamed(self, path: str, to: str, replaced: Identity | None) -> None:
        """A file or directory got another name. `replaced` is the file that had this name."""
        if path == to:
            return
        self._forget(replaced)
        for identity, old_path in self._paths.items():
            if old_path == path or old_path.startswith(f"{path}/"):
                self._paths[identity] = to + old_path[len(path) :]
        self._record("rename", path, to)

    def removed(self, path: str, identity: Identity) -> None:
        """A file or an empty directory was removed."""
        self._forget(identity)
        self._record("remove", path)

    def _forget(self, identity: Identity | None) -> None:
        self._paths.pop(identity, None)
        self.mapped -= {identity}

    def flushed(self, path: str, *, only_data: bool = False) -> None:
        """A file, or the names in a directory, were flushed."""
        self.check(path)
        is_directory = not path or (self.root / path).is_dir()
        if is_directory:
            self._record("flush_directory", path)
        else:
            self._record("flush_data" if only_data else "flush", path)

    def flushed_all(self) -> None:
        """Everything was flushed."""
        for path in ("", *(path for path, _ in self._disk.image)):
            self.flushed(path)


def flags_of(fd: int) -> int:
    """The flags with which a file was opened, as far as the operating system reports them."""
    try:
        return fcntl.fcntl(fd, fcntl.F_GETFL)
    except ImportError:  # Windows does not have the module
        return 0


def files_open_for_writing() -> list[Identity]:
    """The files that this process has open for writing, as far as the operating system lists them."""
    identities = []
    for entry in Path("/dev/fd").glob("*"):
        with suppress(OSError):  # the descriptor of the listing itself is closed
            if flags_of(int(entry.name)) & (os.O_WRONLY | os.O_RDWR):
                status = os.fstat(int(entry.name))
                identities.append((status.st_dev, status.st_ino))
    return identities


def read_folder(root: Path) -> Image:
    """All files below a folder, as an image of a disk. A directory comes before its contents."""
    paths = sorted(root.rglob("*"), key=lambda path: path.relative_to(root).parts)
    return tuple((path.relative_to(root).as_posix(), None if path.is_dir() else path.read_bytes()) for path in paths)


def write_folder(root: Path, image: Image) -> None:
    """Replace everything below a folder by the files of an image."""
    for path in sorted(root.rglob("*"), key=lambda path: path.parts, reverse=True):  # contents before their directory
        if path.is_dir() and not path.is_symlink():
            path.rmdir()
        else:
            path.unlink()
    for name, content in image:
        if content is None:
            (root / name).mkdir()
        else:
            (root / name).write_bytes(content)
