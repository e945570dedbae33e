"""The folder in which machine code and other results are cached between runs.

It is `$LOGPROOF_CACHE` or the user's cache folder. If neither can be written, it is a temporary folder.
"""

import os
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from stat import S_ISDIR, S_IWGRP, S_IWOTH

from logproof.checkers.host.cache_key import CacheKey, digest_of
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.results.verdict import UserError


def cached_result(name: str, cache_key: CacheKey, compute: Callable[[], bytes]) -> bytes:
    """The result for a cache key, computed only if the cache does not have it. `name` begins the path of its file.

    The first line of the file is a digest of the cache key and the result, so a file that is cut off, damaged or
    renamed counts as missing. A cache that can't be written costs only time.
    """
    path = path_of(name, cache_key)
    with suppress(OSError):
        stored_digest, _, result = path.read_bytes().partition(b"\n")
        if stored_digest == digest_of((cache_key.digest, result)).encode():
            return result
    result = compute()
    with suppress(OSError, UserError):
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, f"{digest_of((cache_key.digest, result))}\n".encode() + result, is_durable=False)
    return result


def path_of(name: str, cache_key: CacheKey) -> Path:
    """The file of a result."""
    return cache_folder() / f"{name}-{cache_key.digest}"


def cache_folder() -> Path:
    """The folder of the compiled specs."""
    with suppress(OSError, RuntimeError):  # the latter if the user has no home folder
        chosen = os.environ.get("LOGPROOF_CACHE")
        folder = Path(chosen or Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "logproof"))
        folder.mkdir(parents=True, exist_ok=True)
        if os.access(folder, os.W_OK):
            return folder
    try:
        folder = Path(tempfile.gettempdir()) / f"logproof-{os.getuid()}"
    except FileNotFoundError:
        raise UserError(
            "neither a cache nor a temporary folder can be written: set TMPDIR to a directory that can"
        ) from None
    folder.mkdir(mode=0o700, exist_ok=True)
    status = folder.lstat()
    if not S_ISDIR(status.st_mode) or status.st_uid != os.getuid() or status.st_mode & (S_IWGRP | S_IWOTH):
        raise UserError(
            f"{folder}: belongs to others or can be written by them, so code cached there can't be trusted: "
            "set LOGPROOF_CACHE to a directory of your own"
        )
    return folder
