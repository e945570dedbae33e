"""The inductive proof that a partition has one owner, and that it falls for the ablations that give it two."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.induction.induction import Induction, Invariant
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import FIXED, at
from logproof.specs.rebalancing.consumer_group_offsets import inductive_invariant, properties, protocol

BREAKS = {
    "untaken_partitions_not_named": ("consumer_send_heartbeat", "heartbeats_name_what_consumers_have"),
    "old_assignment_applied": ("consumer_handle_response", "joining_consumers_have_nothing"),
    "partition_epoch_lost": ("coordinator_handle_heartbeat", "one_assignee"),
    "fenced_heartbeat_counts": ("coordinator_handle_heartbeat", "fenced_heartbeats_change_nothing"),
    "owned_partition_released": ("coordinator_accept_heartbeat", "consumers_have_what_is_assigned"),
}
"""The section and the obligation that each injected bug breaks, with two members and one partition."""
SLOW = "coordinator_handle_heartbeat"
SECTIONS = ("consumer_handle_response", "coordinator_replace_member", "safety")
"""What is proved by default. `logproof prove consumer_group_offsets` proves all, for more members and partitions."""


def induction_of(variant: str) -> Induction:
    instance = at(protocol.SPEC, variant, members=2, partitions=1, commits=0)
    steps = (properties.fenced_heartbeats_change_nothing,)
    return Induction(Invariant(instance, inductive_invariant.CONJUNCTS, inductive_invariant.SAFETY, steps))


@pytest.mark.parametrize("section", SECTIONS)
@pytest.mark.one_by_default("safety")
def test_one_owner_is_inductive(section: str) -> None:
    assert [] == induction_of(FIXED).failures(section)


@pytest.mark.parametrize(
    "ablation", [pytest.param(name, marks=pytest.mark.deep if BREAKS[name][0] == SLOW else ()) for name in BREAKS]
)
@pytest.mark.one_by_default
def test_an_ablation_breaks_the_proof(ablation: str) -> None:
    section, goal = BREAKS[ablation]
    assert (goal, "violated") in [(one.goal, one.verdict) for one in induction_of(ablation).failures(section)]


@pytest.mark.deep
def test_every_conjunct_holds_in_every_explored_state() -> None:
    assert Holds() == explore(at(inductive_invariant.SPEC)).verdict


@pytest.mark.deep
def test_kafka_accepts_the_late_commit_of_a_static_member_that_takes_over():
    verdict = explore(at(protocol.SPEC, "inherited_partitions_lack_epoch", max_disturbances=2)).verdict
    assert verdict.broken == "late_commits_are_refused"
    assert "coordinator_replace_member" in [entry.step.action for entry in verdict.trace.steps]
