"""Times under the model's own names stay as they are given, as in release 0.9."""

import pytest

from logproof.checkers.simulator.clusters import cluster_with
from logproof.checkers.simulator.scripted.settings import with_settings
from logproof.simulator import start_cluster


@pytest.mark.parametrize("protocol", ["eager", "consumer"])
def test_a_heartbeat_may_be_longer_than_its_session(protocol):
    settings = {"session_timeout_ms": 300, "heartbeat_interval_ms": 400}
    with start_cluster("orders", members=1, protocol=protocol, group_settings=settings) as cluster:
        cluster.send()
    assert cluster.state.system.cluster.groups[0].session_timeout_ms == 300


def test_a_slow_member_keeps_its_max_poll_interval():
    usual = cluster_with("orders", members=1)
    (group,) = with_settings(usual, {"group": {"processing_ms": 1_000_000}}).cluster.groups
    assert group.max_poll_interval_ms == usual.cluster.groups[0].max_poll_interval_ms < group.processing_ms


def test_the_same_times_under_the_names_of_kafka_are_refused():
    with pytest.raises(ValueError, match="must be above"):
        start_cluster(members=1, consumer_settings={"session.timeout.ms": 300, "heartbeat.interval.ms": 400})


def test_whole_floats_and_the_lowest_values_of_release_0_9_are_taken():
    settings = {"metadata_max_age_ms": 0, "request_timeout_ms": 900 / 3, "retries": -1}
    with start_cluster("orders", members=1, instance_ids=None, producer_settings=settings) as cluster:
        cluster.send()
        cluster.run_until(lambda: cluster.messages.stored == [0], within_ms=1e3)
    assert repr(cluster.state.system.producers[0].request_timeout_ms) == "300"
