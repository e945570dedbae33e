"""What brokers do with both the corrected rules and Kafka's, where the reference once did otherwise."""

import pytest

from logproof.simulator import CreateTopic, DeleteTopic, Error, Kill, Stop, start_cluster, under_all_faults
from tests.usual_settings import KIP_848


@pytest.mark.parametrize("corrected", [True, False])
def test_a_commit_below_the_min_isr_fails_and_takes_effect_later(corrected):
    settings = {"enable.auto.commit": False}
    with start_cluster(members=1, by_hand=True, consumer_settings=KIP_848 | settings, corrected=corrected) as cluster:
        (member,) = cluster.members
        cluster.send(3)
        cluster.poll(member)
        assert cluster.commit(member, {"orders-0": 1}) is Error.NONE
        cluster.apply(Stop(tuple({0, 1, 2} - {cluster.coordinator})))
        cluster.run_until(lambda: len(cluster.partition("__consumer_offsets").isr) == 1)
        cluster.run_for(10)

        assert cluster.commit(member, {"orders-0": 3}) is not Error.NONE
        assert cluster.fetch_offsets() == {"orders-0": 1}
        cluster.apply(Kill(member))
        cluster.run_for(50)
        cluster.end_faults()
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 3})


@under_all_faults(1, assert_under_faults=False)
def test_faults_move_the_leader_of_a_topic_that_is_created_again():
    with start_cluster("orders", consumers=0) as cluster:
        with cluster.without_faults():
            cluster.apply(DeleteTopic("orders"))
            cluster.run_for(20)
        cluster.apply(CreateTopic("orders"))
        cluster.run_for(5)

    assert cluster.partition().isr == {0, 1, 2}
