"""What the proofs of END-1 take from elsewhere is true, and each of its assumptions is needed."""

import re
from dataclasses import replace

import pytest

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.every_size.obligations import Obligations
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.included import beside_induction, read_table
from logproof.checkers.prove.logic.solving import QUICK, USUAL
from logproof.checkers.verify.model_checking import expected_violations
from logproof.specs.catalogue import find_spec, guarantees
from logproof.specs.catalogue.hypotheses import BASES_END_TO_END, BASES_EXACTLY_ONCE
from logproof.specs.end_to_end import spec as end_to_end
from logproof.specs.end_to_end.transactions import steps
from logproof.specs.end_to_end.without_assumptions import DROPPED_BY
from logproof.specs.followed import MAIN_SPECS
from logproof.specs.language import Variant, action
from logproof.specs.language.instance import FIXED, Instance
from tests.tree import ROOT

WITH_TRANSACTIONS = {
    "exactly_once_processing": "end_to_end",
    "classic_exactly_once": "classic_end_to_end",
    "consumer_exactly_once": "consumer_end_to_end",
}


def theorem_of(proof):
    return proofs()[proof].run.theorem(FIXED)


@pytest.mark.parametrize("name", [*WITH_TRANSACTIONS, *WITH_TRANSACTIONS.values()])
def test_each_step_is_one_of_the_part_or_leaves_it_alone(name):
    further = list(beside_induction(Obligations(theorem_of(name))))
    assert further
    assert [one.key for one in further if not Prover().follows(one, (), USUAL)] == []


@action(**steps.transaction_end.domains)
def transaction_end(s, commit, commits):
    if not steps.transaction_end(s, commit, commits):
        return False
    position = s.offsets.positions[s.offsets.commits[commit].member]
    position.processed = position.received
    return True


def test_a_commit_that_drops_the_buffered_inputs_voids_the_proof():
    theorem = theorem_of("exactly_once_processing")
    bug = Variant("drops_inputs", "", replaces=((steps.transaction_end, transaction_end),))
    edited = replace(theorem, instance=Instance(theorem.instance.spec, theorem.instance.bounds, bug))
    further = beside_induction(Obligations(edited))
    assert [one.key for one in further if not Prover().follows(one, (), QUICK)] == [
        "transaction_end: offsets.positions.processed changes only by a step of end_to_end"
    ]


def test_each_assumption_of_exactly_once_has_a_counterexample_which_the_manual_names():
    page = (ROOT / "docs/learn/end-to-end.md").read_text(encoding="utf-8")
    section = page.partition("## Exactly once")[2].partition("\n## ")[0]
    named = re.findall(r"`(\w+)`", " ".join(re.findall(r"(?m)^\|[^|]+\|([^|]+)\|[^|]+\|$", section)))
    with_counterexample = {one.variant for name in WITH_TRANSACTIONS for one in expected_violations(find_spec(name))}
    assert set(named) - WITH_TRANSACTIONS.keys()
    assert set(named) - WITH_TRANSACTIONS.keys() <= with_counterexample
    for assumption in {one for basis in BASES_EXACTLY_ONCE.values() for one in basis.assumptions}:
        assert with_counterexample.intersection(DROPPED_BY[assumption]), assumption.name


def test_each_assumption_has_a_counterexample_which_the_manual_names():
    assert set(DROPPED_BY) == set(BASES_END_TO_END.values())
    with_counterexample = {expected.variant for expected in expected_violations(end_to_end.SPEC)}
    page = (ROOT / "docs/learn/end-to-end.md").read_text(encoding="utf-8")
    for assumption, variants in DROPPED_BY.items():
        assert set(variants) <= with_counterexample
        (row,) = (line for line in page.splitlines() if line.startswith(f"| `{assumption.name}` |"))
        assert all(f"`{variant}`" in row for variant in variants)


@pytest.mark.derived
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
    assert without - inductive_alone <= {name for name, clause in guarantees.CLAUSES.items() if clause.only_guard_of}
