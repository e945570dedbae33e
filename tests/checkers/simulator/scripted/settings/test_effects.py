"""The settings have the same effect on the reference and on Apache Kafka."""

import pytest

from logproof.simulator import Error, Isolate, Topic, start_cluster
from logproof.systems.apache_kafka.scenarios.settings import SCALE
from tests.systems.apache_kafka.scenarios.conftest import on_kafka  # noqa: F401 - a fixture
from tests.usual_settings import EARLIEST


@pytest.fixture(autouse=True, params=["reference", pytest.param("kafka", marks=pytest.mark.real)])
def target(request):
    if request.param == "kafka":
        request.getfixturevalue("on_kafka")


@pytest.mark.parametrize("by_hand", [False, True])
@pytest.mark.parametrize("protocol", ["eager", "consumer"])
def test_consumers_that_begin_at_the_end_get_the_first_send(protocol, by_hand):
    settings = {"client.id": "billing"}
    with start_cluster(members=1, protocol=protocol, by_hand=by_hand, consumer_settings=settings) as cluster:
        cluster.send(2)
        cluster.run_for(60)
        for consumer in *cluster.consumers, *cluster.members:
            assert (cluster.poll(consumer) if by_hand else cluster.polled_by(consumer)) == [(0, 0), (1, 1)]


def test_processors_take_the_settings_of_consumers():
    with start_cluster(transactions=2, consumers=0, consumer_settings={"max.poll.records": 1}) as cluster:
        cluster.send(2)
        cluster.run_until(lambda: cluster.messages.transformed == [0, 1])
        assert cluster.replica(0, "out").high_watermark >= 4  # each has its own marker


def test_a_named_topic_has_the_sizes_of_the_brokers():
    with start_cluster("orders", broker_settings={"num.partitions": 2, "default.replication.factor": 2}) as cluster:
        assert [len(cluster.partition("orders", index).isr) for index in range(2)] == [2, 2]


@pytest.mark.parametrize(("records", "waits"), [(1, True), (12, False)])
def test_a_fetch_waits_for_its_least_bytes(records, waits):
    settings = EARLIEST | {"fetch.min.bytes": 800, "fetch.max.wait.ms": 400}
    with start_cluster("orders", consumer_settings=settings) as cluster:
        cluster.send(records)
        cluster.run_for(100)
        assert (cluster.messages.consumed == []) == waits
        cluster.run_until(lambda: len(cluster.messages.consumed) == records)


def test_a_consumer_with_a_named_rack_reads_from_a_follower():
    with start_cluster("orders", consumer_settings=EARLIEST | {"client.rack": "north-1a"}) as cluster:
        cluster.send()
        cluster.hold("Fetch", sender=cluster.consumers[0], receiver=2).deliver()


def test_a_topic_refuses_a_batch_above_its_limit():
    with start_cluster(Topic("orders"), topic_settings={"max.message.bytes": 62}, sends_may_fail=True) as cluster:
        cluster.send()
        assert cluster.messages.acknowledged == []


def in_a_transaction(settings):
    cluster = start_cluster("orders", transactional_producers=["a"], producer_settings=settings)
    (producer,) = cluster.transactional_producers
    cluster.init_transactions(producer)
    cluster.begin_transaction(producer)
    return cluster, producer


def test_a_transactional_record_lingers_until_the_commit():
    cluster, producer = in_a_transaction({"linger.ms": 500})
    with cluster:
        start_ms = cluster.now
        cluster.send_in_transaction(producer, 7, wait=False)
        cluster.run_for(100)
        assert cluster.read_output(isolation_level="read_uncommitted") == []
        assert cluster.commit_transaction(producer) is Error.NONE
        assert (cluster.read_output(), cluster.now - start_ms < 400) == ([7], True)


@pytest.mark.parametrize(("delivery_ms", "is_acknowledged"), [(200, False), (900, True)])
def test_a_transactional_record_has_the_given_time(delivery_ms, is_acknowledged):
    cluster, producer = in_a_transaction({"request.timeout.ms": 100, "delivery.timeout.ms": delivery_ms})
    with cluster:
        cluster.send_in_transaction(producer, 7)
        cluster.apply(Isolate(producer, duration_ms=400))
        assert (cluster.send_in_transaction(producer, 8) is Error.NONE) == is_acknowledged
        cluster.abort_transaction(producer)


def test_a_commit_that_outlasts_max_block_ms_is_repeated():
    cluster, producer = in_a_transaction({"max.block.ms": 100})
    with cluster:
        cluster.send_in_transaction(producer, 7)
        cluster.apply(Isolate(producer, duration_ms=200))
        assert cluster.commit_transaction(producer) is Error.REQUEST_TIMED_OUT
        with pytest.raises(ValueError, match="repeat that call"):
            cluster.abort_transaction(producer)
        cluster.run_for(400)
        assert (cluster.commit_transaction(producer), cluster.read_output()) == (Error.NONE, [7])


def test_the_producer_of_a_processor_has_the_given_timeout():
    with start_cluster(transactions=2, consumers=0, producer_settings={"request.timeout.ms": 700}) as cluster:
        cluster.send(wait=False)
        held = cluster.hold("Produce", sender=cluster.processors[0])
        assert (held.request.kafka["TimeoutMs"] // SCALE if cluster.is_on_kafka else held.request.timeout_ms) == 700
        held.deliver()
