"""The coordinator of one transactional id gets requests of any epoch, while its log lags, refuses writes or is cut.

The spec checks each decision. The driver checks that it takes effect when it is committed, and all that needs a clock.

Source: KIP-98, KIP-890.
"""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import count
from typing import Final, NamedTuple

from msgspec import json, structs

from logproof.checkers.environment.choices import Choices
from logproof.checkers.environment.scale import INT32
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.leader_log import LeaderLog
from logproof.checkers.reference.replication.rules import COORDINATORS_WRITE_ONLY_AT_MIN_ISR
from logproof.checkers.reference.transactions.mapping.transaction_coordinator import objection_to
from logproof.checkers.reference.transactions.rules import COORDINATOR_DECIDES_AS_THE_SPEC, COORDINATOR_FOLLOWS_ITS_LOG
from logproof.checkers.results.conventions import SLACK, note_convention
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.time_bounds import GRACE_MS, Timeout
from logproof.checkers.simulator.bugs import bugs_of
from logproof.model import protocol
from logproof.model.declarations.hooks import listener
from logproof.model.events import NEVER
from logproof.model.group.partitions import partitions_of, set_of
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    NO_PRODUCER,
    NO_PRODUCER_ID,
    Error,
    RequestId,
    TransactionRequest,
    TransactionResponse,
)
from logproof.model.transactions.coordinator import TransactionCoordinator, decode_records
from logproof.model.transactions.metadata import DEAD, Decision, Rules, State, TransactionMetadata
from logproof.model.transactions.observer import Change, TransactionCoordinatorObserver
from logproof.model.transactions.settings import TransactionSettings

MARKERS_REACH_EACH_PARTITION = rule_of("TXN-5.known", "a marker is sent again until its partition confirms it")
DECISIONS_ARE_TOLD_WHEN_COMMITTED = rule_of(
    "TXN-6", "a request gets its response as soon as it can", supports="TXN-6.served"
)
TRANSACTION_TIMERS_ARE_EXACT = rule_of(
    "TXN-6",
    "no transaction or id ends before its timeout, and a transaction ends within twice that and 200 ms",
    supports="TXN-6.ends",
)
name_rules(globals())


NAME: Final = "app"
STEPS: Final = 80
SLOW_MARKERS: Final = 2
FIRST_EPOCHS: Final = 0, 126, 254, 32_762
"""Where the epochs of an aged run begin. It usually has up to five more, and Kafka's last one is 32,767."""
INT16_MAX: Final = (1 << 15) - 1
STEPS_FOR_MARKERS: Final = 4


class Write(NamedTuple):
    """A record that is not committed, and the request that waits for it."""

    record: TransactionMetadata
    error: Error
    request_id: RequestId | None
    end_offset: int


class Decisions(TransactionCoordinatorObserver):
    """Keeps what a coordinator has decided in one step."""

    def __init__(self) -> None:
        self.changes: list[Change] = []

    @listener
    def decide(self, change: Change) -> None:
        self.changes.append(change)


def by_request(responses: list[tuple[RequestId, TransactionResponse]]) -> list[tuple[RequestId, object]]:
    """Responses in the order of their requests. Of a refusal, only the error has an effect."""
    ordered = sorted(responses, key=lambda pair: pair[0])
    return [(request_id, response.error or response) for request_id, response in ordered]


def choose_request(
    choices: Choices,
    current: TransactionMetadata,
    producers: Sequence[tuple[int, int]],
    partitions: range,
    max_epoch: int,
) -> TransactionRequest:
    """A request of the current producer, of a recent producer, or of a new process, which is `producers[0]`."""
    one_of = choices.one_of
    producer = current.producer
    if choices.happens("another producer", once_in=3):
        no_producer = producers[0]
        recent = producers[-3:]
        producer = one_of(no_producer, *recent, (current.producer_id, current.epoch))
    producer_id, epoch = producer
    if epoch == max_epoch:  # no producer is given this epoch; it is only for markers
        producer_id = NO_PRODUCER_ID
        producer = NO_PRODUCER
    version = one_of(2, 2, 1)
    if producer_id == NO_PRODUCER_ID or choices.happens("InitProducerId", once_in=6):
        timeout_ms = one_of(None, 6)
        return protocol.InitTransactionsRequest(NAME, producer, timeout_ms, version=version)
    if choices.flag("EndTxn"):
        return protocol.EndTxnRequest(NAME, producer, choices.flag("commit"), version=version)
    only_verifies = choices.happens("only a verification", once_in=4)
    partition = one_of(*partitions[-2:])
    return protocol.AddPartitionsToTxnRequest(NAME, producer, partition, only_verifies, version=version)


