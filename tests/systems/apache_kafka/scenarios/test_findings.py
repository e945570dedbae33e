"""Findings as scenarios. Each loses an acknowledged record on Apache Kafka 4.4.0, and its control does not."""

import pytest

from logproof.checkers.simulator.scripted.cluster import RunDoesNotHold
from logproof.simulator import ElectLeader, Isolate, Kill, Leader, MoveReplicas, Pause, explain, start_cluster
from logproof.systems.apache_kafka.scenarios.stage import stage_for

pytestmark = [pytest.mark.real, pytest.mark.usefixtures("on_kafka")]
LEADER = Leader("orders")


def returning_leader(*, is_control):
    """In the control, broker 0 hears of each election at once."""
    with start_cluster("orders", consumers=0) as cluster:
        cluster.send()
        cluster.apply(Isolate(1, from_=0))
        cluster.send(wait=False)
        cluster.run_for(5)  # broker 0 knows that broker 2 has message 1
        cluster.apply(Isolate(2, from_=0))
        cluster.apply(ElectLeader(LEADER, broker=1, unnoticed_ms=None if is_control else 80))
        cluster.run_until(lambda: cluster.replica(2).log == [0])  # broker 2 has truncated it
        cluster.apply(MoveReplicas(LEADER, replicas=(0, 2)))  # broker 0 leads again
        cluster.run_for(90)  # it reads both elections at once, and acknowledges message 1
        cluster.apply(Kill(0))
        cluster.run_until(lambda: cluster.partition().leader == 2)


def forgotten_expansion(*, is_control):
    """In the control, broker 0 reads the first growth of the ISR before it asks for the second one."""
    with start_cluster("orders", consumers=0) as cluster:
        cluster.send()
        fetch_of_1, fetch_of_2 = (cluster.hold("Fetch", sender=broker) for broker in (1, 2))
        cluster.apply(Pause((1, 2), duration_ms=300))
        cluster.run_for(500)  # only broker 0 is in the ISR
        fetch_of_1.deliver(within_ms=0)
        first_growth = cluster.hold("MetadataRecords", receiver=0)  # broker 0 knows of it from the response
        if is_control:
            first_growth.deliver()
        fetch_of_1 = cluster.hold("Fetch", sender=1)
        cluster.send(wait=False)
        cluster.run_for(5)
        cluster.apply(Isolate(2, from_=0))
        fetch_of_2.deliver(within_ms=0)  # broker 2 is at the high watermark, and lacks message 1
        second_growth = cluster.hold("AlterPartition")
        if not is_control:
            first_growth.deliver()  # broker 0 forgets that it is adding broker 2
        fetch_of_1.deliver()
        cluster.run_for(5)
        second_growth.deliver()
        cluster.apply(ElectLeader(LEADER, broker=2))


def deleted_divergence(*, is_control):
    """The control deletes nothing."""
    with start_cluster("orders", producers=2) as cluster:
        first, second = cluster.producers
        cluster.send(producer=first)
        cluster.apply(Isolate(0, duration_ms=50, from_=(1, 2)))
        cluster.send(producer=first, wait=False)
        cluster.run_for(5)  # only broker 0 has message 1, at offset 1
        cluster.apply(Pause(first))
        cluster.apply(Kill(0, duration_ms=700))
        cluster.send(producer=second)  # the next leader has message 2 at offset 1
        cluster.run_until(lambda: cluster.messages.consumed == [0, 2])
        if not is_control:
            cluster.delete_records(before_offset=2)
        cluster.run_until(lambda: cluster.partition().isr == {0, 1, 2})
        cluster.apply(ElectLeader(LEADER, broker=0))  # it takes the retry of message 1 for a duplicate


FINDINGS = returning_leader, forgotten_expansion, deleted_divergence


@pytest.mark.parametrize("scenario", FINDINGS)
def test_the_judge_finds_the_loss_and_names_its_finding(scenario, on_kafka):
    with pytest.raises(RunDoesNotHold, match="leaders_have_acknowledged_records") as failure:
        scenario(is_control=False)
    assert "orders-0 has message 1 at the offsets [], and not at 1" in str(failure.value)
    assert f"finding:    {scenario.__name__.replace('_', '-')}" in str(failure.value)
    with pytest.raises(RunDoesNotHold):  # and no skip, although only the reference can shrink a run
        explain(stage_for(on_kafka.argument).cluster)


@pytest.mark.parametrize("scenario", FINDINGS)
def test_the_control_holds(scenario):
    scenario(is_control=True)
