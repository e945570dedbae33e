"""The inductive proof of committed offsets, and that it falls for every ablation of the spec."""

from __future__ import annotations

from functools import partial

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.induction.parallel import Task, run_section
from logproof.checkers.prove.proofs.committed_offsets import BREAKS, PROOFS, committed_offsets_invariant
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import FIXED, at, variants
from logproof.specs.offsets.small import inductive_invariant as offsets_induction
from logproof.specs.offsets.small import protocol as offsets


@pytest.mark.deep
def test_commits_are_fenced_in_any_generation() -> None:
    section = run_section(
        Task(partial(committed_offsets_invariant, FIXED, 2), "take_commit", ("fenced_commits_change_nothing",))
    )
    assert (section.verdict, section.failures) == ("holds", ())
    assert section.obligations > 0


@pytest.mark.slow
def test_commits_that_are_not_fenced_break_the_proof() -> None:
    section, goal = BREAKS["unfenced_commit"]
    broken = run_section(Task(partial(committed_offsets_invariant, "unfenced_commit", 2), section, (goal,)))
    assert [(found, verdict) for found, verdict, _ in broken.failures] == [(goal, "violated")]
    # Bounds may have any value in the proof; the counterexample is looked for within small ones.
    assert "take_commit(member=" in broken.failures[0][2]


def test_every_ablation_must_break_it() -> None:
    assert {FIXED, *BREAKS} == set(variants(offsets.SPEC))


@pytest.mark.deep
def test_every_conjunct_holds_in_every_state_explored() -> None:
    assert explore(at(offsets_induction.SPEC)).verdict == Holds()
    assert explore(at(offsets_induction.SPEC, max_records=2, max_coordinator_epoch=1, max_time=0)).verdict.verdict != (
        "violated"
    )


@pytest.mark.deep
@pytest.mark.parametrize("deep", [False, True])
@pytest.mark.parametrize("number", range(len(PROOFS)))
@pytest.mark.in_verify
def test_proof_stands(deep: bool, number: int) -> None:  # noqa: FBT001 - a parameter of the test
    result = PROOFS[number].run(deep=deep)
    assert (result.verdict, result.detail) == ("holds", "")
    assert result.is_sound
