"""The proof of cooperative rebalances: no member gets a partition before the other has revoked it.

The invariant is that of `specs.rebalancing.small.cooperative.inductive_invariant`. Each injected bug in `BREAKS` must
break the proof. The table says where, so that a negative control checks only one obligation.
"""

from __future__ import annotations

from functools import partial

from logproof.checkers.host.clock import now
from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import Break, ProtocolProof
from logproof.checkers.prove.induction.induction import Invariant
from logproof.checkers.prove.induction.parallel import Task, prove_sections
from logproof.checkers.prove.proof import Proof, ProofResult
from logproof.specs.language.instance import FIXED, at
from logproof.specs.rebalancing.small.cooperative import protocol as cooperative_rebalance
from logproof.specs.rebalancing.small.cooperative.inductive_invariant import CONJUNCTS, UNBOUNDED

MEMBERS = 3
PARTITIONS = 2
PARTITIONS_DEEP = 3
BREAKS = {
    "assigned_at_once": ("leader_assign", "assigned_partitions_are_free"),
    "stale_assignment_taken": ("join", "joined_members_await_no_assignment"),
    "claims_what_was_assigned": ("join", "claims_are_true"),
    "expelled_keeps_partitions": ("join", "one_owner"),
}
"""The section and the obligation that each injected bug breaks, with two members and one partition."""


def handover_invariant(variant: str, members: int, partitions: int) -> Invariant:
    """All properties of the spec, for any number of rebalances."""
    instance = at(cooperative_rebalance.SPEC, variant, members=members, partitions=partitions)
    return Invariant(
        instance, CONJUNCTS, step_properties=cooperative_rebalance.SPEC.step_properties, unbounded=UNBOUNDED
    )


def prove_handovers(*, deep: bool) -> ProofResult:
    """All sections and all injected bugs in `BREAKS`. A deep run has one more partition."""
    started = now()
    build = partial(handover_invariant, FIXED, MEMBERS, PARTITIONS_DEEP if deep else PARTITIONS)
    tasks = [Task(build, section) for section in build().sections]
    controls = {
        ablation: Task(partial(handover_invariant, ablation, members=2, partitions=1), section, (goal,))
        for ablation, (section, goal) in BREAKS.items()
    }
    return prove_sections(tasks, controls, started)


def handover_theorem(variant: str) -> Theorem:
    instance = at(cooperative_rebalance.SPEC, variant, members=2, partitions=1)
    return Theorem(instance, CONJUNCTS, step_properties=cooperative_rebalance.SPEC.step_properties)


def claim_is_not_sent(before: cooperative_rebalance.State, s: cooperative_rebalance.State, member: int) -> None:
    s.claims[member] = before.claims[member]


EVERY_SIZE = ProtocolProof(
    "cooperative_rebalance",
    handover_theorem,
    {variant: Break(*obligation) for variant, obligation in BREAKS.items()},
    sizes=({"members": MEMBERS, "partitions": PARTITIONS},),
    clauses={"ASSIGN-5.protocol": Control("assigned_at_once", "no_handover_while_owned")},
    effects={
        "ASSIGN-5.protocol": DroppedEffect(cooperative_rebalance.join, claim_is_not_sent, "no_handover_while_owned")
    },
)
GUARANTEES = ("ASSIGN-5",)
PROOFS = (
    EVERY_SIZE.as_proof(
        "No member gets a partition while another one owns it, whatever the leader assigns, and whoever joins or "
        "leaves."
    ),
    Proof(
        "cooperative_rebalance_small",
        GUARANTEES,
        "The statement of `cooperative_rebalance`, by the back end for given sizes.",
        {"members": MEMBERS, "partitions": PARTITIONS, "generations": "any"},
        prove_handovers,
        deep_only=True,
        bounds_deep={"partitions": PARTITIONS_DEEP},
    ),
)
