"""Applies the faults of `logproof.simulator` to the user's nodes, with the same parameters and the same words."""

from collections.abc import Callable, Iterator, Mapping
from contextvars import Context, copy_context
from dataclasses import replace
from functools import partial
from typing import Any, Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.host.memory.changes import Memory
from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.actions import Action, AnyOf, Every, Leader, Target, Timed, Timeline
from logproof.checkers.simulator.faults.hold_message import HoldMessage
from logproof.checkers.simulator.faults.network import EVERYBODY, Isolate, Network, SplitNetwork
from logproof.checkers.simulator.faults.nodes import Kill, Loss, Pause
from logproof.checkers.simulator.faults.on_step import OnStep
from logproof.checkers.simulator.lasting import End, LastingFaults
from logproof.checkers.simulator.network.links import SHAPES, draw_order
from logproof.checkers.simulator.run import Amount, Role
from logproof.specs.contract_situations import Situation
from logproof.systems.faults.aimed.runner import Cut, Runner
from logproof.systems.faults.aimed.view import LoggedStep, View
from logproof.systems.faults.targets import aim_at_step, require_understood
from logproof.systems.nodes.connections import Hold, Message, Router
from logproof.systems.nodes.crash_points import CrashPoints
from logproof.systems.nodes.disks import Disks
from logproof.systems.nodes.group_plans import Group
from logproof.systems.nodes.process import PROCESS, Node, Process, process_of

