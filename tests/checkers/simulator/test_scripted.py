"""A scripted test fails if the specs refuse its run, and says what is wrong with a step that is not possible."""

import pytest

from logproof.simulator import CreateTopic, Kill, Pause, start_cluster


def test_a_run_that_a_spec_refuses_fails_with_its_story_although_the_test_asserts_nothing():
    def script():
        with start_cluster("orders", bug="high_watermark_is_furthest") as cluster:
            cluster.apply(Pause(2))
            cluster.send()

    with pytest.raises(AssertionError, match=r"(?s)^violated: REP-3 .*producer 200 -> broker 0: Produce"):
        script()


def test_a_false_assertion_gets_what_the_specs_have_found():
    def script():
        with start_cluster("orders", bug="high_watermark_is_furthest") as cluster:
            cluster.apply(Pause(2))
            cluster.send()
            assert cluster.replica(2).log == [0]

    with pytest.raises(AssertionError) as failure:
        script()
    assert failure.value.__notes__[0].startswith("violated: REP-3")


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
    with pytest.raises(error, match=message):
        step(start_cluster("orders"))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"members": 1, "group_settings": {"session.timeout.ms": 1}}, "choose from .*session_timeout_ms"),
        ({"group_settings": {"session_timeout_ms": 1}}, "add members=1"),
        ({"members": 2, "instance_ids": (0,)}, "an id for each of the 2 members"),
    ],
)
def test_wrong_options_are_refused(options, message):
    with pytest.raises(ValueError, match=message):
        start_cluster("orders", **options)
