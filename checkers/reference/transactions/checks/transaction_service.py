"""Rules for transaction coordinators: responses and markers follow committed records, and memory is what the log says.

`transaction_coordinator` checks what a coordinator decides. These rules check when it acts on that.

Source: KIP-98, KIP-890.
"""

from collections.abc import Mapping

from logproof.checkers.reference.log.checks.records.producers import commits
from logproof.checkers.reference.replication.checks.service_logs import Call, Fold, Logs, ReplicaLog, Report
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model import protocol
from logproof.model.cluster.partition import Partition
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import TRANSACTIONS_TOPIC, TransactionRequest, TransactionResponse
from logproof.model.transactions.coordinator import TransactionCoordinator, decode_records
from logproof.model.transactions.metadata import DEAD, State, TransactionMetadata

TRANSACTIONS_MATCH_THE_LOG = rule_of(
    "TXN-2",
    "a coordinator has the transactions that its log has",
    "service",
    name="memory_is_the_log",
    supports="TXN-2.end",
)
MARKERS_FOLLOW_COMMITS = rule_of(
    "TXN-3", "a marker follows the commit of its outcome", "service", supports="TXN-3.none"
)
TRANSACTION_RESPONSES_FOLLOW_COMMITS = rule_of(
    "TXN-3",
    "what a producer is told is committed in the log",
    "service",
    name="responses_follow_commits",
    supports="TXN-3.all",
)
COMPLETION_FOLLOWS_MARKERS = rule_of("TXN-5.known", "a transaction is complete after its markers", "service")
BATCHES_ARE_VERIFIED = rule_of(
    "TXN-5", "a coordinator knows of each batch of a transaction", "service", supports="TXN-5.known"
)
name_rules(globals())


Transactions = Mapping[str, TransactionMetadata]
Ending = tuple[int, int, bool]
"""A producer id, its epoch, and whether its transaction commits."""
COMMITS = {
    State.PREPARE_COMMIT: True,
    State.COMPLETE_COMMIT: True,
    State.PREPARE_ABORT: False,
    State.COMPLETE_ABORT: False,
}
"""For each state with an outcome, whether the transaction commits."""


def after(before: Transactions, batch: EncodedBatch) -> Transactions:
    """What a partition of `__transaction_state` says with another batch."""
    return {**before, **dict(decode_records(batch.data))}


def confirms(stored: TransactionMetadata, request: TransactionRequest, response: TransactionResponse) -> bool:
    """Whether a record says what a response without an error does."""
    if isinstance(request, protocol.EndTxnRequest):
        return COMMITS.get(stored.state) is request.committed
    if isinstance(request, protocol.InitTransactionsRequest):
        producer_id, _ = request.producer
        has_timeout = producer_id >= 0 or (stored.timeout_ms or None) == request.transaction_timeout_ms
        return has_timeout and stored.producer == (response.producer_id, response.producer_epoch)
    is_added = (
        not isinstance(request, protocol.AddPartitionsToTxnRequest) or (stored.partitions >> request.partition) & 1
    )
    return stored.state is State.ONGOING and stored.producer == request.producer and bool(is_added)


def has_record_of(request: TransactionRequest, batch: EncodedBatch) -> bool:
    """Whether a batch may be what a request writes. In the same step, a coordinator may also act on a timeout.

    Then it removes an id that has expired, or aborts the open transaction to which the request has added nothing.
    """
    stored = dict(decode_records(batch.data)).get(request.transactional_id, DEAD)
    may_abort = isinstance(request, protocol.EndTxnRequest | protocol.InitTransactionsRequest)
    return stored.state is not State.DEAD and (may_abort or stored.state is not State.PREPARE_ABORT)


