"""The cluster loses as many records as the Markov chain expects, unless it has a bug."""

from __future__ import annotations

import pytest

from logproof.checkers.simulator.experiments.failing_brokers import InstantCluster, observe
from logproof.checkers.verify.theory.durability import FAILURES, last_replica_standing
from logproof.model.cluster.switches import Switches
from logproof.model.theory.durability import Scheme


@pytest.mark.deep
def test_a_bug_that_loses_records_is_noticed() -> None:
    assert "the cluster loses records 75 times, where the chain expects 26.2" in last_replica_standing().problem


def test_the_last_replica_must_not_be_elected_without_its_records() -> None:
    for switches, is_lost in ((Switches(), False), (Switches(last_replica_standing=True), True)):
        cluster = InstantCluster(Scheme(3, 2), switches)
        cluster.fail(1, loses_records=False)
        cluster.fail(2, loses_records=False)
        cluster.fail(0, loses_records=True)
        for number in (0, 1, 2, 0, 1):  # those that can't lead try again when there is a leader
            if number in cluster.down:
                cluster.repair(number)
        assert (cluster.write(), cluster.has_lost()) == (True, is_lost)


def test_a_run_follows_from_its_seed() -> None:
    assert observe(Scheme(3, 2), FAILURES, 50, 1) == observe(Scheme(3, 2), FAILURES, 50, 1)
