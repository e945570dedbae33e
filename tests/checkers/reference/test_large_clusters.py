"""Runs reach large sizes, and find bugs that need them. A cleanup that does nothing misses a goal."""

import pytest

from logproof.checkers.reference.cluster.fuzzers.fault_effects import COMPACTED, IN_MEMORY
from logproof.checkers.reference.cluster.fuzzers.large_clusters import DIMENSIONS
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seeds
from logproof.model.cluster.log import Log
from logproof.model.group.assignors import by_sets

LARGE = FUZZERS["large-clusters"]


@pytest.mark.deep
def test_the_seeds_of_verify_pass_powers_of_two():
    sizes = run_seeds(LARGE.with_bug(), range(LARGE.seeds.default)).sizes
    limits = {"partitions": 256, "producers": 128, "offset": 1 << 16, "leader epoch": 128, "clock in ms": 1 << 32}
    assert [name for name, limit in limits.items() if sizes[name] <= limit] == []


def test_a_group_that_knows_only_256_partitions_is_found(monkeypatch):
    assign = by_sets.run_assignor

    def forget_the_rest(*arguments, **options):
        return {member: owned % (1 << 256) for member, owned in assign(*arguments, **options).items()}

    monkeypatch.setattr(by_sets, "run_assignor", forget_the_rest)
    assert run_seeds(LARGE.with_bug(), [0, len(DIMENSIONS)]).failure.violation.clause == "GRP-5.owned"


def test_a_cluster_that_never_compacts_misses_a_goal(monkeypatch):
    goal = COMPACTED.format(IN_MEMORY)
    groups = FUZZERS["groups"].with_bug()
    seed = next(seed for seed in range(40) if goal in run_seeds(groups, [seed]).reached)
    monkeypatch.setattr(Log, "compact", lambda *_: None)
    totals = run_seeds(groups, [seed])
    assert goal in totals.goals - totals.reached
