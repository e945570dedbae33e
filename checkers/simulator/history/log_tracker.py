"""Tracks which records each partition has committed, and which of them retention or compaction may remove."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from itertools import takewhile

from logproof.checkers.results.excuses import Named, broken_if
from logproof.checkers.results.violation import NOWHERE, Place
from logproof.checkers.simulator.history.late_retries import LateRetries
from logproof.model.client.fetcher import ConsumedRecord
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.partition import ALL, Partition
from logproof.model.cluster.replica import Replica
from logproof.model.declarations.hooks import listener
from logproof.model.log.records.batch import records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import (
    LATEST,
    OFFSETS_TOPIC,
    OUTPUT_TOPIC,
    SHARE_STATE_TOPIC,
    TRANSACTIONS_TOPIC,
    DeleteRecordsRequest,
    ProduceRequest,
    Request,
    RequestId,
    Topic,
)
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS, TOPICS_STAY

COORDINATOR_TOPICS = OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC
COORDINATOR_AND_OUTPUT_TOPICS = *COORDINATOR_TOPICS, OUTPUT_TOPIC


def records_of(batches: Iterable[EncodedBatch]) -> list[ConsumedRecord]:
    return [
        ConsumedRecord(record.offset, record.value, record.key, batch.header.leader_epoch)
        for batch in batches
        for record in records(batch.data)
    ]


def read_log(partition: Partition) -> list[ConsumedRecord]:
    """The committed records, from a leader that has committed its whole log, or else up to the highest watermark.

    After an unclean election, a replica that has not truncated its log yet can know of more than the leader.
    """
    leader = partition.state().newest.leader
    replica = None if leader is None else partition.replicas[leader]
    if replica is None or replica.state().high_watermark < replica.log.state().end_offset:
        replica = max(partition.replicas.values(), key=lambda replica: replica.state().high_watermark)
    return records_of(replica.log.read(0, ALL, replica.state().high_watermark))


class LogTracker(Observer):
    """The committed records of each partition that producers write to. Checks compare reads and logs with them.

    The brokers' logs can't serve for that, since a bug may have removed a record from all replicas. So the tracker
    keeps each batch from its first commit on, and works out from settings and requests which records may be gone.

    `ends` and `expired` never decrease. So if a leader commits other records below `ends` after an unclean election,
    the tracker keeps the earlier ones. A check learns from `broken_in` whether that may have happened.
    """

    def __init__(self, *, has_transactions: bool) -> None:
        self.ignored_topics = COORDINATOR_AND_OUTPUT_TOPICS if has_transactions else COORDINATOR_TOPICS
        """Without transactions, a test may give a topic of its own the name of their output."""
        self.places: dict[int, Place] = {}
        """Each partition that there has been. A topic t that was created for the second time is called t.2."""
        self.names_for_clients: dict[str | None, str] = {}
        """The name of the topic of each place. A topic that is really called t.2 keeps that name."""
        self.partitions: dict[int, Partition] = {}
        self.topics: dict[int, Topic] = {}
        self.keys: dict[int, str] = {}
        """The partitions that producers write to, with their names in histories, such as t-0."""
        self.creations = Counter[str]()
        self.exact = set[int]()
        """The partitions that allow no unclean election, so that an offset has the same record for ever."""
        self.trimmed = set[int]()
        """The partitions without retention or compaction, of which an operator has deleted records."""
        self.unclean = set[int]()
        """The partitions that had an unclean election."""
        self.deleted = set[int]()
        self.changed = set[str]()
        """The topics that have grown or were deleted."""
        self.committed: dict[int, list[EncodedBatch]] = {}
        """The committed batches that `records` has not decoded yet."""
        self._records = defaultdict[int, list[ConsumedRecord]](list)
        self.batches = 0
        """How many batches were committed, in all partitions."""
        self.first_offsets = Counter[int]()
        """Where the log of each partition has begun."""
        self.ends = Counter[int]()
        """Up to where each partition is committed."""
        self.expired = Counter[int]()
        """Up to where retention or an operator may have emptied each partition."""
        self.on_expiry: list[Callable[[int, int], None]] = []
        """Each gets a partition and its new value in `expired`."""
        self.resets = defaultdict[int, list[tuple[int, int]]](list)
        """For each partition, the clients that have asked where it ends, each with the response. See `Resets`."""
        self.late_retries = LateRetries()
        self.on_commit: list[Callable[[Partition, EncodedBatch], None]] = []
        """Each is called when a batch is committed for the first time."""
        self.on_last_copy_lost: list[Callable[[Place], None]] = []
        """Each is called when a crash has destroyed committed records that no other replica has."""
        self.is_running = False
        """Whether the partitions that the cluster begins with are there."""

    @listener
    def create_partition(self, partition: Partition) -> None:
        """Give a partition its name."""
        newest = partition.state().newest
        topic = newest.topic
        index = newest.index
        number = partition.id
        self.partitions[number] = partition
        if index == 0:
            self.creations[topic.name] += 1
        count = self.creations[topic.name]
        place = Place(f"{topic.name}.{count}" if count > 1 else topic.name, index)
        self.places[number] = place
        self.names_for_clients.setdefault(place.topic, topic.name)
        if self.is_running:
            self.changed.add(topic.name)
        if topic.name not in self.ignored_topics:
            self.keys[number] = str(place)
            self.topics[number] = topic
            self.committed[number] = []
            if not topic.unclean_leader_election_enable:
                self.exact.add(number)

    def broken_in(self, *partitions: int) -> frozenset[Named]:
        """The assumptions that unclean elections and deletions have broken in any of some partitions."""
        is_unclean = not self.unclean.isdisjoint(partitions)
        is_deleted = not self.deleted.isdisjoint(partitions)
        return broken_if(is_unclean, CLEAN_ELECTIONS) | broken_if(is_deleted, TOPICS_STAY)

    def broken_anywhere(self) -> frozenset[Named]:
        return self.broken_in(*self.unclean, *self.deleted)

    def removes_records(self, partition: int) -> bool:
        """Whether retention, compaction or an operator may have removed records of a partition."""
        return partition in self.trimmed or self.partitions[partition].state().newest.topic.removes_records

    def name_of(self, partition: int) -> str:
        """The name that clients know, such as t-0. It is the same each time that the topic is created."""
        state = self.partitions[partition].state().newest
        return f"{state.topic.name}-{state.index}"

    def place_of(self, name: str) -> Place:
        """The partition that has a name in histories."""
        return next((place for place in self.places.values() if str(place) == name), NOWHERE)

    @listener
    def delete_partition(self, partition: Partition) -> None:
        """Note the deletion, after which no consumer has to receive the partition's records."""
        self.deleted.add(partition.id)

    @listener
    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """Note a batch when it is committed for the first time."""
        if batch.header.next_offset > self.ends[partition.id]:
            self.ends[partition.id] = batch.header.next_offset
            self.batches += 1
            if partition.id in self.committed:
                self.committed[partition.id].append(batch)
                if self.topics[partition.id].removes_records:
                    self.late_retries.note_commit(partition.id, batch.header)
            for notify in self.on_commit:
                notify(partition, batch)

    @listener
    def restart_with_shorter_log(self, partition: Partition, end_offset: int) -> None:
        """A topic with unclean elections does not count, since it is expected to go on without its records."""
        state = partition.state()
        longest = max(replica.log.state().end_offset for replica in partition.replicas.values())
        if longest < state.committed_offset <= end_offset and not state.newest.topic.unclean_leader_election_enable:
            for call in self.on_last_copy_lost:
                call(self.places[partition.id])

    @listener
    def elect_uncleanly(self, partition: Partition) -> None:
        """Note the unclean election, after which the partition may lack committed records."""
        self.unclean.add(partition.id)

    @listener
    def receive_request(self, broker: int, request_id: RequestId, request: Request, now: int) -> None:
        """Note what a leader is asked to write again, or to delete, whatever it does."""
        del request_id, now
        if type(request) is ProduceRequest:
            for partition, batch in request.batches:
                topic = self.topics.get(partition)
                if topic is not None and topic.removes_records and (leader := self._leader_at(broker, partition)):
                    self.late_retries.note_request(leader, batch)
        elif type(request) is DeleteRecordsRequest:
            for part in request.partitions:
                leader = self._leader_at(broker, part.partition)
                if leader is not None and part.offset <= (high_watermark := leader.state().high_watermark):
                    self._note_deletion(part.partition, high_watermark if part.offset == LATEST else part.offset)

    def _leader_at(self, broker: int, partition: int) -> Replica | None:
        replica = self.partitions[partition].replicas.get(broker) if partition in self.partitions else None
        return replica if replica is not None and replica.state().leads else None

    def _note_deletion(self, partition: int, offset: int) -> None:
        self.expire(partition, offset)
        if offset > 0 and partition in self.topics and not self.topics[partition].removes_records:
            self.trimmed.add(partition)

    @listener
    def clean(self, replica: Replica, before: Sequence[EncodedBatch], now: int) -> None:
        """Note which batches were old enough, whatever the broker has removed."""
        retention_ms = replica.state().known.topic.retention_ms
        if retention_ms is not None:
            old = takewhile(lambda batch: now - batch.header.max_timestamp > retention_ms, before)
            self.expire(replica.partition, max((batch.header.next_offset for batch in old), default=0))

    def expire(self, partition: int, offset: int) -> None:
        """From now on, the records before an offset may be gone."""
        if offset > self.expired[partition]:
            self.expired[partition] = offset
            for notify in self.on_expiry:
                notify(partition, offset)

    def records(self, partition: int) -> list[ConsumedRecord]:
        """All records that were committed."""
        self._records[partition] += records_of(self.committed[partition])
        self.committed[partition].clear()
        return self._records[partition]

    def required_records(self, partition: int) -> Sequence[ConsumedRecord]:
        """The records that every reader must get: those that neither retention nor compaction may remove.

        For example, if the offsets 0 to 3 have the keys a, b, c, b and `expired` is 1, the offsets 1 to 3 are required.
        In a compacted topic, only 2 and 3 are.
        """
        retained = [record for record in self.records(partition) if record.offset >= self.expired[partition]]
        if not self.topics[partition].is_compacted:
            return retained
        last_of_key = {record.key: record for record in retained}
        return list(last_of_key.values())
