"""The judge of transactions. It reads the committed logs by itself, and complains as soon as something is wrong.

The spec judges each decision of a coordinator. The rest are the properties of `specs.transactions` on the real logs:
nothing hangs, fenced producers change nothing, readers and producers see the outcome, the last stable offset is exact,
and each input has one output. In the end, all inputs must be processed, and the history checkers must find nothing.

Source: `specs.transactions`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from logproof.checkers.refinement.transaction_coordinator import objection_to
from logproof.checkers.runs.judges.ledger import Ledger, records_of
from logproof.model.client.fetcher import ConsumedRecord
from logproof.model.client.processor import Attempt
from logproof.model.client.producer_batch import Outcome
from logproof.model.cluster.observer import TransactionObserver
from logproof.model.cluster.partition import Partition
from logproof.model.deployment import Deployment
from logproof.model.log.producers.state import decode_end_of_transaction
from logproof.model.log.records.control import ControlType
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import OUTPUT_TOPIC, TRANSACTIONS_TOPIC
from logproof.model.transactions.coordinator import decode_records
from logproof.model.transactions.metadata import DEAD, TransactionMetadata
from logproof.model.transactions.observer import Change
from logproof.model.transactions.settings import TransactionSettings


@dataclass(slots=True)
class Stretch:
    """The batches of one producer in a partition, up to the marker that ends them."""

    first_offset: int
    outputs: list[ConsumedRecord] = field(default_factory=list)
    marker_offset: int | None = None


class TransactionJudge(TransactionObserver):
    """Watches coordinators, logs and applications."""

    def __init__(self, settings: TransactionSettings, complain: Callable[[str], None]) -> None:
        self.settings, self.complain = settings, complain
        self.attempts: Sequence[Attempt] = ()
        self.metadata: dict[str, TransactionMetadata] = {}
        """What is committed for each transactional id."""
        self.bases: dict[tuple[int, int, int], TransactionMetadata] = {}
        """What each record of a coordinator was made from, by partition, offset and leader epoch."""
        self.epochs: dict[tuple[int, int], int] = {}
        self.open: dict[tuple[int, int], Stretch] = {}
        """Both by partition and producer id."""
        self.stretches = defaultdict[int, list[Stretch]](list)
        self.outcomes: dict[int, bool] = {}
        """Whether each attempt is committed, according to its first marker."""
        self.processed = set[tuple[int, int]]()
        """The inputs that have a committed output."""
        self.due = defaultdict[int, dict[int, bytes | None]](dict)
        """The committed outputs that the reader has yet to get, by partition and offset."""

    # -- coordinators

    def decide(self, change: Change) -> None:
        """The spec must decide the same."""
        if problem := objection_to(change, self.settings.version, self.settings.max_epoch):
            self.complain(problem)

    def write(self, partition: int, offset: int, epoch: int, old: TransactionMetadata) -> None:
        """Note what a record follows."""
        self.bases[partition, offset, epoch] = old

    # -- logs

    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """A batch is committed for the first time."""
        header = batch.header
        if partition.state.topic.name == TRANSACTIONS_TOPIC:
            for name, record in decode_records(batch.data):
                if self.bases[partition.id, header.base_offset, header.leader_epoch] != self.metadata.get(name, DEAD):
                    self.complain("a transaction coordinator has not begun with what its log has")
                self.metadata[name] = record
        elif header.is_transactional:
            key = partition.id, header.producer_id
            if header.producer_epoch < self.epochs.get(key, 0):
                self.complain("a producer has written after it was fenced")
            self.epochs[key] = header.producer_epoch
            if (end := decode_end_of_transaction(header, batch.data)) is None:
                self.extend(partition, batch)
            elif key in self.open:
                self.close(partition.id, self.open.pop(key), header.base_offset, commits=end.type is ControlType.COMMIT)

    def extend(self, partition: Partition, batch: EncodedBatch) -> None:
        """A transaction has another batch. Its coordinator must know, or no marker will come."""
        header, key = batch.header, (partition.id, batch.header.producer_id)
        if not any(it.producer_id == key[1] and it.partitions >> partition.id & 1 for it in self.metadata.values()):
            self.complain("a transaction hangs: its coordinator does not know of one of its partitions")
        if key not in self.open:
            self.open[key] = Stretch(header.base_offset)
            self.stretches[partition.id].append(self.open[key])
        if partition.state.topic.name == OUTPUT_TOPIC:
            self.open[key].outputs += records_of([batch])

    def close(self, partition: int, stretch: Stretch, marker_offset: int, *, commits: bool) -> None:
        """A marker gives some outputs their outcome."""
        stretch.marker_offset = marker_offset
        for output in stretch.outputs:
            number, source, offset = map(int, (output.value or b"").split(b":"))
            if self.outcomes.setdefault(number, commits) != commits:
                self.complain("a transaction is torn: some of its records are committed, and others aborted")
            self.end(self.attempts[number])
            if commits:
                if (source, offset) in self.processed:
                    self.complain("an input has two committed outputs")
                self.processed.add((source, offset))
                self.due[partition][output.offset] = output.value

    def check_stable_offset(self, partition: Partition) -> None:
        """Every leader must know where the first transaction begins that has no marker below its high watermark."""
        for leader in (replica for replica in partition.replicas.values() if replica.leads):
            end = leader.high_watermark
            starts = (it.first_offset for it in self.stretches[partition.id] if (it.marker_offset or end) >= end)
            if leader.last_stable_offset != min((end, *starts)):
                self.complain("the last stable offset of a leader is wrong")

    # -- applications

    def end(self, attempt: Attempt) -> None:
        """What a processor has asked for and is told must agree with the markers."""
        commits, transaction = self.outcomes.get(attempt.number), attempt.transaction
        if commits and not transaction.commits:
            self.complain("a transaction is committed that its producer has aborted")
        elif transaction.outcome is (Outcome.FAILED if commits else Outcome.ACKNOWLEDGED) and commits is not None:
            self.complain("a producer is told another outcome than readers see")
        if commits or transaction.outcome is Outcome.ACKNOWLEDGED:
            earlier = (it for it in self.attempts[: attempt.number] if it.transaction.outcome is not Outcome.FAILED)
            reached = {(p, records[-1].offset + 1) for it in earlier for p, records in it.inputs}
            if any(records[0].offset and (p, records[0].offset) not in reached for p, records in attempt.inputs):
                self.complain("a committed transaction has skipped inputs")

    def read(self, partition: int, records: Sequence[ConsumedRecord]) -> None:
        """The reader must get the committed outputs, in their order."""
        due = self.due[partition]
        for record in records:
            if due.get(record.offset) != record.value:
                self.complain("a read_committed consumer has got a record that is not committed")
            elif record.offset != min(due):
                self.complain("a read_committed consumer has skipped a committed record")
            due.pop(record.offset, None)

    def pending(self, system: Deployment, ledger: Ledger) -> str | None:
        """What healthy coordinators and applications would still have to do."""
        if self.open or any(metadata.partitions for metadata in self.metadata.values()):
            return "a transaction does not end"
        inputs = [p for name in self.settings.group.topics for p in system.cluster.metadata.topics[name]]
        if len(self.processed) < sum(ledger.ends[p] for p in inputs):
            return "an input has no committed output"
        coordinator = system.cluster.active_coordinator(self.settings.group.group_id)
        offsets = coordinator.groups[self.settings.group.group_id].offsets.committed if coordinator else {}
        if any(ledger.ends[p] != (offsets[p].offset if p in offsets else 0) for p in inputs):
            return "an input has its output, and its offset is not committed"
        return "a read_committed consumer does not get all committed records" if any(self.due.values()) else None
