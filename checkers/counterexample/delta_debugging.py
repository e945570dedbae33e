"""Delta debugging: finds a small part of a failing input that still fails, by removing smaller and smaller chunks.

The result is 1-minimal: without any single one of its items, it would not fail.

Source: Zeller and Hildebrandt, Simplifying and isolating failure-inducing input (2002).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol, TypeVar


class Sized(Protocol):
    """An input with a length."""

    def __len__(self) -> int:
        """The number of items."""


T = TypeVar("T", bound=Sized)


def minimise(failing: T, without: Callable[[T, int, int], T | None]) -> T:
    """Remove as many items of a failing input as possible.

    `without(items, start, end)` removes the items from start to end - 1. It returns the rest, or a smaller part of it,
    if that still fails, and None otherwise.
    """
    size = max(len(failing) // 2, 1)
    while True:
        length_before = len(failing)
        start = length_before - size
        while start > -size:  # from the end to the front, where the chunk may be shorter
            fewer = without(failing, max(start, 0), start + size)
            if fewer is not None and len(fewer) < len(failing):
                failing = fewer
            start = min(start, len(failing)) - size
        if size == 1 and len(failing) == length_before:
            return failing
        size = max(min(size, len(failing)) // 2, 1)
