"""Times under the model's own names stay as they are given, unless Kafka refuses them."""

import pytest

from logproof.simulator import start_cluster
from tests.checkers.simulator.scripted.settings.systems import system_of


def test_a_slow_member_keeps_its_max_poll_interval():
    usual = system_of(members=1)
    (group,) = system_of(members=1, group_settings={"processing_ms": 1_000_000}).cluster.groups
    assert group.max_poll_interval_ms == usual.cluster.groups[0].max_poll_interval_ms < group.processing_ms


@pytest.mark.parametrize(
    ("settings", "error"),
    [
        ({"consumer_settings": {"session.timeout.ms": 300, "heartbeat.interval.ms": 400}}, "must be above"),
        ({"group_settings": {"session_timeout_ms": 300, "heartbeat_interval_ms": 400}}, "must be above"),
        ({"producer_settings": {"retries": -1}}, "must be at least 0"),
        ({"producer_settings": {"retries": 0, "enable.idempotence": True}}, "at least 1 with idempotence"),
    ],
)
def test_what_kafka_refuses_is_refused_under_each_name(settings, error):
    with pytest.raises(ValueError, match=error):
        start_cluster(members=1, **settings)


def test_no_retries_turn_idempotence_off():
    (producer,) = system_of(producer_settings={"retries": 0}).producers
    assert (producer.retries, producer.enable_idempotence) == (0, False)


def test_whole_floats_are_taken():
    with start_cluster("orders", members=1, producer_settings={"request_timeout_ms": 900 / 3}) as cluster:
        cluster.send()
        cluster.run_until(lambda: cluster.messages.stored == [0], within_ms=1e3)
    assert repr(cluster.state.system.producers[0].request_timeout_ms) == "300"
