"""The inductive proof that a partition has one owner, and that it falls for the ablations that give it two."""

from __future__ import annotations

from functools import partial

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.induction.induction import Induction
from logproof.checkers.prove.induction.parallel import Task, run_section
from logproof.checkers.prove.proofs.consumer_group_offsets import BREAKS, ownership_invariant
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import FIXED, at
from logproof.specs.rebalancing.consumer_group_offsets import inductive_invariant, protocol

SLOW = "coordinator_handle_heartbeat"
SECTIONS = ("consumer_handle_response", "coordinator_replace_member", "safety")
"""What is proved by default. `logproof prove consumer_group_offsets` proves all, for more members and partitions."""


@pytest.mark.parametrize("section", SECTIONS)
@pytest.mark.one_by_default("safety")
def test_one_owner_is_inductive(section: str) -> None:
    assert () == Induction(ownership_invariant(FIXED, 2, 1)).section(section).failures


@pytest.mark.parametrize(
    "ablation", [pytest.param(name, marks=pytest.mark.deep if BREAKS[name][0] == SLOW else ()) for name in BREAKS]
)
@pytest.mark.one_by_default
def test_an_ablation_breaks_the_proof(ablation: str) -> None:
    section, goal = BREAKS[ablation]
    (failure,) = run_section(Task(partial(ownership_invariant, ablation, 2, 1), section, (goal,))).failures
    assert (goal, "violated") == failure[:2]


@pytest.mark.deep
def test_every_conjunct_holds_in_every_explored_state() -> None:
    assert Holds() == explore(at(inductive_invariant.SPEC)).verdict


@pytest.mark.deep
def test_kafka_accepts_the_late_commit_of_a_static_member_that_takes_over():
    verdict = explore(at(protocol.SPEC, "inherited_partitions_lack_epoch", max_disturbances=2)).verdict
    assert verdict.broken == "late_commits_are_refused"
    assert "coordinator_replace_member" in [entry.step.action for entry in verdict.trace.steps]
