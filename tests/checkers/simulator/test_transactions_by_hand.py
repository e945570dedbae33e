"""A test carries out transactions call by call. Each test also passes with `pytest --kafka 4.4.0`."""

import pytest

from logproof.simulator import Error, Kill, Topic, start_cluster
from tests.usual_settings import EARLIEST, KIP_848

BY_HAND = {"by_hand": True, "consumers": 0, "consumer_settings": KIP_848 | {"enable.auto.commit": False}}
versions = pytest.mark.parametrize("version", [1, 2])


def begin(cluster, producer, *messages):
    assert cluster.begin_transaction(producer) is Error.NONE
    for message in messages:
        assert cluster.send_in_transaction(producer, message) is Error.NONE


def start(version, ids=("a",), topics=("orders",), **options):
    cluster = start_cluster(*topics, transactions=version, transactional_producers=ids, **options)
    assert cluster.init_transactions(cluster.transactional_producers[0]) is Error.NONE
    return cluster


@versions
def test_only_a_commit_makes_records_visible(version):
    with start(version, topics=("orders", Topic("out", partitions=2))) as cluster:
        (producer,) = cluster.transactional_producers
        begin(cluster, producer, 1)
        assert cluster.abort_transaction(producer) is Error.NONE
        begin(cluster, producer)
        assert cluster.commit_transaction(producer) is Error.NONE
        begin(cluster, producer, 2)
        assert cluster.read_output() == []
        cluster.send_in_transaction(producer, 3, partition=1, wait=False)
        assert cluster.commit_transaction(producer) is Error.NONE

        assert (cluster.read_output(), cluster.read_output(1)) == ([2], [3])
        assert cluster.read_output(isolation_level="read_uncommitted") == [1, 2]


@versions
def test_a_new_producer_fences_the_old_one(version):
    with start(version, ("a", "a")) as cluster:
        zombie, successor = cluster.transactional_producers
        begin(cluster, zombie, 1)
        assert cluster.init_transactions(successor) is Error.NONE
        assert cluster.send_in_transaction(zombie, 2) is Error.INVALID_PRODUCER_EPOCH
        assert cluster.commit_transaction(zombie) is Error.INVALID_PRODUCER_EPOCH
        assert cluster.abort_transaction(zombie) is Error.PRODUCER_FENCED
        begin(cluster, successor, 3)
        assert cluster.commit_transaction(successor) is Error.NONE

        assert cluster.read_output() == [3]


@versions
def test_an_open_transaction_holds_readers_back_until_its_timeout(version):
    with start(version, ("a", "b")) as cluster:
        slow, other = cluster.transactional_producers
        cluster.init_transactions(other)
        begin(cluster, slow, 1)
        begin(cluster, other, 2)
        cluster.commit_transaction(other)
        assert cluster.read_output() == []
        cluster.run_for(1200)

        assert cluster.read_output() == [2]
        if version == 1:  # with version 2, Kafka has the finding fatal-late-commit
            assert cluster.commit_transaction(slow) is Error.PRODUCER_FENCED


@versions
@pytest.mark.parametrize("protocol", ["eager", "consumer"])
def test_offsets_count_with_the_commit_of_their_transaction(version, protocol):
    with start(version, members=2, late_members=1, protocol=protocol, **BY_HAND) as cluster:
        (producer,), (member, successor) = cluster.transactional_producers, cluster.members
        cluster.send(2)
        begin(cluster, producer, *(message for _, message in cluster.poll(member)))
        assert cluster.send_offsets_to_transaction(producer, member) is Error.NONE
        assert cluster.fetch_offsets() == {}
        assert cluster.commit_transaction(producer) is Error.NONE
        cluster.send(1)
        begin(cluster, producer, *(message for _, message in cluster.poll(member)))
        assert cluster.send_offsets_to_transaction(producer, member) is Error.NONE
        assert cluster.abort_transaction(producer) is Error.NONE
        assert cluster.fetch_offsets() == {"orders-0": 2}
        cluster.apply(Kill(member))
        cluster.start_member(successor)
        cluster.wait_for_rebalance()

        assert cluster.poll(successor) == [(2, 2)]
        assert cluster.read_output() == [0, 1]


@versions
def test_a_commit_outlasts_its_coordinator(version):
    with start(version) as cluster:
        (producer,) = cluster.transactional_producers
        begin(cluster, producer, 1)
        cluster.commit_transaction(producer, wait=False)
        cluster.hold("EndTxn", producer, response=True)
        cluster.apply(Kill(cluster.partition("__transaction_state").leader))

        assert cluster.wait_for_transaction(producer) is Error.NONE
        cluster.run_until(lambda: cluster.read_output() == [1])


def test_a_late_commit_of_version_2_gets_kafkas_fatal_error():
    cluster = start(2)
    (producer,) = cluster.transactional_producers
    begin(cluster, producer, 1)
    cluster.run_for(1200)

    assert cluster.commit_transaction(producer) is Error.INVALID_TXN_STATE
    if cluster.is_on_kafka:  # its judge also examines the exceptions of the Java producer
        with pytest.raises(AssertionError, match="fatal-late-commit"):
            cluster.finish(None)


