"""A scripted run without a verdict says what to change, and that change gives it a verdict."""

import pytest

from logproof.checkers.reference.cluster.checks import healing
from logproof.simulator import DeleteTopic, Kill, Role, Stop, start_cluster


def restart_all_brokers(fault):
    with start_cluster("orders") as cluster:
        cluster.send()
        cluster.apply(fault(Role.BROKERS))
        cluster.run_for(500)


def test_a_partition_that_stays_without_a_leader_is_named():
    with pytest.raises(AssertionError, match=r"(?s)^unknown.*No leader can be elected for orders-0\. .*`Stop`"):
        restart_all_brokers(Kill)
    restart_all_brokers(Stop)


def delete_the_topic_of_a_group(settings):
    with start_cluster("orders", brokers=1, members=1, consumers=0, group_settings=settings) as cluster:
        cluster.send()
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 1})
        cluster.apply(DeleteTopic("orders"))
        cluster.run_for(100)


def test_the_setting_is_named_that_removes_offsets_in_time(monkeypatch):
    monkeypatch.setattr(healing, "EVENTS_MAX", 300)
    monkeypatch.setattr(healing, "EVENTS_PER_PARTITION", 0)
    with pytest.raises(AssertionError, match=r'(?s)^unknown.*"offsets.retention.check.interval.ms": 100'):
        delete_the_topic_of_a_group({})
    delete_the_topic_of_a_group({"offsets.retention.check.interval.ms": 100})
