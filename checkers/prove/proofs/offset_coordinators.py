"""The proof that coordinators with their own logs refine `group_offsets`, and that each remedy for them suffices."""

from dataclasses import replace

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs.group_offsets import EVERY_SIZE as OF_OFFSETS
from logproof.specs.language.instance import at
from logproof.specs.offsets.offset_coordinators import coordinators
from logproof.specs.offsets.offset_coordinators.spec import SPEC
from logproof.specs.offsets.offset_coordinators.state import State

IN_ANY_ANSWER = "answers_have_earlier_commits"
IN_ANSWERS_OF_LEADERS = "leaders_answer_with_earlier_commits"


def coordinators_theorem(variant: str) -> Theorem:
    instance = at(SPEC, variant, members=2, max_commits=2, max_writes=2, max_faults=1, other_writes=1)
    return Theorem(instance, (*SPEC.auxiliary_invariants, *SPEC.invariants))


def record_is_not_loaded(before: State, s: State, broker: int) -> None:
    s.brokers[broker].position = before.brokers[broker].position


EVERY_SIZE = ProtocolProof(
    "offset_coordinators",
    coordinators_theorem,
    clauses={"OFF-1.last": Control("answers_from_memory", IN_ANY_ANSWER)},
    effects={
        "OFF-1.last": DroppedEffect(
            coordinators.coordinator_load,
            record_is_not_loaded,
            IN_ANSWERS_OF_LEADERS,
            {"members": 1, "max_commits": 1, "max_entries": 1, "marks": 0, "other_writes": 0},
        )
    },
    deep_controls=(
        Control("answer_outlives_ownership", IN_ANY_ANSWER),
        Control("answers_at_once", IN_ANSWERS_OF_LEADERS),
        Control("load_activates_any_coordinator", IN_ANSWERS_OF_LEADERS),
        Control("high_watermark_missed", "active_coordinators_know_the_high_watermark"),
    ),
    builds_on=(OF_OFFSETS,),
)
PROOFS = (
    replace(
        EVERY_SIZE.as_proof(
            "Each broker has its own log of offsets, with commits, tombstones and transactions. A coordinator that was "
            "not replaced answers with each write that was acknowledged before the request. If OffsetFetch waits for a "
            "mark in the log, each coordinator does, and all steps are steps of `group_offsets`.",
            ("for OFF-1.last, elections in the log of offsets are clean",),
        ),
        is_slow=True,
    ),
)
