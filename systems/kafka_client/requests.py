"""Requests to a certain broker, encoded without a client library: administration, and offsets of groups.

librdkafka chooses the broker for a request by itself, and may choose one that is paused. Nor can it reassign
partitions. Each function takes the port of the broker. It raises Refused, with the error number, if the broker refuses,
and OSError if it doesn't answer.

Source: the protocol guide of Apache Kafka; org.apache.kafka.common.protocol.Errors for the numbers.
"""

from __future__ import annotations

import socket
import struct
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from logproof.systems.faults.process import LOOPBACK
from logproof.systems.system import Refused

ANSWER_SECONDS = 60.0
ANSWER_MILLISECONDS = 50_000
"""How long a broker waits for the controller. It must answer before this program gives up."""
CORRELATION_ID_BYTES = 4
ELECTION_NOT_NEEDED = 84
METADATA, OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR = 3, 8, 9, 10
CREATE_TOPICS, DELETE_TOPICS, ELECT_LEADERS, ALTER_PARTITION_REASSIGNMENTS = 19, 20, 43, 45
INCREMENTAL_ALTER_CONFIGS, OFFSET_DELETE = 44, 47
GROUP_RESOURCE = 32


@dataclass(frozen=True, slots=True)
class PartitionState:
    """The state of a partition, according to one broker."""

    leader: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]


class Answer:
    """Reads the fields of a response in order.

    In flexible versions, lengths are compact, and there are tagged fields.
    """

    def __init__(self, data: bytes, *, flexible: bool) -> None:
        self._data = data
        self._at = 0
        self._flexible = flexible

    def number(self, form: str) -> int:
        """Read an integer: b, h, i or q for 1, 2, 4 or 8 bytes."""
        (value,) = struct.unpack_from(f">{form}", self._data, self._at)
        self._at += struct.calcsize(form)
        return int(value)

    def length(self, form: str = "i") -> int:
        """Read the number of elements or bytes that follow. It is 0 for null, too."""
        return max((self._varint() - 1) if self._flexible else self.number(form), 0)

    def text(self) -> str:
        """Read a string. Null becomes an empty string."""
        size = self.length("h")
        self._at += size
        return self._data[self._at - size : self._at].decode()

    def numbers(self) -> tuple[int, ...]:
        """Read an array of ids."""
        return tuple(self.number("i") for _ in range(self.length()))

    def tags(self) -> dict[int, Answer]:
        """Read the tagged fields."""
        found = {}
        for _ in range(self._varint()):
            tag, size = self._varint(), self._varint()
            found[tag] = Answer(self._data[self._at : self._at + size], flexible=True)
            self._at += size
        return found

    def _varint(self) -> int:
        value = shift = 0
        while (byte := self._data[self._at]) & 0x80:
            value, shift, self._at = value | (byte & 0x7F) << shift, shift + 7, self._at + 1
        self._at += 1
        return value | byte << shift


def ask(port: int, key: int, version: int, body: bytes, *, flexible: bool = False) -> Answer:
    """Send a request, and read the response. Raises ConnectionError if the broker closes the connection instead."""
    header = struct.pack(">hhih", key, version, 7, 0) + (b"\0" if flexible else b"")
    with socket.create_connection((LOOPBACK, port), timeout=ANSWER_SECONDS) as connection:
        connection.sendall(struct.pack(">i", len(header + body)) + header + body)
        with connection.makefile("rb") as stream:
            size = stream.read(4)
            data = stream.read(*struct.unpack(">i", size)) if len(size) == 4 else b""
    if not data:
        raise ConnectionError(f"the broker on port {port} has closed the connection")
    answer = Answer(data[CORRELATION_ID_BYTES:], flexible=flexible)
    if flexible:
        answer.tags()
    return answer


def create_topic(
    port: int, topic: str, replicas: Sequence[Sequence[int]], settings: Mapping[str, str] | None = None
) -> None:
    """Create a topic whose partitions have these replicas, preferred leader first."""
    assignment = struct.pack(">i", len(replicas))
    assignment += b"".join(struct.pack(">i", number) + _ids(brokers) for number, brokers in enumerate(replicas))
    configs = [_text(name) + _text(value) for name, value in (settings or {}).items()]
    body = struct.pack(">i", 1) + _text(topic) + struct.pack(">ih", -1, -1) + assignment
    body += struct.pack(">i", len(configs)) + b"".join(configs)
    answer = ask(port, CREATE_TOPICS, 4, body + struct.pack(">ib", ANSWER_MILLISECONDS, 0))
    answer.number("i")
    for _ in range(answer.length()):
        answer.text()
        require_success(answer.number("h"), f"creation of {topic}")


def delete_topic(port: int, topic: str) -> None:
    """Delete a topic."""
    answer = ask(port, DELETE_TOPICS, 1, struct.pack(">i", 1) + _text(topic) + struct.pack(">i", ANSWER_MILLISECONDS))
    answer.number("i")
    for _ in range(answer.length()):
        answer.text()
        require_success(answer.number("h"), f"deletion of {topic}")


