"""What keeps the proofs for every size fast: hypotheses, unsat cores, and the traces of controls. A part is a proof.

Old hints can't make a proof wrong, since Z3 checks each again. They only make it slow. So `hints.json` has a digest of
the code for which the hints of each proof were stored. Comments and docstrings don't change that digest.
"""

from __future__ import annotations

import ast
import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Final

from logproof.checkers.assignors.proofs.any_group import proofs as assignors
from logproof.checkers.compiler.specs.cache_key import cache_key_of, describe_tree, portable_digest
from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.prove import included
from logproof.checkers.prove.catalogue import find_proofs
from logproof.checkers.prove.every_size.clause_controls import BrokenTheorem
from logproof.checkers.prove.every_size.hypotheses_file import write_table
from logproof.checkers.prove.every_size.obligations import Obligations
from logproof.checkers.prove.every_size.prover import Outcome
from logproof.checkers.prove.included import ProtocolProof, read_table
from logproof.checkers.prove.logic.hints import Hints
from logproof.specs.language.instance import FIXED
from tools.derived import ROOT, DerivedFiles

DIGESTS: Final = Path(__file__).with_name("hints.json")
CODE_OF_ASSIGNORS: Final = "model/group/assignors", "checkers/assignors/proofs/any_group"


@cache
def protocol_proofs() -> dict[str, ProtocolProof]:
    return {proof.name: proof.run for proof in find_proofs([], deep=True) if isinstance(proof.run, ProtocolProof)}


def proofs_with_hints() -> list[str]:
    return [*protocol_proofs(), *assignors.PLANS]


def digest_of_proof(name: str) -> str:
    """A digest of the actions, the invariant and the properties of a proof, with all the code that they call."""
    if name in assignors.PLANS:
        files = (file for folder in CODE_OF_ASSIGNORS for file in sorted((ROOT / folder).glob("*.py")))
        return digest_of(describe_tree(ast.parse(file.read_bytes()), set()) for file in files)
    theorem = protocol_proofs()[name].theorem(FIXED)
    predicates = *theorem.state_predicates, *theorem.step_predicates
    return digest_of((cache_key_of(theorem.instance).digest, portable_digest(theorem.instance, predicates)))


def find_outdated() -> list[str]:
    stored = read_table(DIGESTS)
    return [name for name in proofs_with_hints() if stored.get(name) != digest_of_proof(name)]


def update_hypotheses(proof: ProtocolProof) -> list[Outcome]:
    """Search again for the hypotheses that no longer suffice, and store all. Returns the open obligations."""
    theorem = proof.theorem(FIXED)
    stored = read_table(proof.file)
    prover = proof.prover(theorem)
    outcomes = [
        prover.check(obligation, stored[obligation.key]) if obligation.key in stored else prover.search(obligation)
        for obligation in Obligations(theorem).all()
    ]
    write_table(proof.file, {outcome.obligation.key: outcome.hypotheses for outcome in outcomes})
    return [outcome for outcome in outcomes if outcome.hypotheses is None]


def update_traces(proof: ProtocolProof) -> list[str]:
    """Search again for the traces that no longer fit, and store all. Returns the controls that have none."""
    traces = {
        key: proof.trace_of(control, BrokenTheorem(proof.theorem_of(control.variant), control))
        for key, control in proof.controls(deep=True).items()
    }
    if traces:
        write_table(included.CONTROLS / proof.file.name, traces)
    return [key for key, trace in traces.items() if trace is None]


def update_cores(proof: ProtocolProof) -> None:
    """Prove all obligations from their stored hypotheses, and store the clauses that each query has needed."""
    theorem = proof.theorem(FIXED)
    stored = read_table(proof.file)
    hints = Hints(read_table(proof.cores_file), learns=True)
    prover = replace(proof.prover(theorem), hints=hints)
    for obligation in Obligations(theorem).all():
        prover.check(obligation, stored.get(obligation.key))
    write_table(proof.cores_file, hints.used())


def store_hints(name: str) -> list[object]:
    """Search only for the hints that no longer suffice. Returns the obligations and the controls that stay open."""
    if name in assignors.PLANS:
        return [*assignors.update_cores(name)]
    proof = protocol_proofs()[name]
    unproved: list[object] = [*update_hypotheses(proof), *update_traces(proof)]
    if not unproved:
        update_cores(proof)
    return unproved


def write(names: Sequence[str]) -> Iterator[str]:
    for name in names:
        unproved = store_hints(name)
        yield from (f"{name}: {obligation}" for obligation in unproved)
        if not unproved:
            digests = read_table(DIGESTS) | {name: digest_of_proof(name)}
            present = {proof: digests[proof] for proof in proofs_with_hints() if proof in digests}
            DIGESTS.write_text(f"{json.dumps(present, indent=0)}\n", encoding="utf-8")


HINTS = DerivedFiles(proofs_with_hints, find_outdated, write)
