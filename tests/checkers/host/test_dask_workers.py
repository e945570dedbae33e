"""The result of a Dask worker counts only if it has the same cache key."""

import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import Future, wait
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from logproof.checkers.host import dask_workers
from logproof.checkers.host.cache_key.code import folders
from logproof.checkers.host.worker_processes import ProcessDied, open_executor, process_pool
from logproof.checkers.results.verdict import UserError
from logproof.cli.main import main
from tests.local_dask import local_cluster


@pytest.mark.parametrize("address", ["localhost:8786", "dask://localhost", "dask://:8786", "dask://host:port"])
def test_an_address_that_is_none_is_refused(address):
    with pytest.raises(UserError, match=r"write the address of a Dask scheduler, as in dask://localhost:8786$"):
        open_executor(address, 1)


def executor_of(monkeypatch, respond, workers=("one",)):
    """An executor whose cluster is a stand-in: `respond(future, result, code)` completes a task, or does not."""

    def submit(function, task):
        future = Future()
        respond(future, *function(task))
        return future

    tasks = SimpleNamespace(submit=submit)
    client = SimpleNamespace(get_executor=lambda **_: tasks, nthreads=lambda: workers, close=lambda: None)
    monkeypatch.setattr(dask_workers, "connect", lambda _: client)
    return open_executor("dask://localhost:1", 1)


def test_a_result_of_the_same_code_is_accepted_and_one_of_other_code_is_not(monkeypatch):
    def respond(future, result, code):
        future.set_result((result, code | ({"logproof.checkers.results.verdict": "other"} if result else {})))

    with executor_of(monkeypatch, respond) as executor:
        assert executor.submit(int, "0").result() == 0
        with pytest.raises(
            UserError, match=r"a worker has another version of logproof\.checkers\.results\.verdict than"
        ):
            executor.submit(int, "1").result()


def test_a_task_does_not_run_among_the_threads_of_the_worker(monkeypatch):
    with executor_of(monkeypatch, lambda future, *response: future.set_result(response)) as executor:
        assert executor.submit(os.getpid).result() != os.getpid()


def test_tasks_do_not_wait_for_ever_without_a_worker(monkeypatch):
    monkeypatch.setattr(dask_workers, "SECONDS_WITHOUT_WORKERS_MAX", 0)
    with executor_of(monkeypatch, lambda *_: None, workers=()) as executor:
        assert "no Dask worker is left" in str(executor.submit(int, "0").exception())


# ------------------------------------------------------------------------------------------------- with Dask itself


def two_processes():
    """The number of different processes that a task gets for its own tasks."""
    with process_pool(2, tasks_each=1) as pool:
        return len({pool.submit(os.getpid).result() for _ in range(2)})


@contextmanager
def cluster_of(workers):
    with local_cluster(workers) as cluster:
        yield cluster.scheduler_address.replace("tcp://", "dask://")


def test_a_search_a_simulation_and_verify_run_on_dask(capsys):
    def output_of(*words):
        assert main(list(words)) == 0
        return capsys.readouterr().out

    search = "explore", "retention", "--json"
    simulation = "simulate", "controllers", "--seeds", "2", "--json"
    with cluster_of(1) as address:
        for words, count in (search, "distinct_states"), (simulation, "events"):
            on_dask = json.loads(output_of(*words, "--executor", address))
            assert on_dask[count] == json.loads(output_of(*words))[count] > 0
        assert "PART-3" in output_of("verify", "PART-3", "--quick", "--fresh", "--executor", address)


@pytest.mark.deep
def test_dask_runs_tasks_that_start_processes_themselves():
    with cluster_of(2) as address, open_executor(address, 1) as executor:
        tasks = [executor.submit(two_processes) for _ in range(3)]
        wait(tasks)
        assert [task.result() for task in tasks] == [2, 2, 2]
        assert isinstance(executor.submit(int, "x").exception(), ValueError)
        assert isinstance(executor.submit(os.abort).exception(), ProcessDied)
    with pytest.raises(UserError, match=r"no Dask scheduler responds there$"):
        open_executor(address, 1)


@pytest.mark.deep
def test_verify_has_no_verdict_from_a_worker_with_other_code_or_without_a_worker(tmp_path, monkeypatch, capsys):
    for name, folder in folders().items():
        shutil.copytree(folder, tmp_path.joinpath(*name.split(".")), dirs_exist_ok=True)
    spec = tmp_path / "logproof" / "checkers" / "prove" / "proofs" / "theory" / "cap.py"
    text = spec.read_text()
    spec.write_text(f"{text}\nOTHER = True\n")
    monkeypatch.setattr(dask_workers, "SECONDS_WITHOUT_WORKERS_MAX", 8)
    with cluster_of(0) as address:
        verify = ["verify", "CAP-1", "--quick", "--fresh", "--executor", address]
        command = [sys.executable, "-m", "distributed.cli.dask_worker", address.replace("dask", "tcp"), "--no-nanny"]
        command += ["--no-dashboard", "--host", "127.0.0.1", "--nthreads", "1"]
        with subprocess.Popen(command, cwd=tmp_path, env=os.environ | {"PYTHONPATH": str(tmp_path)}) as worker:  # noqa: S603
            try:
                assert main(verify) == 2
                assert (
                    "a worker has another version of logproof.checkers.prove.proofs.theory.cap"
                    in capsys.readouterr().err
                )
                spec.write_text(text)  # the worker still runs what it has imported
                assert main(verify) == 2
                assert (
                    "a worker has another version of logproof.checkers.prove.proofs.theory.cap"
                    in capsys.readouterr().err
                )
            finally:
                worker.kill()
        assert main(verify) == 2
        assert "no Dask worker is left" in capsys.readouterr().err
