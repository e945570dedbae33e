"""Faults that Hypothesis draws, and a run of a cluster under them."""

import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from logproof.simulator import (
    At,
    Coordinator,
    ElectLeader,
    Every,
    Isolate,
    Kill,
    Leader,
    Network,
    Pause,
    Scenario,
    Send,
    Simulation,
    cluster_with,
)
from tests.guarantees.driving import gate_settings, with_gate_seed

EXAMPLES = 8
RUN_MS = 1000
times = st.builds(At, st.integers(150, RUN_MS - 200))
durations_ms = st.sampled_from((20, 150, 400))
brokers = st.integers(0, 2)
broker_faults = st.one_of(
    st.builds(Isolate, brokers, durations_ms, when=times),
    st.builds(Kill, brokers, durations_ms, when=times),
    st.builds(Pause, brokers, durations_ms, when=times),
    st.builds(ElectLeader, st.just(Leader("orders")), when=times),
)
members = st.sampled_from((202, 203))
"""The nodes of a group of two, which follow those of the producer and of the consumer without a group."""
group_faults = st.one_of(
    st.builds(Kill, members, durations_ms, when=times),
    st.builds(Pause, members, durations_ms, when=times),
    st.builds(ElectLeader, st.just(Coordinator("g")), when=times),
    broker_faults,
)


def for_any(fault, *, about, fails_with):
    """Hypothesis gives the test a list of faults. `test_scenarios.py` checks that it finds the injected bug."""

    def decorate(test):
        drawing = given(faults=st.lists(fault, min_size=1, max_size=4))(test)
        drawing = gate_settings(max_examples=EXAMPLES)(with_gate_seed(drawing))
        drawing.fails_with = fails_with
        return pytest.mark.guarantees(about)(drawing)

    return decorate


def run_under(faults, *topics, **options):
    """A producer sends all the time, while some faults strike. Then they end, and the clients catch up."""
    for fault in faults:
        event(type(fault).__name__)
    workload = [Send(when=Every(20))]
    simulation = Simulation(Scenario(cluster_with(*topics, **options), workload, [Network(latency_ms=5), *faults]))
    simulation.run_for(RUN_MS)
    simulation.heal()
    return simulation
