"""The proof of `consumer_group_offsets`: a partition has one owner in KIP-848, and fenced members change nothing.

The invariant is that of `inductive_invariant` and `commit_invariant` in `consumer_group_offsets`, with the
conjuncts of `specs.rebalancing.handover_invariant`.
"""

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs.declared_controls import declared_controls
from logproof.checkers.prove.proofs.group_offsets import EVERY_SIZE as OF_OFFSETS
from logproof.specs.language.calls import Function
from logproof.specs.language.instance import at, variants
from logproof.specs.offsets.group_offsets.properties import commits_come_in_turn
from logproof.specs.offsets.group_offsets.protocol import SPEC as OFFSETS
from logproof.specs.rebalancing import committed_offsets, handover_invariant
from logproof.specs.rebalancing.consumer_group_offsets import (
    ablations,
    commit_invariant,
    consumers,
    coordinator,
    group_log,
    main_properties,
    properties,
    protocol,
    replicated_invariant,
    static_members,
)
from logproof.specs.rebalancing.consumer_group_offsets import spec as consumer_group_offsets
from logproof.specs.rebalancing.consumer_group_offsets.inductive_invariant import CONJUNCTS, SAFETY
from logproof.specs.rebalancing.consumer_group_offsets.state import State

MEMBERS = 3


def ownership_theorem(variant: str) -> Theorem:
    conjuncts: tuple[Function, ...] = (
        *CONJUNCTS,
        group_log.group_is_in_the_log,
        *commit_invariant.CONJUNCTS,
        main_properties.one_member_per_instance,
        *replicated_invariant.CONJUNCTS,
        *handover_invariant.CONJUNCTS,
        commits_come_in_turn,
        *OFFSETS.auxiliary_invariants,
        *OFFSETS.invariants,
    )
    consequences = (*SAFETY, properties.owner_may_commit, group_log.consumers_know_what_is_replicated)
    step_properties: tuple[Function, ...] = (
        main_properties.fenced_heartbeats_change_nothing,
        main_properties.only_what_moves_is_revoked,
        properties.consumers_keep_what_is_theirs,
        main_properties.static_member_keeps_its_partitions,
        properties.returning_members_are_admitted,
        main_properties.stopped_static_members_stay,
        main_properties.outdated_commits_are_refused,
        committed_offsets.late_commits_are_refused,
        *OFFSETS.step_properties,
    )
    bounds = {"instances": 1, "max_disturbances": 1, "max_commits": 2, "max_writes": 2, "max_faults": 1}
    features = {"unreplicated": 1, "batching": 1, "slow_consumers": 1}
    instance = at(consumer_group_offsets.SPEC, variant, renumbered=0, **features, **bounds)
    return Theorem(instance, conjuncts, consequences, step_properties, fixed=("renumbered",))


def control_of(ablation: str, violates: str) -> Control:
    """A bug of `consumer_group`, at the bounds at which it violates a property there."""
    expects = variants(protocol.SPEC)[ablation].expects
    bounds = next(expect.bounds for expect in expects if expect.breaks == violates)
    return Control(ablation, violates, {**bounds, "reading": 0})


def revocation_is_not_noted(before: State, s: State, member: int) -> None:
    s.members[member].pending_revocation = before.members[member].pending_revocation


def assignment_epoch_is_not_noted(before: State, s: State, member: int) -> None:
    s.members[member].assignment_epochs = before.members[member].assignment_epochs


def earlier_partitions_are_dropped(_before: State, s: State, member: int, partitions: int) -> None:
    s.consumers[member].owned = partitions


def partitions_are_not_inherited(before: State, s: State, member: int, _old: int) -> None:
    s.members[member].assigned = before.members[member].assigned


def members_are_not_loaded(_before: State, s: State) -> None:
    s.joined = 0


WITH_COMMITS = {"max_disturbances": 1, "max_epoch": 5}
GROUP_ALONE = ablations.BOUNDS | {"reading": 0}
TWO_PARTITIONS = GROUP_ALONE | {"partitions": 2, "commits": 0, "instances": 0, "late_names": 1}
REPLACE = static_members.coordinator_replace_member
HEARTBEAT = coordinator.coordinator_handle_heartbeat
EVERY_SIZE = ProtocolProof(
    "consumer_group_offsets",
    ownership_theorem,
    sizes=({"partitions": 2}, {"members": MEMBERS, "partitions": 2}),
    clauses=declared_controls(
        consumer_group_offsets.SPEC,
        without=OFFSETS,
        chosen={
            "GRP-1.owner": control_of("untaken_partitions_not_named", "one_owner"),
            "GRP-1.fenced": control_of("fenced_heartbeat_counts", "fenced_heartbeats_change_nothing"),
            "GRP-2.moved": control_of("named_partitions_taken_for_all", "consumers_keep_what_is_theirs"),
            "GRP-3.back": control_of("returning_member_is_new", "static_member_keeps_its_partitions"),
            "OFF-1.fenced": Control("assignment_epoch_ignored", "late_commits_are_refused", WITH_COMMITS),
        },
    ),
    effects={
        "GRP-1.owner": DroppedEffect(HEARTBEAT, revocation_is_not_noted, "one_owner", GROUP_ALONE),
        "GRP-2.moved": DroppedEffect(
            consumers.consumer_take, earlier_partitions_are_dropped, "consumers_keep_what_is_theirs", TWO_PARTITIONS
        ),
        "GRP-3.back": DroppedEffect(
            REPLACE, partitions_are_not_inherited, "static_member_keeps_its_partitions", GROUP_ALONE
        ),
        "GRP-4": DroppedEffect(
            group_log.coordinator_fail_over, members_are_not_loaded, "group_is_in_the_log", GROUP_ALONE
        ),
        "OFF-1.fenced": DroppedEffect(
            HEARTBEAT, assignment_epoch_is_not_noted, "late_commits_are_refused", WITH_COMMITS
        ),
    },
    deep_controls=(
        control_of("old_assignment_applied", "owner_may_commit"),
        control_of("partition_epoch_lost", "one_owner"),
        control_of("owned_partition_released", "one_owner"),
        Control("revocation_not_logged", "group_is_in_the_log"),
        Control("static_member_expelled_early", "stopped_static_members_stay"),
        Control(
            "inherited_partitions_lack_epoch",
            "late_commits_are_refused",
            WITH_COMMITS | {"max_disturbances": 2, "instances": 1},
        ),
    ),
    builds_on=(OF_OFFSETS,),
)
PROOFS = (
    EVERY_SIZE.as_proof(
        "In a consumer group of KIP-848, a partition has one owner and one member that may commit it, and fenced "
        "members change nothing. A new coordinator has all that consumers were told, although a fail-over loses the "
        "records that are not replicated. The coordinator accepts the commits of an "
        "owner, and writes none after the partition has gone to another member, so the commits of different owners "
        "come in turn. Members give up only what moves, and a static member keeps its partitions until its "
        "session ends. No step of the group breaks the theorem of `group_offsets`.",
    ),
)
