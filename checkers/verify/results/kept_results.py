"""Results of checks, kept between runs. A result is used again only for the same cache key.

The cache key of a check is the function that it calls with its arguments, and the versions of Python and the libraries.
A result also names the version of logproof that it was made with. The process of the check reports the code that it has
really used, wherever that is, and all else that it has read (`checkers.host.watched_reads`). After an edit, a result
stays valid only if `checkers.host.cache_key.impact` shows that the edit can't change what this process has done.

The files in `GuaranteeCheck.roots` count as a whole, since another process runs them to make the check. In a folder
there, only the bodies of unused functions may change. If the process has recorded no calls, each file counts as a whole
that the roots or the runner may import according to their source.

Only results that are as expected are used again. A check also keeps its last pass of other code, so that undoing an
edit repeats nothing. A failure deletes each pass of the same code, and makes its check the first of the next run. A
result is not kept if a file was changed while the checks ran. `logproof verify --fresh` repeats every check.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from enum import IntEnum
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from logproof.checkers.host.cache_key import CacheKey, digest_of
from logproof.checkers.host.cache_key.code import installed_versions
from logproof.checkers.host.cache_key.earlier_trees import pack, unpack
from logproof.checkers.host.cache_key.inputs import input_version, places
from logproof.checkers.host.cache_key.source_tree import SourceTree
from logproof.checkers.host.cache_key.used_functions import USED
from logproof.checkers.host.cache_key.used_modules import file_name, outside_code, outside_version, used_files
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.host.watched_reads import READS
from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck
lazy from logproof.checkers.host.cache_key.impact import Use

COPIES: Final = "sources.zst"
RUNNER: Final = "checkers/verify/results/runner.py"
"""Each result depends on it, and so on the code of the cache."""
LAST: Final = ".json"
EARLIER: Final = ".earlier"
"""The endings of the two files of a check."""
NOT_PASSED: Final = CheckOutcome("unknown", "", "it has not passed")


class Change(IntEnum):
    """What has happened since a check last ran. The likeliest reason for a failure comes first."""

    OWN_FUNCTION = 0
    """It has failed, or a function that it has used has changed."""
    OTHER_CODE = 1
    NONE = 2
    """Nothing has changed, or it has never run."""


class UsedCode(msgspec.Struct, frozen=True):
    """What the process of a check has run and read."""

    files: tuple[str, ...] = ()
    outside_versions: dict[str, str] = {}
    """For the names of `outside_code`."""
    inputs: dict[str, str] = {}
    """For the names of `checkers.host.cache_key.inputs`."""
    functions: dict[str, tuple[str, ...]] = {}
    """The used functions of the files in which no other function counts."""
    exposed: tuple[str, ...] = ()
    import_ranks: dict[str, tuple[int, int]] = {}
    """See `Use`."""


def used_code(roots: tuple[str, ...]) -> UsedCode:
    """What this process has run so far for the checks with some roots."""
    with READS.paused():
        called_files = map(file_name, USED.called_modules())
        imported, exposed = used_files((*roots, RUNNER, *called_files))
        read_files, inputs = READS.versions(set(imported))
        outside = {name: outside_version(name) for name in set(outside_code())}
    functions = {file: names for file, names in USED.by_file().items() if file not in read_files}
    return UsedCode(
        files=tuple(sorted({*imported, *read_files})),
        outside_versions=outside,
        inputs=inputs,
        functions=functions,
        exposed=tuple(exposed),
        import_ranks=USED.import_ranks,
    )


class Kept(msgspec.Struct, frozen=True):
    """A result on the disk."""

    cache_key: CacheKey
    outcome: CheckOutcome
    seconds: float
    tree: str
    """A version of logproof for which the result is valid."""
    outside_versions: dict[str, str]
    inputs: dict[str, str]
    packed_code: bytes
    """The `UsedCode`. It is large, and is needed only after an edit."""

    @property
    def used(self) -> UsedCode | None:
        """None if it is damaged."""
        return unpack(self.packed_code, UsedCode)


class KeptResults:
    """The cache of passed checks: a folder with the last result of each check, and with one earlier pass.

    A stale pass would be a wrong "holds", so every doubt counts as a miss: an unreadable file, or a library or an input
    of unknown version. The files that a check uses are known only after it has run. So each result lists them, and
    `find` compares them with the edits. For example, a check reads a file outside its `roots`. An edit of that
    file then makes the check run again, although no import leads there.

    Keys are computed from logproof's files as they were when this object was created.
    """

    def __init__(self, folder: Path, *, reuse: bool = True) -> None:
        """Without `reuse`, earlier results are replaced."""
        self.folder = folder
        self.reuse = reuse
        self.warning = ""
        """Why results could not be written or deleted."""
        self.sources = SourceTree(folder / COPIES)
        self.installed = installed_versions()
        self._outside_version = cache(outside_version)
        self._input_version = cache(input_version)
        self._change_of_code = cache(self._compare_code)
        self._files_for = cache(self.sources.files_for)

    def find(self, check: GuaranteeCheck) -> CheckOutcome | None:
        """The kept result of a check, if nothing that it depends on has changed."""
        if not self.reuse:
            return None
        kept = self._read(check.name)
        if kept and self._is_valid(kept, check):
            if kept.tree != self.sources.version and self._is_tree_still_there:
                self.sources.remember()
                self._write(check.name, LAST, replace(kept, tree=self.sources.version))  # so that it is compared once
            return kept.outcome
        earlier = self._read(check.name, EARLIER)
        if earlier is None or not self._is_valid(earlier, check):
            return None
        self._replace(check, earlier)
        return earlier.outcome

    @cached_property
    def _is_tree_still_there(self) -> bool:
        return not self.sources.has_changed()

    def change_of(self, check: GuaranteeCheck) -> Change:
        """Why a check must run."""
        kept = self._read(check.name)
        if kept is None or self._is_valid(kept, check):
            return Change.NONE
        if kept.outcome.problem:
            return Change.OWN_FUNCTION
        return min(self._change_of_code(kept.tree, kept.packed_code, check.roots), Change.OTHER_CODE)

    def used_functions(self, name: str) -> Mapping[str, Sequence[str]]:
        """The functions that a check has used when it last ran, by their files."""
        kept = self._read(name)
        used = kept.used if kept else None
        return used.functions if used else {}

    def seconds(self, name: str) -> float:
        """How long a check took when it last passed; 0 if it never has, or has failed since."""
        kept = self._read(name)
        return kept.seconds if kept and kept.outcome.problem is None else 0.0

    def keep(self, results: Sequence[tuple[GuaranteeCheck, CheckOutcome, float]], used: UsedCode) -> None:
        """Keep outcomes, each with its seconds, unless a file has changed meanwhile."""
        is_code_known = all(self.installed.parts.values()) and not self.sources.has_changed()
        code = self.sources.version, used.outside_versions, used.inputs, pack(used)
        if is_code_known:
            self.sources.remember()
        for check, outcome, seconds in results:
            if outcome.problem is not None:
                self._forget_passes(check, keeps_others=is_code_known)
            if is_code_known:
                kept_outcome = outcome if outcome.problem is None else NOT_PASSED
                self._replace(check, Kept(self._cache_key(check), kept_outcome, seconds, *code))

    def forget(self, *names: str) -> None:
        """Delete the results of some checks."""
        for name in names:
            self._delete(name, LAST)
            self._delete(name, EARLIER)

    def _forget_passes(self, check: GuaranteeCheck, *, keeps_others: bool) -> None:
        """A check has failed. Only a pass that is known to be of other code may stay."""
        for slot in LAST, EARLIER:
            kept = self._read(check.name, slot)
            if not keeps_others or kept is None or self._is_valid(kept, check):
                self._delete(check.name, slot)

    def _replace(self, check: GuaranteeCheck, kept: Kept) -> None:
        last = self._read(check.name)
        if last and last.outcome.problem is None and not self._is_valid(last, check):
            self._write(check.name, EARLIER, last)
        self._write(check.name, LAST, kept)

    def _delete(self, name: str, slot: str) -> None:
        path = self._path(name, slot)
        try:
            if path.exists():
                path.unlink(missing_ok=True)
        except OSError as error:
            self.warning = f"the cache still has a pass of a check that has failed, so use --fresh: {error}"

    def _write(self, name: str, slot: str, kept: Kept) -> None:
        try:
            self.folder.mkdir(parents=True, exist_ok=True)
            write_atomically(self._path(name, slot), msgspec.json.encode(kept), is_durable=False)
        except (OSError, UserError) as error:
            self.warning = self.warning or f"results are not cached: {error}"

    def _read(self, name: str, slot: str = LAST) -> Kept | None:
        try:
            return msgspec.json.decode(self._path(name, slot).read_bytes(), type=Kept)
        except OSError, msgspec.MsgspecError:
            return None

    def _path(self, name: str, slot: str) -> Path:
        return self.folder / f"{digest_of([name])}{slot}"

    def _is_valid(self, kept: Kept, check: GuaranteeCheck) -> bool:
        if kept.outcome.problem is not None or kept.cache_key != self._cache_key(check):
            return False
        outside = kept.outside_versions.items()
        return (
            all(version and version == self._outside_version(name) for name, version in outside)
            and all(version and version == self._input_version(name) for name, version in kept.inputs.items())
            and self._change_of_code(kept.tree, kept.packed_code, check.roots) is Change.NONE
        )

    def _cache_key(self, check: GuaranteeCheck) -> CacheKey:
        return self.installed | {"the call": describe_call(check.run), "roots": " ".join(check.roots)}

    def _compare_code(self, tree: str, packed_code: bytes, roots: tuple[str, ...]) -> Change:
        if tree == self.sources.version:
            return Change.NONE
        impact = self.sources.impact_since(tree)
        used = unpack(packed_code, UsedCode)
        if impact is None or used is None:
            return Change.OTHER_CODE
        if used.functions:
            files = self.sources.files_under(roots, impact.files)
        else:
            files = self._files_for((*roots, RUNNER), frozenset(impact.files))
        functions = {file: names for file, names in used.functions.items() if file not in roots}
        use = Use(files.union(used.files), functions, (*used.exposed, *roots), used.import_ranks)
        if not impact.affects(use):
            return Change.NONE
        return Change.OWN_FUNCTION if impact.has_edited_function(use) else Change.OTHER_CODE


def describe_call(run: Callable[..., Any]) -> str:
    """The function that a check calls, with its arguments, in the same words for every copy of logproof."""
    call = re.sub(r" at 0x[0-9a-f]+", "", repr(run))
    for placeholder, folder in places().items():
        call = call.replace(f"'{Path(folder).as_posix()}/", f"'{placeholder}/")
    return call
