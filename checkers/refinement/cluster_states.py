"""What one partition does, as a journal of steps and writes in the state of `specs.replication.kraft`.

This is the refinement mapping from the reference cluster to the spec, made incremental. The spec's state is one flat
row of integers, whose cells are called columns. For each change, the partition calls a method of `PartitionObserver`.
That method appends the spec's action and the columns that the change has touched, and `oracle` later checks that the
action leads to exactly these values. `read_anew` maps the whole state, which finds changes that nobody has reported.

An append by the leader with index 0, whose log has two batches, gives this entry:

    leader_append, 0,  3,  (entries[2], 2, id, epoch),  (log_end_offset, 1, 3),  (next_record_id, 1, id + 1)
    action, argument,  number of writes, and each write as (first column, number of values, values)

The numbers that are added to a column follow the order of the fields in `specs.replication.kraft.state`:

    heads[b]    0 log_end_offset, 1 high_watermark, 2 broker_epoch, 3 partition_epoch, 4 epoch_start_offset,
                and from 5 on, two for each follower
    fetches[b]  0 stage, 1 leader_epoch, 2 broker_epoch, 3 offset, 4 epoch, 5 end_offset, 6 entry_count,
                and from 7 on, two for each entry
    logs[b]     two for each batch: its id and its leader epoch

The two sides differ in three ways:

1. The spec counts batches where the cluster counts records, so an offset maps to the number of batches that end at or
   before it: `bisect_right(ends, offset)`. The spec also numbers the replicas from 0 (`index`).
2. The spec's logs keep what retention and compaction remove. The part of a log that the replica no longer holds
   exactly is its gap (`WholeLog`). A fetch that touches a gap has actions of its own (see `whole_protocol`).
3. The spec is bounded by `room`. A journal that outgrows it moves to a larger instance. A long-lived partition gets a
   new journal (`resume`), in which all that is committed is one batch, in a gap, and epochs are renumbered (`Ranks`).

This module only translates. Whatever needs a decision belongs in the spec.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence, Sized
from functools import lru_cache
from typing import Final, NamedTuple

import numpy as np

from logproof.checkers.refinement.oracle import Array, Oracle
from logproof.checkers.refinement.spec_checker import Journal
from logproof.checkers.refinement.whole_log import WholeLog
from logproof.model.cluster.messages import (
    AnyFetchResponse,
    DivergingResponse,
    FetchRequest,
    FetchResponse,
    ParkedFetch,
)
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.partition_observer import PartitionObserver
from logproof.model.cluster.replica import FollowerState
from logproof.model.cluster.settings import Settings
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.metadata import Metadata
from logproof.model.protocol import Error
from logproof.specs.language import NONE
from logproof.specs.language.schema import MAX_VALUES
from logproof.specs.replication.kraft import state, whole_protocol

Part = tuple[int, ...]
"""A write: a column, the number of values, and the values from there on. A negative number clears this many columns."""
STAGES: Final[Mapping[Error | None, int]] = {Error.NONE: state.ACCEPTED, Error.INELIGIBLE_REPLICA: state.REFUSED}
"""The stages of a request for another ISR by the controller's response. With any other, it is still a request."""
NO_FETCH: Final = (state.NOTHING, 0, 0, 0, NONE, 0, 0)
FULL: Final = "a partition has more batches or epochs than the spec"
OTHER_MIN_ISR: Final = "the min.insync.replicas of a partition has changed"
UNHEARD: Final = FollowerState()
RECORDS: Final = 512
"""For how many batches and changes of a partition the spec has room at first."""
ROOM_MAX: Final = 4096
"""The room of the spec that takes over when `RECORDS` is used up, unless a spec can't have that much."""
FAULTS: Final = 1 << 14
"""How many faults of each kind a run may have."""

# Where the fields of a replica are, counted from `heads[b]`.
HIGH_WATERMARK_AT: Final = 1
BROKER_EPOCH_AT: Final = 2
FOLLOWERS_AT: Final = 5

FETCH_COLUMNS: Final = len(NO_FETCH)
"""The fields of a fetch before its entries."""
FETCH_END_OFFSET_AT: Final = 5
ECHOED_FIELDS: Final = slice(1, 4)
"""The fields of a fetch that its response keeps: `leader_epoch`, `broker_epoch` and `offset`."""
ISR_REQUEST_COLUMNS: Final = 5
ENTRY_COLUMNS: Final = 2
"""The fields of a batch in a log or a fetch: its id and its leader epoch."""
FOLLOWER_COLUMNS: Final = 2
"""What a leader knows of a follower: its log end offset and its broker epoch."""
CONTROLLER_COLUMNS: Final = 3
METADATA_COLUMNS: Final = 3
"""The fields of a record of the metadata log: the leader, its epoch and the ISR."""
BLANK_METADATA: Final = (NONE, NONE, 0)


