"""The history that the consumers of a group have seen. Each record is its offset, and is sent when it is committed.

A poll ends when its records are processed, which is when the application polls again. If the consumer dies before, the
poll never ends, and another consumer must read these records.

Each time that a consumer gets a partition, it reads it as another process: within one ownership, no poll may skip or
repeat records, but the next owner may repeat what was not committed.

A coordinator that has been replaced, and does not know it yet, may respond with old offsets. Apache Kafka does not
prevent that, so the outcome of such a request counts as unknown. The consumer then repeats records.

Left out: the records of transactions, which `TransactionsByHand` and `find_missed` follow.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.json_lines_writer import Completion, Event
from logproof.checkers.simulator.history.clients import is_plain
from logproof.checkers.simulator.history.log_tracker import LogTracker
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.history.removals import compaction, removal
from logproof.model.client.fetcher import ConsumedRecord, Records
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import Partition
from logproof.model.declarations.hooks import listener
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.group.settings import Settings
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import (
    NO_OFFSET,
    Error,
    OffsetCommitRequest,
    OffsetFetchRequest,
    OffsetFetchResponse,
    Request,
    RequestId,
    Response,
)

PRODUCER = 0
"""The process that sends all records. Assignments and revocations are those of the process `-client`."""
COORDINATOR = -1
"""The client of the processes that remove offsets."""


class GroupHistory(GroupObserver):
    """Records what happens to the consumers of a group. Records and offsets count in the `exact` partitions."""

    def __init__(self, log_tracker: LogTracker, settings: Settings, clock: Callable[[], int]) -> None:
        self.keys = log_tracker.keys
        self.topics = log_tracker.topics
        self.expired = log_tracker.expired
        self.resets = log_tracker.resets
        self.exact = log_tracker.exact
        self.settings = settings
        self.clock = clock
        log_tracker.on_commit.append(self.produce)
        log_tracker.on_expiry.append(self.note_removal)
        self.recorder = Recorder()
        self.produced: dict[int, int] = {}
        """For each partition that has records in the history, where they end."""
        self.processed: list[tuple[int, ConsumedRecord]] = []
        """All records that applications have processed, with their partitions."""
        self.unrecorded_sends: list[tuple[int, int]] = []
        """The partitions and offsets of the records that were produced, and are not in the history yet."""
        self.processes: list[tuple[int, int | None]] = []
        """The processes from 1 on: the client of each, and the partition that it reads, if it does not commit."""
        self.readers: dict[tuple[int, int], int] = {}
        """The process that reads a partition, by client and partition."""
        self.positions: dict[int, int] = {}
        """Where the last poll of each of these processes has ended."""
        self.sent_commits = defaultdict[int, set[int]](set)
        self.rewound = set[int]()
        """The partitions in which a commit has gone back from a removed offset; `removals` explains how."""
        self.open_polls: dict[int, list[tuple[int, Records]]] = {}
        """The polls of each client whose records are not processed yet, with their processes."""
        self.identities: dict[int, dict[str, Json]] = {}
        """Who each client was in the group when it last got partitions."""
        self.assigned_generations: dict[tuple[int, int], int] = {}
        """The generation or member epoch in which each client got each partition."""
        self.served_by_former_coordinator = set[RequestId]()
        self.offsets_after_removal: dict[int, int] = {}
        """For each partition whose offset may have been removed, what the history has in place of NO_OFFSET."""
        self.invocations: dict[tuple[int, int], list[Event]] = {}
        """The events that each open commit or fetch of offsets has begun with, by client and request number."""

    def add(self, event: Event) -> Event:
        self.recorder.add(event, self.clock())
        return event

    def next_process(self, client: int, partition: int | None = None) -> int:
        """A process that has done nothing yet."""
        self.processes.append((client, partition))
        return len(self.processes)

    def produce(self, partition: Partition, batch: EncodedBatch) -> None:
        """Records are written down before anybody reads them."""
        if not batch.header.is_transactional:
            self.note_records(partition.id, range(batch.header.base_offset, batch.header.next_offset))

    def note_records(self, partition: int, offsets: Sequence[int]) -> None:
        if offsets and partition in self.exact and self.topics[partition].name in self.settings.topics:
            if self.topics[partition].is_compacted and partition not in self.produced:
                self.add(compaction(self.keys[partition]))
            self.produced[partition] = offsets[-1] + 1
            self.unrecorded_sends += ((partition, offset) for offset in offsets)

    def add_topics(self, topics: Collection[str], log_tracker: LogTracker) -> None:
        """A member subscribes to topics. The earlier records of those that nobody has read are written down now."""
        new = [name for name in topics if name not in self.settings.topics]
        self.settings = replace(self.settings, topics=(*self.settings.topics, *new))
        for partition, topic in self.topics.items():
            if topic.name not in new:
                continue
            self.note_records(partition, [one.offset for one in log_tracker.records(partition) if is_plain(one)])
            if self.expired[partition]:
                self.note_removal(partition, self.expired[partition])

    def note_removal(self, partition: int, offset: int) -> None:
        """The group need not get the records before an offset any more."""
        if partition in self.exact and self.topics[partition].name in self.settings.topics:
            self.write_records()
            self.add(removal(self.keys[partition], offset))

    def write_records(self) -> None:
        """Write down the records that were produced since the last time."""
        if self.unrecorded_sends:
            sends: Json = [["send", self.keys[partition], offset] for partition, offset in self.unrecorded_sends]
            results: Json = [
                ["send", self.keys[partition], [offset, offset]] for partition, offset in self.unrecorded_sends
            ]
            self.add(Event("invoke", PRODUCER, "send", sends))
            self.add(Event("ok", PRODUCER, "send", results))
            self.unrecorded_sends.clear()

    @listener
    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        """Complete the last poll, and begin the next one."""
        for process, (partition, read) in self.open_polls.pop(consumer.client, ()):
            self.processed += ((partition, record) for record in read)
            if partition in self.exact:
                polled: list[Json] = [[record.offset, record.offset] for record in read if is_plain(record)]
                self.add(Event("ok", process, "poll", [["poll", {self.keys[partition]: polled}]]))
        if records:
            self.write_records()
            polls = list[tuple[int, Records]]()
            self.open_polls[consumer.client] = polls
            for part in records:
                process = self.reader_of(consumer, part)
                if part.partition in self.exact:
                    self.add(Event("invoke", process, "poll", [["poll"]]))
                polls.append((process, part))

    def reader_of(self, consumer: GroupMember, polled: Records) -> int:
        """The process of a poll. It is a new one if the consumer has left a removed offset, back or for the end."""
        partition, records = polled
        first = records[0].offset
        position = self.positions.get(self.readers[consumer.client, partition])
        if position is not None and position < self.expired[partition]:
            ends = (end for client, end in self.resets[partition] if client == consumer.client)
            if first < position or any(position < end <= first for end in ends):
                self.seek(consumer, partition, first)
        process = self.readers[consumer.client, partition]
        self.positions[process] = records[-1].offset + 1
        return process

    def note_commit(self, partition: int, offset: int) -> None:
        earlier = self.sent_commits[partition]
        if offset < self.expired[partition] and any(offset < one < self.expired[partition] for one in earlier):
            self.rewound.add(partition)
        earlier.add(offset)

    @listener
    def process(self, consumer: GroupMember) -> None:
        """Complete the last poll."""
        self.poll(consumer, [])

    @listener
    def seek(self, consumer: GroupMember, partition: int, _offset: int) -> None:
        """The consumer reads on as another process. Its offset may not exist, so the history does not promise it."""
        process = self.next_process(consumer.client, partition)
        self.readers[consumer.client, partition] = process
        self.add(Event("ok", process, "seek", {self.keys[partition]: None}))

    @listener
    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer begins to read partitions."""
        generation = consumer.state().generation
        for partition in partitions_of(partitions):
            self.readers[consumer.client, partition] = self.next_process(consumer.client, partition)
            self.assigned_generations[consumer.client, partition] = generation
        identity = self.identity_of(consumer, generation)
        self.identities[consumer.client] = identity
        self.add(Event("ok", -consumer.client, "assigned", self.keys_of(partitions), fields=identity))

    @listener
    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer has stopped reading partitions."""
        self.add(
            Event("ok", -consumer.client, "revoked", self.keys_of(partitions), fields=self.identities[consumer.client])
        )

    @listener
    def lose(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer has stopped reading partitions, which others may read already."""
        self.revoke(consumer, partitions)

    @listener
    def stop(self, consumer: GroupMember) -> None:
        """The polls of a dead consumer never end."""
        self.open_polls.pop(consumer.client, None)
        owned = consumer.state().owned
        if owned:
            self.revoke(consumer, owned)

    def keys_of(self, partitions: PartitionSet) -> Json:
        """The names of partitions."""
        return [self.keys[partition] for partition in partitions_of(partitions)]

    def identity_of(self, consumer: GroupMember, generation: int) -> dict[str, Json]:
        """Who a consumer is in its group, in a generation or member epoch."""
        return {"group": self.settings.group_id, "member": str(consumer.state().member_id), "generation": generation}

    def reset_offsets(self, partitions: Collection[int]) -> None:
        """Offsets are deleted or expire.

        That is reported as a commit of offset 0, which counts once it is replicated.
        """
        for partition in sorted(self.exact.intersection(partitions)):
            process = self.next_process(COORDINATOR)
            value = {self.keys[partition]: 0}
            self.offsets_after_removal[partition] = 0
            for type_ in ("invoke", "info"):
                self.add(Event(type_, process, "commit", value, fields={"group": self.settings.group_id}))

    @listener
    def reach_former_coordinator(self, request_id: RequestId) -> None:
        """Whatever the response is, it shows nothing."""
        self.served_by_former_coordinator.add(request_id)

    @listener
    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        """A commit or a fetch of offsets begins.

        The generation or epoch of a commit is the one in which the member got the partition, since that tells owners
        apart. A member may keep a partition for longer, and then the current number tells nothing: a classic group
        returns to an older generation if its coordinator dies before the leader has assigned the partitions. Then a
        static member that restarts commits in the older generation, and has the partition rightly.
        """
        client = consumer.client
        if isinstance(request, OffsetCommitRequest):
            commits = defaultdict[int, dict[str, Json]](dict)
            for committed in request.offsets:
                if committed.partition in self.exact:
                    self.note_commit(committed.partition, committed.offset)
                    generation = self.assigned_generations[client, committed.partition]
                    commits[generation][self.keys[committed.partition]] = committed.offset
            self.invocations[client, number] = []
            for generation, offsets in commits.items():
                identity = self.identity_of(consumer, generation)
                invocation = Event("invoke", self.next_process(client), "commit", offsets, fields=identity)
                self.invocations[client, number].append(self.add(invocation))
        elif isinstance(request, OffsetFetchRequest) and (requested := request.partitions & set_of(self.exact)):
            group = {"group": self.settings.group_id}
            fetch = Event("invoke", self.next_process(client), "fetch", self.keys_of(requested), fields=group)
            self.invocations[client, number] = [self.add(fetch)]

    @listener
    def send_outside_commit(self, client: int, number: int, request: OffsetCommitRequest) -> None:
        """It counts as the commit of a client outside the group."""
        offsets = {self.keys[one.partition]: one.offset for one in request.offsets if one.partition in self.exact}
        if offsets:
            group = {"group": self.settings.group_id}
            commit = Event("invoke", self.next_process(COORDINATOR), "commit", offsets, fields=group)
            self.invocations[client, number] = [self.add(commit)]

    @listener
    def end_outside_commit(self, client: int, number: int, request: Request, response: Response | None) -> None:
        self.complete(client, number, request, response)

    @listener
    def receive(self, consumer: GroupMember, number: int, request: Request, response: Response | None) -> None:
        self.complete(consumer.client, number, request, response)

    def complete(self, client: int, number: int, request: Request, response: Response | None) -> None:
        """A commit or a fetch of offsets ends. A commit may still take effect without a response.

        That is also so if the coordinator has been replaced before it could respond.
        """
        for invocation in self.invocations.pop((client, number), ()):
            completion: Completion = "info"
            is_fetch = isinstance(request, OffsetFetchRequest)
            may_be_stale = is_fetch and (client, number) in self.served_by_former_coordinator
            if response is not None and response.error is not Error.NOT_COORDINATOR and not may_be_stale:
                completion = "ok" if response.error is Error.NONE else "fail"
            value = invocation.value
            if isinstance(response, OffsetFetchResponse) and completion == "ok":
                commits = (commit for commit in response.offsets if commit.partition in self.exact)
                value = {
                    self.keys[commit.partition]: self.recorded_offset(commit.partition, commit.offset)
                    for commit in commits
                }
            self.add(Event(completion, invocation.process, invocation.function, value, fields=invocation.fields))

    def recorded_offset(self, partition: int, offset: int) -> int | None:
        """A fetched offset as the history has it."""
        return self.offsets_after_removal.get(partition) if offset == NO_OFFSET else offset
