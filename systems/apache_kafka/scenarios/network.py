"""The messages of a scenario: it reads them off the simulated network, and keeps some of them from arriving."""

import struct
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final
from uuid import UUID

from logproof.checkers.simulator.scripted.packets import FETCH, METADATA_RECORDS
from logproof.model.events import CLIENT, CONTROLLER
from logproof.systems.apache_kafka.clients.record import Event
from logproof.systems.apache_kafka.scenarios.layout import node_of
from logproof.systems.apache_kafka.scenarios.protocol import Body, codec_of
from logproof.systems.apache_kafka.servers.cluster import API_NAMES, Cluster
from logproof.systems.apache_kafka.servers.script import API_KEYS

TOLD_APIS: Final = "OffsetCommit", "Produce", FETCH
LIST_OFFSETS: Final = "ListOffsets"
SIZE_BYTES: Final = 4
LISTS_OF_TOPICS: Final = "Topics", "TopicData", "Responses"
LISTS_OF_PARTITIONS: Final = "Partitions", "PartitionData", "PartitionResponses"
INDEXES: Final = "PartitionIndex", "Partition", "Index"


@dataclass(frozen=True, slots=True)
class Message:
    """A request or a response between two nodes."""

    api: str
    """As the reference names it. A fetch from a controller, and its response, are "MetadataRecords"."""
    sender: int
    receiver: int
    is_response: bool
    exchange: int
    """A request and its response have the same number."""
    body: Body
    partitions: Mapping[str, Body]
    """Its part for each partition that it names, such as "orders-0"."""
    frame: bytes = b""
    """Its bytes without their size."""


Interceptor = Callable[[Message], bool]
"""Returns True if it keeps the message. It must then admit or lose it later."""


def key_of(api: str) -> int:
    return API_KEYS[FETCH if api == METADATA_RECORDS else api]


def partitions_in(body: Body, topic_names: Mapping[UUID, str]) -> Iterator[tuple[str, Body]]:
    topics = [topic for field in LISTS_OF_TOPICS for topic in body.get(field) or ()]
    for topic in topics:
        name = topic.get("Name") or topic.get("Topic") or topic_names.get(topic.get("TopicId"), "__cluster_metadata")
        entries = [entry for field in LISTS_OF_PARTITIONS for entry in topic.get(field, ())]
        for entry in entries:
            yield from ((f"{name}-{entry[field]}", entry) for field in INDEXES if field in entry)


