"""The right rules of groups hold at other bounds than those of `verify`."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Holds
from logproof.specs.catalogue import find_spec
from logproof.specs.language.instance import at

SEARCHES = [
    ("classic_group", {"new_leaders": 0}),
    pytest.param("classic_group", {"max_disturbances": 2, "new_leaders": 0}, marks=pytest.mark.deep),
    ("consumer_group", {"delays": 0}),
    pytest.param("consumer_group", {"partitions": 2, "commits": 0, "instances": 0}, marks=pytest.mark.deep),
    pytest.param("consumer_group", {"max_disturbances": 2, "delays": 0}, marks=pytest.mark.deep),
    pytest.param("consumer_group", {"partitions": 2, "commits": 0, "delays": 0}, marks=pytest.mark.deep),
    pytest.param(
        "consumer_group",
        {"partitions": 2, "commits": 0, "instances": 0, "late_names": 1, "delays": 0},
        marks=pytest.mark.deep,
    ),
    pytest.param(
        "consumer_group",
        {"members": 3, "commits": 0, "renumbered": 1, "max_size": 2, "delays": 0},
        marks=pytest.mark.deep,
    ),
    pytest.param(
        "classic_group", {"members": 3, "partitions": 3, "instances": 0, "new_leaders": 0}, marks=pytest.mark.deep
    ),
    pytest.param("sticky_assignor", {"members": 3, "partitions": 3}, marks=pytest.mark.deep),
    pytest.param("assignor_change", {"members": 3}, marks=pytest.mark.deep),
    pytest.param(
        "consumer_group",
        {"members": 3, "commits": 0, "instances": 0, "renumbered": 1, "delays": 0},
        marks=pytest.mark.deep,
    ),
    pytest.param(
        "consumer_group",
        {"members": 3, "partitions": 3, "commits": 0, "instances": 0, "renumbered": 1, "balanced": 1, "delays": 0},
        marks=pytest.mark.deep,
    ),
    pytest.param("protocol_upgrade", {"partitions": 2, "max_disturbances": 2}, marks=pytest.mark.deep),
    ("static_restart", {"members": 3}),
    ("static_upgrade", {"members": 3}),
    ("removed_markers", {"replicas": 4}),
    ("coordinator_loading", {"elections": 4}),
    ("replaced_group_coordinator", {"replicas": 4}),
    ("coordinator_high_watermark", {"replicas": 4, "commits": 3, "elections": 3}),
    pytest.param("group_type_replay", {"log_size": 7}, marks=pytest.mark.deep),
    pytest.param("share_group", {"brokers": 3, "max_leader_epoch": 3, "loads": 2}, marks=pytest.mark.deep),
]


@pytest.mark.parametrize(("spec", "bounds"), SEARCHES)
@pytest.mark.one_by_default("coordinator_loading-{'elections")
def test_the_right_rule_holds(spec: str, bounds: dict[str, int]) -> None:
    assert explore(at(find_spec(spec), **bounds)).verdict == Holds()


RULES_OF_COMMITS = {
    "untaken_partitions_not_named": ("one_committer",),
    "commit_checked_by_epoch_alone": ("one_committer", "late_commits_are_refused"),
}


@pytest.mark.deep
@pytest.mark.parametrize("ablation", RULES_OF_COMMITS)
def test_either_rule_alone_keeps_two_consumers_from_committing(ablation: str) -> None:
    instance = at(find_spec("consumer_group"), ablation)
    assert explore(instance, SearchOptions(properties=RULES_OF_COMMITS[ablation])).verdict == Holds()
