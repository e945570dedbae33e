"""Simulated consumer groups are checked by a spec and by what applications see, and what is injected is found."""

from __future__ import annotations

from dataclasses import replace

import pytest

from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.profiles import draw_scenario, simulate
from logproof.checkers.simulator.reproduce import Search
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.group.settings import Protocol
from logproof.simulator import DeleteTopic, Every

GROUPS = RunOptions("groups")


def test_a_coordinator_may_outlive_its_partition() -> None:
    options = replace(GROUPS, bugs=bugs_of("unload_needs_later_epoch"))
    scenarios = (draw_scenario(seed, options) for seed in range(4))
    deletion = DeleteTopic(when=Every(300))
    runs = [Simulation(replace(one, workload=(*one.workload, deletion))).run() for one in scenarios]
    assert any("__consumer_offsets was deleted" in " ".join(run.result.scope.sentences()) for run in runs)


def test_groups_survive_faults() -> None:
    results = [simulate(seed, replace(GROUPS, events=300)) for seed in range(30)]
    assert [None] * 30 == [result.violation for result in results]
    clusters = [result.scenario.system.cluster for result in results]
    assert set(Protocol) == {one.groups[0].protocol for one in clusters}
    assert {True, False} == {one.disk is None for one in clusters} == {one.quorum is None for one in clusters}
    assert sum(result.result.steps for result in results) > 6_000


@pytest.mark.parametrize("bug", ["high_watermark_is_furthest", "stale_fetch_response"])
def test_the_log_of_a_group_has_its_own_check(bug: str) -> None:
    """The brokers have a known bug of replication, and do what the brokers of a right run have done."""
    runs = (simulate(seed, replace(GROUPS, bugs=bugs_of(bug))).violation for seed in range(30))
    assert next(filter(None, runs)).guarantee.startswith("REP")


def test_a_group_that_never_had_a_coordinator_is_no_sign_of_a_bug() -> None:
    """Otherwise, shrinking a group that never becomes stable would leave nothing."""
    assert Search().reproduce(Plan(draw_scenario(0, GROUPS).system)) is None
