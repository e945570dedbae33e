"""The client against librdkafka's mock cluster: settings that the library refuses, and errors after a hidden retry."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.systems.kafka_client.client import connect
from logproof.systems.kafka_client.library import Endpoint
from logproof.systems.reproductions.apache_kafka.stage import CLIENT
from logproof.systems.system import SendResult, format_key
from tests.command_line import logproof

kafka = pytest.importorskip("confluent_kafka")

PRODUCE = 0
PLAIN = replace(CLIENT, idempotent=False, transactional=False, retries=0)
Mock = tuple[Endpoint, Callable[[str], None]]


@pytest.fixture
def mock() -> Iterator[Mock]:
    """A mock cluster, and a function that lets it respond to one more request to produce with an error."""
    c = ctypes.CDLL(kafka.cimpl.__file__)
    c.rd_kafka_new.restype = c.rd_kafka_mock_cluster_new.restype = c.rd_kafka_conf_new.restype = ctypes.c_void_p
    c.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
    settings, text = ctypes.c_void_p(c.rd_kafka_conf_new()), (ctypes.create_string_buffer(200), ctypes.c_size_t(200))
    c.rd_kafka_conf_set(settings, b"log_level", b"0", *text)
    owner = ctypes.c_void_p(c.rd_kafka_new(0, settings, *text))
    cluster = ctypes.c_void_p(c.rd_kafka_mock_cluster_new(owner, 1))
    c.rd_kafka_mock_topic_create(cluster, b"t", 1, 1)

    def refuse(error: str) -> None:
        code = ctypes.c_int(getattr(kafka.KafkaError, error))
        c.rd_kafka_mock_push_request_errors_array(cluster, PRODUCE, ctypes.c_size_t(1), ctypes.byref(code))

    yield Endpoint(c.rd_kafka_mock_cluster_bootstraps(cluster).decode()), refuse
    c.rd_kafka_mock_cluster_destroy(cluster)
    c.rd_kafka_destroy(owner)


@pytest.mark.parametrize("error", ["INVALID_MSG", "NOT_ENOUGH_REPLICAS"])
def test_even_without_retries_an_error_may_concern_a_second_try(mock: Mock, error: str) -> None:
    """The first leader may have appended the record before it was deposed."""
    endpoint, refuse = mock
    refuse("NOT_LEADER_FOR_PARTITION")
    refuse(error)
    with closing(connect(endpoint, PLAIN)) as client:
        assert client.send([(format_key("t", 0), 1)]) == [SendResult("info", error=error)]


def test_without_acks_a_send_has_no_offset(mock: Mock) -> None:
    with closing(connect(mock[0], replace(PLAIN, acks="0"))) as client:
        assert client.send([(format_key("t", 0), 1)]) == [SendResult("ok", None)]


def test_settings_that_the_library_refuses_are_named(mock: Mock) -> None:
    with pytest.raises(UserError, match=r"librdkafka refuses the settings of .*`acks` must be set to `all`"):
        connect(mock[0], replace(PLAIN, acks="1", idempotent=True))
    connect(mock[0], replace(PLAIN, retries=1000, timeout_seconds=1)).close()


@pytest.mark.deep
@pytest.mark.parametrize("acks", [0, 1])
def test_the_mock_is_recorded_with_any_acks(tmp_path: Path, acks: int) -> None:
    assert logproof("record", "mock", "--set", f"acks={acks}", "--operations", 30, "--out", tmp_path / "h")[0] == 0


def test_a_consumer_without_group_metadata_still_tells_of_its_revocation(mock: Mock) -> None:
    class Closing:
        def subscribe(self, _topics, _assigned, revoked, _lost):
            revoked(self, [kafka.TopicPartition("t", 0)])

        def consumer_group_metadata(self):
            raise RuntimeError("Consumer closed")

    reported = []
    with (
        closing(connect(mock[0], replace(PLAIN, on_rebalance=reported.append))) as client,
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.setattr(client._consumer, "_consumer", Closing())
        client.subscribe(["t"])
    assert [(it.kind, it.keys, it.generation) for it in reported] == [("revoked", (format_key("t", 0),), None)]


def test_a_consumer_that_closes_is_not_asked_for_its_generation(mock: Mock, monkeypatch: pytest.MonkeyPatch) -> None:
    """That call hangs now and then, if the coordinator is down."""
    consumer = MagicMock()
    monkeypatch.setattr(kafka, "Consumer", lambda _: consumer)
    changes = []
    client = connect(mock[0], replace(PLAIN, on_rebalance=changes.append))
    client.subscribe(["t"])
    _, _, on_revoke, _ = consumer.subscribe.call_args.args
    consumer.close.side_effect = lambda: on_revoke(consumer, [kafka.TopicPartition("t", 0)])
    client.close()
    consumer.consumer_group_metadata.assert_not_called()
    assert [(change.kind, change.keys) for change in changes] == [("revoked", ("t-0",))]
