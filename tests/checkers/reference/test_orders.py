"""A user's test under all orders meets each order within its bound, and a failure has the fewest delays."""

from itertools import permutations

import pytest

from logproof.simulator import start_cluster, under_all_orders
from tests.usual_settings import KIP_848


def send_at_once(producers, seen):
    with start_cluster("orders", brokers=1, producers=producers, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.run_for(10)  # the producers get their ids
        for producer in cluster.producers:
            cluster.send(producer=producer, wait=False)
        cluster.run_until(lambda: len(cluster.messages.acknowledged) == producers)
        seen.append(tuple(cluster.messages.stored))


def count_late(order):
    """How many messages are behind one that was sent later. Each of these needs a delay."""
    return sum(any(earlier > message for earlier in order[:place]) for place, message in enumerate(order))


@pytest.mark.parametrize("delays", [1, 2])
@pytest.mark.ignores_notes
def test_three_concurrent_requests_arrive_in_just_the_orders_that_the_bound_allows(delays, capsys):
    seen = []
    under_all_orders(delays)(send_at_once)(3, seen)
    assert set(seen) == {order for order in permutations(range(3)) if count_late(order) <= delays}
    bounds = capsys.readouterr().out.removeprefix("holds under ").split(", and ")
    assert [bound.split()[0] for bound in bounds] == ["all"] * delays
    assert sum(int(bound.split()[1]) for bound in bounds) == len(seen) - 1


def test_a_failure_has_the_fewest_delays_and_is_the_tests_own_error():
    def believe_in_the_order_of_sending():
        seen = []
        send_at_once(3, seen)
        assert seen[0][0] == 0

    with pytest.raises(AssertionError, match="assert 1 == 0") as failure:
        under_all_orders(3)(believe_in_the_order_of_sending)()
    assert failure.value.__notes__[-1].startswith(
        "the test fails in another order, with 1 delay: the Produce request of"
    )
    assert failure.value.__notes__[-1].endswith("arrives after the Produce request of producer 201")


@pytest.mark.ignores_notes
def test_the_requests_of_one_connection_keep_their_order():
    @under_all_orders()
    def commit_twice():
        with start_cluster(
            "orders", brokers=1, consumers=0, members=1, by_hand=True, consumer_settings=KIP_848 | NO_AUTO
        ) as cluster:
            (member,) = cluster.members
            with cluster.without_faults():
                cluster.send(2)
                assert len(cluster.poll(member)) == 2
            cluster.commit(member, {"orders-0": 1}, wait=False)
            cluster.commit(member, {"orders-0": 2})
            assert cluster.fetch_offsets() == {"orders-0": 2}

    commit_twice()


NO_AUTO = {"enable.auto.commit": False}


@pytest.mark.ignores_notes
def test_a_limit_of_runs_is_not_called_all_and_faults_come_in_each_order(capsys):
    under_all_orders(1, faults=1, assert_under_faults=False, runs_max=3)(send_at_once)(2, [])
    first, second, third = capsys.readouterr().out.split(", and ")
    assert first == "holds under only the first 3 orders with 1 delay"
    assert second.startswith("3 of ")
    assert third.startswith("3 of at least ")
    assert third.endswith("single faults in the orders with 1 delay\n")


def test_the_check_of_the_end_counts_in_each_order():
    with pytest.raises(AssertionError, match=r"(?s)`at_the_end` fails.*logproof replay.*with 1 delay"):
        under_all_orders(at_the_end=lambda cluster: cluster.messages.stored == [0, 1])(send_at_once)(2, [])


def test_the_messages_of_last_steps_that_do_not_wait_are_delayed_too():
    @under_all_orders()
    def end_without_waiting():
        with start_cluster("orders", brokers=1, producers=2, consumers=0) as cluster:
            cluster.run_for(10)
            for producer in cluster.producers:
                cluster.send(producer=producer, wait=False)
        assert cluster.messages.stored == [0, 1]

    with pytest.raises(AssertionError, match="arrives after the Produce request of producer 201"):
        end_without_waiting()


def test_a_test_without_a_message_is_no_pass():
    def do_nothing():
        with start_cluster("orders", consumers=0):
            pass

    with pytest.raises(AssertionError, match=r"^unknown: the test causes no message"):
        under_all_orders()(do_nothing)()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"delays": 4}, "delays=4"),
        ({"delays": 0}, "faults=0"),
        ({"delays": print}, "parenth"),
        ({"delay_ms": 0}, "_ms=0"),
    ],
)
def test_a_wrong_argument_is_refused(arguments, message):
    with pytest.raises(ValueError, match=message):
        under_all_orders(**arguments)
