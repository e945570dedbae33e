"""The threads of a simulated process. They run one at a time, in an order that the choices decide.

A background thread gives way where it waits for a lock, a queue or a sleep. It may also be interrupted before it takes
a lock, and between two lines of the user's code. The main thread gives way only where it waits.

Left out: a switch within a line, or between two lines of a library; an interruption of the main thread.
"""

import _thread
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context, copy_context
from functools import partial
from math import inf
from types import FrameType
from typing import Any, Final

from logproof.checkers.host.places import calling_line, is_users_frame
from logproof.checkers.host.watched_world import WATCHED, watching
from logproof.systems.event_loop.escapes import escape
from logproof.systems.event_loop.stalls import STALL_SECONDS, PollingClock, StallClock
from logproof.systems.event_loop.world import PAUSES, NoVerdict, World

SLICES: Final = (inf, inf, inf, inf, 1, 2, 3, 4, 5, 6, 8, 12, 20, 50)
"""After how many lines and locks a thread is interrupted."""
SLEEP_SECONDS_MIN: Final = 0.0001
"""Otherwise a thread that polls with `sleep(0)` would stop time."""
ENDINGS_MAX: Final = 100
"""A thread that has caught the end of its run so often is left to wait for ever."""
REAL_START: Final = threading.Thread.start
REAL_JOIN: Final = threading.Thread.join
REAL_ACQUIRE: Final = _thread.LockType.acquire
Condition = Callable[[], bool]


def never() -> bool:
    return False


def trace_both(own: Any, foreign: Any, frame: FrameType, event: str, argument: object) -> Any:
    """A function for `sys.settrace` that stands for two. Either may be None."""
    hook = sys.gettrace()
    foreign = foreign and foreign(frame, event, argument)
    if sys.gettrace() is not hook:  # coverage.py puts itself back when it is called
        sys.settrace(hook)
    own = own and own(frame, event, argument)
    if own:
        frame.f_trace_lines = True  # coverage.py turns that off in files that it does not measure
    return partial(trace_both, own, foreign) if own or foreign else None


class BackgroundThread:
    """A real thread that runs only while the main thread waits for it."""

    def __init__(self, threads: Threads, thread: threading.Thread, name: str) -> None:
        self.thread = thread
        self.name = name
        self.is_daemon = thread.daemon
        self.context: Context | None = copy_context()
        """The context of the code for which it works."""
        self.wake_at = inf
        self.condition: Condition | None = None
        """What it waits for, besides the time `wake_at`."""
        self.has_ended = False
        self._threads = threads
        self._steps_left = inf
        self.library_locks = set[Any]()
        """The locks from before the simulation that a library has taken in this thread, and may still hold."""
        self._endings = 0
        self._may_run = taken_lock()
        self._has_yielded = taken_lock()

    def start(self) -> None:
        thread: Any = self.thread
        run = thread.run
        thread.run = lambda: self._run(run)
        thread.daemon = True  # one that never ends must not keep Python from ending
        with watching(None):
            REAL_START(thread)

    @property
    def line(self) -> str:
        """The user's innermost line at which it waits. It is empty if there is none."""
        frame = sys._current_frames().get(self.thread.ident or 0)
        return calling_line(frame) if frame is not None else ""

    def advance(self, steps: float) -> None:
        """Let it run until it waits, ends, or has taken some steps. The main thread calls this."""
        self._steps_left = steps
        stall = StallClock(self.thread)
        with watching(None):
            self._may_run.release()
            while not REAL_ACQUIRE(self._has_yielded, timeout=1):
                frame = sys._current_frames().get(self.thread.ident or 0)
                if stall.is_too_long(frame):
                    reason = "has a thread that runs on, or that waits for something other than a lock or a queue"
                    escape(self._threads.world, reason, frame)
            if self.has_ended:
                REAL_JOIN(self.thread)

    # -- what its own thread calls

    def _run(self, run: Callable[[], None]) -> None:
        REAL_ACQUIRE(self._may_run)
        try:
            with watching(self._threads.world), suppress(NoVerdict):
                foreign = sys.gettrace()  # of a debugger, or of a tool for coverage
                sys.settrace(self._trace_call if foreign is None else partial(trace_both, self._trace_call, foreign))
                if not self._threads.is_over:
                    run()
        except BaseException as error:  # noqa: BLE001 - as Python does
            if not self._threads.takes_error(error):
                threading.excepthook(threading.ExceptHookArgs((type(error), error, error.__traceback__, self.thread)))
        finally:
            sys.settrace(None)
            del self.thread.run
            self.has_ended = True
            self._has_yielded.release()

    def _trace_call(self, frame: FrameType, _event: str, _argument: object) -> Any:
        is_import = frame.f_code.co_name == "<module>"
        return self._trace_line if is_users_frame(frame) and not is_import else None

    def _trace_line(self, _frame: FrameType, event: str, _argument: object) -> Any:
        if event == "line" and WATCHED.world is not None:
            self.count_step()
        return self._trace_line

    def count_step(self) -> None:
        """Give way if its slice is over, unless it holds a lock that all nodes share, such as that of `logging`."""
        self._steps_left -= 1
        if self._steps_left >= 0 or self._threads.is_over:
            return
        self.library_locks = set(filter(is_locked, self.library_locks))
        if not self.library_locks:
            self.wait(inf, lambda: True)

    def wait(self, deadline: float, condition: Condition) -> None:
        """Give way until a deadline, or until a condition has been true. Raises NoVerdict when the run is over."""
        if not self._threads.is_over:
            self.wake_at = max(deadline, self._threads.world.now + SLEEP_SECONDS_MIN)
            self.condition = condition
            self._give_way()
        if self._threads.is_over and not condition():
            self._endings += 1
            if self._endings > ENDINGS_MAX:
                self._give_way()
            raise NoVerdict("the run is over")

    def _give_way(self) -> None:
        self._has_yielded.release()
        REAL_ACQUIRE(self._may_run)