class TransactionCoordinatorDriver:
    """Plays the producers, the clock, and the partitions that get the markers."""

    def __init__(self, harness: Harness) -> None:
        self.choices = harness.choices
        self.log_step = harness.log_step
        domains = harness.domains
        self.domains = domains
        scale = harness.scale
        first_epoch = scale.choices.pick(FIRST_EPOCHS, "first producer epoch") if scale.is_aged else 0
        scale.note("producer epoch", first_epoch)
        self.settings = TransactionSettings(
            version=self.choices.pick((2, 2, 1), "transaction.version"),
            transaction_timeout_ms=domains.number(10, "transaction timeout in ms"),
            transactional_id_expiration_ms=domains.number(30, "expiration of an id in ms"),
            retry_backoff_ms=domains.number(2, "backoff in ms"),
            max_epoch=first_epoch + domains.pick((3, 5), "last epoch", 3, INT16_MAX - first_epoch),
            switches=bugs_of(harness.bug).transactions,
        )
        self.numbers = count(scale.first("coordinator epoch", INT32))
        self.rules = Rules(self.settings, iter(scale.producer_ids(STEPS * STEPS)).__next__)
        self.log = LeaderLog(scale.first_offset())
        first_partition = scale.first_partition()
        partitions = scale.count("partitions", domains.number(2, "partitions", 2, 16), above=256)
        self.partitions = range(first_partition, first_partition + partitions)
        self.decisions = Decisions()
        self.producers = [NO_PRODUCER]
        """Each producer id and epoch that the transactional id has had."""
        self.responses: list[tuple[RequestId, TransactionResponse]] = []
        self.now = scale.first_ms(approach=40)
        if scale.is_aged:
            self.store_open_transaction(NAME, first_epoch, self.partitions[:-1], timeout_ms=20)
        for number in range(scale.count("transactional ids", 0, above=256)):
            self.store_open_transaction(f"other-{number}", 0, self.partitions[:1], timeout_ms=NEVER)
        self.load()

    def store_open_transaction(self, name: str, epoch: int, partitions: range, timeout_ms: int) -> None:
        """Write what an earlier coordinator has left."""
        record = TransactionMetadata(
            State.ONGOING, self.rules.new_producer_id(), epoch, partitions=set_of(partitions), timeout_ms=timeout_ms
        )
        self.log_step(f"the log has {name}: {record}")
        stored = Record(0, self.now, name.encode(), json.encode(record))
        self.log.high_watermark = self.log.append(encode(Batch(0, [stored])))

    def load(self) -> None:
        records = {name: record for batch in self.log.batches for name, record in decode_records(batch.data)}
        self.coordinator = TransactionCoordinator(next(self.numbers), self.log, self.rules, self.decisions, self.now)
        self.is_loading = True
        self.since_ms = self.now
        """From when the timeout of the transaction, the wait for its next step, or the expiration of the id counts."""
        self.failed_ms: int | None = None
        """When a write or a marker last failed. The coordinator backs off then."""
        self.adopt(records.pop(NAME, DEAD))
        if records:
            others = {name: entry.current for name, entry in self.coordinator.state().entries.items() if name != NAME}
            COORDINATOR_FOLLOWS_ITS_LOG.require(
                others == records, f"it does not have the {len(records)} other transactional ids of its log"
            )

    def adopt(self, record: TransactionMetadata) -> None:
        """Make a committed record the expected state of the transactional id."""
        self.current = record
        self.write: Write | None = None
        self.unsent = set(partitions_of(record.partitions)) if record.is_ending else set()
        self.unconfirmed: list[int] = []
        """The partitions whose markers are under way. Those in `unsent` have yet to get one, or to get it again."""
        if record.producer not in self.producers:
            self.producers.append(record.producer)

    def run(self) -> None:
        weights = {self.send: 12, self.confirm_marker: 5, self.wait: 3, self.change_isr: 1, self.fail_over: 1}
        for _ in range(STEPS):
            self.take_step(self.choices.pick_by_weight(weights, "step"))
        if self.choices.happens("a successor with version 1", once_in=4):
            self.let_former_producer_return()

    def let_former_producer_return(self) -> None:
        """A new process aborts a transaction within its epoch, and its predecessor aborts. Chance seldom does that."""

        def request(message: TransactionRequest) -> None:
            if message.producer[1] < self.settings.max_epoch:
                self.take_step(partial(self.handle, message))
            for _ in range(STEPS_FOR_MARKERS):
                self.take_step(self.confirm_marker)

        self.take_step(self.wait)
        for _ in range(2):  # the first attempt may only abort an open transaction
            request(protocol.InitTransactionsRequest(NAME, NO_PRODUCER, None, version=1))
        successor = self.current.producer
        producer_id, epoch = successor
        if epoch > 0:
            request(protocol.AddPartitionsToTxnRequest(NAME, successor, self.partitions[0], version=1))
            request(protocol.EndTxnRequest(NAME, successor, committed=False, version=1))
            request(protocol.EndTxnRequest(NAME, (producer_id, epoch - 1), committed=False, version=2))

    def take_step(self, step: Callable[[], None]) -> None:
        step()
        if not self.choices.happens("the followers lag", once_in=3):
            self.replicate()
        self.work()
        DECISIONS_ARE_TOLD_WHEN_COMMITTED.require_equal(
            "the responses", by_request(self.coordinator.responses), by_request(self.responses)
        )
        self.coordinator.responses.clear()
        self.responses.clear()

    def take_decision(self, request_id: RequestId | None, end_before: int) -> Decision:
        """Check the decision of the last step, and that just its record was written."""
        COORDINATOR_DECIDES_AS_THE_SPEC.require_equal("the number of decisions", len(self.decisions.changes), 1)
        change = self.decisions.changes.pop()
        COORDINATOR_FOLLOWS_ITS_LOG.require_equal("the metadata that it decides on", change.old, self.current)
        difference = objection_to(change, self.settings.version, self.settings.max_epoch)
        COORDINATOR_DECIDES_AS_THE_SPEC.require(not difference, difference)
        error, record = change.decision
        new_batches = self.log.read(end_before, count=2)  # a second one would be one too many
        written = [stored for batch in new_batches for _, stored in decode_records(batch.data)]
        COORDINATORS_WRITE_ONLY_AT_MIN_ISR.require_equal(
            "the new records", written, [record] if record and self.log.is_writable else []
        )
        if written:
            self.write = Write(written[0], error, request_id, self.log.end_offset)
        elif record is not None:
            self.failed_ms = self.now
        return change.decision

    # -- what the coordinator does by itself

    def next_work(self) -> Timeout:
        """When the coordinator next sends markers, or decides something without a request."""
        current = self.current
        awaits_only_markers = self.unconfirmed and not self.unsent
        if self.is_loading or self.write or current.state is State.DEAD or awaits_only_markers:
            return Timeout.exactly(NEVER)
        limit_ms = 0 if current.is_ending else self.settings.transactional_id_expiration_ms
        if current.state is State.ONGOING:
            limit_ms = current.timeout_ms or self.settings.transaction_timeout_ms
        earliest_ms, usual_ms, latest_ms = Timeout.begin(self.since_ms, limit_ms)
        if self.failed_ms is not None:
            backoff_ms = self.settings.retry_backoff_ms
            usual_ms = max(usual_ms, self.failed_ms + backoff_ms)
            latest_ms = max(latest_ms, self.failed_ms + SLACK * backoff_ms + GRACE_MS)
        is_idle = not current.is_ending and current.state is not State.ONGOING
        if self.unconfirmed or is_idle:  # it may send one marker after the other, and no clause needs an id to expire
            latest_ms = NEVER
        return Timeout(earliest_ms, max(usual_ms, self.now), max(latest_ms, self.now))

    def wake_ms(self) -> int:
        """When the coordinator wants to work next."""
        return max(self.coordinator.next_deadline(), self.now)

    def work(self) -> None:
        """The coordinator may work as soon as something is due, and must when its longest backoff is over."""
        self.coordinator.commit(self.now)
        wake_ms = self.wake_ms()
        earliest_ms, usual_ms, latest_ms = self.next_work()
        TRANSACTION_TIMERS_ARE_EXACT.require(
            wake_ms <= latest_ms, f"it sleeps until {wake_ms} ms, and has work by {latest_ms} ms"
        )
        note_convention("the time of its next work", wake_ms, usual_ms)
        may_work = earliest_ms <= self.now
        must_work = latest_ms == self.now
        end_before = self.log.end_offset
        has_unsent_markers = bool(self.unsent)
        self.take_markers(self.coordinator.work(self.now), are_due=must_work)
        if may_work and not has_unsent_markers and (must_work or self.decisions.changes):
            self.take_decision(request_id=None, end_before=end_before)
        TRANSACTION_TIMERS_ARE_EXACT.require_equal("what it decides before its time", self.decisions.changes, [])

    def take_markers(self, markers: list[tuple[str, protocol.WriteTxnMarkerRequest]], *, are_due: bool) -> None:
        """Markers may go out in any order and in any groups, but only for a decision that is committed."""
        partitions = [marker.partition for _, marker in markers]
        note_convention("the order of the markers", partitions, sorted(partitions))
        MARKERS_REACH_EACH_PARTITION.require_equal("the markers", markers, list(map(self.marker_for, partitions)))
        MARKERS_REACH_EACH_PARTITION.require(
            self.unsent.issuperset(partitions), f"it sends markers to {partitions}, which are not due"
        )
        self.unconfirmed += partitions
        self.unsent.difference_update(partitions)
        note_convention("whether it holds some markers back", bool(partitions and self.unsent), usual=False)
        MARKERS_REACH_EACH_PARTITION.require(
            self.unconfirmed or not (are_due and self.unsent), f"the partitions {sorted(self.unsent)} get no marker"
        )

    def marker_for(self, partition: int) -> tuple[str, protocol.WriteTxnMarkerRequest]:
        current = self.current
        producer = current.producer_id, current.epoch
        commits = current.state is State.PREPARE_COMMIT
        version = current.version or self.settings.version
        return NAME, protocol.WriteTxnMarkerRequest(
            partition, producer, commits, self.coordinator.epoch, version=version
        )

    # -- steps

    def next_request(self) -> TransactionRequest:
        request = choose_request(self.choices, self.current, self.producers, self.partitions, self.settings.max_epoch)
        if isinstance(request, protocol.InitTransactionsRequest):
            timeout_ms = self.domains.number(request.transaction_timeout_ms, "transaction timeout in ms")
            return structs.replace(request, transaction_timeout_ms=timeout_ms)
        if isinstance(request, protocol.AddPartitionsToTxnRequest):
            partition = self.domains.number(request.partition, "partition", self.partitions[0], self.partitions[-1])
            return structs.replace(request, partition=partition)
        return request

    def send(self) -> None:
        self.handle(self.next_request())

    def handle(self, request: TransactionRequest) -> None:
        self.log_step(request)
        request_id = RequestId(client=0, correlation_id=next(self.numbers))
        end_before = self.log.end_offset
        self.coordinator.handle(request_id, request, self.now)
        if self.has_adopted_write():  # a coordinator may look at its log before each request
            self.note_commit()
        only_verifies = isinstance(request, protocol.AddPartitionsToTxnRequest) and request.verify_only
        if self.is_loading:
            response = TransactionResponse(Error.COORDINATOR_LOAD_IN_PROGRESS)
        elif self.write is not None and not only_verifies:
            response = TransactionResponse(Error.CONCURRENT_TRANSACTIONS, *self.current.producer)
        elif (decision := self.take_decision(request_id, end_before)).record is None:
            response = TransactionResponse(decision.error, *self.current.producer)
        elif not self.log.is_writable:
            response = TransactionResponse(Error.COORDINATOR_NOT_AVAILABLE)
        else:
            self.check_settings(request, decision.record)
            return
        self.responses.append((request_id, response))

    def has_adopted_write(self) -> bool:
        """Whether the last record is committed, and the coordinator no longer waits for that."""
        if self.write is None or self.write.end_offset > self.log.high_watermark:
            return False
        entry = self.coordinator.state().entries.get(NAME)
        return entry is None or entry.pending is None or entry.pending.end_offset != self.write.end_offset

    def check_settings(self, request: TransactionRequest, record: TransactionMetadata) -> None:
        """The spec has neither the version nor the timeout in its records."""
        highest = self.settings.version
        if not isinstance(request, protocol.InitTransactionsRequest):
            MARKERS_REACH_EACH_PARTITION.require_equal(
                "the stored version", record.version or highest, min(request.version, highest)
            )
        elif record.state is State.PREPARE_ABORT:
            MARKERS_REACH_EACH_PARTITION.require_equal("the version of a fence", record.version or highest, highest)
        elif record.state is State.EMPTY:
            TRANSACTION_TIMERS_ARE_EXACT.require_equal(
                "the stored timeout", record.timeout_ms or None, request.transaction_timeout_ms
            )

    def replicate(self) -> None:
        if self.log.high_watermark == self.log.end_offset:
            return
        self.log_step("the log is committed")
        self.log.high_watermark = self.log.end_offset
        self.is_loading = False
        if self.write is not None and self.choices.happens("a request comes before the coordinator works", once_in=4):
            self.send()
        self.note_commit()

    def note_commit(self) -> None:
        """Expect a committed record to take effect."""
        if self.write is not None and self.write.end_offset <= self.log.high_watermark:
            record, error, request_id, _ = self.write
            if request_id is not None:
                self.responses.append((request_id, TransactionResponse(error, *record.producer)))
            stays_ongoing = record.state == self.current.state == State.ONGOING
            if not stays_ongoing:
                self.since_ms = self.now
            self.adopt(record)

    def confirm_marker(self) -> None:
        """Of many markers, all but the last few are written at once."""
        while len(self.unconfirmed) > SLOW_MARKERS:
            partition = self.unconfirmed.pop(self.choices.choose(len(self.unconfirmed), "written marker"))
            self.log_step(f"the marker for partition {partition} is written")
            self.coordinator.note_marker(NAME, partition, self.now, is_written=True)
        if self.unconfirmed:
            partition = self.unconfirmed.pop()
            has_failed = self.choices.happens("a marker fails", once_in=4)
            self.log_step(f"the marker for partition {partition} {'has failed' if has_failed else 'is written'}")
            self.coordinator.note_marker(NAME, partition, self.now, is_written=not has_failed)
            if has_failed:
                self.unsent.add(partition)
                self.failed_ms = self.now
            else:
                self.since_ms = self.now

    def wait(self) -> None:
        end_ms = self.now + self.domains.pick((1, 4, 12, 30), "time in ms")
        latest_ms = self.next_work().latest_ms
        if self.wake_ms() == self.now and latest_ms < NEVER:  # it has let its own deadline pass
            self.now = latest_ms
        self.now = max(min(end_ms, self.wake_ms()), self.now + 1)
        self.log.is_writable = True
        self.log_step(f"the time is {self.now} ms, and enough replicas are in sync")

    def change_isr(self) -> None:
        self.log_step("too few replicas are in sync")
        self.log.is_writable = False

    def fail_over(self) -> None:
        end_offset = self.log.choose_replicated_end(self.choices)
        self.log_step(f"another coordinator loads the log up to offset {end_offset}")
        self.coordinator.refuse_waiting()
        waiting = [] if self.write is None or self.write.request_id is None else [self.write.request_id]
        refusals = [(request_id, TransactionResponse(Error.NOT_COORDINATOR)) for request_id in waiting]
        DECISIONS_ARE_TOLD_WHEN_COMMITTED.require_equal("the last responses", self.coordinator.responses, refusals)
        self.log.truncate(end_offset)
        self.load()
