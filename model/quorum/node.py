"""A node of the quorum: what it has on disk, its role, and the changes from one role to another.

The modules `elections`, `replication`, `voters` and `snapshots` have its events. Every one is a function that changes
the node and returns what it sends. None reads a clock or draws a random number: `now` is the reading of the node's own
clock in ms, and random timeouts follow from a seed.

Source: org.apache.kafka.raft.QuorumState of Apache Kafka and the states that it connects.
Left out: voters that do not know pre-votes.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, Final

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.declarations.settings import between, setting
from logproof.model.events import NEVER
from logproof.model.quorum.log import QuorumLog, QuorumLogState
from logproof.model.quorum.switches import NO_BUGS, Switches

__all__ = ["Node", "NodeState", "Role", "Settings"]

NOBODY: Final = frozenset[int]()


class Role(Enum):
    """The states of org.apache.kafka.raft.QuorumState."""

    UNATTACHED = auto()
    """The node knows no leader that it could fetch from."""
    FOLLOWER = auto()
    PROSPECTIVE = auto()
    """The node asks whether it would be elected, without a new epoch (KIP-996)."""
    CANDIDATE = auto()
    LEADER = auto()
    RESIGNED = auto()
    """The node was the leader of this epoch, and will not lead it again."""


@dataclass(frozen=True, slots=True)
class Settings:
    """The size of a quorum, its time limits in ms as Apache Kafka names them, and its bugs."""

    nodes: int = 3
    voters: int = setting(3, wide=(1, 5))
    """The first nodes are voters from the start. The others are observers."""
    election_timeout_ms: int = setting(
        1000, "controller.quorum.election.timeout.ms", usual=between(20, 100), wide=(20, 500)
    )
    election_backoff_max_ms: int = setting(1000, "controller.quorum.election.backoff.max.ms", wide=(20, 500))
    fetch_timeout_ms: int = setting(2000, "controller.quorum.fetch.timeout.ms", usual=between(50, 200), wide=(75, 1000))
    fetch_wait_max_ms: int = 500
    retry_backoff_ms: int = setting(20, "controller.quorum.retry.backoff.ms", usual=(5, 5, 15), wide=(5, 50))
    entries_max: int = 8
    """How many entries a fetch response may have."""
    seed: int = 0
    """Decides on the random part of all timeouts."""
    switches: Switches = NO_BUGS


@dataclass(slots=True)
class Progress:
    """What a leader knows of another node since the start of its epoch."""

    end_offset: int = 0
    """The offset of its last fetch; 0 if there was none."""
    fetched_ms: int = -1
    """The time of its last fetch; -1 if there was none."""
    caught_up: bool = False
    """Whether the follower has reached the end that the log had at its fetch before."""
    leader_end_offset: int = NEVER
    """The end of the leader's log at its last fetch."""


class NodeState(Struct, frozen=True, gc=False):
    """What judges see of a controller. `Node` explains the fields."""

    number: int
    role: Role
    epoch: int
    leader: int | None
    voted: int | None
    granted: frozenset[int]
    refused: frozenset[int]
    has_fetched: bool
    has_lost_disk: bool
    is_impostor: bool
    log: QuorumLogState
    high_watermark: int
    epoch_start_offset: int
    follower_ends: Mapping[int, int]
    """If it leads: the offset of each node's last fetch."""
    applied: int
    machine: Any
    timer: int
    notice_ms: int

    @property
    def leads(self) -> bool:
        """Whether the node believes that it is the leader."""
        return self.role is Role.LEADER

    @property
    def is_voter(self) -> bool:
        """Whether the node's own log names it as a voter."""
        return not self.is_impostor and self.number in self.log.voters


