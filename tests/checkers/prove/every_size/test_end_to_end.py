"""What the proofs of END-1 take from elsewhere is true, and each of its assumptions is needed."""

import re

import pytest

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.included import read_table
from logproof.checkers.prove.translation.system import System
from logproof.checkers.verify.model_checking import expected_violations
from logproof.specs.catalogue import find_spec
from logproof.specs.catalogue.hypotheses import BASES_END_TO_END, BASES_EXACTLY_ONCE
from logproof.specs.end_to_end import spec as end_to_end
from logproof.specs.end_to_end.without_assumptions import DROPPED_BY
from logproof.specs.followed import MAIN_SPECS, ONLY_GUARDS
from logproof.specs.language.generated import define
from logproof.specs.language.instance import FIXED, at
from logproof.specs.language.joint_steps import join, steps_of
from tests.tree import ROOT

WITH_TRANSACTIONS = {
    "exactly_once_processing": "end_to_end",
    "classic_exactly_once": "classic_end_to_end",
    "consumer_exactly_once": "consumer_end_to_end",
}
EACH_PROTOCOL = pytest.mark.parametrize("protocol", ["classic", "consumer"])


def theorem_of(proof):
    return proofs()[proof].run.theorem(FIXED)


def written_fields(system, step):
    return {path for path, symbol in system.state.symbols.items() if symbol in step.after}


@EACH_PROTOCOL
def test_the_proof_of_the_group_has_each_given_invariant(protocol):
    whole, of_group = theorem_of(f"{protocol}_end_to_end"), theorem_of(f"{protocol}_group_offsets")
    assert whole.given
    assert set(whole.given) <= set(of_group.state_predicates)
    assert whole.fixed == of_group.fixed
    assert "END-1" in proofs()[f"{protocol}_group_offsets"].guarantees


@EACH_PROTOCOL
def test_each_step_takes_at_most_one_step_of_the_group_and_otherwise_leaves_its_fields_alone(protocol):
    instance = theorem_of(f"{protocol}_end_to_end").instance
    group = theorem_of(f"{protocol}_group_offsets").instance.spec
    system = System(instance)
    for action in instance.spec.actions:
        steps = (action,) if action in group.actions else steps_of(action)
        assert sum(step in group.actions for step in steps) <= 1
        for step in steps:
            if step not in group.actions:
                alone = join([declaring(action.domains), step], action.__name__)
                written = {path[0] for path in written_fields(system, system.step(alone))}
                assert written.isdisjoint(group.state.fields), f"{step.__name__} in {action.__name__}"
    first, *others = steps_of(instance.spec.initial)
    assert (first, [step.__name__ for step in others]) == (group.initial, ["initial", "offsets_initial"])


def test_the_proof_for_any_group_takes_only_proved_invariants():
    assert set(theorem_of("end_to_end").given) == set(theorem_of("group_offsets").conjuncts)


@pytest.mark.parametrize(("top", "part"), WITH_TRANSACTIONS.items())
def test_each_step_with_transactions_takes_at_most_one_step_of_its_part(top, part):
    """So the invariants of the part hold, and may be given."""
    theorem, of_part = theorem_of(top), theorem_of(part)
    assert set(theorem.given) == {*of_part.given, *of_part.conjuncts}
    inner = of_part.instance.spec
    system = System(theorem.instance)
    own_fields = theorem.instance.spec.state.fields.keys() - inner.state.fields.keys()
    for action in theorem.instance.spec.actions:
        if action in inner.actions:
            continue
        steps = steps_of(action) or (action,)
        within = (
            parts for one in inner.actions for parts in ({one}, set(steps_of(one))) if parts and parts <= set(steps)
        )
        of_the_part = next(within, ())
        for step in set(steps) - set(of_the_part):
            alone = join([declaring(action.domains), step], action.__name__)
            assert {path[0] for path in written_fields(system, system.step(alone))} <= own_fields, step.__name__


def test_each_assumption_of_exactly_once_has_a_counterexample_which_the_manual_names():
    page = (ROOT / "docs/learn/end-to-end.md").read_text(encoding="utf-8")
    named = re.findall(
        r"`(\w+)`", " ".join(re.findall(r"(?m)^\|[^|]+\|([^|]+)\|[^|]+\|$", page.partition("## Exactly once")[2]))
    )
    with_counterexample = {one.variant for name in WITH_TRANSACTIONS for one in expected_violations(find_spec(name))}
    assert len(set(named) - WITH_TRANSACTIONS.keys()) == 7
    assert set(named) - WITH_TRANSACTIONS.keys() <= with_counterexample
    for assumption in {one for basis in BASES_EXACTLY_ONCE.values() for one in basis.assumptions}:
        assert with_counterexample.intersection(DROPPED_BY[assumption]), assumption.name


def declaring(domains):
    """A step that does nothing, and gives the other step of a joint action its parameters."""
    step = define("declare", ["s", *domains], ["return True"], {"define": define})
    step.domains = domains
    step.__annotations__ = {"return": "bool"}
    return step


def test_which_record_is_watched_changes_no_behaviour():
    """So the proof for each value of `watched_offset` is a proof for all records of one behaviour."""
    system = System(at(end_to_end.SPEC))
    counted = {("offsets", "times_processed"), ("offsets", "is_passed_over")}
    watched = {system.sizes.symbols["watched_offset"], *(system.state.symbols[path] for path in counted)}
    for action in end_to_end.SPEC.actions:
        step = system.step(action)
        effects = [step.after[system.state.symbols[path]].body for path in written_fields(system, step) - counted]
        assert watched.isdisjoint(step.is_enabled.symbols.union(*(effect.symbols for effect in effects)))


def test_each_assumption_has_a_counterexample_which_the_manual_names():
    assert set(DROPPED_BY) == set(BASES_END_TO_END.values())
    with_counterexample = {expected.variant for expected in expected_violations(end_to_end.SPEC)}
    page = (ROOT / "docs/learn/end-to-end.md").read_text(encoding="utf-8")
    for assumption, variants in DROPPED_BY.items():
        assert set(variants) <= with_counterexample
        (row,) = (line for line in page.splitlines() if line.startswith(f"| `{assumption.name}` |"))
        assert all(f"`{variant}`" in row for variant in variants)


def test_a_clause_whose_proofs_need_no_invariant_is_called_only_a_guard():
    needs_invariant = {}
    for proof in proofs().values():
        if proof.spec in MAIN_SPECS and proof.name != "replication_settings":
            theorem = proof.run.theorem(FIXED)
            helped = {key.partition(": ")[2] for key in read_table(proof.run.file)}
            for predicate in (*theorem.state_predicates, *theorem.step_predicates):
                for clause in set(proof.clauses).intersection((predicate.__doc__ or "").partition(":")[0].split(", ")):
                    needs_invariant[clause] = needs_invariant.get(clause, False) or predicate.__name__ in helped
    without = {clause for clause, is_needed in needs_invariant.items() if not is_needed}
    inductive_alone = {"REP-5.fenced"}  # an invariant that several actions must keep together
    assert without - inductive_alone <= {clause for clauses in ONLY_GUARDS.values() for clause in clauses}
