"""How soon the reference cluster serves, beside Apache Kafka, what it costs, and how long a search takes.

pytest -o addopts= --benchmark-only -s tests/benchmarks/test_wire.py

LOGPROOF_PEER names another server to measure: a command that prints `bootstrap.servers=...`, creates topics with eight
partitions when they are used, and ends on Ctrl-C.
"""

import os
import shlex
import signal
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from confluent_kafka import Producer

from logproof import assert_app_holds
from logproof.checkers.host.clock import now
from logproof.systems.brokers.kafka_cluster import KafkaCluster as ApacheKafka
from logproof.systems.serve.kafka_cluster import KafkaCluster
from tests.command_line import heed_ctrl_c
from tests.systems.applications.test_frameworks import FRAMEWORKS
from tests.systems.applications.test_search import WORKERS, search
from tests.systems.wire.scripts import pause

SERVE = (sys.executable, "-m", "logproof.cli.program", "serve", "--port", "0")


def seconds_of(function):
    """Until a function has returned. It gets a stack for what ends afterwards."""
    with ExitStack() as stack:
        started = now()
        function(stack)
        return now() - started


def serve(stack, *options, command=SERVE):
    """The process id and the address of a server."""
    process = subprocess.Popen([*command, *options], stdout=subprocess.PIPE, text=True, preexec_fn=heed_ctrl_c)  # noqa: S603, PLW1509
    stack.enter_context(process)
    stack.callback(process.send_signal, signal.SIGINT)
    return process.pid, process.stdout.readline().strip().split("bootstrap.servers=")[1]


def usage_of(pid):
    """The CPU seconds and the megabytes of a process on Linux."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), int(fields[21]) * os.sysconf(
        "SC_PAGESIZE"
    ) / 1e6


TURNS = 8
SERVERS = {"logproof": (*SERVE, "--topic", "t:8"), "peer": shlex.split(os.environ.get("LOGPROOF_PEER", ""))}


@pytest.mark.parametrize(("records", "in_a_batch"), [(200_000, 5_000), (5_000, 1)])
def test_records_for_each_cpu_second(benchmark, records, in_a_batch):
    """The servers take turns, so that they share the slow and the fast phases of a machine."""

    def write(count):
        for producer in producers:
            for _ in range(count):
                producer.produce("t", bytes(100))
            assert producer.flush(300) == 0

    with ExitStack() as stack:
        servers = {name: serve(stack, command=command) for name, command in SERVERS.items() if command}
        own = {
            "log_level": 0,
            "batch.num.messages": in_a_batch,
            "linger.ms": 500,
            "queue.buffering.max.messages": records,
        }
        producers = [Producer({"bootstrap.servers": address} | own) for _, address in servers.values()]
        write(in_a_batch)
        pause(2)
        before = {name: usage_of(pid)[0] for name, (pid, _) in servers.items()}
        benchmark.pedantic(write, (records,), rounds=TURNS)
        pause(2)  # the specs check once a second
        for name, (pid, _) in servers.items():
            rate = TURNS * records / (usage_of(pid)[0] - before[name])
            print(f"\n{name}: {rate:,.0f} records for each CPU second, {in_a_batch} in a batch")


def test_idle_partitions(benchmark):
    with ExitStack() as stack:
        pid, _ = benchmark.pedantic(serve, (stack, "--topic", "t:10000"), rounds=1)
        ready = usage_of(pid)
        pause(60)
        before, _, after = usage_of(pid), pause(30), usage_of(pid)
        print(f"\nready after {ready[0]:.1f} s of CPU, at rest after {before[0]:.1f} s, with {before[1]:.0f} MB")
        print(f"then {(after[0] - before[0]) / 30:.2%} of a core, and {after[1] - before[1]:.1f} MB more in 30 s")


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
