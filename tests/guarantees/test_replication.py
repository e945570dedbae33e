"""Replication: no acknowledged record is lost, whichever replica is elected, and the ISR grows back.

pytest tests/guarantees/test_replication.py -v
pytest tests/guarantees -k REP-3

Each scenario runs on the reference cluster. The docstring of `test_offsets.py` says how to read one.
"""

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from logproof.checkers.simulator.options import Size
from logproof.model.cluster import events
from logproof.simulator import ElectLeader, Error, Isolate, Kill, Leader, Pause, Role, Topic, explain, start_cluster
from logproof.testing.strategies import run_under_faults
from tests.guarantees.cases import checks_of
from tests.guarantees.components import drive_components
from tests.guarantees.drawn_faults import with_drawn_faults
from tests.guarantees.machines import BROKERS, ClusterMachine, brokers, cases_of
from tests.guarantees.scenarios import scenario
from tests.usual_settings import SINGLE_RECORDS


@scenario("REP-1", fails_with="diverging_fetch_counts")
def test_every_replica_that_can_be_elected_has_each_acknowledged_record():
    with start_cluster("orders", producers=2) as cluster:
        first, second = cluster.producers
        cluster.apply(Isolate(0, duration_ms=100, from_=(1, 2)))
        cluster.send(producer=first, wait=False)  # broker 0 has message 0 at offset 0, and nobody else
        cluster.run_until(lambda: cluster.replica(0).log)
        cluster.apply(Isolate(first, duration_ms=500, from_=Role.BROKERS))
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.send(producer=second)  # broker 0 comes back meanwhile, and fetches from offset 1

        assert cluster.messages.acknowledged == [1]
        assert cluster.partition().isr == {0, 1, 2}
        assert [cluster.replica(broker).log for broker in (0, 1, 2)] == [[1], [1], [1]]


@scenario("REP-2.forward", fails_with="high_watermark_goes_back")
def test_the_high_watermark_of_a_leader_never_goes_back():
    with start_cluster("orders") as cluster:
        high_watermarks = cluster.watch(lambda: cluster.replica(0).high_watermark)
        cluster.apply(Kill(2, duration_ms=1000))
        cluster.send()
        cluster.send()
        cluster.apply(Kill(1))
        cluster.run_until(lambda: cluster.replica(2).log == [0, 1])  # broker 2 has fetched from offset 0

        assert cluster.partition().leader == 0
        assert high_watermarks == [0, 1, 2]


@scenario("REP-2.safe", fails_with="fetch_beyond_high_watermark")
def test_a_consumer_gets_only_records_that_are_never_lost():
    with start_cluster("orders") as cluster:
        cluster.send()
        cluster.apply(Pause((1, 2)))
        cluster.send(wait=False)
        cluster.run_for(150)

        assert cluster.replica(0).log == [0, 1]
        assert cluster.messages.consumed == [0]  # message 1 would be lost with broker 0


@scenario("REP-3", fails_with="high_watermark_is_furthest")
def test_the_isr_has_every_record_below_the_high_watermark():
    with start_cluster("orders") as cluster:
        cluster.apply(Pause(2))
        cluster.send(wait=False)
        cluster.run_for(100)
        assert cluster.replica(1).log == [0]
        assert cluster.replica(0).high_watermark == 0  # the leader waits for broker 2

        cluster.run_until(lambda: cluster.replica(0).high_watermark == 1)
        assert cluster.partition().isr == {0, 1}


@scenario("REP-4", fails_with="kip_101_lookup")
def test_a_follower_truncates_to_a_prefix_of_its_leader():
    with start_cluster("orders", acks=1, allow=["lost_write"]) as cluster:
        cluster.apply(Isolate(0, from_=(1, 2)))
        cluster.apply(Isolate(1, from_=2))
        cluster.send()  # broker 0 has message 0 at offset 0
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.send()  # broker 1 has message 1 at offset 0, in an epoch that broker 0 has no record of
        cluster.apply(ElectLeader(Leader("orders"), broker=0))
        cluster.end_faults()
        cluster.run_for(100)

        assert cluster.replica(1).log == cluster.replica(0).log == [0]


@scenario("REP-5.leader", fails_with="client_leader_epoch_ignored")
def test_a_broker_refuses_an_outdated_leader_epoch():
    with start_cluster("orders") as cluster:
        fetch = cluster.hold("Fetch")  # the consumer names the current leader epoch
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.apply(ElectLeader(Leader("orders"), broker=0))
        cluster.send()
        assert fetch.request.partitions[0].current_leader_epoch == cluster.replica(0).leader_epoch - 2

        assert fetch.deliver().partitions[0].error is Error.FENCED_LEADER_EPOCH


@scenario("REP-5.isr", fails_with="alter_partition_without_partition_epoch")
def test_the_controller_refuses_an_outdated_change_of_the_isr():
    with start_cluster("orders") as cluster:
        cluster.apply(Isolate(2, from_=0))
        cluster.send(wait=False)
        change = cluster.hold("AlterPartition")
        assert change.request.isr == {0, 1}
        cluster.apply(Isolate(0, from_=Role.CONTROLLERS, only="received"))  # the leader hears no news
        cluster.apply(Pause(1, duration_ms=400))  # the controller removes broker 1 from the ISR
        cluster.run_for(500)

        assert change.deliver().error is Error.INVALID_UPDATE_VERSION
        assert cluster.partition().isr == {0, 2}


