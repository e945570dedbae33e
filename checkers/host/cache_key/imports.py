"""The files that some files of logproof import, directly or not, as their source says.

To parse them all would take seconds. So any mention of a module's full name counts as an import, also in a function or
a string. A mention too many only repeats a check. This decides only for a process that has recorded no calls, as on
macOS. `used_modules` has what a check has really imported.
"""

import re
from collections.abc import Iterator, Mapping
from functools import cache
from itertools import accumulate
from typing import Final

MENTION: Final = re.compile(rb"logproof((?:\.\w+)+)(?:\s+import\s*(\((?:#.*|[^)#])*+\)|.*))?")
UNNAMED_IMPORT: Final = re.compile(rb"import_module|__import__|(?:from|import) (?:model\b|logproof\s)|from \.|\\\n")
"""In the model, these may import a module whose full name is not in the source."""


def imported_files(roots: tuple[str, ...], sources: Mapping[str, bytes]) -> set[str]:
    """The files whose names begin like one of the roots, such as `checkers/prove/`, and all that they import."""
    reached = {name for name in sources if name.startswith(roots)}
    unread = list(reached)
    while unread:
        name = unread.pop()
        if name.startswith("model/") and UNNAMED_IMPORT.search(sources[name]):
            return set(sources)
        new = {file for file in mentioned_files(sources[name]) if file in sources} - reached
        reached |= new
        unread += new
    return reached


@cache
def mentioned_files(source: bytes) -> frozenset[str]:
    """The files that the mentioned modules and their packages would have. Most of them don't exist."""
    return frozenset(path + ending for path in mentioned_paths(source) for ending in (".py", "/__init__.py"))


def mentioned_paths(source: bytes) -> Iterator[str]:
    for module, imported_names in MENTION.findall(source):
        paths = list(accumulate(module.decode().split(".")[1:], "{}/{}".format))
        yield from paths
        yield from (f"{paths[-1]}/{name.decode()}" for name in re.findall(rb"\w+", imported_names))
