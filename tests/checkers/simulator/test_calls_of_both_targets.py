"""The calls that the reference and Kafka share. Each test also passes with `pytest --kafka 4.4.0`."""

import pytest

from logproof.simulator import Error, RestartInTurn, ShutDown, Topic, start_cluster
from tests.usual_settings import EARLIEST, KIP_848, SINGLE_RECORDS

TWO = Topic("orders", partitions=2)
BY_HAND = {"by_hand": True, "consumers": 0, "consumer_settings": KIP_848 | {"enable.auto.commit": False}}


def test_the_offsets_of_the_processors_can_be_fetched():
    with start_cluster("orders", transactions=2) as cluster:
        cluster.send(2)
        cluster.run_until(lambda: cluster.messages.transformed == [0, 1])

        assert cluster.fetch_offsets() == {"orders-0": 2}
        assert len(cluster.group().member_ids) == 1


def test_a_member_cannot_read_the_outputs():
    with pytest.raises(ValueError, match="can read only orders"):
        start_cluster("orders", transactions=2, members=1, group_settings={"topics": ("out",)})


def test_a_chosen_partition_takes_any_key():
    with start_cluster(TWO) as cluster:
        cluster.send(2, key=0, partition=1)
        cluster.send(1, key=0, partition=0)
        cluster.run_until(lambda: len(cluster.messages.consumed) == 3)

        assert cluster.polled_by(cluster.consumers[0], "orders-1") == [(0, 0), (1, 1)]
        with pytest.raises(ValueError, match="partition=2: must be below 2"):
            cluster.send(partition=2)


@pytest.mark.parametrize("settings", [{}, {"linger.ms": 20, "batch.size": 1000}], ids=["apart", "in one batch"])
def test_a_producer_has_several_open_sends(settings):
    with start_cluster("orders", producer_settings=SINGLE_RECORDS | settings) as cluster:
        cluster.send(2, wait=False)
        cluster.send(1, wait=False)
        assert cluster.pending_sends(cluster.producers[0]) == 3
        cluster.send(1)

        assert cluster.acknowledged_offsets == {0: 0, 1: 1, 2: 2, 3: 3}


@pytest.mark.parametrize(
    ("error", "stored"),
    [
        (Error.NOT_ENOUGH_REPLICAS, [0, 1]),
        (Error.NOT_LEADER_OR_FOLLOWER, [0, 1]),
        (Error.KAFKA_STORAGE_ERROR, [0, 1]),
        (Error.REQUEST_TIMED_OUT, [0, 1]),
        (Error.UNKNOWN_TOPIC_OR_PARTITION, [0, 1]),
        (Error.NOT_ENOUGH_REPLICAS_AFTER_APPEND, [0, 1]),
        (Error.CORRUPT_MESSAGE, [0, 1]),
        (Error.INVALID_RECORD, [1]),
        (Error.MESSAGE_TOO_LARGE, [1]),
    ],
)
def test_a_producer_retries_only_a_retriable_error(error, stored):
    with start_cluster("orders") as cluster:
        cluster.fail_next("Produce", error)
        cluster.send()
        cluster.send()

    assert cluster.messages.stored == cluster.messages.acknowledged == stored


def test_a_refused_commit_stores_nothing():
    with start_cluster("orders", members=1, **BY_HAND) as cluster:
        (member,) = cluster.members
        cluster.send(2)
        cluster.poll(member)
        cluster.fail_next("OffsetCommit", Error.COORDINATOR_LOAD_IN_PROGRESS, member)

        assert cluster.commit(member) is Error.COORDINATOR_LOAD_IN_PROGRESS
        assert cluster.fetch_offsets() == {}
        assert cluster.commit(member) is Error.NONE


@pytest.mark.parametrize(
    ("protocol", "apis"),
    [("eager", ("JoinGroup", "SyncGroup", "Heartbeat")), ("consumer", ("ConsumerGroupHeartbeat",))],
)
def test_a_member_gets_over_errors_of_all_its_requests(protocol, apis):
    with start_cluster("orders", members=1, late_members=1, consumers=0, protocol=protocol) as cluster:
        for api in (*apis, "OffsetFetch", "OffsetCommit"):
            cluster.fail_next(api, Error.NOT_COORDINATOR, times=2)
        for error in Error.NOT_LEADER_OR_FOLLOWER, Error.UNKNOWN_TOPIC_OR_PARTITION, Error.FENCED_LEADER_EPOCH:
            cluster.fail_next("Fetch", error)
        cluster.start_member(cluster.members[0])
        cluster.send(2)
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 2})

    assert cluster.messages.processed == [0, 1]


