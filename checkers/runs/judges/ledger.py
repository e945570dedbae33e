"""What has become of the records of each partition: which were committed, and which a setting has let go."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from logproof.model.client.fetcher import ConsumedRecord
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import OFFSETS_TOPIC, Topic


def records_of(batches: Iterable[EncodedBatch]) -> list[ConsumedRecord]:
    """The records of some batches."""
    return [
        ConsumedRecord(r.offset, r.value, r.key, it.header.leader_epoch) for it in batches for r in records(it.data)
    ]


class Ledger(Observer):
    """Watches the topics of applications."""

    def __init__(self) -> None:
        """There are no topics yet."""
        self.topics: dict[int, Topic] = {}
        self.keys: dict[int, str] = {}
        """The name of each partition in histories: t-0, and t.2-0 if the topic was created for the second time."""
        self.creations = Counter[str]()
        self.exact, self.unclean, self.deleted = set[int](), set[int](), set[int]()
        """The partitions that must keep all records, that had an unclean election, and that are gone."""
        self.changed = set[str]()
        """The topics that have grown or were deleted."""
        self.committed: dict[int, list[EncodedBatch]] = {}
        self.ends, self.expired = Counter[int](), Counter[int]()
        """Up to where each partition is committed, and up to where retention may have removed records."""
        self.is_running = False
        """Whether the partitions that the cluster begins with are there."""

    def create_partition(self, partition: Partition) -> None:
        """Give a partition its name."""
        topic, index, number = partition.state.topic, partition.state.index, partition.id
        if topic.name == OFFSETS_TOPIC:
            return
        self.creations[topic.name] += index == 0
        count = self.creations[topic.name]
        self.keys[number] = f"{topic.name}{f'.{count}' if count > 1 else ''}-{index}"
        self.topics[number], self.committed[number] = topic, []
        if not topic.removes_records and not topic.unclean_leader_election_enable:
            self.exact.add(number)
        if self.is_running:
            self.changed.add(topic.name)

    def delete_partition(self, partition: Partition) -> None:
        """Nobody needs to read its records."""
        self.deleted.add(partition.id)

    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """Note a batch when it is committed for the first time."""
        if batch.header.next_offset > self.ends[partition.id]:
            self.ends[partition.id] = batch.header.next_offset
            self.commit_first(partition, batch)

    def commit_first(self, partition: Partition, batch: EncodedBatch) -> None:
        """A batch is committed for the first time."""
        if partition.id in self.committed:
            self.committed[partition.id].append(batch)

    def elect_uncleanly(self, partition: Partition) -> None:
        """Records may be lost."""
        self.unclean.add(partition.id)

    def clean(self, replica: Replica, before: Sequence[EncodedBatch], now: int) -> None:
        """Note which batches were old enough, whatever the broker has removed."""
        retention_ms = replica.state.topic.retention_ms
        for batch in before:
            if retention_ms is None or now - batch.header.max_timestamp <= retention_ms:
                break
            self.expired[replica.partition] = max(self.expired[replica.partition], batch.header.next_offset)

    def records(self, partition: int) -> list[ConsumedRecord]:
        """All records that were committed."""
        return records_of(self.committed[partition])

    def due(self, partition: int) -> Sequence[ConsumedRecord]:
        """The records that every reader must get: those that neither retention nor compaction may remove."""
        found = [record for record in self.records(partition) if record.offset >= self.expired[partition]]
        return list({record.key: record for record in found}.values()) if self.topics[partition].is_compacted else found
