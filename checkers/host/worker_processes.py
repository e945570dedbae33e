"""Processes that share work out, on this machine or on those of a Dask cluster.

Ctrl-C is for the program that started the processes, which then ends them. If it dies, they end by themselves.

On Linux, one process imports what most tasks need, and each worker starts as a copy of it. That takes a tenth of the
time of a fresh process. Some libraries of macOS don't survive it.
"""

import gc
import multiprocessing
import os
import signal
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future, ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from multiprocessing import forkserver, resource_tracker, util
from multiprocessing.connection import Connection, wait
from threading import Lock, Thread, get_ident
from typing import Any, Final

lazy from logproof.checkers.host.dask_workers import DaskWorkers

RECORDING: Final = "logproof.checkers.host.recording"
BEFORE_ENGINES: Final = "numpy", "llvmlite.binding", "msgspec", "z3", RECORDING
ENGINES: Final = (
    "logproof.checkers.verify.results.runner",
    "logproof.checkers.explore.liveness.liveness",
    "logproof.checkers.explore.search.trace",
    "logproof.checkers.explore.symmetry.scalarsets",
)
"""What a worker has imported when it starts. A further module comes between the two, so it can watch the engines."""
READING_EXIT_CODES: Final = Lock()
"""Held to start or join a worker. A start reads the exit codes of all processes that have ended. The fork server sends
each only once, and `multiprocessing` gives 255 to the second of two threads that read it at the same time."""


class ProcessDied(Exception):
    """A process has ended before its task was done, for example because memory had run out."""


@dataclass(frozen=True)
class FamilyTask[T]:
    """A task that needs the same modules and machine code as others of its family, and does not disturb them."""

    family: str | None
    run: Callable[[], T]

    def __call__(self) -> T:
        return self.run()


def start_method(*preloaded: str) -> Any:
    """The context of `multiprocessing` that starts processes on this platform. See `prepare_processes`."""
    # A worker of Dask is a daemon, which may have no children. Ours are safe, since they end with their parent.
    if multiprocessing.current_process().daemon:
        multiprocessing.current_process().daemon = False
    if sys.platform != "linux":
        return multiprocessing.get_context("spawn")
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([*BEFORE_ENGINES, *preloaded, *ENGINES])
    start_fork_server()
    return context


def prepare_processes(module: str) -> None:
    """Let the process of which workers are copies import a module now, while this one does something else."""
    start_method(module)


def start_fork_server() -> None:
    """Start the process of which workers are copies. It inherits a blocked Ctrl-C, which would break its imports."""
    resource_tracker.ensure_running()  # its start unblocks the signal
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        with without_current_folder():
            forkserver.ensure_running()
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


@contextmanager
def without_current_folder() -> Iterator[None]:
    """Within this context, `multiprocessing` starts Python with -P, unless the current folder is in `sys.path`.

    Otherwise the fork server would look there first. Within a second checkout, the workers would run that one's code.
    """
    members = vars(util)
    usual_flags = members["_args_from_interpreter_flags"]
    if os.path.realpath(os.curdir) not in map(os.path.realpath, sys.path):
        members["_args_from_interpreter_flags"] = lambda: [*usual_flags(), "-P"]
    try:
        yield
    finally:
        members["_args_from_interpreter_flags"] = usual_flags


@contextmanager
def process_pool(processes: int, tasks_each: int | None = None) -> Iterator[ProcessPoolExecutor]:
    """A pool of fresh processes; each ends after `tasks_each` tasks, if that is given. An error ends all at once."""
    pool = ProcessPoolExecutor(processes, start_method(), initializer=follow_the_parent, max_tasks_per_child=tasks_each)
    try:
        yield pool
    except BaseException:
        for process in list((pool._processes or {}).values()):
            process.kill()
        raise
    finally:
        pool.shutdown(cancel_futures=True)


