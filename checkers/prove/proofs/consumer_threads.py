"""The proof of the remedies for the faults between the Java consumer's two threads. Its controls are Kafka's rules."""

from dataclasses import replace

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.obligations import Part, Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.specs.language.instance import FIXED, at
from logproof.specs.rebalancing.consumer_threads import refinement_proof
from logproof.specs.rebalancing.consumer_threads.ablations import PROCESSED_TWICE, TWO_OUTPUTS
from logproof.specs.rebalancing.consumer_threads.spec import ALL_FEATURES, SPEC


def theorem(variant: str) -> Theorem:
    return Theorem(at(SPEC, variant), (*SPEC.auxiliary_invariants, *SPEC.invariants))


def refinement_theorem(variant: str) -> Theorem:
    return Theorem(
        at(refinement_proof.SPEC, variant, members=2),
        refinement_proof.CONJUNCTS,
        step_properties=(refinement_proof.refines_member,),
        given=SPEC.auxiliary_invariants,
        part=Part("consumer_threads", theorem(FIXED)),
    )


SIZES = tuple(ALL_FEATURES | {"recipe": recipe, "records": 2} for recipe in (2, 3, 0, 1))
EVERY_SIZE = ProtocolProof(
    "consumer_threads",
    theorem,
    sizes=SIZES,
    clauses={
        "OFF-2.all": Control("early_auto_commit", "committed_records_have_results"),
        "OFF-2.once": Control("empty_commit", PROCESSED_TWICE),
        "TXN-4.once": Control("outdated_assignment", TWO_OUTPUTS),
    },
    deep_controls=(
        Control("epochless_commit", PROCESSED_TWICE),
        Control("abandoned_commit", PROCESSED_TWICE),
        Control("overtaken_commit", PROCESSED_TWICE),
        Control("failed_assignment_stays", PROCESSED_TWICE),
        Control("rejoined_worker", TWO_OUTPUTS),
        Control("uncounted_poll", "each_poll_counts"),
    ),
)
REFINEMENT = refinement_proof.refines_member.__name__
AS_MEMBER = ProtocolProof(
    "consumer_threads_refinement",
    refinement_theorem,
    sizes=SIZES,
    clauses={
        "OFF-2.all": Control("early_auto_commit", REFINEMENT, {"members": 1, "recipe": 0}),
        "OFF-2.once": Control("epochless_commit", REFINEMENT, {"members": 1, "listener": 1}),
    },
    builds_on=(EVERY_SIZE,),
)
PROOFS = (
    replace(
        EVERY_SIZE.as_proof(
            "A consumer of KIP-848 with two threads changes its assignment only within a poll, and drops the queued "
            "work of a lost membership. Each recipe then keeps its promise, with or without a listener."
        ),
        is_slow=True,
        deep_only=True,  # no verdict rests on it, and it takes a tenth as long as the whole core
    ),
    replace(
        AS_MEMBER.as_proof(
            "With these remedies, a consumer's two threads send, take and process only what a member of "
            "`consumer_group_offsets` could. Of a transaction, this covers only the membership."
        ),
        is_slow=True,
        deep_only=True,
    ),
)
