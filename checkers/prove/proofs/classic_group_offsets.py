"""The proof of the main spec of classic groups.

The invariant is that of `inductive_invariant` and `commit_invariant` in `classic_group_offsets`, with the conjuncts
of `specs.rebalancing.handover_invariant`.
"""

from dataclasses import replace

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs.declared_controls import declared_controls
from logproof.checkers.prove.proofs.group_offsets import EVERY_SIZE as OF_OFFSETS
from logproof.specs.language import insert
from logproof.specs.language.calls import Function
from logproof.specs.language.instance import at
from logproof.specs.offsets.group_offsets.properties import commits_come_in_turn
from logproof.specs.offsets.group_offsets.protocol import SPEC as OFFSETS
from logproof.specs.rebalancing import committed_offsets, handover_invariant
from logproof.specs.rebalancing.classic_group_offsets import (
    commit_invariant,
    consumers,
    coordinator,
    inductive_invariant,
    main_properties,
    properties,
    static_members,
)
from logproof.specs.rebalancing.classic_group_offsets.spec import SPEC
from logproof.specs.rebalancing.classic_group_offsets.with_offsets import State


def classic_theorem(variant: str) -> Theorem:
    conjuncts: tuple[Function, ...] = (
        properties.members_are_in_the_log,
        properties.one_member_per_instance,
        *inductive_invariant.CONJUNCTS,
        *commit_invariant.CONJUNCTS,
        *handover_invariant.CONJUNCTS,
        commits_come_in_turn,
        *OFFSETS.auxiliary_invariants,
        *OFFSETS.invariants,
    )
    consequences = (
        inductive_invariant.one_holder_in_the_last_generation,
        properties.one_owner,
        main_properties.eager_members_revoke_all,
    )
    step_properties: tuple[Function, ...] = (
        properties.static_member_keeps_its_partitions,
        main_properties.members_revoke_what_moves,
        main_properties.fenced_requests_change_nothing,
        main_properties.stopped_static_members_stay,
        main_properties.outdated_commits_are_refused,
        committed_offsets.late_commits_are_refused,
        *OFFSETS.step_properties,
    )
    instance = at(SPEC, variant, instances=1, max_disturbances=1, max_commits=2, max_writes=2, max_faults=1)
    return Theorem(instance, conjuncts, consequences, step_properties)


def nothing_is_revoked(before: State, s: State, member: int) -> None:
    s.consumers[member].owned = before.consumers[member].owned


def old_member_stays(before: State, s: State, _member: int, old: int) -> None:
    s.group.members = insert(s.group.members, old)
    s.group.instance_ids[old] = before.group.instance_ids[old]


def assignment_is_not_logged(before: State, s: State, _member: int) -> None:
    s.log = before.log


GROUP_ALONE = {"reading": 0, "instances": 1, "max_disturbances": 1}
TWO_COMMITS = {"max_disturbances": 1, "max_commits": 2, "max_writes": 2, "max_generation": 2}
EVERY_SIZE = ProtocolProof(
    "classic_group_offsets",
    classic_theorem,
    sizes=({}, {"members": 3}),
    clauses=declared_controls(
        SPEC,
        without=OFFSETS,
        chosen={
            "GRP-1.owner": Control("assigned_at_once", "one_owner", GROUP_ALONE),
            "GRP-1.fenced": Control("unknown_member_joins", "fenced_requests_change_nothing", GROUP_ALONE),
            "GRP-2.eager": Control("partitions_kept_while_joining", "eager_members_revoke_all", GROUP_ALONE),
            "GRP-3.unique": Control("instance_joins_twice", "one_member_per_instance", GROUP_ALONE),
            "GRP-4": Control("replacement_not_logged", "members_are_in_the_log", GROUP_ALONE),
        },
    ),
    effects={
        "GRP-2.eager": DroppedEffect(
            consumers.consumer_join, nothing_is_revoked, "eager_members_revoke_all", GROUP_ALONE
        ),
        "GRP-3.unique": DroppedEffect(
            static_members.coordinator_replace_member, old_member_stays, "one_member_per_instance", GROUP_ALONE
        ),
        "GRP-4": DroppedEffect(
            coordinator.coordinator_handle_sync, assignment_is_not_logged, "members_are_in_the_log", GROUP_ALONE
        ),
    },
    deep_controls=(
        Control("generation_reused", "one_owner", GROUP_ALONE | {"max_disturbances": 2}),
        Control("unfenced_commit", "commits_come_in_turn", TWO_COMMITS),
    ),
    builds_on=(OF_OFFSETS,),
)
PROOFS = (
    replace(
        EVERY_SIZE.as_proof(
            "In a classic group, also across a fail-over, a partition has one owner in a generation, an instance id "
            "has one member, a static member keeps its place until its session ends, "
            "and each assignment is in the log. Eager members give up all partitions, and cooperative "
            "ones only those that move. Fenced members neither join nor assign. Only the commits of members of the "
            "current generation are written, none after the partition has gone to another member, and so the commits "
            "of different owners come in turn. No step of the group breaks the theorem of `group_offsets`.",
        ),
        is_slow=True,
    ),
)
