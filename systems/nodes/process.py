"""A node, and the processes that it runs one after the other."""

import asyncio
from collections.abc import Awaitable, Callable
from contextvars import Context, ContextVar
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Literal

lazy from logproof.checkers.host.memory.changes import Memory
lazy from logproof.checkers.simulator.run import Role


class Crash(BaseException):
    """Ends the code of a process that is killed between two of its operations."""


@dataclass(eq=False)
class Process:
    """One life of a node, from its start to its crash."""

    node: Node
    status: Literal["running", "paused", "crashed"] = "running"
    held: list[asyncio.Handle] = field(default_factory=list)
    """The callbacks that were due while it did not run. They keep its tasks alive, so that no `finally` runs."""


PROCESS: Final[ContextVar[Process | None]] = ContextVar("process", default=None)


def process_of(context: Context) -> Process | None:
    """The process to which some code belongs. The test itself belongs to none."""
    return context.get(PROCESS)


def is_crashing() -> bool:
    """Whether the running code belongs to a process that was just killed. Nothing that it does may have an effect."""
    process = PROCESS.get()
    return process is not None and process.status == "crashed"


class Node:
    """A machine with a program and a disk. The program is called again after each crash."""

    name: str
    """The name in the story of a failure."""
    number: int
    """The number by which a fault names it: 0 for the first node that was started."""
    restarts: int
    """How often its program was started again."""

    def __init__(
        self, name: str, number: int, role: Role, main: Callable[[Node], Awaitable[object]], folder: Callable[[], Path]
    ) -> None:
        """`nodes.start` makes a node."""
        self.name = name
        self.number = number
        self.restarts = 0
        self._role = role
        self._main = main
        self._folder = folder
        self._outside: list[Path] = []
        """The files outside its folder that have no state."""
        self._keeps: tuple[str, ...] = ()
        """The variables that may survive its crashes."""
        self._memory: Memory | None = None
        self._process = Process(self)

    @property
    def folder(self) -> Path:
        """Its directory. After a crash of the machine, the files have what was flushed with `os.fsync`."""
        return self._folder()

    @property
    def is_running(self) -> bool:
        """Whether it is neither crashed nor paused."""
        return self._process.status == "running"
