"""A test makes the calls of a consumer's application. Each test also passes with `pytest --kafka 4.4.0`."""

import pytest

from logproof.simulator import CloseConsumer, Error, Isolate, Kill, Pause, Role, Stall, Stop, Topic, start_cluster
from tests.usual_settings import EARLIEST, KIP_848, SAFE_BROKERS

TWO = Topic("orders", partitions=2)
BY_HAND = {"by_hand": True, "consumer_settings": KIP_848 | {"enable.auto.commit": False}}
protocols = pytest.mark.parametrize("protocol", ["eager", "cooperative", "consumer"])


@pytest.mark.parametrize("kind", ["consumers", "members"])
def test_a_paused_partition_gives_nothing_until_it_is_resumed(kind):
    with start_cluster(TWO, members=1) as cluster:
        (node,) = getattr(cluster, kind)
        cluster.pause(node, "orders-0")
        cluster.send(partition=0)
        cluster.send(partition=1)
        cluster.run_for(700)
        assert cluster.polled_by(node) == [(0, 1)]
        cluster.resume(node)
        cluster.run_until(lambda: cluster.polled_by(node) == [(0, 1), (0, 0)])
        cluster.pause(node)  # the end of the test resumes all
        cluster.send(partition=0)


@pytest.mark.parametrize(("protocol", "polled"), [("eager", 1), ("cooperative", 0), ("consumer", 0)])
def test_only_an_eager_rebalance_ends_a_pause(protocol, polled):
    with start_cluster(TWO, members=2, late_members=1, protocol=protocol, **BY_HAND) as cluster:
        first, second = cluster.members
        cluster.pause(first)
        cluster.send(partition=0)
        cluster.send(partition=1)
        cluster.start_member(second)
        cluster.wait_for_rebalance()

        assert len(cluster.poll(first)) == polled
        with pytest.raises(ValueError, match="does not read"):
            cluster.pause(first, *cluster.owned_by(second))


@pytest.mark.parametrize("protocol", ["eager", "consumer"])
def test_each_member_has_its_own_topics(protocol):
    with start_cluster("a", "b", members=2, subscriptions=(["b"], ["a"]), protocol=protocol) as cluster:
        first, second = cluster.members
        assert (cluster.owned_by(first), cluster.owned_by(second)) == (["b-0"], ["a-0"])
        cluster.send(1, "a")
        cluster.apply(Kill(second))
        cluster.wait_for_rebalance()
        assert cluster.owned_by(first) == ["b-0"]


def test_a_subscription_needs_topics_that_exist():
    with pytest.raises(ValueError, match=r"must be a list of some of the topics \['orders'\]"):
        start_cluster("orders", members=1, subscriptions=(["odrers"],))


@protocols
def test_a_listener_commits_what_its_member_gives_up(protocol):
    with start_cluster("orders", members=2, late_members=1, protocol=protocol, **BY_HAND) as cluster:
        first, second = cluster.members
        cluster.commit_on_revocation(first)
        cluster.send(2)
        cluster.poll(first)
        cluster.run_for(200)
        assert cluster.fetch_offsets() == {}
        cluster.apply(CloseConsumer(first, downtime_ms=2000))
        cluster.start_member(second)
        cluster.run_until(lambda: cluster.owned_by(second))
        cluster.send(1)

        assert cluster.poll(second) == [(2, 2)]


def test_a_consumer_commits_after_assign_only_while_the_group_is_empty():
    with start_cluster("orders", members=1, late_members=1, **BY_HAND) as cluster:
        (consumer,), (member,) = cluster.consumers, cluster.members
        cluster.send(2)
        cluster.poll(consumer)
        assert cluster.commit(consumer) is Error.NONE
        cluster.send(1)
        cluster.start_member(member)
        cluster.wait_for_rebalance()

        assert cluster.poll(member) == [(2, 2)]
        assert cluster.commit(consumer, {"orders-0": 0}) is Error.UNKNOWN_MEMBER_ID
        assert cluster.fetch_offsets() == {"orders-0": 2}


def process_one_and_crash(committed):
    with start_cluster("orders", members=2, late_members=1, **BY_HAND) as cluster:
        first, second = cluster.members
        cluster.send(2)
        assert cluster.poll(first, processed=False) == [(0, 0), (1, 1)]
        cluster.mark_processed(first, 0)
        with pytest.raises(ValueError, match=r"are \[1\]"):
            cluster.mark_processed(first, 0)
        cluster.commit(first, {"orders-0": committed})
        cluster.apply(Kill(first))
        cluster.start_member(second)
        cluster.wait_for_rebalance()
        cluster.poll(second)
    return cluster


def test_a_commit_of_what_is_processed_holds():
    assert sorted(process_one_and_crash(1).messages.processed) == [0, 1]


