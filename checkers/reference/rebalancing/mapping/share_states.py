"""What a share group does in a partition, as a journal of steps and writes in `specs.rebalancing.share_partition`.

The writes of a step are the records in which a leader's memory differs from what it was after its last step.
"""

from collections.abc import Iterable, Sequence, Sized
from functools import cache
from typing import Final, NamedTuple

from logproof.checkers.oracle.oracle import Oracle
from logproof.checkers.oracle.spec_checker import Journal
from logproof.model.cluster.partition import Partition
from logproof.model.declarations.hooks import listener
from logproof.model.events import NEVER
from logproof.model.protocol import (
    NO_OFFSET,
    Error,
    ShareAcknowledgeRequest,
    ShareFetchRequest,
    ShareGroupStateResponse,
)
from logproof.model.share.coordinator import Snapshot
from logproof.model.share.share_partition import Lock, ShareObserver, SharePartition, SharePartitionState
from logproof.specs.language import NONE
from logproof.specs.language.placement import spec_only_fields
from logproof.specs.language.schema import MAX_VALUES
from logproof.specs.rebalancing import share_partition as spec

OFFSETS: Final = 1024
"""How many records a partition may have, unless it has more than three replicas."""
EARLIEST_MS: Final = -(1 << 29)
"""The spec counts time from here, since clocks may jump back."""
NEW_SHARE: Final = SharePartitionState(NO_OFFSET, frozenset(), {})