class Threads:
    """The background threads of a world."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.alive: list[BackgroundThread] = []
        self.running: BackgroundThread | None = None
        self.executors: dict[Any, Any] = {}
        """For each executor of the program, the one that stands in for it in this run."""
        self.is_over = False
        self.is_held: Callable[[Context], bool] = lambda _context: False
        """Whether the code of a context must not run now, such as that of a node which has crashed."""
        self.on_switch: Callable[[BackgroundThread], None] = lambda _thread: None
        self.takes_error: Callable[[BaseException], bool] = lambda _error: False
        """Gets the exception that has ended a thread, and returns whether it has dealt with it."""
        self._count = 0
        self._lost = set[threading.Thread]()
        """The threads for which the main thread has stopped waiting, because of a stall or of Ctrl-C."""

    def start(self, thread: threading.Thread) -> None:
        if thread.ident is not None:
            raise RuntimeError("threads can only be started once")
        self._count += 1
        background = BackgroundThread(self, thread, f"Thread-{self._count}")
        background.condition = lambda: True
        background.start()
        self.alive.append(background)

    def join(self, thread: threading.Thread, deadline: float) -> None:
        self.wait(deadline, lambda: all(other.thread is not thread for other in self.alive))

    def wait(self, deadline: float, condition: Condition) -> None:
        """Let the other threads run until a deadline, or until a condition has been true. Raises Deadlock."""
        if self._lost and threading.current_thread() in self._lost:
            raise NoVerdict("the run is over")
        if self.running is not None:
            self.running.wait(deadline, condition)
            return
        world = self.world
        polling = PollingClock()
        while not condition() and world.now < deadline:
            if self.alive and polling.is_too_long():
                world.give_up(f"its threads have polled for {STALL_SECONDS} s, in which the main thread got no turn")
            self._notice_conditions()
            wake_at = min((thread.wake_at for thread in self.alive if self._may_run(thread)), default=inf)
            if wake_at > world.now:
                world.wait(min(wake_at, deadline))
            self.run_due()

    def run_due(self) -> None:
        """Let each thread run once whose time has come."""
        if self.running is not None:
            return
        self._notice_conditions()
        world = self.world
        due = [thread for thread in self.alive if thread.wake_at <= world.now]
        while due:
            thread = due.pop(world.choose(len(due), "order of threads") if len(due) > 1 else 0)
            if self._may_run(thread):
                world.count_turn()
                self._advance(thread, SLICES[world.choose(len(SLICES), "slice of a thread")])
                self.on_switch(thread)

    def finish(self) -> None:
        """Wait for the executors, and for each thread that is no daemon, as Python does at its exit."""
        for executor in self.executors.values():
            executor.shutdown(wait=False)
        self.wait(inf, lambda: all(thread.is_daemon for thread in self.alive))

    def abandon(self) -> None:
        """End all threads, by an exception where they wait."""
        self.is_over = True
        for executor in self.executors.values():
            executor.shutdown(wait=False, cancel_futures=True)
        try:
            self._end_threads()
        except KeyboardInterrupt:
            self._end_threads()  # a fixture or an exit handler may join the remaining ones
            raise

    def _end_threads(self) -> None:
        while self.alive:
            with suppress(NoVerdict):
                self._advance(self.alive.pop(0), inf)

    def _may_run(self, thread: BackgroundThread) -> bool:
        return thread.context is None or not self.is_held(thread.context)

    def _notice_conditions(self) -> None:
        for thread in self.alive:
            if thread.condition is not None and thread.condition():
                thread.condition = None
                thread.wake_at = min(thread.wake_at, self.world.now + self.world.delay("delay of a thread", PAUSES))

    def _advance(self, thread: BackgroundThread, steps: float) -> None:
        self.running = thread
        is_stalled = True
        try:
            thread.advance(steps)
            is_stalled = False
        finally:
            if is_stalled:
                self._lost.add(thread.thread)
            self.running = None
            if (thread.has_ended or is_stalled) and thread in self.alive:
                self.alive.remove(thread)


def threads_of(world: World) -> Threads:
    """The threads of a world. A world without any does not pay for them."""
    threads = started_threads(world)
    if threads is None:
        threads = Threads(world)
        world.threads = threads
        world.on_threads()
    return threads


def started_threads(world: World) -> Threads | None:
    """The threads of a world, if it has ever had any."""
    return world.threads if isinstance(world.threads, Threads) else None


def running_thread(world: World) -> BackgroundThread | None:
    """The background thread whose turn it is, or None in the turn of the main thread."""
    return world.threads.running if isinstance(world.threads, Threads) else None


def taken_lock() -> _thread.LockType:
    lock = _thread.allocate_lock()
    REAL_ACQUIRE(lock)
    return lock


class Lock:
    """Stands in for `threading.Lock`. Conditions, events, semaphores, queues and futures are built on it.

    For code that belongs to no world, it is an ordinary lock.
    """

    def __init__(self) -> None:
        self.real = _thread.allocate_lock()

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002 - as in Python
        world = WATCHED.world
        if world is None or not blocking:
            return REAL_ACQUIRE(self.real, blocking, timeout)
        if (running := running_thread(world)) is not None:
            running.count_step()
        return take_lock(world, self.real, REAL_ACQUIRE, timeout)

    __enter__ = acquire

    def release(self) -> None:
        self.real.release()

    def __exit__(self, *_error: object) -> None:
        self.real.release()

    def locked(self) -> bool:
        return self.real.locked()

    def _at_fork_reinit(self) -> None:
        self.real = _thread.allocate_lock()


def take_lock(world: World, lock: Any, acquire: Callable[..., bool], timeout: float) -> bool:
    """Take a real lock with its real method, and let the other threads run while it is held."""
    deadline = inf if timeout < 0 else world.now + timeout
    while not acquire(lock, blocking=False):
        if world.now >= deadline:
            return False
        threads = started_threads(world)
        is_alone = threads is None or not (threads.alive or threads.running)
        if deadline == inf and is_alone:  # only a thread outside can release it
            return acquire(lock)
        threads_of(world).wait(deadline, lambda: not is_locked(lock))
    return True


def is_locked(lock: Any) -> bool:
    """Whether any thread holds a lock."""
    return bool(lock.locked())
