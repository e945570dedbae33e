"""The checks of Apache Kafka's brokers, on states that stand in for those of a JVM."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from logproof.checkers.reference.replication.fuzzers.controller.calls import Partition
from logproof.checkers.results.violation import PropertyViolated
from logproof.systems.apache_kafka.classes.brokers.aimed_faults import AimedRun
from logproof.systems.apache_kafka.classes.brokers.cluster import TOPIC, TRANSACTIONS_TOPIC, Cluster, KafkaBrokers
from logproof.systems.apache_kafka.classes.brokers.producers import TIMED_OUT, TransactionalProducer, produce_records
from logproof.systems.apache_kafka.classes.brokers.purge import play_purge
from logproof.systems.apache_kafka.classes.brokers.requests import Requests
from logproof.systems.apache_kafka.classes.brokers.state import Entry, Replica, ServedFetch, State


def state_of(offset, isr, high_watermark=0):
    """Broker 0 leads two replicas, and has one record."""
    partition = Partition(0, 0, offset, (0, 1), frozenset(isr), frozenset(), frozenset(), frozenset())
    served = ((0, "r1"),) if high_watermark else ()
    leader = Replica(leads=True, high_watermark=high_watermark, log=(Entry("r1", 0, -1),), served=served)
    fetches = (ServedFetch(1, 0, broker_epoch=0, leader_epoch=0, offset=1, last_epoch=0),) if high_watermark else ()
    return State({TOPIC: partition}, (leader, None, None), (), (), metadata_offset=offset, served_fetches=fetches)


class StandIn(SimpleNamespace):
    """Responds to each event with `state`."""

    def perform(self, event):
        self.events.append(event)
        return self.state


def cluster_with(min_isr):
    jvm = StandIn(folder="", events=[], state=state_of(1, {0, 1}))
    cluster = Cluster(jvm, log_step=lambda _: None, min_isr=min_isr)
    cluster.read_metadata(0)
    return jvm, cluster


def test_a_leader_that_reads_of_too_small_an_isr_may_not_commit():
    jvm, cluster = cluster_with(min_isr=2)
    jvm.state = state_of(2, {0})
    cluster.fence(1)
    jvm.state = state_of(2, {0}, high_watermark=1)
    with pytest.raises(PropertyViolated, match="commits_need_min_isr"):
        cluster.read_metadata(0)


def test_a_leader_that_lags_may_commit_with_its_old_isr():
    jvm, cluster = cluster_with(min_isr=2)
    jvm.state = state_of(2, {0})
    cluster.fence(1)
    jvm.state = state_of(2, {0}, high_watermark=1)
    cluster.poll(0)
    assert len(cluster.logs.committed) == 1
    assert cluster.replicas.refusal.violation is None


@pytest.mark.parametrize(("min_isr", "is_removed"), [(1, True), (2, False)])
def test_one_of_two_replicas_is_added_anew_if_it_can_be_spared(min_isr, is_removed):
    jvm, cluster = cluster_with(min_isr)
    cluster.add_anew(TOPIC, 1)
    assert any(event.get("target") == (0,) for event in jvm.events) == is_removed


@pytest.mark.real
def test_a_follower_fetches_again_after_a_truncation_that_removes_only_an_epoch(kafka_build):
    with KafkaBrokers(kafka_build) as jvm:
        cluster = Cluster(jvm, log_step=lambda _: None)
        cluster.create_topic(TOPIC, (0, 1, 2))
        cluster.read_metadata(0)
        cluster.request(0, "Produce", value="r1")
        cluster.elect(TOPIC, 1)
        cluster.elect(TOPIC, 0)
        rounds = AimedRun(cluster, produce_records(), aims=())
        rounds.settle()  # broker 0 has written nothing in its second epoch
        cluster.elect(TOPIC, 2)
        cluster.read_metadata(2)
        cluster.request(2, "Produce", value="r2")
        rounds.settle()
        assert [entry.value for entry in cluster.state.replicas[0].log] == ["r1", "r2"]


@pytest.mark.real
@pytest.mark.parametrize("deletes", [False, True])
def test_after_a_deletion_kafka_acknowledges_a_retry_at_the_offset_of_another_record(kafka_build, deletes):
    """The finding deleted-divergence. Without the deletion, the former leader truncates its log."""
    retried = {"value": "retried", "producer_id": 7, "epoch": 0, "sequence": 0}
    with KafkaBrokers(kafka_build) as jvm:
        cluster = Cluster(jvm, log_step=print)
        rounds = AimedRun(cluster, produce_records(), aims=())
        cluster.create_topic(TOPIC, (0, 1, 2))
        rounds.settle()
        cluster.request(0, "Produce", **retried)
        cluster.stop(0)  # before a follower has fetched the batch
        rounds.play(10)
        other = cluster.request(cluster.leader(), "Produce", value="other")
        rounds.play(10)
        assert (cluster.responses[other].error, cluster.responses[other].offset) == ("NONE", 0)
        if deletes:
            cluster.delete_records()
        cluster.restart(0)
        cluster.unfence(0)
        rounds.play(10)
        cluster.elect(TOPIC, 0)
        rounds.play(10)
        if deletes:
            with pytest.raises(PropertyViolated, match="retried is acknowledged at the offset of the committed record"):
                cluster.request(0, "Produce", **retried)
            assert cluster.logs.finding == "deleted-divergence"
        else:
            cluster.request(0, "Produce", **retried)
            rounds.settle()
            assert cluster.logs.acknowledged == {0: "other", 1: "retried"}


@pytest.mark.real
@pytest.mark.parametrize("deletes", [False, True])
@pytest.mark.parametrize("lost", [1, 3])
def test_after_a_deletion_within_a_batch_a_former_leader_stops_replicating(kafka_build, deletes, lost):
    """The finding deleted-divergence. The log starts at offset 2, within a batch of the new leader."""
    with KafkaBrokers(kafka_build) as jvm:
        cluster = Cluster(jvm, log_step=print)
        rounds = AimedRun(cluster, produce_records(), aims=())
        cluster.create_topic(TOPIC, (0, 1, 2))
        rounds.settle()
        cluster.request(0, "Produce", value="first")  # a follower with an empty log would begin anew
        rounds.settle()
        cluster.request(0, "Produce", value="lost", count=lost)
        cluster.stop(0)
        rounds.play(10)
        cluster.request(cluster.leader(), "Produce", value="other", count=3)
        rounds.play(10)
        if deletes:
            cluster.delete_records(kept=2)
        rounds.heal()
        cluster.request(cluster.leader(), "Produce", value="next")
        with pytest.raises(PropertyViolated, match=r"ISR \[1, 2\]") if deletes else nullcontext():
            rounds.settle()
        assert cluster.logs.finding == ("deleted-divergence" if deletes else None)


@pytest.mark.real
@pytest.mark.parametrize(("deletion", "hangs"), [(None, False), ("before", False), ("after", True)])
def test_a_former_leader_misses_a_commit_marker_that_is_deleted(kafka_build, deletion, hangs):
    """The finding deleted-divergence: the former leader has a record at the offset of the marker."""
    records = iter([1, 0])
    choices = SimpleNamespace(choose=lambda *_: next(records), pick=lambda *_: deletion, flag=lambda _: True)
    with KafkaBrokers(kafka_build) as jvm:
        cluster = Cluster(jvm, log_step=print)
        rounds = AimedRun(cluster, produce_records(), aims=())
        cluster.create_topic(TOPIC, (0, 1, 2))
        cluster.create_topic(TRANSACTIONS_TOPIC, (1, 2, 0))
        rounds.settle()
        play_purge(Requests(rounds, version=2), choices)
        cluster.request(0, "Produce", value="later")
        rounds.settle()
        _, fetched = cluster.read_committed()
    assert ((2, "later") not in fetched.records) == hangs


@pytest.mark.real
@pytest.mark.parametrize("reads_in_between", [False, True])
def test_a_leader_that_reads_the_state_of_its_request_forgets_the_new_member(kafka_build, reads_in_between):
    """The finding forgotten-expansion."""

    def deliver(kind, sender):
        for message in cluster.state.messages:
            if (message.kind, message.sender) == (kind, sender):
                cluster.deliver(message)

    def fetch(follower):
        cluster.poll(follower)
        deliver("Fetch", follower)
        deliver("FetchResponse", follower)

    with KafkaBrokers(kafka_build) as jvm:
        cluster = Cluster(jvm, log_step=print)
        rounds = AimedRun(cluster, produce_records(), aims=())
        cluster.create_topic(TOPIC, (0, 2, 1))
        rounds.settle()
        for follower in 1, 2:
            cluster.fence(follower)
        cluster.check_isr(0)
        cluster.request(0, "Produce", value="early", acks=1)
        for follower in 1, 2:
            cluster.unfence(follower)
        for broker in 0, 1, 2:
            cluster.read_metadata(broker)
        fetch(1)
        deliver("AlterPartition", 0)
        fetch(2)
        if reads_in_between:
            cluster.read_metadata(0)
        cluster.request(0, "Produce", value="lost")
        fetch(1)
        fetch(1)
        deliver("AlterPartition", 0)
        assert ("lost" in cluster.logs.acknowledged.values()) == reads_in_between
        assert cluster.replicas.refusal.violation is None
        if reads_in_between:
            with pytest.raises(PropertyViolated, match="broker 2 leads without the acknowledged records lost"):
                cluster.stop(0)
            assert cluster.logs.finding == "forgotten-expansion"


def test_a_producer_that_must_commit_gives_no_record_up():
    producer = TransactionalProducer(version=2, choices=SimpleNamespace(flag=lambda _: True))
    producer.only_commits = True
    program = producer.run_transactions(iter(["r1"]))
    first = next(program)
    assert program.send(TIMED_OUT) == first
