"""Tells whether a proof fails if its spec lacks a guard or an effect.

A proof may also fail because Z3 gives up. The part then counts as needed.
"""

from dataclasses import replace

from logproof.checkers.explore.omissions import Omission
from logproof.checkers.prove.every_size.obligations import Obligation, Obligations
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.included import ProtocolProof, read_table
from logproof.checkers.prove.logic.digests import name_of_query
from logproof.checkers.prove.logic.hints import Hints
from logproof.checkers.prove.logic.solving import USUAL
from logproof.specs.language.instance import FIXED


class ProofNeeds:
    """It translates the invariant once, and each changed action again."""

    def __init__(self, proof: ProtocolProof) -> None:
        self.proof = proof
        self.obligations = Obligations(proof.theorem(FIXED))
        self.hypotheses = read_table(proof.file)
        self.queries: dict[str, dict[str, str]] = {}
        """For each section of the unchanged spec, the digests of its obligations."""
        self.prover = Prover(effort=USUAL, hints=Hints(read_table(proof.cores_file)))

    def is_needed(self, omission: Omission) -> bool:
        """Without a guard, each control still has its trace. Without an effect, the theorem may become vacuous."""
        if self.breaks_an_obligation(omission):
            return True
        return omission.kind == "effect" and self.proof.loses_a_control(omission.applied_to)

    def breaks_an_obligation(self, omission: Omission) -> bool:
        theorem = self.obligations.theorem
        weaker = Obligations(replace(theorem, instance=omission.applied_to(theorem.instance)), self.obligations.system)
        sections = (action.name for action in theorem.instance.actions if omission.is_in(action.source))
        obligations = (obligation for section in sections for obligation in weaker.of_section(section))
        return not all(self.is_unchanged(obligation) or self.is_proved(obligation) for obligation in obligations)

    def is_unchanged(self, obligation: Obligation) -> bool:
        """Whether the proof of the whole spec has the same query. An effect concerns only few conjuncts."""
        section = obligation.section
        if section not in self.queries:
            self.queries[section] = {one.key: self.query_of(one) for one in self.obligations.of_section(section)}
        return self.queries[section].get(obligation.key) == self.query_of(obligation)

    def query_of(self, obligation: Obligation) -> str:
        assumptions = obligation.assumptions(self.hypotheses.get(obligation.key, ()))
        return name_of_query([*assumptions, obligation.goal], ())

    def is_proved(self, obligation: Obligation) -> bool:
        return self.prover.follows_at_last(obligation, self.hypotheses.get(obligation.key, ()))
