"""The proof of the main spec of the log. It has all actions that the reference takes."""

from __future__ import annotations

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.included import ProtocolProof
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.proofs import main_spec_effects
from logproof.specs.language.instance import at
from logproof.specs.log import partition_log


def log_theorem(variant: str) -> Theorem:
    spec = partition_log.SPEC
    conjuncts = (*spec.auxiliary_invariants, *spec.invariants)
    return Theorem(at(spec, variant), conjuncts, step_properties=spec.step_properties)


PARTITION_LOG = ProtocolProof(
    "partition_log",
    log_theorem,
    sizes=({}, {"log_size": 3, "max_records": 3}),
    clauses={
        "LOG-1.final": Control("retry_acknowledged_at_log_end", "acknowledged_record_is_at_its_offset"),
        "LOG-2.total": Control("fetch_beyond_high_watermark", "consumers_see_the_log"),
        "LOG-2.sent": Control("newest_batch_goes_first", "producers_keep_their_order"),
        "LOG-7.bound": Control("retention_beyond_high_watermark", "log_starts_are_committed"),
        "LOG-7.forward": Control("log_start_of_leader_adopted", "log_starts_never_go_back"),
        "OFF-4.skip": Control("position_at_end_of_batch", "polls_skip_nothing"),
        "OFF-4.repeat": Control("fetch_returns_whole_batch", "polls_repeat_nothing"),
    },
    effects=main_spec_effects.PARTITION_LOG,
)
PROOFS = (
    PARTITION_LOG.as_proof(
        "Acknowledged records are committed at their offsets, in the order of their producer. All consumers get the "
        "same committed records, and skip or repeat none. A log starts at a committed offset that never goes back.",
        assumptions=("elections are clean",),
    ),
)
