"""Rules for DeleteRecords, and for what retention and compaction remove.

Source: KIP-107.
"""

from collections.abc import Mapping, Sequence

from logproof.checkers.reference import reasons
from logproof.checkers.reference.log.checks.records.context import RecordContext
from logproof.checkers.reference.replication.checks.service_logs import Call, ReplicaLog
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model import protocol
from logproof.model.cluster.log import Log
from logproof.model.cluster.messages import ParkedFetch
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.header import BatchHeader
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    INTERNAL_TOPICS,
    Error,
    FoundOffset,
)

LAST_VALUES_SURVIVE = rule_of("LOG-6.last", "compaction keeps the last value of each key", "service")
REPLICAS_GET_TOMBSTONES_AND_MARKERS = rule_of(
    "LOG-6.markers", "a tombstone or a marker stays while another replica needs it", "service"
)
YOUNG_RECORDS_STAY = rule_of(
    "LOG-6", "compaction waits for min.compaction.lag.ms", "service", supports="min.compaction.lag.ms"
)
ONLY_COMMITTED_RECORDS_ARE_REMOVED = rule_of(
    "LOG-7.bound",
    "cleaning ends at the high watermark",
    "service",
    control="retention_beyond_high_watermark",
    reason=reasons.HARM,
)
DELETIONS_MOVE_THE_START = rule_of(
    "LOG-7", "a log starts where DeleteRecords has asked", "service", supports="LOG-7.forward"
)
DELETIONS_REACH_ALL_REPLICAS = rule_of(
    "LOG-7", "a deletion is confirmed once all replicas have it", "service", supports="LOG-7.forward"
)
ONLY_OLD_RECORDS_EXPIRE = rule_of(
    "LOG-7", "retention keeps a record for retention.ms", "service", supports="retention.ms"
)
name_rules(globals())


