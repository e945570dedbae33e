"""Watches the requests of an application in one trial: what they reveal about it, and the story of each round."""

import asyncio
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from math import inf
from typing import Final, Literal, NamedTuple

from logproof.model.log.records.batch import CorruptBatch, read_header, records
from logproof.systems.applications.application import Task
from logproof.systems.applications.faults import COMMITS, JOINS, WRITES, Point, Trait
from logproof.systems.applications.instances import Instance, TopicPartition
from logproof.systems.applications.ledger import Output, name_of
from logproof.systems.applications.payloads import Codec
from logproof.systems.wire.apis.call import Call, RequestedPartition
from logproof.systems.wire.apis.membership import GROUP
from logproof.systems.wire.apis.records import READ_COMMITTED
from logproof.systems.wire.codec import ErrorCode, Fields

SHOWN_MAX = 4
NAME_MAX = 40
EVENTS_MAX = 2_000
RETRIES_SHOWN = 12
ACKS: Final[dict[int, Trait]] = {0: "acks=0", 1: "acks=1"}
USUAL_ERRORS: Final = frozenset({
    "MEMBER_ID_REQUIRED", "REBALANCE_IN_PROGRESS", "CONCURRENT_TRANSACTIONS", "UNSTABLE_OFFSET_COMMIT",
    "TOPIC_ALREADY_EXISTS", "COORDINATOR_LOAD_IN_PROGRESS",
})  # fmt: skip
"""The errors that are normal steps of the protocol."""
FIRST_WITH_EARLY_COMMITS: Final = (4, 2)
Lane = Literal["process", "fetch", "write", "commit", "fault"]


class Event(NamedTuple):
    """Something that has happened this many seconds after a trial began. A write has the names of its outputs."""

    seconds: float
    lane: Lane
    text: str
    names: tuple[str, ...] = ()


class Resumption(NamedTuple):
    """When a process has first fetched a partition of the input, and from which offset."""

    seconds: float
    topic_partition: TopicPartition
    offset: int


class ResponseError(NamedTuple):
    """An error in a response. The topic and the message may be empty."""

    topic: str
    name: str
    message: str


