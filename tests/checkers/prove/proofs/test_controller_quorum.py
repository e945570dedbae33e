"""The inductive proof of the controller quorum, and that it falls for every ablation of the spec."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.proofs.controller_quorum import EVERY_SIZE, quorum_theorem
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import FIXED, at, variants
from logproof.specs.quorum import inductive_invariant
from tests.checkers.prove.proofs.given_sizes import failures_of


@pytest.mark.deep
@pytest.mark.parametrize(("voters", "log_size"), [(3, 3), (5, 1)])
def test_every_step_is_inductive(voters: int, log_size: int) -> None:
    assert failures_of(quorum_theorem(FIXED), voters=voters, log_size=log_size) == []


def test_no_ablation_is_left_out() -> None:
    assert set(variants(inductive_invariant.SPEC)) <= {
        FIXED,
        *(control.variant for control in EVERY_SIZE.controls(deep=True).values()),
    }


@pytest.mark.deep
def test_every_conjunct_holds_in_every_explored_state() -> None:
    found = explore(at(inductive_invariant.SPEC, max_epoch=5))
    assert found.verdict == Holds()
