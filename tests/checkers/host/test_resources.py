"""The limits of a container decide how many workers start."""

import asyncio
import sys

import pytest

from logproof.checkers.host import resources
from logproof.checkers.host.resources import available_bytes, default_processes, processors
from logproof.systems.applications.search import peak_bytes_during

GIB = 1 << 30
V2 = "0::/pods/ours"
V1 = "4:memory:/pods/ours\n2:cpu,cpuacct:/pods/ours\n0::/"


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Writes the kernel's files for a machine with 64 cores and 256 GiB."""
    monkeypatch.setattr(resources.os, "process_cpu_count", lambda: 64)
    monkeypatch.setattr(resources, "PROC", tmp_path / "proc")
    monkeypatch.setattr(resources, "CGROUPS", tmp_path)

    def write(groups, files):
        usual = {"proc/self/cgroup": groups, "proc/meminfo": f"MemFree: 1 kB\nMemAvailable: {256 << 20} kB"}
        for name, text in (usual | files).items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(f"{text}\n")

    return write


@pytest.mark.parametrize(
    ("groups", "files", "threads", "processes"),
    [
        (V2, {"cpu.max": "max 100000", "memory.max": "max", "memory.current": 5}, 64, 64),
        ("0::/", {"cpu.max": "150000 100000"}, 2, 2),
        ("0::/", {"cpu.max": "10000 100000"}, 1, 1),
        ("0::/", {"memory.max": 2 * GIB, "memory.current": GIB // 8}, 64, 2),
        ("0::/", {"memory.max": GIB, "memory.current": 2 * GIB}, 64, 1),
        (V2, {"pods/cpu.max": "400000 100000", "pods/ours/cpu.max": "800000 100000"}, 4, 4),
        (V2, {"pods/ours/memory.max": 3 * GIB, "pods/ours/memory.current": 0, "pods/memory.max": "max"}, 64, 4),
        (V1, {"cpu/cpu.cfs_quota_us": -1, "cpu/cpu.cfs_period_us": 100000}, 64, 64),
        (V1, {"cpu/cpu.cfs_quota_us": 300000, "cpu/cpu.cfs_period_us": 100000}, 3, 3),
        (V1, {"cpu/pods/ours/cpu.cfs_quota_us": 100000, "cpu/pods/ours/cpu.cfs_period_us": 50000}, 2, 2),
        (V1, {"memory/pods/memory.limit_in_bytes": 2 * GIB, "memory/pods/memory.usage_in_bytes": 0}, 64, 2),
        (V1, {"memory/memory.limit_in_bytes": (1 << 63) - 4096, "memory/memory.usage_in_bytes": GIB}, 64, 64),
        (V2, {"proc/meminfo": f"MemAvailable: {6 << 20} kB"}, 64, 8),
    ],
)
def test_the_tightest_limit_counts(groups, files, threads, processes, machine):
    machine(groups, files)
    assert (processors(), default_processes()) == (threads, processes)


def test_cached_files_leave_room(machine):
    stat = f"active_file 7\ninactive_file {GIB}"
    machine("0::/", {"memory.max": 2 * GIB, "memory.current": 2 * GIB, "memory.stat": stat})
    assert available_bytes() == GIB


@pytest.mark.usefixtures("machine")
def test_a_system_without_these_files_has_no_limit():
    assert (available_bytes(), default_processes()) == (None, 64)


def test_the_memory_of_an_applications_processes_is_measured():
    async def run():
        code = "import time; kept = b'x' * (100 << 20); time.sleep(0.7)"
        await (await asyncio.create_subprocess_exec(sys.executable, "-c", code)).wait()

    assert 100 << 20 < asyncio.run(peak_bytes_during(run())) < 200 << 20
