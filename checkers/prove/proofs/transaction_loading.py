"""The proof of the change that the finding `uncommitted-decision` proposes. Its control is Apache Kafka's rule."""

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.specs.language.instance import at
from logproof.specs.transactions.transaction_loading import SPEC


def theorem(variant: str) -> Theorem:
    return Theorem(at(SPEC, variant), SPEC.auxiliary_invariants, SPEC.invariants)


PROOFS = (
    ProtocolProof(
        "transaction_loading",
        theorem,
        clauses={
            "TXN-3.all": Control("loaded_decision_sent_at_once", "committed_transaction_is_visible"),
            "TXN-3.none": Control("loaded_decision_sent_at_once", "aborted_transaction_is_invisible"),
        },
    ).as_proof(
        "If a coordinator sends the markers of a loaded decision only when the high watermark has passed it, each "
        "partition ends the transaction as its producer is told.",
        is_slow=True,
    ),
)
