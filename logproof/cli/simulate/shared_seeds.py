"""Shares random runs out to processes, of this machine or of a Dask cluster. The order stays the same."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor
from contextlib import AbstractContextManager
from typing import TypeVar

from logproof.checkers.host.worker_processes import process_pool

S = TypeVar("S")
T = TypeVar("T")
TASKS_AT_ONCE = 16
"""A process gets this many tasks before the results of all are looked at."""


def share_out(run_one: Callable[[S], T], tasks: Sequence[S], arguments: Namespace) -> Iterator[T]:
    """The results of all tasks, such as seeds, in their order, whatever the number of processes in `arguments`."""
    if arguments.executor is None and (arguments.jobs == 1 or len(tasks) == 1):
        yield from map(run_one, tasks)
        return
    with open_pool(arguments) as pool:
        for start in range(0, len(tasks), TASKS_AT_ONCE * arguments.jobs):
            at_once = tasks[start : start + TASKS_AT_ONCE * arguments.jobs]
            yield from pool.map(run_one, at_once, chunksize=TASKS_AT_ONCE // 4)


def open_pool(arguments: Namespace) -> AbstractContextManager[Executor]:
    """Processes that do many tasks each, since a run is short."""
    if arguments.executor is None:
        return process_pool(arguments.jobs)
    from logproof.checkers.host.dask_workers import DaskWorkers  # noqa: PLC0415 - it looks at all files of logproof

    return DaskWorkers(arguments.executor)
