"""Simulated time: decides when each message arrives and each timer ends, and which nodes run.

A system reports what is on its way (see `model.events`). The scheduler performs the next event, whatever it is, and
lists it, so that the run can be repeated without a scheduler. It causes no fault by itself; `faults` does that.

Source: VOPR of TigerBeetle; deterministic simulation in FoundationDB (Zhou and others, 2021).
Left out: what was sent before a link is cut still arrives.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from heapq import heapify, heappop, heappush
from typing import Any, Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.simulator.network.links import NO_LINKS, Links
from logproof.model.events import CLIENT, NEVER, Event, Message, Shell, TimedEvent

DELIVERY_OUTCOMES: Final = 128
"""A message gets one of this many equally likely outcomes: a latency in ms, `LOST` or `REPEATED`."""
LOST: Final = -1
REPEATED: Final = -2
PROMPT: Final = (1,) * DELIVERY_OUTCOMES
"""The delivery outcomes of a network without faults: each message takes 1 ms."""
LATENCY_MS_MAX: Final = 400
"""The longest latency of a slow message, and of one that arrives twice."""
OUTCOMES_PER_CHOICE: Final = 8
"""How many delivery outcomes one choice decides."""
ANY_LIFE: Final = -1
"""Each crash ends a life of a node. A timer is meant for one life, but a message for any."""
NETWORK: Final = -1
"""The node of events that no crash prevents."""
RESTART_INTERVAL_MS: Final = 50
"""How long a node waits until it tries again to come back."""

Item = tuple[int, int, int, int, Event | Callable[[], object], Event | None]
"""What the heap holds: the time of an event, a number that keeps the order of events at the same time, the node, the
life of the node for which the event was meant, the event, and what happens if it is lost. The scheduler's own events
are functions."""


class Scheduler:
    """A discrete-event scheduler: a heap of messages and timers, ordered by simulated time.

    An event takes no time, and `run` advances `now` to the next item. Items of the same time are ordered by a sequence
    number, so the same choices give the same run. Each message draws its own latency, and may overtake an earlier one.

    An item for a paused node waits until the node resumes, and an item for a crashed node is lost. For example, a
    broker crashes at 10 ms and restarts at 30 ms. A message that arrives at 20 ms is lost, and one that arrives at 40
    ms is delivered, even if it was sent before the crash. No timer from before the crash fires.
    """

    shell: Shell
    """The system. It is set when it has been created, since its observers need `events` before."""

    def __init__(self, choices: Choices) -> None:
        self.choices = choices
        self.now = 0
        """The time in ms since the start."""
        self.events: list[TimedEvent] = []
        """The events that were possible, with their clock readings."""
        self.error: Exception | None = None
        """The exception that has ended the run. Usually an earlier step was wrong."""
        self.caught: type[Exception] = ValueError
        """The exceptions that end the run, and don't reach the caller. A log refuses a wrong step with a ValueError.

        A caller that goes on to ask for the violations of the run catches all.
        """
        self.delivery_outcomes: tuple[int, ...] = PROMPT
        self.timeout_ms = 20
        """How long a node waits for a lost message."""
        self.transit: Callable[[Message], int] | None = None
        """What computes the time at which each message arrives, in place of the delivery outcomes."""
        self.cut = NO_LINKS
        """The links that lose every message."""
        self.interceptors: dict[type[Event], list[Callable[[Any], bool]]] = {}
        """Each sees the scheduled events of a kind before they happen, and returns False to take one out."""
        self.loss_of_intercepted: Event | None = None
        """The event by which a node would notice the loss of the last message that an interceptor has taken out."""
        self.divert: Callable[[Event, int, Event | None], bool] | None = None
        """Sees each message that reaches a running node, with the event of its loss. It returns True to take it out."""
        self.check_step: Callable[[Event], None] | None = None
        """Sees each event when it has been handled."""
        self.event_ms = 0
        """The clock reading of the event that is being performed."""
        self.clocks: dict[int, int] = {}
        """For each node whose clock has jumped, how many ms it is ahead."""
        self._heap: list[Item] = []
        self._number = 0
        self._away: dict[int, list[Item] | None] = {}
        """The nodes that are down (None), and those that are paused, with what they have missed."""
        self._lives = defaultdict[int, int](int)
        """How often each node has crashed."""
        self._drawn_outcomes = 1
        """The drawn outcomes that are not used yet, as digits in base `DELIVERY_OUTCOMES` behind a leading 1."""

    def run(self, count: int = NEVER, until_ms: int = NEVER) -> None:
        """Perform events until there have been `count` in all, or until a time."""
        heap = self._heap
        events = self.events
        away = self._away
        lives = self._lives
        interceptors = self.interceptors
        while len(events) < count and heap and heap[0][0] <= until_ms:  # the time of the next item
            item = heappop(heap)
            self.now, _, node, life, event, loss = item
            if not isinstance(event, Event):
                event()
                if self.error is not None:  # a trigger has armed itself again, and would fire for ever
                    heap.clear()
            elif type(event) in interceptors and not all(admit(event) for admit in interceptors[type(event)]):
                self.loss_of_intercepted = loss
            elif away and node in away:
                self._hold_back(item, away[node], loss)
            elif self.divert is not None and life == ANY_LIFE and self.divert(event, node, loss):
                continue
            elif life == ANY_LIFE or life == lives[node]:
                self.perform(event, node)
        if len(events) < count and until_ms != NEVER:
            self.now = max(self.now, until_ms)

    def perform(self, event: Event, node: int = NETWORK) -> bool:
        """Perform an event now, if it is possible. A node reads its clock: by default, the one that the event names."""
        now = self.now
        if self.clocks:
            now += self.clocks.get(event.actor if node == NETWORK else node, 0)
        is_possible = self.perform_at(event, now)
        if self.shell.effects:
            self.schedule_effects()
        return is_possible

    def perform_all(self, events: Iterable[Event]) -> bool:
        """Try each of some events. Returns whether any was possible."""
        were_possible = [self.perform(event) for event in events]
        return any(were_possible)

    def perform_at(self, event: Event, now: int) -> bool:
        """Perform an event at a clock reading, if it is possible, and leave its effects to the caller."""
        self.event_ms = now
        if self.error is not None:
            return False
        try:
            if not self.shell.perform(event, now):
                return False
            if self.check_step is not None:
                self.check_step(event)
        except self.caught as error:
            self.error = error
            self._heap.clear()
            self.shell.effects.clear()
        self.events.append((event, now))
        return True

    def schedule_effects(self) -> None:
        """Move the messages and timers that the system has emitted into the heap.

        Each message draws its delivery outcome here, when it is sent. For a lost message, the heap gets the message's
        `loss` event instead, if it has one: the timeout by which the waiting node notices the loss.
        """
        heap = self._heap
        delivery_outcomes = self.delivery_outcomes
        now = self.now
        number = self._number
        cut = self.cut
        for effect in self.shell.effects:
            number += 1
            if not isinstance(effect, Message):
                node = effect.node
                heappush(heap, (now + effect.delay_ms, number, node, self._lives[node], effect.event, None))
                continue
            if self._drawn_outcomes == 1:  # all are used
                combinations = DELIVERY_OUTCOMES**OUTCOMES_PER_CHOICE
                self._drawn_outcomes = combinations + self.choices.choose(combinations, "fates of messages")
            self._drawn_outcomes, outcome = divmod(self._drawn_outcomes, DELIVERY_OUTCOMES)
            latency = delivery_outcomes[outcome]
            receiver = effect.receiver
            loss = effect.loss
            if latency == LOST or (cut and (effect.sender, receiver) in cut):
                self._notice_loss(number, loss)
            elif latency == REPEATED:
                for noticed in (loss, None):
                    number = number + 1
                    latency = self.choices.between(1, LATENCY_MS_MAX, "latency of a repetition")
                    heappush(heap, (now + latency, number, receiver, ANY_LIFE, effect.delivery, noticed))
            else:
                arrival = now + latency if self.transit is None else self.transit(effect)
                heappush(heap, (arrival, number, receiver, ANY_LIFE, effect.delivery, loss))
        self._number = number
        self.shell.effects.clear()

    def after(
        self, delay_ms: int, action: Callable[[], object] | Event, node: int = NETWORK, loss: Event | None = None
    ) -> None:
        """Call a function after a delay, or let an event arrive at a node. If that is down, `loss` happens."""
        self._number += 1
        heappush(self._heap, (self.now + delay_ms, self._number, node, ANY_LIFE, action, loss))

    def deliver_first(self, messages: Sequence[tuple[Event, Event | None]], node: int) -> None:
        """Let some messages, each with the event of its loss, reach a node in their order before all that is due."""
        first = min(self._heap[0][1] if self._heap else 0, 0) - len(messages)
        for number, (event, loss) in enumerate(messages, first):
            heappush(self._heap, (self.now, number, node, ANY_LIFE, event, loss))

    def skip(self, duration_ms: int) -> None:
        """Let time pass in which nothing happens. All that is scheduled happens so much later."""
        self.now += duration_ms
        self._heap[:] = [(time + duration_ms, *item) for time, *item in self._heap]  # type: ignore[misc]

    def timers(self) -> set[Event]:
        """The events that nodes have set timers for since they last started."""
        return {
            event for _, _, node, life, event, _ in self._heap if isinstance(event, Event) and life == self._lives[node]
        }

    def _notice_loss(self, number: int, loss: Event | None) -> None:
        """Schedule the timeout of a lost message. A client must be running to notice it; other nodes need not."""
        if loss is not None:
            node = loss.actor if loss.actor >= CLIENT else NETWORK
            heappush(self._heap, (self.now + self.timeout_ms, number, node, ANY_LIFE, loss, None))

    def _hold_back(self, item: Item, missed: list[Item] | None, loss: Event | None) -> None:
        if missed is not None:
            missed.append(item)
        else:
            self.lose(loss)

    def lose(self, loss: Event | None) -> None:
        """Let the node that waits for a lost message time out after `timeout_ms`."""
        self._number += 1
        self._notice_loss(self._number, loss)

    # -- nodes

    def is_running(self, node: int) -> bool:
        """Whether a node is neither paused nor down."""
        return node not in self._away

    def life_of(self, node: int) -> int | None:
        """How often a node has crashed, or None while it is down. One that is paused is not down."""
        return None if self._away.get(node, []) is None else self._lives[node]

    def pause(self, node: int) -> None:
        """Pause a node that runs."""
        self._away[node] = []

    def resume(self, node: int) -> None:
        """Let a paused node do at once what it has missed."""
        for time, *item in self._away.pop(node) or ():
            heappush(self._heap, (max(time, self.now), *item))  # type: ignore[misc]

    def crash(self, node: int) -> None:
        """Crash a node that runs. Its timers are gone, and messages to it are lost."""
        self._away[node] = None
        self._lives[node] += 1

    def restart(self, node: int, event: Event) -> None:
        """Let a node that is down come back by an event, as soon as this is possible."""
        if self.perform(event):
            del self._away[node]
        elif self.error is None:
            self.after(RESTART_INTERVAL_MS, partial(self.restart, node, event))

    def jump_clock(self, node: int, ahead_ms: int) -> None:
        """Set the clock of a node forward or back. Its timers end when the clock shows their time, or at once."""
        self.clocks[node] = self.clocks.get(node, 0) + ahead_ms
        for items in (self._heap, self._away.get(node) or []):
            for position, (time, number, owner, life, event, loss) in enumerate(items):
                if owner == node and life != ANY_LIFE:
                    items[position] = max(time - ahead_ms, self.now), number, owner, life, event, loss
        heapify(self._heap)

    def set_cuts(self, *cuts: Links) -> None:
        """Cut these links, and no others."""
        self.cut = NO_LINKS.union(*cuts)