@scenario("REP-5.fenced", fails_with="fenced_replica_rejoins_isr")
def test_no_fenced_broker_is_in_an_isr():
    with start_cluster("orders") as cluster:
        cluster.apply(Isolate(2, from_=Role.CONTROLLERS, only="sent"))  # broker 2 is fenced, but goes on fetching
        change = cluster.hold("AlterPartition")
        assert change.request.isr == {0, 1, 2}

        assert change.deliver().error is Error.INELIGIBLE_REPLICA
        assert cluster.partition().isr == {0, 1}


@scenario("REP-6.commit", fails_with="append_below_min_isr")
def test_nothing_is_committed_below_min_insync_replicas():
    with start_cluster(Topic("orders", replicas=(0, 1, 2), min_insync_replicas=2)) as cluster:
        cluster.apply(Kill((1, 2)))
        cluster.run_until(lambda: cluster.partition().isr == {0})
        cluster.run_for(10)  # the leader hears of it
        cluster.send(wait=False)
        response = cluster.hold("Produce").deliver()

        assert cluster.replica(0).log == []
        assert response.partitions[0].error is Error.NOT_ENOUGH_REPLICAS


@scenario("REP-6.loss", fails_with="last_replica_standing")
def test_fewer_crashes_than_min_insync_replicas_lose_nothing():
    with start_cluster(Topic("orders", replicas=(0, 1, 2), min_insync_replicas=2)) as cluster:
        cluster.send(3)
        cluster.apply(Pause((1, 2)))
        cluster.run_until(lambda: cluster.partition().isr == {0})
        cluster.apply(Kill(0, loses="disk"))  # the last replica in the ISR comes back empty
        cluster.end_faults()
        cluster.run_for(1000)

        assert cluster.partition().leader in {1, 2}  # an eligible leader replica (KIP-966)
        assert cluster.messages.stored == [0, 1, 2]


@scenario("REP-7", fails_with="former_leader_keeps_leading")
def test_each_leader_epoch_has_one_leader():
    with start_cluster("orders") as cluster:
        cluster.apply(Isolate(0))
        cluster.run_until(lambda: cluster.replica(1).leads)
        assert cluster.replica(0).leads  # it has not heard of the election
        assert cluster.replica(0).leader_epoch < cluster.replica(1).leader_epoch

        cluster.end_faults()
        cluster.run_until(lambda: cluster.replica(0).leader_epoch == cluster.replica(1).leader_epoch)
        assert not cluster.replica(0).leads


@scenario("REP-8.leader", fails_with="unfenced_only_at_log_end")
def test_after_the_faults_a_partition_gets_a_leader():
    with start_cluster("orders", controllers=3) as cluster:
        cluster.apply(Pause((0, 1, 2)))
        cluster.run_until(lambda: cluster.partition().leader is None)
        cluster.end_faults()
        cluster.run_for(1000)

        assert cluster.partition().leader is not None


@scenario("REP-8.writes", fails_with="failures_not_reported")
def test_after_the_faults_each_write_has_its_outcome():
    settings = {"delivery_timeout_ms": 500, "request_timeout_ms": 200, "enable_idempotence": False}
    with start_cluster("orders", producer_settings=SINGLE_RECORDS | settings) as cluster:
        (producer,) = cluster.producers
        cluster.send()
        cluster.apply(Isolate(producer, duration_ms=1000, from_=Role.BROKERS))
        cluster.send(wait=False)  # this one times out
        cluster.run_for(1200)
        assert cluster.pending_sends(producer) == 0

        cluster.send()
        assert cluster.messages.acknowledged == [0, 2]


@scenario("REP-8.isr", fails_with="unfenced_only_at_log_end")
def test_after_the_faults_every_replica_returns_to_the_isr():
    with start_cluster("orders", controllers=3) as cluster:
        cluster.apply(Kill(2))
        cluster.send(3)
        assert cluster.partition().isr == {0, 1}

        cluster.end_faults()
        cluster.run_for(1000)
        assert cluster.partition().isr == {0, 1, 2}


@with_drawn_faults(about="REP-1", fails_with="high_watermark_is_furthest")
def test_whatever_faults_hypothesis_draws_no_acknowledged_record_is_lost(data):
    cluster = start_cluster("orders")
    run_under_faults(cluster, data)
    cluster.heal()

    messages = cluster.messages
    assert messages.acknowledged
    assert set(messages.acknowledged) <= set(messages.stored)
    assert cluster.violation is None, explain(cluster)


class Replication(ClusterMachine):
    """One partition, so that each fault meets it. A broker may lose what it has not flushed."""

    size = Size(1, 1, 0, BROKERS, 0, 0)
    profiles = ("replication", "controllers")
    control = "divergence_never_checked"

    @rule(broker=brokers, loss=st.integers(1, 3))
    def restart_uncleanly(self, broker, loss):
        self.run.perform(events.Fence(broker))
        self.happen(events.Restart(broker, loss))


@pytest.mark.parametrize("machine", cases_of(Replication))
def test_whatever_hypothesis_does_to_the_cluster(machine, drive):
    drive(machine)


test_whatever_hypothesis_does_to_a_component = drive_components("REP", examples=4)


@pytest.mark.parametrize("check", checks_of("REP"))
def test_evidence(check, verify):
    """All checks of `logproof verify` in this area: the smaller specs, the ablations, the histories and the proofs."""
    verify(check)
