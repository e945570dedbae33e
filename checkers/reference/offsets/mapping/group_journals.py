"""The journals of all committed offsets of one group, and what its members tell them."""

from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import repeat

from logproof.checkers.reference.offsets.mapping.offset_states import Offset, OffsetStates
from logproof.model.client.fetcher import ConsumedRecord, Position, PositionObserver, Query, Records
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.declarations.hooks import listener
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.metadata import Metadata
from logproof.model.protocol import (
    Fetched,
    FoundOffset,
    OffsetCommitRequest,
    OffsetFetchRequest,
    OffsetFetchResponse,
    Request,
    RequestId,
    Response,
)

ReadListener = Callable[[RequestId, OffsetFetchResponse, int], None]
Commits = list[tuple[int, int | None]]
"""The partitions of a request, each with the number that its commit has in the partition's journal, if any yet."""


def offsets_of(message: OffsetCommitRequest | OffsetFetchResponse) -> Iterator[tuple[int, Offset]]:
    """The partitions of a request or a response, with their offsets."""
    texts = message.metadata or repeat("")
    for (partition, offset, leader_epoch), metadata in zip(message.offsets, texts, strict=False):
        yield partition, Offset(offset, leader_epoch, metadata)


class GroupJournals(GroupObserver):
    """Passes what a group's members and coordinators do to the journals of the partitions concerned.

    `group_offsets` describes one partition. So an OffsetCommit request for three partitions becomes a commit in each of
    three journals, and `commits` remembers their numbers. A journal begins when its partition is first used. The
    members of transactional processors count as clients outside the group.
    """

    def __init__(
        self,
        begin_journal: Callable[[int], OffsetStates],
        clients: Collection[int],
        on_read: ReadListener | None = None,
    ) -> None:
        """`clients` are the consumers of the group. `on_read` hears when a coordinator reads offsets."""
        self.on_read = on_read
        self.begin_journal = begin_journal
        self.clients = clients
        self.journals: dict[int, OffsetStates] = {}
        self.record_listeners: dict[int, Callable[[int, Sequence[ConsumedRecord]], None]] = {}
        """For a partition, who wants to know the records that a client's application is about to process."""
        self.predecessors: dict[int, OffsetStates] = {}
        """For a partition of a topic that was created again, the journal of the deleted partition of the same name."""
        self.commits: dict[RequestId, Commits] = {}
        """The commits that have no response yet."""
        self.queued_commits: dict[tuple[int, int, Offset], int] = {}
        """The commits that members had yet to send when they lost a partition, by client, partition and offset."""
        self.fetches: dict[int, int] = {}
        """The number of each consumer's last OffsetFetch."""
        self.checked_deletions: list[int] = []
        """The deleted partitions for whose offsets a coordinator has just looked."""
        self.awaited_checks: dict[tuple[int, int], list[int]] = {}
        """These partitions, by the leader epoch and the end offset that the coordinator's log had then."""
        self.committed_end = 0, 0
        """The leader epoch and the end offset of the last committed batch."""

    def __getitem__(self, partition: int) -> OffsetStates:
        if partition not in self.journals:
            self.journals[partition] = self.begin_journal(partition)
        return self.journals[partition]

    def recreate(self, deleted: int, partition: int) -> None:
        """A partition is created under the name of a deleted one."""
        if deleted in self.journals:
            self.predecessors[partition] = self.journals[deleted]
            self.journals[deleted].write("operator_create_topic")

    def send_commit(self, request_id: RequestId, request: OffsetCommitRequest, client: int | None) -> None:
        """Note an OffsetCommit request. A member may send a queued one after it has lost the partition.

        If the commit was in its queue by then, the spec has it already. Otherwise its step waits for its write, since a
        commit that the coordinator fences changes nothing that the spec has.
        """
        self.commits[request_id] = []
        for partition, value in offsets_of(request):
            if client is not None and client not in self[partition].readers:
                commit = self.queued_commits.pop((client, partition, value), None)
            else:
                commit = self[partition].send_commit(client, value)
            self.commits[request_id].append((partition, commit))

    def write_commit(self, request_id: RequestId | None, index: int, partition: int, value: Offset) -> int:
        """A coordinator appends what should be the offset at an index of a request. Returns the commit's number."""
        journal = self[partition]
        commits = [] if request_id is None else self.commits.get(request_id, [])
        named_partition, commit = commits[index] if index < len(commits) else (None, None)
        if request_id is None or named_partition != partition:
            commit = journal.next_commit()
        elif commit is None:
            commit = journal.send_commit(request_id.client, value)
            commits[index] = partition, commit
        journal.write_commit(commit, value)
        return commit

    @listener
    def read_offsets(self, request_id: RequestId, response: OffsetFetchResponse, epoch: int) -> None:
        if self.on_read is not None:
            self.on_read(request_id, response, epoch)

    def answer_fetch(self, request_id: RequestId, response: OffsetFetchResponse, *, is_former: bool) -> None:
        client, number = request_id
        waiting_client = client if self.fetches.get(client) == number else None
        for partition, value in offsets_of(response):
            journal = self[partition]
            journal.answer_fetch(waiting_client, value, is_former=is_former)
            predecessor = self.predecessors.get(partition)
            if predecessor is not None and journal.is_uncommitted:
                predecessor.answer_for_new_topic(value)

    # -- a coordinator's search for the offsets of deleted topics counts once its log is committed

    @listener
    def check_offsets(self, metadata: Metadata) -> None:
        self.checked_deletions = [partition for partition in self.journals if metadata.is_deleted(partition)]

    @listener
    def undo(self) -> None:
        self.checked_deletions = []

    @listener
    def append(self, epoch: int, end_offset: int) -> None:
        if self.checked_deletions:
            self.awaited_checks[epoch, end_offset] = self.checked_deletions
            self.checked_deletions = []
            self.commit(*self.committed_end)

    @listener
    def commit(self, leader_epoch: int, end_offset: int) -> None:
        self.committed_end = leader_epoch, end_offset
        is_removed = False  # a tombstone has had its own step
        for partition in self.awaited_checks.pop(self.committed_end, ()):
            self[partition].write("coordinator_clean_deleted_topic", is_removed)

    # -- members

    @listener
    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        if consumer.client in self.clients:
            for partition in partitions_of(partitions):
                self[partition].take(consumer.client)

    @listener
    def hand_over(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """Without automatic commits, a member makes no last commit, so its handover promises nothing.

        A handover during a reset promises nothing either, since a member commits only positions that it knows.
        """
        if consumer.client not in self.clients:
            return
        for partition in partitions_of(partitions):
            journal = self[partition]
            position = consumer.positions.get(partition)
            is_reset = position is not None and journal.is_being_reset(consumer.client, position.state())
            is_orderly = consumer.settings.enable_auto_commit and not is_reset
            journal.give_up(consumer.client, "member_hand_over" if is_orderly else "member_drop")

    @listener
    def lose(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        if consumer.client not in self.clients:
            return
        for request in consumer.requests:
            if isinstance(request, OffsetCommitRequest):
                self.note_queued_commit(consumer.client, request)
        for partition in partitions_of(partitions):
            self[partition].give_up(consumer.client, "member_drop")

    def note_queued_commit(self, client: int, request: OffsetCommitRequest) -> None:
        """Count a queued commit as sent, unless it covers records that the journal does not have as processed yet."""
        for partition, value in offsets_of(request):
            journal = self[partition]
            reader = journal.readers.get(client)
            if reader is not None and journal.shifted(value.offset) <= reader.processed:
                self.queued_commits[client, partition, value] = journal.send_commit(client, value)

    @listener
    def stop(self, consumer: GroupMember) -> None:
        self.lose(consumer, consumer.state().owned)

    @listener
    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        """An application that commits first processes these records in this poll, and any other in the next."""
        if consumer.client not in self.clients:
            return
        if consumer.settings.commits_before_processing:
            self.tell_records(consumer.client, records)
        offsets = {partition: [record.offset for record in returned] for partition, returned in records}
        for partition, position in consumer.positions.items():
            self[partition].poll(consumer.client, position.state(), offsets.pop(partition, ()))
        for partition, returned in offsets.items():  # the member has no position in these
            self[partition].process(consumer.client, returned)
        if not consumer.settings.commits_before_processing:
            self.tell_records(consumer.client, records)

    def tell_records(self, client: int, records: list[Records]) -> None:
        for partition, returned in records:
            if listener := self.record_listeners.get(partition):
                listener(client, returned)

    @listener
    def process(self, consumer: GroupMember) -> None:
        self.poll(consumer, [])

    @listener
    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        client = consumer.client
        if client not in self.clients:
            return
        if isinstance(request, OffsetCommitRequest):
            self.send_commit(RequestId(client, number), request, client)
        elif isinstance(request, OffsetFetchRequest):
            self.fetches[client] = number
            for journal in self.journals.values():
                journal.answers.pop(client, None)

    @listener
    def receive(self, consumer: GroupMember, _number: int, request: Request, response: Response | None) -> None:
        """A refusal counts from when it is sent, since the member has acted on it by now."""
        if isinstance(request, OffsetCommitRequest) and response is None:
            self.give_up_commit(consumer.client, request)

    @listener
    def refuse(self, consumer: GroupMember, request: Request) -> None:
        if isinstance(request, OffsetCommitRequest):
            self.give_up_commit(consumer.client, request)

    def give_up_commit(self, client: int, request: OffsetCommitRequest) -> None:
        if client in self.clients:
            for partition, value in offsets_of(request):
                self[partition].give_up_commit(client, value)


class MemberPositions(PositionObserver):
    """Tells the journals of a group where one of its members begins, and when its position is reset."""

    def __init__(self, client: int, group: GroupJournals) -> None:
        self.client = client
        self.group = group

    @listener
    def assign(self, position: Position, offset: int, epoch: int) -> None:
        if position.settings.auto_offset_reset == "latest":
            self.group[position.partition].latest_clients.add(self.client)
        self.group[position.partition].begin(self.client, offset, epoch)

    @listener
    def seek(self, position: Position) -> None:
        self.group[position.partition].seek(self.client, position.state().offset)

    @listener
    def take_result(self, position: Position, _query: Query, result: Fetched | FoundOffset) -> None:
        """Only the response to ListOffsets or to OffsetForLeaderEpoch may move a position."""
        if isinstance(result, FoundOffset):
            self.group[position.partition].note_position(self.client, position.state().offset)
