"""A scripted test fails if the specs refuse its run, and says what is wrong with a step that is not possible."""

import re

import pytest

from logproof.checkers.reference.cluster.checks import healing
from logproof.checkers.results.excuses import collect_excuses
from logproof.simulator import (
    ActiveController,
    CreateTopic,
    ElectLeader,
    Isolate,
    Kill,
    Leader,
    Pause,
    Resign,
    Topic,
    start_cluster,
)
from tests.usual_settings import ASSIGNS_AT_ONCE, SINGLE_RECORDS


def test_a_run_that_a_spec_refuses_fails_with_its_story_although_the_test_asserts_nothing():
    def script():
        with start_cluster("orders", bug="high_watermark_is_furthest") as cluster:
            cluster.apply(Pause(2))
            cluster.send()

    report = r"(?s)^violated: the code departs from the spec .*affected: REP-3 .*producer 200 -> broker 0: Produce"
    with pytest.raises(AssertionError, match=report):
        script()


def test_a_false_assertion_gets_what_the_specs_have_found():
    def script():
        with start_cluster("orders", bug="high_watermark_is_furthest") as cluster:
            cluster.apply(Pause(2))
            cluster.send()
            assert cluster.replica(2).log == [0]

    with pytest.raises(AssertionError) as failure:
        script()
    assert failure.value.__notes__[0].startswith("violated: the code departs from the spec")
    assert "possibly affected: REP-3" in failure.value.__notes__[0]


def test_a_wrong_belief_gets_the_events_that_refute_it():
    def script():
        with start_cluster("orders", acks=1) as cluster:
            cluster.apply(Isolate(0))
            cluster.send()
            cluster.run_for(500)
            cluster.end_faults()
            cluster.run_for(500)
            assert cluster.replica(0).log == [0]

    with pytest.raises(AssertionError) as failure:
        script()
    steps = (
        "the test: Isolate(0)",
        "broker 0, orders-0: log [0 of epoch 0]",
        "metadata of orders-0: leader 1 in epoch 1",
        "the faults end",
        "broker 0, orders-0: log []",
        "the state at",
        "broker 0, orders-0: follows 1 in epoch 1, log []",
    )
    assert re.search(".*".join(map(re.escape, steps)), failure.value.__notes__[0], re.DOTALL)


@pytest.mark.parametrize("protocol", ["eager", "consumer"])
def test_a_wait_that_times_out_shows_the_group(protocol):
    def script():
        with start_cluster("orders", members=2, protocol=protocol) as cluster:
            late_fetch = cluster.hold("Fetch", sender=cluster.consumers[0])
            cluster.send(3)
            late_fetch.deliver()
            cluster.apply(Kill(Leader("orders")))
            cluster.fetch_offsets()
            cluster.run_until(lambda: False, within_ms=1000)

    with pytest.raises(TimeoutError) as failure:
        script()
    events, state = failure.value.__notes__[0].split("the state at")
    assert "committed offsets [orders-0: 3]" in events
    assert "committed offsets [orders-0: 3]" in state


@pytest.mark.parametrize("protocol", ["eager", "cooperative"])
@pytest.mark.parametrize(("instance_ids", "is_excused"), [((0, 0), True), ((0, 1), False), ((), False)])
def test_only_a_shared_instance_id_excuses_two_owners(protocol, instance_ids, is_excused):
    with (
        collect_excuses() as excused,
        start_cluster("orders", members=2, protocol=protocol, instance_ids=instance_ids) as cluster,
    ):
        cluster.send(3)
        cluster.run_for(1000)
    assert excused["one_process_per_instance"] is is_excused


def deliver_twice(cluster):
    fetch = cluster.hold("Fetch")
    fetch.deliver()
    fetch.deliver()


def deliver_to_dead_broker(cluster):
    fetch = cluster.hold("Fetch")
    cluster.apply(Kill(0))
    fetch.deliver()