def follow_the_parent() -> None:
    """Leave Ctrl-C, which the terminal sends to every process, to the parent, and end when the parent has ended."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})
    Thread(target=end_with_parent, daemon=True).start()


def end_with_parent() -> None:
    """Wait until the parent process has ended, and end this one."""
    parent = multiprocessing.parent_process()
    if parent is not None:
        wait([parent.sentinel])
        os._exit(1)


class Worker:
    """A process that does tasks of one family, one after the other. Without a family, it does one task."""

    def __init__(self, family: str | None) -> None:
        self.family = family
        context = start_method()
        self._connection, other_end = context.Pipe()
        self.process = context.Process(target=serve_tasks, args=(other_end,))
        with READING_EXIT_CODES:
            self.process.start()
        other_end.close()

    def run[T](self, task: Callable[[], T]) -> T:
        """The result of a task. Raises its error, or ProcessDied."""
        try:
            self._connection.send(task)
            result, error = self._connection.recv()
        except EOFError, ConnectionError:
            exit_code = self._wait_for_exit()
            raise ProcessDied(f"its process ended with exit code {exit_code}") from None
        if error is not None:
            raise error
        return result  # type: ignore[no-any-return]

    def close(self) -> None:
        """Let the process end, and wait for that."""
        self._connection.close()
        self._wait_for_exit()

    def _wait_for_exit(self) -> int | None:
        """Wait until the process has ended, and return its exit code. Other workers can start meanwhile."""
        wait([self.process.sentinel])
        with READING_EXIT_CODES:
            self.process.join()
            exit_code: int | None = self.process.exitcode
        return exit_code


class FreshProcesses(Executor):
    """Does each task in a process of its own, several at a time. A process that dies takes no other task with it.

    Only a `FamilyTask` may get a process that has done another one.
    """

    def __init__(self, processes: int) -> None:
        self._threads = ThreadPoolExecutor(processes)
        self._worker_of_thread: dict[int, Worker] = {}
        self._has_ended = False

    def submit[**P, T](self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        """Do a task. Its future raises ProcessDied if the process ends too early."""
        family = function.family if isinstance(function, FamilyTask) else None
        return self._threads.submit(self._run, partial(function, *args, **kwargs), family)

    def _run[T](self, task: Callable[[], T], family: str | None) -> T:
        try:
            result = self._worker_for(family).run(task)
        except BaseException:
            self._close_worker()
            raise
        if family is None:
            self._close_worker()
        return result

    def _worker_for(self, family: str | None) -> Worker:
        worker = self._worker_of_thread.get(get_ident())
        if worker is None or worker.family != family:
            self._close_worker()
            worker = Worker(family)
            self._worker_of_thread[get_ident()] = worker
        if self._has_ended:  # while the process started, so `shutdown` may not have seen it
            worker.process.kill()
        return worker

    def _close_worker(self) -> None:
        if worker := self._worker_of_thread.pop(get_ident(), None):
            worker.close()

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:  # noqa: FBT001, FBT002
        """End all processes, whether they are done or not."""
        self._has_ended = True
        self._threads.shutdown(wait=False, cancel_futures=True)
        for worker in tuple(self._worker_of_thread.values()):
            worker.process.kill()
        self._threads.shutdown(wait=wait, cancel_futures=cancel_futures)
        if wait:
            for worker in self._worker_of_thread.values():
                worker.close()


def serve_tasks(connection: Connection) -> None:
    """Do the tasks that the parent sends, and send back the result and the error of each."""
    follow_the_parent()
    import_module(RECORDING)  # a process that is no copy has not done so yet
    gc.freeze()  # the garbage collector need not scan the imported modules, which stay anyway
    gc.set_threshold(1_000_000)  # few objects live that long, so the collector seldom scans one twice
    while True:
        try:
            task = connection.recv()
        except EOFError, ConnectionError:
            return
        try:
            connection.send((task(), None))
        except Exception as error:  # noqa: BLE001 - the parent raises it
            connection.send((None, error))


def call_in_fresh_process[T](task: Callable[[], T]) -> T:
    """The result of a task. Raises ProcessDied."""
    with FreshProcesses(1) as process:
        return process.submit(task).result()


def open_executor(address: str | None, processes: int) -> Executor:
    """A process for each task, here or on the workers of the Dask cluster at an address. Raises UserError.

    A Dask worker must not call Z3 itself: its other threads also collect garbage, and would free terms while Z3 works.
    Leaving the `with` of the executor ends all tasks, except those that a Dask worker has started.
    """
    if address is None:
        return FreshProcesses(processes)
    return DaskWorkers(address, call_in_fresh_process)