class Traffic:
    """The requests of all instances in one trial."""

    def __init__(self, task: Task, codec: Codec) -> None:
        self._codec = codec
        self.task = task
        self._loop = asyncio.get_running_loop()
        self.origin = self._loop.time()
        """The origin of the trial's clock.

        It advances while logproof is held up, which is not the application's fault.
        """
        self.active_at = 0.0
        """When the application has last done anything but wait."""
        self.events: list[Event] = []
        self.requests: list[tuple[float, Point]] = []
        """The requests of this round, with their times."""
        self.lowest_fetches: dict[TopicPartition, int] = {}
        """The lowest offset from which any process has fetched each partition of the input."""
        self.resumptions: list[Resumption] = []
        self.traits = set[Trait]()
        self.groups = set[str]()
        self._groups_by_instance: dict[int, set[str]] = {}
        self.written = set[str]()
        """The topics that it has written to."""
        self.fetched = set[str]()
        """The topics that it has fetched from."""
        self.has_coordinator = False
        self.looked_up = set[str]()
        """The topics whose metadata it has asked for."""
        self.recent_requests = Counter[str]()
        """The requests of each API since the last progress."""
        self.recent_errors = Counter[tuple[str, str]]()
        """The errors since the last progress, by API and name."""
        self.first_accepted_at = inf
        """When the command of --feed has first succeeded."""
        self._event_of: dict[Point, int] = {}
        """For each request of this round that is in the story, its index in `events`."""
        self.refusals = dict[str, None]()
        """What the brokers have refused, and why."""
        self.has_connected = False
        self.has_offsets = False
        """Whether the application has joined a group or asked for its offsets."""
        self._has_early_java_client = False
        self._counts = Counter[str]()
        self._retries = Counter[tuple[str, str]]()
        self._names_by_sequence: dict[object, list[str]] = {}

    def clock(self) -> float:
        """The seconds since the trial began."""
        return self._loop.time() - self.origin

    def begin(self) -> None:
        """Begin a round."""
        self.requests = []
        self.active_at = self.clock()
        self._counts.clear()
        self._retries.clear()
        self._event_of.clear()

    def times_of(self, *apis: str) -> list[float]:
        """When the requests of some kinds have come in this round."""
        return [time for time, point in self.requests if point.api in apis]

    def note(self, text: str, lane: Lane = "process", names: tuple[str, ...] = ()) -> None:
        """Add to the story of the trial."""
        if len(self.events) < EVENTS_MAX or lane == "fault":
            self.events.append(Event(self.clock(), lane, text, names))

    @property
    def has_stages(self) -> bool:
        """Whether the application reads what it has written, so that a commit of its input is not the end."""
        return bool(self.written & self.fetched)

    def observe(self, instance: Instance, call: Call) -> set[Trait]:
        """Note where an instance reads, and which groups it has. Returns the traits that count for this request."""
        now = self.clock()
        body = call.body
        self.has_connected = True
        instance.connected_at = min(instance.connected_at, now)
        self.recent_requests[call.api] += 1
        self.has_coordinator |= call.api == "FindCoordinator" and body.get("key_type", GROUP) == GROUP
        self.has_offsets |= call.api in (*JOINS, "OffsetFetch")
        if call.api in (*JOINS, *COMMITS) and "group_id" in body:
            self._note_group(instance, body["group_id"])
        if call.api in (*JOINS, "Fetch", "Heartbeat"):
            instance.polled_at = now
        if call.api in JOINS and not body.get("member_epoch"):
            instance.must_rejoin = False
            instance.is_ready |= instance.number > 0  # a second instance may get no partition to fetch
            self.active_at = now
            self.traits |= {"group", "classic group"} if call.api == "JoinGroup" else {"group"}
        self._has_early_java_client |= is_java_with_early_commits(call)
        if call.api == "ConsumerGroupHeartbeat" and self._has_early_java_client:
            self.traits.add("early automatic commits")
        if call.api == "Fetch":
            self._note_positions(instance, call)
        elif call.api == "Metadata":
            self.looked_up.update(topic["name"] for topic in body["topics"] or () if topic["name"])
        self.written |= {batch.topic["name"] for batch in batches_in(call)}
        traits = set(traits_of(call))
        if self.kind_of(call) != "Produce elsewhere" or not self.task.outputs:
            self.traits |= traits
        return traits | (self.traits & {"group", "classic group"})

    def _note_group(self, instance: Instance, group_id: str) -> None:
        self.groups.add(group_id)
        self._groups_by_instance.setdefault(instance.number, set()).add(group_id)
        first, *others = self._groups_by_instance.values()
        if any(first.isdisjoint(other) for other in others):
            self.traits.add("a group for each instance")
        else:
            self.traits.discard("a group for each instance")

    def _note_positions(self, instance: Instance, fetch: Call) -> None:
        for partition in fetch.partitions(fetch.body["topics"], "partitions", "partition"):
            topic = partition.topic["name"]
            offset: int = partition.fields["fetch_offset"]
            self.fetched.add(topic)
            if topic not in self.task.inputs:
                continue
            topic_partition = topic, partition.number
            instance.is_ready = True
            instance.positions[topic_partition] = offset
            self.lowest_fetches[topic_partition] = min(offset, self.lowest_fetches.get(topic_partition, offset))
            if topic_partition not in instance.resumed:
                instance.resumed[topic_partition] = offset
                self.resumptions.append(Resumption(self.clock(), topic_partition, offset))
            if fetch.body["isolation_level"] != READ_COMMITTED:
                self.traits.add("read_uncommitted")

    def kind_of(self, call: Call) -> str:
        """What a request is counted as."""
        if call.api == "Produce" and not any(batch.topic["name"] in self.task.outputs for batch in batches_in(call)):
            return "Produce elsewhere"
        return call.api

    def count(self, call: Call) -> Point:
        """Note a request that may get a fault."""
        api = self.kind_of(call)
        names = tuple(name for batch in batches_in(call) for name in self.names_in(batch))
        self._counts[api] += 1
        point = Point(api, self._counts[api])
        subject = subject_of(call, names)
        self.requests.append((self.clock(), point))
        if api != "Produce elsewhere" or self.has_stages:
            self.active_at = self.clock()
        self._retries[api, subject] += 1
        if self._retries[api, subject] <= RETRIES_SHOWN and len(self.events) < EVENTS_MAX:
            self._event_of[point] = len(self.events)
            if api in WRITES:
                self.note(f"{point}: {subject}", "write", names)
            else:
                self.note(f"{point}: {subject}", "commit" if api in COMMITS else "fetch", names)
        return point

    def names_in(self, batch: RequestedPartition) -> list[str]:
        """The names of the outputs in a batch."""
        topic = batch.topic["name"]
        names = []
        with suppress(CorruptBatch):
            for record in records(bytes(batch.fields["records"] or b"")):
                value = self._codec.decode(topic, record.value)
                names.append(name_of(self.task, Output(topic, batch.number, record.key, value)))
        return names

    def note_sequences(self, call: Call) -> None:
        """Note a batch with new records and the sequence number of an earlier one, which a broker takes for a retry."""
        if not call.is_carried_out or call.refused_partitions:
            return
        for batch in batches_in(call):
            with suppress(CorruptBatch):
                header = read_header(bytes(batch.fields["records"] or b""))
                names = self.names_in(batch)
                key = (
                    batch.topic["name"],
                    batch.number,
                    header.producer_id,
                    header.producer_epoch,
                    header.base_sequence,
                )
                if header.producer_id >= 0 and self._names_by_sequence.setdefault(key, names) != names:
                    self.traits.add("reused sequence")

    def note_errors(self, call: Call, response: Fields, point: Point | None) -> None:
        """Note the errors of a response, also at its request in the story."""
        errors = dict[str, None]()
        for topic, error, message in errors_in(response):
            errors[error] = None
            if error not in USUAL_ERRORS:
                of_topic = f" of {topic}" if topic else ""
                detail = f" ({message})" if message else ""
                self.refusals[f"{call.api}{of_topic} with {error}{detail}"] = None
        for error in errors:
            if error != "MEMBER_ID_REQUIRED":
                self.recent_errors[call.api, error] += 1
        if errors and point in self._event_of:
            index = self._event_of[point]
            event = self.events[index]
            self.events[index] = event._replace(text=f"{event.text}; refused with {', '.join(errors)}")


