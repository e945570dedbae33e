"""How soon the reference cluster serves real clients, beside a local Apache Kafka, and how long a search takes.

pytest -o addopts= --benchmark-only -s tests/benchmarks/test_wire.py
"""

import signal
import subprocess
import sys
from contextlib import ExitStack

from logproof.checkers.clock import now
from logproof.systems.brokers.kafka_cluster import KafkaCluster as ApacheKafka
from logproof.testing.kafka_cluster import KafkaCluster
from tests.command_line import heed_ctrl_c
from tests.systems.applications.test_search import search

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


def test_a_search(benchmark):
    first = seconds_of(lambda _: search("confluent ignores_delivery_errors"))
    started, whole = now(), benchmark.pedantic(search, ("confluent ignores_delivery_errors", "fixed"), rounds=1)
    print(f"\na violation, repeated: {first:.1f} s; all {whole.planned} scenarios: {now() - started:.1f} s")
