"""Each drawn fault can be applied, and the cluster survives them all."""

from logproof.simulator import Kill, Topic, start_cluster
from logproof.testing.strategies import faults_by_kind, given_faults, run_under_faults


@given_faults(examples=6)
def test_a_cluster_with_a_quorum_and_a_group_holds_under_drawn_faults(data):
    with start_cluster(Topic("orders", partitions=2), controllers=3, members=2) as cluster:
        run_under_faults(cluster, data, faults_max=8, duration_ms=200)


def test_the_faults_follow_the_state():
    cluster = start_cluster("orders")
    assert "Kill(1, duration_ms=20)" in names_of_faults(cluster)
    cluster.apply(Kill(0))
    cluster.run_until(lambda: cluster.partition().leader == 1)
    names = names_of_faults(cluster)
    assert [name for name in names if name.startswith(("Kill", "Pause(0", "Elect"))] == [
        "ElectLeader(target=the leader of orders-0, broker=2)"
    ]


def names_of_faults(cluster):
    return [fault.name for faults in faults_by_kind(cluster) for fault in faults]
