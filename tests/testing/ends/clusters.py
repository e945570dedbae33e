"""Tests that leave a cluster to the plugin. `test_end_of_test.py` runs them: each `broken` one must fail."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import TestCase

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from logproof.checkers.simulator.shrinking import explanation
from logproof.simulator import At, Kill, Scenario, Send, Simulation, Topic, cluster_with, start_cluster

BUG = "high_watermark_is_furthest"
TAKES_NOTHING = Topic("orders", configs=(("max.message.bytes", "1"),))


@pytest.fixture(scope="session", autouse=True)
def _without_shrinking():
    """It would take most of the time."""
    explanation.shrink = lambda *_, **__: None


@pytest.fixture
def returned(bug):
    return start_cluster("orders", bug=bug)


@pytest.fixture
def entered(bug):
    with start_cluster("orders", bug=bug) as cluster:
        yield cluster


@pytest.fixture
def used_in_teardown(bug):
    cluster = start_cluster("orders", bug=bug)
    yield
    cluster.send(3)


@pytest.fixture(scope="class")
def shared(bug):
    with start_cluster("orders", bug=bug) as cluster:
        yield cluster


@pytest.fixture(scope="class", params=[pytest.param(BUG, id="broken"), pytest.param(None, id="right")])
def bug(request):
    return request.param


def test_without_with(bug):
    start_cluster("orders", bug=bug).send(3)


def test_after_the_with(bug):
    with start_cluster("orders", bug=bug) as cluster:
        pass
    cluster.send(3)


def test_in_a_thread(bug):
    with ThreadPoolExecutor() as threads:
        threads.submit(lambda: start_cluster("orders", bug=bug).send(3)).result()


def test_of_a_plain_fixture(returned):
    returned.send(3)


def test_of_a_fixture_with_with(entered):
    entered.send(3)


@pytest.mark.usefixtures("used_in_teardown")
def test_of_a_teardown():
    pass


@settings(max_examples=3, deadline=None, database=None)
@given(st.integers(0, 2))
def test_of_an_example(bug, records):
    cluster = start_cluster("orders", bug=bug if records == 0 else None)
    cluster.send(3)


def test_whose_with_ends_with_an_expected_error(bug):
    with suppress(ValueError), start_cluster("orders", bug=bug) as cluster:
        cluster.send(3)
        cluster.apply(Kill(0))
        cluster.apply(Kill(0))


def test_a_simulation(bug):
    Simulation(Scenario(cluster_with("orders", bug=bug), workload=[Send(records=3)])).run_for(100)


class TestShared:
    """The test that has caused a violation fails, and not the last user of its cluster."""

    def test_first_user(self, shared):
        shared.send(3)
        shared.apply(Kill(2))


class TestSharedAndNotHealed:
    """A test may build on the faults of the one before it."""

    @pytest.fixture(scope="class")
    @staticmethod
    def cluster():
        return start_cluster("orders")

    def test_right_first(self, cluster):
        cluster.apply(Kill(2))

    def test_right_second(self, cluster):
        assert not cluster.scheduler.is_running(2)


class TestSharedWithoutVerdict:
    """Only the end of the fixture shows that no send has ever succeeded."""

    @pytest.fixture(scope="class")
    @staticmethod
    def cluster():
        return start_cluster(TAKES_NOTHING)

    def test_broken_at_the_end_of_its_fixture(self, cluster):
        cluster.send()


class TestOfUnittest(TestCase):
    """pytest runs these in another way."""

    def test_broken(self):
        start_cluster("orders", bug=BUG).send(3)


def test_broken_fault_that_never_strikes():
    Simulation(Scenario(cluster_with("orders"), [Send()], [Kill(0, when=At(9000))])).run_for(100)


def test_broken_producer():
    with start_cluster(TAKES_NOTHING) as cluster:
        cluster.send()
        cluster.apply(Kill(1, 10))


def test_right_producer_that_may_fail():
    with start_cluster(TAKES_NOTHING, sends_may_fail=True) as cluster:
        cluster.send()
    assert cluster.messages.acknowledged == []


def test_right_to_expect_a_violation():
    cluster = start_cluster("orders", bug=BUG)
    cluster.send(3)
    assert cluster.violation is not None
    with pytest.raises(AssertionError), start_cluster("orders", bug=BUG) as cluster:
        cluster.send(3)


def test_right_to_skip():
    start_cluster("orders", bug=BUG).send(3)
    pytest.skip()
