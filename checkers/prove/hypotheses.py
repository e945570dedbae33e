"""Checks that each hypothesis of an included proof is proved elsewhere, or is a declared assumption of its clause.

A hypothesis is a condition that the proof prints with its verdict, a marked condition in the code of one of its
properties, or a bound that it fixes. The last two must be covered by a printed condition, and each printed condition
must be declared for its clauses in `specs.catalogue.hypotheses`. A proof with any other hypothesis is unknown.

Left out: a condition in the code of a property that nobody has marked. It looks like a part of the property.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proof import Proof
from logproof.checkers.prove.translation.system import Function
from logproof.specs.catalogue.guarantees import CLAUSES, ID_PATTERN, guarantee_id
from logproof.specs.catalogue.hypotheses import (
    BOUNDS_WITHOUT_EFFECT,
    CONDITIONS,
    Basis,
    Condition,
    basis_of,
)
from logproof.specs.language.calls import functions_called_by
from logproof.specs.language.instance import FIXED


def unfounded_hypotheses(proof: Proof, included: Mapping[str, Proof]) -> Iterator[str]:
    """What a proof takes for granted without a basis, in words. A lemma proves no clause, so it needs none."""
    if not proof.clauses:
        return
    for sentence in proof.assumptions:
        declared = CONDITIONS[sentence].clauses if sentence in CONDITIONS else ()
        if lacking := [clause for clause in clauses_under(sentence, proof) if clause not in declared]:
            yield f'"{sentence}" is no declared assumption of {", ".join(lacking)}'
    if (theorem := theorem_of(proof)) is None:
        return
    for clause in proof.clauses:
        conditions = conditions_of(clause, proof)
        for function, basis in marked_conditions(theorem, clause):
            if function in (*theorem.state_predicates, *theorem.given):
                continue  # this theorem has the condition as an invariant
            yield from unfounded_parts(function, basis, clause, conditions, included)
        explained = {bound for condition in conditions for bound in condition.fixed}
        for bound in limiting_bounds(proof, theorem):
            if bound not in explained:
                yield f"{clause} is proved only for {bound}={theorem.instance.bounds[bound]}, and no assumption says so"


def clauses_under(sentence: str, proof: Proof) -> list[str]:
    """The clauses that a printed condition is about: those that it names, or else all of the proof."""
    named = [name for name in re.findall(ID_PATTERN, sentence) if name in CLAUSES]
    return named or list(proof.clauses)


def conditions_of(clause: str, proof: Proof) -> list[Condition]:
    """The declared conditions that a proof prints for a clause."""
    printed = (sentence for sentence in proof.assumptions if clause in clauses_under(sentence, proof))
    return [CONDITIONS[sentence] for sentence in printed if sentence in CONDITIONS]


def theorem_of(proof: Proof) -> Theorem | None:
    return proof.run.theorem(FIXED) if isinstance(proof.run, ProtocolProof) else None


def limiting_bounds(proof: Proof, theorem: Theorem) -> list[str]:
    """The bounds that a theorem fixes, and whose other values give other behaviour."""
    return [bound for bound in theorem.fixed if bound not in BOUNDS_WITHOUT_EFFECT.get(proof.name, ())]


def unfounded_parts(
    function: Function, basis: Basis, clause: str, conditions: list[Condition], included: Mapping[str, Proof]
) -> Iterator[str]:
    """What is lacking of the basis of a condition in the code."""
    start = f"{clause} rests on {function.__name__}"
    for assumption in basis.assumptions:
        if not any(assumption in condition.basis.assumptions for condition in conditions):
            yield f"{start}, but the proof does not declare the assumption {assumption.name} for it"
    for name in basis.proofs:
        if not any(name in condition.basis.proofs for condition in conditions):
            yield f"{start}, but the proof does not say that it needs {name}"
        if name not in included or not proves(included[name], function, clause):
            yield f"{start}, which {name} does not prove for {guarantee_id(clause)}"


def proves(proof: Proof, invariant: Function, clause: str) -> bool:
    """Whether `verify` runs a proof for the guarantee of a clause, and it proves an invariant without conditions."""
    theorem = theorem_of(proof)
    if theorem is None or proof.deep_only or guarantee_id(clause) not in proof.guarantees:
        return False
    is_unconditional = not (proof.assumptions or proof.left_out or limiting_bounds(proof, theorem))
    has_conditions = any(map(basis_of, functions_called_by(invariant)))
    return invariant in theorem.state_predicates and is_unconditional and not has_conditions


def marked_conditions(theorem: Theorem, clause: str) -> Iterator[tuple[Function, Basis]]:
    """The conditions in the code of those properties of a theorem whose docstrings begin with a clause."""
    called: dict[Function, None] = {}
    for predicate in (*theorem.state_predicates, *theorem.step_predicates):
        if clause in (predicate.__doc__ or "").partition(":")[0].split(", "):
            called |= dict.fromkeys(functions_called_by(predicate))
    return ((function, basis) for function in called if (basis := basis_of(function)))