class TransactionRules:
    """Follows the requests for transaction coordinators, and their markers."""

    def __init__(self, logs: Logs, report: Report) -> None:
        self.logs = logs
        self.report = report
        self.transactions = Fold[Transactions]({}, after)
        self.unmarked: dict[Ending, int] = {}
        """The outcomes that are committed, each with the partitions that have not committed its marker since."""
        self.committed = set[tuple[int, int, int]]()
        """The batches that `commit` has seen, by partition, offset and leader epoch."""
        self.added: dict[tuple[int, int], int] = {}
        """The partitions that committed records have ever added to a transaction, by producer id and epoch."""

    def compare_memory(self, log: ReplicaLog, coordinator: TransactionCoordinator) -> None:
        """A coordinator acts on committed records, and knows of the one that it has written since."""
        written = self.transactions.at(log, log.replica.log.state().end_offset)
        committed = self.transactions.at(log, log.replica.state().high_watermark)
        entries = coordinator.state().entries
        for name in {**written, **entries}:
            entry = entries.get(name)
            last = written.get(name, DEAD)
            current = DEAD if entry is None else entry.current
            if entry is not None and entry.pending is not None:
                is_right = entry.pending.record == last
            else:
                is_right = current == last == committed.get(name, DEAD)
            if rule := TRANSACTIONS_MATCH_THE_LOG.fails_if(not is_right):
                self.report(
                    rule,
                    f"transactional id {name} has {current} in memory, and {last} in its log",
                )

    def respond(self, call: Call[TransactionRequest], response: TransactionResponse) -> None:
        """A success must be true of a committed state from the request's record on, if it has one."""
        log = call.log
        request = call.request
        if log is None or response.error:
            return
        end_offsets = (batch.header.next_offset for batch in call.written if has_record_of(request, batch))
        states = self.transactions.committed_since(log, next(end_offsets, log.replica.state().epoch_start_offset))
        if rule := TRANSACTION_RESPONSES_FOLLOW_COMMITS.fails_if(
            not any(confirms(state.get(request.transactional_id, DEAD), request, response) for state in states)
        ):
            problem = f"a coordinator confirms a {type(request).__name__} that its log has not committed"
            self.report(rule, problem)

    def send_marker(self, call: Call[protocol.WriteTxnMarkerRequest]) -> None:
        """A marker arrives only after its outcome is committed."""
        if rule := MARKERS_FOLLOW_COMMITS.fails_if(
            (*call.request.producer, call.request.committed) not in self.unmarked
        ):
            self.report(rule, "a marker is sent before its outcome is committed")

    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """Note outcomes and markers when they are first committed."""
        header = batch.header
        if not header.is_control and partition.state().newest.topic.name != TRANSACTIONS_TOPIC:
            return
        if (key := (partition.id, header.base_offset, header.leader_epoch)) in self.committed:
            return
        self.committed.add(key)
        if not header.is_control:
            for _, stored in decode_records(batch.data):
                if stored.state is State.ONGOING:
                    self.added[stored.producer] = self.added.get(stored.producer, 0) | stored.partitions
            ending = (stored for _, stored in decode_records(batch.data) if stored.is_ending)
            self.unmarked.update(
                ((stored.producer_id, stored.epoch, COMMITS[stored.state]), stored.partitions) for stored in ending
            )
        elif header.record_count:
            outcome = header.producer_id, header.producer_epoch, commits(batch)
            self.unmarked[outcome] = self.unmarked.get(outcome, 0) & ~(1 << partition.id)

    def check_verified(self, partition: Partition, batch: EncodedBatch) -> None:
        """No marker would ever end a transaction in a partition that was never added."""
        # Without coordinators, a fuzzer appends such batches itself.
        if self.logs.cluster.settings.transactions is None:
            return
        producer = batch.header.producer_id, batch.header.producer_epoch
        is_added = (self.added.get(producer, 0) >> partition.id) & 1
        if rule := BATCHES_ARE_VERIFIED.fails_if(not is_added):
            self.report(rule, f"it has a batch of the producer id and epoch {producer}, which never added it")

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """A transaction is complete only when all of its partitions that exist have committed its marker.

        A former coordinator may complete a transaction after the next one has ended with the same epoch.
        """
        log = self.logs.of_leader(partition, batch)
        if log is None or batch.header.leader_epoch < partition.state().committed_epoch:
            return
        before = self.transactions.at(log, batch.header.base_offset)
        partitions = self.logs.cluster.metadata.state().partitions
        for name, _ in decode_records(batch.data):
            old = before.get(name, DEAD)
            if not old.is_ending:
                continue
            unmarked = self.unmarked.get((old.producer_id, old.epoch, COMMITS[old.state]), old.partitions)
            if rule := COMPLETION_FOLLOWS_MARKERS.fails_if(any((unmarked >> number) & 1 for number in partitions)):
                self.report(rule, "a transaction is complete before its markers are")
