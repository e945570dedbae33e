"""Restarts of a broker that the controller has not fenced yet."""

from logproof.model.cluster import events
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.settings import Settings, one_partition


def test_the_end_of_a_controlled_shutdown_does_not_make_a_clean_restart_unclean():
    cluster = Cluster(Settings(1, one_partition(1, 1), restarts_before_fencing=True))
    for event in events.Elect(0, 0), events.Restart(0), events.ShutDown(0), events.EndShutdown(0):
        assert cluster.perform(event), event
    assert cluster.metadata.partitions[0].elr == {0}

    for event in events.Register(0, broker_epoch=0, loss=None), events.Unfence(0):
        assert cluster.perform(event), event
    assert cluster.metadata.partitions[0].leader == 0
