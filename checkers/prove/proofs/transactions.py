"""The proof of transactions of version 2: atomicity, fencing, and no hanging transaction.

The invariant is that of `specs.transactions.inductive_invariant`.
"""

from __future__ import annotations

from functools import partial

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.specs.language.instance import at
from logproof.specs.transactions import protocol
from logproof.specs.transactions.inductive_invariant import CONJUNCTS, SAFETY, SPEC
from logproof.specs.transactions.state import DATA, State


def transactions_theorem(variant: str) -> Theorem:
    instance = at(SPEC, variant, version=2, log_size=3)
    return Theorem(instance, CONJUNCTS, SAFETY, SPEC.step_properties, fixed=("version",))


def entry_is_not_replicated(before: State, s: State, partition: int) -> None:
    s.partitions[partition].high_watermark = before.partitions[partition].high_watermark


def marker_is_not_replicated(before: State, s: State, partition: int) -> None:
    if before.partitions[partition].log[before.partitions[partition].high_watermark].kind != DATA:
        entry_is_not_replicated(before, s, partition)


ONLY_CONFIRMED = partial(DroppedEffect, protocol.replicate, marker_is_not_replicated)
EVERY_SIZE = ProtocolProof(
    "transactions",
    transactions_theorem,
    sizes=({"producers": 2}, {"producers": 2, "partitions": 2, "max_transactions": 3, "log_size": 4}),
    clauses={
        "TXN-2.log": Control("zombie_after_expiry", "fenced_producers_change_nothing"),
        "TXN-3.all": Control("marker_of_same_epoch", "readers_see_the_outcome"),
        "TXN-3.none": Control("open_transaction_expires", "readers_see_the_outcome"),
        "TXN-5.known": Control("unverified_transaction", "nothing_hangs"),
        "TXN-5.apart": Control("marker_of_same_epoch", "readers_see_the_outcome"),
    },
    effects={
        "TXN-3.all": DroppedEffect(protocol.replicate, entry_is_not_replicated, "committed_is_written"),
        "TXN-3.none": ONLY_CONFIRMED("readers_see_the_outcome"),
        "TXN-5.known": ONLY_CONFIRMED("nothing_hangs"),
        "TXN-5.apart": ONLY_CONFIRMED("readers_see_the_outcome"),
    },
    deep_controls=(
        Control("version_1", "nothing_hangs"),
        Control("old_epoch_ends_transaction", "fenced_producers_change_nothing"),
        Control("expired_right_after_marker", "nothing_hangs"),
    ),
)
PROOFS = (
    EVERY_SIZE.as_proof(
        "Readers see the outcome that the producer is told, a committed transaction has all its records, no "
        "transaction hangs, and fenced producers change nothing.",
        assumptions=("transactions have version 2 (KIP-890)",),
    ),
)
