"""The definition of a lost, a skipped and a duplicated record.

For each record it asks: was it acknowledged, is it in the log once, has each reader processed it, and has the reader
passed it? A record that a reader gets twice is no anomaly. An operator's action and compaction explain exactly the
offsets that they remove or pass over. Retention explains that a record is gone, but not that a reader has missed it.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator
from math import inf
from typing import Final, Literal, NamedTuple, get_args

from logproof.checkers.account.facts import UNKNOWN_OFFSET, Partition, Reader, Record

Kind = Literal[
    "lost_write", "duplicate", "missed_by_group", "passed_over", "commit_before_processing", "commit_beyond_end"
]
KINDS: Final[tuple[Kind, ...]] = get_args(Kind)
"""`logproof check` has the same names."""


class Anomaly(NamedTuple):
    """What has happened to one record, or to one commit."""

    kind: Kind
    subject: str
    """Such as "message 7 at offset 3"."""
    problem: str
    """The rest of the sentence, with {} in the place of the subject."""
    cause: str = ""
    """The setting or the fault that permits it in Kafka, if there is one."""


def find_anomalies(partition: Partition, now_ms: float) -> Iterator[Anomaly]:
    account = Account(partition, now_ms)
    yield from account.lost_writes()
    yield from account.duplicates()
    for reader in partition.readers:
        yield from account.anomalies_of(reader)


def describe(record: Record) -> str:
    is_plain = record.offset == UNKNOWN_OFFSET or f"offset {record.offset}" in record.name
    return record.name if is_plain else f"{record.name} at offset {record.offset}"


class Account:
    """The records of one partition at the end of a run."""

    def __init__(self, partition: Partition, now_ms: float) -> None:
        self.partition = partition
        self.now_ms = now_ms
        self.stored = {record.name for record in partition.log}
        self.writes_by_key = defaultdict[object, list[Record]](list)
        if partition.is_compacted:
            for record in (*partition.acknowledged, *partition.unacknowledged, *partition.log):
                self.writes_by_key[record.key].append(record)
        absent = [record for record in partition.acknowledged if record.name not in self.stored]
        # The offset of a lost record goes to a later one, which retention or compaction may then remove.
        latest_at = {record.offset: record.name for record in (*partition.acknowledged, *partition.log)}
        is_in_place = [record.offset == UNKNOWN_OFFSET or latest_at[record.offset] == record.name for record in absent]
        self.removed: list[Record] = []
        self.lost: list[Record] = []
        for record, has_its_offset in zip(absent, is_in_place, strict=True):
            is_removed = has_its_offset and (self.is_expired(record) or self.is_dispensable(record, now_ms))
            (self.removed if is_removed else self.lost).append(record)

    def is_expired(self, record: Record) -> bool:
        """Whether retention may have removed a record."""
        return bool(self.partition.retention) and max(record.offset, 0) < self.partition.start_offset

    def is_dispensable(self, record: Record, by_ms: float) -> bool:
        """Whether an operator had deleted a record by some time, or compaction was allowed to remove it."""
        partition = self.partition
        if any(record.offset < end and ms <= by_ms for end, ms in partition.deletions):
            return True
        if not partition.is_compacted:
            return False
        if record.is_tombstone and by_ms - record.sent_ms >= partition.delete_retention_ms:
            return True
        return any(follows(other, record) and other.sent_ms <= by_ms for other in self.writes_by_key[record.key])

    def lost_writes(self) -> Iterator[Anomaly]:
        for record in self.lost:
            problem = "the log lacks {}, which was acknowledged"
            yield Anomaly("lost_write", describe(record), problem, self.partition.loses_because)

    def duplicates(self) -> Iterator[Anomaly]:
        """A copy that is gone by now counts if somebody has got it, unless it may be from a log that was replaced."""
        partition = self.partition
        deliveries = (one for reader in partition.readers for one in reader.deliveries if one.name)
        offsets = defaultdict[str, set[int]](set)
        for record in (*partition.log, *(() if partition.diverges_because else deliveries)):
            offsets[record.name].add(record.offset)
        for name, found in offsets.items():
            if len(found) > 1:
                subject = f"{name} at the offsets {' and '.join(map(str, sorted(found)))}"
                yield Anomaly("duplicate", subject, "the log has {}", partition.repeats_because)

    def anomalies_of(self, reader: Reader) -> Iterator[Anomaly]:
        partition = self.partition
        if (offset := max(reader.committed, reader.highest_commit)) > partition.end_offset:
            problem = f"{reader.name} has committed {{}}, but the log ends at {partition.end_offset}"
            yield Anomaly("commit_beyond_end", f"offset {offset}", problem, partition.diverges_because)
        processed_ms: dict[str, float] = {}
        for delivery in reader.deliveries:
            processed_ms[delivery.name] = min(delivery.processed_ms, processed_ms.get(delivery.name, inf))
        first_copies = {record.name: record for record in reversed((*partition.log, *self.removed))}
        for record in sorted(first_copies.values(), key=lambda record: record.offset):
            is_own = record.offset >= reader.begin and not any(record.offset in one for one in reader.moved_by_operator)
            if is_own and self.is_passed_unprocessed(reader, record, processed_ms.get(record.name, inf)):
                yield from self.skip_of(reader, record, is_delivered=record.name in processed_ms)
        if reader.processes_once:
            outputs = Counter((delivery.name, delivery.offset) for delivery in reader.deliveries)
            for (name, offset), count in outputs.items():
                if count > 1:
                    problem = f"{reader.name} has written more than one output for {{}}"
                    # Retention that overtakes a reader resets its position, perhaps to an earlier offset of a replica.
                    cause = partition.retention if offset < partition.start_offset else ""
                    subject = describe(Record(name, offset))
                    yield Anomaly(
                        "duplicate", subject, problem, cause or reader.errs_because or partition.diverges_because
                    )

    @staticmethod
    def is_passed_unprocessed(reader: Reader, record: Record, processed_ms: float) -> bool:
        """What a test has committed must be processed within the test, since a crash could follow at once."""
        if record.offset < reader.committed_by_test and processed_ms > reader.test_end_ms:
            return True
        if processed_ms < inf:
            return False
        if reader.has_reached_end or record.offset < reader.committed:
            return True
        return not reader.is_group and any(delivery.offset > record.offset for delivery in reader.deliveries)

    def skip_of(self, reader: Reader, record: Record, *, is_delivered: bool) -> Iterator[Anomaly]:
        partition = self.partition
        is_gone = record.name not in self.stored or record.offset in partition.removed_somewhere
        later = (one.ms for one in reader.deliveries if one.offset > record.offset and one.ms >= record.sent_ms)
        if is_gone and self.is_dispensable(record, min(later, default=self.now_ms)):
            return
        is_reset = any(record.offset < offset for offset in reader.latest_resets)
        if is_gone and partition.retention:
            cause = partition.retention
        elif is_reset:
            cause = "auto.offset.reset=latest"
        else:
            cause = reader.errs_because or partition.diverges_because
        if is_delivered and not is_reset:
            problem = f"{reader.name} has gone beyond {{}}, which it has got and not processed"
            yield Anomaly("commit_before_processing", describe(record), problem, cause)
        else:
            kind: Kind = "missed_by_group" if reader.is_group else "passed_over"
            problem = f"{reader.name} has gone beyond {{}}, which it has not {'processed' if is_delivered else 'got'}"
            yield Anomaly(kind, describe(record), problem, cause)


def follows(other: Record, record: Record) -> bool:
    """Whether one write may come after another in the log."""
    if UNKNOWN_OFFSET in (other.offset, record.offset):
        return other.name != record.name
    return other.offset > record.offset
