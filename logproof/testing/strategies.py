"""Strategies of Hypothesis for the faults that a cluster of `start_cluster` can have right now.

@given_faults()
def test_no_acknowledged_record_is_lost(data):
    with start_cluster("orders") as cluster:
        cluster.send(3, wait=False)
        cluster.apply(data.draw(possible_faults(cluster)))
        cluster.run_for(500)
    assert cluster.messages.lost == []
"""

from collections.abc import Callable, Iterator
from typing import Final

from hypothesis import HealthCheck, event, given, settings
from hypothesis import strategies as st

from logproof.checkers.simulator.scripted.argument_types import checks_types
from logproof.checkers.simulator.scripted.calls.work import GROUP
from logproof.simulator import (
    Action,
    Coordinator,
    ElectLeader,
    Isolate,
    Kill,
    Leader,
    Network,
    Pause,
    Role,
    ScriptedCluster,
)

__all__ = ["given_faults", "possible_faults", "run_under_faults"]

DURATIONS_MS: Final = 20, 150, 400
"""Too short to be noticed, long enough for some retries, and longer than the sessions of `cluster_with`."""
SEND_INTERVAL_MS: Final = 20
LATENCY_MS: Final = 5


def given_faults(examples: int = 20) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Decorate a test with the parameter `data`, from which it draws. Hypothesis sets its runs no deadline."""
    if type(examples) is not int or examples < 1:
        raise ValueError(f"examples={examples!r}: must be a whole number from 1 on, as in @given_faults()")
    patient = settings(
        max_examples=examples, deadline=None, suppress_health_check=[HealthCheck.too_slow], report_multiple_bugs=False
    )
    return lambda test: patient(given(data=st.data())(test))


@checks_types
def possible_faults(cluster: ScriptedCluster) -> st.SearchStrategy[Action]:
    """A fault that `cluster.apply` takes now, and that ends by itself. Draw it right before you apply it.

    A broker, a member, or a controller of a quorum is cut off, paused or killed, or another replica is elected.
    A broker is killed only while all replicas are in sync, since no partition has to survive the loss of several.
    """
    kinds = [st.sampled_from(faults) for faults in faults_by_kind(cluster) if faults]
    return st.one_of(kinds)


def faults_by_kind(cluster: ScriptedCluster) -> Iterator[list[Action]]:
    roles = cluster.state.roles
    is_running = cluster.scheduler.is_running
    brokers = list(filter(is_running, roles[Role.BROKERS]))
    controllers = roles[Role.CONTROLLERS] if cluster.state.system.cluster.quorum else ()
    others = list(filter(is_running, (*cluster.members, *controllers)))
    states = cluster.cluster.metadata.partitions.values()
    are_in_sync = len(brokers) == len(roles[Role.BROKERS]) and all(len(one.isr) == len(one.replicas) for one in states)
    yield [Isolate(node, ms) for node in roles[Role.BROKERS] for ms in DURATIONS_MS]
    yield [Pause(node, ms) for node in brokers for ms in DURATIONS_MS]
    yield [Kill(node, ms) for node in brokers for ms in DURATIONS_MS if are_in_sync]
    yield [Pause(node, ms) for node in others for ms in DURATIONS_MS]
    yield [Kill(node, ms) for node in others for ms in DURATIONS_MS]
    places = (cluster.state.log_tracker.places[number] for number in cluster.state.log_tracker.keys)
    yield [one for place in places for one in elections(cluster, Leader(place.topic, place.partition))]
    if cluster.members:
        yield elections(cluster, Coordinator(GROUP))


def elections(cluster: ScriptedCluster, target: Leader | Coordinator) -> list[Action]:
    """Each other replica of the ISR, unless a controller has yet to commit its last decision."""
    partition = target.partition(cluster.state)
    controllers = cluster.cluster.controllers
    active = controllers.active(controllers.newest)
    if partition is None or partition.newest.leader is None or not active:
        return []
    if active.metadata.partitions.get(partition.id) != partition.newest:
        return []
    return [ElectLeader(target, broker) for broker in sorted(partition.newest.isr - {partition.newest.leader})]


@checks_types
def run_under_faults(
    cluster: ScriptedCluster, data: st.DataObject, faults_max: int = 4, duration_ms: int = 800
) -> None:
    """A producer sends all the time, while up to so many drawn faults strike. Each message takes up to 5 ms."""
    ticks = max(duration_ms // SEND_INTERVAL_MS, 1)
    tick_lists = st.lists(st.integers(0, ticks - 1), min_size=1, max_size=faults_max)
    strikes = data.draw(tick_lists, label=f"the times of the faults, in steps of {SEND_INTERVAL_MS} ms")
    cluster.apply(Network(latency_ms=LATENCY_MS))
    for tick in range(ticks):
        for _ in range(strikes.count(tick)):
            fault = data.draw(possible_faults(cluster), label=f"at {cluster.now} ms")
            event(type(fault).__name__)
            cluster.apply(fault)
        if any(not one.pending and cluster.scheduler.is_running(one.number) for one in cluster.deployment.senders):
            cluster.send(wait=False)
        cluster.run_for(SEND_INTERVAL_MS)
