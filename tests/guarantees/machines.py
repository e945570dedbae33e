"""Hypothesis drives the whole reference cluster: its clients, its faults and its time.

After each step, the specs judge every event so far. At the end all faults stop, the cluster must converge, and the
history checkers, linearizability among them, judge what the clients saw.
"""

from dataclasses import replace

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from logproof.checkers.runs import random_runs, transactions
from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.judged_run import live
from logproof.checkers.runs.known_switches import NO_BUGS
from logproof.checkers.runs.random_runs import Order, Shape
from logproof.checkers.runs.users import Nobody
from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.faults import FATES, Faults
from logproof.checkers.simulation.world.links import NO_LINKS, both_ways
from logproof.checkers.simulation.world.world import World
from logproof.model.client import events as clients
from logproof.model.cluster import events

BROKERS = 3
NETWORK = Faults(tuple(1 + fate % 5 for fate in range(FATES)), timeout_ms=40)
EVENTS_AT_ONCE = 20
brokers = st.integers(0, BROKERS - 1)
durations_ms = st.sampled_from((20, 100, 400))
choice = st.integers(0, 11)
"""Picks one of up to four things."""


class Violation(AssertionError):
    """A judge refuses a run."""

    def __init__(self, result):
        super().__init__(result.wrong.problem)
        self.result = result


def cases_of(machine, guarantees):
    """The test case of a machine, with the guarantees that its judges decide in its id."""
    return [pytest.param(machine, id=f"{guarantees} {machine.__name__}")]


def pick(things, number):
    return things[number % len(things)]


class ClusterMachine(RuleBasedStateMachine):
    """Producers and consumers on three brokers, which crash, pause, are cut off, and lead in turn."""

    shape = Shape(topics=1, partitions=2, groups=0, brokers=BROKERS)
    presets = ("cluster",)
    """The known bugs of these kinds of runs concern it."""
    bugs = NO_BUGS
    run = None

    def draw_system(self, seed, choices):
        return random_runs.draw_system(seed, choices, Order("cluster", self.bugs, shape=self.shape))

    @initialize(seed=st.integers(0, 999))
    def start(self, seed):
        """The seed draws the configuration."""
        choices = choices_from_seed(seed)
        self.run = ClusterRun(self.draw_system(seed, choices))
        self.system, self.world = self.run.system, World(self.run, Nobody(), NETWORK, choices)
        self.let_time_pass(200)

    def require_right(self, wrong):
        if wrong is not None:
            run, self.run = self.run, None
            raise Violation(run.result(wrong))

    def happen(self, event, duration_ms=10):
        self.world.after(0, lambda: self.world.perform(event))
        self.let_time_pass(duration_ms)

    @rule(duration_ms=durations_ms)
    def let_time_pass(self, duration_ms):
        end_ms = self.world.now + duration_ms
        while self.world.now < end_ms:
            self.require_right(live(self.run, self.world, EVENTS_AT_ONCE))

    @rule(producer=choice, count=st.integers(1, 6), key=st.integers(0, 5), duration_ms=st.sampled_from((5, 40)))
    def produce(self, producer, count, key, duration_ms):
        self.happen(clients.Send(pick(self.system.senders, producer).number, count, "t", key), duration_ms)

    @rule(partition=choice, leader=brokers)
    def elect(self, partition, leader):
        self.happen(events.Elect(pick(sorted(self.run.cluster.partitions), partition), leader))

    @precondition(lambda self: self.run and self.world.now >= self.away_until_ms)
    @rule(broker=brokers, duration_ms=durations_ms, is_pause=st.booleans())
    def crash_or_pause(self, broker, duration_ms, is_pause):
        self.take_away(broker, duration_ms, self.world.pause_node if is_pause else self.world.crash_node)

    away_until_ms = 0

    def take_away(self, node, duration_ms, fault):
        """One node at a time. A broker comes back only once it is fenced."""
        self.world.after(0, lambda: fault(node, duration_ms))
        self.away_until_ms = self.world.now + duration_ms + 2 * self.run.settings.cluster.broker_session_timeout_ms
        self.let_time_pass(10)

    @rule(broker=brokers, from_clients=st.booleans())
    def cut(self, broker, from_clients):
        others = self.system.clients if from_clients else (*range(BROKERS), 100, 101, 102)
        self.world.cut = both_ways((broker, other) for other in others if other != broker)

    @precondition(lambda self: self.run and self.world.cut)
    @rule()
    def heal(self):
        self.world.cut = NO_LINKS

    def teardown(self):
        if self.run is not None:
            self.require_right(self.run.finish(self.world)[0])


class Replication(ClusterMachine):
    """One partition, so that each fault meets it. A broker may lose what it has not flushed."""

    shape = Shape(topics=1, partitions=1, groups=0, brokers=BROKERS)
    presets = ("replication", "controllers")

    @rule(broker=brokers, loss=st.integers(1, 3))
    def restart_uncleanly(self, broker, loss):
        self.world.perform(events.Fence(broker))
        self.happen(events.Restart(broker, loss))


class Offsets(ClusterMachine):
    """A group whose members commit with each poll."""

    shape = Shape(topics=1, partitions=2, groups=1, brokers=BROKERS)
    presets = ()

    def draw_system(self, seed, choices):
        system = super().draw_system(seed, choices)
        groups = tuple(replace(group, auto_commit_interval_ms=1) for group in system.cluster.groups)
        return replace(system, cluster=replace(system.cluster, groups=groups))

    def member(self, number):
        return pick([it.number for it in self.system.consumers if it.member is not None], number)

    @rule(member=choice)
    def poll_and_commit(self, member):
        self.happen(clients.Poll(self.member(member)))

    @rule(member=choice)
    def restart_member(self, member):
        self.happen(clients.RestartClient(self.member(member)))


class Rebalancing(Offsets):
    """Members also leave, join, and take too long."""

    presets = ("groups",)

    @rule(member=choice, duration_ms=st.sampled_from((100, 400)))
    def leave_and_join(self, member, duration_ms):
        self.happen(clients.Close(self.member(member), duration_ms))

    @rule(member=choice, duration_ms=st.sampled_from((100, 1200)))
    def hang(self, member, duration_ms):
        self.happen(clients.KeepBusy(self.member(member), duration_ms))


class Transactions(ClusterMachine):
    """Applications that consume, transform and produce, in either version."""

    presets = ("transactions",)

    def draw_system(self, seed, choices):
        return transactions.draw_system(seed, choices, Order("transactions", self.bugs, shape=self.shape))

    @rule(processor=choice, event=st.sampled_from((clients.AbortTransaction, clients.RestartClient, clients.TakeOver)))
    def abort_crash_or_replace(self, processor, event):
        self.happen(event(pick(self.system.processors, processor).number))

    @rule(processor=choice, duration_ms=st.sampled_from((100, 1200)))
    def hang(self, processor, duration_ms):
        self.happen(clients.KeepBusy(pick(self.system.processors, processor).number, duration_ms))
