"""The share coordinator of one partition of `__share_group_state`, while its broker leads that.

For each group and partition, it keeps where the group starts, which records from there on are acknowledged, and the
newest leader epoch that has asked. Leaders of older epochs are refused. It reads its log first, and refuses all
requests meanwhile. Every request that it accepts is a record, and gets a response once that is committed. This holds
for reads, too, so a coordinator that was replaced tells nobody an outdated state.

Source: ShareCoordinatorShard and CoordinatorRuntime of Apache Kafka; KIP-932.
Left out: delivery counts; state epochs, and the deletion of groups; updates that are smaller than a snapshot;
Apache Kafka's format of keys and values, which are JSON here. Compaction removes old snapshots.
"""

from collections import deque
from collections.abc import Mapping
from typing import Final, NamedTuple

from msgspec import Struct, json
from msgspec.structs import replace

from logproof.model.coordinator_log import CoordinatorLog
from logproof.model.declarations.interface import interface
from logproof.model.log.records import batch
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    NO_EPOCH,
    NO_OFFSET,
    Error,
    RequestId,
    ShareGroupStateRequest,
    ShareGroupStateResponse,
)
from logproof.model.share.settings import ShareSwitches

__all__ = ["SNAPSHOTS", "ShareCoordinator", "Snapshot", "key_of"]


class Snapshot(Struct, frozen=True):
    """The state of a group in a partition. All records before the start offset are done with."""

    leader_epoch: int = NO_EPOCH
    start_offset: int = NO_OFFSET
    acknowledged: tuple[int, ...] = ()

    def after(self, request: ShareGroupStateRequest) -> Snapshot:
        """The state after a request. The first start offset counts, and acknowledgements and retention move it."""
        start = request.start_offset if self.start_offset == NO_OFFSET else self.start_offset
        if request.log_start_offset:
            start = max(start, request.log_start_offset)
        done = {*self.acknowledged, *request.acknowledged}
        while start in done:
            start += 1
        return Snapshot(request.leader_epoch, start, tuple(sorted(offset for offset in done if offset > start)))


SNAPSHOTS: Final = json.Decoder(Snapshot)


def key_of(request: ShareGroupStateRequest) -> str:
    """The key of the records of a group and a partition, which also decides on their coordinator."""
    return f"{request.group_id}:{request.partition}"


class WaitingResponse(NamedTuple):
    """A response that is sent when its record is committed, which ends at an offset."""

    end_offset: int
    request_id: RequestId
    response: ShareGroupStateResponse


class ShareCoordinatorState(Struct, frozen=True):
    """What judges see of a share coordinator."""

    is_loaded: bool
    states: Mapping[str, Snapshot]


@interface(parts="epoch log waiting", operations="load handle take_responses")
class ShareCoordinator:
    """The states in one partition, for one leader epoch of it."""

    def __init__(self, epoch: int, log: CoordinatorLog, switches: ShareSwitches) -> None:
        self.epoch = epoch
        self.log = log
        self.switches = switches
        self.position = 0
        """The offset up to which the log was read."""
        self.load_end = log.end_offset
        self.states: dict[str, Snapshot] = {}
        """The states with all that is appended, whether that is committed or not."""
        self.waiting = deque[WaitingResponse]()

    def state(self) -> ShareCoordinatorState:
        return ShareCoordinatorState(self.is_loaded, self.states.copy())

    @property
    def is_loaded(self) -> bool:
        """Whether the coordinator has read all that earlier coordinators have written."""
        return self.position >= self.load_end

    def load(self, count: int) -> None:
        """Read this many more batches of the log."""
        batches = () if self.is_loaded else self.log.read(self.position, count, self.load_end)
        if not batches:
            self.position = self.load_end
        for stored in batches:
            self.position = stored.header.next_offset
            for record in batch.records(stored.data):
                self.states[(record.key or b"").decode()] = SNAPSHOTS.decode(record.value or b"")

    def handle(self, request_id: RequestId, request: ShareGroupStateRequest, now: int) -> Error:
        """Write the record that the response to a request waits for. Returns why it is refused, if it is."""
        key = key_of(request)
        old = self.states.get(key, Snapshot())
        if not self.is_loaded and not self.switches.coordinator_answers_while_loading:
            return Error.COORDINATOR_LOAD_IN_PROGRESS
        if request.leader_epoch < old.leader_epoch:
            return Error.FENCED_LEADER_EPOCH
        if not self.log.is_writable:
            return Error.COORDINATOR_NOT_AVAILABLE
        new = old.after(request)
        self.states[key] = new
        written = new
        if self.switches.leader_epoch_not_persisted and not request.acknowledged:
            written = replace(new, leader_epoch=NO_EPOCH)
        data = batch.encode(batch.Batch(0, [Record(0, max(now, 0), key.encode(), json.encode(written))]))
        response = ShareGroupStateResponse(Error.NONE, new.start_offset, new.acknowledged)
        end_offset = self.log.append(data)
        self.waiting.append(WaitingResponse(end_offset, request_id, response))
        return Error.NONE

    def take_responses(self) -> list[tuple[RequestId, ShareGroupStateResponse]]:
        """The responses whose records are committed. The caller sends them."""
        ready = []
        while self.waiting and self.waiting[0].end_offset <= self.log.high_watermark:
            committed = self.waiting.popleft()
            ready.append((committed.request_id, committed.response))
        return ready
