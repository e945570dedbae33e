"""The table of the included proofs, from their catalogue."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.proof import Proof

from .tables import code_list, table


def format_sizes(bounds: Mapping[str, object]) -> str:
    return "<br>".join(f"`{name}`: {size}" for name, size in bounds.items())


def row_of(proof: Proof) -> tuple[str, ...]:
    statement = proof.statement
    if proof.assumptions:
        statement += f" It assumes that {', and that '.join(proof.assumptions)}."
    if proof.left_out:
        statement += f" It leaves out the actions `{'`, `'.join(proof.left_out)}`."
    usual = {} if proof.deep_only else proof.bounds
    deep = {**proof.bounds, **proof.bounds_deep} if proof.deep_only else proof.bounds_deep
    return f"`{proof.name}`", ", ".join(proof.clauses) or "none", statement, format_sizes(usual), format_sizes(deep)


def describe_proofs() -> Iterator[str]:
    yield table(("proof", "clauses", "statement", "for", "with `--deep`"), map(row_of, proofs().values()))


def index_of_proofs() -> Iterator[str]:
    names_by_clauses = defaultdict(list)
    for name, proof in proofs().items():
        if proof.clauses:
            names_by_clauses[", ".join(sorted(proof.clauses))].append(name)
    yield table(("proofs", "clauses"), [(code_list(names), clauses) for clauses, names in names_by_clauses.items()])
    lemmas = (f"`{name}`" for name, proof in proofs().items() if not proof.clauses)
    yield f"These proofs are evidence for no clause: {', '.join(lemmas)}."