def test_a_commit_of_what_is_only_polled_fails():
    with pytest.raises(AssertionError, match="beyond message 1 at offset 1, which it has got and not processed"):
        process_one_and_crash(2)


@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_a_tombstone_is_polled_without_a_message(policy):
    with start_cluster(
        "orders", members=1, topic_settings={"cleanup.policy": policy, "min.insync.replicas": 2}
    ) as cluster:
        cluster.send(key=1)
        cluster.run_until(lambda: cluster.messages.processed and cluster.messages.consumed)
        cluster.send(key=1, tombstone=True)
        cluster.send(key=2)
        for node in *cluster.consumers, *cluster.members:
            cluster.run_until(lambda node=node: cluster.polled_by(node) == [(0, 0), (1, None), (2, 2)])
        cluster.run_until(lambda: cluster.replica(0).log == ([2] if policy == "compact" else [0, 2]))
        cluster.send(key=2, tombstone=True)

    assert cluster.messages.acknowledged == [0, 2]


def test_messages_without_a_key_take_the_partitions_in_turn():
    with start_cluster(TWO) as cluster:
        cluster.send(3)
        cluster.send()
        cluster.run_until(lambda: len(cluster.messages.consumed) == 4)

        assert cluster.polled_by(cluster.consumers[0], "orders-1") == [(0, 1), (1, 3)]


def test_a_cooperative_member_commits_before_it_joins():
    seldom = {"auto.commit.interval.ms": 1000}
    with start_cluster(
        TWO, members=2, late_members=1, protocol="cooperative", consumer_settings=EARLIEST | seldom
    ) as cluster:
        cluster.send(4)
        cluster.run_until(lambda: len(cluster.messages.processed) == 4)
        cluster.start_member(cluster.members[1])
        cluster.wait_for_rebalance()
        assert cluster.fetch_offsets() == {"orders-0": 2, "orders-1": 2}

    assert sorted(cluster.messages.processed) == [0, 1, 2, 3]


@pytest.mark.parametrize(("has_listener", "processed"), [(False, 6), (True, 4)])
def test_only_a_listener_commits_what_a_cooperative_member_reads_while_it_joins(has_listener, processed):
    with start_cluster(TWO, members=2, late_members=1, protocol="cooperative") as cluster:
        owner, successor = cluster.members
        if has_listener:
            cluster.commit_on_revocation(owner)
        cluster.start_member(successor)
        join = cluster.hold("JoinGroup", sender=owner)
        cluster.send(4)
        cluster.run_for(150)  # longer than the interval of commits
        join.deliver()
        cluster.wait_for_rebalance()

    assert len(cluster.messages.processed) == processed


@pytest.mark.parametrize("protocol", ["eager", "cooperative"])
@pytest.mark.parametrize("api", ["JoinGroup", "SyncGroup"])
@pytest.mark.deep
def test_a_classic_member_refuses_to_commit_while_it_joins(protocol, api):
    with start_cluster(TWO, members=2, late_members=1, protocol=protocol, **BY_HAND) as cluster:
        first, second = cluster.members
        cluster.start_member(second)
        held = cluster.hold(api, sender=first)
        assert cluster.commit(first, {"orders-0": 0}) is Error.REBALANCE_IN_PROGRESS
        held.deliver()
        cluster.wait_for_rebalance()

        assert cluster.fetch_offsets() == {}
        assert cluster.commit(first, {"orders-0": 0}) is Error.NONE


@pytest.mark.parametrize(("commits", "pause_ms"), [(True, 10), (False, 0)])
@pytest.mark.deep
def test_a_partition_is_abandoned_only_between_its_revocation_and_the_next_join(commits, pause_ms):
    """The scenario of GRP-5.owned kills the member while it waits for its commit. Here it has joined already."""
    options = {"instance_ids": (0, 1), "consumer_settings": KIP_848 | {"enable.auto.commit": commits}}
    with start_cluster(TWO, members=2, late_members=1, protocol="cooperative", **options) as cluster:
        first, second = cluster.members
        cluster.start_member(second)
        cluster.run_until(lambda: len(cluster.owned_by(first)) == 1)
        cluster.run_for(pause_ms)
        cluster.apply(Kill(first, duration_ms=20))
        cluster.run_for(1000)

        assert sorted(cluster.owned_by(first) + cluster.owned_by(second)) == ["orders-0", "orders-1"]