class Network:
    """It also tells the judge of each commit that reaches a coordinator, and of each one that succeeds."""

    def __init__(
        self, cluster: Cluster, clients_jar: Path, topic_names: Mapping[UUID, str], paused: Collection[int]
    ) -> None:
        self._paused = paused
        self._cluster = cluster
        self._world = cluster.world
        self._jar = clients_jar
        self._topic_names = topic_names
        self._interceptors: dict[Interceptor, Collection[str]] = {}
        self._commits: dict[int, Message] = {}
        self._awaited: dict[int, str] = {}
        self.responses: dict[int, Message] = {}
        """Those that `await_response` has asked for, by their exchanges."""
        self.kept: dict[int, Message] = {}
        self.on_commit: Callable[[Message, Message], None] = lambda _request, _response: None
        self.offset_queries = list[Event]()
        """The requests and responses of ListOffsets, which show where a consumer without an offset begins."""
        self.traffic = list[Event]()
        """The reports for the story of the run. Most are decoded only if that is told."""
        cluster.listeners["arrived"] = self._take_arrival
        cluster.listeners["message"] = self._take_report
        # An interceptor may cause a fault that lets the world run, so it is called after the other notices.
        cluster.listeners["intercepted"] = lambda event: cluster.after(0, partial(self._offer, event))
        self._world.lose_messages_at_cuts()
        for api in "Fetch", "Produce":
            self._world.lift_rate_limit(API_KEYS[api])
        self._choose_reports()

    def read(self, event: Event) -> Message | None:
        """None for a message of the operator, who reads the logs after the test."""
        other, kind, exchange, key, version, frame = event.words[0].split()
        sender = node_of(event.process)
        receiver = node_of(other)
        if sender is None or receiver is None:
            return None
        api = API_NAMES[key]
        body = codec_of(self._jar, api + kind.title(), int(version)).read(bytes.fromhex(frame)[SIZE_BYTES:])
        is_of_metadata = api == FETCH and CONTROLLER <= max(sender, receiver) < CLIENT
        return Message(
            api=METADATA_RECORDS if is_of_metadata else api,
            sender=sender,
            receiver=receiver,
            is_response=kind == "response",
            exchange=int(exchange),
            body=body,
            partitions=dict(partitions_in(body, self._topic_names)),
            frame=bytes.fromhex(frame)[SIZE_BYTES:],
        )

    # -- messages that are only watched

    def _choose_reports(self) -> None:
        self._world.tap("report", map(key_of, (*TOLD_APIS, LIST_OFFSETS, *self._awaited.values())))

    def await_response(self, request: Message) -> None:
        self._awaited[request.exchange] = request.api
        self._choose_reports()

    def _take_arrival(self, event: Event) -> None:
        """A paused process does not read the response."""
        if node_of(event.process) not in self._paused:
            self.traffic.append(event)

    def _take_report(self, event: Event) -> None:
        _, _, exchange, key, _ = event.words[0].split(maxsplit=4)
        (self.offset_queries if API_NAMES[key] == LIST_OFFSETS else self.traffic).append(event)
        is_needed = API_NAMES[key] == "OffsetCommit" or int(exchange) in self._awaited
        message = self.read(event) if is_needed else None
        if message is None:
            return
        if message.is_response and message.exchange in self._awaited:
            del self._awaited[message.exchange]
            self.responses[message.exchange] = message
            self._choose_reports()
        if message.api == "OffsetCommit":
            self._note_commit(event.seconds, message)

    def _note_commit(self, seconds: float, message: Message) -> None:
        request = self._commits.setdefault(message.exchange, message)
        for name, entry in message.partitions.items():
            words = name, str(request.partitions[name]["CommittedOffset"])
            outcome = "commit-refused" if entry.get("ErrorCode") else "commit-accepted"
            kind = outcome if message.is_response else "commit-arrives"
            self._cluster.events.append(Event(seconds, request.body["ClientId"], kind, words))
        if message.is_response:
            self.on_commit(request, message)

    # -- messages that are intercepted

    def intercept(self, interceptor: Interceptor, apis: Collection[str]) -> None:
        """Show an interceptor each message of some APIs before it arrives. The newest interceptor is asked first."""
        self._interceptors[interceptor] = apis
        self._choose_interceptions()

    def stop_intercepting(self, interceptor: Interceptor) -> None:
        del self._interceptors[interceptor]
        self._choose_interceptions()

    def _choose_interceptions(self) -> None:
        self._world.tap("intercept", (key_of(api) for apis in self._interceptors.values() for api in apis))

    def _offer(self, event: Event) -> None:
        message = self.read(event)
        assert message is not None, "nothing is intercepted while the operator runs"
        self.kept[message.exchange] = message
        interceptors = [one for one, apis in reversed(self._interceptors.items()) if message.api in apis]
        if any(interceptor(message) for interceptor in interceptors):
            self.traffic.append(event)
        else:
            self.admit(message)

    def is_kept(self, message: Message) -> bool:
        return self.kept.get(message.exchange) is message

    def admit(self, message: Message) -> None:
        del self.kept[message.exchange]
        self._world.decide("admit", message.exchange)

    def answer(self, request: Message, response: Body) -> None:
        """The request never arrives, and its sender gets this response."""
        del self.kept[request.exchange]
        _, version, correlation_id = struct.unpack_from(">hhi", request.frame)
        codec = codec_of(self._jar, f"{request.api}Response", version)
        self._world.answer(request.exchange, codec.write_response(correlation_id, response))

    def lose(self, message: Message) -> None:
        """The message's connection is reset at both ends."""
        del self.kept[message.exchange]
        self._world.decide("lose", message.exchange)
