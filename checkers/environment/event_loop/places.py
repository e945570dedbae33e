"""Finds the user's own lines in a stack, and in the tasks of an event loop."""

from __future__ import annotations

import asyncio
import inspect
import linecache
import os
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import FrameType
from typing import Any, Final

STANDARD_LIBRARY: Final = Path(os.__file__).parent


@cache
def is_users(file: str, module: str) -> bool:
    """Whether some code belongs neither to Python, nor to an installed library, nor to logproof."""
    if file.startswith("<") or module.startswith("logproof."):
        return False
    path = Path(file)
    is_installed = "site-packages" in path.parts or "dist-packages" in path.parts
    return path.suffix == ".py" and not is_installed and not path.is_relative_to(STANDARD_LIBRARY)


def is_users_frame(frame: FrameType) -> bool:
    return is_users(frame.f_code.co_filename, frame.f_globals.get("__name__", ""))


@cache
def describe_line(file: str, line: int) -> str:
    """The file, the number of a line, and its text."""
    relative = os.path.relpath(file)
    name = file if relative.startswith("..") else relative
    return f"{name}:{line}: {linecache.getline(file, line or 0).strip()}"


def calling_line(frame: FrameType | None = None) -> str:
    """The user's innermost line in a stack, by default the current one. It is empty if there is none."""
    frame = frame or inspect.currentframe()
    while frame is not None and frame.f_code is not asyncio.Handle._run.__code__:
        if is_users_frame(frame):
            return describe_line(frame.f_code.co_filename, frame.f_lineno)
        frame = frame.f_back
    return ""


def waiting_line(task: asyncio.Task[Any]) -> str:
    """The user's innermost line at which a task waits. It is empty if there is none."""
    line = ""
    awaited: object = task.get_coro()
    while (frame := getattr(awaited, "cr_frame", None)) is not None:
        if is_users_frame(frame):
            line = describe_line(frame.f_code.co_filename, frame.f_lineno)
        awaited = getattr(awaited, "cr_await", None)
    return line


def waiting_tasks(loop: asyncio.AbstractEventLoop) -> Iterator[str]:
    """Where each task with code of the user's waits."""
    for task in sorted(asyncio.all_tasks(loop), key=lambda task: task.get_name()):
        if line := waiting_line(task):
            yield f"{task.get_name()} waits at {line}"
