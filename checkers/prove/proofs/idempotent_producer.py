"""The proof of the idempotent producer: each record is appended once and in order.

The invariants of `specs.transactions.sequence_window` are inductive as they are. Each injected bug in `BREAKS` must
break the proof.
"""

from __future__ import annotations

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import Break, ProtocolProof
from logproof.specs.language.instance import at
from logproof.specs.transactions.sequence_window import MAX_RECORDS, SPEC, State, handle_produce

REPLICAS = 3
BREAKS = {
    "one_batch_remembered": ("handle_produce", "sequences_are_offsets"),
    "one_more_in_flight": ("send", "logs_end_within_the_window"),
    "any_first_sequence": ("handle_produce", "written_once_and_in_order"),
    "acknowledged_before_replication": ("acknowledge", "logs_end_within_the_window"),
}
"""The section and the obligation that each injected bug breaks."""


def producer_theorem(variant: str) -> Theorem:
    return Theorem(at(SPEC, variant, replicas=REPLICAS), SPEC.invariants)


def sequence_is_not_stored(before: State, s: State, _record: int) -> None:
    for offset in range(MAX_RECORDS):
        s.log[offset].sequence = before.log[offset].sequence


FORGOTTEN_SEQUENCE = DroppedEffect(handle_produce, sequence_is_not_stored, "written_once_and_in_order")
EVERY_SIZE = ProtocolProof(
    "idempotent_producer",
    producer_theorem,
    {variant: Break(*obligation) for variant, obligation in BREAKS.items()},
    clauses={
        "TXN-1.once": Control("one_batch_remembered", "written_once_and_in_order"),
        "TXN-1.order": Control("any_first_sequence", "written_once_and_in_order"),
    },
    effects={"TXN-1.once": FORGOTTEN_SEQUENCE, "TXN-1.order": FORGOTTEN_SEQUENCE},
)
PROOFS = (
    EVERY_SIZE.as_proof(
        "Each record is appended once and in order, through retries and elections, if a replica remembers as many "
        "batches as can be in flight."
    ),
)
