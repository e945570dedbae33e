"""The requests of clients that wait at brokers. Each gets its one response as soon as it can, or at its timeout.

Source: DelayedProduce, DelayedFetch and DelayedDeleteRecords of Apache Kafka; KIP-320, KIP-392.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import accumulate

from msgspec import structs

from logproof.checkers.reference.log.checks.records.writes import bytes_max
from logproof.checkers.reference.log.rules import DELETIONS_ARE_CONFIRMED_WHEN_DUE, ONLY_COMMITTED_RECORDS_ARE_REMOVED
from logproof.checkers.reference.rebalancing.rules import GROUP_REQUESTS_HAVE_A_COORDINATOR
from logproof.checkers.reference.replication.rules import (
    FETCHES_FOLLOW_THEIR_REPLICA,
    RESPONSES_LEAVE_WHEN_DUE,
    WRITES_ARE_ACKNOWLEDGED_WHEN_DUE,
)
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.time_bounds import longest_ms
from logproof.checkers.results.violation import Property
from logproof.model import protocol
from logproof.model.cluster.broker import FORWARDING_SESSIONS, Broker
from logproof.model.cluster.replica import Replica
from logproof.model.events import NEVER
from logproof.model.protocol import ACKS_ALL, NO_EPOCH, Error, Fetched, Request, Response


def access_error(broker: Broker, partition: int, leader_epoch: int = NO_EPOCH, *, may_follow: bool = False) -> Error:
    """The error that a broker must give for a partition. With `may_follow`, a follower serves it too."""
    replica = broker.replicas.get(partition)
    if replica is None:
        return Error.NOT_LEADER_OR_FOLLOWER if partition in broker.metadata.partitions else Error.UNKNOWN_TOPIC_ID
    if leader_epoch > replica.state.leader_epoch:
        return Error.UNKNOWN_LEADER_EPOCH
    if NO_EPOCH < leader_epoch < replica.state.leader_epoch:
        return Error.FENCED_LEADER_EPOCH
    serves = replica.state.leader is not None if may_follow else replica.state.leader == broker.number
    return Error.NONE if serves else Error.NOT_LEADER_OR_FOLLOWER


def read_replica(leader: Replica, rack: int | None, offset: int) -> int | None:
    """The follower in a rack, if it is in sync and known to have an offset."""
    # A rack has the number of its one broker.
    if rack is None or not leader.leads or rack not in leader.state.isr - {leader.number}:
        return None
    progress = leader.followers[rack]
    if progress.log_end_offset is None:
        return None
    return rack if offset in range(progress.log_start_offset, progress.log_end_offset + 1) else None


def fetch_result(broker: Broker, request: protocol.FetchRequest, batches_max: int) -> Fetched:
    """What a broker must respond now to a fetch of one partition."""
    (part,) = request.partitions
    if error := access_error(broker, part.partition, part.current_leader_epoch, may_follow=True):
        state = broker.metadata.partitions.get(part.partition)
        return Fetched(error, current_leader=protocol.NO_HINT if state is None else state.current_leader)
    replica = broker.replicas[part.partition]
    high_watermark = replica.high_watermark
    start_offset = replica.log.start_offset
    if part.fetch_offset not in range(start_offset, replica.log.end_offset + 1):
        return Fetched(Error.OFFSET_OUT_OF_RANGE, b"", high_watermark, start_offset)
    follower = read_replica(replica, request.rack_id, part.fetch_offset)
    if follower is not None:
        return Fetched(Error.NONE, b"", high_watermark, start_offset, preferred_read_replica=follower)
    readable = range(part.fetch_offset, high_watermark)
    batches = [batch.data for batch in replica.log.batches if batch.header.last_offset in readable]
    fitting = sum(size <= part.partition_max_bytes for size in accumulate(map(len, batches)))
    count = min(max(fitting, 1), batches_max)  # the first batch may have any size
    return Fetched(Error.NONE, b"".join(batches[:count]), high_watermark, start_offset)


@dataclass(slots=True)
class PendingRequest:
    """A request for one partition that has no response yet. Create it just before the broker gets the request."""

    broker: Broker
    request: Request
    sent_ms: int
    replica: Replica | None = None
    refusal: Error = Error.NONE
    offset: int = 0
    """The offset of the produced batch, or the new start of the log."""
    is_new: bool = True
    """True through the first check, which comes right after the broker has got the request."""

    def __post_init__(self) -> None:
        request = self.request
        if isinstance(request, protocol.ProduceRequest):
            partition, batch = request.batches[0]
            if leader := self.find_leader(partition):
                self.offset = leader.log.end_offset
                if request.acks == ACKS_ALL and len(leader.state.isr) < leader.state.min_isr:
                    self.refusal = Error.NOT_ENOUGH_REPLICAS
                elif len(batch) > bytes_max(leader):
                    self.refusal = Error.MESSAGE_TOO_LARGE
        if isinstance(request, protocol.DeleteRecordsRequest):
            (part,) = request.partitions
            if leader := self.find_leader(part.partition):
                self.offset = leader.high_watermark if part.offset == protocol.LATEST else part.offset
                if leader.state.topic.is_compacted and leader.state.topic.retention_ms is None:
                    self.refusal = Error.POLICY_VIOLATION
                elif self.offset not in range(leader.high_watermark + 1):
                    self.refusal = Error.OFFSET_OUT_OF_RANGE

    def find_leader(self, partition: int) -> Replica | None:
        """Set `replica` to the broker's replica if that leads, or else set `refusal`. Return `replica`."""
        self.refusal = access_error(self.broker, partition)
        self.replica = None if self.refusal else self.broker.replicas[partition]
        return self.replica

    @property
    def deadline_ms(self) -> int:
        request = self.request
        if isinstance(request, protocol.ProduceRequest | protocol.DeleteRecordsRequest):
            return self.sent_ms + request.timeout_ms
        if isinstance(request, protocol.FetchRequest):
            return self.sent_ms + request.max_wait_ms
        if isinstance(request, protocol.GroupRequest):
            return NEVER
        return self.sent_ms + FORWARDING_SESSIONS * self.broker.settings.broker_session_timeout_ms

    def check(self, response: Response | None, now: int) -> None:
        """Check the response that the last event has sent, or else that the request may still wait."""
        request = self.request
        RESPONSES_LEAVE_WHEN_DUE.require(
            now - self.sent_ms <= longest_ms(self.deadline_ms - self.sent_ms),
            f"a {type(request).__name__} waits beyond its timeout",
        )
        if isinstance(request, protocol.FetchRequest):
            usual = fetch_result(self.broker, request, self.broker.context.fetch_batches_max)
            self.check_fetch(request.partitions[0].fetch_offset, usual, response, now)
        elif isinstance(request, protocol.ProduceRequest | protocol.DeleteRecordsRequest):
            self.check_write(response, now)
        elif isinstance(request, protocol.GroupRequest) and response is None:
            GROUP_REQUESTS_HAVE_A_COORDINATOR.require(
                self.broker.groups.contexts, "a request waits for a coordinator that has ended"
            )
        self.is_new = False

    def check_fetch(self, offset: int, expected: Fetched, response: Response | None, now: int) -> None:
        """Compare a response, or the lack of one, with the expected result."""
        # Nothing wakes a fetch when a follower becomes able to serve it, or when retention passes its offset.
        names_follower = expected.preferred_read_replica is not None
        must_wake = expected.records or expected.error not in (Error.NONE, Error.OFFSET_OUT_OF_RANGE)
        has_news = must_wake or expected.error or names_follower
        if isinstance(response, protocol.FetchResponse):
            (result,) = response.partitions
            # A replica that is moved away first learns of its next epoch.
            is_moved = (result.error, expected.error) == (Error.FENCED_LEADER_EPOCH, Error.NOT_LEADER_OR_FOLLOWER)
            if self.is_new or not is_moved:
                self.check_fetched(result, expected)
            is_behind = offset < expected.high_watermark  # compaction may have removed all that lies between
            is_early = not (has_news or is_behind or now >= self.deadline_ms)
            note_convention("whether a fetch without news ends early", is_early, usual=False)
        else:
            RESPONSES_LEAVE_WHEN_DUE.require(
                not (must_wake or (self.is_new and expected.error)), "a fetch waits although there is news for it"
            )

    def check_fetched(self, result: Fetched, usual: Fetched) -> None:
        """A broker may return any number of the next batches, and may serve a consumer of another rack itself."""
        assert isinstance(self.request, protocol.FetchRequest)
        note_convention("the result of a fetch", result, usual)
        request = self.request
        if result.preferred_read_replica is None:
            request = structs.replace(request, rack_id=None)
        (part,) = request.partitions
        returned = structs.replace(part, partition_max_bytes=min(part.partition_max_bytes, len(result.records)))
        expected = fetch_result(self.broker, structs.replace(request, partitions=(returned,)), batches_max=NEVER)
        if result.current_leader == protocol.NO_HINT:  # the hint only saves a request for metadata
            expected = structs.replace(expected, current_leader=protocol.NO_HINT)
        FETCHES_FOLLOW_THEIR_REPLICA.require_equal("the result of a fetch", result, expected)

    def write_result(self) -> Error | None:
        """The expected error code of a Produce or a DeleteRecords, or None while it must wait."""
        leader = self.replica
        if leader is None or self.refusal:
            return self.refusal
        if not leader.leads:
            return Error.NOT_LEADER_OR_FOLLOWER
        if isinstance(self.request, protocol.ProduceRequest):
            return Error.NONE if self.request.acks != ACKS_ALL or self.offset < leader.high_watermark else None
        live = set(leader.state.replicas) - self.broker.metadata.fenced - {leader.number}
        return Error.NONE if all(leader.followers[other].log_start_offset >= self.offset for other in live) else None

    def rule_of_response(self, error: Error) -> Property:
        """A wrong acknowledgement may lose a record, whereas a wrong error only delays it."""
        if isinstance(self.request, protocol.DeleteRecordsRequest):
            return DELETIONS_ARE_CONFIRMED_WHEN_DUE
        return RESPONSES_LEAVE_WHEN_DUE if error else WRITES_ARE_ACKNOWLEDGED_WHEN_DUE

    def check_write(self, response: Response | None, now: int) -> None:
        if self.is_new and self.replica is not None and isinstance(self.request, protocol.DeleteRecordsRequest):
            start_offset = self.replica.log.start_offset
            ONLY_COMMITTED_RECORDS_ARE_REMOVED.require(
                start_offset <= self.replica.high_watermark,
                f"the log starts at {start_offset}, above its high watermark {self.replica.high_watermark}",
            )
        expected = self.write_result()
        kind = type(self.request).__name__
        if isinstance(response, protocol.ProduceResponse | protocol.OffsetsResponse):
            error = response.partitions[0].error
            has_timed_out = error is Error.REQUEST_TIMED_OUT and now >= self.deadline_ms
            rule = self.rule_of_response(error)
            rule.require(error is expected or has_timed_out, f"a {kind} gets {error.name}")
        elif not (isinstance(self.request, protocol.DeleteRecordsRequest) and self.broker.metadata.fenced):
            # Nothing wakes a deletion when a replica outside of the ISR is fenced.
            RESPONSES_LEAVE_WHEN_DUE.require(expected is None, f"a {kind} waits although its result is known")
