"""The simulated world delivers, loses and delays what a system sends, and pauses and crashes its nodes."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import pairwise

from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.faults import FATES, LOST, REPEATED, Faults, without_faults
from logproof.checkers.simulation.world.world import World
from logproof.model.events import Effect, Event, Message, Timer


class Throw(Event, frozen=True):
    """A node throws the ball."""

    node: int


class Take(Throw, frozen=True):
    """The ball arrives."""


class Tick(Throw, frozen=True):
    """A second is over."""


@dataclass
class PingPong:
    """Two nodes that send each other a ball. Each also counts the seconds."""

    effects: list[Effect] = field(default_factory=lambda: [Message(0, 1, Take(1), Throw(0)), Timer(0, 1000, Tick(0))])
    performed: list[Event] = field(default_factory=list)
    nodes = mortals = (0, 1)
    request_interval_ms = 10

    def perform(self, event: Event, _now: int = 0) -> bool:
        """Throw the ball back, or count."""
        assert isinstance(event, Throw)
        name, node = event.method, event.node
        self.performed.append(event)
        if name == "tick":
            self.effects.append(Timer(node, 1000, Tick(node)))
        else:
            self.effects.append(Message(node, 1 - node, Take(1 - node), Throw(node)))
        return True

    def next_request(self) -> None:
        """Nobody asks for anything."""

    def restart(self, node: int) -> Event:
        """Begin to throw again."""
        return Throw(node)


def world_of(game: PingPong, faults: Faults, seed: int = 0) -> World:
    return World(game, game, faults, choices_from_seed(seed))


def test_messages_take_their_latency_and_timers_their_delay() -> None:
    game = PingPong()
    world = world_of(game, without_faults())
    world.run(1001)
    assert game.performed[:3] == [Take(1), Take(0), Take(1)]
    assert game.performed[-2:] == [Tick(0), Take(0)]  # the older of two events at the same time is first
    assert world.now == 1000
    assert [event for event, _ in world.plan] == game.performed


def test_a_lost_message_is_noticed_after_the_timeout() -> None:
    game = PingPong()
    world = world_of(game, replace(without_faults(), latencies_ms=(LOST,) * FATES, timeout_ms=30))
    world.run(3)
    assert game.performed == [Throw(0)] * 3
    assert world.now == 90


def test_a_repeated_message_arrives_twice() -> None:
    game = PingPong()
    game.perform = lambda event, _: not game.performed.append(event)  # type: ignore[method-assign] # nobody throws back
    world = world_of(game, replace(without_faults(), latencies_ms=(REPEATED,) * FATES))
    world.run(2)
    assert game.performed == [Take(1)] * 2


def test_no_message_passes_a_cut_link_until_the_faults_end() -> None:
    game = PingPong()
    faults = replace(without_faults(), partition_interval_ms=1, partition_ms_max=10**9, shapes=("one link",))
    world = world_of(game, faults)
    world.run(100)
    assert {event.method for event in game.performed[10:]} == {"throw", "tick"}
    world.calm_down()
    world.run(200)
    assert {event.method for event in game.performed[110:]} == {"take", "tick"}


def test_a_timer_ends_when_the_clock_of_its_node_shows_its_time() -> None:
    game = PingPong(effects=[Timer(0, 1000, Tick(0))])
    world = world_of(game, replace(without_faults(), jump_interval_ms=300, jump_ms_max=400))
    world.run(200)
    ticks = [now for _, now in world.plan]
    assert world.faults_seen["clock jump"] > 100
    assert all(later - tick >= 1000 for tick, later in pairwise(ticks))
    assert sum(later - tick == 1000 for tick, later in pairwise(ticks)) > 100  # after the others, it has just jumped


def test_a_paused_node_does_later_what_it_has_missed_and_a_crashed_one_loses_it() -> None:
    game = PingPong()
    world = world_of(game, replace(without_faults(), pause_interval_ms=40, crash_interval_ms=200), seed=1)
    world.run(2000)
    ticks = [now for event, now in world.plan if event.method == "tick"]
    restarts = [event for event in game.performed if event.method == "throw"]
    assert restarts
    assert all(later - tick >= 1000 for tick, later in pairwise(ticks))
    assert [event for event, _ in world.plan] == game.performed
