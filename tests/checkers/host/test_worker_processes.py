"""Work is shared out to processes."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from functools import partial
from multiprocessing import forkserver
from pathlib import Path
from threading import Thread

import pytest

from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.host.worker_processes import FamilyTask, FreshProcesses, ProcessDied, Worker

ROOT = Path(__file__).parents[3]
PARENT = """
import os, signal
from logproof.checkers.host.worker_processes import process_pool

if __name__ == "__main__":
    with process_pool(1) as pool:
        print(pool.submit(os.getpid).result(), flush=True)
        pool.submit(signal.pause)
        signal.pause()
"""
"""A program whose worker has something to do when the program is killed."""


def test_each_task_has_its_own_process_and_its_own_fate() -> None:
    with FreshProcesses(2) as executor:
        tasks = [executor.submit(os.getpid), executor.submit(os.getpid), executor.submit(int, "x")]
        died, endless = executor.submit(signal.raise_signal, signal.SIGKILL), executor.submit(signal.pause)
        assert len({tasks[0].result(), tasks[1].result(), os.getpid()}) == 3
        with pytest.raises(ValueError, match="invalid literal"):
            tasks[2].result()
        with pytest.raises(ProcessDied, match="exit code -9"):
            died.result()
        assert not endless.done()
    assert isinstance(endless.exception(), ProcessDied)


@pytest.mark.skipif(sys.platform != "linux", reason="only there do workers come from a fork server")
def test_a_process_that_starts_does_not_take_the_exit_code_of_another(monkeypatch) -> None:
    """Each start asks all other processes whether they have ended, and an exit code can be read only once."""
    dying = Worker(None)
    read_number = forkserver.read_signed
    starts_another = Thread(target=lambda: Worker(None).close())

    def read_after_a_start(descriptor):
        if descriptor == dying.process.sentinel and starts_another.ident is None:
            starts_another.start()
            starts_another.join(0.5)  # it may rightly wait for this read
        return read_number(descriptor)

    monkeypatch.setattr(forkserver, "read_signed", read_after_a_start)
    with pytest.raises(ProcessDied, match="exit code -9"):
        dying.run(partial(signal.raise_signal, signal.SIGKILL))
    starts_another.join()


def test_only_tasks_of_one_family_share_a_process_and_only_until_one_fails() -> None:
    first, second, alone = (FamilyTask(family, os.getpid) for family in ("first", "second", None))
    raises = FamilyTask("first", partial(int, "x"))
    dies = FamilyTask("first", partial(signal.raise_signal, signal.SIGKILL))
    with FreshProcesses(1) as executor:
        tasks = [executor.submit(task) for task in (first, first, raises, first, dies, first, alone, alone, second)]
        pids = [task.result() for task in tasks if task.exception() is None]
    assert [pids.index(pid) for pid in pids] == [0, 0, 2, 3, 4, 5, 6]
    with pytest.raises(ProcessLookupError):
        os.kill(pids[-1], 0)


def test_a_process_that_is_just_starting_ends_with_the_others() -> None:
    with FreshProcesses(1) as executor:
        endless = executor.submit(signal.pause)
    assert endless.cancelled() or isinstance(endless.exception(), ProcessDied)


@pytest.mark.deep
def test_workers_end_when_their_program_is_killed() -> None:
    environment = os.environ | {"LOGPROOF_CACHE": str(cache_folder()), "PYTHONPATH": str(ROOT)}
    program = [sys.executable, "-c", PARENT]
    with subprocess.Popen(program, env=environment, stdout=subprocess.PIPE, text=True) as parent:  # noqa: S603
        assert parent.stdout is not None
        os.kill(int(parent.stdout.readline()), 0)
        parent.kill()
        assert parent.stdout.read() == ""  # the pipe ends when all processes have ended that have it
