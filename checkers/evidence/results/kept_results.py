"""Results of checks, kept between runs. A result is used again only for the same cache key.

A check runs in another process. Its cache key is the function that it calls, with the arguments, and the code that the
process has used in the end.

Only results that are as expected are kept, and a check that fails deletes its earlier result. A result is not kept if
one of the files was changed while the checks ran. `logproof verify --fresh` repeats every check.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable
from functools import cached_property
from pathlib import Path
from typing import Any, Final

import msgspec

from logproof.checkers.evidence.check import CheckOutcome
from logproof.checkers.host.cache_key import CacheKey, digest_of
from logproof.checkers.host.cache_key.code import PYTHON, Code, libraries
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.results.verdict import UserError

CALL: Final = "the call"


class Kept(msgspec.Struct, frozen=True):
    """A result on the disk."""

    cache_key: CacheKey
    outcome: CheckOutcome
    seconds: float = 0.0


class KeptResults:
    """The results in a folder. They compare the files of logproof with those that were there when this was made."""

    def __init__(self, folder: Path, *, reuse: bool = True) -> None:
        """Without `reuse`, earlier results are replaced."""
        self.folder = folder
        self.reuse = reuse
        self.warning = ""
        """Why results could not be written or deleted."""
        self._code = Code()
        self._unchanged: CacheKey | None = None
        """The code of the last result, if it had not changed by then. The results of a process come together."""

    def find(self, name: str, run: Callable[..., Any]) -> CheckOutcome | None:
        """The kept result of the check `name`, which calls `run`, if nothing that it depends on has changed."""
        kept = self._read(name) if self.reuse else None
        return kept.outcome if kept and self._is_valid(kept, run) else None

    def has_changed(self, name: str, run: Callable[..., Any]) -> bool:
        """Whether a check has passed before, and something that it depends on has changed since."""
        kept = self._read(name)
        return kept is not None and not self._is_valid(kept, run)

    def seconds(self, name: str) -> float:
        """How long a check took when it last passed; 0 if it never has."""
        kept = self._read(name)
        return kept.seconds if kept else 0.0

    def code_of(self, modules: Iterable[str]) -> CacheKey:
        """What `code_in_use` gives in a process of this machine that has imported some modules."""
        return self._code.cache_key((*self._installed, *modules))

    @cached_property
    def _installed(self) -> tuple[str, ...]:
        return PYTHON, *libraries()

    def keep(
        self, name: str, run: Callable[..., Any], outcome: CheckOutcome, code: CacheKey, seconds: float = 0.0
    ) -> None:
        """Keep a result that is as expected, unless the code that has found it is not, or no longer, the code here."""
        kept = Kept(code | {CALL: describe_call(run)}, outcome, seconds)
        if outcome.problem is not None:
            self.forget(name)
        elif self._is_valid(kept, run) and (code is self._unchanged or not self._code.changed(code.parts)):
            self._unchanged = code
            try:
                self.folder.mkdir(parents=True, exist_ok=True)
                write_atomically(self._path(name), msgspec.json.encode(kept), is_durable=False)
            except (OSError, UserError) as error:
                self.warning = self.warning or f"results are not cached: {error}"

    def forget(self, *names: str) -> None:
        """Delete the results of some checks."""
        for path in filter(os.path.exists, map(self._path, names)):
            try:
                path.unlink(missing_ok=True)
            except OSError as error:
                self.warning = f"the cache still has a pass of a check that has failed, so use --fresh: {error}"

    def _read(self, name: str) -> Kept | None:
        try:
            return msgspec.json.decode(self._path(name).read_bytes(), type=Kept)
        except (OSError, msgspec.MsgspecError):
            return None

    def _path(self, name: str) -> Path:
        return self.folder / f"{digest_of([name])}.json"

    def _is_valid(self, kept: Kept, run: Callable[..., Any]) -> bool:
        current_key = self._cache_key(kept.cache_key.parts.keys() - {CALL}, run)
        return kept.outcome.problem is None and kept.cache_key == current_key and all(current_key.parts.values())

    def _cache_key(self, code: Iterable[str], run: Callable[..., Any]) -> CacheKey:
        return self._code.cache_key((PYTHON, *code)) | {CALL: describe_call(run)}


def describe_call(run: Callable[..., Any]) -> str:
    """The function that a check calls, with its arguments."""
    return re.sub(r" at 0x[0-9a-f]+", "", repr(run))
