"""Induction on a small spec with injected errors."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from logproof.checkers.prove.induction.induction import Failure, Induction, Invariant
from logproof.specs.language import Predicate, Spec
from logproof.specs.language.instance import at
from tests.checkers.prove import injected

CONJUNCTS = (injected.served_in_order, injected.given_have_owners, injected.used_were_served)


def failures(spec: Spec = injected.TICKETS, conjuncts: tuple[Predicate, ...] = CONJUNCTS) -> list[Failure]:
    instance = at(spec)
    invariant = Invariant(instance, conjuncts, (injected.used_have_owners,), (injected.served_grows,))
    induction = Induction(invariant)
    return [failure for name in invariant.sections for failure in induction.failures(name)]


def with_action(old: Callable[..., bool], new: Callable[..., bool]) -> Spec:
    return replace(injected.TICKETS, actions=tuple(new if a is old else a for a in injected.TICKETS.actions))


def test_an_inductive_invariant_is_proved() -> None:
    assert [] == failures()


def test_a_missing_conjunct_is_named_with_a_counterexample_that_plain_python_walks() -> None:
    found = failures(conjuncts=(injected.given_have_owners, injected.used_were_served))
    assert [("safety", "used_have_owners", "violated")] == [(f.section, f.goal, f.verdict) for f in found]
    counterexample = found[0].counterexample
    assert counterexample is not None
    assert not counterexample.instance.rebind(injected.used_have_owners)(counterexample.before)
    assert counterexample.instance.rebind(injected.given_have_owners)(counterexample.before)


def test_a_step_out_of_the_invariant_is_shown_as_what_it_changes() -> None:
    (found,) = failures(with_action(injected.serve, injected.serve_any))
    assert ("serve_any", "served_in_order", "violated") == (found.section, found.goal, found.verdict)
    assert found.counterexample is not None
    before, step, after = found.counterexample.before, found.counterexample.step, found.counterexample.after
    assert step is not None
    assert after == found.counterexample.instance.take(before, step)
    assert "served" in found.counterexample.changes()


def test_a_fault_that_a_state_within_the_invariant_can_meet_is_a_failure() -> None:
    found = failures(with_action(injected.take, injected.take_too_many))
    assert {"take_too_many"} == {failure.section for failure in found}
    assert {"violated"} == {failure.verdict for failure in found}
    assert any(f.counterexample is not None and "outside 0.." in (f.counterexample.fault or "") for f in found)


def test_a_conjunct_that_does_not_hold_at_first_is_a_failure() -> None:
    found = failures(conjuncts=(*CONJUNCTS, injected.below_given))
    assert ("initial", "below_given", "violated") == (found[0].section, found[0].goal, found[0].verdict)


def test_a_result_that_z3_does_not_find_is_unknown() -> None:
    instance = at(injected.TICKETS)
    induction = Induction(Invariant(instance, CONJUNCTS, (injected.used_have_owners,)), rlimit=1)
    assert {"unknown"} <= {f.verdict for name in ("take", "safety") for f in induction.failures(name)}
