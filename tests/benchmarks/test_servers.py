"""What a minute of whole Kafka servers costs in virtual time, beside the same script with real processes.

pytest -o addopts= --benchmark-only -s tests/benchmarks/test_servers.py
"""

import os
from contextlib import closing
from statistics import median

import pytest

from logproof.systems.apache_kafka.servers.part import play_and_judge
from logproof.systems.apache_kafka.servers.runner import Servers
from logproof.systems.apache_kafka.servers.script import Program, ServerStep
from tests.benchmarks.test_wire import usage_of
from tests.systems.apache_kafka.conftest import kafka_build  # noqa: F401 - a fixture
from tests.systems.apache_kafka.servers.real_world import play_with_real_processes
from tests.systems.apache_kafka.servers.test_runs import busy_script

WARM_UP_RUNS = 3
QUARTER = ServerStep("sleep", ms=15_000)
FAULTS = ServerStep("kill", "n1", ms=5000), ServerStep("pause", "n2", ms=5000), ServerStep("stop", "n3", ms=5000)
SCRIPT = busy_script(
    Program("p0", "producer"),
    Program("p1", "transactions"),
    Program("p2", "reader"),
    steps=(QUARTER, *(step for fault in FAULTS for step in (fault, QUARTER))),
)


@pytest.mark.real
def test_a_virtual_minute_beside_real_processes(benchmark, kafka_build, tmp_path):  # noqa: F811
    """The virtual time includes logproof and its judge. The real one has only the JVMs, with their starts."""
    seconds = []

    def used_seconds():
        return usage_of(servers.world.process_id)[0] + usage_of(os.getpid())[0]

    def play():
        before = used_seconds()
        assert play_and_judge(servers, SCRIPT).symptoms == []
        seconds.append(used_seconds() - before)

    with closing(Servers(kafka_build)) as servers:
        benchmark.pedantic(play, rounds=3, warmup_rounds=WARM_UP_RUNS)
    before = os.times()
    assert not play_with_real_processes(kafka_build, SCRIPT, tmp_path).unread_partitions()
    after = os.times()
    real = after.children_user + after.children_system - before.children_user - before.children_system
    virtual = median(seconds[-3:])
    benchmark.extra_info["ratio"] = virtual / real
    print(f"\nCPU seconds: {virtual:.1f} in virtual time, {real:.1f} with real processes; ratio {virtual / real:.3f}")
