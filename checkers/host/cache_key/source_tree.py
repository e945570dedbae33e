"""The files of logproof on which the results of checks depend, and their version.

An edit of comments or docstrings keeps the version. After any other edit, `impact_since` tells what it can change.

To parse all files would take seconds. So a copy of each is kept from the last run, and only a file that differs from
its copy is parsed. If the two mean the same, the file keeps the version of its copy.
"""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Final

import msgspec

from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.cache_key.code import PACKAGE, all_files, changed_at, folders
from logproof.checkers.host.cache_key.earlier_trees import EarlierTrees, load_packed, store_packed
from logproof.checkers.host.cache_key.imports import imported_files
from logproof.checkers.host.cache_key.stale_bytecode import refuse_stale_bytecode
from logproof.checkers.host.cache_key.syntax import mean_the_same
lazy from logproof.checkers.host.cache_key.impact import Impact, Sources

PARTS: Final = "checkers", "model", "specs"


class Copy(msgspec.Struct, frozen=True):
    """A Python file as it was. Its version is the digest of some file that means the same."""

    source: bytes
    version: str


Copies = Mapping[str, Copy]
"""Files by names such as `model/log/segment.py`."""


def paths_by_name() -> dict[str, Path]:
    """All files of the parts, also those with data."""
    roots = {part: folders()[f"{PACKAGE}.{part}"] for part in PARTS}
    return {f"{part}{str(path)[len(str(root)) :]}": path for part, root in roots.items() for path in all_files(root)}


def load_copies(path: Path) -> Copies:
    """The copies in a file of the cache. A file that is missing or damaged has none."""
    return load_packed(path, dict[str, Copy]) or {}


def store_copies(path: Path, copies: Copies) -> None:
    """Write copies to the cache if that is possible. Without them, more checks are repeated."""
    store_packed(path, copies)


def versions_of(copies: Copies) -> dict[str, str]:
    return {name: copy.version for name, copy in copies.items()}


class SourceTree:
    """The files as they were when this object was made."""

    def __init__(self, copies_path: Path) -> None:
        paths = paths_by_name()
        self._change_times = {path: changed_at(path) for path in paths.values()}
        self._versions: dict[str, str] = {}
        self.copies: dict[str, Copy] = {}
        earlier = load_copies(copies_path)
        for name, path in sorted(paths.items()):
            with suppress(FileNotFoundError):  # such as the swap file of an editor
                self._add(name, path.read_bytes(), earlier.get(name))
        refuse_stale_bytecode(paths[name] for name, copy in self.copies.items() if copy != earlier.get(name))
        self.is_new = versions_of(self.copies) != versions_of(earlier)
        """Whether the code means something else than at the last run, or there was none."""
        self.version = self.version_of(self._versions)
        self._earlier = EarlierTrees(copies_path.parent)
        self._is_remembered = False
        self._impacts: dict[str, Impact | None] = {}
        if self.copies != earlier:
            replaced = (copy for name, copy in earlier.items() if copy.version != self._versions.get(name))
            self._earlier.sources.add({copy.version: copy.source for copy in replaced})
            store_copies(copies_path, self.copies)

    def _add(self, name: str, content: bytes, earlier: Copy | None) -> None:
        is_unchanged = earlier is not None and mean_the_same(earlier.source, content)
        self._versions[name] = earlier.version if earlier and is_unchanged else digest_of([content])
        if name.endswith(".py"):
            self.copies[name] = Copy(content, self._versions[name])

    def remember(self) -> None:
        """Let later runs compare their files with these."""
        if not self._is_remembered:
            self._is_remembered = True
            self._earlier.trees.add({self.version: self._versions})

    def impact_since(self, version: str) -> Impact | None:
        """The edits since an earlier version of the tree. None if the cache does not have that."""
        if version not in self._impacts:
            earlier = self._earlier.trees.get(version)
            self._impacts[version] = None if earlier is None else self._compare_with(earlier)
        return self._impacts[version]

    def _compare_with(self, earlier: Mapping[str, str]) -> Impact:
        def earlier_source(name: str) -> bytes | None:
            return self._earlier.sources.get(earlier[name]) if name in earlier else None

        changed = {name for name, _ in earlier.items() ^ self._versions.items()}
        return Impact(self._sources, changed, earlier_source)

    @cached_property
    def _sources(self) -> Sources:
        return Sources({name: copy.source for name, copy in self.copies.items()})

    def files_under(self, roots: tuple[str, ...], gone: Iterable[str] = ()) -> set[str]:
        """The files under some roots, also those with data. `gone` may name files that no longer exist."""
        return {name for name in (*self._versions, *gone) if name.startswith(roots)}

    def files_for(self, roots: tuple[str, ...], gone: Collection[str] = ()) -> set[str]:
        """The files under some roots, and the modules that they import according to their source."""
        return self.files_under(roots, gone) | imported_files(
            roots, {**dict.fromkeys(gone, b""), **self._sources.by_file}
        )

    def version_of(self, names: Iterable[str]) -> str:
        """A digest of some files."""
        return digest_of(text for name in sorted(names) for text in (name, self._versions.get(name, "")))

    def has_changed(self) -> bool:
        """Whether a file was touched since. Then a process may have run either version of it.

        A file that was added since gives its folder another version in the next run.
        """
        return any(changed_at(path) != time for path, time in self._change_times.items())
