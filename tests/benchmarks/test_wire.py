"""How soon the reference cluster serves real clients, beside a local Apache Kafka, and how long a search takes.

pytest -o addopts= --benchmark-only -s tests/benchmarks/test_wire.py
"""

import os
import signal
import subprocess
import sys
from contextlib import ExitStack

import pytest

from logproof import assert_app_holds
from logproof.checkers.clock import now
from logproof.systems.brokers.kafka_cluster import KafkaCluster as ApacheKafka
from logproof.testing.kafka_cluster import KafkaCluster
from tests.command_line import heed_ctrl_c
from tests.systems.applications.test_frameworks import FRAMEWORKS
from tests.systems.applications.test_search import WORKERS, search

SERVE = (sys.executable, "-m", "logproof.cli.program", "serve", "--port", "0")


def seconds_of(function):
    """Until a function has returned. It gets a stack for what ends afterwards."""
    with ExitStack() as stack:
        started = now()
        function(stack)
        return now() - started


def serve(stack):
    process = stack.enter_context(subprocess.Popen(SERVE, stdout=subprocess.PIPE, preexec_fn=heed_ctrl_c))  # noqa: S603, PLW1509
    stack.callback(process.send_signal, signal.SIGINT)
    assert b"bootstrap.servers" in process.stdout.readline()


def test_ready_beside_apache_kafka(benchmark, tmp_path):
    def further(stack):
        stack.callback(KafkaCluster(tmp_path / "history").close, keep=False)

    own = {name: min(seconds_of(start) for _ in range(3)) for name, start in (("serve", serve), ("fixture", further))}
    kafka = benchmark.pedantic(seconds_of, (lambda stack: stack.enter_context(ApacheKafka("4.4.0")),), rounds=1)
    for name, seconds in own.items():
        print(f"\n{name}: {seconds:.3f} s; Apache Kafka {kafka:.1f} s, {kafka / seconds:.0f} times as long")


SEARCHES = {
    "Python": ("at-least-once", sys.executable, WORKERS / "correct.py", "confluent_commits", "classic"),
    "Python with transactions": (
        "exactly-once",
        sys.executable,
        WORKERS / "correct.py",
        "confluent_transacts",
        "classic",
    ),
    "Go": ("at-least-once", FRAMEWORKS / "franz-go/run", "sync"),
    "Go with transactions": ("exactly-once", FRAMEWORKS / "franz-go/run", "transactions"),
    "Kafka Streams": ("at-least-once", FRAMEWORKS / "kafka-streams/run", "copy"),
}


@pytest.mark.parametrize("name", SEARCHES)
def test_a_whole_search(benchmark, name):
    promise, *command = SEARCHES[name]
    if command[0] != sys.executable:
        subprocess.run([command[0], "--build"], check=True)  # noqa: S603
    started, cpu = now(), sum(os.times()[:4])
    found = benchmark.pedantic(
        assert_app_holds, (command,), {"input": "in", "output": "out", "promise": promise}, rounds=1
    )
    times = f"{now() - started:.0f} s, {sum(os.times()[:4]) - cpu:.0f} s of CPU, load {os.getloadavg()[0]:.1f}"
    print(f"\n{name}: {found.planned} scenarios in {times}")


def test_a_violation(benchmark):
    assert benchmark.pedantic(search, ("confluent ignores_delivery_errors",), rounds=1).verdict == "violated"
