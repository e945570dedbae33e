"""The proof of the main spec of offsets. The invariant is that of `specs.offsets.group_offsets.inductive_invariant`."""

from __future__ import annotations

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs.declared_controls import declared_controls
from logproof.specs.language.instance import at
from logproof.specs.offsets.group_offsets import coordinator, members, removal
from logproof.specs.offsets.group_offsets.protocol import SPEC
from logproof.specs.offsets.group_offsets.state import MAX_OFFSET, State


def offsets_theorem(variant: str) -> Theorem:
    instance = at(SPEC, variant, max_commits=2, max_time=1)
    return Theorem(instance, (*SPEC.auxiliary_invariants, *SPEC.invariants), step_properties=SPEC.step_properties)


def nothing_is_written(before: State, s: State, *_: int) -> None:
    s.offsets.log = before.offsets.log
    s.offsets.end = before.offsets.end


def tombstone_is_not_written(before: State, s: State, *_: int) -> None:
    nothing_is_written(before, s)


def answers_may_lag(before: State, s: State, _commit: int) -> None:
    s.offsets.known = before.offsets.known


def record_is_not_processed(before: State, s: State, *_: int) -> None:
    s.offsets.times_processed = before.offsets.times_processed


def position_stays(before: State, s: State, member: int, *_: int) -> None:
    s.offsets.positions[member].processed = before.offsets.positions[member].processed


def member_begins_at_the_end(_before: State, s: State, member: int, *_: int) -> None:
    members.move(s.offsets.positions[member], MAX_OFFSET)


EVERY_SIZE = ProtocolProof(
    "group_offsets",
    offsets_theorem,
    sizes=({}, {"max_offset": 2}),
    clauses=declared_controls(
        SPEC,
        chosen={
            "OFF-3": Control("expiry_by_commit_time", "offsets_expire_when_due"),
            "OFF-5": Control("topic_id_ignored", "new_topics_have_no_offsets"),
        },
    ),
    effects={
        "OFF-1.last": DroppedEffect(
            coordinator.coordinator_acknowledge, answers_may_lag, "answers_have_acknowledged_commits"
        ),
        "OFF-1.kept": DroppedEffect(coordinator.log_store_commit, nothing_is_written, "acknowledged_commits_are_kept"),
        "OFF-2.all": DroppedEffect(members.member_process, record_is_not_processed, "no_record_is_skipped"),
        "OFF-2.once": DroppedEffect(members.member_process, position_stays, "no_record_is_processed_twice"),
        "OFF-2.next": DroppedEffect(members.member_begin, member_begins_at_the_end, "next_owner_goes_on"),
        "OFF-5": DroppedEffect(
            removal.coordinator_clean_deleted_topic,
            tombstone_is_not_written,
            "deleted_topics_have_no_offsets",
            {"max_faults": 2},
        ),
    },
    deep_controls=(
        Control("handover_does_not_wait", "next_owner_goes_on"),
        Control("expiry_while_rebalancing", "offsets_expire_when_due"),
        Control("deleted_topic_keeps_offsets", "deleted_topics_have_no_offsets"),
    ),
)
PROOFS = (
    EVERY_SIZE.as_proof(
        "The coordinator answers with the last acknowledged commit or a later one, also after a fail-over. Members "
        "that commit after processing skip no record, and those that commit first process none twice. The next owner "
        "begins just where the last one has stopped. An offset expires only when it is due, and goes with its topic: "
        "a new topic of the same name has none.",
        assumptions=(
            "for OFF-1.last, OFF-2.once and OFF-2.next, no replaced coordinator answers",
            "for OFF-2.all and OFF-2.once, only members change the offset and no position is reset",
            "for OFF-2.once, the commits of a member keep their order",
            "for OFF-2.once, commits come in turn, as classic_group_offsets and consumer_group_offsets prove",
        ),
    ),
)
