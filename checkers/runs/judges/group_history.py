"""The history that the consumers of a simulated group see, for the history checkers, which know nothing of it.

A poll ends when its records are processed, which is when the application polls again. If the consumer dies before, the
poll never ends, and another consumer must read these records.

Each time that a consumer gets a partition, it reads it as another process: within one ownership, no poll may skip or
repeat records, but the next owner may repeat what was not committed.

A coordinator that has been replaced, and does not know it yet, may answer with old offsets. Apache Kafka does not
prevent that, so such answers are not judged. The consumer then repeats records.

Source: jepsen.tests.kafka, for the operations.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

import msgspec

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.formats.json_lines import read_json_lines
from logproof.checkers.history.formats.json_lines_writer import Completion, Event
from logproof.checkers.history.history import Json
from logproof.checkers.history.settings import Settings
from logproof.checkers.runs.judges.ledger import Ledger
from logproof.model.client.fetcher import ConsumedRecord, Records
from logproof.model.client.group_member import GroupMember
from logproof.model.client.network_client import IDS_PER_MS
from logproof.model.cluster.observer import GroupObserver
from logproof.model.group.coordinator.generations import Asked, Generations
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.protocol import (
    NO_OFFSET,
    ConsumerGroupHeartbeatRequest,
    Error,
    HeartbeatRequest,
    OffsetCommitRequest,
    OffsetFetchRequest,
    OffsetFetchResponse,
    Request,
    RequestId,
    Response,
    SyncGroupRequest,
)

PRODUCER = 0
CLOCK_ERROR_MS = 500
"""So much wrong is a clock after a jump."""
ABOUT_OFFSETS = frozenset({"committed_offset_regression", "the offsets are not linearizable"})
"""The complaints that expired offsets explain."""


class HistoryWriter(GroupObserver):
    """Writes down what happens to the consumers of a group."""

    def __init__(self, ledger: Ledger, group_id: str = "g") -> None:
        """Nothing has happened yet. Records and offsets are written down for the partitions that keep all records."""
        self.keys, self.exact, self.group_id = ledger.keys, ledger.exact, group_id
        self.processed: list[tuple[int, ConsumedRecord]] = []
        """All records that applications have processed, with their partitions."""
        self.has_lost_offsets = False
        """Whether an operator has deleted offsets or their partitions."""
        self.is_void = False
        """Whether the group's log was deleted, or a heartbeat of KIP-848 was overtaken. Then owners may overlap."""
        self.has_rivals = False
        """Whether two consumers have the same instance id."""
        self.events: list[Event] = []
        self.unwritten: list[tuple[int, int]] = []
        """Records that were produced: their partitions and offsets."""
        self.processes = 1
        self.readers: dict[tuple[int, int], int] = {}
        """The process that reads a partition, by member id and partition."""
        self.unprocessed: dict[int, list[tuple[int, Records]]] = {}
        """The polls of each client whose records are not processed yet, with their processes."""
        self.owners: dict[int, dict[str, Json]] = {}
        """Who each client was in the group when it last got partitions."""
        self.since: dict[tuple[int, int], int] = {}
        """The generation or member epoch in which each client got each partition."""
        self.sent: dict[tuple[int, int], int] = {}
        """The last offset that each client has tried to commit for each partition that it owns."""
        self.turns: dict[int, tuple[int, int, int]] = {}
        """For each partition, the generation and the client of its last owner, and how often it went to another one."""
        self.turns_of_commits: dict[RequestId, dict[int, int]] = {}
        """Whose turn it was when a commit was sent, for each of its partitions."""
        self.used_ms = 0
        """When the last request was sent that shows a group with members."""
        self.clock_error_ms = 0
        """How wrong the clocks of the brokers may be."""
        self.spare_ms = -CLOCK_ERROR_MS
        """For how much longer than needed nobody had used the group when offsets expired."""
        self.complaints: list[str] = []
        """What is wrong, although no history shows it."""
        self.former = set[RequestId]()
        """The requests that a former coordinator has answered."""
        self.pending: dict[tuple[int, int], list[Event]] = {}
        """The events that each request for offsets has begun with."""

    def add(self, type_: str, process: int, function: str, value: Json, **fields: Json) -> Event:
        """Add an event."""
        event = Event(type_, process, function, value, fields=fields)  # type: ignore[arg-type]
        self.note(event)
        return event

    def note(self, event: Event) -> None:
        """Add an event that there is already."""
        self.events.append(event)

    def next_process(self) -> int:
        """A process that has done nothing yet."""
        self.processes += 1
        return self.processes

    def produce(self, partition: int, offset: int) -> None:
        """A record is its offset. It is written down before anybody reads it."""
        self.unwritten.append((partition, offset))

    def write_records(self) -> None:
        """Write down the records that were produced since the last time."""
        if self.unwritten:
            self.add("invoke", PRODUCER, "send", [["send", self.keys[p], offset] for p, offset in self.unwritten])
            self.add("ok", PRODUCER, "send", [["send", self.keys[p], [offset, offset]] for p, offset in self.unwritten])
            self.unwritten.clear()

    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        """Complete the last poll, and begin the next one."""
        for process, (partition, read) in self.unprocessed.pop(consumer.client, ()):
            self.processed += ((partition, record) for record in read)
            if partition in self.exact:
                found: list[Json] = [[record.offset, record.offset] for record in read]
                self.add("ok", process, "poll", [["poll", {self.keys[partition]: found}]])
        if records:
            self.write_records()
            polls = self.unprocessed[consumer.client] = []
            for news in records:
                process = self.readers[consumer.client, news.partition]
                if news.partition in self.exact:
                    self.add("invoke", process, "poll", [["poll"]])
                polls.append((process, news))

    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer begins to read partitions."""
        for partition in partitions_of(partitions):
            self.readers[consumer.client, partition] = self.next_process()
            self.since[consumer.client, partition] = consumer.generation
            self.sent.pop((consumer.client, partition), None)
            generation, owner, turn = self.turns.get(partition, (0, consumer.client, 0))
            if consumer.generation >= generation:
                turn += owner != consumer.client
                self.turns[partition] = consumer.generation, consumer.client, turn
        identity = self.owners[consumer.client] = self.identity_of(consumer, consumer.generation)
        self.add("ok", -consumer.client, "assigned", self.keys_of(partitions), **identity)

    def hand_over(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """Complain if the next owner must repeat records that were read after the consumer sent its last commit.

        Whether that commit succeeds is not up to the consumer. If it is refused, the next owner may repeat records.
        """
        for partition in partitions_of(partitions):
            sent = self.sent.get((consumer.client, partition))
            if sent is not None and partition in consumer.positions and consumer.positions[partition].offset > sent:
                self.complaints.append("records were read after the last commit")

    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer has stopped reading partitions."""
        self.add("ok", -consumer.client, "revoked", self.keys_of(partitions), **self.owners[consumer.client])

    def lose(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer has stopped reading partitions, which others may read already."""
        self.revoke(consumer, partitions)

    def stop(self, consumer: GroupMember) -> None:
        """The polls of a dead consumer never end."""
        self.unprocessed.pop(consumer.client, None)
        if consumer.owned:
            self.revoke(consumer, consumer.owned)

    def accept_commit(self, request_id: RequestId) -> None:
        """Complain if somebody else has owned a partition since the commit was sent."""
        turns = self.turns_of_commits.get(request_id, {})
        is_late = any(self.turns[partition][2] > turn for partition, turn in turns.items())
        if is_late and request_id not in self.former:
            self.complaints.append("a former owner has committed")

    def expire(self, before_ms: int) -> None:
        """Offsets may expire if nobody has used the group since then."""
        self.spare_ms = max(self.spare_ms, before_ms - self.used_ms)

    @property
    def has_expired(self) -> bool:
        """Whether offsets have expired that nobody had needed for long enough, as the clocks tell, or were deleted."""
        return self.spare_ms > -self.clock_error_ms or self.has_lost_offsets

    def complete_join(self, group: Generations, asked: Asked) -> None:
        """A group may be larger than `group.max.size` only because of static members that are away."""
        if len(asked) > group.settings.group_max_size:
            self.complaints.append("more members have joined than may")

    def delete_offsets(self) -> None:
        """The group begins anew."""
        self.has_lost_offsets = True

    def ask_in_vain(self, request: Request) -> None:
        """A coordinator takes an old heartbeat of KIP-848 for news of what the member owns, as Apache Kafka's does."""
        self.is_void |= isinstance(request, ConsumerGroupHeartbeatRequest)

    def keys_of(self, partitions: PartitionSet) -> Json:
        """The names of partitions."""
        return [self.keys[partition] for partition in partitions_of(partitions)]

    def identity_of(self, consumer: GroupMember, generation: int) -> dict[str, Json]:
        """Who a consumer is in its group, in a generation or member epoch."""
        return {"group": self.group_id, "member": str(consumer.member_id), "generation": generation}

    def ask_former_coordinator(self, request_id: RequestId) -> None:
        """Whatever the answer is, it is not judged."""
        self.former.add(request_id)

    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        """A commit or a fetch of offsets begins.

        The generation or epoch of a commit is the one in which the member got the partition, since that tells owners
        apart. A member may keep a partition for longer, and then the present number tells nothing: a classic group
        returns to an older generation if its coordinator dies before the leader has assigned the partitions. Then a
        static member that restarts commits in the older generation, and has the partition rightly.
        """
        if isinstance(request, OffsetCommitRequest):
            turns = {partition: self.turns[partition][2] for partition, _, _ in request.offsets}
            self.turns_of_commits[RequestId(consumer.client, number)] = turns
            commits = defaultdict[int, dict[str, Json]](dict)
            for partition, offset, _ in (it for it in request.offsets if it.partition in self.exact):
                owned = consumer.client, partition
                self.sent[owned] = offset
                commits[self.since[owned]][self.keys[partition]] = offset
            self.pending[consumer.client, number] = [
                self.add("invoke", self.next_process(), "commit", offsets, **self.identity_of(consumer, generation))
                for generation, offsets in commits.items()
            ]
        elif isinstance(request, OffsetFetchRequest) and (asked := request.partitions & set_of(self.exact)):
            fetch = self.add("invoke", self.next_process(), "fetch", self.keys_of(asked), group=self.group_id)
            self.pending[consumer.client, number] = [fetch]

    def receive(self, consumer: GroupMember, number: int, request: Request, response: Response | None) -> None:
        """A commit or a fetch of offsets ends. A commit may still take effect without an answer.

        That is also so if the coordinator has been replaced before it could answer.
        """
        end: Completion = "info"
        if response is not None and is_use(consumer, request) and response.error is Error.NONE:
            self.used_ms = max(
                self.used_ms, number // IDS_PER_MS if (consumer.client, number) not in self.former else 0
            )
        is_fenced = response is not None and response.error is Error.FENCED_INSTANCE_ID and consumer.is_closed
        if (
            is_fenced
            and not self.has_rivals
            and not consumer.is_closing
            and not isinstance(request, ConsumerGroupHeartbeatRequest)
        ):
            self.complaints.append("a static member was fenced by its own request")
        is_former = isinstance(request, OffsetFetchRequest) and (consumer.client, number) in self.former
        if response is not None and response.error is not Error.NOT_COORDINATOR and not is_former:
            end = "ok" if response.error is Error.NONE else "fail"
        if isinstance(request, OffsetCommitRequest) and response is not None:
            is_stale = response.error is Error.STALE_MEMBER_EPOCH
            is_owner = all(
                consumer.owned >> partition & 1 and self.since[consumer.client, partition] <= request.generation
                for partition, _, _ in request.offsets
            )
            if is_stale and is_owner:
                self.complaints.append("an owner may not commit")
        for begun in self.pending.pop((consumer.client, number), ()):
            value = begun.value
            if isinstance(response, OffsetFetchResponse) and end == "ok":
                value = {
                    self.keys[p]: None if at == NO_OFFSET else at for p, at, _ in response.offsets if p in self.exact
                }
            self.note(replace(begun, type=end, value=value))


def is_use(consumer: GroupMember, request: Request) -> bool:
    """Whether a group has members in its log if it accepts a request. A classic one has none before the first sync."""
    return isinstance(request, SyncGroupRequest | ConsumerGroupHeartbeatRequest) or (
        isinstance(request, HeartbeatRequest) and consumer.owned != 0
    )


def complaints_of(history: HistoryWriter, *, is_drained: bool) -> Sequence[str]:
    """What the history checkers forbid of what the applications saw. `is_drained` is whether they have read all."""
    history.write_records()
    if not history.events:
        return ()
    objects = (
        {"process": e.process, "type": e.type, "f": e.function, "value": e.value, **e.fields} for e in history.events
    )
    lines = (msgspec.json.encode(found) + b"\n" for found in objects)
    options = CheckOptions(settings=Settings(drained=is_drained))
    found = check_history(read_json_lines(lines, "the consumers of the group"), options)
    wrong = [result.model for result in found.linearizabilities if result.verdict != "holds"]
    complaints = [*found.forbidden, *(f"the {model} are not linearizable" for model in wrong)]
    done = {event.function for event in history.events if event.type == "ok"}
    if is_drained and "send" in done and "poll" not in done:
        complaints.append("unseen")  # the checkers say nothing of that if there are no polls at all
    return [complaint for complaint in complaints if not (history.has_expired and complaint in ABOUT_OFFSETS)]
