"""The proofs of END-1: for any group whose commits come in turn, and for the main spec of each protocol.

The composition hands on the invariants of the parts, and only those of `specs.end_to_end.inductive_invariant` are new.
Each proof takes the invariants of offsets from the proof of its group.
"""

from collections.abc import Iterator
from dataclasses import replace

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import ForEachValue, Part, Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proof import Proof
from logproof.checkers.prove.proofs.classic_group_offsets import EVERY_SIZE as OF_CLASSIC_GROUPS
from logproof.checkers.prove.proofs.classic_group_offsets import classic_theorem
from logproof.checkers.prove.proofs.consumer_group_offsets import EVERY_SIZE as OF_CONSUMER_GROUPS
from logproof.checkers.prove.proofs.consumer_group_offsets import ownership_theorem
from logproof.checkers.prove.proofs.group_offsets import EVERY_SIZE as OF_OFFSETS
from logproof.checkers.prove.proofs.group_offsets import offsets_theorem
from logproof.checkers.prove.proofs.main_specs import PARTITION_LOG
from logproof.specs.catalogue.hypotheses import ASSUMED_END_TO_END, IN_TURN_END_TO_END, REPLICATED_END_TO_END
from logproof.specs.end_to_end import classic, consumer, inductive_invariant, properties
from logproof.specs.end_to_end import spec as end_to_end
from logproof.specs.end_to_end.state import State
from logproof.specs.language import Spec
from logproof.specs.language.calls import Function
from logproof.specs.language.instance import FIXED, at
from logproof.specs.offsets.group_offsets import coordinator, members
from logproof.specs.offsets.group_offsets.properties import commits_come_in_turn
from logproof.specs.rebalancing.classic_group_offsets.inductive_invariant import (
    completing_groups_are_new,
    preparing_groups_have_no_assignment,
)

WITHIN_RANGES = preparing_groups_have_no_assignment, completing_groups_are_new
"""With these, the steps of a classic group meet no fault, which each proof shows for all its steps."""
EACH_RECORD = ForEachValue(
    properties.records_are_processed_at_most_once, properties.any_record_is_processed_at_most_once, "watched_offset"
)


def with_logs(of_group: Theorem, spec: Spec, variant: str) -> Theorem:
    """The theorem of a group, with what `spec` has beside that group."""
    group = of_group.instance.spec
    known: tuple[Function, ...] = *group.auxiliary_invariants, *group.invariants, *group.step_properties
    conjuncts = (one for one in (*spec.invariants, *spec.auxiliary_invariants) if one not in properties.INVARIANTS)
    return Theorem(
        at(spec, variant, **{**of_group.instance.bounds, "max_offset": 2, "max_records": 2, "resets": 1}),
        (*of_group.conjuncts, *(one for one in conjuncts if one not in known)),
        (*of_group.consequences, *inductive_invariant.CONSEQUENCES),
        tuple(one for one in spec.step_properties if one not in known),
        fixed=of_group.fixed,
    )


def given_the_group(group: Part, spec: Spec, variant: str) -> Theorem:
    """The theorem of `spec`, which takes the invariants of offsets from the group's proof and proves only its own."""
    of_group = group.theorem
    whole = with_logs(of_group, spec, variant)
    needed = *offsets_theorem(FIXED).conjuncts, commits_come_in_turn, *WITHIN_RANGES
    return replace(
        whole,
        conjuncts=whole.conjuncts[len(of_group.conjuncts) :],
        consequences=inductive_invariant.CONSEQUENCES,
        given=tuple(one for one in of_group.conjuncts if one in needed),
        part=group,
        generalised=(EACH_RECORD,),
    )


def theorem_of_any_group(variant: str) -> Theorem:
    return given_the_group(Part("group_offsets", offsets_theorem(FIXED)), end_to_end.SPEC, variant)


def theorem_of_classic_groups(variant: str) -> Theorem:
    return given_the_group(Part("classic_group_offsets", classic_theorem(FIXED)), classic.SPEC, variant)


def theorem_of_consumer_groups(variant: str) -> Theorem:
    return given_the_group(Part("consumer_group_offsets", ownership_theorem(FIXED)), consumer.SPEC, variant)


def with_each_protocol(
    any_group: ProtocolProof, of_classic: ProtocolProof, of_consumer: ProtocolProof, conditions: tuple[str, ...]
) -> Iterator[Proof]:
    """The catalogue's entries for the two proofs that repeat the statement of `any_group` with a protocol."""
    for proof, group in (of_classic, "a classic group"), (of_consumer, "a group of KIP-848"):
        statement = f"The statement of `{any_group.name}`, with all steps of {group}."
        yield replace(proof.as_proof(statement, conditions), is_slow=True)


def application_gets_nothing(before: State, s: State, *_: int) -> None:
    s.outcomes = before.outcomes


def offset_is_not_stored(before: State, s: State, _commit: int) -> None:
    s.offsets.log = before.offsets.log


ONE_MEMBER = {"members": 1}
PROCESSED = properties.acknowledged_records_are_processed.__name__
IN_ORDER = properties.records_are_processed_in_order.__name__
ONCE = properties.any_record_is_processed_at_most_once.__name__
CLAUSES = {
    "END-1.processed": Control("commit_of_prefetched_records", PROCESSED, ONE_MEMBER),
    "END-1.order": Control("position_at_end_of_batch", IN_ORDER, ONE_MEMBER | {"max_offset": 2}),
    "END-1.once": Control("reset_goes_back", ONCE, ONE_MEMBER | {"max_faults": 1}),
}
"""A bug of offsets would already break the given theorem, from which END-1.once follows."""
ANY_GROUP = ProtocolProof(
    "end_to_end",
    theorem_of_any_group,
    clauses=CLAUSES,
    effects={
        "END-1.processed": DroppedEffect(members.member_process, application_gets_nothing, PROCESSED, ONE_MEMBER),
        "END-1.order": DroppedEffect(members.member_process, application_gets_nothing, IN_ORDER, ONE_MEMBER),
        "END-1.once": DroppedEffect(
            coordinator.log_store_commit, offset_is_not_stored, ONCE, ONE_MEMBER | {"max_commits": 2, "max_writes": 2}
        ),
    },
    deep_controls=(Control("follower_out_of_range_resets", PROCESSED, ONE_MEMBER | {"resets": 1}),),
    builds_on=(OF_OFFSETS, PARTITION_LOG),
)
CLASSIC = ProtocolProof(
    "classic_end_to_end", theorem_of_classic_groups, clauses=CLAUSES, builds_on=(OF_CLASSIC_GROUPS, PARTITION_LOG)
)
CONSUMER = ProtocolProof(
    "consumer_end_to_end", theorem_of_consumer_groups, clauses=CLAUSES, builds_on=(OF_CONSUMER_GROUPS, PARTITION_LOG)
)
STATEMENT = (
    "An acknowledged record is processed before its group's committed offset passes it. Within one ownership, records "
    "are processed in the order of the log, and none is skipped. With commits before processing, no record is "
    "processed twice."
)
CONDITIONS = *ASSUMED_END_TO_END, REPLICATED_END_TO_END
PROOFS = (
    ANY_GROUP.as_proof(STATEMENT, (*CONDITIONS, IN_TURN_END_TO_END)),
    *with_each_protocol(ANY_GROUP, CLASSIC, CONSUMER, CONDITIONS),
)
