"""Rules for Fetch, and for the requests for offsets.

Source: KIP-207, KIP-279, KIP-320, KIP-392.
"""

from bisect import bisect_right
from collections.abc import Sequence

from logproof.checkers.reference import reasons
from logproof.checkers.reference.log.checks.records.context import RecordContext
from logproof.checkers.reference.log.checks.records.producers import (
    Producers,
)
from logproof.checkers.reference.log.rules import REFUSALS_HAVE_CAUSES
from logproof.checkers.reference.replication.checks.service_logs import Call, ReplicaLog
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model import protocol
from logproof.model.cluster.partition import FETCH_BATCHES_MAX
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import HEADER_BYTES, BatchHeader, records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import (
    NO_EPOCH,
    Error,
    Fetched,
    FoundOffset,
)

FETCHES_NAME_ABORTED_TRANSACTIONS = rule_of("TXN-3.none", "a fetch lists its aborted transactions", "service")
FETCHES_RETURN_WHAT_IS_DECIDED = rule_of(
    "TXN-3", "read_committed ends at the last stable offset", "service", supports="TXN-3.none"
)
FETCHES_END_AT_THE_HIGH_WATERMARK = rule_of(
    "REP-2.safe",
    "a fetch ends at the high watermark",
    "service",
    name="fetches_return_what_is_decided",
    control="fetch_beyond_high_watermark",
    reason=reasons.RESPONSES,
)
FETCHES_TELL_THE_RANGE = rule_of(
    "REP-2", "a fetch response has the log start and the high watermark", "service", supports="REP-2.safe"
)
OTHER_LEADER_EPOCHS_ARE_REFUSED = rule_of(
    "REP-5.leader",
    "a client needs the broker's leader epoch",
    "service",
    control="client_leader_epoch_ignored",
    reason=reasons.RESPONSES,
)
FETCHES_RETURN_THE_NEXT_BATCHES = rule_of(
    "OFF-4.skip", "a fetch skips and changes no batch", "service", reason=reasons.BYTES
)
EPOCHS_END_WHERE_TOLD = rule_of(
    "OFF-4", "OffsetForLeaderEpoch follows the leader's log", "service", supports="OFF-4.skip"
)
FETCHES_KEEP_THEIR_LIMIT = rule_of(
    "OFF-4", "only a first batch may exceed the limit", "service", supports="max.partition.fetch.bytes"
)
OFFSETS_ARE_CURRENT = rule_of("LOG-9.leader", "ListOffsets follows the leader's log", "service")
READ_REPLICAS_ARE_IN_SYNC = rule_of(
    "LOG-9", "a leader names only a replica of the ISR", "service", supports="LOG-9.prefix"
)
name_rules(globals())


