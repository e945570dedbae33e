"""The proofs of replication, and each ablation that must break them."""

from __future__ import annotations

from typing import cast

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.induction.induction import Induction
from logproof.checkers.prove.induction.parallel import run_section, run_sections
from logproof.checkers.prove.proof import Proof
from logproof.checkers.prove.proofs.replication import (
    BROKEN_VARIANTS,
    PROOFS,
    BrokenVariant,
    replication_invariant,
)
from logproof.checkers.results.verdict import Holds
from logproof.specs.language import Ablation
from logproof.specs.language.instance import FIXED, at
from logproof.specs.replication.small.isr import inductive_invariant as replication_induction
from logproof.specs.replication.small.isr import protocol as replication


@pytest.mark.parametrize("breaks", BROKEN_VARIANTS[:1], ids=lambda breaks: breaks.variant)
@pytest.mark.slow
def test_an_ablation_breaks_the_proof_of_replication(breaks: BrokenVariant) -> None:
    (failure,) = run_section(breaks.task).failures
    assert (breaks.goal, "violated") == failure[:2]


@pytest.mark.deep
@pytest.mark.parametrize("breaks", BROKEN_VARIANTS[1:], ids=lambda breaks: breaks.variant)
def test_every_ablation_and_every_version_breaks_the_proof_of_replication(breaks: BrokenVariant) -> None:
    (failure,) = run_section(breaks.task).failures
    assert (breaks.goal, "violated") == failure[:2]


def test_every_ablation_is_a_control_but_the_one_that_is_safe_and_so_is_every_version() -> None:
    ablations = {flag.name for flag in cast("tuple[Ablation, ...]", replication.SPEC.ablations)}
    versions = {version.name for version in replication.SPEC.variants}
    assert ablations - {"unfenced_isr_shrink"} | versions == {breaks.variant for breaks in BROKEN_VARIANTS}


@pytest.mark.deep
def test_the_guard_of_isr_shrinking_is_not_needed_for_safety() -> None:
    assert () == Induction(replication_invariant("unfenced_isr_shrink", 3, 2)).section("leader_shrink_isr").failures


@pytest.mark.deep
@pytest.mark.parametrize("proof", PROOFS, ids=lambda proof: proof.name)
@pytest.mark.in_verify
def test_the_proofs_of_replication_stand(proof: Proof) -> None:
    proved = proof.run(deep=True)
    assert ("holds", "") == (proved.verdict, proved.detail)
    assert proved.is_sound


@pytest.mark.deep
def test_counterexamples_are_the_same_in_every_process() -> None:
    one, other = run_sections([BROKEN_VARIANTS[0].task, BROKEN_VARIANTS[0].task])
    assert one == other
    assert "violated" == one.verdict


@pytest.mark.deep
def test_every_conjunct_holds_in_every_explored_state() -> None:
    bounds = {"replicas": 3, "log_size": 2, "max_records": 2, "max_leader_epoch": 2}
    exploration = explore(at(replication_induction.SPEC, FIXED, **bounds))
    assert (Holds(), 917_953) == (exploration.verdict, exploration.distinct_states)
