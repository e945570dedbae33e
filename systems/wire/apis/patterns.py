"""The regular expressions that clients send. Apache Kafka reads them as RE2 does, which differs from Python's `re`."""

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Any

lazy import re2


@lru_cache(maxsize=256)
def matcher(pattern: str) -> Callable[[str], object]:
    """A function that checks whether a whole name matches. Raises ValueError if the pattern is invalid.

    The workflows that `logproof init` has written install only kio. There, `re` reads the pattern.
    """
    try:
        engine: Any = re2
    except ImportError:
        engine = re
        options: Any = re.NOFLAG
    else:
        options = re2.Options()
        options.log_errors = False
    try:
        compiled: re.Pattern[str] = engine.compile(pattern, options)
    except engine.error as error:
        raise ValueError(f"{pattern!r} is no regular expression") from error
    return compiled.fullmatch
