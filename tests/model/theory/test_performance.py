"""The formulas of throughput and latency grow and saturate where they must."""

from __future__ import annotations

from dataclasses import replace

import pytest

from logproof.model.theory.performance import (
    Hardware,
    Pipeline,
    batch_rate,
    fetch_rate,
    latency_percentile,
    records_per_batch,
)
from logproof.systems.formulas.capacity import Topic, doublings, limits, throughput

MS = Hardware(latency=0.5)
"""A round trip takes one ms."""


@pytest.mark.parametrize(
    ("pipeline", "rate"),
    [
        (Pipeline(1000, in_flight=1, replicas=1), 1),
        (Pipeline(1000, in_flight=5, replicas=1), 5),
        (Pipeline(1000, in_flight=1, replicas=3), 1 / 2),
        (Pipeline(1000, in_flight=5, replicas=3), 5 / (2 + 2 / 3)),
        (Pipeline(1000, in_flight=5, replicas=3, acks_all=False), 5),
    ],
)
def test_a_producer_sends_so_many_batches_per_round_trip(pipeline: Pipeline, rate: float) -> None:
    assert rate == pytest.approx(batch_rate(pipeline, MS))


def test_the_network_and_the_disk_are_limits() -> None:
    pipeline = Pipeline(1000, replicas=3)
    assert 1 / 20 == pytest.approx(batch_rate(pipeline, replace(MS, network_rate=100)), rel=0.2)
    assert 1 / 10 == pytest.approx(batch_rate(pipeline, replace(MS, disk_rate=100)), rel=0.2)
    assert 50 == pytest.approx(fetch_rate(100, replace(MS, network_rate=100)))


def test_batches_collect_what_arrives_while_they_linger() -> None:
    assert 1 == records_per_batch(rate=100, linger=0, room=50)
    assert 6 == pytest.approx(records_per_batch(rate=1, linger=5, room=1000))
    assert 1001 == pytest.approx(records_per_batch(rate=1000, linger=1, room=5000))
    assert 20 == pytest.approx(records_per_batch(rate=1000, linger=5, room=20))


def test_latency_is_four_messages_and_the_slowest_follower() -> None:
    assert (2 + 7, 1) == (latency_percentile(0.5, MS, 2, linger=7), latency_percentile(0.9, MS, 0))
    with_jitter = replace(MS, jitter=1.0)
    assert latency_percentile(0.5, with_jitter, 1) < latency_percentile(0.5, with_jitter, 4)


def test_the_smallest_limit_counts_and_doubling_it_helps() -> None:
    topic = Topic(partitions=1, batch=1000, round_trip=0.02)
    assert throughput(topic) == limits(topic)["requests in flight"]
    helpful = {name for name, factor in doublings(topic).items() if factor > 1.5}
    assert {"partitions", "producers", "batch"} == helpful
    with pytest.raises(ValueError, match="4 replicas need as many brokers, but there are 3"):
        Topic(replicas=4)
