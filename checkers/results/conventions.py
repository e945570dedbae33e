"""What the reference happens to do where a guarantee leaves it a choice, such as the order of two messages.

A convention names no guarantee, and no run of `logproof verify` compares it. The regression tests in
`tests/checkers/reference/test_conventions.py` do, to show a change of behaviour that nobody has intended.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

SLACK: Final = 4
"""A backoff or a reminder may take this many times as long as its setting says. No guarantee needs the exact time."""

_are_compared: ContextVar[bool] = ContextVar("conventions are compared", default=False)


class ConventionChanged(AssertionError):
    """The reference has made another legal choice than it used to."""


@contextmanager
def compare_conventions() -> Iterator[None]:
    """Within this block, `note_convention` raises ConventionChanged."""
    token = _are_compared.set(True)
    try:
        yield
    finally:
        _are_compared.reset(token)


def note_convention(what: str, found: object, usual: object) -> None:
    """Say what the reference usually does here. Only regression tests compare the two values."""
    if _are_compared.get() and found != usual:
        raise ConventionChanged(f"{what}: {found}, where it used to be {usual}; if you intend that, change this line")
