"""A client that is told what to do, step by step, records each step as an operation of one process."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from logproof.checkers.history.formats.json_lines_writer import Recorder
from logproof.systems.brokers.mock import MockCluster
from logproof.systems.reproductions.apache_kafka.stage import CLIENT
from logproof.systems.system import Topics
from logproof.systems.workload.recorded_client import RecordedClient

pytest.importorskip("confluent_kafka")
KEY = "t0-0"


@pytest.fixture
def cluster() -> Iterator[MockCluster]:
    cluster = MockCluster()
    cluster.start()
    cluster.prepare(Topics(("t0",), 1))
    yield cluster
    cluster.stop()


def events_of(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]


def test_a_client_that_restarts_goes_on_where_its_group_has_committed(cluster: MockCluster, tmp_path: Path) -> None:
    with Recorder(tmp_path / "h") as recorder:
        client = RecordedClient(3, CLIENT, cluster.client, recorder)
        assert "ok" == client.send(KEY, range(4)).type
        client.assign(KEY, 0)
        assert client.poll_until(KEY, 4, 20)
        assert "ok" == client.commit().type
        client.send(KEY, range(4, 6))
        client.reopen()
        assert 4 == client.fetch(KEY)
        client.assign(KEY)
        assert client.poll_until(KEY, 6, 20)
        client.close()
    events = events_of(tmp_path / "h")
    assert {3} == {event["process"] for event in events}
    read = [event["value"][0][1].get(KEY, []) for event in events if (event["f"], event["type"]) == ("poll", "ok")]
    assert [[offset, offset] for offset in range(6)] == [record for records in read for record in records]
    assert {"commit", "fetch"} == {event["f"] for event in events if event.get("group") == CLIENT.group}


def test_something_can_be_done_before_a_transaction_ends(cluster: MockCluster, tmp_path: Path) -> None:
    with Recorder(tmp_path / "h") as recorder:
        client = RecordedClient(0, replace(CLIENT, transactional=True), cluster.client, recorder)
        seen: list[int] = []
        assert "ok" == client.transact(KEY, [1], lambda: seen.append(len(recorder))).type
        assert "fail" == client.transact(KEY, [2], abort=True).type
        client.close()
    assert [1] == seen
    assert ["invoke", "ok", "invoke", "fail"] == [event["type"] for event in events_of(tmp_path / "h")]