class RemovalRules:
    """Follows what is removed from logs."""

    def __init__(self, context: RecordContext) -> None:
        self.context = context
        self.logs = context.logs
        self.report = context.report
        self.producers = context.producers

    # -- DeleteRecords

    def begin_deletion(self, call: Call[protocol.DeleteRecordsRequest]) -> None:
        """Note the expected results. A partition that is named twice is not checked."""
        named = [part.partition for part in call.request.partitions]
        logs = (self.logs.at(call.broker, partition) if named.count(partition) == 1 else None for partition in named)
        call.expected_deletions = [
            log and deletion_in(log.replica, part.offset)
            for log, part in zip(logs, call.request.partitions, strict=True)
        ]

    def delete(self, call: Call[protocol.DeleteRecordsRequest]) -> None:
        """The log starts where it was asked to, or where it has started before. No follower waits for that news."""
        for part, deletion in zip(call.request.partitions, call.expected_deletions, strict=True):
            if deletion is not None and (log := self.context.log_at(call.broker, part.partition)) is not None:
                expected, expected_start = deletion
                partition = self.logs.cluster.partitions[part.partition]
                fetches = map(partition.fetch_of, partition.replicas)
                start_offset = log.replica.log.state().start_offset
                if rule := DELETIONS_MOVE_THE_START.fails_if(start_offset != expected_start):
                    problem = f"the log starts at {start_offset}, not at {expected_start}"
                    self.report(rule, problem)
                elif not expected.error:
                    is_held = any(isinstance(fetch, ParkedFetch) and fetch.leader == call.broker for fetch in fetches)
                    note_convention("whether a leader holds a fetch back after a deletion", is_held, usual=False)

    def confirm_deletion(self, call: Call[protocol.DeleteRecordsRequest], response: protocol.OffsetsResponse) -> None:
        """A deletion is confirmed once each follower that is not fenced has done it. See `produce` for old results."""
        fenced = self.logs.cluster.brokers[call.broker].metadata.state().fenced
        is_fresh = len(response.partitions) == 1
        parts = zip(call.request.partitions, call.expected_deletions, response.partitions, strict=True)
        for part, deletion, result in parts:
            if is_fresh:
                self.context.check_disk(call.broker, part.partition, result.error)
            if deletion is None or (log := self.context.log_at(call.broker, part.partition)) is None:
                continue
            replica = log.replica
            expected, _ = deletion
            state = replica.state()
            others = set(state.known.replicas) - {*fenced, call.broker}
            starts = [replica.progress_of(number).log_start_offset for number in others]
            lowest = min((replica.log.state().start_offset, *starts))
            if expected.error:
                is_right = result.error is expected.error
            elif result.error is Error.NOT_LEADER_OR_FOLLOWER:
                is_right = not (is_fresh and state.leads)
            elif result.error:
                is_right = result.error is Error.REQUEST_TIMED_OUT and (bool(fenced) or lowest < expected.offset)
            else:
                is_current = state.leads and result.offset == lowest
                is_right = result.offset >= expected.offset and (is_current or not is_fresh)
            if rule := DELETIONS_REACH_ALL_REPLICAS.fails_if(not is_right):
                problem = f"a deletion up to {part.offset} gets {result.error.name} and offset {result.offset}"
                self.report(rule, f"{problem}; the replicas start at {lowest}")

    # -- retention and compaction

    def clean(self, replica: Replica, before: Sequence[EncodedBatch], now: int) -> None:
        """Only committed batches change. Retention removes old ones. The high watermark of files never goes back."""
        log = self.logs.at(replica.number, replica.partition)
        state = replica.state()
        topic = state.known.topic
        kept_by_offset = {batch.header.base_offset: batch for batch in replica.log.all_batches()}
        changed = [batch for batch in before if kept_by_offset.get(batch.header.base_offset) != batch]
        if log is None or not changed:
            return
        start_offset = replica.log.state().start_offset
        expired = [batch.header for batch in changed if batch.header.next_offset <= start_offset]
        committed = self.logs.cluster.partitions[replica.partition].state().committed_offset
        if rule := ONLY_COMMITTED_RECORDS_ARE_REMOVED.fails_if(
            changed[-1].header.next_offset > (committed if replica.log.files else state.high_watermark)
        ):
            self.report(rule, "an uncommitted record was removed")
        elif rule := ONLY_OLD_RECORDS_EXPIRE.fails_if(
            any(topic.retention_ms is None or now - header.max_timestamp <= topic.retention_ms for header in expired)
        ):
            self.report(rule, "retention has removed a record too early")
        elif topic.min_compaction_lag_ms and (
            rule := YOUNG_RECORDS_STAY.fails_if(
                any(now - batch.header.max_timestamp < topic.min_compaction_lag_ms for batch in changed[len(expired) :])
            )
        ):
            self.report(rule, "compaction has changed a batch within min.compaction.lag.ms")
        elif len(changed) > len(expired):
            self.compact(log, changed[len(expired) :], kept_by_offset)

    def compact(
        self, log: ReplicaLog, changed: Sequence[EncodedBatch], kept_by_offset: Mapping[int, EncodedBatch]
    ) -> None:
        """Compaction removes what is aborted or replaced by a decided record, and maybe tombstones and markers."""
        state = log.replica.state()
        topic = state.known.topic
        end = state.high_watermark
        producers = self.producers.at(log, end)
        latest = dict[bytes | None, int]({None: end})  # the last offset of each key; a record without one may go
        for batch in log.batches_from(changed[0].header.base_offset):
            header = batch.header
            is_decided = header.next_offset <= producers.open.get(header.producer_id, end)
            if is_decided and not header.is_control and not producers.is_aborted(header):
                latest.update((record.key, record.offset) for record in records(batch.data) if record.key is not None)
        for batch in changed:
            header = batch.header
            if producers.is_aborted(header):
                continue
            kept = records(kept_by_offset[header.base_offset].data) if header.base_offset in kept_by_offset else ()
            removed = [record for record in records(batch.data) if record not in kept]
            for record in removed:
                may_expire = topic.delete_retention_ms is not None and (header.is_control or record.value is None)
                is_replaced = not header.is_control and latest.get(record.key, -1) > record.offset
                if rule := LAST_VALUES_SURVIVE.fails_if(not topic.is_compacted or not (may_expire or is_replaced)):
                    self.report(rule, f"compaction has removed offset {record.offset} with key {record.key!r}")
                elif not is_replaced:
                    self.expire(log.replica, header, record)

    def expire(self, replica: Replica, header: BatchHeader, record: Record) -> None:
        """A tombstone or a marker goes. No other replica may be left with what it has deleted or decided."""
        partition = self.logs.cluster.partitions[replica.partition]
        newest = partition.state().newest
        others = (other for broker, other in partition.replicas.items() if broker in newest.replicas)
        needy = [other.number for other in others if needs(other.log, header, record)]
        if rule := REPLICAS_GET_TOMBSTONES_AND_MARKERS.fails_if(needy):
            kind = "marker" if header.is_control else "tombstone"
            problem = f"compaction has removed the {kind} at offset {record.offset}, which broker {needy[0]} needs"
            self.report(rule, problem)


def needs(log: Log, header: BatchHeader, record: Record) -> bool:
    """Whether a log ends before a tombstone or a marker, and has a value that it deletes or a batch that it decides."""
    if log.state().end_offset > record.offset:
        return False
    if header.is_control:
        own = [one.header for one in log.all_batches() if one.header.producer_id == header.producer_id]
        return bool(own) and own[-1].is_transactional and not own[-1].is_control
    data = (batch.data for batch in log.all_batches() if not batch.header.is_control)
    values = [one.value for batch in data for one in records(batch) if one.key == record.key]
    return bool(values) and values[-1] is not None


def deletion_in(replica: Replica, offset: int) -> tuple[FoundOffset, int]:
    """The error of a DeleteRecords or the offset that it asks for, and where the log must then start."""
    state = replica.state()
    topic = state.known.topic
    start = replica.log.state().start_offset
    wanted = state.high_watermark if offset == protocol.LATEST else offset
    faults = {
        Error.NOT_LEADER_OR_FOLLOWER: not state.leads,
        Error.INVALID_TOPIC_EXCEPTION: topic.name in INTERNAL_TOPICS,
        Error.POLICY_VIOLATION: topic.is_compacted and topic.retention_ms is None,
        Error.OFFSET_OUT_OF_RANGE: wanted not in range(state.high_watermark + 1),
    }
    error = next((error for error, applies in faults.items() if applies), Error.NONE)
    return FoundOffset(error, wanted), start if error else max(start, wanted)
