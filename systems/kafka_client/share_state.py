"""Requests to the share coordinator, which stores the progress of each share group in each partition.

Brokers normally send them to each other. Here, they create a large state and read it. See
`systems.kafka_client.requests`.

Source: KIP-932; the schemas of InitializeShareGroupState and WriteShareGroupState.
"""

from __future__ import annotations

import base64
import struct
from collections.abc import Iterable, Sequence
from contextlib import suppress

from logproof.checkers.clock import now
from logproof.systems.kafka_client.library import Endpoint, admin_client, library
from logproof.systems.kafka_client.requests import FIND_COORDINATOR, Answer, ask, compact_length, require_success

INITIALIZE, WRITE = 83, 85
KNOWN_SECONDS = 30.0
SHARE_KEY = 2
"""The type of key with which FindCoordinator searches for a share coordinator."""
Deliveries = Sequence[tuple[int, int]]
"""Pairs of an offset and the number of times that its record was delivered."""


def topic_id(at: Endpoint, topic: str) -> str:
    """The id of a topic, in Kafka's text form. Raises TimeoutError if no broker knows the topic in time."""
    admin, end = admin_client(at), now() + KNOWN_SECONDS
    while now() < end:
        described = admin.describe_topics(library().TopicCollection([topic]))
        with suppress(library().KafkaException):
            return str(described[topic].result(KNOWN_SECONDS).topic_id)
    raise TimeoutError(f"no broker knows topic {topic}")


def find_share_coordinator(port: int, key: str) -> int:
    """The broker that stores the state for GROUP:TOPIC_ID:PARTITION. Creates the internal topic if it doesn't exist."""
    body = struct.pack(">b", SHARE_KEY) + compact_length(1) + _text(key) + b"\0"
    answer = ask(port, FIND_COORDINATOR, 6, body, flexible=True)
    answer.number("i")
    assert answer.length() == 1
    answer.text()
    node = answer.number("i")
    answer.text()
    answer.number("i")
    require_success(answer.number("h"), f"search for the share coordinator of {key}")
    return node


def initialize(port: int, group: str, topic: str, partitions: Iterable[int]) -> None:
    """Initialize the state of a group at offset 0 of these partitions. `topic` is the id of the topic."""
    _send(port, INITIALIZE, (group, topic), [struct.pack(">iiq", partition, 0, 0) for partition in partitions])


def write(port: int, group: str, topic: str, deliveries: dict[int, Deliveries]) -> None:
    """Write how often records were delivered, for each partition."""
    entries = []
    for partition, records in deliveries.items():
        told = b"".join(struct.pack(">qqbhb", offset, offset, 0, times, 0) for offset, times in records)
        entries.append(struct.pack(">iiiq", partition, 0, 0, 0) + compact_length(len(records)) + told)
    _send(port, WRITE, (group, topic), entries)


def _send(port: int, key: int, of: tuple[str, str], entries: Sequence[bytes]) -> None:
    answer = _ask(port, key, of, entries)
    for _ in entries:
        answer.number("i")
        require_success(answer.number("h"), f"state of {of[0]}")
        answer.text()
        answer.tags()


def _ask(port: int, key: int, of: tuple[str, str], entries: Sequence[bytes]) -> Answer:
    """Send a request about partitions of one topic. Returns the response, positioned at the first partition."""
    group, topic = of
    body = _text(group) + compact_length(1) + base64.urlsafe_b64decode(f"{topic}==")
    body += compact_length(len(entries)) + b"".join(entry + b"\0" for entry in entries) + b"\0\0"
    answer = ask(port, key, 0, body, flexible=True)
    assert answer.length() == 1
    answer.number("q")
    answer.number("q")
    assert answer.length() == len(entries)
    return answer


def _text(text: str) -> bytes:
    return compact_length(len(text)) + text.encode()
