"""Requests are encoded as Kafka's protocol has them, and what a broker refuses is raised."""

from __future__ import annotations

import socket
import struct
from collections.abc import Iterator
from threading import Thread

import pytest

from logproof.systems.faults.process import LOOPBACK
from logproof.systems.kafka_client import requests
from logproof.systems.kafka_client.requests import PartitionState
from logproof.systems.system import Refused

TIMEOUT = struct.pack(">i", requests.RESPONSE_MILLISECONDS)


class OneResponse:
    """A broker that responds to one request."""

    def __init__(self, response: bytes) -> None:
        self._listener = socket.create_server((LOOPBACK, 0))
        self.port = int(self._listener.getsockname()[1])
        self.request = b""
        self._thread = Thread(target=self._serve, args=(response,))
        self._thread.start()

    def _serve(self, response: bytes) -> None:
        connection, _ = self._listener.accept()
        with connection, connection.makefile("rb") as stream:
            (size,) = struct.unpack(">i", stream.read(4))
            self.request = stream.read(size)
            connection.sendall(struct.pack(">i", len(response)) + response)

    def close(self) -> None:
        """Stop, once the response is given."""
        self._thread.join()
        self._listener.close()


@pytest.fixture
def metadata() -> Iterator[OneResponse]:
    """Metadata, version 1, of a cluster of two brokers and a topic with one partition."""
    brokers = b"".join(struct.pack(">ih1sih", node, 1, b"h", 9092, -1) for node in (0, 1))
    partition = struct.pack(">hiii2ii1i", 0, 0, 1, 2, 1, 0, 1, 1)
    response = struct.pack(">ii", 7, 2) + brokers + struct.pack(">ii", 1, 1) + struct.pack(">hh1sbi", 0, 1, b"t", 0, 1)
    broker = OneResponse(response + partition)
    yield broker
    broker.close()


def test_a_topic_is_described(metadata: OneResponse) -> None:
    assert ((0, 1), {0: PartitionState(1, (1, 0), (1,))}) == requests.describe_topic(metadata.port, "t")
    assert struct.pack(">hhihih", 3, 1, 7, 0, 1, 1) + b"t" == metadata.request


@pytest.mark.parametrize(("error", "refused"), [(0, False), (84, False), (80, True)])
def test_an_election_that_is_not_needed_is_no_error(error: int, refused: bool) -> None:  # noqa: FBT001 - a case
    broker = OneResponse(struct.pack(">iihih1siihh", 7, 0, 0, 1, 1, b"t", 1, 0, error, -1))
    try:
        if refused:
            with pytest.raises(Refused, match="election for t-0: error 80"):
                requests.elect_preferred_leader(broker.port, "t", 0)
        else:
            requests.elect_preferred_leader(broker.port, "t", 0)
    finally:
        broker.close()


def test_a_topic_is_created_with_its_settings() -> None:
    broker = OneResponse(struct.pack(">iiih1shh", 7, 0, 1, 1, b"t", 0, -1))
    requests.create_topic(broker.port, "t", [(2, 0)], {"segment.ms": "1"})
    broker.close()
    assert broker.request.endswith(
        struct.pack(">iiii", 0, 2, 2, 0) + b"\0\0\0\1\0\12segment.ms\0\0011" + TIMEOUT + b"\0"
    )


def test_a_broker_that_closes_the_connection_is_an_error() -> None:
    with socket.create_server((LOOPBACK, 0)) as listener:
        port = listener.getsockname()[1]

        def accept_and_close() -> None:
            listener.accept()[0].close()

        thread = Thread(target=accept_and_close)
        thread.start()
        with pytest.raises(ConnectionError):
            requests.describe_topic(port, None)
        thread.join()


def test_offsets_of_many_groups_are_fetched_in_one_request() -> None:
    broker = OneResponse(struct.pack(">ibibb", 7, 0, 0, 1, 0))
    requests.fetch_all_offsets(broker.port, ["a", "bc"])
    broker.close()
    # Two groups, each with all topics; offsets need not be stable.
    assert struct.pack(">hhihb", 9, 8, 7, 0, 0) + b"\3\2a\0\0\3bc\0\0\0\0" == broker.request
