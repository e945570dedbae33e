"""What Kafka's transaction coordinator must write and respond, by the rules of the spec.

The expected state follows from the requests and from the results of writes.
After a fail-over, DescribeTransactions only tells which of two records was loaded.

Source: `specs.transactions.coordinator_rules`.
Left out: which error a refusal has, unless a retry would succeed.
"""

from typing import Final, NamedTuple

from msgspec import UNSET
from msgspec.structs import replace

from logproof.checkers.reference.transactions.mapping.transaction_coordinator import decision_of_spec
from logproof.checkers.reference.transactions.rules import COORDINATOR_DECIDES_AS_THE_SPEC, COORDINATOR_FOLLOWS_ITS_LOG
from logproof.checkers.results.violation import Property
from logproof.model.protocol import (
    NO_EPOCH,
    NO_PRODUCER,
    NO_PRODUCER_ID,
    AddPartitionsToTxnRequest,
    EndTxnRequest,
    InitTransactionsRequest,
    TransactionRequest,
)
from logproof.model.transactions.metadata import BUSY, DEAD, DONE, Decision, State, TransactionMetadata
from logproof.model.transactions.settings import TransactionSettings
from logproof.systems.apache_kafka.classes.brokers.state import Response, TransactionRecord
from logproof.systems.apache_kafka.classes.brokers.takeover import LAST_EPOCH
from logproof.systems.apache_kafka.classes.reference_differences import note_difference

DEFAULT_TIMEOUT_MS: Final = 60_000
UNKNOWN_ID: Final = 1 << 30
"""Stands for a new producer id until Kafka has chosen one."""
REPEATED_RECORD: Final = "the transaction coordinator writes a record that changes nothing"
SKIPPED_EPOCHS: Final = "InitProducerId skips epochs"


class Stored(NamedTuple):
    """The metadata of the transactional id, and when its transaction began."""

    metadata: TransactionMetadata
    start_ms: int = 0


def record_of(metadata: TransactionMetadata) -> TransactionRecord:
    return TransactionRecord(
        metadata.state.name, metadata.producer_id, metadata.epoch, metadata.next_id, metadata.partitions
    )


def is_described_by(metadata: TransactionMetadata, response: Response) -> bool:
    if metadata.state is State.DEAD:
        return response.epoch == NO_EPOCH or response.error == "TRANSACTIONAL_ID_NOT_FOUND"
    if metadata.state is State.ONGOING and response.partitions != metadata.partitions:
        return False
    state = metadata.state.name.title().replace("_", "")
    described = response.state, response.producer_id, response.epoch, response.timeout_ms
    return described == (state, metadata.producer_id, metadata.epoch, metadata.timeout_ms or DEFAULT_TIMEOUT_MS)


