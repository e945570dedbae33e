"""The inductive proof of cooperative handovers, and that it falls for every ablation of the spec."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.proofs.cooperative_rebalance import EVERY_SIZE, handover_theorem
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import FIXED, at, variants
from logproof.specs.rebalancing.small.cooperative import inductive_invariant as cooperative_rebalance_induction
from logproof.specs.rebalancing.small.cooperative import protocol as cooperative_rebalance
from tests.checkers.prove.proofs.given_sizes import failures_of


def test_handovers_are_inductive() -> None:
    assert failures_of(handover_theorem(FIXED)) == []


def test_no_ablation_is_left_out() -> None:
    assert set(variants(cooperative_rebalance.SPEC)) <= {
        FIXED,
        *(control.variant for control in EVERY_SIZE.controls(deep=True).values()),
    }


@pytest.mark.deep
def test_every_conjunct_holds_in_every_explored_state() -> None:
    assert explore(at(cooperative_rebalance_induction.SPEC)).verdict == Holds()
