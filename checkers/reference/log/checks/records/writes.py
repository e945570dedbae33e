"""Rules for Produce and for markers.

A replica that has fetched across a gap may never have seen some batches of a producer. What it knows of producers is
not checked.

Source: KIP-32, KIP-98.
"""

from collections.abc import Iterator
from dataclasses import replace
from operator import attrgetter
from typing import Final

from logproof.checkers.reference import reasons
from logproof.checkers.reference.log.checks.records.context import RecordContext
from logproof.checkers.reference.log.checks.records.producers import (
    commits,
)
from logproof.checkers.reference.log.rules import REFUSALS_HAVE_CAUSES
from logproof.checkers.reference.replication.checks.service_logs import Call, ReplicaLog
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model import protocol
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import Batch, BatchHeader, CorruptBatch, TimestampType, decode, encode
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.header import HEADER_BYTES
from logproof.model.protocol import (
    ACKS_ALL,
    INTERNAL_TOPICS,
    OFFSETS_TOPIC,
    Error,
    Produced,
)

BATCHES_ARE_APPENDED_IN_SEQUENCE = rule_of("TXN-1.order", "a batch is the next one of its producer", "service")
ONLY_GAPS_ARE_REFUSED = rule_of(
    "TXN-1", "a batch is out of sequence only after a gap", "service", supports="TXN-1.order"
)
BROKERS_REFUSE_OLD_EPOCHS = rule_of(
    "TXN-2.log", "no batch has an older epoch than one before it", "service", name="fenced_producers_write_nothing"
)
CONFIRMED_MARKERS_ARE_WRITTEN = rule_of(
    "TXN-3", "a marker that is confirmed is in the log", "service", supports="TXN-3.all"
)
LATE_MARKERS_ARE_REFUSED = rule_of("TXN-5.apart", "a marker of version 2 ends an older epoch", "service")
RESPONSES_FOLLOW_COMMITS = rule_of(
    "REP-1", "acks=all confirms only what is committed", "service", reason=reasons.RESPONSES
)
ENOUGH_REPLICAS_ACKNOWLEDGE = rule_of(
    "REP-6.commit", "acks=all needs min.insync.replicas", "service", reason=reasons.RESPONSES
)
ACKNOWLEDGED_OFFSETS_ARE_RIGHT = rule_of(
    "LOG-1.final",
    "a batch is where its response says",
    "service",
    control="removed_epoch_ends_at_log_start",
    reason=reasons.RESPONSES,
)
BATCHES_ARE_STORED_AS_SENT = rule_of(
    "LOG-1.final", "an acknowledged batch is stored unchanged", "service", reason=reasons.BYTES
)
BATCHES_KEEP_THEIR_LIMIT = rule_of(
    "LOG-1", "no batch exceeds max.message.bytes", "service", supports="max.message.bytes"
)
TIMESTAMPS_HAVE_THEIR_TYPE = rule_of(
    "LOG-9", "timestamps follow message.timestamp.type", "service", supports="message.timestamp.type"
)
name_rules(globals())


MESSAGE_BYTES_MAX: Final = (1 << 20) + 12
"""The default of max.message.bytes."""
CRC_AT: Final = 17
"""From this byte on, a batch is in the log as its producer has sent it, unless it has the leader's timestamp."""
SEQUENCES_OF: Final = attrgetter("producer_id", "producer_epoch", "base_sequence", "last_offset_delta")
MALFORMED: Final = frozenset({Error.INVALID_RECORD, Error.CORRUPT_MESSAGE, Error.INVALID_TXN_STATE})


def is_stored_as(data: bytes, stored: EncodedBatch) -> bool:
    """Whether a batch of a log is one that a producer has sent."""
    if stored.header.timestamp_type is TimestampType.CREATE_TIME:
        return stored.data[CRC_AT:] == data[CRC_AT:]
    sent = decode(data)
    header = stored.header
    is_same = (sent.producer, sent.is_transactional) == (decode(stored.data).producer, header.is_transactional)
    return is_same and stored.data[HEADER_BYTES:] == data[HEADER_BYTES:]


def has_sequences_of(data: bytes, stored: EncodedBatch) -> bool:
    """Whether a batch has the producer and the sequence numbers of a stored one.

    A broker knows a retry by these alone. So `AS_SENT` holds only if no client sends other records with them.
    """
    sent = EncodedBatch.of(data).header
    return sent.base_sequence >= 0 and sent.producer_id >= 0 and SEQUENCES_OF(sent) == SEQUENCES_OF(stored.header)


