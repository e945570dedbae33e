"""The log: one order in a partition, crash recovery, indexes, compaction, retention, the format, and reads.

pytest tests/guarantees/test_log.py -v
pytest tests/guarantees -k LOG-1

Each scenario runs on the reference cluster. The docstring of `test_offsets.py` says how to read one.
"""

import pytest
from hypothesis.stateful import rule

from logproof import check_history
from logproof.model.cluster import events
from logproof.simulator import ElectLeader, Isolate, Kill, Leader, Pause, Role, Topic, explain, start_cluster
from logproof.testing.strategies import run_under_faults
from tests.guarantees.cases import checks_of
from tests.guarantees.components import drive_components
from tests.guarantees.drawn_faults import with_drawn_faults
from tests.guarantees.machines import ClusterMachine, brokers, cases_of
from tests.guarantees.scenarios import scenario


@scenario("LOG-1.final", fails_with="retry_acknowledged_at_log_end")
def test_a_committed_record_never_changes():
    with start_cluster("orders") as cluster:
        cluster.send()
        (producer,) = cluster.producers
        cluster.apply(Isolate(0, duration_ms=100, from_=producer, only="sent"))  # the leader's response is lost
        cluster.send()  # so the producer sends message 1 twice

        assert cluster.replica(0).log == [0, 1]
        assert cluster.acknowledged_offsets == {0: 0, 1: 1}


@scenario("LOG-1.read", fails_with="fetch_returns_nothing")
def test_a_consumer_gets_all_committed_records():
    with start_cluster("orders") as cluster:
        cluster.send(3)
        cluster.apply(Kill(Leader("orders")))
        cluster.send(2)
        cluster.run_for(1000)

        assert cluster.messages.consumed == [0, 1, 2, 3, 4]


@scenario("LOG-2.total", fails_with="offsets_counted_in_batch")
def test_all_readers_see_the_same_order():
    compacted = Topic("orders", replicas=(0, 1, 2), is_compacted=True)
    with start_cluster(compacted, consumers=2, producer_settings={"batch_size": 1000}) as cluster:
        early, late = cluster.consumers
        cluster.apply(Pause(late, duration_ms=1000))
        cluster.send(key=1)
        cluster.send(3, key=2)  # one batch, of which compaction keeps the last record
        cluster.run_for(2000)

        assert cluster.polled_by(early) == [(0, 0), (1, 1), (2, 2), (3, 3)]  # each offset with its message
        assert cluster.polled_by(late) == [(0, 0), (3, 3)]


@scenario("LOG-2.sent", fails_with="newest_batch_goes_first")
def test_records_are_in_the_order_in_which_they_were_sent():
    with start_cluster("orders") as cluster:
        cluster.send(8, wait=False)  # eight batches, of which five may be in flight
        cluster.hold("Produce")  # the first is held back
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.run_for(1000)

        assert cluster.replica(1).log == [0, 1, 2, 3, 4, 5, 6, 7]


@scenario("LOG-3.epoch", fails_with="divergence_never_checked")
def test_logs_that_share_an_epoch_at_an_offset_are_equal_up_to_there():
    with start_cluster("orders", acks=1, allow=["lost_write"]) as cluster:
        cluster.apply(Isolate(0))
        cluster.send()  # only broker 0 has message 0
        cluster.apply(Isolate(0, from_=Role.CLIENTS))
        cluster.send()  # the next leader gets messages 1 and 2
        cluster.send()
        cluster.end_faults()
        cluster.run_for(500)

        assert cluster.replica(0).epochs[1] == cluster.replica(1).epochs[1]
        assert cluster.replica(0).log == cluster.replica(1).log == [1, 2]


@scenario("LOG-3.agree", fails_with="divergence_never_checked")
def test_replicas_agree_below_their_high_watermarks():
    with start_cluster("orders", acks=1, allow=["lost_write"]) as cluster:
        cluster.apply(Isolate(0))
        cluster.send()  # only broker 0 has message 0, above its high watermark
        cluster.apply(Isolate(0, from_=Role.CLIENTS))
        cluster.send()  # the next leader commits message 1 at the same offset
        cluster.end_faults()
        cluster.run_until(lambda: cluster.replica(0).high_watermark == 1)

        assert cluster.replica(0).log == cluster.replica(1).log == [1]


@scenario("LOG-7.forward", fails_with=None)
def test_the_log_start_never_goes_back():
    with start_cluster(Topic("orders", replicas=(0, 1, 2), retention_ms=60_000)) as cluster:
        cluster.send(3)
        log_starts = cluster.watch(lambda: cluster.replica(0).log_start_offset)
        cluster.apply(Isolate(1, duration_ms=100, from_=0))
        cluster.delete_records(before_offset=2)  # broker 1 does not hear of that
        cluster.run_for(20)
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.run_for(500)

        assert cluster.replica(1).log_start_offset == 0
        assert log_starts == [0, 2]  # broker 0 follows broker 1, but keeps its own start


@scenario("LOG-7.bound", fails_with="retention_beyond_high_watermark")
def test_the_log_start_never_passes_the_high_watermark():
    with start_cluster(Topic("orders", replicas=(0, 1, 2), retention_ms=100)) as cluster:
        cluster.send()
        cluster.apply(Pause((1, 2)))
        cluster.send(wait=False)  # message 1 can't be committed
        cluster.run_for(500)  # both messages are older than the retention

        assert cluster.replica(0).log == [1]
        assert cluster.replica(0).log_start_offset == cluster.replica(0).high_watermark == 1


@with_drawn_faults(about="LOG-2", fails_with="retry_acknowledged_at_log_end")
def test_whatever_faults_hypothesis_draws_sends_and_polls_are_linearizable(data):
    cluster = start_cluster("orders", consumers=2)
    run_under_faults(cluster, data)
    cluster.heal()

    assert check_history(cluster.history, model="log").linearizability.verdict == "holds"
    assert cluster.violation is None, explain(cluster)


class Log(ClusterMachine):
    """Besides, retention and compaction go over the logs."""

    profiles = ("cluster",)
    control = "high_watermark_is_furthest"

    @rule(broker=brokers)
    def clean_logs(self, broker):
        self.happen(events.CheckLogs(broker))


@pytest.mark.parametrize("machine", cases_of(Log))
def test_whatever_hypothesis_does_to_the_cluster(machine, drive):
    drive(machine)


test_whatever_hypothesis_does_to_a_component = drive_components("LOG", examples=4)


@pytest.mark.parametrize("check", checks_of("LOG"))
def test_evidence(check, verify):
    """All checks of `logproof verify` in this area: the smaller specs, the ablations, the histories and the proofs."""
    verify(check)
