"""The settings of librdkafka for a client."""

from __future__ import annotations

from dataclasses import replace

from logproof.systems.kafka_client.settings import consumer_settings
from logproof.systems.reproductions.apache_kafka.stage import CLIENT


def test_a_member_by_the_consumer_protocol_leaves_its_session_timeout_to_the_broker() -> None:
    """A consumer of librdkafka that sets both is refused."""
    classic = consumer_settings(CLIENT, "")
    consumer = consumer_settings(replace(CLIENT, group_protocol="consumer"), "")
    assert consumer.items() - classic.items() == {("group.protocol", "consumer")}
    assert classic.keys() - consumer.keys() == {"session.timeout.ms", "heartbeat.interval.ms"}
