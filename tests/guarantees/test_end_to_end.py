"""END-1: if a record was acknowledged, its group processes it, and in order. TXN-4: with transactions, exactly once.

pytest tests/guarantees/test_end_to_end.py -v
pytest tests/guarantees -k END-1

The scenarios run on the reference cluster, as those of test_offsets.py do. docs/learn/end-to-end.md has the argument.
"""

import pytest

from logproof.simulator import AbortTransaction, Coordinator, Kill, Leader, Pause, Stall, Topic, start_cluster
from tests.guarantees.cases import checks_of
from tests.guarantees.scenarios import DYNAMIC, owner_first, scenario
from tests.usual_settings import ASSIGNS_AT_ONCE


@scenario("END-1.processed", fails_with="commit_of_prefetched_records")
def test_an_acknowledged_record_is_processed_before_the_offset_passes_it(kind):
    with start_cluster("orders", **kind.group_of(2)) as cluster:
        owner, _ = owner_first(cluster)
        cluster.apply(Stall(owner, duration_ms=200))
        cluster.send(3)
        assert cluster.messages.acknowledged == [0, 1, 2]

        cluster.hold("OffsetCommit", sender=owner).deliver()  # the next poll commits, and returns the records
        cluster.apply(Kill(owner))
        cluster.apply(Kill(Leader("orders"), duration_ms=500))  # it is the coordinator, too
        cluster.run_for(3000)

        assert cluster.fetch_offsets() == {"orders-0": 3}
        assert cluster.messages.processed == [0, 1, 2]


@scenario("END-1.order", fails_with="position_at_end_of_batch")
def test_an_owner_processes_the_records_in_the_order_of_the_log(kind):
    settings = {"producer_settings": {"batch_size": 1000}, "group_settings": ASSIGNS_AT_ONCE | {"max_poll_records": 2}}
    with start_cluster("orders", **settings, **kind.group_of(1)) as cluster:
        cluster.send(5)  # one batch, which takes three polls
        cluster.apply(Kill(Leader("orders"), duration_ms=500))
        cluster.send(3)
        cluster.run_for(1000)

        assert cluster.messages.processed == cluster.messages.stored == list(range(8))


@scenario("END-1.once", fails_with="processed_before_acknowledgement")
def test_no_record_is_processed_twice_across_a_handover_and_a_fail_over(kind):
    with start_cluster(
        "orders", group_settings=ASSIGNS_AT_ONCE | {"commits_before_processing": True}, **kind.group_of(2)
    ) as cluster:
        owner, _ = owner_first(cluster)
        cluster.hold("OffsetCommit", sender=owner)
        cluster.send(3)
        cluster.run_for(100)
        cluster.apply(Kill(owner))
        cluster.apply(Kill(Coordinator("g"), duration_ms=500))
        cluster.run_for(3000)

        assert cluster.messages.processed == [0, 1, 2]


@scenario("TXN-4.once", fails_with="generation_not_checked", only=DYNAMIC)
def test_a_processor_that_has_lost_its_partition_commits_no_second_output(kind):
    with start_cluster(Topic("orders", partitions=2), **kind.group_of_processors()) as cluster:
        zombie = cluster.processors[0]
        cluster.run_for(500)  # each of the two processors gets a partition
        cluster.apply(Stall(zombie, duration_ms=100))
        cluster.send(key=0)
        cluster.send(key=1)
        cluster.hold("TxnOffsetCommit", sender=zombie)
        cluster.apply(Pause(zombie, duration_ms=550))  # its session ends, but its transaction does not
        cluster.run_for(2000)

        assert sorted(cluster.messages.transformed) == [0, 1]


@scenario("TXN-4.all", fails_with="position_kept_after_abort", only=DYNAMIC)
def test_the_input_of_an_aborted_transaction_gets_its_output_later(kind):
    with start_cluster("orders", **kind.group_of_processors()) as cluster:
        cluster.run_for(500)
        cluster.send(wait=False)
        offsets = cluster.hold("TxnOffsetCommit")
        assert cluster.apply(AbortTransaction())
        offsets.deliver()
        cluster.send()
        cluster.run_for(2000)

        assert cluster.messages.transformed == [0, 1]


@pytest.mark.parametrize("check", checks_of("END"))
def test_evidence(check, verify):
    """All checks of `logproof verify` for the theorem: its specs, a counterexample for each assumption, its proofs."""
    verify(check)
