"""Hypothesis drives the whole reference cluster: its clients, its faults and its time.

After each step, the specs check every event so far. At the end all faults stop, the cluster must converge, and the
history checkers, linearizability among them, check what the clients saw.
"""

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule, run_state_machine_as_test

from logproof.checkers.reference.fuzzers import CLUSTER_GUARANTEES
from logproof.checkers.simulator.bugs import NO_BUGS, bugs_of
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client import events as clients
from logproof.model.cluster import events
from logproof.simulator import Isolate, Network, Pause, Role, Scenario, Stop
from tests.guarantees.driving import gate_settings, with_gate_seed

BROKERS = 3
EXAMPLES = 6
STEPS = 20
brokers = st.integers(0, BROKERS - 1)
durations_ms = st.sampled_from((20, 100, 400))
choice = st.integers(0, 11)
"""Picks one of up to four things."""


class Violated(AssertionError):
    """A check refuses a run."""

    def __init__(self, result):
        super().__init__(str(result.violation))
        self.result = result


def cases_of(machine):
    """The test case of a machine. It has the properties of the fuzzers, and supports what these have counted."""
    return [pytest.param(machine, id=machine.__name__, marks=pytest.mark.guarantees(*sorted(CLUSTER_GUARANTEES)))]


def run_machine(machine, bug=None, **overrides):
    """Let Hypothesis drive a machine. Returns the result of the simplest failing run, or None."""
    with_bug = type(machine.__name__, (machine,), {"bugs": bugs_of(bug)})
    limits = settings(gate_settings(max_examples=EXAMPLES, stateful_step_count=STEPS), **overrides)
    try:
        run_state_machine_as_test(with_gate_seed(with_bug), settings=limits)
    except Violated as violation:
        return violation.result
    return None


def pick(things, number):
    return things[number % len(things)]


class ClusterMachine(RuleBasedStateMachine):
    """Producers and consumers on three brokers, which crash, pause, are cut off, and lead in turn."""

    size = Size(1, 2, 0, BROKERS, 0, 0)
    profiles = ()
    """The known bugs of these kinds of runs concern it."""
    control = None
    """The bug that it must catch within its default budget."""
    bugs = NO_BUGS
    run = None

    def draw_system(self, seed):
        return draw_scenario(seed, RunOptions("cluster", self.bugs, size=self.size)).system

    @initialize(seed=st.integers(0, 999))
    def start(self, seed):
        """The seed draws the configuration."""
        self.run = Simulation(Scenario(self.draw_system(seed), faults=[Network(5, timeout_ms=40)]), seed)
        self.system = self.run.deployment
        self.let_time_pass(200)
        self.produce(producer=0, count=3, key=seed, duration_ms=40)  # so that each fault meets records

    def require_right(self):
        if self.run.violations:
            run, self.run = self.run, None
            raise Violated(run.result)

    def happen(self, event, duration_ms=10):
        self.run.perform(event)
        self.let_time_pass(duration_ms)

    @rule(duration_ms=durations_ms)
    def let_time_pass(self, duration_ms):
        self.run.run_for(duration_ms)
        self.require_right()

    @rule(producer=choice, count=st.integers(1, 6), key=st.integers(0, 5), duration_ms=st.sampled_from((5, 40)))
    def produce(self, producer, count, key, duration_ms):
        self.happen(clients.Send(pick(self.system.senders, producer).number, count, "t", key), duration_ms)

    @rule(partition=choice, leader=brokers)
    def elect(self, partition, leader):
        self.happen(events.Elect(pick(sorted(self.run.cluster.partitions), partition), leader))

    @precondition(lambda self: self.run and all(map(self.run.scheduler.is_running, range(BROKERS))))
    @rule(broker=brokers, duration_ms=durations_ms, fault=st.sampled_from((Stop, Pause)))
    def stop_or_pause(self, broker, duration_ms, fault):
        self.run.apply(fault(broker, duration_ms))
        self.let_time_pass(10)

    @rule(broker=brokers, others=st.sampled_from((Role.CLIENTS, (Role.BROKERS, Role.CONTROLLERS))))
    def cut(self, broker, others):
        self.run.end_faults()
        self.run.apply(Isolate(broker, from_=others))

    @precondition(lambda self: self.run and self.run.scheduler.cut)
    @rule()
    def connect(self):
        self.run.end_faults()

    def teardown(self):
        if self.run is not None:
            self.run.heal(loses_members=True)
            self.require_right()
            for spec in self.run.spec_checkers:
                spec.count_steps()


class Transactions(ClusterMachine):
    """Applications that consume, transform and produce, in either version."""

    profiles = ("transactions",)
    control = "stable_before_replication"

    def draw_system(self, seed):
        return draw_scenario(seed, RunOptions("transactions", self.bugs, size=Size(1, 2, 0, BROKERS, None, 0))).system

    @rule(processor=choice, event=st.sampled_from((clients.AbortTransaction, clients.RestartClient, clients.TakeOver)))
    def abort_crash_or_replace(self, processor, event):
        self.happen(event(pick(self.system.processors, processor).number))

    @rule(processor=choice, duration_ms=st.sampled_from((100, 1200)))
    def hang(self, processor, duration_ms):
        self.happen(clients.KeepBusy(pick(self.system.processors, processor).number, duration_ms))
