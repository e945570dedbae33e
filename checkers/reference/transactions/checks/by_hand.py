"""What the producers can rely on whose transactions a test carries out. The committed markers decide."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence

from logproof.checkers.reference.cluster.checks.convergence import broken_by
from logproof.checkers.reference.transactions.checks.transactions import (
    COMMITS_ARE_ASKED_FOR,
    ONLY_COMMITTED_RECORDS_ARE_READ,
    PRODUCERS_ARE_TOLD_THE_OUTCOME,
    TRANSACTIONS_ARE_ATOMIC,
    TRANSACTIONS_END,
)
from logproof.checkers.results.violation import Violation
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.history.clients import is_plain
from logproof.checkers.simulator.history.log_tracker import records_of
from logproof.checkers.simulator.run import Run
from logproof.model.client.fetcher import ConsumedRecord, Position, PositionObserver
from logproof.model.cluster.partition import Partition
from logproof.model.declarations.hooks import listener
from logproof.model.log.producers.state import decode_end_of_transaction
from logproof.model.log.records.control import ControlType
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import OFFSETS_TOPIC


class TransactionsByHand(Check):
    """A record is known by the number of its call, which is its key."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.open = defaultdict[tuple[int, int], list[ConsumedRecord]](list)
        """The records that no marker follows yet, by partition and producer id."""
        self.visible = Counter[int]()
        self.read = set[tuple[int, int]]()
        """The partitions and offsets of the records of transactions that consumers with read_committed have got."""
        run.log_tracker.on_commit.append(self.follow)

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and bool(run.system.transactional_producers)

    def follow(self, partition: Partition, batch: EncodedBatch) -> None:
        """A batch is committed for the first time."""
        if not batch.header.is_transactional:
            return
        key = partition.id, batch.header.producer_id
        if (end := decode_end_of_transaction(batch.header, batch.data)) is not None:
            records = self.open.pop(key, [])
            if end.type is ControlType.COMMIT:
                self.visible.update(int(record.key or b"") for record in records)
                self.run.visible_offsets[partition.id].update(record.offset for record in records)
        elif partition.state().newest.topic.name != OFFSETS_TOPIC:
            self.open[key] += records_of([batch])
        else:
            self.open.setdefault(key, [])

    @listener
    def observe_positions(self, _client: int) -> PositionObserver:
        return Reads(self)

    def pending(self, stalled: Collection[int]) -> Violation | None:
        if rule := TRANSACTIONS_END.fails_if(self.open, broken_by(stalled)):
            partition, _ = next(iter(self.open))
            return rule.violated("a transaction stays open", self.run.log_tracker.places[partition])
        return None

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        broken = self.run.log_tracker.broken_anywhere()
        has_ended = is_drained and not self.open
        for partition, offset in sorted(self.read):
            is_hidden = offset not in self.run.visible_offsets[partition]
            if has_ended and (rule := ONLY_COMMITTED_RECORDS_ARE_READ.fails_if(is_hidden, broken)):
                found = f"a consumer has got offset {offset}, whose transaction is not committed"
                yield rule.violated(found, self.run.log_tracker.places[partition])
        for sender in self.run.deployment.transactional_senders:
            for number, transaction in enumerate(sender.transactions):
                counts = [self.visible[call] for call in transaction.sends]
                name = f"transaction {number} of producer {sender.number}"
                found = f"the records of {name} can be read {counts} times"
                if rule := COMMITS_ARE_ASKED_FOR.fails_if(any(counts) and not transaction.asks_to_commit, broken):
                    yield rule.violated(f"{found}, and it has had no commit")
                is_whole = set(counts) <= {1}
                if has_ended and (rule := TRANSACTIONS_ARE_ATOMIC.fails_if(any(counts) and not is_whole, broken)):
                    yield rule.violated(found)
                is_true = is_whole or not has_ended if transaction.is_committed else not any(counts)
                if transaction.is_committed is not None and (
                    rule := PRODUCERS_ARE_TOLD_THE_OUTCOME.fails_if(not is_true, broken)
                ):
                    told = "committed" if transaction.is_committed else "aborted"
                    yield rule.violated(f"{found}, and its producer hears that it is {told}")


class Reads(PositionObserver):
    """Notes what a consumer gets of transactions."""

    def __init__(self, check: TransactionsByHand) -> None:
        self.check = check

    @listener
    def hand_over(self, position: Position, _count: int, taken: Sequence[ConsumedRecord]) -> None:
        if position.settings.isolation_level == "read_committed":
            self.check.read.update((position.partition, record.offset) for record in taken if not is_plain(record))
