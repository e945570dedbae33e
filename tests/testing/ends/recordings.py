"""Tests that record more after their last check. `test_end_of_test.py` runs them: each `broken` one must fail."""

import pytest

from logproof import KafkaCluster

pytestmark = pytest.mark.filterwarnings("error")
BROKEN_AND_RIGHT = pytest.mark.parametrize("value", [2, 1], ids=["broken", "right"])


def write_and_read(history, value):
    with history.call("write", "x", 1):
        pass
    with history.call("read", "x") as call:
        call.ok(value)


@pytest.fixture
def checking(history):
    yield
    history.assert_linearizable("register")


@pytest.fixture
def reading_in_teardown(history, value):
    yield
    write_and_read(history, value)


@BROKEN_AND_RIGHT
@pytest.mark.parametrize("check", ["assert_linearizable", "check"])
def test_calls_after_the_check(history, check, value):
    write_and_read(history, 1)
    getattr(history, check)("register")
    write_and_read(history, value)


@BROKEN_AND_RIGHT
@pytest.mark.usefixtures("checking")
def test_checked_by_a_fixture(history, value):
    write_and_read(history, value)


@BROKEN_AND_RIGHT
@pytest.mark.usefixtures("reading_in_teardown")
def test_calls_of_a_teardown(history):
    write_and_read(history, 1)
    history.assert_linearizable("register")


def test_broken_calls_after_saving(history, tmp_path):
    write_and_read(history, 1)
    history.save(tmp_path / "history.jsonl")
    write_and_read(history, 1)


def test_right_calls_after_an_expected_violation(history):
    write_and_read(history, 2)
    with pytest.raises(AssertionError):
        history.assert_linearizable("register")
    write_and_read(history, 1)


@BROKEN_AND_RIGHT
def test_steps_after_the_check(trace, value):
    trace.step("assign", member="a", generation=1, partitions=[0])
    trace.step("take_assignment", member="a", generation=1, partitions=[0])
    trace.assert_follows("group_contract")
    trace.step("assign", member="b", generation=1, partitions=[value % 2])


@BROKEN_AND_RIGHT
@pytest.mark.interleave(seeds=2)
async def test_calls_after_the_check_in_virtual_time(history, value):
    write_and_read(history, 1)
    history.assert_linearizable("register")
    write_and_read(history, value)


@BROKEN_AND_RIGHT
def test_records_after_the_check(kafka_cluster, value):
    kafka_cluster.create_topic("orders")
    kafka_cluster.write("orders", ["1"])
    kafka_cluster.read("orders")
    kafka_cluster.history.assert_no("unseen")
    kafka_cluster.write("orders", ["2"])
    if value == 1:
        kafka_cluster.read("orders")


@pytest.fixture(scope="module")
def own_cluster():
    with KafkaCluster() as cluster:
        yield cluster


def test_broken_fault_of_the_fixture(kafka_cluster):
    kafka_cluster.lose_next_response("Produce")


def test_broken_fault_of_a_shared_cluster(own_cluster):
    own_cluster.refuse_next("Produce")


def test_right_to_skip_with_a_planned_fault(own_cluster):
    own_cluster.refuse_next("Produce")
    pytest.skip()


def test_right_after_the_faults_of_other_tests(own_cluster):
    own_cluster.create_topic("orders")


@pytest.mark.parametrize("leave", [pytest.skip, pytest.xfail])
@pytest.mark.parametrize("is_planned", [True, False], ids=["broken", "right"])
def test_fault_before_a_subtest(kafka_cluster, subtests, leave, is_planned):
    if is_planned:
        kafka_cluster.lose_next_response("Produce")
    with subtests.test():
        leave("the test goes on")