def bounds_of(settings: Settings, replicas: int, min_insync_replicas: int, room: int = ROOM_MAX) -> dict[str, int]:
    """The bounds of the spec, with room for this many batches and changes of the partition."""
    return {
        "replicas": replicas,
        "min_insync_replicas": min_insync_replicas,
        "log_size": room,
        "max_records": room,
        "max_leader_epoch": room,
        "max_partition_epoch": room,
        "max_fences": FAULTS,
        "max_lossy_restarts": FAULTS,
        "max_clean_restarts": FAULTS // 2,
        "max_reassignments": FAULTS,
        "acks_1": 1,
        "fetch_size": settings.fetch_size,
        "parked_fetches": int(settings.replica_fetch_wait_max_ms is not None),
    }


def oracle_for(settings: Settings, replicas: int, min_insync_replicas: int, room: int = RECORDS) -> Oracle:
    """The oracle of a partition. It is shared by all partitions with the same bounds, whatever bugs they have."""
    return oracle_with(**bounds_of(settings, replicas, min_insync_replicas, room))


@lru_cache(maxsize=16)
def oracle_with(**bounds: int) -> Oracle:
    """The spec that checks clusters with these bounds."""
    oracle = Oracle(whole_protocol.SPEC, bounds, whole_protocol.HISTORY)
    oracle.expected = frozenset(action.__name__ for action in whole_protocol.PROTOCOL)
    return oracle