@protocols
@pytest.mark.deep
def test_a_listener_hears_what_is_assigned_revoked_and_lost(protocol):
    with start_cluster(TWO, members=2, late_members=1, protocol=protocol) as cluster:
        first, second = cluster.members
        cluster.start_member(second)
        cluster.wait_for_rebalance()
        both, kept, moved = ["orders-0", "orders-1"], cluster.owned_by(first), cluster.owned_by(second)
        handover = [("revoked", both), ("assigned", kept)] if protocol == "eager" else [("revoked", moved)]
        assert cluster.listener_calls(first) == [("assigned", both), *handover]

        cluster.apply(Pause(first, duration_ms=500))  # longer than its session
        cluster.run_until(lambda: ("lost", kept) in cluster.listener_calls(first))
        cluster.wait_for_rebalance()
        last = cluster.owned_by(second)
        cluster.apply(CloseConsumer(second, downtime_ms=1000))
        cluster.run_for(100)
        assert cluster.listener_calls(second)[-1] == ("revoked", last)


@protocols
def test_a_listener_commits_chosen_offsets_of_what_is_revoked(protocol):
    with start_cluster(TWO, members=2, late_members=1, protocol=protocol, **BY_HAND) as cluster:
        first, second = cluster.members
        cluster.send(4)
        assert len(cluster.poll(first)) == 4
        cluster.commit_on_revocation(first, {"orders-0": 1, "orders-1": 1})
        cluster.start_member(second)
        cluster.wait_for_rebalance()

        assert cluster.fetch_offsets() == {name: 1 for _, name in cluster.revocations}
        assert [offset for offset, _ in cluster.poll(second)] == [1]


@protocols
def test_a_member_changes_its_topics(protocol):
    with start_cluster("a", "b", "c", members=2, subscriptions=(["a"], ["b"]), protocol=protocol) as cluster:
        first, second = cluster.members
        for topic in "abc":
            cluster.send(1, topic)
        cluster.run_until(lambda: len(cluster.messages.processed) == 2)
        cluster.subscribe(second, ["c"])
        cluster.wait_for_rebalance()
        assert cluster.listener_calls(second) == [("assigned", ["b-0"]), ("revoked", ["b-0"]), ("assigned", ["c-0"])]
        cluster.send(1, "b")
        cluster.run_for(200)
        assert sorted(cluster.messages.processed) == [0, 1, 2]

        cluster.subscribe(first, ["a", "b"])
        cluster.wait_for_rebalance()
        cluster.run_for(200)
        assert cluster.polled_by(first, "b-0") == [(1, 3)]
        cluster.apply(Kill(second, duration_ms=50))
        cluster.run_for(1000)
        assert cluster.owned_by(second) == ["c-0"]


def test_a_static_eager_member_that_restarts_with_other_topics_gives_up_the_old_ones():
    with start_cluster("a", "b", members=2, consumers=0, protocol="eager", instance_ids=(0, 1)) as cluster:
        other, owner = sorted(cluster.members, key=cluster.owned_by)
        cluster.apply(Kill(other, duration_ms=600))  # so it does not lead
        cluster.run_for(700)
        cluster.wait_for_rebalance()
        for member, topics in (owner, ["a"]), (other, ["a", "b"]):
            cluster.subscribe(member, topics)
        cluster.wait_for_rebalance()
        cluster.subscribe(other, ["a"])
        cluster.apply(Kill(other, duration_ms=50))
        cluster.run_for(100)
        cluster.wait_for_rebalance()

        assert cluster.owned_by(owner) + cluster.owned_by(other) == ["a-0"]


@pytest.mark.deep
def test_the_late_commit_of_a_dropped_topic_shows_the_finding_kept_epoch():
    options = {"members": 2, "late_members": 1, "subscriptions": (["a", "b"], ["a"]), **BY_HAND}
    options["broker_settings"] = SAFE_BROKERS | {"group.consumer.assignment.interval.ms": 500}

    def deliver_late_commit(**rules):
        with start_cluster("a", "b", **options, **rules) as cluster:
            if cluster.is_on_kafka:
                pytest.skip("test_rule_scenarios.py compares this rule with Kafka")
            owner, successor = cluster.members
            cluster.send(3, "a")
            cluster.commit(owner, {"a-0": 0}, wait=False)
            late_commit = cluster.hold("OffsetCommit", sender=owner)
            cluster.subscribe(owner, ["b"])
            cluster.run_until(lambda: cluster.owned_by(owner) == ["b-0"])
            while (heartbeat := cluster.hold("ConsumerGroupHeartbeat", owner)).request.owned.bit_count() > 1:
                heartbeat.deliver()
            heartbeat.deliver()  # it reports that the partition is free
            cluster.apply(Pause(owner))  # its next heartbeat would get a new epoch
            cluster.start_member(successor)
            cluster.run_until(lambda: cluster.owned_by(successor))
            cluster.poll(successor)
            cluster.commit(successor)
            assert late_commit.deliver().error is Error.STALE_MEMBER_EPOCH

    deliver_late_commit(corrected=["kept-epoch"])
    with pytest.raises(AssertionError) as failure:
        deliver_late_commit()
    assert "has changed this run: kept-epoch" in failure.value.__notes__[0]


