"""The fixtures `kafka_cluster` and `shared_kafka_cluster`.

Every run of pytest loads this module, so it imports no engine until a test needs one.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from logproof.testing import plugin_names
from logproof.testing.end_of_test import FAILED
from logproof.testing.pytest_plugin import REPORT_SECTIONS, SESSION_SECTIONS, kept_file
lazy from logproof.systems.serve.kafka_cluster import KafkaCluster

__dir__ = plugin_names.without_lazy_names(globals())


@pytest.fixture
def kafka_cluster(request: pytest.FixtureRequest) -> Iterator[KafkaCluster]:
    """Three brokers for any Kafka client, at `kafka_cluster.bootstrap_servers`, with faults on demand.

    kafka_cluster.lose_next_response("Produce"); ...; kafka_cluster.history.assert_no("duplicate")

    Configure them with `@pytest.mark.kafka_cluster({"num.partitions": 4}, users={"alice": "secret"}, tls=True)`.
    """
    mark = request.node.get_closest_marker("kafka_cluster") or pytest.mark.kafka_cluster.mark
    cluster = KafkaCluster(kept_file(request, ".brokers.jsonl"), *mark.args, **mark.kwargs)
    request.node.stash.setdefault(REPORT_SECTIONS, {})["kafka_cluster"] = cluster.history.describe
    request.node.stash[REPORT_SECTIONS]["warnings of kafka_cluster"] = cluster.describe_warnings
    yield cluster
    cluster.close(keep=FAILED in request.node.stash)


@pytest.fixture(scope="session")
def shared_kafka_cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[KafkaCluster]:
    """One `kafka_cluster` for the whole run, which fixtures of any scope can use. Each worker of xdist has its own."""
    cluster = KafkaCluster(tmp_path_factory.mktemp("shared_kafka_cluster") / "brokers.jsonl")
    request.session.stash.setdefault(SESSION_SECTIONS, {})["warnings of shared_kafka_cluster"] = (
        cluster.describe_warnings
    )
    yield cluster
    cluster.close(keep=request.session.testsfailed > 0)
