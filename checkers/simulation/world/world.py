"""The world of a simulated system: it decides when each message arrives and each timer ends, in simulated time.

The system tells what is on its way (see `model.events`). The world performs the next event, whatever it is, and keeps
it in the plan of the run, from which the run can be repeated without a world. All chance comes from one `Choices`
object.

Source: VOPR of TigerBeetle; deterministic simulation in FoundationDB (Zhou and others, 2021).
Left out: see `faults` and `links`. What was sent before a partition begins still arrives.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from heapq import heapify, heappop, heappush
from typing import Final, Protocol

from logproof.checkers.simulation.choices import Choices
from logproof.checkers.simulation.world.faults import FATES, NEVER, REPEATED, Faults
from logproof.checkers.simulation.world.links import NO_LINKS, SHAPES, Links, draw_order
from logproof.model.events import CLIENT, Event, Message, Shell, TimedEvent

ANY_LIFE: Final = -1
"""The life of a node that can receive a message: any one, if the node runs."""
NETWORK: Final = -1
"""The node of events that no crash prevents, because they are about the network."""
DOWN: Final = -1
"""Instead of a time: the node does not go on by itself."""
RESTART_INTERVAL_MS: Final = 50
"""How long a node waits until it tries again to come back."""
DRAWS: Final = 8
"""How many fates one choice decides."""


Item = tuple[int, int, int, int, Event | Callable[[], object], Event | None]
"""What the heap holds: the time of an event, a number that keeps the order of events at the same time, the node, the
life of the node for which the event was meant, the event, and what happens if it is lost. The world's own events are
functions."""


class Inhabitants(Protocol):
    """What the world can't know of a system: its users, and what its nodes do after a crash."""

    nodes: Sequence[int]
    """The nodes that may pause."""
    mortals: Sequence[int]
    """The nodes that may crash."""
    request_interval_ms: int
    """The mean time from one request of a user to the next."""

    def next_request(self) -> Event | None:
        """What a user does now, if anything."""

    def restart(self, node: int) -> Event:
        """How a node comes back after a crash. The world repeats this event until it is possible."""


def noticer(loss: Event) -> int:
    """The node that must run for a loss to be noticed. Only clients do nothing about it while they are away."""
    return loss.actor if loss.actor >= CLIENT else NETWORK