def test_wrong_subscriptions_and_listeners_are_refused():
    with start_cluster("a", members=2, late_members=1) as cluster:
        (consumer,), (member, late) = cluster.consumers, cluster.members
        for call, message in (
            (lambda: cluster.subscribe(member, "a"), "topics='a': must be a list"),
            (lambda: cluster.subscribe(member, []), r"must be a list of some of the topics \['a'\]"),
            (lambda: cluster.subscribe(consumer, ["a"]), "has no group"),
            (lambda: cluster.subscribe(late, ["a"]), "does not run"),
            (lambda: cluster.listener_calls(consumer), "has no group"),
            (lambda: cluster.commit_on_revocation(member, {}), "must have an offset"),
            (lambda: cluster.commit_on_revocation(member, {"a-0": -1}), "offset -1 of a-0: must be a whole number"),
            (lambda: cluster.commit_on_revocation(member, {"a-1": 0}), "there is no partition"),
        ):
            with pytest.raises(ValueError, match=message):
                call()


@pytest.mark.deep
def test_a_static_member_that_restarts_with_fewer_topics_joins_again():
    with start_cluster("a", "b", members=1, instance_ids=[0], protocol="cooperative") as cluster:
        (member,) = cluster.members
        cluster.subscribe(member, ["b"])
        cluster.apply(Kill(member, duration_ms=20))
        cluster.run_for(200)
        assert cluster.owned_by(member) == ["b-0"]
        cluster.send(1, "a")
        cluster.apply(Kill(member))

    assert cluster.messages.processed == [0]


@pytest.mark.one_by_default("cooperative")
@protocols
def test_a_dropped_topic_is_revoked_before_the_new_one_is_assigned(protocol):
    with start_cluster("a", "b", members=1, consumers=0, subscriptions=(["a"],), protocol=protocol) as cluster:
        (member,) = cluster.members
        cluster.commit_on_revocation(member)
        cluster.run_for(100)
        cluster.subscribe(member, ["b"])
        cluster.wait_for_rebalance()

        assert cluster.listener_calls(member) == [("assigned", ["a-0"]), ("revoked", ["a-0"]), ("assigned", ["b-0"])]


def test_a_slow_static_member_keeps_its_partition_until_its_session_ends():
    settings = {"max.poll.interval.ms": 200, "session.timeout.ms": 600}
    with start_cluster(
        members=2, consumers=0, protocol="eager", instance_ids=(0, 1), consumer_settings=EARLIEST | settings
    ) as cluster:
        other, owner = sorted(cluster.members, key=cluster.owned_by)
        cluster.apply(Stall(owner, 1200))
        cluster.run_for(600)
        assert cluster.owned_by(other) == []
        cluster.run_for(500)
        assert cluster.owned_by(other) == ["orders-0"]


@pytest.mark.one_by_default("short-stop")
@pytest.mark.parametrize(
    ("brokers", "fault", "rebalances"),
    [
        pytest.param(1, Stop(0, 10), 1, id="short-stop"),
        pytest.param(1, Pause(0, 600), 1, id="long-pause"),
        pytest.param(1, Pause(0, 50), 0, id="short-pause"),
        pytest.param(3, Stop((0, 1), 300), 0, id="two-of-three-stop"),
        pytest.param(3, Stop((0, 1, 2), 30), 1, id="three-stop"),
        pytest.param(3, Isolate(Role.MEMBERS, 600), 0, id="cut-off-from-three"),
        pytest.param(1, Isolate(Role.MEMBERS, 600), 1, id="cut-off-from-one"),
    ],
)
def test_a_leader_that_finds_no_broker_begins_a_rebalance(brokers, fault, rebalances):
    settings = {"session.timeout.ms": 3000}
    with start_cluster(
        brokers=brokers, members=1, consumers=0, protocol="eager", consumer_settings=EARLIEST | settings
    ) as cluster:
        cluster.run_for(200)
        cluster.apply(fault)
        cluster.run_for(1200)

        assert cluster.group().generation == 1 + rebalances


@pytest.mark.deep
def test_a_failure_after_an_outage_names_the_rebootstrap():
    def restart_the_broker():
        settings = {"session.timeout.ms": 3000}
        with start_cluster(brokers=1, members=1, protocol="eager", consumer_settings=EARLIEST | settings) as cluster:
            cluster.apply(Stop(0, 50))
            cluster.run_for(600)
            assert cluster.group().generation == 1

    with pytest.raises(AssertionError) as failure:
        restart_the_broker()
    assert "has changed this run: rebootstrap_begins_rebalance" in "".join(failure.value.__notes__)
