"""Lets the main spec of offsets follow each partition of each group.

The steps of coordinators are read from their requests, their responses and their log, and not from their memory.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from logproof.checkers.oracle.spec_checker import SpecChecker
from logproof.checkers.reference.end_to_end import assumptions as end_to_end
from logproof.checkers.reference.end_to_end.journal import EndToEndStates
from logproof.checkers.reference.offsets.mapping.assumptions import note_broken_assumptions
from logproof.checkers.reference.offsets.mapping.group_journals import GroupJournals, MemberPositions
from logproof.checkers.reference.offsets.mapping.offset_states import Offset, OffsetStates
from logproof.checkers.reference.rebalancing.checks.group_service import COORDINATOR_ERRORS, Groups, Values, of_kind
from logproof.checkers.results.excuses import excuses
from logproof.checkers.results.violation import NOWHERE, Violation
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.client.fetcher import PositionObserver
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import Partition
from logproof.model.events import CLIENT
from logproof.model.group.coordinator.log import decode_batch
from logproof.model.group.coordinator.records import CommittedOffset, Key, Kind
from logproof.model.group.settings import Settings
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import (
    OFFSETS_TOPIC,
    DeleteGroupRequest,
    GroupRequest,
    OffsetCommitRequest,
    OffsetDeleteRequest,
    OffsetFetchRequest,
    OffsetFetchResponse,
    Request,
    RequestId,
    Response,
)
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS, GROUP_STAYS, Assumption
from logproof.specs.offsets.group_offsets import state

EXPIRY: Final = ("coordinator_expire_offset",)
DELETION: Final = ("operator_delete_offset",)
LONG_AGO_MS: Final = -(1 << 62)
CLEANING: Final = "coordinator_clean_deleted_topic", True


class Write(NamedTuple):
    """An offset or a tombstone that a coordinator has appended."""

    partition: int
    value: CommittedOffset | None
    commit: int = 0
    removal: tuple[str] | tuple[str, bool] = EXPIRY
    """The step that a tombstone is, with its arguments."""


class Members(NamedTuple):
    """The topics to which the members in a group's log have subscribed, or None without members, and since when."""

    topics: frozenset[str] | None
    since_ms: int
    is_classic: bool = False


def offset_of(value: CommittedOffset) -> Offset:
    return Offset(value.offset, value.leader_epoch, value.metadata)


def subscribed_topics(values: Values, settings: Settings) -> frozenset[str] | None:
    classic = values.get(Key(Kind.CLASSIC_GROUP))
    members = *of_kind(values, Kind.MEMBER).values(), *(classic.members if classic else ())
    subscriptions = (settings.topics if member.topics is None else member.topics for member in members)
    return frozenset[str]().union(*subscriptions) if members else None


