"""Faults of the reference cluster that come when they are announced, and last as long as announced.

They have the names and the effects of the faults that `logproof record kafka` causes. Each strikes the broker that
leads the first partition.

Source: `systems.brokers.apache_kafka`, which does the same to real brokers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.missing_faults import FAULT_BEGINS, FAULTS, MISSING_FAULTS, describe_missing
from logproof.checkers.simulation.world.links import NO_LINKS, both_ways
from logproof.checkers.simulation.world.world import World
from logproof.model.deployment import Deployment
from logproof.model.events import CONTROLLER

LOOK_MS: Final = 50
"""How long the injector waits until it looks again whether it can go on."""
ALONE_MS: Final = 2000
"""How long a leader serves clients as the last replica in sync, before it is paused."""


class PlannedFault(NamedTuple):
    """A fault of a certain kind. It begins after all applications together have sent so many times."""

    kind: str
    after_sends: int
    duration_ms: int


class Note(NamedTuple):
    """An event for the history, with its place among what the clients saw, and its time."""

    place: float
    now: int
    event: Event


@dataclass(slots=True)
class FaultInjector:
    """Causes the planned faults one after the other, and notes them for the history."""

    world: World
    cluster: Deployment
    due: list[PlannedFault]
    count_sends: Callable[[], int]
    sends_max: int
    """After so many sends, the run is about to end, and no more faults begin."""
    notes: list[Note] = field(default_factory=list)
    is_active: bool = False

    def look(self) -> None:
        """Begin the next fault if it is due and there is a leader. Then look again later."""
        leader = self.cluster.cluster.partitions[0].state.leader
        is_due = self.due[0].after_sends <= self.count_sends() < self.sends_max
        if is_due and leader is not None and not self.is_active:
            self.is_active = True
            kind, _, duration_ms = self.due.pop(0)
            KINDS[kind](self, leader, duration_ms)
        if self.due:
            self.world.after(LOOK_MS, self.look)

    def note(self, function: str, text: str) -> None:
        """Add an event to the history: after what the clients have seen so far."""
        place = len(self.cluster.seen) - 0.25
        self.notes.append(Note(place, self.world.now, Event("info", FAULTS, function, text)))

    def note_missing(self, planned: int) -> None:
        """Note how many of the planned faults happened, if some did not."""
        missing = describe_missing(planned, planned - len(self.due))
        if missing:
            self.note(MISSING_FAULTS, missing)

    def begin(self, text: str, duration_ms: int) -> None:
        """Note a fault that begins now, and end it later. Brokers that are stopped go on by themselves."""
        self.note("fault", text)
        self.world.after(duration_ms, self.end)

    def end(self) -> None:
        """Connect what was cut."""
        self.world.cut, self.is_active = NO_LINKS, False
        self.note("heal", "all faults ended")

    def cut(self, leader: int, others: Iterable[int]) -> None:
        """Cut the leader off from others. What was sent before still arrives."""
        self.world.cut = both_ways((leader, other) for other in others if other != leader)

    # -- the kinds of faults

    def kill(self, leader: int, duration_ms: int) -> None:
        """Kill the process of the leader, and start it again."""
        self.world.crash_node(leader, duration_ms)
        self.begin(f"killed broker {leader}, the leader", duration_ms)

    def pause(self, leader: int, duration_ms: int) -> None:
        """Let the leader hang."""
        self.world.pause_node(leader, duration_ms)
        self.begin(f"paused broker {leader}, the leader", duration_ms)

    def cut_clients(self, leader: int, duration_ms: int) -> None:
        """Let no client reach the leader."""
        self.cut(leader, self.cluster.clients)
        self.begin(f"cut broker {leader}, the leader, off from clients", duration_ms)

    def cut_peers(self, leader: int, duration_ms: int) -> None:
        """Cut the leader off from all other brokers and from the controller. Clients still reach it."""
        self.cut(leader, (*range(self.cluster.system.cluster.brokers), CONTROLLER))
        self.begin(f"cut broker {leader}, the leader, off from the other brokers", duration_ms)

    def pause_last_replica(self, leader: int, duration_ms: int) -> None:
        """Stop the replication until only the leader is in sync. Later, let it hang, and connect the others."""
        self.cut(leader, range(self.cluster.system.cluster.brokers))
        self.note(FAULT_BEGINS, "pause_last_replica")
        self.await_last_replica(leader, duration_ms)

    def await_last_replica(self, leader: int, duration_ms: int) -> None:
        """Wait until only the leader is in sync."""
        if self.cluster.cluster.partitions[0].state.isr != {leader}:
            self.world.after(LOOK_MS, lambda: self.await_last_replica(leader, duration_ms))
            return

        def pause() -> None:
            self.world.cut = NO_LINKS
            self.world.pause_node(leader, duration_ms)
            self.begin(
                f"stopped replication until only broker {leader}, the leader, was in sync, and paused it", duration_ms
            )

        self.world.after(ALONE_MS, pause)


KINDS: Final[Mapping[str, Callable[[FaultInjector, int, int], None]]] = {
    "kill": FaultInjector.kill,
    "pause": FaultInjector.pause,
    "cut_clients": FaultInjector.cut_clients,
    "cut_peers": FaultInjector.cut_peers,
    "pause_last_replica": FaultInjector.pause_last_replica,
}
"""The faults by name."""