FAULTS: Final = (Kill, Pause, Isolate, SplitNetwork, Network, HoldMessage)
USUAL_FAULTS: Final = "the faults that the seed chooses"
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
    require_understood(fault, FAULTS, "nodes")
    if isinstance(fault, Network) and fault.repeated:
        raise UserError(f"{fault}: TCP repeats no bytes; use `lost`, after which your nodes may send a message again")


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
        """For each fault that must strike in some run, by a name that is the same in all runs of a test."""
        self.view = View()
        self.group = Group()
        self.runner: Runner | None = None
        """What runs the aimed faults, while there are any."""
        self.caused_situations: dict[str, None] = {}
        self._step_listeners: list[Callable[[int | None, str], None]] = []
        """Each gets the node that has logged a step, if a node has, and the action."""
        self.router = router
        self.disks = disks
        self.crash_points = crash_points
        self._choices = choices
        self._fail = fail
        self._context = copy_context()
        self._processes: list[Process] = []
        self.lasting = LastingFaults[None]()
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
                if node._memory is None:
                    node._memory = Memory(node._main, node._keeps)
                else:
                    node._memory.compare()  # the new process may undo a change
                await node._main(node)
            except Exception as error:  # noqa: BLE001 - it fails the test
                if process.status != "crashed":
                    error.add_note(f"It has ended the program of {node.name}.")
                    self._fail(error)

        self.router.loop.create_task(run_main(), name=node.name, context=context)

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
        self._disarm()
        self.lasting.clear()
        self.crash_points.forget()
        for process in self._processes:
            self._resume(process)

    def _resume(self, process: Process) -> None:
        process.status = "running"
        self.router.loop.run_first(process.held)
        process.held = []

    # -- logged steps

    def note_step(self, action: str, parameters: Mapping[str, Any]) -> None:
        """The running code has logged a step. Faults strike when that code waits, and before its messages arrive."""
        process = PROCESS.get()
        node = None if process is None else process.node.number
        if node is not None:
            self.view.take(node, LoggedStep(action, parameters))
            self.group.take_step(node, LoggedStep(action, parameters))
        for listener in list(self._step_listeners):
            listener(node, action)
        self._tell_runner()

    def _tell_runner(self) -> None:
        if self.runner is not None:
            self.after(0, self.runner.notice)

    def _arm_at_step(self, fault: Action, when: OnStep, strike: Callable[[Action], bool]) -> None:
        strikes = 0

        def strike_after(node: int) -> None:
            nonlocal strikes
            if strikes != when.times and (aimed := aim_at_step(fault, node, self._candidates, self._choices)):
                strikes += strike(aimed)

        def listen(node: int | None, action: str) -> None:
            if action == when.action and node is not None:
                self.after(0, partial(strike_after, node))

        self._step_listeners.append(listen)

    # -- schedules

    def after(self, ms: float, callback: Callable[[], object]) -> None:
        """Call a function later, outside any node, unless the faults are healed by then."""
        healings = self._healings
        self.router.after(ms / 1000, lambda: self._guarded(callback) if self._healings == healings else None)

    def arm(self, fault: Action, subject: object, name: str | None, *, is_usual: bool = False) -> None:
        """Let a fault strike when its trigger says. The condition of a `When` gets `subject`.

        `name` is its key in `has_struck`, unless it need not strike.
        """
        when = fault.when
        label = type(fault).__name__
        self.note_attempt(name, has_struck=False)
        strike = self.striker(fault, name, is_usual=is_usual)

        def fire() -> bool:
            is_left_out = isinstance(when, Every) and not self._choices.choose(2, f"{label} strikes", STRIKE_WEIGHTS)
            return not is_left_out and strike(fault)

        def draw_pause(longest_ms: int) -> int:
            """The first alternative is the longest pause, which has the fewest faults."""
            return longest_ms - self._choices.choose(longest_ms, f"pause of {label}")

        if isinstance(when, OnStep):
            self._arm_at_step(fault, when, strike)
        elif isinstance(when, Timed):
            now_ms = self.router.loop.time() * 1000
            when.start(Timeline(now_ms, self.after, subject, lambda: self.lasting, draw_pause), fire)

    def striker(self, fault: Action, name: str | None, *, is_usual: bool = False) -> Callable[[Action], bool]:
        """A function that applies a fault, and notes whether it has ever struck."""

        def note_strike() -> None:
            self.note_attempt(name, has_struck=True)

        def strike(aimed: Action) -> bool:
            if is_usual and isinstance(fault.when, Every) and self.runner is not None and self.runner.is_aiming:
                return False
            when = fault.when
            within_ms = when.ms if isinstance(when, Every) and not when.is_exact else 0
            has_hit = self.apply(aimed, within_ms, note_strike)
            is_noted_later = is_usual or isinstance(aimed, HoldMessage)  # by `_begin`, or when the message comes
            self.note_attempt(name, has_struck=has_hit and not is_noted_later)
            return has_hit

        return strike

    def note_attempt(self, name: str | None, *, has_struck: bool) -> None:
        if name is not None:
            self.has_struck[name] = has_struck or self.has_struck.get(name, False)

    def _guarded(self, callback: Callable[[], object]) -> None:
        """The event loop would only log an error of a callback."""
        try:
            callback()
        except Exception as error:  # noqa: BLE001 - it fails the test
            self._fail(error)

    def heal(self) -> None:
        """End all faults, and let no armed one strike any more."""
        self._disarm()
        self.crash_points.strike_now()
        self.router.note_fault("healed all faults")
        self.router.quality = None
        self.lasting.end_all()

    def _disarm(self) -> None:
        self._healings += 1
        self._step_listeners.clear()
        self.runner = None

    def ending_of(self, begin: Callable[[], object]) -> End:
        """Call a function that begins faults, and return what ends these."""
        earlier = set(self.lasting)
        begin()
        ends = [end for end in self.lasting if end not in earlier]

        def end_these() -> None:
            for end in ends:
                end()

        return end_these

    def _begin(self, text: str, duration_ms: Amount | None, undo: Callable[[], None]) -> None:
        end = self.lasting.begin(undo)
        if USUAL_FAULTS in self.has_struck:  # the plans may leave no turn for the others
            self.has_struck[USUAL_FAULTS] = True
        if duration_ms is not None:
            ms = self._draw_ms(duration_ms)
            self.router.after(ms / 1000, end)
            text += f" for {ms} ms"
        self.router.note_fault(text)

    # -- the faults

    def apply(self, fault: Action, within_ms: int = 0, note_held: Callable[[], None] = lambda: None) -> bool:
        """Let a fault strike. Returns False if there is nothing for it to hit.

        The kill of a single node may wait for one of the node's operations, for up to `within_ms`. A `HoldMessage`
        strikes only when its message comes, and then calls `note_held`.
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
            case HoldMessage():
                return self._hold_message(fault, note_held)
            case _:
                assert isinstance(fault, Network)
                self.router.quality = fault
                self.router.note_fault(f"from now on: {fault.name}")
                return True
        return bool(victims)

    def _candidates(self, target: Target) -> list[int]:
        return [node.number for node in self._nodes_of(target.nodes if isinstance(target, AnyOf) else target)]

    def _nodes_of(self, target: Target) -> list[Node]:
        """Raises UserError for a number that no node has."""
        if isinstance(target, Leader):
            return [node for node in self.nodes if node.number == self.view.leader]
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
            self.router.note_fault(f"{process.node.name} goes on")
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
        router = self.router
        process = node._process
        process.status = "crashed"
        was_coordinator = node.number == self.group.coordinator
        self.view.note_crash(node.number)
        router.close_ports_of(process)
        self.disks.crash(node, loses)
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
            if was_coordinator:
                self.caused_situations[Situation.COORDINATOR_RESTART.label] = None

        loss = {"nothing": "", "unflushed": ", which loses what it has not flushed,", "disk": ", which loses its disk,"}
        text = f"killed {node.name}{loss[loses]}"
        if moment:
            text = f"{text}{moment},"
        self._begin(text if duration_ms is not None else text.removesuffix(","), duration_ms, restart)

    def hold(self, hold: Hold) -> End:
        """Hold back the next message that matches. Returns what releases it."""
        on_held = hold.on_held

        def note_held() -> None:
            on_held()
            self._tell_runner()

        def release() -> None:
            if hold.direction is None:
                self.router.holds.remove(hold)
            else:
                hold.direction.release()

        hold.on_held = note_held
        self.router.holds.append(hold)
        return self.lasting.begin(release)

    def _hold_message(self, fault: HoldMessage, note_strike: Callable[[], None]) -> bool:
        senders = [node.number for node in self._nodes_of(fault.target)]
        receivers = self._candidates(EVERYBODY if fault.to is None else fault.to)
        wanted = fault.containing.encode() if isinstance(fault.containing, str) else fault.containing
        if not senders or not receivers:
            return False

        def matches(message: Message) -> bool:
            return message.sender in senders and message.receiver in receivers and wanted in message.data

        def listen(_node: int | None, action: str) -> None:
            if action == fault.until:
                self._step_listeners.remove(listen)
                self.after(0, release)

        def on_held() -> None:
            note_strike()
            self._step_listeners.append(listen)
            if fault.duration_ms is not None:
                self.after(self._draw_ms(fault.duration_ms), release)

        release = self.hold(Hold(matches, on_held))
        return True

    def _draw_ms(self, duration_ms: Amount) -> int:
        return duration_ms if isinstance(duration_ms, int) else self._choices.pick(duration_ms, "duration in ms")

    def _isolate(self, fault: Isolate) -> bool:
        nodes = self._nodes_of(fault.target)
        others = [other for other in self._nodes_of(fault.from_) if other not in nodes]
        links = fault.links([node.number for node in nodes], [other.number for other in others])
        whom = "all others" if len(nodes) + len(others) == len(self.nodes) else names_of(others)
        text = f"cut {names_of(nodes)} off from {whom}" + (f", for {fault.only} messages" if fault.only else "")
        return self.cut(Cut(links), text, fault.duration_ms)

    def _split(self, fault: SplitNetwork) -> bool:
        if self.router.cuts:
            return False
        shape = self._choices.pick(fault.shapes, "shape of the partition")
        order = draw_order(self._choices, [node.number for node in self._nodes_of(fault.nodes)])
        links = SHAPES[shape](order) if order else frozenset()
        text = f"split the network: {shape} ({', '.join(self.nodes[number].name for number in order)})"
        return fault.cut(links, partial(self.cut, Cut(links), text), self._begin, self.after)

    def cut(self, cut: Cut, text: str, duration_ms: Amount | None) -> bool:
        def connect() -> None:
            self.router.cuts.remove(cut)
            self.router.retry()

        if cut.links:
            self.router.cuts.append(cut)
            self._begin(text, duration_ms, connect)
        return bool(cut.links)


def names_of(nodes: list[Node]) -> str:
    return " and ".join(node.name for node in nodes)
