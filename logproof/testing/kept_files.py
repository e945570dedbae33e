"""The files that failed tests keep: their names, and how messages name them."""

import os
import re
from hashlib import sha256
from pathlib import Path

lazy import pytest

UNSAFE = re.compile(r"[^\w.=+-]+")
NAME_MAX = 120
"""How many bytes the name of a test may have in the name of a file. File systems allow 255 in all."""


def folder_in_cache(config: pytest.Config) -> Path | None:
    """Our folder in pytest's cache. None if there is no cache, or it can't be written, as in a read-only checkout."""
    if not hasattr(config, "cache"):
        return None
    try:
        folder = config.cache.mkdir("logproof")
    except OSError:
        return None
    return folder if os.access(folder, os.W_OK) else None


def name_of_file(test: str, ending: str) -> str:
    """The name of a file of a test, given the test's node id. Different tests have different files."""
    name = UNSAFE.sub("-", test).strip("-")
    _, _, parameters = test.removesuffix("]").partition("[")
    encoded = name.encode()
    if len(encoded) > NAME_MAX or UNSAFE.search(parameters):
        name = f"{encoded[:NAME_MAX].decode(errors='ignore')}-{sha256(test.encode()).hexdigest()[:8]}"
    return f"{name}{ending}"


def shorten_path(path: Path) -> str:
    """The path as it is typed in the current folder, if it is below that."""
    relative = os.path.relpath(path)
    return str(path) if relative.startswith("..") else relative
