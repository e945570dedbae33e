"""A quorum on a network that delivers every message after 1 ms, unless the link is cut."""

from __future__ import annotations

from heapq import heappop, heappush

from logproof.model.events import Event, Message
from logproof.model.quorum import events
from logproof.model.quorum.node import Node, Settings
from logproof.model.quorum.observer import Observer
from logproof.model.quorum.quorum import Quorum

A, B, C, D = range(100, 104)


class Network:
    """Runs a quorum in simulated time."""

    def __init__(self, settings: Settings, observer: Observer | None = None) -> None:
        self.quorum = Quorum(settings, observer or Observer())
        self.now = 0
        self.cut = set[tuple[int, int]]()
        """The links that lose every message: sender and receiver."""
        self.heap: list[tuple[int, int, Event]] = []
        self.number = 0
        self.schedule()

    def schedule(self) -> None:
        """Deliver what is on its way, or let it be lost."""
        for effect in self.quorum.effects:
            self.number += 1
            if not isinstance(effect, Message):
                heappush(self.heap, (self.now + effect.delay_ms, self.number, effect.event))
            elif (effect.sender, effect.receiver) not in self.cut:
                heappush(self.heap, (self.now + 1, self.number, effect.delivery))
            elif effect.loss is not None:
                heappush(self.heap, (self.now + 100, self.number, effect.loss))
        self.quorum.effects.clear()

    def perform(self, event: Event) -> bool:
        """Do something now."""
        is_possible = self.quorum.perform(event, self.now)
        self.schedule()
        return is_possible

    def run(self, duration_ms: int) -> None:
        """Let time pass."""
        until = self.now + duration_ms
        while self.heap[0][0] <= until:
            self.now, _, event = heappop(self.heap)
            self.perform(event)
        self.now = until

    def isolate(self, *numbers: int) -> None:
        """Cut the links between these nodes and all others."""
        others = self.quorum.nodes.keys() - set(numbers)
        self.cut = {link for a in numbers for b in others for link in ((a, b), (b, a))}

    def leader(self) -> Node:
        """The leader of the newest epoch that has one."""
        return max((node for node in self.quorum.nodes.values() if node.leads), key=lambda node: node.epoch)

    def elect(self, number: int) -> Node:
        """Let a node become the leader: all others are cut off from each other until it is."""
        node = self.quorum.nodes[number]
        start = self.now
        while not node.leads:
            assert self.now < start + 60_000, "it is never elected"
            node.timer = self.now
            self.perform(events.Poll(number, 0))
            self.run(10)
        self.run(50)
        return node