class ReadRules:
    """Follows what brokers tell consumers."""

    def __init__(self, context: RecordContext) -> None:
        self.context = context
        self.logs = context.logs
        self.report = context.report
        self.producers = context.producers

    def log_for(self, broker: int, partition: int, leader_epoch: int, error: Error) -> ReplicaLog | None:
        """The log that a request without an error has read. The client must know the broker's leader epoch, or none."""
        if (log := self.context.log_at(broker, partition)) is None:
            return None
        state = log.replica.state()
        own_epoch = state.known.leader_epoch
        if leader_epoch not in (NO_EPOCH, own_epoch):
            expected = Error.FENCED_LEADER_EPOCH if leader_epoch < own_epoch else Error.UNKNOWN_LEADER_EPOCH
            if rule := OTHER_LEADER_EPOCHS_ARE_REFUSED.fails_if(error is not expected):
                problem = (
                    f"a broker in epoch {own_epoch} responds to a client of epoch {leader_epoch} with {error.name}"
                )
                self.report(rule, problem)
        elif error and state.leads:
            is_unsure = state.high_watermark < state.epoch_start_offset
            if rule := REFUSALS_HAVE_CAUSES.fails_if(not (error is Error.OFFSET_NOT_AVAILABLE and is_unsure)):
                self.report(rule, f"a leader refuses a reader with {error.name}")
        return None if error else log

    def fetch(self, call: Call[protocol.FetchRequest], response: protocol.FetchResponse) -> None:
        """A consumer gets the next batches that it may see, or the replica that has them."""
        for part, result in zip(call.request.partitions, response.partitions, strict=True):
            is_outside = result.error is Error.OFFSET_OUT_OF_RANGE
            error = Error.NONE if is_outside else result.error
            if (log := self.log_for(call.broker, part.partition, part.current_leader_epoch, error)) is None:
                continue
            replica = log.replica
            other = result.preferred_read_replica
            reported = result.high_watermark, result.log_start_offset, not is_outside
            log_state = replica.log.state()
            start = log_state.start_offset
            end = log_state.end_offset
            state = replica.state()
            if rule := FETCHES_TELL_THE_RANGE.fails_if(
                reported != (state.high_watermark, start, start <= part.fetch_offset <= end)
            ):
                self.report(rule, describe_range(replica, part, result))
            elif other is not None and (
                rule := READ_REPLICAS_ARE_IN_SYNC.fails_if(
                    other != call.request.rack_id or other not in state.known.isr
                )
            ):
                self.report(rule, "a leader names a replica that is not in sync")
            elif other is None and not is_outside:
                self.check_batches(log, part, result, is_read_committed=call.request.is_read_committed)

    def check_batches(
        self, log: ReplicaLog, part: protocol.FetchPartition, result: Fetched, *, is_read_committed: bool
    ) -> None:
        """A response has the next batches of the log, and none that is undecided.

        Behind a gap, a replica may know only a later start of an open transaction. So it must return what is before
        `safe_end`, and may return what is before `end`.
        """
        replica = log.replica
        batches = replica.log.read(part.fetch_offset, len(result.records) // HEADER_BYTES + 1)
        high_watermark = replica.state().high_watermark
        producers = self.producers.at(log, high_watermark) if is_read_committed else Producers()
        safe_end = min((high_watermark, *producers.open.values()))
        end = first_undecided_offset(replica, producers) if log.whole.gap_end and producers.open else safe_end
        last = 0  # after the loop, `batches[:last]` are those of the response, and `data` is what is left
        data = result.records
        while data and last < len(batches) and data.startswith(batches[last].data):
            data = data[len(batches[last].data) :]
            last += 1
        is_wrongly_empty = last == 0 < len(batches) and batches[0].header.next_offset <= safe_end
        has_room = has_room_for_more(result, batches[last : last + 1], safe_end, part.partition_max_bytes)
        note_convention("a fetch has room for another batch", has_room and last < FETCH_BATCHES_MAX, usual=False)
        if rule := FETCHES_RETURN_THE_NEXT_BATCHES.fails_if(data or is_wrongly_empty):
            self.report(
                rule,
                f"a fetch at offset {part.fetch_offset} does not return the next batches",
            )
        elif last and (
            rule := FETCHES_END_AT_THE_HIGH_WATERMARK.fails_if(batches[last - 1].header.next_offset > high_watermark)
        ):
            self.report(
                rule,
                f"a fetch goes beyond the high watermark {high_watermark}",
            )
        elif (
            last
            and is_read_committed
            and (rule := FETCHES_RETURN_WHAT_IS_DECIDED.fails_if(batches[last - 1].header.next_offset > end))
        ):
            self.report(rule, f"a fetch goes beyond the last stable offset {end}")
        elif last > 1 and (rule := FETCHES_KEEP_THEIR_LIMIT.fails_if(len(result.records) > part.partition_max_bytes)):
            self.report(rule, "a fetch returns more bytes than were asked for")
        elif last and (is_read_committed or result.aborted_transactions):
            self.check_aborted(producers, [batch.header for batch in batches[:last]], result)

    def check_aborted(self, producers: Producers, headers: Sequence[BatchHeader], result: Fetched) -> None:
        """Each aborted batch must have its entry, and each entry be of an aborted transaction that has not ended."""
        reported = result.aborted_transactions
        unended = [aborted for aborted in producers.aborted if aborted.marker_offset >= headers[0].base_offset]
        named = {
            aborted: first_offset
            for aborted in unended
            for producer, first_offset in reported
            if producer == aborted.producer_id and aborted.first_offset <= first_offset < aborted.marker_offset
        }
        # For each aborted batch: whether the response names its transaction early enough for a consumer to skip it.
        hidden = (
            named.get(aborted, header.next_offset) <= header.base_offset
            for header in headers
            for aborted in unended
            if header.record_count
            and header.producer_id == aborted.producer_id
            and aborted.first_offset <= header.base_offset < aborted.marker_offset
        )
        if rule := FETCHES_NAME_ABORTED_TRANSACTIONS.fails_if(len(named) != len(reported) or not all(hidden)):
            expected = [
                (aborted.producer_id, aborted.first_offset)
                for aborted in unended
                if aborted.first_offset < headers[-1].next_offset
            ]
            span = f"offsets {headers[0].base_offset} to {headers[-1].next_offset - 1}"
            problem = f"a fetch of {span} names the aborted (producer id, first offset) {list(reported)}"
            problem += f"; its log has {expected}"
            self.report(rule, problem)

    def find_offsets(
        self,
        call: Call[protocol.ListOffsetsRequest | protocol.OffsetForLeaderEpochRequest],
        response: protocol.OffsetsResponse,
    ) -> None:
        """Only a leader reports offsets."""
        queries: Sequence[protocol.OffsetQuery | protocol.EpochQuery] = call.request.partitions
        for query, result in zip(queries, response.partitions, strict=True):
            if (log := self.log_for(call.broker, query.partition, query.current_leader_epoch, result.error)) is None:
                continue
            leads = log.replica.state().leads
            if isinstance(query, protocol.OffsetQuery):
                expected = offset_for_time(log.replica, query.timestamp) if leads else None
                if rule := OFFSETS_ARE_CURRENT.fails_if((result.offset, result.leader_epoch) != expected):
                    problem = (
                        f"a broker lists offset {result.offset} of epoch {result.leader_epoch} "
                        f"for time {query.timestamp}"
                    )
                    self.report(rule, f"{problem}; its log has {expected}")
            elif rule := EPOCHS_END_WHERE_TOLD.fails_if(
                not leads or not is_end_of_epoch(log, query.leader_epoch, result)
            ):
                self.report(rule, f"a broker misstates where leader epoch {query.leader_epoch} ends: {result}")


def first_undecided_offset(replica: Replica, producers: Producers) -> int:
    """Where the first batch with records begins that is in an open transaction, or is not committed.

    Without such a batch, it is the high watermark.
    """
    end = replica.state().high_watermark
    for batch in replica.log.all_batches():
        header = batch.header
        if header.record_count and header.base_offset >= producers.open.get(header.producer_id, end):
            return header.base_offset
    return end


def describe_range(replica: Replica, part: protocol.FetchPartition, result: Fetched) -> str:
    """The range of a log as a fetch response states it, and as it is."""
    log = replica.log.state()
    return (
        f"a fetch at offset {part.fetch_offset} gets {result.error.name}, log start {result.log_start_offset} and high "
        f"watermark {result.high_watermark}; the log starts at {log.start_offset}, has high watermark "
        f"{replica.state().high_watermark}, and ends at {log.end_offset}"
    )


def has_room_for_more(result: Fetched, following: Sequence[EncodedBatch], end: int, bytes_max: int) -> bool:
    """Whether the batch after those of a response could have been in it."""
    return any(
        batch.header.next_offset <= end and len(result.records) + len(batch.data) <= bytes_max for batch in following
    )


def offset_for_time(leader: Replica, timestamp: int) -> tuple[int, int] | None:
    """The right offset for ListOffsets, and its epoch. None while a new leader does not know what is committed."""
    log = leader.log
    start_offset = log.state().start_offset
    if timestamp == protocol.EARLIEST:
        return start_offset, NO_EPOCH
    leader_state = leader.state()
    if leader_state.high_watermark < leader_state.epoch_start_offset:
        return None
    if timestamp == protocol.LATEST:
        return leader_state.high_watermark, NO_EPOCH
    stored = (
        (record.offset, batch.header.leader_epoch)
        for batch in log.all_batches()
        for record in records(batch.data)
        if record.timestamp >= timestamp
    )
    return next(
        ((offset, epoch) for offset, epoch in stored if start_offset <= offset < leader_state.high_watermark),
        (protocol.NO_OFFSET, NO_EPOCH),
    )


def is_end_of_epoch(log: ReplicaLog, epoch: int, result: FoundOffset) -> bool:
    """Whether a response names the last epoch up to the requested one, and its end.

    In a gap, the replica does not know where epochs end, so any such epoch and any offset in the gap are right.
    """
    whole = log.whole
    epochs = [batch.header.leader_epoch for batch in log.batches_from(0)]
    count = bisect_right(epochs, epoch)
    expected_epoch, expected_end = (epochs[count - 1], whole.ends[count - 1]) if count else (NO_EPOCH, 0)
    if whole.is_in_former_gap(expected_end):
        return result.leader_epoch <= epoch and whole.is_in_former_gap(result.offset)
    return (result.leader_epoch, result.offset) == (expected_epoch, expected_end)
