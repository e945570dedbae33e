"""What the program around a scripted test learns of its clusters, and where it wants a failed run.

The pytest plugin imports this module for every test, so it imports nothing else.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Any, Final, TypeVar

T = TypeVar("T")
ON_START: Final = ContextVar[Callable[[Any], None] | None]("on start", default=None)
"""Gets each cluster that `start_cluster` is about to return."""
ON_RESULT: Final = ContextVar[Callable[[str], None]]("on result", default=lambda _text: None)
"""Gets the bound that a search of orders or faults has completed, in words."""
FILE_OF_FAILED_RUN: Final = ContextVar[Callable[[], Path] | None]("file of a failed run", default=None)


@contextmanager
def setting(variable: ContextVar[T], value: T) -> Iterator[None]:
    token = variable.set(value)
    try:
        yield
    finally:
        variable.reset(token)
