"""The inductive proof of cooperative handovers, and that it falls for every ablation of the spec."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.proofs.cooperative_rebalance import BREAKS, EVERY_SIZE, handover_theorem
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import FIXED, at, variants
from logproof.specs.rebalancing.small.cooperative import inductive_invariant as cooperative_rebalance_induction
from logproof.specs.rebalancing.small.cooperative import protocol as cooperative_rebalance
from tests.checkers.prove.proofs.given_sizes import failures_of


def test_handovers_are_inductive() -> None:
    assert failures_of(handover_theorem(FIXED)) == []


@pytest.mark.parametrize("ablation", BREAKS)
@pytest.mark.one_by_default("claims_what_was_assigned")
def test_every_ablation_breaks_the_proof(ablation: str) -> None:
    assert EVERY_SIZE.control(ablation).failed


def test_no_ablation_is_left_out() -> None:
    assert {FIXED, *BREAKS} == set(variants(cooperative_rebalance.SPEC))


@pytest.mark.deep
def test_every_conjunct_holds_in_every_explored_state() -> None:
    assert explore(at(cooperative_rebalance_induction.SPEC)).verdict == Holds()
