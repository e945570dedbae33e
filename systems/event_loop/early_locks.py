"""Simulates the locks that were made before the simulation began, such as a lock that a class creates at import.

Such a lock can be stored anywhere, so the methods of its type are replaced, and the lock itself stays.

Left out: a bound method that was stored earlier, as in `acquire = lock.acquire`.
"""

import _thread
import sys
import threading
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from types import FrameType
from typing import Any, Final

from logproof.checkers.host.places import is_users_frame
from logproof.checkers.host.watched_world import WATCHED
from logproof.systems.event_loop.threads import is_locked, running_thread, take_lock
from logproof.systems.event_loop.type_methods import replace_methods
from logproof.systems.event_loop.world import World

REAL_ACQUIRES: Final[dict[type, Any]] = {kind: kind.acquire for kind in (_thread.LockType, _thread.RLock)}
FORWARDERS: Final = ("Condition.", "_BaseExitStack.", "restore_lock")
"""The functions that take a lock on behalf of their caller."""
TAKEN_BY_USER: Final[dict[Any, bool]] = {}
"""The locks that the current run was the last to take, and for each whether the user's code took it."""


def simulate_early_locks(stack: ExitStack) -> None:
    """Replace the methods that take a lock, until the stack closes."""
    for kind, real in REAL_ACQUIRES.items():
        replace_methods(stack, kind, dict.fromkeys(("acquire", "__enter__"), simulated_acquire(real)))
    # A condition stores bound methods of its lock. A property of the class takes precedence over them.
    methods = {
        "acquire": property(lambda condition: condition._lock.acquire, partial(store, "acquire")),
        "_acquire_restore": property(
            lambda condition: partial(restore_lock, condition._lock), partial(store, "_acquire_restore")
        ),
    }
    replace_methods(stack, threading.Condition, methods)


def store(name: str, owner: object, value: object) -> None:
    vars(owner)[name] = value


def restore_lock(lock: Any, state: Any) -> None:
    """Take the lock of a condition again after a wait."""
    if isinstance(lock, _thread.RLock):
        depth, _owner = state
        for _ in range(depth):
            lock.acquire()
    elif hasattr(lock, "_acquire_restore"):
        lock._acquire_restore(state)
    else:
        lock.acquire()


def simulated_acquire(real: Callable[..., bool]) -> Callable[..., bool]:
    def acquire(lock: Any, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002 - as in Python
        world = WATCHED.world
        if world is None:
            is_taken = real(lock, blocking, timeout)
            if is_taken:
                TAKEN_BY_USER.pop(lock, None)
            return is_taken
        is_of_user = is_called_by_user(sys._getframe(1))
        running = running_thread(world)
        if running is not None and is_of_user:
            running.count_step()
        if blocking and (is_of_user or lock in TAKEN_BY_USER):
            is_taken = take_lock(world, lock, real, timeout)
        else:  # a thread outside the simulation may hold the lock of a library
            is_taken = real(lock, blocking, timeout)
        if is_taken:
            TAKEN_BY_USER[lock] = is_of_user
            if running is not None and not is_of_user:
                running.library_locks.add(lock)
        return is_taken

    return acquire


def is_called_by_user(frame: FrameType) -> bool:
    while frame.f_back is not None and frame.f_code.co_qualname.startswith(FORWARDERS):
        frame = frame.f_back
    return is_users_frame(frame)


def free_early_locks(world: World) -> None:
    """Free the user's locks that the threads of a finished run still hold, so that the next run can take them."""
    for lock, is_of_user in list(TAKEN_BY_USER.items()):
        if world.threads is not None and is_of_user and is_locked(lock):
            lock._at_fork_reinit()
    TAKEN_BY_USER.clear()
