"""Simulated consumer groups are judged by a spec and by what applications see, and what is planted is found."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import pytest

from logproof.checkers.runs.judged_run import Plan
from logproof.checkers.runs.known_switches import bugs_of
from logproof.checkers.runs.random_runs import Order, simulate
from logproof.checkers.runs.shrinking import outcome_of, shrink
from logproof.model.group.settings import Protocol

GROUPS = Order("groups")


def test_groups_survive_faults() -> None:
    results = [simulate(seed, replace(GROUPS, events=300)) for seed in range(30)]
    assert [None] * 30 == [result.wrong for result in results]
    clusters = [result.plan.settings.cluster for result in results]
    assert set(Protocol) == {one.groups[0].protocol for one in clusters}
    assert {True, False} == {one.disk is None for one in clusters} == {one.quorum is None for one in clusters}
    assert sum(result.steps for result in results) > 6_000


@pytest.mark.deep
def test_thousands_of_groups_survive_faults() -> None:
    wrong = Counter(result.wrong.problem for result in (simulate(seed, GROUPS) for seed in range(2000)) if result.wrong)
    assert wrong == Counter()


@pytest.mark.parametrize("bug", ["high_watermark_is_furthest", "stale_fetch_response"])
def test_the_log_of_a_group_has_its_own_judge(bug: str) -> None:
    """The brokers have a known bug of replication, and do what the brokers of a right run have done."""
    runs = (simulate(seed, replace(GROUPS, bugs=bugs_of(bug))).wrong for seed in range(30))
    assert next(filter(None, runs)).step.startswith(("leader_", "follower_"))


@pytest.mark.slow
def test_a_few_events_suffice_to_give_a_partition_away_too_early() -> None:
    runs = (simulate(seed, replace(GROUPS, bugs=bugs_of("revocation_forgotten"))) for seed in range(30))
    failing = next(result for result in runs if result.wrong)
    assert len(shrink(failing).plan) <= 50 < len(failing.plan)


def test_a_group_that_never_had_a_coordinator_is_no_sign_of_a_bug() -> None:
    """Otherwise, shrinking a group that never becomes stable would leave nothing."""
    assert outcome_of(Plan(simulate(0, replace(GROUPS, events=1)).plan.settings, ()))[1] is None