@pytest.mark.parametrize(
    ("step", "error", "message"),
    [
        (lambda cluster: cluster.hold("Commit"), ValueError, "must be one of .*OffsetCommit"),
        (lambda cluster: cluster.hold("Produce", 200, 50), TimeoutError, "producer 200 has sent no Produce request"),
        (lambda cluster: cluster.replica(5), ValueError, r"these brokers have: \[0, 1, 2\]"),
        (lambda cluster: cluster.partition("orders", 1), ValueError, "no partition orders-1"),
        (lambda cluster: cluster.owned_by(201), ValueError, "node 201 is no member"),
        (lambda cluster: cluster.polled_by(200), ValueError, r"those are \[201\]"),
        (lambda cluster: cluster.fetch_offsets(), ValueError, "there is no group 'g'"),
        (lambda cluster: cluster.group_history(), ValueError, "this run records none"),
        (lambda cluster: cluster.apply(CreateTopic("orders")), ValueError, r"CreateTopic\(orders\) is not possible"),
        (deliver_twice, ValueError, "can't arrive"),
        (deliver_to_dead_broker, ValueError, "can't arrive"),
    ],
)
def test_a_step_that_is_not_possible_says_why(step, error, message):
    with pytest.raises(error, match=message), start_cluster("orders") as cluster:
        step(cluster)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"members": 1, "group_settings": {"session.timeout": 1}}, "did you mean session.timeout.ms"),
        ({"group_settings": {"session_timeout_ms": 1}}, "add members=1"),
        ({"members": 2, "instance_ids": (0,)}, "an id for each of the 2 members"),
    ],
)
def test_wrong_options_are_refused(options, message):
    with pytest.raises(ValueError, match=message):
        start_cluster("orders", **options)


def test_the_fetch_of_a_follower_can_be_held():
    with start_cluster("orders") as cluster:
        cluster.send(wait=False)
        fetch = cluster.hold("Fetch", sender=1)
        cluster.run_for(50)
        assert (cluster.replica(1).log, cluster.replica(2).log) == ([], [0])
        assert len(fetch.deliver().batches) == 1


@pytest.mark.parametrize(("api", "sender"), [("Produce", 200), ("OffsetCommit", 202), ("Fetch", 1)])
def test_a_held_request_outlasts_a_restart_of_its_broker(api, sender):
    with start_cluster("orders", members=1) as cluster:
        cluster.send(wait=False)
        held = cluster.hold(api, sender, receiver=0)
        if api == "Fetch":
            cluster.apply(Pause(sender))  # so that it sends no other one
        cluster.apply(Kill(0, duration_ms=10))
        cluster.run_for(400)
        if api == "Fetch":
            assert held.deliver(within_ms=0) is None  # broker 0 leads no more
        else:
            assert "NOT_" in repr(held.deliver())


def test_a_held_request_outlasts_a_restart_of_its_controller():
    with start_cluster("orders", controllers=3) as cluster:
        heartbeat = cluster.hold("BrokerHeartbeat", sender=1)
        cluster.apply(Kill(ActiveController(), duration_ms=10))
        cluster.run_for(400)
        heartbeat.deliver()


@pytest.mark.parametrize("response", [False, True])
def test_a_fetch_that_is_never_delivered_counts_as_lost_in_the_end(response):
    with start_cluster("orders") as cluster:
        cluster.hold("Fetch", sender=1, response=response)
        cluster.send()
        assert cluster.partition().isr == {0, 2}
    assert cluster.partition().isr == {0, 1, 2}


def test_a_response_can_be_held():
    with start_cluster("orders") as cluster:
        cluster.send(wait=False)
        response = cluster.hold("Produce", response=True)
        cluster.run_for(50)
        assert (cluster.messages.stored, cluster.messages.acknowledged) == ([0], [])
        assert response.deliver().partitions[0].base_offset == 0
        assert cluster.messages.acknowledged == [0]


@pytest.mark.parametrize(
    ("api", "options"),
    [
        ("BrokerHeartbeat", {"sender": 1}),
        ("MetadataRecords", {"receiver": 2}),
        ("Fetch", {"sender": 2, "response": True}),
        ("Fetch", {"sender": 101}),
        ("Fetch", {"sender": 101, "response": True}),
        ("Vote", {}),
        ("Vote", {"response": True}),
        ("BeginQuorumEpoch", {}),
    ],
)
def test_a_message_between_servers_can_be_held_and_arrives_once(api, options):
    with start_cluster("orders", controllers=3) as cluster:
        cluster.send()
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        if api in ("Vote", "BeginQuorumEpoch") or options.get("sender") == cluster.cluster.controllers.newest:
            cluster.apply(Resign(ActiveController()))
        held = cluster.hold(api, **options)
        held.deliver()
        with pytest.raises(ValueError, match="can't arrive"):
            held.deliver()


