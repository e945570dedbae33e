"""The inductive proof of cooperative handovers, and that it falls for every ablation of the spec."""

from __future__ import annotations

from functools import partial

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.induction.induction import Induction
from logproof.checkers.prove.induction.parallel import Task, run_section
from logproof.checkers.prove.proofs.cooperative_rebalance import BREAKS, handover_invariant
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import FIXED, at, variants
from logproof.specs.rebalancing.small.cooperative import inductive_invariant as cooperative_rebalance_induction
from logproof.specs.rebalancing.small.cooperative import protocol as cooperative_rebalance


def test_handovers_are_inductive() -> None:
    induction = Induction(handover_invariant(FIXED, 2, 1))
    sections = [induction.section(name) for name in induction.invariant.sections]
    assert [()] * 7 == [section.failures for section in sections]
    assert [11, 12, 12, 12, 12, 12, 0] == [section.obligations for section in sections]


@pytest.mark.parametrize("ablation", BREAKS)
@pytest.mark.one_by_default("claims_what_was_assigned")
def test_every_ablation_breaks_the_proof(ablation: str) -> None:
    section, goal = BREAKS[ablation]
    (failure,) = run_section(Task(partial(handover_invariant, ablation, 2, 1), section, (goal,))).failures
    assert (goal, "violated") == failure[:2]


def test_no_ablation_is_left_out() -> None:
    assert {FIXED, *BREAKS} == set(variants(cooperative_rebalance.SPEC))


@pytest.mark.deep
def test_every_conjunct_holds_in_every_explored_state() -> None:
    assert explore(at(cooperative_rebalance_induction.SPEC)).verdict == Holds()
