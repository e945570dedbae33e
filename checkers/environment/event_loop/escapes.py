"""Notices when a program leaves its simulation: by a real socket, a thread, a process, or code that never yields."""

from __future__ import annotations

import os
import signal
import stat
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
from types import FrameType
from typing import Any, Final, NoReturn

from logproof.checkers.environment.event_loop.places import calling_line
from logproof.checkers.environment.event_loop.world import World

STALL_SECONDS = 15
"""How many real seconds code may run or block without yielding to the event loop."""
LIBRDKAFKA: Final = "uses librdkafka, which has threads and sockets of its own"
ESCAPING_EVENTS: Final = {
    **dict.fromkeys(("socket.connect", "socket.sendto"), "uses a real socket"),
    **dict.fromkeys(("socket.getaddrinfo", "socket.gethostbyname"), "looks up a host for a real socket"),
    **dict.fromkeys(("_thread.start_new_thread", "_thread.start_joinable_thread"), "starts a thread"),
    **dict.fromkeys(("subprocess.Popen", "os.system", "os.fork", "os.exec", "os.posix_spawn"), "starts a process"),
}
"""Python's audit events. Each is raised before the call has any effect."""


class Watched(threading.local):
    """The world whose code a thread runs now."""

    world: World | None = None


WATCHED: Final = Watched()


def escape(world: World, action: str, line: str = "") -> NoReturn:
    """End a run in which the program does something that is not simulated."""
    line = line or calling_line()
    place = f", at {line}" if line else ""
    world.give_up(f"it leaves the simulation, since it {action}{place}")


@contextmanager
def watching(world: World | None) -> Iterator[None]:
    """Within this context, the code of this thread belongs to a world, or to none."""
    before = WATCHED.world
    WATCHED.world = world
    try:
        yield
    finally:
        WATCHED.world = before


@cache
def install_audit_hook() -> None:
    """Install the hook that notices escapes. Python can't remove a hook, so one serves all worlds."""
    # When Python ends, the hook still runs after the globals of this module have become None.
    escaping_events = ESCAPING_EVENTS
    watched = WATCHED

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in escaping_events and watched.world is not None:
            escape(watched.world, escaping_events[event])
        if event == "import" and arguments[0] == "confluent_kafka" and watched.world is not None:
            escape(watched.world, LIBRDKAFKA)

    sys.addaudithook(audit)


def open_sockets() -> set[int]:
    """The descriptors of this process that are sockets."""
    sockets = set[int]()
    for descriptor in map(int, os.listdir("/dev/fd")):  # noqa: PTH208 - these are numbers
        with suppress(OSError):
            if stat.S_ISSOCK(os.fstat(descriptor).st_mode):
                sockets.add(descriptor)
    return sockets


def refuse_new_sockets(world: World, sockets_before: set[int]) -> None:
    """End the run if a socket was opened. Libraries in C do that without an audit event."""
    if open_sockets() - sockets_before:
        world.give_up("it leaves the simulation, since it has opened a real socket, maybe in a library in C")


def is_in_debugger(frame: FrameType | None) -> bool:
    while frame is not None:
        if frame.f_globals.get("__name__", "").startswith(("bdb", "pdb", "_pydevd", "pydevd")):
            return True
        frame = frame.f_back
    return False


@contextmanager
def limit_stalls(world: World) -> Iterator[None]:
    """End a run whose event loop does not get its turn. Only a signal can interrupt such code."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    last_turns = 0
    stalled_seconds = 0

    def check(_number: int, frame: FrameType | None) -> None:
        nonlocal last_turns, stalled_seconds
        is_stalled = last_turns == world.turns and WATCHED.world is world and not is_in_debugger(frame)
        stalled_seconds = stalled_seconds + 1 if is_stalled else 0
        last_turns = world.turns
        if stalled_seconds >= STALL_SECONDS:
            line = calling_line(frame) or "a line of a library"
            world.give_up(f"it has not yielded to the event loop for {STALL_SECONDS} s, at {line}")

    previous_handler = signal.signal(signal.SIGALRM, check)
    previous_timer = signal.setitimer(signal.ITIMER_REAL, 1, 1)  # once a second
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, *previous_timer)
        signal.signal(signal.SIGALRM, previous_handler)
