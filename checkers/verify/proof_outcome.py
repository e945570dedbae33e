"""Carries out one proof as a check. It does not import the catalogue, so its result depends on no other proof."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from functools import partial

from logproof.checkers.prove.induction.parallel import in_this_process
from logproof.checkers.prove.proof import Proof, ProofResult, carry_out, carry_out_share, join_shares, shares_for
from logproof.checkers.results.quantity import quantity
from logproof.checkers.verify.check import CheckOutcome, Division


def division_of(proof: Proof, *, is_deep: bool) -> Division:
    def parts(processes: int) -> list[Callable[[], ProofResult]]:
        return [partial(carry_out_share, proof, share, deep=is_deep) for share in shares_for(processes)]

    return Division(parts, lambda results: outcome_of(proof, join_shares(proof, results), is_deep=is_deep))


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
