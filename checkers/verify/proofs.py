"""Proofs as evidence: each stands only if it holds and its negative controls fail."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from functools import partial
from itertools import product
from typing import Final

from logproof.checkers.host.cache_key.used_modules import file_name
from logproof.checkers.prove.catalogue import OF_MAIN_SPECS, module_of, proofs
from logproof.checkers.prove.proof import CONTROLS, OBLIGATIONS, WHOLE, Proof
from logproof.checkers.verify.check import LEMMA, Evidence, GuaranteeCheck
from logproof.checkers.verify.proof_outcome import division_of, run_proof
from logproof.specs.catalogue.guarantees import guarantee_id

CONTROLS_SUFFIX: Final = "-controls"


def checks(*, is_deep: bool = False) -> Iterator[GuaranteeCheck]:
    """The checks of all proofs that are carried out by default, or of all at their larger sizes.

    Z3's results depend on what it was asked before. So each proof has its own process. If it can be divided, its
    controls are a check of their own, which `--quick` leaves out.
    """
    for proof in proofs().values():
        if is_deep or not proof.deep_only:
            name = f"proof-{proof.name}{'-deep' if is_deep else ''}"
            part = OBLIGATIONS if proof.is_divisible and not is_deep else WHOLE
            check = GuaranteeCheck(
                name=name,
                group=name,
                command=f"logproof prove {proof.name}{' --deep' if is_deep else ''}",
                evidence=evidence_of(proof),
                run=partial(run_proof, proof, part, is_deep=is_deep),
                effort="default" if proof.is_slow or needs_the_longest(proof) else "quick",
                roots=(file_name(run_proof.__module__), file_name(module_of(proof))),
                is_long=proof.is_slow,
                division=division_of(proof, part, is_deep=is_deep) if proof.is_divisible else None,
            )
            yield check
            if not part.has_controls:
                yield check_of_controls(proof, check)


def needs_the_longest(proof: Proof) -> bool:
    """Whether a proof takes invariants from that of replication, so that it can't be quick."""
    return proof.part == OF_MAIN_SPECS["whole_replication"]


def checks_beneath(checks: Iterable[GuaranteeCheck], guarantees: Collection[str]) -> set[str]:
    """The names of the checks of all proofs on which some guarantees rest through the proofs among some checks."""
    names = {check.name for check in checks}
    chosen = (proof for proof in proofs().values() if f"proof-{proof.name}" in names)
    return {f"proof-{lower}" for proof in chosen for name in guarantees for lower in proof.rests_on.get(name, ())}


def check_of_controls(proof: Proof, of_obligations: GuaranteeCheck) -> GuaranteeCheck:
    name = of_obligations.name + CONTROLS_SUFFIX
    violated = product(proof.guarantees, proof.violated_by_controls)
    return replace(
        of_obligations,
        name=name,
        group=name,
        run=partial(run_proof, proof, CONTROLS),
        effort="default" if proof.is_slow else "gate",
        is_long=False,
        is_control=True,
        also_controls=tuple(Evidence(guarantee, "E", proof.spec or "", name) for guarantee, name in violated),
        division=None,
    )


def evidence_of(proof: Proof) -> tuple[Evidence, ...]:
    """For a guarantee of which it proves no clause, a proof is a lemma: it can fail that, but gives it no letter."""
    proved = set(map(guarantee_id, proof.clauses))
    lemmas = (Evidence(name, "P", LEMMA, proof.name) for name in proof.guarantees if name not in proved)
    return (*(Evidence(clause, "P", "proof", proof.name) for clause in proof.clauses), *lemmas)