def elect_preferred_leader(port: int, topic: str, partition: int) -> None:
    """Make the first replica the leader, if it is in sync. Does nothing if it is the leader already."""
    body = struct.pack(">bi", 0, 1) + _text(topic) + struct.pack(">iii", 1, partition, ANSWER_MILLISECONDS)
    answer = ask(port, ELECT_LEADERS, 1, body)
    answer.number("i")
    require_success(answer.number("h"), "election")
    for _ in range(answer.length()):
        answer.text()
        for _ in range(answer.length()):
            answer.number("i")
            error = answer.number("h")
            answer.text()
            require_success(0 if error == ELECTION_NOT_NEEDED else error, f"election for {topic}-{partition}")


def reassign(port: int, topic: str, partition: int, replicas: Sequence[int]) -> None:
    """Assign these replicas to a partition, preferred leader first."""
    name = bytes([len(topic) + 1]) + topic.encode()
    ids = bytes([len(replicas) + 1]) + struct.pack(f">{len(replicas)}i", *replicas)
    body = (
        struct.pack(">i", ANSWER_MILLISECONDS) + b"\2" + name + b"\2" + struct.pack(">i", partition) + ids + b"\0\0\0"
    )
    answer = ask(port, ALTER_PARTITION_REASSIGNMENTS, 0, body, flexible=True)
    answer.number("i")
    require_success(answer.number("h"), "reassignment")
    answer.text()
    for _ in range(answer.length()):
        answer.text()
        for _ in range(answer.length()):
            answer.number("i")
            require_success(answer.number("h"), f"reassignment of {topic}-{partition}")
            answer.text()
            answer.tags()
        answer.tags()


def describe_topic(port: int, topic: str | None) -> tuple[tuple[int, ...], dict[int, PartitionState]]:
    """The brokers that a broker knows, and the partitions of a topic (none if `topic` is None)."""
    answer = ask(port, METADATA, 1, struct.pack(">i", 0) if topic is None else struct.pack(">i", 1) + _text(topic))
    brokers = []
    for _ in range(answer.length()):
        brokers.append(answer.number("i"))
        answer.text()
        answer.number("i")
        answer.text()
    answer.number("i")
    found = {}
    for _ in range(answer.length()):
        answer.number("h")
        answer.text()
        answer.number("b")
        for _ in range(answer.length()):
            answer.number("h")
            partition, leader = answer.number("i"), answer.number("i")
            found[partition] = PartitionState(leader, answer.numbers(), answer.numbers())
    return tuple(brokers), found


def find_coordinator(port: int, group: str) -> int:
    """The id of the broker that coordinates a group."""
    answer = ask(port, FIND_COORDINATOR, 1, _text(group) + b"\0")
    answer.number("i")
    require_success(answer.number("h"), f"search for the coordinator of {group}")
    answer.text()
    return answer.number("i")


def commit_offsets(port: int, group: str, topic: str, offsets: Sequence[int], partition: int = 0) -> None:
    """Commit several offsets of a partition in one request, for a group without members."""
    body = _text(group) + struct.pack(">i", -1) + _text("") + struct.pack(">i", 1) + _text(topic)
    entries = b"".join(struct.pack(">iqh", partition, offset, 0) for offset in offsets)
    answer = ask(port, OFFSET_COMMIT, 5, body + struct.pack(">i", len(offsets)) + entries)
    _require_all_partitions(answer, f"commit of {group}")


def delete_offset(port: int, group: str, topic: str) -> None:
    """Delete the committed offset of partition 0, as `kafka-consumer-groups.sh --delete-offsets` does."""
    answer = ask(port, OFFSET_DELETE, 0, _text(group) + struct.pack(">i", 1) + _text(topic) + _ids([0]))
    require_success(answer.number("h"), f"deletion of the offsets of {group}")
    _require_all_partitions(answer, f"deletion of the offset of {group} for {topic}")


def configure_group(port: int, group: str, name: str, value: str) -> None:
    """Change a setting of a group, as `kafka-configs.sh --group` does."""
    change = struct.pack(">i", 1) + _text(name) + b"\0" + _text(value)
    answer = ask(
        port, INCREMENTAL_ALTER_CONFIGS, 0, struct.pack(">ib", 1, GROUP_RESOURCE) + _text(group) + change + b"\0"
    )
    answer.number("i")
    assert answer.length() == 1
    require_success(answer.number("h"), f"{name}={value} for {group}")


def fetch_all_offsets(port: int, groups: Sequence[str]) -> None:
    """Ask for all committed offsets of many groups in one request, as monitors do. The answer is dropped."""
    wanted = b"".join(compact_length(len(group)) + group.encode() + b"\0\0" for group in groups)
    ask(port, OFFSET_FETCH, 8, compact_length(len(groups)) + wanted + b"\0\0", flexible=True)


def compact_length(count: int) -> bytes:
    """The length of an array or a string in flexible versions: one more than it is, as a varint."""
    value, encoded = count + 1, b""
    while value > 0x7F:
        encoded, value = encoded + bytes([value & 0x7F | 0x80]), value >> 7
    return encoded + bytes([value])


def _require_all_partitions(answer: Answer, what: str) -> None:
    """Read the throttle time and the errors of all partitions. Raises Refused with the first."""
    answer.number("i")
    for _ in range(answer.length()):
        answer.text()
        for _ in range(answer.length()):
            answer.number("i")
            require_success(answer.number("h"), what)


def _text(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def _ids(ids: Sequence[int]) -> bytes:
    return struct.pack(f">i{len(ids)}i", len(ids), *ids)


def require_success(error: int, what: str) -> None:
    """Raise Refused unless the error number is 0."""
    if error:
        raise Refused(f"{what}: error {error}")
