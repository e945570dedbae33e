"""The same scripts give the same results here and on Apache Kafka. `-m real` writes what it returns to `tmp_path`."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from logproof.systems.brokers.kafka_cluster import KafkaCluster
from tests.systems.wire.scripts import SCRIPTS, Client

RECORDED = Path(__file__).with_name("apache_kafka.json")
SETTINGS = {
    "group.initial.rebalance.delay.ms": "0",
    "group.min.session.timeout.ms": "6000",
    "offsets.topic.num.partitions": "3",
    "transaction.state.log.num.partitions": "3",
}


def results_on(servers):
    def result_of(name):
        try:
            return SCRIPTS[name](Client(servers, name))
        except Exception as error:  # noqa: BLE001 - it differs from what is recorded
            return repr(error)

    with ThreadPoolExecutor(12) as threads:
        return json.loads(json.dumps(dict(zip(SCRIPTS, threads.map(result_of, SCRIPTS), strict=True))))


@pytest.mark.filterwarnings("ignore:.*segment.ms=70000 has no effect")
@pytest.mark.kafka_cluster({"group.consumer.heartbeat.interval.ms": 500})
def test_the_reference_cluster_gives_the_recorded_results(kafka_cluster):
    assert results_on(kafka_cluster.bootstrap_servers) == json.loads(RECORDED.read_text())


@pytest.mark.real
def test_apache_kafka_gives_the_recorded_results(tmp_path):
    with KafkaCluster("4.4.0", SETTINGS) as cluster:
        results = results_on(cluster.endpoint.bootstrap)
    lines = ",\n".join(f"{json.dumps(name)}: {json.dumps(result)}" for name, result in results.items())
    (tmp_path / RECORDED.name).write_text(f"{{\n{lines}\n}}\n")
    assert results == json.loads(RECORDED.read_text())