def offsets_for(replicas: int) -> int:
    """The capacity of the spec, in records. The memories of all leaders share `MAX_VALUES`."""
    other_fields = len(spec.Leader.fields) - 1
    return min(OFFSETS, (MAX_VALUES // replicas - other_fields) // len(spec.InFlight.fields))


@cache
def share_oracle(replicas: int) -> Oracle:
    """The spec for partitions with this many replicas. Only the memory of leaders is compared."""
    return Oracle(spec.SPEC, {"replicas": replicas, "offsets": offsets_for(replicas)}, spec_only_fields(spec.State))


def fields_of(lock: Lock | None) -> tuple[int, int, int]:
    """A lock as the spec has it: the state of the record, the member, and when the lock expires."""
    if lock is None:
        return spec.AVAILABLE, 0, 0
    if lock.end_ms == NEVER:
        return spec.HELD, lock.member, 0
    return spec.ACQUIRED, lock.member, lock.end_ms - EARLIEST_MS


class ReplicaView(NamedTuple):
    """What a broker knows of the partition."""

    leader_epoch: int
    """NONE unless it leads."""
    log_start_offset: int
    readable_end: int
    """Up to where members may read."""


class ShareStates(ShareObserver, Journal):
    """Writes the journal of a group in a partition."""

    def __init__(self, partition: Partition, events: Sized = ()) -> None:
        Journal.__init__(self, share_oracle(max(len(partition.replicas), 3)), events)
        assert partition.settings.share is not None
        self.partition = partition
        self.settings = partition.settings.share
        self.brokers = list(partition.replicas)
        self.offsets = offsets_for(len(self.brokers))
        self.shares: dict[int, SharePartition] = {}
        """For each broker, its last memory of the group."""
        self.reported = dict.fromkeys(self.brokers, NEW_SHARE)
        """For each broker, the locks and the acknowledged offsets that the journal has."""
        self.versions: dict[tuple[int, tuple[int, ...]], int] = {}
        """The last version of the group's state with each start offset and acknowledgements."""
        self.version = 0
        self.removed_before = 0

    def has_capacity(self, offset: int) -> bool:
        """Stop unless the spec has an offset. Returns whether the journal goes on."""
        if offset >= self.offsets:
            self.stopped = self.stopped or "a share group reads more records of a partition than its spec has"
        return not self.stopped

    def name_offsets(self, offsets: Iterable[int], name: int) -> None:
        """Append the steps that mark offsets as accepted or released, one for each run of consecutive offsets."""
        offset_set = set(offsets)
        firsts = sorted(offset for offset in offset_set if offset - 1 not in offset_set)
        lasts = sorted(offset for offset in offset_set if offset + 1 not in offset_set)
        for first, last in zip(firsts, lasts, strict=True):
            if self.has_capacity(last):
                self.record("name_offsets", (first, last + 1, name))

    def write(self, action: str, broker: int, *arguments: int) -> None:
        """Append a step of a leader."""
        share = self.shares[broker]
        replica = self.brokers.index(broker)
        old = self.reported[broker]
        new = share.state()
        changed = {offset for offset, _ in old.locks.items() ^ new.locks.items()} | (
            old.acknowledged ^ new.acknowledged
        )
        if not self.has_capacity(max((new.start_offset, *changed))):
            return
        leader = self.oracle.fields["leaders"][replica]
        write = list(leader.set(leader_epoch=share.leader_epoch, start_offset=new.start_offset))
        for offset in sorted(changed):
            values = *fields_of(new.locks.get(offset)), offset in new.acknowledged
            write += leader["records"].fill(values, offset, "lock member lock_end is_acknowledged")
        self.reported[broker] = new
        self.record(action, (replica, *arguments), tuple(write))

    def view(self, broker: int) -> ReplicaView:
        """What a broker knows of the partition now."""
        replica = self.partition.replicas[broker]
        state = replica.state()
        is_read_committed = self.settings.isolation_level == "read_committed"
        end = replica.last_stable_offset if is_read_committed else state.high_watermark
        self.has_capacity(end)  # stops the journal if it has none
        leader_epoch = state.known.leader_epoch if state.leads else NONE
        return ReplicaView(leader_epoch, replica.log.state().start_offset, end)

    def commit(self, stored: Snapshot) -> None:
        """The next record of the group's state is committed."""
        self.version += 1
        self.versions[stored.start_offset, stored.acknowledged] = self.version
        self.name_offsets(stored.acknowledged, spec.ACCEPTED)
        if self.has_capacity(stored.start_offset):
            self.record("coordinator_commit", (stored.leader_epoch, stored.start_offset, self.removed_before))

    @listener
    def begin(self, broker: int, share: SharePartition) -> None:
        """A leader starts over with an empty state of the group."""
        view = self.view(broker)
        self.shares[broker] = share
        self.write("leader_begin", broker, view.leader_epoch, view.readable_end)

    @listener
    def learn(self, broker: int, _share: SharePartition, response: ShareGroupStateResponse) -> None:
        """An error must change nothing. If it does, the next step shows."""
        if not response.error:
            self.write("leader_learn", broker, self.versions.get((response.start_offset, response.acknowledged), NONE))

    @listener
    def acquire(
        self, broker: int, share: SharePartition, request: ShareFetchRequest, offsets: Sequence[int], now: int
    ) -> None:
        """The records of the response count only if they are those that the leader has locked.

        A leader may hand out fewer records than the member asks for, but at least one if any is available.
        """
        epoch, log_start, end = self.view(broker)
        locked = sorted(offset for offset, _ in share.state().locks.items() - self.reported[broker].locks.items())
        count = len(offsets) if list(offsets) == locked else NONE
        time = now - EARLIEST_MS
        expiry = time + self.settings.record_lock_duration_ms
        limit = min(request.max_records, max(len(offsets), 1))
        arguments = epoch, request.member_id, limit, count, log_start, end, time, expiry
        self.write("leader_acquire", broker, *arguments)

    @listener
    def hold(self, broker: int, _share: SharePartition, request: ShareAcknowledgeRequest, error: Error) -> None:
        """With the acknowledgement, a leader tells its coordinator what retention has removed."""
        self.removed_before = max(self.removed_before, self.view(broker).log_start_offset)
        self.name_offsets((*request.accepted, *request.gaps), spec.ACCEPTED)
        self.name_offsets(request.released, spec.RELEASED)
        self.write("leader_hold", broker, request.member_id, bool(error))

    @listener
    def confirm(self, broker: int, share: SharePartition, request: ShareAcknowledgeRequest, error: Error) -> None:
        """A leader that has begun again holds none of the records, so the spec lets it confirm none."""
        if share is self.shares[broker] or not error:
            self.name_offsets((*request.accepted, *request.gaps), spec.ACCEPTED)
            self.write("leader_confirm", broker, not error)