def test_calls_out_of_turn_are_refused():
    with start(2, ("a", "b")) as cluster:
        producer, other = cluster.transactional_producers
        with pytest.raises(ValueError, match="call init_transactions first"):
            cluster.begin_transaction(other)
        with pytest.raises(ValueError, match="needs begin_transaction first"):
            cluster.send_in_transaction(producer, 1)
        with pytest.raises(ValueError, match="is no transactional producer"):
            cluster.commit_transaction(cluster.producers[0])
        begin(cluster, producer, 1)  # the end of the test finds it open
        with pytest.raises(ValueError, match="commit or abort it first"):
            cluster.begin_transaction(producer)


def test_the_outputs_of_processors_can_be_read():
    with start_cluster("orders", transactions=2) as cluster:
        cluster.send(2)
        cluster.run_until(lambda: cluster.read_output() == [0, 1])


@versions
def test_a_producer_that_is_opened_again_has_lost_its_transaction(version):
    with start(version, ("a", "a")) as cluster:
        producer, successor = cluster.transactional_producers
        begin(cluster, producer, 1)
        assert cluster.init_transactions(producer) is Error.NONE
        begin(cluster, producer, 2)
        assert cluster.init_transactions(successor) is Error.NONE

        assert cluster.commit_transaction(producer) is Error.PRODUCER_FENCED
        assert cluster.read_output() == []
        assert cluster.read_output(isolation_level="read_uncommitted") == [1, 2]


@pytest.mark.parametrize("protocol", ["eager", "consumer"])
def test_a_commit_in_a_transaction_can_cover_what_is_not_processed(protocol):
    def commit_all_after_the_first():
        with start(2, members=1, protocol=protocol, **BY_HAND) as cluster:
            (producer,), (member,) = cluster.transactional_producers, cluster.members
            cluster.send(2)
            cluster.poll(member, processed=False)
            begin(cluster, producer, 0)
            cluster.mark_processed(member, 0)
            cluster.send_offsets_to_transaction(producer, member)
            cluster.commit_transaction(producer)

    with pytest.raises(AssertionError, match="beyond message 1 at offset 1, which it has got and not processed"):
        commit_all_after_the_first()


@versions
def test_a_producer_retries_the_retriable_errors_of_all_its_requests(version):
    with start(version, members=1, **BY_HAND) as cluster:
        (producer,), (member,) = cluster.transactional_producers, cluster.members
        for api in "InitProducerId", "EndTxn", *(("AddPartitionsToTxn", "AddOffsetsToTxn") if version == 1 else ()):
            cluster.fail_next(api, Error.NOT_COORDINATOR)
            cluster.fail_next(api, Error.CONCURRENT_TRANSACTIONS)
        cluster.fail_next("TxnOffsetCommit", Error.COORDINATOR_LOAD_IN_PROGRESS)
        cluster.fail_next("Produce", Error.UNKNOWN_TOPIC_OR_PARTITION, producer)
        assert cluster.init_transactions(producer) is Error.NONE
        begin(cluster, producer, 1)
        assert cluster.send_offsets_to_transaction(producer, member, {"orders-0": 0}) is Error.NONE
        assert cluster.commit_transaction(producer) is Error.NONE

        assert (cluster.read_output(), cluster.fetch_offsets()) == ([1], {"orders-0": 0})


@pytest.mark.parametrize(
    ("version", "api", "error", "is_fatal"),
    [
        (1, "Produce", Error.INVALID_RECORD, False),
        (2, "Produce", Error.MESSAGE_TOO_LARGE, False),
        (1, "AddPartitionsToTxn", Error.PRODUCER_FENCED, True),
        (1, "AddOffsetsToTxn", Error.INVALID_TXN_STATE, True),
        (2, "TxnOffsetCommit", Error.ILLEGAL_GENERATION, False),
        (2, "TxnOffsetCommit", Error.PRODUCER_FENCED, True),
        (2, "EndTxn", Error.PRODUCER_FENCED, True),
        (1, "EndTxn", Error.INVALID_TXN_STATE, True),
    ],
)
@pytest.mark.deep
def test_after_another_error_a_producer_can_at_most_abort(version, api, error, is_fatal):
    with start(version, members=1, **BY_HAND) as cluster:
        (producer,), (member,) = cluster.transactional_producers, cluster.members
        cluster.fail_next(api, error)
        begin(cluster, producer)
        cluster.send_in_transaction(producer, 1)
        cluster.send_offsets_to_transaction(producer, member, {"orders-0": 0})

        assert cluster.commit_transaction(producer) is error
        assert cluster.abort_transaction(producer) is (error if is_fatal else Error.NONE)
        if is_fatal:
            cluster.init_transactions(producer)
        begin(cluster, producer, 2)
        assert cluster.commit_transaction(producer) is Error.NONE
        assert (cluster.read_output(), cluster.fetch_offsets()) == ([2], {})