@pytest.mark.parametrize(
    ("protocol", "api", "error", "calls"),
    [
        ("eager", "OffsetCommit", Error.REBALANCE_IN_PROGRESS, ["revoked", "assigned"]),
        ("eager", "OffsetCommit", Error.ILLEGAL_GENERATION, ["lost", "assigned"]),
        ("cooperative", "OffsetCommit", Error.UNKNOWN_MEMBER_ID, ["lost", "assigned"]),
        ("consumer", "OffsetCommit", Error.UNKNOWN_MEMBER_ID, []),
        ("cooperative", "Heartbeat", Error.REBALANCE_IN_PROGRESS, []),
        ("eager", "Heartbeat", Error.UNKNOWN_MEMBER_ID, ["lost", "assigned"]),
        ("cooperative", "Heartbeat", Error.ILLEGAL_GENERATION, ["lost", "assigned"]),
        ("consumer", "ConsumerGroupHeartbeat", Error.FENCED_MEMBER_EPOCH, ["lost", "assigned"]),
        ("consumer", "ConsumerGroupHeartbeat", Error.UNKNOWN_MEMBER_ID, ["lost", "assigned"]),
    ],
)
def test_a_member_believes_an_error_about_its_generation(protocol, api, error, calls):
    with start_cluster("orders", members=1, protocol=protocol, **BY_HAND) as cluster:
        (member,) = cluster.members
        cluster.send(2)
        cluster.poll(member)
        cluster.fail_next(api, error)
        if api == "OffsetCommit":
            assert cluster.commit(member) is error
        cluster.run_for(1000)

        assert [call.kind for call in cluster.listener_calls(member)] == ["assigned", *calls]
        assert cluster.poll(member) == ([(0, 0), (1, 1)] if calls else [])


@pytest.mark.parametrize("protocol", ["eager", "cooperative"])
@pytest.mark.deep
def test_a_member_whose_commit_before_a_join_is_refused_has_lost_its_partitions(protocol):
    seldom = {"auto.commit.interval.ms": 1000}
    with start_cluster(
        "orders", members=2, late_members=1, protocol=protocol, consumer_settings=EARLIEST | seldom
    ) as cluster:
        first, second = cluster.members
        cluster.fail_next("OffsetCommit", Error.ILLEGAL_GENERATION, first)
        cluster.start_member(second)
        cluster.wait_for_rebalance()

        assert cluster.listener_calls(first)[1] == ("lost", ["orders-0"])


def test_a_member_joins_again_after_each_refusal_of_its_sync():
    with start_cluster("orders", members=1, late_members=1, consumers=0, protocol="eager") as cluster:
        for error in Error.REBALANCE_IN_PROGRESS, Error.ILLEGAL_GENERATION, Error.UNKNOWN_MEMBER_ID:
            cluster.fail_next("SyncGroup", error)
        cluster.start_member(cluster.members[0])
        cluster.wait_for_rebalance()

        assert cluster.listener_calls(cluster.members[0]) == [("assigned", ["orders-0"])]


def test_an_error_that_hits_nothing_is_no_pass():
    with pytest.raises(AssertionError, match="no such request was sent"), start_cluster("orders") as cluster:
        cluster.fail_next("Produce", Error.NOT_ENOUGH_REPLICAS)


def test_only_an_error_that_a_broker_could_give_can_be_chosen():
    with start_cluster("orders") as cluster, pytest.raises(ValueError, match="for Produce, it must be one of NOT_LEAD"):
        cluster.fail_next("Produce", Error.NOT_COORDINATOR)


def test_a_rolling_restart_loses_nothing():
    with start_cluster("orders", members=1) as cluster:
        cluster.apply(ShutDown(0))
        assert cluster.partition().leader in (1, 2)
        for broker in range(3):
            cluster.run_until(
                lambda: cluster.partition().isr == cluster.partition("__consumer_offsets").isr == {0, 1, 2}
            )
            cluster.send(2, wait=False)
            cluster.apply(RestartInTurn())
            assert broker not in cluster.partition().isr
            cluster.send()

    assert cluster.messages.stored == cluster.messages.acknowledged == list(range(9))
