"""What transaction coordinators believe of their markers, compared at each request with the logs and the network.

The end of a run often hides a wrong belief, because the next coordinator sends all markers again.
"""

from collections import Counter
from typing import NamedTuple

from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.transaction_service import TransactionService
from logproof.model.declarations.hooks import listener
from logproof.model.group.partitions import partitions_of
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import Request, RequestId, WriteTxnMarkerRequest
from logproof.model.transactions.coordinator import EntryState, TransactionCoordinator

CONFIRMED_MARKERS_ARE_IN_THE_LOG = rule_of(
    "TXN-5.known", "a marker counts as written once it is committed", control="late_confirmation_counts"
)
AWAITED_MARKERS_ARE_UNDER_WAY = rule_of(
    "TXN-6", "a coordinator waits only for a request that is open", supports="TXN-6.ends"
)
name_rules(globals())


class Ending(NamedTuple):
    """A transaction that one coordinator is ending, and the markers that were committed when it began to."""

    coordinator: TransactionCoordinator
    record: object
    markers: Counter[tuple[int, int]]


class Markers(Check):
    """Watches the coordinators of all running brokers."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.markers = Counter[tuple[int, int]]()
        """How many markers are committed, by partition and producer id."""
        self.open_transactions = set[tuple[int, int]]()
        """The partitions and producer ids whose last committed batch is no marker."""
        self.endings: dict[tuple[int, str], Ending] = {}
        """By the broker and the transactional id."""
        run.log_tracker.on_commit.append(self.note_commit)

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and run.system.cluster.transactions is not None

    def note_commit(self, partition: Partition, batch: EncodedBatch) -> None:
        key = partition.id, batch.header.producer_id
        if batch.header.is_control:
            self.markers[key] += 1
            self.open_transactions.discard(key)
        elif batch.header.is_transactional:
            self.open_transactions.add(key)

    @listener
    def receive_request(self, _broker: int, _request_id: RequestId, _request: Request, _now: int) -> None:
        for broker in self.run.cluster.brokers:
            if broker.transactions is None or broker.state().has_stopped:
                continue
            for coordinator in broker.transactions.coordinators.values():
                for name, entry in coordinator.state().entries.items():
                    if entry.current.is_ending:
                        self.check_confirmed(entry, self.ending_of(broker.number, name, coordinator, entry.current))
                        self.check_requested(broker.transactions, entry)

    def ending_of(self, broker: int, name: str, coordinator: TransactionCoordinator, record: object) -> Ending:
        ending = self.endings.get((broker, name))
        if ending is None or ending.coordinator is not coordinator or ending.record is not record:
            ending = Ending(coordinator, record, self.markers.copy())
            self.endings[broker, name] = ending
        return ending

    def check_confirmed(self, entry: EntryState, ending: Ending) -> None:
        """A partition that counts as done has committed a marker since, or has no transaction that needs one."""
        for partition in partitions_of(entry.confirmed):
            key = partition, entry.current.producer_id
            needs_marker = key in self.open_transactions and partition in self.run.cluster.metadata.state().partitions
            if rule := CONFIRMED_MARKERS_ARE_IN_THE_LOG.fails_if(
                needs_marker and self.markers[key] == ending.markers[key]
            ):
                problem = f"the coordinator takes the marker of producer {key[1]} for written, and the log lacks it"
                self.run.report(rule.violated(problem, self.run.log_tracker.places[partition]))

    def check_requested(self, service: TransactionService, entry: EntryState) -> None:
        requests = (exchange.request for exchange in service.client.exchanges.values() if exchange.done is not None)
        under_way = {request.partition for request in requests if isinstance(request, WriteTxnMarkerRequest)}
        for partition in partitions_of(entry.requested):
            if rule := AWAITED_MARKERS_ARE_UNDER_WAY.fails_if(partition not in under_way):
                problem = "the coordinator waits for a marker whose request has ended, so it never sends it again"
                self.run.report(rule.violated(problem, self.run.log_tracker.places[partition]))
