"""Proofs as evidence: each stands only if it holds and its negative controls fail."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import nullcontext
from functools import partial
from typing import Final

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.induction.parallel import in_this_process
from logproof.checkers.prove.proof import Proof, ProofResult, carry_out, carry_out_share, join_shares, shares_for
from logproof.checkers.results.quantity import quantity
from logproof.checkers.verify.check import LEMMA, CheckOutcome, Division, Evidence, GuaranteeCheck
from logproof.specs.catalogue.guarantees import guarantee_id

LONGEST_QUICK_PROOF: Final = "sticky_any_group"


def checks(*, is_deep: bool = False) -> Iterator[GuaranteeCheck]:
    """The checks of all proofs that are carried out by default, or of all at their larger sizes.

    Z3's results depend on what it was asked before. So each proof has its own process.
    """
    for proof in proofs().values():
        if is_deep or not proof.deep_only:
            name = f"proof-{proof.name}{'-deep' if is_deep else ''}"
            yield GuaranteeCheck(
                name=name,
                group=name,
                command=f"logproof prove {proof.name}{' --deep' if is_deep else ''}",
                evidence=evidence_of(proof),
                run=partial(run_proof, proof, is_deep=is_deep),
                effort="default" if proof.is_slow else "quick",
                is_long=proof.is_slow or proof.name == LONGEST_QUICK_PROOF,
                division=division_of(proof, is_deep=is_deep) if proof.is_divisible else None,
            )


def division_of(proof: Proof, *, is_deep: bool) -> Division:
    def parts(processes: int) -> list[Callable[[], ProofResult]]:
        return [partial(carry_out_share, proof, share, deep=is_deep) for share in shares_for(processes)]

    return Division(parts, lambda results: outcome_of(proof, join_shares(proof, results), is_deep=is_deep))


def evidence_of(proof: Proof) -> tuple[Evidence, ...]:
    """For a guarantee of which it proves no clause, a proof is a lemma: it can fail that, but gives it no letter."""
    proved = set(map(guarantee_id, proof.clauses))
    lemmas = (Evidence(name, "P", LEMMA, proof.name) for name in proof.guarantees if name not in proved)
    return (*(Evidence(clause, "P", "proof", proof.name) for clause in proof.clauses), *lemmas)


def run_proof(proof: Proof, *, is_deep: bool = False) -> CheckOutcome:
    """Prove, with the negative controls. Only a deep proof is long enough to be worth further processes."""
    with nullcontext() if is_deep else in_this_process():
        proved = carry_out(proof, deep=is_deep)
    return outcome_of(proof, proved, is_deep=is_deep)


def outcome_of(proof: Proof, proved: ProofResult, *, is_deep: bool) -> CheckOutcome:
    scope = proof.scope(deep=is_deep)
    controls = ", ".join(dict.fromkeys(control.broken for control in proved.controls))
    return CheckOutcome(
        verdict=proved.verdict,
        summary=f"proved {scope}: {quantity(proved.obligations, 'obligation')}; fails without: {controls}",
        problem=problem_of(proved),
        figures={
            "obligations": proved.obligations,
            "paths": proved.paths,
            "bounds": dict(proof.bounds_of(deep=is_deep)),
            "for_every_size": not proof.limits_of(deep=is_deep),
            "scope": scope,
            "spec": proof.spec,
            "violated_by_controls": sorted({control.violated_property for control in proved.controls} - {""}),
        },
    )


def problem_of(proved: ProofResult) -> str | None:
    """Why a proof does not stand."""
    if proved.verdict != "holds":
        return f"{proved.verdict}: {proved.detail}"
    if proved.obligations == 0:
        return "proved, but nothing was asked"
    if not proved.controls:
        return "proved, but it has no negative control"
    passed_controls = [control.broken for control in proved.controls if not control.failed]
    if passed_controls:
        return f"proved, but so are these negative controls: {', '.join(passed_controls)}"
    return None
