"""The files that are derived from the code, one module for each kind. `tools/regenerate.py` keeps them up to date."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

ROOT: Final = Path(__file__).parents[2]


class DerivedFiles(NamedTuple):
    """One kind of derived files. It has parts, such as one for each spec, which go out of date separately."""

    parts: Callable[[], Iterable[str]]
    find_outdated: Callable[[], Iterable[str]]
    """Returns the parts that are out of date. It writes nothing, and takes seconds."""
    write: Callable[[Sequence[str]], Iterable[str]]
    """Writes some parts again. Returns the problems that somebody must solve first, such as an open obligation."""
