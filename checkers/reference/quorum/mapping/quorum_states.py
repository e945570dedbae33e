"""What the quorum does, as a journal of steps and writes in the state of `specs.quorum`.

A *part* is one write to the spec's state: its first column, the number of values, and the values. A negative number
clears that many columns.

What a node keeps from an earlier role can have no effect, so it is left out: the followers of a former leader, for
example.

This module only translates. Whatever needs a decision belongs in the spec.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sized
from functools import cache
from typing import Any, Final

from logproof.checkers.environment.capacities import FETCH_SIZE, NODES
from logproof.checkers.oracle.oracle import Array, Oracle
from logproof.checkers.oracle.spec_checker import Journal
from logproof.checkers.reference.quorum.mapping.quorum_oracle import CAPACITY_MAX, oracle_of_all
from logproof.model.declarations.hooks import listener
from logproof.model.events import CONTROLLER
from logproof.model.quorum.messages import DivergingResponse, Entry, Fetch, FetchResponse, Snapshot
from logproof.model.quorum.node import Node, Role
from logproof.model.quorum.observer import Observer
from logproof.model.quorum.quorum import Quorum
from logproof.specs.language import NONE
from logproof.specs.quorum import state

Part = tuple[int, ...]
ROLES: Final[Mapping[Role, int]] = {
    Role.UNATTACHED: state.UNATTACHED,
    Role.FOLLOWER: state.FOLLOWER,
    Role.PROSPECTIVE: state.PROSPECTIVE,
    Role.CANDIDATE: state.CANDIDATE,
    Role.LEADER: state.LEADER,
    Role.RESIGNED: state.RESIGNED,
}

# How many columns the records of `specs.quorum.state` take, or runs of their fields.
ENTRY_COLUMNS: Final = 3
"""The fields of an entry."""
VOTE_REQUEST_COLUMNS: Final = 5
SNAPSHOT_COLUMNS: Final = 4
ROLE_COLUMNS: Final = 6
"""The fields of a voter from `role` to `has_fetched`. Its snapshot follows."""
OFFSET_COLUMNS: Final = 5
"""The fields of a voter from `log_end_offset` to `epoch_start_offset`."""
LOG_END_COLUMNS: Final = 2
"""The fields `log_end_offset` and `voter_set` of a log."""
REQUEST_COLUMNS: Final = 4
"""The fields of a fetch from `stage` to `last_epoch`. The high watermark follows."""

# Where the later fields of a fetch begin, counted from its first column.
FETCH_ENTRIES_AT: Final = REQUEST_COLUMNS + 1
FETCH_SIZE_AT: Final = FETCH_ENTRIES_AT + ENTRY_COLUMNS * FETCH_SIZE
FETCH_SNAPSHOT_AT: Final = FETCH_SIZE_AT + 1
FETCH_COLUMNS: Final = FETCH_SNAPSHOT_AT + SNAPSHOT_COLUMNS


def spec_node(number: int | None) -> int:
    """A node as the spec has it."""
    return NONE if number is None else number - CONTROLLER


def snapshot_fields(snapshot: Snapshot) -> tuple[int, int, int, int]:
    """A snapshot as the spec has it."""
    return snapshot.offset, snapshot.epoch, snapshot.size, voter_set(snapshot.voters)


def spec_set(numbers: Iterable[int]) -> int:
    """A set of nodes as the spec has it."""
    return sum(1 << (number - CONTROLLER) for number in numbers)


@cache
def voter_set(voters: frozenset[int]) -> int:
    """A set of voters as the spec has it. There are few different ones."""
    return spec_set(voters)


class QuorumStates(Observer, Journal):
    """Writes the journal of a quorum: each change, and the columns of the spec's state that it touches."""

    def __init__(self, oracle: Oracle, events: Sized) -> None:
        """The quorum is given by `begin`, because it needs its observer when it is created."""
        Journal.__init__(self, oracle, events)
        self.quorum: Any = None  # Quorum, from `begin` on
        self.first_values = dict[tuple[int, int], Any]()
        """The first value with each epoch and offset. There should never be another one."""
        self.committed: list[int] = []
        """The entries that some leader has committed, as the spec has them."""
        self.committed_voters = int(oracle.initial[oracle.column_of["committed", "voter_set"]])
        self.numbers = range(CONTROLLER, CONTROLLER + NODES)
        self.known_leaders: dict[int, int | None] = {}
        """The leader that each node knew when its role was last written."""
        self.find_columns()

    def find_columns(self) -> None:
        """Note where the parts of the state begin."""
        numbers = range(NODES)
        column_of = self.oracle.column_of
        self.capacity = self.oracle.instance.bounds["log_size"]
        self.roles = [column_of["voters", voter, "role"] for voter in numbers]
        self.logs = [column_of["voters", voter, "entries", 0, "epoch"] for voter in numbers]
        self.ends = [column_of["voters", voter, "log_end_offset"] for voter in numbers]
        self.requests = [column_of["vote_requests", voter, "stage"] for voter in numbers]
        self.fetches = [column_of["fetches", voter, "stage"] for voter in numbers]
        self.leaders = column_of["leaders", 0]
        self.lost_disks = column_of["lost_disks",]
        self.committed_log = column_of["committed", "entries", 0, "epoch"]
        self.committed_end = column_of["committed", "log_end_offset"]

    def begin(self, quorum: Quorum) -> None:
        """Observe a quorum that has just been created."""
        self.quorum = quorum

    def write(self, action: str, arguments: tuple[int, ...], *parts: Part) -> None:
        """Append a step. Each part is a column, the number of values, and the values from there on."""
        step = [self.oracle.numbers[action], *arguments, len(parts)]
        for part in parts:
            step += part
        self.add(step)
        actor = self.quorum.nodes[CONTROLLER + arguments[0]]
        fits_next_step = len(self.first_values) < self.capacity - 1 and actor.epoch < self.capacity - 2
        if fits_next_step:
            return
        if self.capacity < CAPACITY_MAX:
            self.widen(oracle_of_all(CAPACITY_MAX))
            self.find_columns()
        else:
            self.stopped = "the metadata log is longer than the spec's"
            self.quorum.observer = Observer()

    # -- the parts of the state

    def role_part(self, number: int) -> Part:
        """The role of a node, and what it has on disk besides its log."""
        node: Node = self.quorum.nodes[number]
        self.known_leaders[number] = node.leader
        return (
            self.roles[number - CONTROLLER],
            ROLE_COLUMNS,
            ROLES[node.role],
            node.epoch,
            spec_node(node.leader),
            spec_node(node.voted),
            spec_set(node.granted) if node.role in (Role.PROSPECTIVE, Role.CANDIDATE) else 0,
            node.has_fetched and node.role is Role.FOLLOWER,
        )

    def offsets_part(self, number: int) -> Part:
        """The offsets that a node knows, and the voters."""
        node: Node = self.quorum.nodes[number]
        log = node.log
        progress = node.progress if node.leads else {}
        follower_ends = [progress[other].end_offset if other in progress else 0 for other in self.numbers]
        return (
            self.ends[number - CONTROLLER],
            OFFSET_COLUMNS + len(follower_ends),
            log.end_offset,
            voter_set(log.voters),
            log.flushed,
            node.high_watermark,
            node.epoch_start_offset if node.leads else 0,
            *follower_ends,
        )

    def entries(self, entries: tuple[Entry, ...], offset: int) -> list[int]:
        """Entries as the spec has them: only the first value with an epoch and an offset is right."""
        first = self.first_values
        fields = list[int]()
        for entry_offset, (epoch, value, voters) in enumerate(entries, offset):
            first_value = first.setdefault((epoch, entry_offset), value)
            fields += (epoch, first_value != value, 0 if voters is None else voter_set(voters))
        return fields

    def log_part(self, number: int, offset: int) -> Part:
        """The entries of a node from an offset on."""
        log = self.quorum.nodes[number].log
        entries = self.entries(log.read(offset, self.capacity), offset)
        return self.logs[number - CONTROLLER] + ENTRY_COLUMNS * offset, len(entries), *entries

    def blank_parts(self, number: int) -> tuple[Part, ...]:
        """The writes that clear the entries before the start and after the end of a node's log."""
        log = self.quorum.nodes[number].log
        column = self.logs[number - CONTROLLER]
        before_start = column, -ENTRY_COLUMNS * log.start_offset
        after_end = column + ENTRY_COLUMNS * log.end_offset, -ENTRY_COLUMNS * (self.capacity - log.end_offset)
        return before_start, after_end

    def snapshot_part(self, number: int) -> Part:
        """The snapshot before the start of a node's log."""
        column = self.roles[number - CONTROLLER] + ROLE_COLUMNS
        return column, SNAPSHOT_COLUMNS, *snapshot_fields(self.quorum.nodes[number].log.snapshot)

    def fetch_parts(self, number: int) -> tuple[Part, ...]:
        """The last fetch of a node, and the response to it."""
        column = self.fetches[number - CONTROLLER]
        blank = column, -FETCH_COLUMNS
        fetch: Fetch | None = self.quorum.fetches.get(number)
        if fetch is None:
            return (blank,)
        epoch, offset, last_epoch, _ = fetch.request
        response = fetch.response
        if response is None:
            return blank, (column, REQUEST_COLUMNS, state.REQUEST, epoch, offset, last_epoch)
        if isinstance(response, DivergingResponse):
            return blank, (column, REQUEST_COLUMNS, state.DIVERGING, epoch, response.end_offset, response.last_epoch)
        if isinstance(response, Snapshot):
            head = column, REQUEST_COLUMNS, state.SNAPSHOT, epoch, offset, last_epoch
            return blank, head, (column + FETCH_SNAPSHOT_AT, SNAPSHOT_COLUMNS, *snapshot_fields(response))
        entries = self.entries(response.entries, offset)
        count = FETCH_ENTRIES_AT + len(entries)
        reply = column, count, state.RESPONSE, epoch, offset, 0, response.high_watermark, *entries
        return blank, reply, (column + FETCH_SIZE_AT, 1, len(response.entries))

    def committed_parts(self, number: int) -> tuple[Part, ...]:
        """The entries that a leader is the first to commit."""
        node = self.quorum.nodes[number]
        before = len(self.committed) // ENTRY_COLUMNS
        if node.high_watermark <= before:
            return ()
        new_entries = self.entries(node.log.read(before, node.high_watermark - before), before)
        self.committed += new_entries
        self.committed_voters = spec_set(node.log.voters_at(node.high_watermark))
        end = self.committed_end, LOG_END_COLUMNS, node.high_watermark, self.committed_voters
        return (self.committed_log + ENTRY_COLUMNS * before, len(new_entries), *new_entries), end

    # -- the changes

    def role_parts(self, number: int) -> tuple[Part, ...]:
        """All that a change of the role may touch."""
        return self.role_part(number), self.offsets_part(number), *self.fetch_parts(number)

    def ballot_part(self, number: int) -> Part:
        """The last vote request of a node, and who has voted for it."""
        ballot = self.quorum.ballots[number]
        granted = {voter for voter, is_granted in ballot.votes.items() if is_granted} | {number}
        epoch, last_epoch, end_offset, is_pre_vote = ballot.request
        stage = state.PRE_VOTE if is_pre_vote else state.VOTE
        column = self.requests[number - CONTROLLER]
        return column, VOTE_REQUEST_COLUMNS, stage, epoch, last_epoch, end_offset, spec_set(granted)

    def leader_parts(self, number: int) -> tuple[Part, ...]:
        """What a candidate changes that becomes the leader."""
        node = self.quorum.nodes[number]
        if not node.leads:
            return ()
        new_log_part = self.log_part(number, node.epoch_start_offset)
        return new_log_part, (self.leaders + node.epoch, 1, number - CONTROLLER)

    def election_parts(self, number: int) -> tuple[Part, ...]:
        """All that an election may touch."""
        return *self.role_parts(number), self.ballot_part(number), *self.leader_parts(number)

    @listener
    def start_election(self, voter: int) -> None:
        """A voter has become prospective, or even the leader."""
        self.write("voter_start_election", (voter - CONTROLLER,), *self.election_parts(voter))

    @listener
    def lose_pre_vote(self, voter: int) -> None:
        """A prospective voter has given up."""
        self.write("prospective_lose_pre_vote", (voter - CONTROLLER,), *self.role_parts(voter))

    @listener
    def handle_vote(self, voter: int, candidate: int) -> None:
        """A voter has entered the candidate's epoch, or has voted for it."""
        parts = *self.role_parts(voter), self.ballot_part(candidate)
        self.write("voter_handle_vote_request", (voter - CONTROLLER, candidate - CONTROLLER), *parts)

    @listener
    def take_vote(self, candidate: int, voter: int) -> None:
        """A candidate has received a vote, and may have won."""
        arguments = candidate - CONTROLLER, voter - CONTROLLER
        self.write("candidate_handle_vote_response", arguments, *self.election_parts(candidate))

    @listener
    def learn_epoch(self, node: int, epoch: int) -> None:
        """A node has heard of a later epoch."""
        self.write("voter_learn_epoch", (node - CONTROLLER, epoch), *self.role_parts(node))

    @listener
    def learn_leader(self, node: int, epoch: int) -> None:
        """A node has heard of the leader of an epoch."""
        self.write("voter_learn_leader", (node - CONTROLLER, epoch), *self.role_parts(node))

    @listener
    def miss_leader(self, node: int) -> None:
        """An observer no longer hears from its leader."""
        self.write("observer_miss_leader", (node - CONTROLLER,), self.role_part(node))

    @listener
    def resign(self, leader: int) -> None:
        self.write("leader_resign", (leader - CONTROLLER,), *self.role_parts(leader))

    @listener
    def leave_epoch(self, node: int) -> None:
        """A leader that resigned has entered the next epoch."""
        self.write("resigned_leave_epoch", (node - CONTROLLER,), *self.role_parts(node))

    @listener
    def restart(self, node: int, kept: int) -> None:
        """A node has restarted. A follower or a candidate may resume its role or not, and each choice is an action."""
        restarted: Node = self.quorum.nodes[node]
        could_resume = self.known_leaders.get(node) not in (None, node) or restarted.voted == node
        action = "voter_restart_unattached" if could_resume and restarted.role is Role.UNATTACHED else "voter_restart"
        ballots = [self.ballot_part(node)] if node in self.quorum.ballots else []
        parts = *self.role_parts(node), *self.blank_parts(node), *ballots, *self.leader_parts(node)
        self.write(action, (node - CONTROLLER, kept), *parts)

    @listener
    def lose_disk(self, node: int) -> None:
        """A node has started with an empty disk."""
        parts = *self.role_parts(node), self.snapshot_part(node), *self.blank_parts(node), self.lost_part()
        self.write("voter_lose_disk", (node - CONTROLLER,), *parts)

    def lost_part(self) -> Part:
        """The nodes that have lost their disk."""
        lost = [number for number, node in self.quorum.nodes.items() if node.has_lost_disk]
        return self.lost_disks, 1, spec_set(lost)

    @listener
    def add_voter(self, leader: int, voter: int) -> None:
        """A leader has appended a set of voters with one more."""
        self.write("leader_add_voter", (leader - CONTROLLER, voter - CONTROLLER), *self.append_parts(leader))

    @listener
    def remove_voter(self, leader: int, voter: int) -> None:
        """A leader has appended a set of voters with one less."""
        self.write("leader_remove_voter", (leader - CONTROLLER, voter - CONTROLLER), *self.append_parts(leader))

    @listener
    def take_snapshot(self, node: int) -> None:
        """A node has replaced the start of its log by a snapshot."""
        parts = self.snapshot_part(node), *self.blank_parts(node), self.offsets_part(node)
        self.write("voter_take_snapshot", (node - CONTROLLER, self.quorum.nodes[node].log.snapshot.size), *parts)

    def append_parts(self, leader: int) -> tuple[Part, ...]:
        """The last entry of a leader, and the new end of its log."""
        log = self.quorum.nodes[leader].log
        head = self.ends[leader - CONTROLLER], LOG_END_COLUMNS, log.end_offset, voter_set(log.voters)
        return self.log_part(leader, log.end_offset - 1), head

    @listener
    def append(self, leader: int) -> None:
        """A leader has appended an entry."""
        self.write("leader_append", (leader - CONTROLLER,), *self.append_parts(leader))

    @listener
    def flush(self, leader: int) -> None:
        """A leader has flushed its log."""
        self.write("leader_flush", (leader - CONTROLLER,), self.offsets_part(leader), *self.committed_parts(leader))

    @listener
    def fetch(self, follower: int) -> None:
        """A follower has sent a fetch."""
        self.write("follower_fetch", (follower - CONTROLLER,), *self.fetch_parts(follower))

    @listener
    def handle_fetch(self, leader: int, follower: int) -> None:
        """A leader has responded to a fetch, or has counted it."""
        response = self.quorum.fetches[follower].response
        size = RESPONSE_SIZES[type(response)](response)
        parts = self.offsets_part(leader), *self.fetch_parts(follower), *self.committed_parts(leader)
        self.write("leader_handle_fetch", (leader - CONTROLLER, follower - CONTROLLER, size), *parts)

    @listener
    def take_response(self, follower: int, offset: int) -> None:
        """A follower has appended entries, or truncated its log."""
        parts = (
            self.role_part(follower),
            self.snapshot_part(follower),
            self.log_part(follower, offset),
            *self.blank_parts(follower),
            self.offsets_part(follower),
            *self.fetch_parts(follower),
        )
        self.write("follower_handle_fetch_response", (follower - CONTROLLER,), *parts)

    def full_row(self, _reported: Array) -> Array:
        """The whole state, read again from the quorum. It differs from the journal if a write was forgotten."""
        row = self.initial.copy()
        quorum = self.quorum
        parts = [
            (self.committed_log, len(self.committed), *self.committed),
            (self.committed_end, 1, len(self.committed) // ENTRY_COLUMNS),
            (self.committed_end + 1, 1, self.committed_voters),
            *((self.leaders + epoch, 1, leader - CONTROLLER) for epoch, leader in quorum.leaders.items()),
            *(self.ballot_part(number) for number in quorum.ballots),
            self.lost_part(),
        ]
        for number in quorum.nodes:
            parts += self.role_part(number), self.offsets_part(number), self.snapshot_part(number)
            parts += (self.log_part(number, quorum.nodes[number].log.start_offset),)
            parts += self.fetch_parts(number)
        for column, count, *values in parts:
            row[column : column + abs(count)] = values or 0  # a part without values clears its columns
        return row


RESPONSE_SIZES: Final[Mapping[type, Callable[[Any], int]]] = {
    type(None): lambda _: NONE,
    FetchResponse: lambda response: len(response.entries),
    DivergingResponse: lambda _: 0,
    Snapshot: lambda _: 0,
}
"""The number of entries in a response, as the spec has it. Without a response, the fetch waits for entries."""