@interface(parts="number log", queries="leads starts_elections")
@dataclass(slots=True)
class Node:
    """One controller."""

    number: int
    settings: Settings
    log: QuorumLog
    # on disk, in the file quorum-state
    epoch: int = 0
    leader: int | None = None
    voted: int | None = None
    has_lost_disk: bool = False
    """Whether the node's disk is another one than the voter sets name.

    A voter is an id with the id of its disk (KIP-853).
    """
    # in memory
    role: Role = Role.UNATTACHED
    high_watermark: int = 0
    timer: int = 0
    """When the time of the role ends: of an election, without a fetch, or without fetches by a majority."""
    draws: int = 0
    """How many random timeouts it has had."""
    granted: set[int] = field(default_factory=set)
    refused: set[int] = field(default_factory=set)
    """The voters that have granted and refused their votes in its current round of votes or pre-votes."""
    elections: int = 0
    """How many elections in a row it has lost."""
    has_fetched: bool = False
    """Whether the node has fetched from the leader that it follows."""
    epoch_start_offset: int = 0
    """If it leads: the end of its log when it became the leader."""
    progress: dict[int, Progress] = field(default_factory=dict)
    heard: set[int] = field(default_factory=set)
    """If it leads: the voters that have fetched since the timer was set."""
    notice_ms: int = NEVER
    """When the node next announces its leadership to voters that do not fetch, or asks the voters for the leader."""
    successors: tuple[int, ...] = ()
    """If it has resigned: the voters by their progress."""
    applied: int = 0
    """The state machine has all entries below this offset."""
    machine: Any = 0
    size: int = 0
    """How many entries the state machine has seen."""

    def state(self) -> NodeState:
        """The node as it is now."""
        return NodeState(
            number=self.number,
            role=self.role,
            epoch=self.epoch,
            leader=self.leader,
            voted=self.voted,
            granted=frozenset(self.granted) if self.granted else NOBODY,
            refused=frozenset(self.refused) if self.refused else NOBODY,
            has_fetched=self.has_fetched,
            has_lost_disk=self.has_lost_disk,
            is_impostor=self.has_lost_disk and self.is_impostor,
            log=self.log.state(),
            high_watermark=self.high_watermark,
            epoch_start_offset=self.epoch_start_offset,
            follower_ends={number: progress.end_offset for number, progress in self.progress.items()},
            applied=self.applied,
            machine=self.machine,
            timer=self.timer,
            notice_ms=self.notice_ms,
        )

    @property
    def is_voter(self) -> bool:
        """Whether the node is one of the voters that its own log names."""
        return self.number in self.log.voters and not self.is_impostor

    @property
    def starts_elections(self) -> bool:
        """Whether the node is a voter, or does not know yet that its removal is committed.

        Until then, it may be the only node that can win. Its own vote does not count (Ongaro's dissertation, 4.2.2).
        """
        if self.is_voter:
            return True
        if self.is_impostor or self.settings.switches.removed_leader_starts_no_election:
            return False
        changed_at = self.log.voters_offset
        return changed_at >= self.high_watermark and self.number in self.log.voters_at(changed_at)

    @property
    def is_impostor(self) -> bool:
        """Whether the node has the id of a voter, but not the voter's disk."""
        return self.has_lost_disk and not self.settings.switches.directory_id_ignored

    @property
    def leads(self) -> bool:
        """Whether the node believes that it is the leader. This may be outdated."""
        return self.role is Role.LEADER

    def random_ms(self, limit: int) -> int:
        """A pseudorandom number below a limit: a hash of the seed, the node and the number of draws so far."""
        self.draws += 1
        # The constants only mix the bits.
        word = (self.settings.seed * 1_000_003 + self.number * 7_919 + self.draws) * 0x9E3779B97F4A7C15 % (1 << 64)
        word = (word ^ (word >> 32)) * 0xD6E8FEB86659FD93 % (1 << 64)
        return (word ^ (word >> 32)) % limit

    def election_timeout_ms(self) -> int:
        """A random time between one and two election timeouts."""
        return self.settings.election_timeout_ms + self.random_ms(self.settings.election_timeout_ms)

    def start_election_timer(self, now: int) -> None:
        """Wait for the end of an election. Observers wait forever."""
        self.timer = now + self.election_timeout_ms() if self.starts_elections else NEVER

    # -- roles

    def take_role(self, role: Role, notice_ms: int = NEVER) -> None:
        """Change the role. A leader has flushed its log before it does anything else."""
        if self.role is Role.LEADER:
            self.log.flush()
            self.epoch_start_offset = 0
            self.progress = {}
        is_nominee = role in (Role.PROSPECTIVE, Role.CANDIDATE)
        self.granted = {self.number} if is_nominee else set()
        self.refused = set()
        self.role = role
        self.notice_ms = notice_ms
        self.has_fetched = False

    def become_unattached(self, epoch: int, now: int) -> None:
        """Wait for a leader, in a later epoch or after a lost pre-vote. An election timer runs on."""
        if epoch > self.epoch:
            self.leader = None
            self.voted = None
        self.epoch = epoch
        if self.role in (Role.LEADER, Role.FOLLOWER) or self.timer <= now:
            self.start_election_timer(now)
        self.take_role(Role.UNATTACHED, notice_ms=now)

    def become_follower(self, epoch: int, leader: int, now: int) -> None:
        """Follow the leader of an epoch. A vote in the same epoch is not forgotten."""
        if epoch > self.epoch:
            self.voted = None
        self.epoch = epoch
        self.leader = leader
        self.timer = now + self.settings.fetch_timeout_ms
        self.take_role(Role.FOLLOWER)

    def become_prospective(self, now: int) -> None:
        """Ask the voters whether an election would succeed, in the same epoch."""
        self.take_role(Role.PROSPECTIVE)
        self.start_election_timer(now)

    def become_candidate(self, now: int) -> None:
        """Request votes in the next epoch."""
        self.epoch += 1
        self.leader = None
        self.voted = self.number
        self.stand_for_election(now)

    def stand_for_election(self, now: int) -> None:
        """Be a candidate in the current epoch, with no vote but its own."""
        self.take_role(Role.CANDIDATE)
        self.start_election_timer(now)

    def become_leader(self, now: int) -> None:
        """Lead the epoch in which a majority has voted for it. On disk, this replaces its vote."""
        self.leader = self.number
        self.voted = None
        self.elections = 0
        self.take_role(Role.LEADER, notice_ms=now)
        self.epoch_start_offset = self.log.end_offset
        self.restart_check_quorum(now)

    def restart_check_quorum(self, now: int) -> None:
        """Give a majority of the voters 1.5 fetch timeouts to fetch again. Otherwise the leader resigns.

        A leader that is the only voter needs nobody.
        """
        self.heard.clear()
        needs_others = self.log.voters != {self.number} and not self.settings.switches.no_check_quorum
        self.timer = now + self.settings.fetch_timeout_ms * 3 // 2 if needs_others else NEVER

    def become_resigned(self, now: int) -> None:
        """Lead no more, and prefer the most advanced voters as successors."""
        others = self.log.voters - {self.number}
        progress = self.progress
        ends = {voter: progress[voter].end_offset if voter in progress else 0 for voter in others}
        self.successors = tuple(sorted(others, key=lambda voter: (-ends[voter], voter)))
        self.take_role(Role.RESIGNED)
        self.timer = now + self.election_timeout_ms()