class WriteRules:
    """Follows what leaders append and acknowledge."""

    def __init__(self, context: RecordContext) -> None:
        self.context = context
        self.logs = context.logs
        self.report = context.report
        self.producers = context.producers

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """A batch must be the next one of its producer. Markers and offsets have no sequence numbers."""
        header = batch.header
        log = self.logs.of_leader(partition, batch) if header.producer_id >= 0 else None
        if log is None or log.whole.has_missed_batches:
            return
        if not header.is_control and (
            rule := BATCHES_KEEP_THEIR_LIMIT.fails_if(len(batch.data) > bytes_max(log.replica))
        ):
            self.report(rule, "a leader has appended more than max.message.bytes")
        verdict = self.producers.at(log, header.base_offset).verdict_on(
            header, self.logs.cluster.settings.first_sequence
        )
        if rule := BROKERS_REFUSE_OLD_EPOCHS.fails_if(verdict is Error.INVALID_PRODUCER_EPOCH):
            self.report(rule, "a leader has appended a batch of a fenced producer")
        elif (
            not header.is_control
            and partition.state().newest.topic.name != OFFSETS_TOPIC
            and (rule := BATCHES_ARE_APPENDED_IN_SEQUENCE.fails_if(verdict))
        ):
            subject = "a duplicate" if verdict is Error.DUPLICATE_SEQUENCE_NUMBER else "a batch out of sequence"
            self.report(rule, f"a leader has appended {subject}")

    def check_timestamp(self, partition: Partition, batch: EncodedBatch, now: int) -> None:
        """A batch has the leader's time if and only if its topic says so. Coordinators write their own time."""
        leader = partition.leader_in(batch.header.leader_epoch)
        header = batch.header
        if leader is None or leader.state().known.topic.name in INTERNAL_TOPICS:
            return
        must_be_stamped = dict(leader.state().known.topic.configs).get("message.timestamp.type") == "LogAppendTime"
        is_stamped = header.timestamp_type is TimestampType.LOG_APPEND_TIME
        if rule := TIMESTAMPS_HAVE_THEIR_TYPE.fails_if(
            is_stamped != must_be_stamped or (must_be_stamped and header.max_timestamp != now)
        ):
            self.report(rule, "a batch lacks the timestamps that its topic asks for")

    def produce(self, call: Call[protocol.ProduceRequest], response: protocol.ProduceResponse) -> None:
        """The result for one of several partitions may be old by now. It is checked if the broker still leads."""
        for (partition, data), result in zip(call.request.batches, response.partitions, strict=True):
            log = self.context.log_at(call.broker, partition)
            is_fresh = len(response.partitions) == 1
            if is_fresh:
                self.context.check_disk(call.broker, partition, result.error)
            if log is None:
                continue
            if is_fresh or (log.replica.state().leads and not result.error):
                self.check_result(log, data, result, is_replicated=call.request.acks == ACKS_ALL)

    def produce_in_transaction(
        self, call: Call[protocol.TransactionalProduceRequest], response: protocol.ProduceResponse
    ) -> None:
        """A transactional batch is checked like any other one with acks=all."""
        self.context.check_disk(call.broker, call.request.partition, response.partitions[0].error)
        if (log := self.context.log_at(call.broker, call.request.partition)) is not None:
            self.check_result(log, call.request.batch, response.partitions[0], is_replicated=True)

    def write_marker(self, call: Call[protocol.WriteTxnMarkerRequest], response: protocol.ProduceResponse) -> None:
        """A marker that is confirmed must be the one that was asked for, and be committed."""
        request = call.request
        result = response.partitions[0]
        self.context.check_disk(call.broker, request.partition, result.error)
        if not result.error and (log := self.context.log_at(call.broker, request.partition)) is not None:
            batch = log.batch_at(result.base_offset)
            marker = None
            if batch is not None and batch.header.is_control:
                producer = batch.header.producer_id, batch.header.producer_epoch
                marker = producer, commits(batch)
            if batch is None or CONFIRMED_MARKERS_ARE_WRITTEN.fails_if(marker != (request.producer, request.committed)):
                self.report(CONFIRMED_MARKERS_ARE_WRITTEN, "a leader confirms a marker that it lacks")
            else:
                self.check_result(log, batch.data, result, is_replicated=True)
                self.check_epoch_of_marker(log, request, result.base_offset)

    def check_epoch_of_marker(self, log: ReplicaLog, request: protocol.WriteTxnMarkerRequest, offset: int) -> None:
        """With version 2, the batches that have the epoch of a marker are those of the next transaction."""
        settings = self.logs.cluster.settings.transactions
        if settings is None or settings.version_of(request) < 2 or log.whole.has_missed_batches:
            return
        producer_id, epoch = request.producer
        before = self.producers.at(log, offset)
        if producer_id in before.open and (
            rule := LATE_MARKERS_ARE_REFUSED.fails_if(before.latest[producer_id][-1].producer_epoch >= epoch)
        ):
            self.report(rule, f"the marker at offset {offset} ends a transaction of its own epoch {epoch}")

    def check_result(self, log: ReplicaLog, data: bytes, result: Produced, *, is_replicated: bool) -> None:
        """A refusal has its cause, and the next batch of a producer is not refused."""
        replica = log.replica
        if result.error is Error.OUT_OF_ORDER_SEQUENCE_NUMBER and not log.whole.has_missed_batches:
            producers = self.producers.at(log, replica.log.state().end_offset)
            verdict = producers.verdict_on(EncodedBatch.of(data).header, self.logs.cluster.settings.first_sequence)
            if rule := ONLY_GAPS_ARE_REFUSED.fails_if(verdict is not result.error):
                subject = "a duplicate" if verdict is Error.DUPLICATE_SEQUENCE_NUMBER else "a batch"
                self.report(rule, f"a leader refuses {subject} that leaves no gap")
        if result.error is Error.DUPLICATE_SEQUENCE_NUMBER and is_replicated:
            headers = (batch.header for batch in replica.log.all_batches() if is_stored_as(data, batch))
            high_watermark = replica.state().high_watermark
            if rule := RESPONSES_FOLLOW_COMMITS.fails_if(
                any(header.next_offset > high_watermark for header in headers)
            ):
                self.report(rule, "a retry is confirmed before its batch is committed")
        if result.error and (rule := REFUSALS_HAVE_CAUSES.fails_if(not self.may_refuse(replica, data, result.error))):
            self.report(rule, f"a broker refuses a batch with {result.error.name}")
        if not result.error:
            self.check_acknowledged(log, data, result, is_replicated=is_replicated)

    def check_acknowledged(self, log: ReplicaLog, data: bytes, result: Produced, *, is_replicated: bool) -> None:
        """A batch that is acknowledged must be where the response says, and with acks=all be committed."""
        replica = log.replica
        is_removed = 0 <= result.base_offset < replica.log.state().start_offset
        is_clean = replica.partition not in self.logs.unclean
        if is_removed and log.whole.has_missed_batches and not is_clean:
            return  # the replica may remember a batch that it had removed before an unclean election lost it
        batch = log.batch_at(result.base_offset)
        if is_removed and is_clean:
            batch = self.logs.committed_batch_at(log, result.base_offset)
        state = replica.state()
        if batch is None or ACKNOWLEDGED_OFFSETS_ARE_RIGHT.fails_if(
            batch.header.base_offset != result.base_offset
            or not (is_stored_as(data, batch) or has_sequences_of(data, batch))
        ):
            self.report(
                ACKNOWLEDGED_OFFSETS_ARE_RIGHT, f"a batch is not at its acknowledged offset {result.base_offset}"
            )
        elif rule := BATCHES_ARE_STORED_AS_SENT.fails_if(not is_stored_as(data, batch)):
            self.report(
                rule,
                f"offset {result.base_offset} has the batch's sequence numbers, but other bytes",
            )
        elif rule := TIMESTAMPS_HAVE_THEIR_TYPE.fails_if(result.log_append_time not in times_of(log, batch.header)):
            self.report(rule, "a response misstates the timestamp of its batch")
        elif is_replicated and (
            rule := RESPONSES_FOLLOW_COMMITS.fails_if(
                not (state.leads and batch.header.next_offset <= state.high_watermark)
            )
        ):
            self.report(
                rule,
                f"offset {result.base_offset} is acknowledged at high watermark {state.high_watermark}",
            )
        elif is_replicated and (
            rule := ENOUGH_REPLICAS_ACKNOWLEDGE.fails_if(len(state.known.isr) < state.known.min_isr)
        ):
            self.report(rule, f"a batch is acknowledged with the ISR {sorted(state.known.isr)}")

    def may_refuse(self, replica: Replica, data: bytes, error: Error) -> bool:
        """Whether an error that says that nothing was appended fits a replica and a batch."""
        if error is Error.MESSAGE_TOO_LARGE:
            return len(data) > bytes_max(replica)
        state = replica.state()
        if error is Error.NOT_ENOUGH_REPLICAS:
            return len(state.known.isr) < state.known.min_isr
        if error is Error.NOT_LEADER_OR_FOLLOWER:
            return not state.leads
        return error not in MALFORMED or not is_well_formed(data, is_compacted=state.known.topic.is_compacted)


