"""Collects the facts of a run for the account of records, and reports its anomalies once the run is healed."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from math import inf
from typing import Final

from logproof.checkers.account import facts
from logproof.checkers.account.allowed import Allowed, Policy, is_allowed, place_of, summary_of, violations_of
from logproof.checkers.account.definition import find_anomalies
from logproof.checkers.reference.cluster.checks import stored_records
from logproof.checkers.reference.cluster.checks.stored_records import name_of
from logproof.checkers.results.violation import Place, Violation
from logproof.checkers.simulator.actions import committed_offsets
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.client.applications import Consumer, Polled
from logproof.model.client.fetcher import Position, PositionObserver, Query, Records
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.declarations.hooks import listener
from logproof.model.protocol import (
    LATEST,
    OUTPUT_TOPIC,
    DeleteRecordsRequest,
    Error,
    Fetched,
    FoundOffset,
    OffsetCommitRequest,
    OffsetQuery,
    Request,
    RequestId,
    Response,
    ShareAcknowledgeRequest,
    ShareGroupStateResponse,
)
from logproof.model.share.share_partition import ShareObserver, SharePartition

Who = str | int
"""A group by its id, or a consumer without one by its node."""
COMMITS_FIRST: Final = "the group's commits before it processes"


class RecordAccount(Check):
    """Whether a record was lost, skipped or duplicated. `checkers.account` has the definition."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.allowed: Allowed = Policy.BY_SETTINGS
        self.add_facts: Callable[[Sequence[facts.Partition]], Iterable[facts.Partition]] = lambda _: ()
        """Adds what only a test knows, such as the work that it has left undone. It may return further partitions."""
        self.are_readers_awaited = True
        """Whether other checks let the healing go on until each reader is at the end of the log."""
        self.readers: dict[tuple[Who, int], facts.Reader] = {}
        self.deletions = defaultdict[int, list[tuple[int, float]]](list)
        self.retentions: dict[int, str] = {}
        self.destroyed = set[Place]()
        """The partitions in which the faults have destroyed the last copy of a record."""

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and bool(run.system.producers or run.system.transactional_producers)

    def consumer(self, client: int) -> Consumer | None:
        return next((one for one in self.run.deployment.consumers if one.number == client), None)

    def reader(self, who: Who, partition: int, begin: int = 0) -> facts.Reader:
        """`begin` counts only for a reader that is new in the partition."""
        if (who, partition) not in self.readers:
            is_group = isinstance(who, str)
            name = f"group {who}" if is_group else f"consumer {who}"
            self.readers[who, partition] = facts.Reader(name, is_group, begin)
        return self.readers[who, partition]

    @listener
    def create_partition(self, partition: Partition) -> None:
        """Whoever reads a topic already must get all records of a new partition, also with `latest`."""
        topics = self.run.log_tracker.topics
        name = partition.state().newest.topic.name
        for who, number in list(self.readers):
            if number in topics and topics[number].name == name:
                self.reader(who, partition.id)

    @listener
    def receive_request(self, _broker: int, _request_id: RequestId, request: Request, now: int) -> None:
        if type(request) is DeleteRecordsRequest:
            for part in request.partitions:
                end = self.run.log_tracker.ends[part.partition] if part.offset == LATEST else part.offset
                self.deletions[part.partition].append((end, now))

    @listener
    def clean(self, replica: Replica, _before: object, _now: int) -> None:
        if retention := stored_records.retention_of(replica.state().known.topic):
            self.retentions[replica.partition] = retention

    @listener
    def observe_group(self, group_id: str) -> GroupObserver:
        return GroupFacts(self, group_id)

    @listener
    def observe_positions(self, client: int) -> PositionObserver:
        return PositionFacts(self, client)

    @listener
    def observe_share(self, group_id: str, partition: int) -> ShareObserver:
        return ShareFacts(self, group_id, partition)

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        if not self.run.is_healed:  # until then, a replica that is down may have a record that all others lack
            return
        partitions = self._partitions(is_drained=is_drained and self.are_readers_awaited)
        places = self.run.log_tracker.places
        placed = [(places[number], partition) for number, partition in partitions.items()]
        placed += ((place_of(one.name), one) for one in self.add_facts(list(partitions.values())))
        for place, partition in placed:
            anomalies = list(find_anomalies(partition, self.run.now))
            self.run.allowed_anomalies.update(summary_of(one) for one in anomalies if is_allowed(one, self.allowed))
            yield from violations_of(anomalies, self.allowed, place)

    def outputs_in(self, topic: str, index: int) -> tuple[facts.Partition, list[int]]:
        """A partition without its readers, and the numbers that its committed transactions by hand have sent."""
        number = self.run.cluster.metadata.state().topics[topic][index]
        partition = stored_records.partition_of(self.run, number)
        partition.deletions = self.deletions[number]
        values = (one.value for one in stored_records.visible_records(stored_records.leading_replica(self.run, number)))
        return partition, [int(value) for value in values if value and (topic == OUTPUT_TOPIC or not value.isdigit())]

    def _partitions(self, *, is_drained: bool) -> dict[int, facts.Partition]:
        run = self.run
        partitions = stored_records.partitions_of(run)
        for number, partition in partitions.items():
            if run.log_tracker.places[number] in self.destroyed:
                partition.loses_because = facts.LAST_REPLICA_LOST
                partition.diverges_because = facts.LAST_REPLICA_LOST
            partition.deletions = self.deletions[number]
            partition.retention = self.retentions.get(number, partition.retention)
        self._add_readers(partitions, is_drained=is_drained)
        return partitions

    def _add_readers(self, partitions: Mapping[int, facts.Partition], *, is_drained: bool) -> None:
        run = self.run
        readers = {key: stored_records.copy_of(reader) for key, reader in self.readers.items()}
        for item in run.deployment.seen:
            if isinstance(item, Polled) and (reader := readers.get((item.client, item.partition))):
                reader.deliveries += (
                    facts.Delivery(name_of(one), one.offset, item.now, item.now) for one in item.records
                )
        groups = {group.group_id: group for group in run.system.cluster.groups}
        committed = {group_id: committed_offsets(run, group_id) for group_id in groups}
        for (who, number), reader in readers.items():
            if (partition := partitions.get(number)) is None:
                continue
            reader.has_reached_end = is_drained
            if isinstance(who, str) and who in groups:
                reader.committed = committed[who].get(number, 0)
                reader.errs_because = COMMITS_FIRST if groups[who].commits_before_processing else ""
            elif isinstance(who, str):
                stored_records.name_deliveries(reader, partition)
            partition.readers.append(reader)
        for number, reader in stored_records.processors_of(run, is_drained=is_drained).items():
            if number in partitions:
                partitions[number].readers.append(reader)


