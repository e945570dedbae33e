"""Bounded model checking and k-induction on small specs."""

from __future__ import annotations

import pytest

from logproof.checkers.counterexample.replay import Replayed, replay_violation
from logproof.checkers.prove.induction.bounded import SafetyProperties, k_induction
from logproof.checkers.results.verdict import Holds, Unknown, Violated
from logproof.checkers.verify.model_checking import ExpectedViolation, expected_violations
from logproof.specs.language.instance import at
from logproof.specs.rebalancing.small.cooperative.protocol import SPEC as COOPERATIVE_REBALANCE
from logproof.specs.replication.small.alter_partition import SPEC as ALTER_PARTITION
from tests.checkers.prove import injected


def test_the_shortest_run_that_breaks_an_invariant_is_found_at_its_depth() -> None:
    result = k_induction(at(injected.COUNTER), SafetyProperties((injected.below_four,)), 6)
    assert isinstance(result.verdict, Violated)
    assert (4, 4) == (result.steps, result.verdict.trace.depth)
    assert [1, 2, 3, 4] == [entry.state.values["n"] for entry in result.verdict.trace.steps]


def test_a_bound_that_is_too_short_proves_nothing() -> None:
    assert isinstance(k_induction(at(injected.COUNTER), SafetyProperties((injected.below_four,)), 3).verdict, Unknown)


def test_an_invariant_that_is_not_inductive_is_proved_by_three_states_in_a_row() -> None:
    properties = SafetyProperties((injected.first_is_not_four,))
    two, three = (k_induction(at(injected.PAIR_APART), properties, k) for k in (2, 3))
    assert isinstance(two.verdict, Unknown)
    assert (Holds(), 3) == (three.verdict, three.k)


def test_k_induction_finds_what_its_base_breaks() -> None:
    assert isinstance(k_induction(at(injected.COUNTER), SafetyProperties((injected.below_four,)), 6).verdict, Violated)


def test_a_proof_of_a_spec_in_which_an_action_never_fires_is_vacuous() -> None:
    result = k_induction(at(injected.PAIR), SafetyProperties((injected.first_is_not_four,)), 3)
    assert Unknown("vacuous: no trace of up to 3 steps has follow") == result.verdict


def test_a_step_property_is_checked_in_every_step() -> None:
    def second_stays(before: injected.Pair, after: injected.Pair) -> bool:
        return before.second == after.second

    result = k_induction(at(injected.PAIR_APART), SafetyProperties((), (second_stays,)), 3)
    assert isinstance(result.verdict, Violated)
    assert ("second_stays", ["follow()"]) == (
        result.verdict.broken,
        [str(entry.step) for entry in result.verdict.trace.steps],
    )


VARIANTS = [expected for spec in (ALTER_PARTITION, COOPERATIVE_REBALANCE) for expected in expected_violations(spec)]


@pytest.mark.parametrize("expected", VARIANTS, ids=lambda expected: expected.name)
@pytest.mark.one_by_default
def test_counterexamples_are_as_short_as_those_of_the_explorer(expected: ExpectedViolation) -> None:
    instance = expected.instance
    broken = next(p for p in instance.spec.invariants if p.__name__ == expected.expect.breaks)
    found = k_induction(instance, SafetyProperties((broken,)), expected.expect.depth)
    assert isinstance(found.verdict, Violated)
    assert (expected.expect.breaks, expected.expect.depth) == (found.verdict.broken, found.verdict.trace.depth)
    assert isinstance(replay_violation(instance, found.verdict), Replayed)
    shorter = k_induction(instance, SafetyProperties((broken,)), expected.expect.depth - 1)
    assert isinstance(shorter.verdict, Unknown)
