"""Sequences of requests get the same responses here and on Apache Kafka, but for `known_differences`.

`-m real` draws 100 sequences of each theme, or LOGPROOF_SEQUENCES, and shrinks each new difference. It leaves in its
temporary folder those that show something new, with Apache Kafka's responses, to replace `FURTHER`.
"""

import json
import os
from compression import zstd
from contextlib import contextmanager
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings

from logproof.systems.blackbox.sequences import differences, recorded_sequences
from logproof.systems.brokers.kafka_cluster import KafkaCluster as ApacheKafka
from logproof.systems.kafka_client.connection import errors_in
from logproof.systems.serve import kafka_cluster
from logproof.systems.wire.control import Control
from tests.systems.wire.known_differences import KNOWN
from tests.systems.wire.player import Cluster
from tests.systems.wire.sequences import THEMES, sequences_of

FURTHER = Path(__file__).with_name("further_sequences.jsonl.zst")
"""Beside those that `logproof verify` sends."""
SHARED = {
    "auto.create.topics.enable": "false",
    "default.replication.factor": "3",
    "group.consumer.heartbeat.interval.ms": "5000",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "1",
}
OF_APACHE_KAFKA = {
    "auto.leader.rebalance.enable": "false",
    "background.threads": "2",
    "broker.session.timeout.ms": "60000",
    "group.consumer.assignment.interval.ms": "0",
    "group.consumer.assignor.offload.enable": "false",
    "group.coordinator.threads": "1",
    "log.initial.task.delay.ms": "3600000",
    "num.io.threads": "2",
    "num.network.threads": "1",
    "transaction.remove.expired.transaction.cleanup.interval.ms": "10000",
    "transaction.state.log.num.partitions": "1",
    "transactional.id.expiration.ms": "120000",
}
"""With these, its responses do not depend on the time, it forgets earlier sequences, and it has few threads."""


@contextmanager
def served(folder):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(kafka_cluster, "Control", lambda settings, **_options: Control(2, settings, is_checked=False))
        cluster = kafka_cluster.KafkaCluster(folder / "history", SHARED)
    try:
        with Cluster(cluster.bootstrap_servers) as connections:
            yield connections
    finally:
        cluster.close(keep=True)


def compare(sequence, there, here):
    """The differences that are not known, and what the steps show as far as they can be compared."""
    unknown, shown, earlier = [], set(), []
    for number, (step, theirs, ours) in enumerate(zip(sequence, there, here, strict=False)):
        api, version, _ = step
        errors, diverges = [f"{api} {error}" for error in errors_in(theirs)], False
        for line in (f"{api} {it}" for it in differences(theirs, ours)):
            known = next((it for it in KNOWN if it.matches(line, step, earlier)), None)
            unknown += [] if known else [f"step {number}, version {version}: {line}"]
            shown.add(known)
            diverges |= known is None or known.diverges
        shown |= {*errors, (api, version, bool(errors))}
        earlier += errors or [f"{api} 0"]
        if diverges:
            break
    return unknown, shown


def save_what_is_new(runs, path):
    """Keep few sequences that together show all that the runs have shown."""
    lines, seen = [], set()
    while new := max(runs, key=lambda run: len(run[2] - seen))[2] - seen:
        lines.append(next(json.dumps(run[:2]) for run in runs if new <= run[2]))
        seen |= new
    path.write_bytes(zstd.compress("\n".join(lines).encode(), 19))


def test_the_recorded_sequences_show_only_known_differences(tmp_path):
    runs = recorded_sequences() + list(map(json.loads, zstd.decompress(FURTHER.read_bytes()).splitlines()))
    with served(tmp_path) as cluster:
        results = [compare(sequence, there, cluster.play(sequence)) for sequence, there in runs]
    assert {number: unknown for number, (unknown, _) in enumerate(results) if unknown} == {}
    compared = {it[0] for _, shown in results for it in shown if type(it) is tuple}
    assert compared == {api for templates in THEMES.values() for api in templates}


def search(theme, apache_kafka, cluster, runs, count):
    @settings(max_examples=count, deadline=None, suppress_health_check=list(HealthCheck), derandomize=False)
    @given(sequences_of(theme))
    def check(sequence):
        there = apache_kafka.play(sequence)
        unknown, shown = compare(sequence, there, cluster.play(sequence))
        runs.append((sequence, there, shown))
        assert unknown == []

    check()


@pytest.mark.real
def test_random_sequences_show_only_known_differences(tmp_path):
    runs, count = [], int(os.environ.get("LOGPROOF_SEQUENCES", "100"))
    with (
        ApacheKafka("4.4.0", SHARED | OF_APACHE_KAFKA) as real,
        Cluster(real.endpoint.bootstrap) as there,
        served(tmp_path) as here,
    ):
        for theme in THEMES:
            search(theme, there, here, runs, count)
    save_what_is_new(runs, tmp_path / FURTHER.name)
