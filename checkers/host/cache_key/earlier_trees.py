"""The earlier versions of the tree, as far as it takes to compare one with today's. What is missing is a cache miss."""

from collections.abc import Mapping
from compression import zstd
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.results.verdict import UserError

TREES_MAX: Final = 200
SOURCES_MAX: Final = 5_000
"""How many the cache keeps. The oldest go first."""


def unpack[T](packed: bytes, kind: type[T]) -> T | None:
    """The value that `pack` was given. None if it is damaged."""
    try:
        return msgspec.msgpack.decode(zstd.decompress(packed), type=kind)
    except zstd.ZstdError, msgspec.MsgspecError:
        return None


def load_packed[T](path: Path, kind: type[T]) -> T | None:
    """The value in a file of the cache. None if the file is missing or damaged."""
    try:
        return unpack(path.read_bytes(), kind)
    except OSError:
        return None


def pack(value: object) -> bytes:
    """A value, compressed and with a checksum."""
    parameter = zstd.CompressionParameter
    options: dict[int, int] = {parameter.compression_level: 1, parameter.checksum_flag: 1}
    return zstd.compress(msgspec.msgpack.encode(value), options=options)


def store_packed(path: Path, value: object) -> None:
    """Write a value to the cache if that is possible. Without it, more checks are repeated."""
    with suppress(OSError, UserError):
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, pack(value), is_durable=False)


class Shelf[T]:
    """A folder with values by their versions."""

    def __init__(self, folder: Path, kind: type[T], size_max: int) -> None:
        self._folder = folder
        self._kind = kind
        self._size_max = size_max

    def get(self, version: str) -> T | None:
        """A file also has its version inside, so one that was renamed counts as missing."""
        stored = load_packed(self._folder / version, tuple[str, msgspec.Raw]) if version.isalnum() else None
        with suppress(msgspec.MsgspecError):
            if stored is not None and stored[0] == version:
                return msgspec.msgpack.decode(stored[1], type=self._kind)
        return None

    def add(self, values: Mapping[str, T]) -> None:
        for version, value in values.items():
            store_packed(self._folder / version, (version, value))
        with suppress(OSError):
            paths = sorted(self._folder.iterdir(), key=lambda path: path.stat().st_mtime_ns) if values else []
            for path in paths[: -self._size_max]:
                path.unlink()


class EarlierTrees:
    """For each tree that has results, the versions of its files; and the sources that an edit has replaced."""

    def __init__(self, folder: Path) -> None:
        self.trees = Shelf(folder / "trees", dict[str, str], TREES_MAX)
        self.sources = Shelf(folder / "replaced", bytes, SOURCES_MAX)