class PositionFacts(PositionObserver):
    """Notes where a reader begins, and where `latest` lets it go on."""

    def __init__(self, account: RecordAccount, client: int) -> None:
        self.account = account
        self.client = client

    def _reader(self, position: Position, begin: int) -> facts.Reader | None:
        consumer = self.account.consumer(self.client)
        who = None if consumer is None else consumer.settings.group_id or self.client
        return None if who is None else self.account.reader(who, position.partition, begin)

    @listener
    def seek(self, position: Position) -> None:
        """A consumer without a group chooses its beginning with a seek before its first record."""
        offset = position.state().offset
        seen = self.account.run.deployment.seen
        if (reader := self._reader(position, 0)) and not reader.is_group:
            polls = (one for one in seen if isinstance(one, Polled) and one.client == self.client)
            if not any(one.records and one.partition == position.partition for one in polls):
                reader.begin = offset

    @listener
    def take_result(self, position: Position, query: Query, result: Fetched | FoundOffset) -> None:
        if result.error:
            return
        if type(query) is OffsetQuery and isinstance(result, FoundOffset):
            if (reader := self._reader(position, result.offset)) and query.timestamp == LATEST:
                reader.latest_resets.append(result.offset)
        else:
            self._reader(position, 0)


class GroupFacts(GroupObserver):
    """An application has processed the records of a poll when it polls again, seeks or commits."""

    def __init__(self, account: RecordAccount, group_id: str) -> None:
        self.account = account
        self.group_id = group_id
        self._in_work = dict[int, list[facts.Delivery]]()
        self._counts = Counter[int]()
        self._before_operator = dict[int, dict[int, int]]()
        """The committed offsets when the operator has sent a commit, by the number of its request."""

    @listener
    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        """A record counts as processed from its poll on, unless its process ends before the work is done."""
        client = consumer.client
        self._in_work.pop(client, None)
        if not records or (application := self.account.consumer(client)) is None:
            return
        now = self.account.run.now
        deliveries = []
        for partition, found in records:
            reader = self.account.reader(self.group_id, partition)
            for record in found:
                name = name_of(record)
                ordinal = self._counts[client]
                deliveries.append(facts.Delivery(name, record.offset, now, now, consumer=client, ordinal=ordinal))
                reader.deliveries.append(deliveries[-1])
                self._counts[client] += 1
        if not application.state().is_polled_by_hand:
            self._in_work[client] = deliveries

    @listener
    def process(self, consumer: GroupMember) -> None:
        self._in_work.pop(consumer.client, None)

    @listener
    def stop(self, consumer: GroupMember) -> None:
        """An application closes its consumer only after its work."""
        if not consumer.state().is_closing:
            for delivery in self._in_work.pop(consumer.client, ()):
                delivery.processed_ms = inf

    @listener
    def send_outside_commit(self, client: int, number: int, request: OffsetCommitRequest) -> None:
        """An operator's commit may take effect without a response, so only a refusal takes it back."""
        if client == self.account.run.deployment.operator:
            before = committed_offsets(self.account.run, self.group_id)
            self._before_operator[number] = before
            for one in request.offsets:
                moved = range(before.get(one.partition, 0), one.offset)
                self.account.reader(self.group_id, one.partition).moved_by_operator.append(moved)

    @listener
    def end_outside_commit(self, client: int, number: int, request: Request, response: Response | None) -> None:
        is_refused = response is not None and response.error is Error.UNKNOWN_MEMBER_ID
        if client == self.account.run.deployment.operator and is_refused and isinstance(request, OffsetCommitRequest):
            before = self._before_operator.pop(number)
            for one in request.offsets:
                moved = range(before.get(one.partition, 0), one.offset)
                self.account.reader(self.group_id, one.partition).moved_by_operator.remove(moved)


class ShareFacts(ShareObserver):
    """A member of a share group accepts each record that it has processed."""

    def __init__(self, account: RecordAccount, group_id: str, partition: int) -> None:
        self.account = account
        self.group_id = group_id
        self.partition = partition

    @listener
    def learn(self, _broker: int, _share: SharePartition, response: ShareGroupStateResponse) -> None:
        if not response.error and response.start_offset >= 0:
            self._begin(response.start_offset)

    @listener
    def acquire(self, _broker: int, share: SharePartition, _request: Request, _offsets: object, _now: int) -> None:
        self._begin(share.state().start_offset)

    def _begin(self, offset: int) -> None:
        """A share group begins at the end of the log."""
        reader = self.account.reader(self.group_id, self.partition, offset)
        reader.latest_resets = reader.latest_resets or [offset]

    @listener
    def hold(self, _broker: int, _share: SharePartition, request: ShareAcknowledgeRequest, _error: Error) -> None:
        now = self.account.run.now
        reader = self.account.reader(self.group_id, self.partition)
        reader.deliveries += (facts.Delivery("", offset, now, now) for offset in request.accepted)