def test_a_late_member_joins_when_it_is_started():
    with start_cluster(Topic("orders", partitions=2), members=2, late_members=1) as cluster:
        first, late = cluster.members
        assert (cluster.owned_by(first), cluster.owned_by(late)) == (["orders-0", "orders-1"], [])
        cluster.start_member(late)
        cluster.wait_for_rebalance()
        assert (cluster.owned_by(first), cluster.owned_by(late)) == (["orders-0"], ["orders-1"])
        with pytest.raises(ValueError, match="no late member"):
            cluster.start_member(late)


@pytest.mark.parametrize(("session_ms", "verdict"), [(1_500, "holds"), (45_000, "unknown")])
def test_healing_waits_for_a_long_session_and_a_spent_budget_is_no_violation(monkeypatch, session_ms, verdict):
    monkeypatch.setattr(healing, "EVENTS_MAX", 400)
    monkeypatch.setattr(healing, "EVENTS_PER_PARTITION", 0)
    timeouts = {"session_timeout_ms": session_ms, "max_poll_interval_ms": 300_000}
    cluster = start_cluster("orders", members=2, protocol="eager", group_settings=timeouts)
    cluster.send(3)
    cluster.apply(Kill(cluster.members[0]))
    cluster.heal()
    assert cluster.verdict == verdict


def test_a_group_with_the_heartbeat_of_apache_kafka_starts():
    timeouts = {"heartbeat_interval_ms": 5_000, "session_timeout_ms": 45_000}
    cluster = start_cluster(
        Topic("orders", partitions=2), members=2, consumers=0, group_settings=ASSIGNS_AT_ONCE | timeouts
    )
    assert [len(cluster.owned_by(member)) for member in cluster.members] == [1, 1]


def test_the_spec_follows_two_members_that_join_with_one_instance_id():
    cluster = start_cluster("orders", members=2, protocol="eager", instance_ids=(0, 0))
    assert cluster.group().instance_ids == [0]
    assert cluster.violation is None


def test_a_producer_that_reports_no_failure_is_a_violation_and_no_error_of_the_journal():
    cluster = start_cluster("orders", bug="failures_not_reported", producer_settings=SINGLE_RECORDS | {"retries": 0})
    cluster.send(wait=False)
    cluster.hold("Produce")
    cluster.run_for(400)
    cluster.heal()
    assert cluster.violation.property == "clients_finish"


def test_a_topic_may_have_the_name_of_the_output_of_transactions():
    with start_cluster("out") as cluster:
        cluster.send(2)
        assert cluster.messages.stored == [0, 1]


def test_the_output_of_transactions_has_replicas_but_no_consumer():
    with start_cluster("orders", transactions=2) as cluster:
        cluster.send(2)
        cluster.run_for(300)
        output = cluster.replica(0, "out")
        assert (output.log, output.epochs) == ([0, 1], [0, 0])
        assert output.high_watermark > 2, "a marker follows"
        with pytest.raises(ValueError, match="there is no partition 'out-0'"):
            cluster.polled_by(cluster.consumers[0], "out-0")


def test_a_log_of_a_coordinator_has_no_messages():
    with start_cluster(members=1) as cluster, pytest.raises(ValueError, match="no messages of the test"):
        cluster.replica(0, "__consumer_offsets")


def test_an_except_clause_does_not_shorten_a_wait():
    settings = {"session_timeout_ms": 6000}
    with start_cluster("orders", members=2, instance_ids=(0, 1), group_settings=ASSIGNS_AT_ONCE | settings) as cluster:
        cluster.apply(Kill(next(filter(cluster.owned_by, cluster.members))))
        try:
            cluster.wait_for_rebalance()
        except TimeoutError:
            pytest.fail("the group never recovers")
        assert cluster.now > 6000