class World:
    """A heap of events in simulated time."""

    def __init__(self, shell: Shell, inhabitants: Inhabitants, faults: Faults, choices: Choices) -> None:
        """Begin at time 0, with what the shell has in its effects."""
        self.shell, self.inhabitants, self.faults, self.choices = shell, inhabitants, faults, choices
        self.is_calm = False
        self.now = 0
        """The time in ms since the start."""
        self.plan: list[TimedEvent] = []
        """The events that were performed, with their clock readings. It repeats the run."""
        self.refused = 0
        """How many events turned out to be impossible, and changed nothing."""
        self.cut = NO_LINKS
        """The links that lose every message."""
        self.faults_seen = Counter[str]()
        """How often each kind of fault has happened."""
        self._heap: list[Item] = []
        self._number = 0
        self._away: dict[int, int] = {}
        """The nodes that are paused or down, and the time when they go on."""
        self._lives = defaultdict[int, int](int)
        """How often each node has crashed."""
        self._partition_end = 0
        self._clocks: dict[int, int] = {}
        """How many ms the clocks are ahead that have jumped."""
        self._fates = self.draw_fates()
        self.schedule_effects()
        self.repeat(inhabitants.request_interval_ms, self.request)
        self.repeat(faults.partition_interval_ms, self.part)
        self.repeat(faults.jump_interval_ms, self.jump)
        self.repeat(faults.pause_interval_ms, self.pause)
        self.repeat(faults.crash_interval_ms, self.crash)

    def run(self, events: int) -> None:
        """Perform events until the plan has so many."""
        heap, plan, away, lives = self._heap, self.plan, self._away, self._lives
        while len(plan) < events:
            self.now, _, node, life, event, loss = heappop(heap)
            if not isinstance(event, Event):
                event()
            elif away and node in away:
                self.hold_back(node, life, event, loss)
            elif life in (ANY_LIFE, lives[node]):
                self.perform(event, node)

    def perform(self, event: Event, node: int = NETWORK) -> bool:
        """Perform an event now, if it is possible. A node reads its clock: by default, the one that the event names."""
        shell, now = self.shell, self.now
        if self._clocks:
            now += self._clocks.get(event.actor if node == NETWORK else node, 0)
        is_possible = shell.perform(event, now)
        if is_possible:
            self.plan.append((event, now))
        else:
            self.refused += 1
        if shell.effects:
            self.schedule_effects()
        return is_possible

    # -- time

    def schedule_effects(self) -> None:
        """Decide when what follows from the last event will happen."""
        heap, latencies, now, number = self._heap, self.faults.latencies_ms, self.now, self._number
        cut = self.cut
        for effect in self.shell.effects:
            number += 1
            if isinstance(effect, Message):
                if self._fates == 1:
                    self._fates = self.draw_fates()
                latency = latencies[self._fates % FATES]
                self._fates //= FATES
                sender, receiver, delivery, loss = effect.sender, effect.receiver, effect.delivery, effect.loss
                if latency > 0 and not (cut and (sender, receiver) in cut):
                    heappush(heap, (now + latency, number, receiver, ANY_LIFE, delivery, loss))
                elif latency == REPEATED and (sender, receiver) not in cut:
                    number += 1
                    self.repeat_message(number, effect)
                else:
                    self.faults_seen["lost message"] += 1
                    if loss is not None:
                        heappush(heap, (now + self.faults.timeout_ms, number, noticer(loss), ANY_LIFE, loss, None))
            else:
                node = effect.node
                heappush(heap, (now + effect.delay_ms, number, node, self._lives[node], effect.event, None))
        self._number = number
        self.shell.effects.clear()

    def repeat_message(self, number: int, message: Message) -> None:
        """Let a message arrive twice, as it does if its sender gives up too early and sends it again."""
        self.faults_seen["repeated message"] += 1
        receiver, delivery, loss = message.receiver, message.delivery, message.loss
        for at, noticed in ((number - 1, loss), (number, None)):
            latency = self.choices.between(1, self.faults.repetition_ms_max, "latency of a repeated message")
            heappush(self._heap, (self.now + latency, at, receiver, ANY_LIFE, delivery, noticed))

    def draw_fates(self) -> int:
        """The fates of the next messages, in one number. It is 1 when all of them are used up."""
        return FATES**DRAWS + self.choices.choose(FATES**DRAWS, "fates of messages")

    def after(self, delay_ms: int, action: Callable[[], object]) -> None:
        """Let the world itself do something after a delay."""
        self._number += 1
        heappush(self._heap, (self.now + delay_ms, self._number, NETWORK, ANY_LIFE, action, None))

    def repeat(self, interval_ms: int, action: Callable[[], object]) -> None:
        """Do something again and again, at random times."""

        def act() -> None:
            action()
            self.repeat(interval_ms, action)

        if interval_ms != NEVER:
            self.after(self.choices.between(1, 2 * interval_ms, "time until it happens again"), act)

    # -- users and faults

    def calm_down(self) -> None:
        """End all faults, and let the users rest. Nodes that are down come back, and lost messages are noticed."""
        self.is_calm, self.faults, self.cut = True, replace(self.faults, latencies_ms=(1,) * FATES), NO_LINKS

    def aftermath_ms(self) -> int:
        """For how long faults can still have an effect after their end: on nodes, on messages, and on clocks."""
        faults, ahead = self.faults, max(map(abs, self._clocks.values()), default=0)
        return max(faults.pause_ms_max, faults.downtime_ms_max) + faults.repetition_ms_max + faults.timeout_ms + ahead

    def request(self) -> None:
        """Let a user do something."""
        event = None if self.is_calm else self.inhabitants.next_request()
        if event is not None:
            self.perform(event)

    def hold_back(self, node: int, life: int, event: Event, loss: Event | None) -> None:
        """Deal with an event of a node that is paused or down. A message to a node that is down is lost."""
        number, until = self._number + 1, self._away[node]
        if until != DOWN:
            heappush(self._heap, (until, number, node, life, event, loss))
        elif loss is not None:
            heappush(self._heap, (self.now + self.faults.timeout_ms, number, noticer(loss), ANY_LIFE, loss, None))
        self._number = number

    def pause(self) -> None:
        """Pause a node for a while. Afterwards it does at once what it has missed."""
        node = self.choices.pick(self.inhabitants.nodes, "paused node")
        if node not in self._away and not self.is_calm:
            self.pause_node(node, self.choices.between(1, self.faults.pause_ms_max, "pause in ms"))

    def pause_node(self, node: int, pause_ms: int) -> None:
        """Pause a node that runs."""
        self.faults_seen["pause"] += 1
        self._away[node] = self.now + pause_ms
        self.after(pause_ms, partial(self._away.pop, node))

    def crash(self) -> None:
        """Crash a node, or all of them. Their timers are gone, and they come back later."""
        nodes: Sequence[int] = (self.choices.pick(self.inhabitants.mortals, "crashed node"),)
        if self.faults.power_failures and self.choices.happens("power failure", once_in=4):
            nodes = self.inhabitants.mortals
        if not self.is_calm:
            for node in nodes:
                if node not in self._away:
                    self.crash_node(node, self.choices.between(1, self.faults.downtime_ms_max, "downtime in ms"))

    def crash_node(self, node: int, downtime_ms: int) -> None:
        """Crash a node that runs."""
        self.faults_seen["crash"] += 1
        self._away[node] = DOWN
        self._lives[node] += 1
        self.after(downtime_ms, partial(self.restart, node, self.inhabitants.restart(node)))

    def restart(self, node: int, event: Event) -> None:
        """Let a node come back, as soon as this is possible."""
        if self.perform(event):
            del self._away[node]
        else:
            self.after(RESTART_INTERVAL_MS, partial(self.restart, node, event))

    # -- partitions

    def part(self) -> None:
        """Let the network fall apart for a while, unless it already has."""
        if self.is_calm or self.now < self._partition_end:
            return
        shape = self.choices.pick(self.faults.shapes, "shape of the partition")
        links = SHAPES[shape](draw_order(self.choices, self.inhabitants.nodes))
        if not links:
            return
        self.faults_seen[f"partition: {shape}"] += 1
        self._partition_end = self.now + self.choices.between(1, self.faults.partition_ms_max, "partition in ms")
        self.switch(links)

    def switch(self, links: Links) -> None:
        """Cut links that work, or mend them. They flap until the end of the partition."""
        if self.is_calm:
            return
        left_ms = self._partition_end - self.now
        self.cut = NO_LINKS if self.cut or not left_ms else links
        if left_ms:
            self.after(min(self.faults.flap_ms or left_ms, left_ms), partial(self.switch, links))

    # -- clocks

    def jump(self) -> None:
        """Set the clock of a node forward or back. Its timers end when the clock shows their time, or at once."""
        if self.is_calm:
            return
        node = self.choices.pick(self.inhabitants.nodes, "node whose clock jumps")
        size = self.choices.between(1, self.faults.jump_ms_max, "jump in ms")
        ahead = size if self.choices.flag("forward") else -size
        self.faults_seen["clock jump"] += 1
        self._clocks[node] = self._clocks.get(node, 0) + ahead
        for position, (time, number, owner, life, event, loss) in enumerate(self._heap):
            if owner == node and life != ANY_LIFE:
                self._heap[position] = max(time - ahead, self.now), number, owner, life, event, loss
        heapify(self._heap)