class ExpectedTransaction:
    """One transactional id."""

    def __init__(self, version: int) -> None:
        self.settings = TransactionSettings(version)
        self.now_ms = 0
        self.producers = [NO_PRODUCER]
        """Each producer id and epoch that the transactional id has had."""
        self.loaded_producer: tuple[int, int] | None = None
        """The id and the epoch at the last fail-over. Kafka's log does not tell whose request has led to them."""
        self.adopt(Stored(DEAD))

    @property
    def current(self) -> TransactionMetadata:
        return self.stored.metadata

    def apply(self, old: TransactionMetadata, request: TransactionRequest | None = None) -> Decision:
        """The spec's decision on a request, or by itself. The version and the timeout, which it lacks, are added."""
        error, record = decision_of_spec(old, request, self.settings.version, LAST_EPOCH + 1, UNKNOWN_ID)
        if record is None:
            return Decision(error)
        if isinstance(request, InitTransactionsRequest) and record.state is State.EMPTY:
            record = replace(record, timeout_ms=request.transaction_timeout_ms or UNSET)
        elif not old.is_ending:
            is_of_producer = isinstance(request, AddPartitionsToTxnRequest | EndTxnRequest)
            version = request.version if request and is_of_producer else self.settings.version
            record = replace(record, version=version if version < self.settings.version else UNSET)
        return Decision(error, record)

    def completion_of(self, metadata: TransactionMetadata) -> TransactionMetadata | None:
        return self.apply(metadata).record if metadata.is_ending else None

    def adopt(self, stored: Stored) -> None:
        self.stored = stored
        self.pending: Stored | None = None
        self.is_fenced = False
        """Whether the coordinator has tried to abort the transaction. It may refuse its producer from then on."""
        if self.current.producer not in self.producers:
            self.producers.append(self.current.producer)

    def load(self, described: Response, uncommitted: Stored | None) -> None:
        """A new coordinator has the last committed record, or the one that its predecessor was writing."""
        loaded = uncommitted if uncommitted and is_described_by(uncommitted.metadata, described) else self.stored
        found = f"it has {described}, and {record_of(self.current)} is committed"
        COORDINATOR_FOLLOWS_ITS_LOG.require(is_described_by(loaded.metadata, described), found)
        self.adopt(loaded)
        self.loaded_producer = self.current.producer

    def may_refuse(self, request: TransactionRequest) -> bool:
        """Whether any error is right: for a producer that is fenced, and for a request that no retry would help."""
        producer_id, _ = request.producer
        if producer_id == NO_PRODUCER_ID:
            return False
        if request.version == 1 and producer_id == self.current.next_id:
            return True  # only version 2 hands the next id out while a transaction ends
        is_repeated_init = isinstance(request, InitTransactionsRequest) and self.current.was_of(request.producer)
        has_previous_id = producer_id != self.current.producer_id  # Kafka keeps that id only until its next record
        may_be_forgotten = has_previous_id or self.current.producer == self.loaded_producer
        if self.is_fenced or (is_repeated_init and may_be_forgotten):
            return True
        if not (self.pending or self.current.is_ending):
            return False
        latest = (self.pending or self.stored).metadata
        error, record = self.apply(self.completion_of(latest) or latest, request)
        return bool(error) and record is None

    def decide(self, request: TransactionRequest, *, writes: bool) -> Decision:
        """The right decision. A coordinator that `writes` what it has already takes no step of the spec."""
        only_verifies = isinstance(request, AddPartitionsToTxnRequest) and request.verify_only
        if self.pending and not only_verifies:
            return BUSY
        decision = self.apply(self.current, request)
        if writes and decision == DONE and isinstance(request, InitTransactionsRequest):
            timeout_ms = request.transaction_timeout_ms or UNSET
            return DONE._replace(record=replace(self.current, state=State.EMPTY, timeout_ms=timeout_ms))
        if writes and decision == DONE:
            note_difference(REPEATED_RECORD)
            return DONE._replace(record=self.current)
        return decision

    def abort_if_overdue(self) -> TransactionMetadata | None:
        """The record that a check of the timeout must write."""
        timeout_ms = self.current.timeout_ms or DEFAULT_TIMEOUT_MS
        is_overdue = self.current.state is State.ONGOING and self.stored.start_ms + timeout_ms < self.now_ms
        if self.pending or not is_overdue:
            return None
        return self.apply(self.current).record

    def begin_write(
        self,
        written: TransactionRecord | None,
        right: TransactionMetadata | None,
        rule: Property = COORDINATOR_DECIDES_AS_THE_SPEC,
    ) -> None:
        """Compare what the coordinator writes, if anything, with the right record."""
        if written and right:
            right = self.with_later_epoch(self.with_new_id(right, written), written)
        rule.require_equal("the record that the coordinator writes", written, right and record_of(right))
        if right:
            start_ms = self.stored.start_ms if self.current.state is State.ONGOING else self.now_ms
            self.pending = Stored(right, start_ms)

    def with_later_epoch(self, right: TransactionMetadata, written: TransactionRecord) -> TransactionMetadata:
        """A new producer may skip epochs. In the spec, other producers have then started just before it."""
        starts_producer = right.state is State.EMPTY and right.producer != self.current.producer
        if starts_producer and right.epoch < written.epoch <= LAST_EPOCH:
            note_difference(SKIPPED_EPOCHS)
            return replace(right, epoch=written.epoch)
        return right

    def with_new_id(self, right: TransactionMetadata, written: TransactionRecord) -> TransactionMetadata:
        if UNKNOWN_ID not in {right.producer_id, right.next_id}:
            return right
        new_id = written.next_id if right.next_id == UNKNOWN_ID else written.producer_id
        COORDINATOR_DECIDES_AS_THE_SPEC.require(
            new_id not in dict(self.producers), f"{written} lacks a new producer id"
        )
        return replace(right, next_id=new_id) if right.next_id == UNKNOWN_ID else replace(right, producer_id=new_id)
