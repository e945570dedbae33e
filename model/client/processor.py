"""Applications that consume, transform and produce, and a consumer that reads what they have committed.

A processor is a member of a group. For the records of each poll, it runs a transaction that writes one output for each
and commits its positions. Unless that is committed, it goes back to the committed offsets. In a compacted topic, an
output has the key of its input. Two processors may have one transactional id. A supervisor says which of them is meant
to run, and the other one is a zombie until it is fenced.

Source: the exactly-once example of Apache Kafka; KIP-447.
Left out: state.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from msgspec import structs

from logproof.model.client import events
from logproof.model.client.applications import Applications, Consumer, Membership, Polled
from logproof.model.client.consumer_protocol_member import ConsumerProtocolMember
from logproof.model.client.fetcher import ConsumedRecord, ConsumerSettings, ReadRequest, Records
from logproof.model.client.group_member import GroupMember, MemberObserver
from logproof.model.client.network_client import LONG_AGO
from logproof.model.client.producer import ProducerObserver
from logproof.model.client.producer_batch import SendOutcome
from logproof.model.client.settings import ProducerSettings
from logproof.model.client.transactional_producer import Phase, Transaction, TransactionalProducer
from logproof.model.declarations.hooks import Hooks
from logproof.model.declarations.interface import interface
from logproof.model.events import Timer
from logproof.model.protocol import OffsetCommitRequest, PartitionId, Response
from logproof.model.transactions.settings import TransactionSettings

__all__ = ["Attempt", "Processor", "Reader", "Supervisor", "usual_consumer_settings"]


@dataclass(frozen=True, slots=True)
class Attempt:
    """A transaction of a processor. The value of each output begins with its number, and then names its input."""

    number: int
    transactional_id: str
    inputs: list[Records]
    transaction: Transaction


class ProcessorObserver(Hooks):
    """Observes what processors and their reader learn. The base class does nothing."""

    def poll(self, member: GroupMember, inputs: list[Records]) -> None:
        """A processor has polled, and transforms these inputs."""

    def begin(self, member: GroupMember, attempt: Attempt) -> None:
        """A processor has begun a transaction."""

    def end(self, attempt: Attempt) -> None:
        """A processor has learnt what has become of its transaction, or never will."""

    def read(self, partition: PartitionId, records: Sequence[ConsumedRecord]) -> None:
        """The read-committed consumer has handed records to its application."""


class ProcessorReport(NamedTuple):
    """Something that an application has done or seen, when `Applications.seen` had `place` items."""

    place: int
    now: int
    client: int
    what: str
    """begin, end, crash, takeover, fenced or poll."""
    item: Attempt | Polled | None = None


@interface(parts="attempts reported")
@dataclass(slots=True)
class Supervisor:
    """What the processors of a system share."""

    settings: TransactionSettings
    shared: Applications
    observer: ProcessorObserver
    group_observer: MemberObserver
    producer_settings: ProducerSettings | None = None
    consumer_settings: ConsumerSettings | None = None
    """None: the processors have the usual ones."""
    active_clients: dict[str, int] = field(default_factory=dict)
    """The client that is meant to have each transactional id."""
    attempts: list[Attempt] = field(default_factory=list)
    reported: list[ProcessorReport] = field(default_factory=list)

    def report(self, now: int, client: int, what: str, item: Attempt | Polled | None = None) -> None:
        """Note something for the history."""
        self.reported.append(ProcessorReport(len(self.shared.seen), now, client, what, item))


def usual_consumer_settings(settings: TransactionSettings, topics: tuple[str, ...] = ()) -> ConsumerSettings:
    """The configuration of a consumer that reads committed records."""
    return ConsumerSettings(
        auto_offset_reset="earliest",
        request_timeout_ms=settings.request_timeout_ms,
        retry_backoff_ms=settings.retry_backoff_ms,
        metadata_max_age_ms=5 * settings.request_timeout_ms,
        fetch_max_wait_ms=settings.request_timeout_ms,
        topics=topics,
        isolation_level="read_committed",
    )


class Reader(Consumer):
    """A consumer of the outputs. What it gets is not among what the other applications have seen."""

    def __init__(self, number: int, supervisor: Supervisor) -> None:
        applications = Applications(supervisor.shared.brokers, supervisor.shared.effects, on_check=lambda _: None)
        settings = usual_consumer_settings(supervisor.settings, (supervisor.settings.output_topic.name,))
        super().__init__(number, settings, applications, group=None)
        self.supervisor = supervisor

    def take_records(
        self, broker: int, request: ReadRequest, sent_at: tuple[int, int], _id: int, response: Response | None, now: int
    ) -> None:
        """Hand the records to the observer."""
        super().take_records(broker, request, sent_at, _id, response, now)
        for polled in self.shared.seen:
            assert isinstance(polled, Polled)
            self.supervisor.report(now, self.number, "poll", polled)
            self.supervisor.observer.read(polled.partition, polled.records)
        self.shared.seen.clear()


@interface(parts="transactional_id producer", queries="is_running", for_tools="attempt")
class Processor(Consumer):
    """An application with a consumer and a transactional producer."""

    def __init__(
        self, number: int, transactional_id: str, supervisor: Supervisor, member_ids: range, version: int = 2
    ) -> None:
        """The first processor with a transactional id is meant to have it; a later one waits for `take_over`.

        `version` is that of the transaction protocol. If the cluster has only a lower one, the processor uses that.
        """
        group = Membership(supervisor.settings.group, supervisor.group_observer, member_ids)
        settings = supervisor.consumer_settings or usual_consumer_settings(supervisor.settings)
        super().__init__(number, settings, supervisor.shared, group)
        self.transactional_id = transactional_id
        self.supervisor = supervisor
        self.transaction_settings = replace(supervisor.settings, version=min(version, supervisor.settings.version))
        self.producer = TransactionalProducer(
            transactional_id, self.transaction_settings, self, ProducerObserver(), supervisor.producer_settings
        )
        self.attempt: Attempt | None = None
        self.stall_end = LONG_AGO
        if supervisor.active_clients.setdefault(transactional_id, number) != number:
            self.vanish(_now=0)

    @property
    def is_running(self) -> bool:
        """Whether the processor's process exists."""
        return self.member is not None and not self.member.is_closed

    def poll(self, now: int) -> bool:
        """Poll and begin a transaction, unless the last one is still under way."""
        member = self.member
        if member is None or member.is_closed:
            return False
        self.effects.append(Timer(self.number, member.settings.processing_ms, events.Poll(self.number)))
        output_partitions = self.metadata.topics.get(self.supervisor.settings.output_topic.name)
        may_begin = self.producer.phase is Phase.READY and now >= self.stall_end
        if not may_begin or not output_partitions:
            return self.run(now)
        inputs = member.poll(now)
        self.supervisor.observer.poll(member, inputs)
        if inputs:
            self.begin_attempt(member, inputs, output_partitions, now)
        return self.run(now)

    def begin_attempt(
        self, member: GroupMember, inputs: list[Records], output_partitions: Sequence[PartitionId], now: int
    ) -> None:
        """Begin the transaction that writes an output for each input, and commits the positions after the inputs."""
        number = len(self.supervisor.attempts)
        outputs = list[tuple[PartitionId, bytes]]()
        for partition, records in inputs:
            for record in records:
                target = output_partitions[(partition + record.offset) % len(output_partitions)]
                outputs.append((target, b"%d:%d:%d" % (number, partition, record.offset)))
        keys: tuple[bytes, ...] = ()
        if self.supervisor.settings.output_topic.is_compacted:
            keys = tuple(record.key or b"" for _, records in inputs for record in records)
        commit = OffsetCommitRequest(
            member_id=member.member_id,
            instance_id=None,
            generation=member.generation,
            offsets=tuple(member.positions[partition].reached for partition, _ in inputs),
            group_id=member.settings.group_id,
        )
        self.attempt = Attempt(number, self.transactional_id, inputs, Transaction(tuple(outputs), commit, keys=keys))
        self.supervisor.attempts.append(self.attempt)
        self.producer.begin(self.attempt.transaction, now)
        self.supervisor.report(now, self.number, "begin", self.attempt)
        self.supervisor.observer.begin(member, self.attempt)

    def work(self, now: int) -> int:
        """Let the producer work, and act on what has become of its transaction."""
        if not self.is_running:
            return super().work(now)
        if self.attempt is not None and self.attempt.transaction.outcome is not None:
            self.end(self.attempt, now)
        if self.producer.phase is Phase.FENCED:
            self.supervisor.report(now, self.number, "fenced")
            if self.supervisor.active_clients[self.transactional_id] != self.number:
                self.vanish(now)
                return super().work(now)
            self.replace_producer()
        if self.supervisor.settings.switches.epoch_taken_at_commit:
            self.take_latest_epoch()
        producer_wake_ms = self.stall_end if now < self.stall_end else self.producer.work(now)
        return min(producer_wake_ms, super().work(now))

    def take_latest_epoch(self) -> None:
        """Do as an application that calls `groupMetadata()` only when it sends its offsets."""
        transaction = self.producer.transaction
        is_before_staging = self.producer.phase is Phase.WRITING
        if isinstance(self.member, ConsumerProtocolMember) and transaction.offsets and is_before_staging:
            transaction.offsets = structs.replace(transaction.offsets, generation=self.member.generation)

    def replace_producer(self) -> None:
        """Go on with a producer that has no id yet."""
        observer = self.producer.idempotent_producer.observer
        self.producer = TransactionalProducer(
            self.transactional_id, self.transaction_settings, self, observer, self.supervisor.producer_settings
        )

    def end(self, attempt: Attempt, now: int) -> None:
        """Go back to the committed offsets, unless the transaction is known to be committed."""
        self.attempt = None
        self.supervisor.report(now, self.number, "end", attempt)
        self.supervisor.observer.end(attempt)
        keeps_position = self.supervisor.settings.switches.position_kept_after_abort
        if attempt.transaction.outcome is not SendOutcome.ACKNOWLEDGED and not keeps_position:
            self.fetcher.positions.clear()

    # -- events

    def keep_busy(self, duration_ms: int, now: int) -> bool:
        """Let the application hang, also within a transaction. Heartbeats go on."""
        self.stall_end = now + duration_ms
        return self.is_running and self.run(now)

    def abort_transaction(self, now: int) -> bool:
        """Let the application give its transaction up."""
        if not (self.is_running and self.producer.abort()):
            return False
        self.producer.expire_during_abort()
        return self.run(now)

    def take_over(self, now: int) -> bool:
        """Start in the place of the other processor with the transactional id, which is not notified."""
        if self.is_running:
            return False
        self.supervisor.active_clients[self.transactional_id] = self.number
        return self.start_again("takeover", now)

    def restart_client(self, now: int) -> bool:
        """Start as another process after a crash. A zombie stays dead."""
        if self.supervisor.active_clients[self.transactional_id] != self.number:
            self.leave_attempt(now)
            self.forget()
            return self.vanish(now)
        return self.start_again("crash", now)

    def start_again(self, why: str, now: int) -> bool:
        """Restart with a new producer."""
        self.leave_attempt(now)
        self.supervisor.report(now, self.number, why)
        self.replace_producer()
        self.stall_end = LONG_AGO
        return super().restart_client(now)

    def leave_attempt(self, now: int) -> None:
        """Never learn what becomes of the transaction."""
        if self.attempt is not None:
            self.attempt.transaction.outcome = SendOutcome.UNKNOWN
            self.end(self.attempt, now)
