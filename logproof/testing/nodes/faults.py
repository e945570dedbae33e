"""Applies the faults of `logproof.simulator` to the user's nodes, with the same parameters and the same words."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator
from contextvars import Context, copy_context
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Any, Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.actions import RETRY_MS, Action, AnyOf, At, Every, Target, When
from logproof.checkers.simulator.faults.network import EVERYBODY, Isolate, Network, SplitNetwork
from logproof.checkers.simulator.faults.nodes import Kill, Loss, Pause
from logproof.checkers.simulator.links import SHAPES, Links, draw_order
from logproof.checkers.simulator.run import Amount, Role
from logproof.testing.nodes.connections import Router
from logproof.testing.nodes.crash_points import CrashPoints
from logproof.testing.nodes.disks import Disks
from logproof.testing.nodes.exceptions import Exceptions
from logproof.testing.nodes.process import PROCESS, Node, Process, process_of

FAULTS: Final = (Kill, Pause, Isolate, SplitNetwork, Network)
STRIKE_WEIGHTS: Final = (1, 999)
"""A fault that is due nearly always strikes. The other alternative lets the shrinker leave it out."""


def usual_faults(choices: Choices, every_ms: int) -> Iterator[Action]:
    """A schedule that a seed chooses. Each kind of fault is in most runs, but not in all (swarm testing)."""
    anybody = AnyOf(*Role)
    duration_ms = range(every_ms // 10 + 1, 3 * every_ms)
    kinds = [
        Kill(anybody, duration_ms, loses="unflushed"),
        Pause(anybody, duration_ms),
        Isolate(anybody, duration_ms, from_=tuple(Role)),
        SplitNetwork(duration_ms=duration_ms, nodes=tuple(Role)),
    ]
    chosen = [kind for kind in kinds if choices.choose(2, f"uses {type(kind).__name__}", (1, 2))]
    yield from (replace(kind, when=Every(every_ms * len(chosen))) for kind in chosen)
    if choices.flag("uses Network"):
        yield Network(slow=0.02, lost=0.01)


def require_supported(fault: object) -> None:
    """Raise UserError for what only the reference cluster understands."""
    if not isinstance(fault, FAULTS):
        raise UserError(
            f"{fault}: nodes take these faults of logproof.simulator: {', '.join(f.__name__ for f in FAULTS)}"
        )
    if not isinstance(fault.when, At | Every | When):
        raise UserError(f"{fault}: for nodes, `when` is At, Every or When")
    if isinstance(fault, Network) and fault.repeated:
        raise UserError(f"{fault}: TCP repeats no bytes; use `lost`, after which your nodes may send a message again")
    for name in ("target", "from_", "nodes"):
        if not isinstance(getattr(fault, name, 0), int | Role | tuple | AnyOf):
            raise UserError(f"{fault}: name nodes by their numbers, by a Role, or with AnyOf")


class Faults:
    """The processes of the nodes, and the faults that hit them."""

    def __init__(
        self,
        router: Router,
        disks: Disks,
        crash_points: CrashPoints,
        choices: Choices,
        fail: Callable[[BaseException], None],
    ) -> None:
        """`fail` ends the test with an error."""
        self.nodes: list[Node] = []
        self.has_struck: dict[str, bool] = {}
        """For each fault that was armed, by a name that is the same in all runs of a test."""
        self._armed_counts = Counter[str]()
        self._router = router
        self.disks = disks
        self.crash_points = crash_points
        self.exceptions = Exceptions(router.loop)
        self._choices = choices
        self._fail = fail
        self._context = copy_context()
        self._processes: list[Process] = []
        self._endings: dict[int, Callable[[], None]] = {}
        """How each fault that lasts is ended."""
        self._numbers = count()
        self._healings = 0

    # -- processes

    def launch(self, node: Node) -> None:
        """Start a new process of a node."""
        process = Process(node)
        node._process = process
        self._processes.append(process)
        context = self._context.copy()
        context.run(PROCESS.set, process)

        async def run_main() -> None:
            try:
                await node._main(node)
            except Exception as error:  # noqa: BLE001 - it fails the test
                if process.status != "crashed":
                    error.add_note(f"It has ended the program of {node.name}.")
                    self._fail(error)

        self._router.loop.create_task(run_main(), name=node.name, context=context)

    @staticmethod
    def is_held(context: Context) -> bool:
        """Whether some code belongs to a process that does not run."""
        process = process_of(context)
        return process is not None and process.status != "running"

    @staticmethod
    def holds_back(handle: Any) -> bool:
        """Put a callback aside if its process does not run. Returns whether it was."""
        process = process_of(handle._context)
        if process is None or process.status == "running":
            return False
        process.held.append(handle)
        return True

    def release_all(self) -> None:
        """Let every task run again, so that it can be cancelled when the run is over."""
        self._healings += 1
        self._endings.clear()
        self.crash_points.forget()
        for process in self._processes:
            self._resume(process)

    def _resume(self, process: Process) -> None:
        process.status = "running"
        self._router.loop.run_first(process.held)
        process.held = []

    # -- schedules

    def arm(self, fault: Action, subject: object) -> None:
        """Let a fault strike when its trigger says. The condition of a `When` gets `subject`."""
        when = fault.when
        healings = self._healings
        label = type(fault).__name__
        times_left = when.times
        strike = self._striker(fault)

        def after(ms: float, callback: Callable[[], None]) -> None:
            self._router.after(ms / 1000, lambda: self._guarded(callback) if self._healings == healings else None)

        def once() -> None:
            is_due = not isinstance(when, When) or (when.condition(subject) and not (when.is_alone and self._endings))  # type: ignore[arg-type]
            if not is_due or not strike():
                after(RETRY_MS, once)

        def repeatedly(*, strikes: bool = True) -> None:
            nonlocal times_left
            assert isinstance(when, Every)
            strikes = strikes and self._choices.choose(2, f"{label} strikes", STRIKE_WEIGHTS) == 1
            if times_left != 0 and strikes and strike() and times_left is not None:
                times_left -= 1
            if times_left != 0:
                longest_ms = 2 * when.ms - 1  # the first alternative is the longest pause, which has the fewest faults
                pause_ms = (
                    when.ms if when.is_exact else longest_ms - self._choices.choose(longest_ms, f"pause of {label}")
                )
                after(pause_ms, repeatedly)

        now_ms = self._router.loop.time() * 1000
        if isinstance(when, Every):
            after(max(when.from_ms - now_ms, 0), partial(repeatedly, strikes=when.from_ms > 0))
        else:
            after(max(getattr(when, "ms", 0) - now_ms, 0), once)

    def _striker(self, fault: Action) -> Callable[[], bool]:
        """A function that applies an armed fault, and notes whether it has ever struck."""
        kind = type(fault).__name__
        self._armed_counts[kind] += 1
        number = self._armed_counts[kind]
        name = kind if number == 1 else f"{kind} number {number}"
        self.has_struck[name] = False

        def strike() -> bool:
            when = fault.when
            within_ms = when.ms if isinstance(when, Every) and not when.is_exact else 0
            has_hit = self.apply(fault, within_ms)
            self.has_struck[name] |= has_hit
            return has_hit

        return strike

    def _guarded(self, callback: Callable[[], None]) -> None:
        """The event loop would only log an error of a callback."""
        try:
            callback()
        except Exception as error:  # noqa: BLE001 - it fails the test
            self._fail(error)

    def heal(self) -> None:
        """End all faults, and let no armed one strike any more."""
        self._healings += 1
        self.crash_points.strike_now()
        self._router.note_fault("healed all faults")
        self._router.quality = None
        for number in list(self._endings):
            self._end(number)

    def _begin(self, text: str, duration_ms: Amount | None, end: Callable[[], None]) -> None:
        number = next(self._numbers)
        self._endings[number] = end
        if duration_ms is not None:
            ms = duration_ms if isinstance(duration_ms, int) else self._choices.pick(duration_ms, "duration in ms")
            self._router.after(ms / 1000, partial(self._end, number))
            text += f" for {ms} ms"
        self._router.note_fault(text)

    def _end(self, number: int) -> None:
        if number in self._endings:
            self._endings.pop(number)()

    # -- the faults

    def apply(self, fault: Action, within_ms: int = 0) -> bool:
        """Let a fault strike. Returns False if there is nothing for it to hit.

        The kill of a single node may wait for one of the node's operations, for up to `within_ms`.
        """
        match fault:
            case Kill():
                victims = [node for node in self._nodes_of(fault.target) if node._process.status != "crashed"]
                for node in victims:
                    self._kill_within(node, fault, within_ms if len(victims) == 1 else 0)
            case Pause():
                victims = [node for node in self._nodes_of(fault.target) if node.is_running]
                for node in victims:
                    node._process.status = "paused"
                    self._begin(f"paused {node.name}", fault.duration_ms, partial(self._end_pause, node._process))
            case Isolate():
                return self._isolate(fault)
            case SplitNetwork():
                return self._split(fault)
            case _:
                assert isinstance(fault, Network)
                self._router.quality = fault
                self._router.note_fault(f"from now on: {fault.name}")
                return True
        return bool(victims)

    def _nodes_of(self, target: Target) -> list[Node]:
        """Raises UserError for a number that no node has."""
        if isinstance(target, AnyOf):
            candidates = self._nodes_of(target.nodes)
            return [self._choices.pick(candidates, "node")] if candidates else []
        wanted = target if isinstance(target, tuple) else (target,)
        if wanted == EVERYBODY:
            wanted = tuple(Role)
        for number in wanted:
            if isinstance(number, int) and not 0 <= number < len(self.nodes):
                known = ", ".join(f"{node.number} ({node.name})" for node in self.nodes) or "none"
                raise UserError(f"there is no node {number}; the nodes are {known}")
        return [node for node in self.nodes if node.number in wanted or node._role in wanted]

    def _end_pause(self, process: Process) -> None:
        if process.status == "paused":
            self._router.note_fault(f"{process.node.name} goes on")
            self._resume(process)

    def _kill_within(self, node: Node, fault: Kill, within_ms: int) -> None:
        def kill(moment: str) -> None:
            self._context.copy().run(self._kill, node, fault.loses, fault.duration_ms, moment)  # outside any node

        def kill_later(moment: str) -> None:
            self._guarded(partial(kill, moment))

        if within_ms:
            self.crash_points.kill_soon(node._process, fault.loses, within_ms, kill_later)
        else:
            kill("")

    def _kill(self, node: Node, loses: Loss, duration_ms: Amount | None, moment: str) -> None:
        """The peers of a killed process get a reset at once. A machine that fails is silent until it is back."""
        router = self._router
        process = node._process
        process.status = "crashed"
        router.close_ports_of(process)
        self.disks.crash(node.number, loses)
        if loses == "nothing":
            router.reset_connections_of(process)
        else:
            router.silent.add(node.number)

        def restart() -> None:
            router.note_fault(f"{node.name} starts again")
            router.silent.discard(node.number)
            router.reset_connections_of(process)
            router.retry()
            node.restarts += 1
            self.launch(node)

        loss = {"nothing": "", "unflushed": ", which loses what it has not flushed,", "disk": ", which loses its disk,"}
        text = f"killed {node.name}{loss[loses]}"
        if moment:
            text = f"{text}{moment},"
        self._begin(text if duration_ms is not None else text.removesuffix(","), duration_ms, restart)

    def _isolate(self, fault: Isolate) -> bool:
        nodes = self._nodes_of(fault.target)
        others = [other for other in self._nodes_of(fault.from_) if other not in nodes]
        links = fault.links([node.number for node in nodes], [other.number for other in others])
        whom = "all others" if len(nodes) + len(others) == len(self.nodes) else names_of(others)
        text = f"cut {names_of(nodes)} off from {whom}" + (f", for {fault.only} messages" if fault.only else "")
        return self._cut(links, text, fault.duration_ms)

    def _split(self, fault: SplitNetwork) -> bool:
        if self._router.cuts:
            return False
        shape = self._choices.pick(fault.shapes, "shape of the partition")
        order = draw_order(self._choices, [node.number for node in self._nodes_of(fault.nodes)])
        links = SHAPES[shape](order) if order else frozenset()
        text = f"split the network: {shape} ({', '.join(self.nodes[number].name for number in order)})"
        flap_ms = fault.flap_ms
        if flap_ms is None or not links:
            return self._cut(links, text, fault.duration_ms)
        is_over = asyncio.Event()

        def flap() -> None:
            if not is_over.is_set():
                self._cut(links, text, flap_ms)
                self._router.after(2 * flap_ms / 1000, flap)

        self._begin(f"let links flap every {flap_ms} ms", fault.duration_ms, is_over.set)
        flap()
        return True

    def _cut(self, links: Links, text: str, duration_ms: Amount | None) -> bool:
        def connect() -> None:
            self._router.cuts.remove(links)
            self._router.retry()

        if links:
            self._router.cuts.append(links)
            self._begin(text, duration_ms, connect)
        return bool(links)


def names_of(nodes: list[Node]) -> str:
    return " and ".join(node.name for node in nodes)
