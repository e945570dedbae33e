"""A cluster with a bug goes wrong where the fixed spec refuses the counterexample; without it, nothing goes wrong."""

from __future__ import annotations

from dataclasses import fields

import pytest

from logproof.checkers.reference.replication.schedules.client_check import ClientProblem, problem_after
from logproof.checkers.reference.replication.schedules.cluster_events import EVENTS
from logproof.checkers.reference.replication.schedules.counterexamples import follow
from logproof.model.cluster.switches import NO_BUGS, Switches
from logproof.reports.gallery.variants import current_names, entry_of
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.whole_replication import spec as whole_protocol
from logproof.specs.replication.whole_replication.roles import ESSENTIAL

UNSEEN = ("unseen",)
EXPECTED = {
    ("alter_partition_without_partition_epoch", "leader_completeness"): (6, ClientProblem(1, UNSEEN)),
    ("alter_partition_without_partition_epoch", "replication_quorum_covers_election_quorum"): (6, None),
    ("diverging_fetch_counts", "follower_prefix"): (8, None),
    ("fenced_replica_rejoins_isr", "isr_is_unfenced"): (8, None),
    ("follower_state_kept_by_returning_leader", "leader_completeness"): (18, ClientProblem(1, UNSEEN)),
    ("follower_state_kept_on_readd", "follower_prefix"): (11, None),
    ("follower_state_kept_on_readd", "leader_completeness"): (11, ClientProblem(1, UNSEEN)),
    ("high_watermark_below_min_isr", "leader_completeness"): (6, ClientProblem(1, UNSEEN)),
    ("high_watermark_over_current_isr", "leader_completeness"): (9, ClientProblem(1, UNSEEN)),
    ("isr_join_at_lagging_high_watermark", "leader_completeness"): (16, ClientProblem(0, UNSEEN)),
    ("last_replica_standing", "leader_completeness"): (11, ClientProblem(0, UNSEEN)),
    ("last_replica_standing", "no_acknowledged_record_lost"): (12, ClientProblem(0, UNSEEN)),
    ("stale_broker_epoch_joins_isr", "leader_completeness"): (15, ClientProblem(0, UNSEEN)),
    ("stale_fetch_response", "epochs_never_decrease"): (12, None),
    ("stale_fetch_response", "leader_completeness"): (22, ClientProblem(1, UNSEEN)),
    ("truncate_to_own_high_watermark", "leader_completeness"): (11, ClientProblem(1, UNSEEN)),
    ("unfenced_fetch", "follower_prefix"): (11, None),
}
"""For each counterexample, the first step that the fixed spec refuses, and what clients see in the end."""


@pytest.mark.parametrize(("bug", "breaks"), EXPECTED)
def test_each_checker_finds_what_it_can(bug: str, breaks: str) -> None:
    found = entry_of(f"{protocol.SPEC.name}-{bug}-{breaks}")
    instance, trace = found.instance, found.violated.trace
    with_bug, without_bug = (follow(instance, trace, switches) for switches in (Switches(**{bug: True}), NO_BUGS))
    refused, problem = EXPECTED[bug, breaks]
    assert with_bug.violation is not None
    assert (with_bug.refused_step, with_bug.violation.check, with_bug.violation.event) == (refused, "spec", refused)
    assert (without_bug.refused_step, without_bug.violation) == (refused, None)
    assert (problem_after(with_bug.plan), problem_after(without_bug.plan)) == (problem, None)


def test_every_counterexample_is_a_schedule() -> None:
    switches = {switch.name for switch in fields(Switches)}
    names = {tuple(name.split("-")[1:]) for name in current_names(protocol.SPEC.name)}
    assert {(bug, breaks) for bug, breaks in names if bug in switches} == set(EXPECTED)


def test_every_action_of_the_spec_has_an_event() -> None:
    assert set(EVENTS) == {action.__name__ for action in ESSENTIAL.among(whole_protocol.ACTIONS)}
