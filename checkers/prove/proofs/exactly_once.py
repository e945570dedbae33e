"""The proofs of TXN-4: for any group that lets commits come in turn, and for the main spec of each protocol.

Each takes the invariants of its part as given, and proves only those of `specs.end_to_end.transactions`.
"""

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Part, Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs import end_to_end
from logproof.specs.catalogue.hypotheses import ASSUMED_EXACTLY_ONCE, IN_TURN_EXACTLY_ONCE
from logproof.specs.end_to_end.transactions import classic, consumer, outputs, properties, steps
from logproof.specs.end_to_end.transactions import spec as any_group
from logproof.specs.end_to_end.transactions.ablations import ALL, ONCE, ONE_MEMBER, ONLY_COMMITTED, WITH_OFFSET
from logproof.specs.end_to_end.transactions.state import State
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, at
from logproof.specs.offsets.group_offsets.properties import commits_come_in_turn

SMALL_SIZE = {"max_commits": 2, "max_writes": 3, "max_faults": 2, "slow_outputs": 1, "input_transactions": 1}
INDUCTIVE = properties.inputs_have_at_most_one_output


def given_the_part(part: Part, spec: Spec, variant: str) -> Theorem:
    of_part = part.theorem
    given = *of_part.given, *of_part.conjuncts
    in_turn = () if commits_come_in_turn in given else (commits_come_in_turn,)
    return Theorem(
        at(spec, variant, **{**of_part.instance.bounds, **SMALL_SIZE}),
        (*in_turn, *spec.auxiliary_invariants, INDUCTIVE),
        tuple(invariant for invariant in properties.INVARIANTS if invariant is not INDUCTIVE),
        fixed=of_part.fixed,
        given=given,
        part=part,
    )


def theorem_of_any_group(variant: str) -> Theorem:
    part = Part("end_to_end", end_to_end.theorem_of_any_group(FIXED))
    return given_the_part(part, any_group.SPEC, variant)


def theorem_of_classic_groups(variant: str) -> Theorem:
    part = Part("classic_end_to_end", end_to_end.theorem_of_classic_groups(FIXED))
    return given_the_part(part, classic.SPEC, variant)


def theorem_of_consumer_groups(variant: str) -> Theorem:
    part = Part("consumer_end_to_end", end_to_end.theorem_of_consumer_groups(FIXED))
    return given_the_part(part, consumer.SPEC, variant)


def offset_is_not_committed(before: State, s: State, _commit: int) -> None:
    s.committed_version = before.committed_version
    s.offsets.log[s.offsets.end] = s.offsets.log[s.committed_version]


def outputs_stay_hidden(before: State, s: State, *_: int) -> None:
    s.outputs = before.outputs


WITH_AN_ABORT = ONE_MEMBER | {"max_writes": 3, "max_faults": 1}
ANY_GROUP = ProtocolProof(
    "exactly_once_processing",
    theorem_of_any_group,
    clauses={
        "TXN-4.once": Control("generation_not_checked", ONCE),
        "TXN-4.all": Control("position_kept_after_abort", ALL),
    },
    effects={
        "TXN-4.once": DroppedEffect(steps.log_store_commit_marker, offset_is_not_committed, ONCE, ONE_MEMBER),
        "TXN-4.all": DroppedEffect(outputs.log_store_output_marker, outputs_stay_hidden, ALL, ONE_MEMBER),
    },
    deep_controls=(
        Control("transaction_outlives_position", ONCE),
        Control("torn_transaction", ONCE),
        Control("offset_before_outputs", WITH_OFFSET),
        Control("read_uncommitted", ONLY_COMMITTED),
        Control("committed_input_dropped", ALL),
    ),
    builds_on=(end_to_end.ANY_GROUP,),
)
OF_PROTOCOLS = {
    "TXN-4.once": Control("torn_transaction", ONCE, WITH_AN_ABORT | {"max_disturbances": 1}),
    "TXN-4.all": Control("torn_transaction", ALL, WITH_AN_ABORT),
}
PROOFS = (
    ANY_GROUP.as_proof(
        "In consume-transform-produce, each acknowledged input below the group's committed offset has exactly one "
        "output in a committed transaction, and no input has two.",
        (*ASSUMED_EXACTLY_ONCE, IN_TURN_EXACTLY_ONCE),
    ),
    *end_to_end.with_each_protocol(
        ANY_GROUP,
        ProtocolProof(
            "classic_exactly_once", theorem_of_classic_groups, clauses=OF_PROTOCOLS, builds_on=(end_to_end.CLASSIC,)
        ),
        ProtocolProof(
            "consumer_exactly_once", theorem_of_consumer_groups, clauses=OF_PROTOCOLS, builds_on=(end_to_end.CONSUMER,)
        ),
        ASSUMED_EXACTLY_ONCE,
    ),
)
