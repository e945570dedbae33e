"""The exceptions that nobody handles in a node's tasks, callbacks and threads. asyncio would at most log them."""

from __future__ import annotations

import asyncio
import traceback
from collections.abc import Iterator
from typing import Any, NamedTuple

from logproof.checkers.host.places import describe_line, is_users_frame
from logproof.systems.nodes.process import Crash, Process

MESSAGE_LENGTH_MAX = 200


class Raised(NamedTuple):
    """An exception that has ended a task, a callback or a thread."""

    process: Process
    error: BaseException
    task: asyncio.Task[Any] | None

    @property
    def origin(self) -> str:
        """The kind of the exception, and the last line of the user's code on its way."""
        frames = traceback.walk_tb(self.error.__traceback__)
        lines = [describe_line(frame.f_code.co_filename, line) for frame, line in frames if is_users_frame(frame)]
        return " at ".join([type(self.error).__name__, *lines[-1:]])

    def __str__(self) -> str:
        return f"unhandled in {self.process.node.name}: {self.origin}: {str(self.error)[:MESSAGE_LENGTH_MAX]}"


class Exceptions:
    """The exceptions of one run."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop: Any = loop
        self._raised: list[Raised] = []

    def note(self, process: Process, error: BaseException, task: asyncio.Task[Any] | None = None) -> None:
        """What a process raises while it crashes is due to the simulation."""
        if process.status != "crashed" and not isinstance(error, Crash | asyncio.CancelledError):
            self._raised.append(Raised(process, error, task))

    def unhandled(self) -> Iterator[Raised]:
        """The exception of a task counts unless somebody has got it, or is about to."""
        for raised in self._raised:
            task = raised.task
            due = (*raised.process.held, *self._loop._ready) if task is not None and task._log_traceback else ()
            is_awaited = any(argument is task for handle in due for argument in handle._args or ())
            if task is None or (task._log_traceback and not is_awaited):
                yield raised
