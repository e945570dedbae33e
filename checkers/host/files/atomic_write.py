"""Files that are written completely or not at all: a temporary file in the same folder is flushed, and then renamed.

The old file stays until the new bytes are on the disk. A pipe or a device, such as /dev/stdout, is written directly.
"""

import os
import re
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from logproof.checkers.results.verdict import UserError

OPEN_STREAM = re.compile(r"/dev/std(in|out|err)|/(dev|proc/[^/]+)/fd/\d+")
"""The names of streams that are open already. Each may stand for a regular file, which must keep what it has."""
_unfinished: set[Path] = set()
"""The temporary files that exist now."""


def write_atomically(path: Path, data: bytes, *, is_durable: bool = True) -> None:
    """Write a file. If that fails, the old file stays as it was, and UserError is raised.

    A file that is not durable may be damaged by a loss of power. That is for caches, which notice it.
    """
    with explained_errors(path):
        if is_replaceable(path):
            _replace(path.resolve(), data, is_durable=is_durable)
        else:
            with path.open("ab") as stream:
                stream.write(data)


def refuse_unwritable(path: Path | None) -> None:
    """Raise UserError if a file could not be written later, so that nobody waits for a result that can't be saved.

    It creates a file and removes it, since permissions don't show a read-only file system or a name that is too long.
    """
    if path is None:
        return
    with explained_errors(path):
        if not path.parent.is_dir():
            raise FileNotFoundError(None, f"there is no directory {path.parent}")
        if is_replaceable(path):
            with temporary_file(temporary_beside(path.resolve())) as temporary:
                temporary.touch(exist_ok=False)
        elif not os.access(path, os.W_OK):
            raise PermissionError(None, "Permission denied")


@contextmanager
def explained_errors(path: Path) -> Iterator[None]:
    """Raise UserError in place of the errors of writing a file."""
    try:
        if path.is_dir():
            raise IsADirectoryError(None, "it is a directory")
        yield
    except (OSError, ValueError, RuntimeError) as error:
        raise UserError(f"{path}: can't be written: {getattr(error, 'strerror', None) or error}") from error


def is_replaceable(path: Path) -> bool:
    """Whether a path can be replaced by another file. A pipe or a device can't. Raises OSError for a bad name."""
    try:
        is_file = stat.S_ISREG(path.stat().st_mode)  # Path.is_file hides all errors
    except FileNotFoundError:
        is_file = True
    return is_file and not OPEN_STREAM.fullmatch(str(path))


def temporary_beside(path: Path) -> Path:
    """A name for a temporary file that can be renamed to `path`."""
    return path.parent / f".logproof-{os.urandom(8).hex()}.tmp"


def _replace(path: Path, data: bytes, *, is_durable: bool) -> None:
    with temporary_file(temporary_beside(path)) as temporary:
        descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666)
        with os.fdopen(descriptor, "wb") as file:
            copy_mode(path, descriptor)
            file.write(data)
            if is_durable:
                file.flush()
                os.fsync(file.fileno())
        temporary.replace(path)


def copy_mode(path: Path, descriptor: int) -> None:
    """Give a new file the permissions of the one that it will replace, so that a private file stays private."""
    with suppress(FileNotFoundError):
        os.fchmod(descriptor, stat.S_IMODE(path.stat().st_mode))


@contextmanager
def temporary_file(path: Path) -> Iterator[Path]:
    """A path for a temporary file, which is deleted afterwards unless it was renamed, even after Ctrl-C."""
    _unfinished.add(path)
    try:
        yield path
    finally:
        path.unlink(missing_ok=True)
        _unfinished.discard(path)


def remove_unfinished() -> None:
    """Delete the temporary files before the program is ended."""
    for path in tuple(_unfinished):
        with suppress(OSError):
            path.unlink(missing_ok=True)
