"""How fast the reference cluster runs while specs judge it, beside the release that had one partition.

`pytest --benchmark-only` gets that release from git. Each program runs in a process of its own, and counts CPU time.
"""

from __future__ import annotations

import io
import os
import subprocess
import sys
import tarfile
import tracemalloc
from pathlib import Path
from typing import Any

import pytest

from logproof.checkers.runs.cluster import ClusterRun
from logproof.model.cluster.settings import Settings
from logproof.model.deployment import System
from logproof.model.protocol import Topic

RELEASE = "5e26a40"
ROOT = Path(__file__).parents[2]
MEASURE = """
import gc, statistics, time
from dataclasses import replace
from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.recipes import CALM
from logproof.checkers.simulation.world.world import World
def rate(seed):
    start, choices = time.process_time(), choices_from_seed(seed)
    run, users = create(choices)
    users.request_interval_ms, users.operator_once_in, users.operations = 5, 50, users.operations[:1]
    world = World(run, users, replace(CALM, pause_interval_ms=200), choices)
    for count in range(200, EVENTS + 1, 200):
        world.run(count)
        assert judge(run) is None
    assert run.judge() is None
    return EVENTS / (time.process_time() - start)
rate(3), gc.freeze()  # as the command does after its first run
print(statistics.harmonic_mean(rate(3) for _ in range(60_000 // EVENTS)))
"""
BEFORE = """
from logproof.checkers.simulation.cluster.runs import Run, Settings
from logproof.checkers.simulation.cluster.users import ClusterUsers
EVENTS, judge = 3000, Run.judge
def create(choices):
    run = Run(Settings(fetch_size=8, replica_fetch_wait_max_ms=100))
    return run, ClusterUsers(run.cluster, choices)
"""
NOW = """
from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.users import ClusterUsers
from logproof.model.cluster.settings import Settings
from logproof.model.deployment import System
from logproof.model.protocol import Topic
EVENTS, judge = {events}, lambda run: run.judge(is_last=False)
def create(choices):
    run = ClusterRun(System(Settings(3, (Topic("t", {partitions}),), fetch_size=8, replica_fetch_wait_max_ms=100)))
    return run, ClusterUsers(run.system, choices)
"""


def events_per_second(program: str, folder: Path) -> float:
    """The judged events per second of CPU time, with the sources in a folder."""
    command, path = [sys.executable, "-c", program + MEASURE], {"PYTHONPATH": str(folder)}
    return float(subprocess.run(command, cwd=folder, env=os.environ | path, capture_output=True, check=True).stdout)  # noqa: S603


@pytest.fixture(scope="module")
def release(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The sources of the release."""
    found = subprocess.run(["git", "archive", RELEASE], cwd=ROOT, capture_output=True, check=False)  # noqa: S603, S607
    if found.returncode:
        pytest.skip(f"git does not have {RELEASE}")
    folder = tmp_path_factory.mktemp("release")
    with tarfile.open(fileobj=io.BytesIO(found.stdout)) as archive:
        archive.extractall(folder, filter="tar")
    return folder


@pytest.mark.parametrize(("partitions", "events", "share"), [(1, 3000, 1.0), (100, 20_000, 0.7)])
def test_judged_events_beside_the_release(
    benchmark: Any, release: Path, partitions: int, events: int, share: float
) -> None:
    def compare() -> tuple[float, float]:
        """Both have as many events, and take turns, so that other programs disturb both alike."""
        program = NOW.format(partitions=partitions, events=events)
        rates = [(events_per_second(BEFORE, release), events_per_second(program, ROOT)) for _ in range(3)]
        return max(rate for rate, _ in rates), max(rate for _, rate in rates)

    before, now = benchmark.pedantic(compare, rounds=1)
    benchmark.extra_info |= {RELEASE: round(before), "now": round(now)}
    print(benchmark.extra_info)
    assert now >= share * before


def bytes_per_partition(partitions: int) -> float:
    tracemalloc.start()
    run = ClusterRun(System(Settings(3, (Topic("t", partitions),))))
    size = tracemalloc.get_traced_memory()[0]
    tracemalloc.stop()
    return size / len(run.cluster.partitions)


def test_memory_per_partition_is_flat(benchmark: Any) -> None:
    _, few, many = benchmark.pedantic(lambda: [bytes_per_partition(count) for count in (1, 10, 200)], rounds=1)
    print(few, many)
    assert many <= 1.1 * few
