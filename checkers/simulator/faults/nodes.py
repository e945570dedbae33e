"""Faults of processes, disks and clocks.

Left out: clocks that are only slow or fast. With an error of up to half, the cluster did nothing that it does not do
with right clocks.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Final, Literal

from logproof.checkers.simulator.actions import Action, Target, name_nodes, nodes_among, nodes_of
from logproof.checkers.simulator.faults.disks import CRASHES, DISK_FAULTS
from logproof.checkers.simulator.history.clocks import Jump
from logproof.checkers.simulator.run import Amount, Role, Run
from logproof.model.client.events import RestartClient
from logproof.model.cluster import events
from logproof.model.cluster.storage import WIPED
from logproof.model.events import CLIENT, CONTROLLER, Event
from logproof.model.quorum import events as quorum_events

Loss = Literal["nothing", "unflushed", "disk"]
UNFLUSHED: Final = range(1, 5)
"""How many batches or entries a log in memory loses with what it has not flushed."""


@dataclass(frozen=True)
class Kill(Action):
    """Kill processes, and start them again. A machine that fails loses what it has not flushed, or its disk.

    The controller takes a broker that was killed for incomplete, whatever it has lost.
    """

    target: Target
    duration_ms: Amount | None = None
    loses: Loss = "nothing"

    def apply(self, run: Run) -> bool:
        return take_down(run, self.target, self.duration_ms, "killed", partial(restart_after, run, self.loses))


@dataclass(frozen=True)
class Stop(Action):
    """Stop processes without a word to anybody, and start them again. Brokers shut their logs down cleanly."""

    target: Target
    duration_ms: Amount | None = None

    def apply(self, run: Run) -> bool:
        return take_down(run, self.target, self.duration_ms, "stopped", partial(restart_after, run, None))


def take_down(run: Run, target: Target, duration_ms: Amount | None, verb: str, restart: Callable[[int], Event]) -> bool:
    """Crash the nodes of a target that run. Raises ValueError for one that can't come back."""
    nodes = list(dict.fromkeys(filter(run.scheduler.is_running, nodes_of(run, target))))
    for node in nodes:
        if node == CONTROLLER and run.has_cluster and not run.system.cluster.quorum:
            raise ValueError(f"{run.name_of(node)} can't restart: only the controllers of a quorum can")
        run.require_restart(node)
        run.scheduler.crash(node)
        comes_back = partial(run.scheduler.restart, node, restart(node))
        # A history shows the crash of a client in an event of its own, so that needs no text.
        text = f"{verb} {name_nodes(run, target, [node])}" if node < CLIENT else None
        run.begin_fault(text, duration_ms, comes_back)
    return bool(nodes)


def restart_after(run: Run, loses: Loss | None, node: int) -> Event:
    """How a node comes back. None: it was stopped cleanly."""
    lost = run.draw(UNFLUSHED, "what was not flushed") if loses == "unflushed" else 0
    if node >= CLIENT:
        return RestartClient(node)
    if node >= CONTROLLER:
        return quorum_events.LoseDisk(node) if loses == "disk" else quorum_events.Restart(node, lost)
    if (
        loses is None and run.cluster.brokers[node].state().has_stopped
    ):  # it has no broker epoch to prove a clean shutdown
        loses = "nothing"
    if lost and run.system.cluster.disk is not None:
        lost = run.choices.between(1, CRASHES - 1, "what the disk loses")
    if loses is None:
        return events.Restart(node, loss=None)
    return events.Restart(node, WIPED if loses == "disk" else lost)


@dataclass(frozen=True)
class Pause(Action):
    """Let processes hang. Afterwards they do at once what they have missed."""

    target: Target
    duration_ms: Amount | None = None

    def apply(self, run: Run) -> bool:
        nodes = list(dict.fromkeys(filter(run.scheduler.is_running, nodes_of(run, self.target))))
        for node in nodes:
            run.scheduler.pause(node)
            text = f"paused {name_nodes(run, self.target, [node])}"
            run.begin_fault(text, self.duration_ms, partial(run.scheduler.resume, node))
        return bool(nodes)


@dataclass(frozen=True)
class JumpClock(Action):
    """Set clocks forward, or back by a negative time. They stay wrong."""

    target: Target
    ahead_ms: Amount = range(-500, 501)

    def apply(self, run: Run) -> bool:
        nodes = nodes_of(run, self.target)
        for node in nodes:
            run.scheduler.jump_clock(node, run.draw(self.ahead_ms, "jump in ms"))
            if run.has_cluster:
                run.jumps.append(Jump(len(run.deployment.seen), node, run.scheduler.clocks[node]))
        return bool(nodes)


@dataclass(frozen=True)
class FailDisk(Action):
    """Let the disk of a broker be full, or return an error soon. The broker stops until the disk is repaired."""

    target: Target

    def apply(self, run: Run) -> bool:
        brokers = nodes_among(run, self.target, Role.BROKERS)
        failures = [events.FailDisk(broker, run.choices.choose(DISK_FAULTS, "fault")) for broker in brokers]
        return run.scheduler.perform_all(failures)
