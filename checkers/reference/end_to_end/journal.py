"""One partition of one group as a journal of `specs.end_to_end`.

It has the steps of two other journals: the commits and acknowledgements of the partition's log, and all steps of the
group's offset. It adds which record an application processes at each offset, and it tells a reset that goes forward
from one that goes back. For the cause of a reset, it looks at the logs of the leaders that members ask.

This module only translates. Whatever needs a decision belongs in the spec.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sized
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Final, NamedTuple

from logproof.checkers.oracle.growing_journal import GrowingJournal
from logproof.checkers.oracle.oracle import Oracle, with_writes
from logproof.checkers.reference.log.mapping import log_states
from logproof.checkers.reference.log.mapping.log_states import LogStates
from logproof.checkers.reference.offsets.mapping import offset_states
from logproof.checkers.reference.offsets.mapping.offset_states import OffsetStates
from logproof.model.client.fetcher import ConsumedRecord, Query, ReadRequest
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.replica import Replica
from logproof.model.protocol import NO_EPOCH, EpochQuery, FetchPartition
from logproof.specs.end_to_end import properties, resets
from logproof.specs.end_to_end.spec import SPEC
from logproof.specs.end_to_end.state import Outcome
from logproof.specs.language import NONE
from logproof.specs.language.schema import MAX_VALUES

SMALL: Final = offset_states.SMALL | {"max_offset": log_states.SMALL["log_size"]}
LARGE: Final = offset_states.LARGE | {"max_offset": MAX_VALUES // len(Outcome.fields)}
UNLIMITED: Final = SPEC.bounds_in_runs | log_states.UNLIMITED
HISTORY: Final = tuple(SPEC.state.fields)


@cache
def end_to_end_oracle(*, is_large: bool) -> Oracle:
    """It evaluates only the theorem. The properties of the parts are evaluated in the journals of the parts."""
    spec = replace(
        SPEC,
        invariants=properties.INVARIANTS,
        step_properties=properties.STEP_PROPERTIES,
        declared=(*SPEC.bounds, *SPEC.ablations),
    )
    return Oracle(spec, UNLIMITED | (LARGE if is_large else SMALL), HISTORY, checks_properties=True)


class Gap(NamedTuple):
    """The offsets that a reset has passed, and its cause in the terms of the spec."""

    start: int
    stop: int
    cause: int


@dataclass(slots=True)
class Reader:
    """A member that has a position, as this journal has it so far."""

    received: int
    processed: int
    records: dict[int, int] = field(default_factory=dict)
    """The records that polls have returned, by their offsets."""
    gaps: deque[Gap] = field(default_factory=deque)
    """A member that commits first may still hold records from before a gap."""
    has_gap_since_commit: bool = False
    is_anywhere: bool = False
    """It commits first and its position has gone back, so the spec lets it process any record."""
    has_no_offset: bool = False
    is_unknown_to_leader: bool = False
    """Since its last reset, the member has asked a leader whose log ends before its position or lacks its epoch."""
    is_leader_replaced: bool = False
    """The controller had elected another leader by then."""

    @property
    def cause_of_reset(self) -> int:
        if self.is_unknown_to_leader:
            return resets.UNKNOWN_TO_LEADER
        return resets.NO_OFFSET if self.has_no_offset and self.received == 0 else resets.BEFORE_LOG_START


class EndToEndStates(GrowingJournal):
    """Merges the steps of a partition's log and of a group's offset, in the order in which they happen.

    `group_offsets` knows only how far a member has processed, but the theorem is about each record. So `process` splits
    such a step. For example, a member at offset 3 processes up to 6, and compaction has removed offset 4. This journal
    gets `member_process` for offset 3, `member_pass` over offset 4, and `member_process` for offset 5.
    """

    oracle_for = staticmethod(end_to_end_oracle)

    def __init__(self, events: Sized, log: LogStates, offsets: OffsetStates) -> None:
        super().__init__(self.oracle_for(is_large=False), partial(self.oracle_for, is_large=True), events)
        self.log = log
        self.offsets = offsets
        self.initial = with_writes(self.initial, self.oracle.fields["offsets"].set(commits_first=offsets.commits_first))
        self.end = 0
        """The high watermark of the partition."""
        self.readers: dict[int, Reader] = {}
        self.log_start = 0
        self.commits_beyond_the_log = set[int]()
        """The spec has no room for the offsets of these commits from outside. They matter only if they are stored."""
        self.is_beyond_the_log = False
        """Whether another client has committed an offset that the partition does not have, which ends the journal."""
        self.translations: dict[str, Callable[..., None]] = {
            "member_process": self.process,
            "member_reset_position": self.reset,
            "member_hand_over": self.hand_over,
        }
        for step in log.commits_and_acknowledgements:
            self.add_log_step(*step)
        log.listeners.append(self.add_log_step)
        offsets.listeners.append(self.add_offset_step)

    def follow_parts(self) -> None:
        """Grow when the journal of the offset has grown, and end as soon as either of the two journals has ended."""
        for part in self.log, self.offsets:
            self.stopped = self.stopped or part.stopped
            self.is_ended |= part.is_ended
        self.ensure_capacity("max_commits", self.offsets.bounds["max_commits"])

    def add_log_step(self, action: str, arguments: tuple[int, ...]) -> None:
        """The order of one producer's records is no part of the theorem, so this journal has no producers."""
        self.follow_parts()
        if action == "log_commit":
            self.end = arguments[0] + 1
            self.ensure_capacity("max_offset", self.end)
            self.write(action, *arguments)
        else:
            _, offset, record = arguments
            self.write(action, NONE, min(offset, self.end), record)

    def add_offset_step(self, action: str, arguments: tuple[int, ...]) -> None:
        self.follow_parts()
        arguments = self.within_the_log(action, arguments)
        is_stored_beyond = action == "log_store_commit" and arguments[0] in self.commits_beyond_the_log
        if is_stored_beyond or (action == "transaction_commit" and arguments[0] > self.end):
            self.is_beyond_the_log = True
            self.is_ended = True
        if self.is_ended or self.stopped:
            return
        names = [name for name, _ in self.oracle.instance.actions[self.oracle.numbers[action]].parameters]
        named = dict(zip(names, arguments, strict=False))  # `member_process` has a further parameter here
        self.ensure_capacity("max_offset", named.get("offset", named.get("end", 0)))
        if action in self.translations:
            self.translations[action](*arguments)
            return
        is_beginning = action.startswith("member_begin")
        if is_beginning:
            is_latest = self.client_of(named["member"]) in self.offsets.latest_clients
            self.write("member_set_reset_policy", named["member"], is_latest)
        self.write(action, *arguments)
        if is_beginning:
            start = max(named["offset"], 0)
            self.readers[named["member"]] = Reader(start, start, has_no_offset=named["offset"] == NONE)
        elif reader := self.readers.get(named.get("member", NONE)):
            reader.received = named.get("end", reader.received)
            reader.has_gap_since_commit &= action != "member_send_commit"

    def within_the_log(self, action: str, arguments: tuple[int, ...]) -> tuple[int, ...]:
        """The arguments of a step, with offset 0 for a commit from outside whose offset the partition does not have."""
        if action == "client_send_commit" and arguments[0] > self.end:
            self.commits_beyond_the_log.add(self.offsets.sent - 1)
            return 0, *arguments[1:]
        if action == "coordinator_write_commit" and arguments[0] in self.commits_beyond_the_log:
            return arguments[0], 0, *arguments[2:]
        return arguments

    def client_of(self, member: int) -> int:
        return list(self.offsets.members)[member]

    def note_query(self, client: int, query: Query, leader: Replica, *, is_replaced: bool) -> None:
        """A broker that acts as the leader is about to answer a consumer."""
        log = leader.log.state()
        start = min(self.offsets.shifted(log.start_offset), self.end)
        if start > self.log_start:
            self.log_start = start
            self.write("leader_move_log_start", start)
        reader = self.readers.get(self.offsets.members.get(client, NONE))
        if reader is None:
            return
        if isinstance(query, FetchPartition):
            # From before the first offset of an aged log, a reset to the start passes no record.
            is_too_low = query.fetch_offset < self.offsets.first_offset and client in self.offsets.latest_clients
            is_unknown = is_too_low or query.fetch_offset > log.end_offset
        else:
            is_unknown = isinstance(query, EpochQuery) and leader.log.end_of_epoch(query.leader_epoch)[0] == NO_EPOCH
        reader.is_unknown_to_leader |= is_unknown
        reader.is_leader_replaced |= is_unknown and is_replaced

    def note_records(self, client: int, records: Iterable[ConsumedRecord]) -> None:
        """A poll has returned some records, which the application goes on to process."""
        if reader := self.readers.get(self.offsets.members.get(client, NONE)):
            for record in records:
                reader.records[self.offsets.shifted(record.offset)] = self.log.record_of(record.value)

    def process(self, member: int, end: int) -> None:
        """The application is done with all offsets up to `end`: with each record that it has got, and with the rest."""
        reader = self.readers.setdefault(member, Reader(received=0, processed=0))
        if self.offsets.commits_first and end - 1 in reader.records:  # it tells of each record alone
            self.process_record(member, end - 1, reader.records[end - 1])
            return
        for offset in [offset for offset in reader.records if offset < end]:
            self.process_record(member, offset, reader.records.pop(offset))
        if reader.processed != end:
            self.pass_to(member, end)

    def process_record(self, member: int, offset: int, record: int) -> None:
        self.skip_gaps(member, offset)
        if self.readers[member].processed < offset and not self.offsets.commits_first:
            self.pass_to(member, offset)
        self.readers[member].processed = offset + 1
        self.write("member_process", member, offset + 1, record)

    def pass_to(self, member: int, end: int) -> None:
        self.readers[member].processed = end
        self.write("member_pass", member, end)

    def skip_gaps(self, member: int, end: int) -> None:
        reader = self.readers[member]
        while reader.gaps and reader.gaps[0].stop <= end:
            gap = reader.gaps.popleft()
            if reader.processed < gap.start:
                self.pass_to(member, gap.start)
            reader.processed = gap.stop
            self.write("member_skip", member, gap.stop, gap.cause)

    def reset(self, member: int, offset: int) -> None:
        """A seek may go beyond the log, and drops held records, so it never counts as going forward."""
        reader = self.readers[member]
        client = self.client_of(member)
        if offset < reader.received or reader.is_anywhere or self.offsets.readers[client].is_from_seek:
            self.readers[member] = Reader(offset, offset, is_anywhere=self.offsets.commits_first)
            self.readers[member].records = reader.records if self.offsets.commits_first else {}
            self.write("member_reset_position", member, offset)
        elif offset > reader.received:
            if reader.is_unknown_to_leader:
                self.write("leader_refuse_position", reader.received, reader.is_leader_replaced)
            reader.gaps.append(Gap(reader.received, offset, reader.cause_of_reset))
            reader.is_unknown_to_leader = False
            reader.is_leader_replaced = False
            reader.received = offset
            reader.has_gap_since_commit = True
            self.write("member_receive", member, offset)
            if not self.offsets.commits_first:
                self.skip_gaps(member, offset)

    def hand_over(self, member: int) -> None:
        """After a reset, the last commit says nothing about the position, so the handover is not an orderly one."""
        reader = self.readers.pop(member, None)
        self.write("member_drop" if reader and reader.has_gap_since_commit else "member_hand_over", member)


def note_queries(
    cluster: Cluster, broker: int, client: int, request: ReadRequest, journals: Mapping[int, EndToEndStates]
) -> None:
    """A broker gets a request. What the log of a leader lacks is a cause for a member's reset."""
    replicas = cluster.brokers[broker].replicas
    for query in request.partitions:
        replica = replicas.get(query.partition)
        if query.partition in journals and replica is not None and replica.state().leads:
            newest = cluster.partitions[query.partition].state().newest
            is_replaced = replica.state().known.leader_epoch < newest.leader_epoch
            journals[query.partition].note_query(client, query, replica, is_replaced=is_replaced)