def room_max(replicas: int) -> int:
    """The most room that the spec can have for a partition."""
    # All replicas share `MAX_VALUES`. Each needs two for a batch, and some more for its followers and other fields.
    return min(ROOM_MAX, MAX_VALUES // (2 * replicas) - 2 * replicas - 3)


def settled_offset(partition: Partition) -> int | None:
    """Up to where every replica that can be elected knows the log as committed. None if no journal can begin now.

    No metadata may be on their way to a broker.
    """
    newest = partition.state
    replicas = partition.replicas
    offset = min((replicas[number].high_watermark for number in newest.isr | newest.elr), default=0)
    is_quiet = not any(isinstance(fetch, AnyFetchResponse) for fetch in partition.fetches.values())
    logs_fit = all(
        replica.log.intact_offset <= offset and len(replica.log.read(offset, RECORDS)) < RECORDS // 4
        for replica in replicas.values()
    )
    return offset if is_quiet and logs_fit else None


class Ranks(dict[int, int]):
    """Numbers epochs in their order, without those that are no longer in use. Later ones count on from the last.

    With 0, 7 and 9 in use, these get the ranks 0, 1 and 2, epoch 10 gets 3, and NONE stays NONE.
    """

    def __init__(self, used: Iterable[int] = ()) -> None:
        self.used = sorted({NONE, 0, *used})

    def __missing__(self, epoch: int) -> int:
        # Minus 2: bisect_right is one past the epoch, and `used` begins with NONE.
        rank = bisect_right(self.used, epoch) - 2 + max(epoch - self.used[-1], 0)
        self[epoch] = rank
        return rank

    def until(self, last: int) -> list[int]:
        """All epochs up to one, by their ranks."""
        return [*self.used[1:], *range(self.used[-1] + 1, last + 1)]


def old_sessions(broker_epoch: int) -> int:
    """How many sessions of a broker a new journal leaves out. The spec only asks whether one is the current one."""
    return broker_epoch - 1 if broker_epoch > RECORDS else 0


class Crossing(NamedTuple):
    """What a follower must have after a response that crosses a gap."""

    prefix: WholeLog
    batches: Sequence[EncodedBatch]
    """The requested batches that the leader had."""
    log_start_offset: int
    begins_anew: bool = False
    """Whether the follower's log is empty afterwards, and starts exactly at its new end."""


class GapResponse(NamedTuple):
    """The step of a leader that responds to a fetch in a gap, and the fields of its response, as the spec has them."""

    action: str
    arguments: tuple[int, ...]
    stage: int
    epoch: int
    end_offset: int


class PartitionStates(PartitionObserver, Journal):
    """Writes the journal of a partition: each change, and the columns of the spec's state that it touches."""

    def __init__(
        self, partition: Partition, metadata: Metadata, events: Sized | None = None, offset: int | None = None
    ) -> None:
        """Observe a partition that has just been created, or from its `settled_offset`. `metadata` is committed.

        With the `events` of a run, the journal ends when min.insync.replicas changes: a saved trace has one value.
        """
        self.brokers = list(partition.replicas)
        self.assigned = frozenset(partition.state.replicas)
        """The partition's replicas as of the last step."""
        self.min_isr = partition.state.min_isr
        self.is_of_a_run = events is not None
        is_disputed = any(replica.state.min_isr != self.min_isr for replica in partition.replicas.values())
        self.min_isr_changes = [(0, self.min_isr)] if is_disputed else []
        """From which position on steps are taken with which min.insync.replicas. Empty while all nodes know one."""
        oracle = oracle_for(partition.settings, len(self.brokers), self.min_isr)
        Journal.__init__(self, oracle, () if events is None else events)
        self.leader_epochs = Ranks()
        self.partition_epochs = Ranks()
        self.partition = partition
        self.replicas = partition.replicas
        self.old_sessions = {broker: old_sessions(replica.broker_epoch) for broker, replica in self.replicas.items()}
        self.committed = metadata
        self.index = {broker: index for index, broker in enumerate(self.brokers)}
        self.find_columns()
        self.member_masks: dict[frozenset[int], int] = {}
        self.metadata_start = 0
        """The records of the metadata log below this are blank: every broker is past them."""
        self.ids: dict[tuple[int, int], int] = {}
        """The number of each batch, by its leader epoch and its offset."""
        self.batches: list[EncodedBatch] = []
        """All batches that leaders have appended, by their numbers."""
        self.whole = {broker: WholeLog(replica.log) for broker, replica in self.replicas.items()}
        self.batch_ends = {broker: log.ends for broker, log in self.whole.items()}
        self.crossings: dict[int, Crossing | None] = {}
        """The followers whose fetches touch a gap, with what they will have after the response."""
        self.fetch_fields: dict[int, Part] = dict.fromkeys(self.brokers, NO_FETCH)
        """The fetch of each follower or its response, as the spec has it."""
        self.high_watermarks = dict.fromkeys(self.brokers, 0)
        """The high watermarks of leaders, in batches.

        In a journal that was resumed, also those that followers have fetched with.
        """
        self.is_resumed = offset is not None
        if offset is None:
            self.create()
        else:
            self.resume(offset)
        partition.observer = self

    def find_columns(self) -> None:
        """Note where the parts of the state begin."""
        oracle = self.oracle
        self.room = self.oracle.instance.bounds["log_size"]
        self.numbers = oracle.numbers
        place = oracle.places
        self.logs = {broker: place["replicas", replica, "entries", 0, "id"] for broker, replica in self.index.items()}
        self.heads = {broker: place["replicas", replica, "log_end_offset"] for broker, replica in self.index.items()}
        self.fetches = {broker: place["fetches", replica, "stage"] for broker, replica in self.index.items()}
        self.requests = {broker: place["requests", replica, "stage"] for broker, replica in self.index.items()}
        self.metadata = place["metadata", 0, "leader"]
        self.controller = place["controller", "partition_epoch"]
        self.next_record = place["next_record_id",]
        self.fetch_size = oracle.instance.bounds["fetch_size"]
        self.fetch_entries = ENTRY_COLUMNS * self.fetch_size

    def make_room(self) -> None:
        """Go on at larger bounds, if there are any."""
        if self.room >= (room := room_max(len(self.index))):
            self.stop(FULL)
        else:
            self.widen(oracle_for(self.partition.settings, len(self.index), self.min_isr, room))
            self.find_columns()

    def resume(self, offset: int) -> None:
        """Begin with the partition as it is. In each log, batch 0 stands for all that begin before an offset."""
        self.ids[NONE, NONE] = 0
        self.rank_epochs(offset)
        for number, whole in self.whole.items():
            later = [batch for batch in whole.log.read(offset, self.room) if batch.header.base_offset >= offset]
            whole.known_offset = later[0].header.base_offset if later else whole.log.end_offset
            if whole.known_offset:
                whole.ends.append(whole.known_offset)
                whole.entries += 0, 0  # its id and its epoch
            for batch in later:
                header = batch.header
                whole.ends.append(header.next_offset)
                self.ids.setdefault((header.leader_epoch, header.base_offset), len(self.ids))
            whole.entries += self.entries(later)
            self.high_watermarks[number] = whole.passed(self.replicas[number].high_watermark)
            if isinstance(fetch := self.partition.fetches[number], ParkedFetch):
                self.fetch_fields[number] = state.PARKED, *self.note_request(fetch.request)[ECHOED_FIELDS], NONE, 0, 0
            elif isinstance(fetch, FetchRequest):
                self.fetch_fields[number] = self.note_request(fetch)
        self.blank_metadata_part()
        self.initial = self.read_anew(self.initial)

    def rank_epochs(self, offset: int) -> None:
        """Keep the epochs that nodes know, those of their messages, and those of the batches from an offset on."""
        partition = self.partition
        replicas = self.replicas.values()
        states = partition.state, *(replica.state for replica in replicas)
        known = [(state.partition_epoch, state.leader_epoch) for state in states]
        known += (
            (request.partition_epoch, request.leader_epoch) for request, _ in filter(None, partition.requests.values())
        )
        fetches = (
            fetch if isinstance(fetch, FetchRequest) else fetch.request for fetch in partition.fetches.values() if fetch
        )
        written = [batch.header.leader_epoch for replica in replicas for batch in replica.log.read(offset, self.room)]
        self.partition_epochs = Ranks(epoch for epoch, _ in known)
        self.leader_epochs = Ranks(
            (*(epoch for _, epoch in known), *(fetch.leader_epoch for fetch in fetches), *written)
        )

    def create(self) -> None:
        """Write how the first state differs from that of a new cluster. The spec says whether it may."""
        first = self.read_anew(self.initial)
        changed = np.flatnonzero(first != self.initial).tolist()
        if changed:
            for broker, index in self.index.items():
                epoch = self.session(broker, self.committed.broker_epochs[broker])
                column = self.heads[broker] + BROKER_EPOCH_AT
                self.add((self.numbers["broker_create_replica"], index, epoch, 1, column, 1, epoch))
            writes = (number for column in changed for number in (column, 1, int(first[column])))
            fenced = self.members(self.committed.fenced)
            self.add((self.numbers["controller_create_partition"], fenced, len(changed), *writes))

    def stop(self, reason: str) -> None:
        """Write nothing more."""
        self.stopped = reason
        self.partition.observer = PartitionObserver()

    def write(self, action: str, number: int, arguments: tuple[int, ...], *parts: Part) -> None:
        """Append a step whose first argument is a broker."""
        self.write_step([self.numbers[action], self.index[number], *arguments], *parts)

    def write_step(self, step: list[int], *parts: Part) -> None:
        """Append an action with its arguments. Of these steps, only the controller's read min.insync.replicas."""
        if self.min_isr_changes or self.partition.state.min_isr != self.min_isr:
            self.use_min_isr(self.partition.state.min_isr)
        step.append(len(parts))
        for part in parts:
            step += part
        self.add(step)
        if self.epochs >= self.room - 2:
            self.make_room()

    @property
    def epochs(self) -> int:
        """How much of its room for epochs the spec has used."""
        newest = self.partition.state
        return max(self.partition_epochs[newest.partition_epoch], self.leader_epochs[newest.leader_epoch]) + 1

    def use_min_isr(self, min_isr: int) -> None:
        """Have the next step checked with min.insync.replicas as the acting node knows it."""
        current = self.min_isr
        if self.min_isr_changes:
            _, current = self.min_isr_changes[-1]
        if min_isr != current:
            self.min_isr_changes.append((len(self.journal), min_isr))

    def sections(self, start: int, end: int) -> Iterator[tuple[Oracle, int, int]]:
        """A part of the journal, cut where min.insync.replicas changes."""
        oracle = self.oracle
        for position, min_isr in self.min_isr_changes:
            if position >= end:
                continue
            if position > start:
                yield oracle, start, position
            start = max(start, position)
            oracle = oracle_for(self.partition.settings, len(self.index), min_isr, self.room)
        yield oracle, start, end

    # -- the parts of the state

    def session(self, broker: int, broker_epoch: int) -> int:
        """A broker epoch as the spec has it."""
        return max(broker_epoch - self.old_sessions[broker], 0)

    def members(self, brokers: frozenset[int]) -> int:
        """A set as the spec has it."""
        if brokers not in self.member_masks:
            self.member_masks[brokers] = sum(1 << self.index[broker] for broker in brokers if broker in self.index)
        return self.member_masks[brokers]

    def broker_part(self, number: int) -> Part:
        """All that a replica knows, but its log."""
        replica = self.replicas[number]
        ends = self.batch_ends[number]
        followers = replica.followers if replica.state.leader == number else {}  # only a leader acts on them
        follower_fields = list[int]()
        for other in self.index:
            follower = followers.get(other, UNHEARD)
            end = follower.log_end_offset
            batch_count = NONE if end is None else bisect_right(ends, end)
            follower_fields += batch_count, self.session(other, follower.broker_epoch)
        return (
            self.heads[number],
            FOLLOWERS_AT + len(follower_fields),
            bisect_right(ends, replica.log.end_offset),
            self.whole[number].passed(replica.high_watermark),
            self.session(number, replica.broker_epoch),
            self.partition_epochs[replica.state.partition_epoch],
            bisect_right(ends, replica.epoch_start_offset),
            *follower_fields,
        )

    def entries(self, batches: Iterable[EncodedBatch]) -> list[int]:
        """Batches as the spec has them."""
        fields = list[int]()
        ids = self.ids
        ranks = self.leader_epochs
        for batch in batches:
            epoch = batch.header.leader_epoch
            fields += ids.get((epoch, batch.header.base_offset), 0), ranks[epoch]
        return fields

    def cut_part(self, number: int) -> Part:
        """The room after the end of a log, which may have become shorter."""
        whole = self.whole[number]
        whole.truncate(whole.log.end_offset)
        return self.logs[number] + len(whole.entries), len(whole.entries) - ENTRY_COLUMNS * self.room

    def fetch_parts(self, number: int) -> tuple[Part, Part]:
        """The fetch in flight, which is a request or none."""
        if self.partition.fetches[number] is None:
            self.fetch_fields[number] = NO_FETCH
        column = self.fetches[number]
        return (column, FETCH_COLUMNS, *self.fetch_fields[number]), (column + FETCH_COLUMNS, -self.fetch_entries)

    def request_part(self, number: int) -> Part:
        """The last request for another ISR."""
        pending = self.partition.requests[number]
        if pending is None:
            return self.requests[number], ISR_REQUEST_COLUMNS, state.NOTHING, 0, 0, 0, 0
        request, response = pending
        new_member = min(request.isr - self.partition.states[request.partition_epoch].isr, default=number)
        return (
            self.requests[number],
            ISR_REQUEST_COLUMNS,
            STAGES.get(response, state.REQUEST),
            self.members(request.isr),
            self.partition_epochs[request.partition_epoch],
            self.leader_epochs[request.leader_epoch],
            self.session(new_member, request.new_member_epoch),
        )

    def metadata_part(self, epoch: int) -> Part:
        """A record of the metadata log."""
        partition_state = self.partition.states[epoch]
        leader = NONE if partition_state.leader is None else self.index[partition_state.leader]
        column = self.metadata + METADATA_COLUMNS * self.partition_epochs[epoch]
        return (
            column,
            METADATA_COLUMNS,
            leader,
            self.leader_epochs[partition_state.leader_epoch],
            self.members(partition_state.isr),
        )

    def controller_parts(self) -> tuple[Part, Part]:
        """What the controller knows, and the newest record of its log."""
        newest = self.partition.state
        epoch = self.partition_epochs[newest.partition_epoch]
        elr = self.members(newest.elr)
        fenced = self.members(self.committed.fenced)
        return (self.controller, CONTROLLER_COLUMNS, epoch, elr, fenced), self.metadata_part(newest.partition_epoch)

    def blank_metadata_part(self) -> Part:
        """The records of the metadata log that every broker is past now."""
        first = self.metadata_start
        oldest_epoch = min(replica.state.partition_epoch for replica in self.replicas.values())
        self.metadata_start = self.partition_epochs[oldest_epoch]
        return (
            self.metadata + METADATA_COLUMNS * first,
            METADATA_COLUMNS * (self.metadata_start - first),
            *BLANK_METADATA * (self.metadata_start - first),
        )

    # -- the changes; see PartitionObserver

    def append(self, leader: int, action: str = "leader_append") -> None:
        log = self.replicas[leader].log
        ends = self.batch_ends[leader]
        if self.min_isr_changes:
            self.use_min_isr(self.replicas[leader].state.min_isr)
        header = log.batches[-1].header
        epoch = self.leader_epochs[header.leader_epoch]
        number = len(self.ids)
        self.ids[header.leader_epoch, header.base_offset] = number
        self.batches.append(log.batches[-1])
        ends.append(log.end_offset)
        self.whole[leader].entries += number, epoch
        entry_part = self.logs[leader] + ENTRY_COLUMNS * (len(ends) - 1), ENTRY_COLUMNS, number, epoch
        log_end_part = self.heads[leader], 1, len(ends)
        next_id_part = self.next_record, 1, number + 1
        part_count = 3
        self.add((self.numbers[action], self.index[leader], part_count, *entry_part, *log_end_part, *next_id_part))
        if number + 2 >= self.room:
            self.make_room()

    def append_with_acks_1(self, leader: int) -> None:
        self.append(leader, "leader_append_with_acks_1")

    def advance_high_watermark(self, leader: int) -> None:
        count = self.whole[leader].passed(self.replicas[leader].high_watermark)
        # The spec advances by one batch in a step. Only a log with a gap may skip some, so only there are they
        # filled in. Elsewhere a jump is written as it is, and the spec refuses it.
        following = self.high_watermarks[leader] + 1
        first = count
        if following != count and self.whole[leader].gap_end:
            first = max(min(following, count), 1)
        self.high_watermarks[leader] = count
        action = self.numbers["leader_advance_high_watermark"]
        if self.min_isr_changes:
            self.use_min_isr(self.replicas[leader].state.min_isr)
        for passed in range(first, count + 1):
            self.add((action, self.index[leader], 1, self.heads[leader] + HIGH_WATERMARK_AT, 1, passed))

    def note_request(self, request: FetchRequest) -> Part:
        """A fetch as the spec has it. At the end of a gap, the follower may not know the epoch of the last batch."""
        whole = self.whole[request.follower]
        epoch = self.leader_epochs[request.last_epoch]
        self.crossings.pop(request.follower, None)
        if 0 < request.offset <= whole.gap_end:
            self.crossings[request.follower] = None
            epoch = whole.entries[-1]
        if self.is_resumed:
            self.high_watermarks[request.follower] = whole.passed(self.replicas[request.follower].high_watermark)
        count = bisect_right(whole.ends, request.offset)
        session = self.session(request.follower, request.broker_epoch)
        return state.REQUEST, self.leader_epochs[request.leader_epoch], session, count, epoch, 0, 0

    def fetch(self, follower: int) -> None:
        request = self.partition.fetches[follower]
        assert isinstance(request, FetchRequest)
        fields = self.note_request(request)
        self.fetch_fields[follower] = fields
        self.add(
            (self.numbers["follower_fetch"], self.index[follower], 1, self.fetches[follower], FETCH_COLUMNS, *fields)
        )

    def serve_fetch(self, leader: int, follower: int, action: str = "leader_handle_fetch") -> None:
        response = self.partition.fetches[follower]
        ends = self.batch_ends[leader]
        assert isinstance(response, ParkedFetch | AnyFetchResponse)
        echoed = self.fetch_fields[follower][ECHOED_FIELDS]
        gap_end = self.whole[leader].gap_end
        entries = list[int]()
        reached = response.end_offset if isinstance(response, DivergingResponse) else response.request.offset
        arguments: tuple[int, ...] = ()
        if follower in self.crossings or (gap_end and reached <= gap_end):  # in the follower's gap or the leader's
            action, arguments, stage, epoch, end_offset = self.respond_across_gap(leader, follower, response)
            fields = stage, *echoed, epoch, end_offset, 0
        elif isinstance(response, FetchResponse):
            high_watermark = self.whole[leader].passed(response.high_watermark)
            fields = state.RESPONSE, *echoed, NONE, high_watermark, len(response.batches)
            entries = self.entries(response.batches)
            available = len(ends) - bisect_right(ends, response.request.offset)
            if 0 < len(response.batches) < min(available, self.fetch_size):
                action = "leader_answer_with_fewer_records"
                arguments = (len(response.batches),)
        elif isinstance(response, DivergingResponse):
            epoch = self.leader_epochs[response.epoch]
            fields = state.DIVERGING, *echoed, epoch, bisect_right(ends, response.end_offset), 0
        else:
            stage = state.PARKED if isinstance(response, ParkedFetch) else state.NOTHING
            fields = stage, *echoed, NONE, 0, 0
        self.fetch_fields[follower] = fields

        # The step writes the fetch, what the leader knows of the follower, and the entries of the response.
        part_count = 3
        column = self.fetches[follower]
        progress = self.replicas[leader].followers[follower]
        progress_column = self.heads[leader] + FOLLOWERS_AT + FOLLOWER_COLUMNS * self.index[follower]
        follower_end = NONE if progress.log_end_offset is None else bisect_right(ends, progress.log_end_offset)
        step = [self.numbers[action], self.index[leader], self.index[follower], *arguments, part_count]
        step += column, FETCH_COLUMNS, *fields
        step += progress_column, FOLLOWER_COLUMNS, follower_end, self.session(follower, progress.broker_epoch)
        step += column + FETCH_COLUMNS, len(entries), *entries
        self.add(step)

    def respond_across_gap(self, leader: int, follower: int, response: ParkedFetch | AnyFetchResponse) -> GapResponse:
        """Translate a response to a fetch that touches a gap, and note in `crossings` what the follower must get.

        That is read from the leader's log. The response decides only how many batches it is, from one up to as many as
        fit. For a response across a gap, the last argument says whether the fetch is parked.
        """
        whole = self.whole[leader]
        offset = response.request.offset
        log = whole.log
        count = bisect_right(whole.ends, offset)
        self.crossings[follower] = None
        if isinstance(response, DivergingResponse):
            epoch = self.leader_epochs[response.epoch]
            end = bisect_right(whole.ends, response.end_offset)
            return GapResponse("leader_answer_diverging_in_gap", (epoch, end), state.DIVERGING, epoch, end)
        if isinstance(response, ParkedFetch):
            return GapResponse("leader_answer_across_gap", (count, count, 1), state.PARKED, epoch=NONE, end_offset=0)
        if not isinstance(response, FetchResponse):
            prefix = whole.prefix(log.start_offset)
            self.crossings[follower] = Crossing(prefix, (), log.start_offset, begins_anew=True)
            # A follower at the start of the log lacks nothing afterwards, but it forgets its producers.
            may_start_over = offset == log.start_offset and follower not in self.replicas[leader].state.isr
            is_outside = not log.start_offset <= offset <= log.end_offset
            stage = state.RESPONSE if is_outside or may_start_over else state.NOTHING
            end = len(prefix.ends)
            return GapResponse("leader_answer_out_of_range", (end,), stage, epoch=NONE, end_offset=end)
        first = bisect_right(log.batches, offset, key=lambda batch: batch.header.next_offset)
        sent = min(max(len(response.batches), 1), self.fetch_size)
        batches = log.batches[first : first + sent]
        prefix = whole.prefix(batches[-1].header.next_offset if batches else offset)
        self.crossings[follower] = Crossing(prefix, batches, max(log.start_offset, whole.known_offset))
        high_watermark = whole.passed(response.high_watermark)
        arguments = count, len(prefix.ends), 0
        return GapResponse("leader_answer_across_gap", arguments, state.RESPONSE, epoch=NONE, end_offset=high_watermark)

    def complete_parked_fetch(self, leader: int, follower: int) -> None:
        self.serve_fetch(leader, follower, "leader_answer_parked_fetch")

    def take_response(self, follower: int, response: AnyFetchResponse) -> None:
        whole = self.whole[follower]
        column = self.fetches[follower]
        action = "follower_take_response"
        log = whole.log
        ends = whole.ends
        reported_end = self.fetch_fields[follower][FETCH_END_OFFSET_AT]
        self.fetch_fields[follower] = NO_FETCH
        arguments: tuple[int, ...] = ()
        parts: tuple[Part, ...]
        if (crossing := self.crossings.get(follower)) is not None:  # its log becomes a prefix of the leader's
            action = "follower_cross_gap"
            parts = self.crossed_parts(follower, crossing)
        elif isinstance(response, FetchResponse):  # it appends
            parts = (self.appended_part(follower, response),)
        else:  # the logs diverge, so it truncates
            is_in_gap = follower in self.crossings or whole.is_in_former_gap(log.end_offset)
            parts = (self.cut_part(follower),)
            if is_in_gap:
                action = "follower_truncate_into_gap"
                arguments = (len(ends),)
        end = bisect_right(ends, log.end_offset)
        high_watermark = self.replicas[follower].high_watermark
        if self.is_resumed and action != "follower_take_response":  # the log may now end within its first batch
            passed = reported_end if crossing is not None else self.high_watermarks[follower]
            whole.unpassed_offset = 0 if passed else min(high_watermark, *ends[:1], log.end_offset)
        parts = (
            (column, FETCH_COLUMNS, *NO_FETCH),
            (column + FETCH_COLUMNS, -self.fetch_entries),
            (self.heads[follower], 2, end, whole.passed(high_watermark)),
            *parts,
        )
        step = [self.numbers[action], self.index[follower], *arguments, len(parts)]
        for part in parts:
            step += part
        self.add(step)

    def appended_part(self, follower: int, response: FetchResponse) -> Part:
        """The batches that a follower has appended. They are read from its log, unless it has removed them already."""
        whole = self.whole[follower]
        ends = whole.ends
        former_end = ends[-1] if ends else 0
        batches = whole.log.read(former_end, self.room) if response.batches else ()
        if whole.log.start_offset > response.request.offset:
            batches = response.batches
        entries = self.entries(batches)
        column = self.logs[follower] + ENTRY_COLUMNS * len(ends)
        ends += [batch.header.next_offset for batch in batches]
        whole.entries += entries
        return column, len(entries), *entries

    def crossed_parts(self, follower: int, crossing: Crossing) -> tuple[Part, Part]:
        """The log of a follower that has crossed a gap. A batch that it lacks, or should not have, has no id."""
        whole = self.whole[follower]
        whole.become(crossing.prefix, crossing.log_start_offset, len(crossing.batches))
        if crossing.begins_anew and whole.ends:
            whole.has_missed_batches = True
        log = whole.log
        entries = self.held_entries(follower)
        missing = len(whole.ends) - len(entries) // ENTRY_COLUMNS
        entries += (NONE, 0) * missing
        for batch in crossing.batches:
            if batch.header.next_offset > log.start_offset and batch not in log.read(batch.header.base_offset, 1):
                entries[ENTRY_COLUMNS * bisect_right(whole.ends, batch.header.base_offset)] = NONE
        if crossing.begins_anew and entries and not log.start_offset == log.end_offset == crossing.log_start_offset:
            entries[-ENTRY_COLUMNS] = NONE
        return (self.logs[follower], len(entries), *entries), self.cut_part(follower)

    def held_entries(self, number: int) -> list[int]:
        """The log of a replica: the batches that it holds, read again, and in its gaps those that were reported."""
        whole = self.whole[number]
        entries = whole.entries.copy()
        intact = ENTRY_COLUMNS * bisect_right(whole.ends, whole.gap_end)
        for batch in whole.log.read(whole.known_offset, self.room, whole.gap_end):
            index = ENTRY_COLUMNS * bisect_right(whole.ends, batch.header.last_offset)
            entries[index : index + ENTRY_COLUMNS] = self.entries((batch,))
        entries[intact:] = self.entries(whole.log.read(whole.gap_end, self.room))
        return entries

    def lose_fetch(self, follower: int) -> None:
        self.write("fetch_is_lost", follower, (), *self.fetch_parts(follower))

    def read_metadata(self, number: int) -> None:
        broker_part = self.broker_part(number)
        parts = broker_part, self.request_part(number), self.blank_metadata_part()
        _column, _count, *values = broker_part
        self.high_watermarks[number] = values[HIGH_WATERMARK_AT]
        epoch = self.partition_epochs[self.replicas[number].state.partition_epoch]
        self.write("broker_read_metadata", number, (epoch,), *parts)

    def shrink_isr(self, leader: int, follower: int) -> None:
        self.write("leader_request_isr_shrink", leader, (self.index[follower],), self.request_part(leader))

    def expand_isr(self, leader: int, follower: int) -> None:
        self.write("leader_request_isr_expand", leader, (self.index[follower],), self.request_part(leader))

    def alter_partition(self, leader: int) -> None:
        parts = self.request_part(leader), *self.controller_parts()
        self.write_decision("controller_alter_partition", leader, (), *parts)

    def take_refusal(self, leader: int) -> None:
        self.write("leader_give_up_isr_change", leader, (), self.request_part(leader))

    def elect(self, leader: int) -> None:
        self.write("controller_elect_leader", leader, (), *self.controller_parts())

    def elect_uncleanly(self, leader: int) -> None:
        self.write("controller_elect_uncleanly", leader, (), *self.controller_parts())

    def fence(self, number: int, successor: int | None) -> None:
        arguments = (NONE if successor is None else self.index[successor],)
        self.write("controller_fence", number, arguments, *self.controller_parts())

    def unfence(self, number: int) -> None:
        self.write("controller_unfence", number, (), *self.controller_parts())

    def restart(self, number: int) -> None:
        self.write("broker_restart", number, (), *self.started_parts(number))

    def restart_uncleanly(self, number: int) -> None:
        parts = self.started_parts(number)
        self.write_decision("broker_restart_uncleanly", number, (len(self.batch_ends[number]),), *parts)

    def add_replica(self, number: int) -> None:
        """The spec goes on with one more replica. In its first state, that is beyond all partition epochs."""
        index = len(self.index)
        replica = self.replicas[number]
        settings = self.partition.settings
        if self.room > room_max(index + 1):
            self.stop(FULL)
            return
        self.widen(oracle_for(settings, index + 1, self.min_isr, self.room))
        self.brokers.append(number)
        self.index[number] = index
        self.whole[number] = WholeLog(replica.log)
        self.batch_ends[number] = self.whole[number].ends
        self.fetch_fields[number] = NO_FETCH
        self.high_watermarks[number] = 0
        self.member_masks.clear()
        self.find_columns()
        self.initial[self.oracle.places["replicas", index, "partition_epoch"]] = self.room
        self.old_sessions[number] = old_sessions(replica.broker_epoch)
        arguments = self.session(number, replica.broker_epoch), number in self.committed.fenced
        self.write("controller_add_replica", number, arguments, self.broker_part(number), *self.controller_parts())

    def reassign(self) -> None:
        if (arguments := self.note_new_replicas()) is not None:
            self.write_step([self.numbers["controller_reassign"], *arguments], *self.controller_parts())

    def write_decision(self, action: str, number: int, arguments: tuple[int, ...], *parts: Part) -> None:
        """Append a step of the controller whose record may also complete a reassignment."""
        if self.assigned == frozenset(self.partition.state.replicas):
            self.write(action, number, arguments, *parts)
        elif (completion := self.note_new_replicas()) is not None:
            self.write(f"{action}_and_complete", number, (*arguments, *completion), *parts)

    def note_new_replicas(self) -> tuple[int, int] | None:
        """The replicas that the newest record has removed, and its leader. None if the journal ends here."""
        new = self.partition.state
        if self.is_of_a_run and new.min_isr != self.min_isr:
            self.stop(OTHER_MIN_ISR)
            return None
        removed = self.members(self.assigned.difference(new.replicas))
        self.assigned = frozenset(new.replicas)
        return removed, NONE if new.leader is None else self.index[new.leader]

    def delete_replica(self, number: int) -> None:
        self.write("broker_delete_replica", number, (), self.cut_part(number), self.broker_part(number))

    def readd(self, number: int) -> None:
        self.write("controller_readd_replica", number, (), *self.started_parts(number))

    def started_parts(self, number: int) -> tuple[Part, ...]:
        """All that may change when a replica starts over."""
        return (
            *self.controller_parts(),
            self.cut_part(number),
            self.broker_part(number),
            *self.fetch_parts(number),
            self.request_part(number),
            self.blank_metadata_part(),
        )

    def full_row(self, reported: Array) -> Array | None:
        """The whole state but its history, read again from the partition."""
        return None if self.partition.is_deleted else self.read_anew(reported)[: self.oracle.compared]

    def read_anew(self, reported: Array) -> Array:
        """The state, read again.

        Only what was removed from logs, and the offsets in messages, are as they were reported.
        """
        row = reported.copy()
        partition = self.partition
        epochs = self.partition_epochs.until(partition.state.partition_epoch)
        parts = [
            (self.metadata, METADATA_COLUMNS * self.metadata_start, *BLANK_METADATA * self.metadata_start),
            (self.next_record, 1, len(self.ids)),
            *map(self.metadata_part, epochs[self.metadata_start :]),
            *self.controller_parts(),
        ]
        for number in self.replicas:
            fetch = partition.fetches[number]
            first = self.logs[number]
            held = self.held_entries(number)
            row[first : first + ENTRY_COLUMNS * self.room] = 0
            fetched = []
            if isinstance(fetch, FetchResponse) and number not in self.crossings:
                fetched = self.entries(fetch.batches)
            parts += (first, len(held), *held), self.broker_part(number)
            fetch_fields = NO_FETCH if fetch is None else self.fetch_fields[number]
            parts += self.request_part(number), (self.fetches[number], FETCH_COLUMNS, *fetch_fields)
            parts.append((self.fetches[number] + FETCH_COLUMNS, len(fetched), *fetched))
        for column, count, *values in parts:
            row[column : column + count] = values
        return row
