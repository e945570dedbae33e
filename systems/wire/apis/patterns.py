"""The regular expressions that clients send. Apache Kafka reads them as RE2 does, which differs from Python's `re`."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache


@lru_cache(maxsize=256)
def matcher(pattern: str) -> Callable[[str], object]:
    """A function that checks whether a whole name matches. Raises ValueError if the pattern is invalid.

    The workflows that `logproof init` has written install only kio. There, `re` reads the pattern.
    """
    try:
        import re2  # noqa: PLC0415 - it may be missing
    except ImportError:
        engine, options = re, 0
    else:
        quiet = re2.Options()
        quiet.log_errors = False
        engine, options = re2, quiet
    try:
        return engine.compile(pattern, options).fullmatch
    except engine.error as error:
        raise ValueError(f"{pattern!r} is no regular expression") from error
