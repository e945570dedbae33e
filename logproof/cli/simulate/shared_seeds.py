"""Shares random runs out to processes, of this machine or of a Dask cluster. The order stays the same."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from typing import TypeVar

from logproof.checkers.worker_processes import open_executor, process_pool

S = TypeVar("S")
T = TypeVar("T")
TASKS_AT_ONCE = 16
"""A process gets so many tasks before the results of all are looked at."""


def share_out(run_one: Callable[[S], T], tasks: Sequence[S], arguments: Namespace) -> Iterator[T]:
    """The results of all tasks, such as seeds, in their order, whatever the number of processes in `arguments`."""
    if arguments.executor is None and (arguments.jobs == 1 or len(tasks) == 1):
        yield from map(run_one, tasks)
        return
    local = arguments.executor is None
    with process_pool(arguments.jobs) if local else open_executor(arguments.executor, arguments.jobs) as pool:
        for start in range(0, len(tasks), TASKS_AT_ONCE * arguments.jobs):
            at_once = tasks[start : start + TASKS_AT_ONCE * arguments.jobs]
            yield from pool.map(run_one, at_once, chunksize=TASKS_AT_ONCE // 4)
