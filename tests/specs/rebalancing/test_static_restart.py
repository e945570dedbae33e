"""Restarts of static members: when a partition is left without an owner, and what corrects it."""

from __future__ import annotations

from collections import Counter

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.results.verdict import Holds, Violated
from logproof.specs.language.instance import at
from logproof.specs.rebalancing.findings.static_restart import SPEC


@pytest.mark.deep
def test_a_member_that_restarts_before_it_joins_again_leaves_a_partition_without_an_owner() -> None:
    verdict = explore(at(SPEC, "rebalance_forgotten", partitions=1, max_generation=2)).verdict
    assert isinstance(verdict, Violated)
    actions = Counter(taken.step.action for taken in verdict.trace.steps)
    assert actions == {"join": 3, "assign": 2, "take_assignment": 3, "restart": 1}


def test_without_restarts_the_rule_of_kafka_is_enough() -> None:
    assert explore(at(SPEC, "rebalance_forgotten", max_restarts=0)).verdict == Holds()
