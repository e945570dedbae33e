"""A finding in aiokafka, with the steps that it has on Apache Kafka, but in virtual time."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from logproof.systems.reproductions.aiokafka_cancelled_rejoin import STORY, join_twice


@pytest.mark.interleave(seeds=2)
@pytest.mark.parametrize(("case", "verdict"), [("bug", "violated"), ("control", "holds"), ("remedy", "holds")])
async def test_a_consumer_that_must_join_twice_stops(kafka_cluster, history, case, verdict):
    kafka_cluster.create_topic("in", partitions=1)
    kafka_cluster.create_topic("in-more", partitions=1)
    servers = kafka_cluster.bootstrap_servers
    await join_twice(SimpleNamespace(case=case, servers=servers, history=history, directory=Path("in"), report=print))
    assert history.check(STORY.model).verdict == verdict
