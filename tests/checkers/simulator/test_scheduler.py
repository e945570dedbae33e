"""The scheduler delivers, loses and delays what a system sends, and pauses and crashes its nodes."""

from dataclasses import dataclass, field
from itertools import pairwise

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.simulator.network.scheduler import DELIVERY_OUTCOMES, LOST, REPEATED, Scheduler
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
    """Two nodes that send each other a ball. The first also counts the seconds."""

    effects: list[Effect] = field(default_factory=lambda: [Message(0, 1, Take(1), Throw(0)), Timer(0, 1000, Tick(0))])

    def perform(self, event, _now=0):
        node = event.node
        is_tick = isinstance(event, Tick)
        self.effects.append(
            Timer(node, 1000, event) if is_tick else Message(node, 1 - node, Take(1 - node), Throw(node))
        )
        return True


def scheduler_of(game, **settings):
    scheduler = Scheduler(choices_from_seed(0))
    vars(scheduler).update(settings, shell=game)
    scheduler.schedule_effects()
    return scheduler


def performed(scheduler):
    return [event for event, _ in scheduler.events]


def test_messages_take_their_latency_and_timers_their_delay():
    scheduler = scheduler_of(PingPong())
    scheduler.run(1001)
    assert performed(scheduler)[:3] == [Take(1), Take(0), Take(1)]
    assert performed(scheduler)[-2:] == [Tick(0), Take(0)]  # the older of two events at the same time is first
    assert scheduler.now == 1000


def test_a_run_until_a_time_ends_exactly_then():
    scheduler = scheduler_of(PingPong([Timer(0, 1000, Tick(0))]))
    scheduler.run(until_ms=2500)
    assert (scheduler.events, scheduler.now) == ([(Tick(0), 1000), (Tick(0), 2000)], 2500)


def test_a_lost_message_is_noticed_after_the_timeout():
    scheduler = scheduler_of(PingPong(), delivery_outcomes=(LOST,) * DELIVERY_OUTCOMES, timeout_ms=30)
    scheduler.run(3)
    assert (performed(scheduler), scheduler.now) == ([Throw(0)] * 3, 90)


def test_a_repeated_message_arrives_twice():
    game = PingPong()
    game.perform = lambda *_: True  # nobody throws back
    scheduler = scheduler_of(game, delivery_outcomes=(REPEATED,) * DELIVERY_OUTCOMES)
    scheduler.run(2)
    assert performed(scheduler) == [Take(1)] * 2


def test_no_message_passes_a_cut_link_until_it_is_connected():
    scheduler = scheduler_of(PingPong(), cut=frozenset({(0, 1)}))
    scheduler.run(100)
    assert {type(event) for event in performed(scheduler)} == {Throw, Tick}
    scheduler.set_cuts()
    scheduler.run(2000)
    assert {type(event) for event in performed(scheduler)[110:]} == {Take, Tick}


def test_a_timer_ends_when_the_clock_of_its_node_shows_its_time():
    scheduler = scheduler_of(PingPong([Timer(0, 1000, Tick(0))]))
    for ahead_ms in (300, -700, 0):
        scheduler.jump_clock(0, ahead_ms)
        scheduler.run(len(scheduler.events) + 1)
    assert [later - tick for (_, tick), (_, later) in pairwise(scheduler.events)] == [1000, 1000]
    assert scheduler.now == 3400


def test_a_timer_that_a_paused_node_has_missed_waits_for_a_clock_that_was_set_back():
    scheduler = scheduler_of(PingPong([Timer(0, 1000, Tick(0))]))
    scheduler.pause(0)
    scheduler.run(until_ms=1100)
    scheduler.jump_clock(0, -300)
    scheduler.resume(0)
    scheduler.run(1)
    assert (scheduler.now, scheduler.events) == (1300, [(Tick(0), 1000)])


def test_a_paused_node_does_later_what_it_has_missed_and_a_crashed_one_loses_it():
    scheduler = scheduler_of(PingPong([Timer(0, 1000, Tick(0))]))
    scheduler.pause(0)
    scheduler.run(until_ms=1500)
    scheduler.resume(0)
    scheduler.run(until_ms=2000)
    scheduler.crash(0)
    scheduler.restart(0, Tick(0))
    scheduler.run(until_ms=3500)
    assert [now for _, now in scheduler.events] == [1500, 2000, 3000]


def test_an_interceptor_takes_an_event_out():
    scheduler = scheduler_of(PingPong(), interceptors={Take: [lambda event: event.node == 1]})
    scheduler.run(until_ms=1000)
    assert performed(scheduler) == [Take(1), Tick(0)]
