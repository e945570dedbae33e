"""A test can poll, seek and commit in the place of an application, with settings under Kafka's names."""

import pytest

from logproof.simulator import Error, Kill, Pause, Topic, start_cluster
from tests.usual_settings import EARLIEST, KIP_848

PROTOCOLS = "eager", "cooperative", "consumer"
NO_AUTO_COMMIT = {"enable.auto.commit": "false"}


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_the_next_owner_begins_at_what_was_committed_by_hand(protocol):
    settings = NO_AUTO_COMMIT | {"max.poll.records": 2}
    options = {"members": 2, "late_members": 1, "protocol": protocol, "consumer_settings": EARLIEST | settings}
    with start_cluster("orders", by_hand=True, **options) as cluster:
        first, second = cluster.members
        cluster.send(4)
        cluster.run_for(200)
        assert cluster.polled_by(first) == []
        assert cluster.poll(first) == [(0, 0), (1, 1)]
        assert cluster.commit(first) is Error.NONE
        assert cluster.poll(first) == [(2, 2), (3, 3)]
        assert cluster.poll(first) == []
        cluster.apply(Kill(first))
        cluster.start_member(second)
        cluster.wait_for_rebalance()
        assert cluster.poll(second) == [(2, 2), (3, 3)]
        assert cluster.polled_by(second, "orders-0") == [(2, 2), (3, 3)]


@pytest.mark.parametrize("has_group", [False, True])
def test_a_seek_repeats_or_skips_records(has_group):
    with start_cluster(
        "orders",
        consumers=int(not has_group),
        members=int(has_group),
        by_hand=True,
        allow=["missed_by_group"] * has_group,
    ) as cluster:
        (consumer,) = cluster.consumers + cluster.members
        cluster.send(4)
        cluster.seek(consumer, "orders-0", 3)
        assert cluster.poll(consumer) == [(3, 3)]
        cluster.run_for(200)
        cluster.seek(consumer, "orders-0", 2)
        assert cluster.positions(consumer) == {"orders-0": 2}
        assert cluster.poll(consumer) == [(2, 2), (3, 3)]


def test_a_commit_of_a_chosen_offset_leaves_the_position():
    with start_cluster(
        "orders",
        members=1,
        by_hand=True,
        consumer_settings=KIP_848 | NO_AUTO_COMMIT,
        allow=["commit_before_processing"],
    ) as cluster:
        (member,) = cluster.members
        cluster.send(3)
        for offset in (3, 1):
            assert cluster.commit(member, {"orders-0": offset}) is Error.NONE
            assert cluster.fetch_offsets() == {"orders-0": offset}
        assert cluster.positions(member) == {"orders-0": 0}


def test_a_commit_by_hand_of_an_expelled_member_is_refused():
    with start_cluster("orders", members=2, protocol="eager", consumer_settings=EARLIEST | NO_AUTO_COMMIT) as cluster:
        zombie, successor = cluster.members
        cluster.send(2)
        cluster.run_until(lambda: len(cluster.polled_by(zombie)) == 2)
        cluster.commit(zombie, wait=False)
        late = cluster.hold("OffsetCommit")
        cluster.apply(Pause(zombie))
        cluster.run_until(lambda: cluster.owned_by(successor))
        assert late.deliver().error is Error.UNKNOWN_MEMBER_ID


@pytest.mark.parametrize(("policy", "polled"), [("earliest", [0, 1]), ("latest", [1]), ("none", [])])
def test_auto_offset_reset_says_where_a_new_group_begins(policy, polled):
    with start_cluster(
        "orders", members=1, late_members=1, consumer_settings=KIP_848 | {"auto.offset.reset": policy}
    ) as cluster:
        (member,) = cluster.members
        cluster.send()
        cluster.start_member(member)
        cluster.run_for(300)
        cluster.send()
        cluster.run_for(100)
        assert [message for _, message in cluster.polled_by(member)] == polled


def test_kafkas_names_reach_the_part_that_has_them_and_dependent_settings_follow():
    system = start_cluster(
        "orders",
        members=1,
        broker_settings={"min.insync.replicas": "3", "group.consumer.heartbeat.interval.ms": 5_000},
        producer_settings={"acks": "1", "request.timeout.ms": 30_000},
        topic_settings={"cleanup.policy": "compact"},
    ).state.system
    (group,) = system.cluster.groups
    (producer,) = system.producers
    assert (group.heartbeat_interval_ms, group.session_timeout_ms) == (5_000, 45_000)
    assert (producer.acks, producer.enable_idempotence, producer.delivery_timeout_ms) == (1, False, 120_000)
    assert (system.cluster.topics[0].min_insync_replicas, system.cluster.topics[0].is_compacted) == (3, True)


def test_of_two_members_of_kip_848_with_one_instance_id_the_second_is_shut_out():
    with start_cluster(Topic("orders", partitions=2), members=2, instance_ids=(0, 0)) as cluster:
        cluster.send(3)
        assert sorted(len(cluster.owned_by(member)) for member in cluster.members) == [0, 2]