@pytest.mark.parametrize(("version", "protocol"), [(1, "eager"), (2, "consumer")])
@pytest.mark.parametrize("level", ["read_committed", pytest.param("read_uncommitted", marks=pytest.mark.deep)])
def test_consumers_read_the_transactions_of_any_topic(version, protocol, level):
    topics = "orders", Topic("audit", partitions=2)
    options = {"members": 1, "protocol": protocol, "consumer_settings": EARLIEST | {"isolation.level": level}}
    with start(version, topics=topics, **options) as cluster:
        (producer,), readers = cluster.transactional_producers, (*cluster.consumers, *cluster.members)
        begin(cluster, producer)
        cluster.send_in_transaction(producer, 7, "orders")
        cluster.abort_transaction(producer)
        begin(cluster, producer)
        cluster.send_in_transaction(producer, 8, "orders")
        cluster.send_in_transaction(producer, 8, "audit", partition=1)
        cluster.send()  # it waits behind the open transaction
        cluster.run_for(100)
        early = [] if level == "read_committed" else [(0, 7), (2, 8), (3, 0)]
        assert [cluster.polled_by(node, "orders-0") for node in readers] == [early] * 2
        assert cluster.commit_transaction(producer) is Error.NONE
        cluster.run_for(300)

        assert [cluster.polled_by(node, "orders-0") for node in readers] == [early or [(2, 8), (3, 0)]] * 2
        assert [cluster.polled_by(node, "audit-1") for node in readers] == [[(0, 8)]] * 2
        assert cluster.read_output(topic="orders") == [8, 0]
        assert cluster.fetch_offsets() == {"orders-0": 5, "audit-0": 0, "audit-1": 2}
        assert cluster.messages.stored == [7, 8, 0, 8]
        begin(cluster, producer)
        cluster.send_in_transaction(producer, 8, "orders")  # the end of the test finds it open


def test_a_transaction_needs_a_topic_that_takes_it():
    with start(2, topics=("orders", Topic("state", is_compacted=True))) as cluster:
        (producer,) = cluster.transactional_producers
        begin(cluster, producer)
        for topic, message in ("ordres", "must be one of orders, state, out"), ("state", "must not be compacted"):
            with pytest.raises(ValueError, match=message):
                cluster.send_in_transaction(producer, 1, topic)


@versions
def test_a_producer_that_crashes_in_a_transaction_aborts_it_after_its_restart(version):
    with start(version, consumers=0) as cluster:
        (producer,) = cluster.transactional_producers
        begin(cluster, producer, 1)
        cluster.send_in_transaction(producer, 2, wait=False)
        cluster.apply(Kill(producer, duration_ms=50))
        with pytest.raises(ValueError, match="does not run"):
            cluster.init_transactions(producer)
        cluster.run_for(100)
        with pytest.raises(ValueError, match="has restarted; call init_transactions first"):
            cluster.commit_transaction(producer)
        assert cluster.init_transactions(producer) is Error.NONE
        begin(cluster, producer, 3)
        assert cluster.commit_transaction(producer) is Error.NONE

        assert cluster.read_output() == [3]


@pytest.mark.one_by_default("300")
@pytest.mark.parametrize("timeout_ms", [300, 3000])
def test_the_transaction_of_a_dead_producer_hides_later_ones_until_its_timeout(timeout_ms):
    with start(2, ids=("a", "b"), consumers=0, producer_settings={"transaction.timeout.ms": timeout_ms}) as cluster:
        dead, other = cluster.transactional_producers
        cluster.init_transactions(other)
        begin(cluster, dead, 1)
        cluster.apply(Kill(dead))
        begin(cluster, other, 2)
        cluster.commit_transaction(other)
        cluster.run_for(timeout_ms - 200)
        assert cluster.read_output() == []
        cluster.run_for(300)
        assert cluster.read_output() == [2]


@pytest.mark.deep
def test_the_end_of_a_test_waits_for_a_long_timeout():
    with start(2, consumers=0, producer_settings={"transaction.timeout.ms": 7000}) as cluster:
        (producer,) = cluster.transactional_producers
        begin(cluster, producer, 1)
        cluster.apply(Kill(producer))

    assert cluster.verdict == "holds"


def test_the_timeout_of_transactions_is_checked():
    for value, problem in (0, "at least 1"), (900_001, "at most 900000"), ("soon", "must be"):
        with pytest.raises(ValueError, match=f"transaction.timeout.ms={value!r}: .*{problem}"):
            start(2, producer_settings={"transaction.timeout.ms": value})


@pytest.mark.deep
def test_a_failure_after_a_late_commit_names_its_finding():
    def commit_late():
        with start(2, consumers=0, producer_settings={"transaction.timeout.ms": 200}) as cluster:
            (producer,) = cluster.transactional_producers
            begin(cluster, producer, 7)
            cluster.run_for(500)
            assert cluster.commit_transaction(producer) is Error.PRODUCER_FENCED

    with pytest.raises(AssertionError) as failure:
        commit_late()
    assert "has changed this run: fatal-late-commit" in "".join(failure.value.__notes__)