def bytes_max(leader: Replica) -> int:
    """The size of the largest batch, as far as a leader has read of its topic."""
    return int(dict(leader.state().known.topic.configs).get("max.message.bytes", MESSAGE_BYTES_MAX))


def times_of(log: ReplicaLog, header: BatchHeader) -> Iterator[int]:
    """The timestamps that a response may report for a batch. A duplicate may get a later one, which a snapshot has."""
    is_stamped = header.timestamp_type is TimestampType.LOG_APPEND_TIME and not header.is_control
    yield header.max_timestamp if is_stamped else protocol.NO_TIME
    if header.producer_id < 0:
        return
    for batch in log.batches_from(header.base_offset):
        if batch.header.producer_id == header.producer_id:
            yield batch.header.max_timestamp


def is_well_formed(data: bytes, *, is_compacted: bool) -> bool:
    """Whether some bytes are a batch of records without a transaction, as a producer's library writes it."""
    try:
        batch = decode(data)
    except CorruptBatch:
        return False
    plain = replace(Batch(0, batch.records), producer=batch.producer, leader_epoch=batch.leader_epoch)
    has_keys = not is_compacted or all(record.key is not None for record in batch.records)
    return (
        has_keys
        and [record.offset for record in batch.records] == [*range(len(batch.records))]
        and encode(plain) == data
    )
