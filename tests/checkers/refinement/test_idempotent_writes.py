"""The producer and the producer state of replicas, in lockstep with their spec."""

from __future__ import annotations

import pytest

from logproof.checkers.refinement.idempotent_writes import walk_in_step
from logproof.model.cluster.producer_state import ProducerStateSwitches


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(10), pytest.param(range(10, 1000), marks=pytest.mark.deep)], ids=str)
def test_every_step_is_one_of_the_spec(seeds: range) -> None:
    walks = {seed: walk_in_step(seed) for seed in seeds}
    assert {seed: str(walk.difference) for seed, walk in walks.items() if walk.difference} == {}
    assert sum(len(walk.operations) for walk in walks.values()) > 30 * len(seeds)


@pytest.mark.parametrize(
    ("bug", "seed", "last", "problem"),
    [
        ("last_batch_only", 0, "restart(replica=1)", "replicas[1].remembered is 2, where 3 would be right"),
        ("any_first_sequence", 1, "handle_produce(record=1, epoch=0)", "log.count is 1, where 0 would be right"),
        ("one_batch_remembered", 0, "handle_produce(record=1, epoch=0)", "producer.epoch is 1, where 0 would be right"),
        (
            "state_kept_on_truncation",
            0,
            "elect_leader(replica=2)",
            "replicas[0].remembered is 3, where 1 would be right",
        ),
    ],
)
def test_a_replica_with_a_bug_leaves_the_spec(bug: str, seed: int, last: str, problem: str) -> None:
    difference = walk_in_step(seed, ProducerStateSwitches(**{bug: True})).difference
    assert difference is not None
    assert difference.operations[-1] == last
    assert difference.problem.split("; ")[0] == problem