def errors_in(fields: Fields, topic: str = "") -> Iterator[ResponseError]:
    """Each error anywhere in a response."""
    topic = fields.get("name") or fields.get("resource_name") or topic
    for key, value in fields.items():
        if isinstance(value, list):
            for part in value:
                if isinstance(part, dict):
                    yield from errors_in(part, topic)
        elif value and key.endswith("error_code"):
            yield ResponseError(topic, ErrorCode(int(value)).name.upper(), fields.get("error_message") or "")


def is_java_with_early_commits(call: Call) -> bool:
    """Whether a request introduces a client that has the finding early-auto-commit."""
    if call.body.get("client_software_name") != "apache-kafka-java":
        return False
    release = re.match(r"(\d{1,9})\.(\d{1,9})", call.body["client_software_version"])
    return release is not None and tuple(map(int, release.groups())) >= FIRST_WITH_EARLY_COMMITS


def batches_in(call: Call) -> list[RequestedPartition]:
    """The partitions of a request, if it is a write."""
    return call.partitions(call.body["topic_data"], "partition_data", "index") if call.api == "Produce" else []


def traits_of(call: Call) -> Iterator[Trait]:
    """What a write or a commit reveals about its client."""
    body = call.body
    if call.api == "Produce":
        yield ACKS.get(body["acks"], "acks=all")
        yield "write outside a transaction" if body["transactional_id"] is None else "transactions"
        with suppress(CorruptBatch):
            if any(read_header(bytes(batch.fields["records"] or b"")).producer_id < 0 for batch in batches_in(call)):
                yield "no idempotence"
    elif call.api == "EndTxn":
        yield "transactions"
        if call.transaction_version == 2:
            yield "transactions of version 2"
    elif call.api in COMMITS:
        if call.api == "OffsetCommit":
            yield "commit outside a transaction"
        if body.get("generation_id_or_member_epoch", -1) < 0:
            yield "no generation"


def subject_of(call: Call, names: tuple[str, ...]) -> str:
    """What a request is about, in a few words."""
    if call.api == "EndTxn":
        return "commit" if call.body["committed"] else "abort"
    if call.api == "Produce":
        more = f" and {len(names) - SHOWN_MAX} more" if len(names) > SHOWN_MAX else ""
        return ", ".join(name[:NAME_MAX] for name in names[:SHOWN_MAX]) + more
    index_field, offset_field = (
        ("partition", "fetch_offset") if call.api == "Fetch" else ("partition_index", "committed_offset")
    )
    partitions = call.partitions(call.body["topics"], "partitions", index_field)
    return ", ".join(
        sorted(
            f"{requested.topic['name']}-{requested.number} at {requested.fields[offset_field]}"
            for requested in partitions
        )
    )