class OffsetSpecs(Check):
    """`specs.offsets.group_offsets` for each partition for which any group has an offset or an owner.

    `specs.end_to_end` includes that spec, and follows the partitions of the groups that have members.
    """

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        consumers = enumerate(run.system.consumers, CLIENT + len(run.system.producers))
        self.group_ids = {client: consumer.group_id for client, consumer in consumers if consumer.group_id is not None}
        self.groups: dict[str, GroupJournals] = {}
        self.members: dict[str, Members] = {}
        self.logs: dict[int, Groups] = {}
        """What each partition of `__consumer_offsets` has committed."""
        self.epochs: dict[str, int] = {}
        """The leader epoch of each group's current coordinator."""
        self.committed_epochs: dict[int, int] = {}
        """The leader epoch of the last batch that each partition of `__consumer_offsets` has committed."""
        self.writes: dict[tuple[int, int, int], list[Write]] = {}
        """The writes of each batch that is not committed yet, by its partition, its leader epoch and its offset."""
        self.partition_ids: dict[tuple[str, int], int] = {}
        """The last partition that has had each name of a topic and index."""
        self.requests: dict[RequestId, GroupRequest] = {}
        self.handling: RequestId | None = None
        self.is_ended = False
        self.end_to_end_checkers: list[SpecChecker] = []
        run.ledger.on_commit.append(self.note_commit)

    def settings_of(self, group_id: str) -> Settings:
        cluster = self.run.system.cluster
        return next((group for group in cluster.all_groups if group.group_id == group_id), cluster.group_defaults)

    def observe_group(self, group_id: str) -> GroupObserver:
        return self.group(group_id)

    def observe_positions(self, client: int) -> PositionObserver:
        group_id = self.group_ids.get(client)
        return PositionObserver() if group_id is None else MemberPositions(client, self.group(group_id))

    def group(self, group_id: str) -> GroupJournals:
        if group_id not in self.groups:
            clients = {client for client, own_id in self.group_ids.items() if own_id == group_id}
            self.groups[group_id] = GroupJournals(partial(self.begin_journal, group_id), clients)
        return self.groups[group_id]

    def begin_journal(self, group_id: str, partition: int) -> OffsetStates:
        first_offset = self.run.ledger.first_offsets[partition]
        journal = OffsetStates(self.run.events, self.settings_of(group_id), first_offset, self.run.now)
        journal.is_ended = self.is_ended
        journal.is_excused = self.is_ended
        if follower := self.run.group_followers.get(group_id):
            follower.include(partition, journal)
        place = replace(self.run.ledger.places.get(partition, NOWHERE), group=group_id)
        checker = SpecChecker("offset", journal, place=place)
        checker.ids = {"member": journal.members}
        self.spec_checkers.append(checker)
        self.follow_end_to_end(self.groups[group_id], partition, checker)
        if partition in self.run.ledger.deleted:
            journal.write("operator_delete_topic")
        if group_id in self.members:
            journal.change_members(state.SUBSCRIBED, self.members[group_id].since_ms)  # it has had members
            self.tell_members(journal, partition, self.members[group_id])
        return journal

    def follow_end_to_end(self, group: GroupJournals, partition: int, of_offset: SpecChecker) -> None:
        """Let `specs.end_to_end` follow a partition, if the group has members and the spec of the log follows it."""
        log = self.run.log_journals.get(partition)
        if log is None or not group.clients:
            return
        assert isinstance(of_offset.states, OffsetStates)
        journal = EndToEndStates(self.run.events, log, of_offset.states)
        group.record_listeners[partition] = journal.note_records
        checker = SpecChecker("group", journal, place=of_offset.place)
        checker.ids = of_offset.ids
        self.spec_checkers.append(checker)
        self.end_to_end_checkers.append(checker)

    def tell_members(self, journal: OffsetStates, partition: int, members: Members) -> None:
        known = self.run.ledger.partitions.get(partition)
        if members.topics is None:
            journal.change_members(state.EMPTY, members.since_ms)
        elif known is not None and known.state.topic.name in members.topics:
            journal.change_members(state.SUBSCRIBED, members.since_ms)
        else:
            journal.change_members(state.UNSUBSCRIBED, members.since_ms)

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        del is_drained
        for checker in self.spec_checkers:
            if checker.ids["member"] and checker not in self.end_to_end_checkers:  # OFF-2 is about members
                note_broken_assumptions(checker)
        end_to_end.note_broken_assumptions(self.end_to_end_checkers)
        yield from ()

    # -- topics

    def create_partition(self, partition: Partition) -> None:
        name = partition.state.topic.name, partition.state.index
        if name in self.partition_ids:
            for group in self.groups.values():
                group.recreate(self.partition_ids[name], partition.id)
        self.partition_ids[name] = partition.id

    def delete_partition(self, partition: Partition) -> None:
        for group in self.groups.values():
            if journal := group.journals.get(partition.id):
                journal.write("operator_delete_topic")
        self.lose_records(partition, GROUP_STAYS)

    def elect_uncleanly(self, partition: Partition) -> None:
        self.lose_records(partition, CLEAN_ELECTIONS)

    def lose_records(self, partition: Partition, broken: Assumption) -> None:
        """The spec assumes that `__consumer_offsets` keeps what it has committed."""
        if excuses(broken, partition.state.topic.name == OFFSETS_TOPIC):
            self.is_ended = True
            for group in self.groups.values():
                for journal in group.journals.values():
                    journal.is_ended = True
                    journal.is_excused = True

    # -- requests

    def receive_request(self, _broker: int, request_id: RequestId, request: Request, _now: int) -> None:
        self.handling = request_id
        if type(request) in (OffsetCommitRequest, OffsetFetchRequest, OffsetDeleteRequest, DeleteGroupRequest):
            assert isinstance(request, GroupRequest)
            self.requests[request_id] = request
        if type(request) is OffsetCommitRequest and request_id not in self.group(request.group_id).commits:
            self.group(request.group_id).send_commit(request_id, request, client=None)

    def finish_request(self, _broker: int, _request_id: RequestId) -> None:
        self.handling = None

    def send_response(self, broker: int, request_id: RequestId, response: Response) -> None:
        request = self.requests.pop(request_id, None)
        if request is None:
            return
        group = self.group(request.group_id)
        for partition, commit in group.commits.pop(request_id, ()):
            if not response.error:
                group[partition].acknowledge(commit)
            elif response.error not in COORDINATOR_ERRORS:
                group[partition].write("coordinator_refuse_commit", commit)
        if isinstance(request, OffsetCommitRequest) and response.error:
            group.give_up_commit(request_id.client, request)
        if isinstance(response, OffsetFetchResponse) and response.offsets:
            coordinator = self.run.cluster.brokers[broker].groups.coordinator_of(request.group_id)
            epoch = -1 if coordinator is None else coordinator.epoch
            self.note_epoch(request.group_id, epoch)
            group.answer_fetch(request_id, response, is_former=epoch < self.epochs.get(request.group_id, 0))

    def note_epoch(self, group_id: str, epoch: int) -> None:
        """A coordinator has committed or answered something. If it is a later one, it has taken over."""
        if epoch > self.epochs.get(group_id, -1):
            self.epochs[group_id] = epoch
            for journal in self.groups[group_id].journals.values():
                journal.fail_over()

    # -- the log

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        header = batch.header
        if partition.state.topic.name != OFFSETS_TOPIC or header.is_transactional:
            return
        group_id, records, *_ = decode_batch(batch.data)
        offsets = [(key.item, value) for key, value in records if key.kind is Kind.OFFSET]
        if offsets:
            self.epochs.setdefault(group_id, self.committed_epochs.get(partition.id, -1))  # the group may be new
            writes = self.note_writes(self.group(group_id), offsets, partition, batch)
            self.writes[partition.id, header.leader_epoch, header.base_offset] = writes

    def note_writes(
        self,
        group: GroupJournals,
        offsets: Sequence[tuple[int, CommittedOffset | None]],
        log: Partition,
        batch: EncodedBatch,
    ) -> list[Write]:
        """Each offset must be the next one of the request that is being handled."""
        commits = iter(() if self.handling is None else group.commits.get(self.handling, ()))
        writes = list[Write]()
        for partition, value in offsets:
            if value is None:
                writes.append(Write(partition, None, removal=self.cause_of_removal(partition, log, batch)))
                continue
            named_partition, commit = next(commits, (None, 0))
            if named_partition != partition:
                commit = group[partition].next_commit()
            group[partition].write_commit(commit, offset_of(value))
            writes.append(Write(partition, value, commit))
        return writes

    def cause_of_removal(self, partition: int, log: Partition, batch: EncodedBatch) -> tuple[str] | tuple[str, bool]:
        request = None if self.handling is None else self.requests.get(self.handling)
        if isinstance(request, DeleteGroupRequest):
            return DELETION
        if isinstance(request, OffsetDeleteRequest) and (request.partitions >> partition) & 1:
            return DELETION
        leader = log.leader_in(batch.header.leader_epoch)
        assert leader is not None
        return CLEANING if self.run.cluster.brokers[leader.number].metadata.is_deleted(partition) else EXPIRY

    def note_commit(self, partition: Partition, batch: EncodedBatch) -> None:
        if partition.state.topic.name != OFFSETS_TOPIC or self.is_ended:
            return
        header = batch.header
        self.committed_epochs[partition.id] = header.leader_epoch
        hosted = [name for name in self.groups if self.run.cluster.offsets_partition(name) is partition]
        for name in hosted:
            self.note_epoch(name, header.leader_epoch)
        before = self.logs.get(partition.id, Groups())
        after = before.after(batch)
        self.logs[partition.id] = after
        writes = self.writes.pop((partition.id, header.leader_epoch, header.base_offset), ())
        for name in hosted:
            if before.values.get(name) is not after.values.get(name):
                self.note_members(name, after.of(name), header.max_timestamp)
                if header.is_control:
                    self.store_transaction(self.groups[name], before.of(name), after.of(name))
                else:
                    self.store_writes(self.groups[name], writes, header.max_timestamp)
            self.groups[name].commit(header.leader_epoch, header.next_offset)

    def note_members(self, group_id: str, values: Values, now_ms: int) -> None:
        topics = subscribed_topics(values, self.settings_of(group_id))
        is_classic = Key(Kind.GROUP_EPOCH) not in values
        before = self.members.get(group_id, Members(None, LONG_AGO_MS, is_classic))
        # A group that takes the place of an empty one of the other protocol has never had members.
        is_replaced = topics is None and before.topics is None and is_classic != before.is_classic
        if topics == before.topics and not is_replaced:
            return
        self.members[group_id] = Members(topics, LONG_AGO_MS if is_replaced else now_ms, is_classic)
        for partition, journal in self.groups[group_id].journals.items():
            if is_replaced:
                journal.change_members(state.SUBSCRIBED, LONG_AGO_MS)  # only a change sets the time
            self.tell_members(journal, partition, self.members[group_id])

    @staticmethod
    def store_transaction(group: GroupJournals, before: Values, after: Values) -> None:
        for partition, value in of_kind(after, Kind.OFFSET).items():
            if value is not before.get(Key(Kind.OFFSET, partition)):
                group[partition].store_transaction(offset_of(value), value.committed_ms)

    @staticmethod
    def store_writes(group: GroupJournals, writes: Sequence[Write], now_ms: int) -> None:
        for partition, value, commit, removal in writes:
            if value is None:
                group[partition].remove(now_ms, *removal)
            else:
                group[partition].store_commit(commit, offset_of(value), value.committed_ms)
