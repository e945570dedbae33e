"""The ids of topics are written as brokers read them."""

from concurrent.futures import Future
from types import SimpleNamespace

from confluent_kafka import Uuid

from logproof.systems.kafka_client import share_state
from logproof.systems.kafka_client.library import Endpoint


def test_a_topic_id_has_the_alphabet_of_urls(monkeypatch):
    described = Future()
    described.set_result(SimpleNamespace(topic_id=Uuid(-1, -2 << 58)))
    admin = SimpleNamespace(describe_topics=lambda _: {"orders": described})
    monkeypatch.setattr(share_state, "admin_client", lambda _: admin)
    assert share_state.topic_id(Endpoint("nowhere"), "orders") == "___________4AAAAAAAAAA"
