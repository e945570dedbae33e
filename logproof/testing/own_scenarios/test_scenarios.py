"""Scenarios on the reference cluster: one run, all orders, all faults, and faults that Hypothesis draws.

With `--save-runs runs`, pytest also draws the run of each test that passes.
"""

from logproof.simulator import Error, Kill, Pause, start_cluster, under_all_faults, under_all_orders
from logproof.testing.strategies import given_faults, possible_faults

ACKS = 1  # with "all", every test passes


def test_the_next_owner_repeats_what_was_not_committed():
    settings = {"enable.auto.commit": False, "max.poll.records": 2}
    settings |= {"auto.offset.reset": "earliest", "group.protocol": "consumer"}
    with start_cluster("orders", members=2, late_members=1, by_hand=True, consumer_settings=settings) as cluster:
        first, second = cluster.members
        cluster.send(4)
        assert cluster.poll(first) == [(0, 0), (1, 1)]
        assert cluster.commit(first) is Error.NONE
        assert cluster.poll(first) == [(2, 2), (3, 3)]
        cluster.apply(Kill(first))
        cluster.start_member(second)
        cluster.wait_for_rebalance()

        assert cluster.poll(second) == [(2, 2), (3, 3)]


def test_an_outdated_member_cannot_commit():
    with start_cluster("orders", members=2, protocol="eager") as cluster:
        zombie, successor = cluster.members
        late_commit = cluster.hold("OffsetCommit", sender=zombie)
        cluster.apply(Pause(zombie))
        cluster.run_until(lambda: cluster.owned_by(successor))

        assert late_commit.deliver().error is Error.UNKNOWN_MEMBER_ID


@under_all_orders(delays=1)
def test_in_every_order_the_followers_have_an_acknowledged_record():
    with start_cluster("orders", acks=ACKS, consumers=0) as cluster:
        cluster.send()
        cluster.run_for(5)

        assert cluster.replica(1).log == cluster.replica(2).log == [0]


@under_all_faults(1)
def test_no_single_fault_loses_an_acknowledged_record():
    with start_cluster("orders", acks=ACKS, consumers=0) as cluster:
        cluster.send()
        cluster.run_for(20)

    assert cluster.messages.lost == []  # after the `with`, the cluster has healed


@given_faults(examples=10)
def test_a_group_processes_each_record_whatever_hypothesis_draws(data):
    with start_cluster("orders", members=2, protocol="eager") as cluster:  # KIP-848 has early-auto-commit
        for _ in range(2):
            cluster.send(2)
            cluster.apply(data.draw(possible_faults(cluster)))
            cluster.run_for(100)

    assert set(cluster.messages.processed) >= set(cluster.messages.acknowledged)
