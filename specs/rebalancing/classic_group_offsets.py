"""The main spec of classic groups: the protocol, topics that change, and the committed offset of one partition.

Members join, the leader among them assigns the partitions, and the coordinator writes the assignment to its log (see
`classic.protocol`). The consumer that gets the partition begins at its committed offset, and commits in its generation.
The coordinator accepts a commit only from a member of the current generation.

`SPEC` lists all actions and properties, each with the module in which it is written:

    consumers, joining,         rebalancing/classic/: the protocol without offsets, as in `classic_group`
    coordinator, properties
    with_offsets                rebalancing/classic/: the state, and the actions that touch the group and the offset
    main_properties             rebalancing/classic/: the properties that only this spec has
    changing_topics             rebalancing/: partitions that nobody gets
    committed_offsets           rebalancing/: the handover of the partition, which both protocols share
    members, removal, offsets_  offsets/group/: `members`, `removal`, `coordinator` and `properties` of `group_offsets`

Source: as `specs.rebalancing.classic` and `specs.offsets.group_offsets`.
Left out: what these two specs leave out; liveness, which `classic_group` has; the offsets of further partitions.
"""

from __future__ import annotations

from logproof.specs.language import Expect, Spec
from logproof.specs.language.redeclare import redeclare
from logproof.specs.offsets.group_offsets import coordinator as offsets_coordinator
from logproof.specs.offsets.group_offsets import members, removal
from logproof.specs.offsets.group_offsets import properties as offsets_properties
from logproof.specs.offsets.group_offsets import protocol as group_offsets
from logproof.specs.rebalancing import changing_topics, committed_offsets
from logproof.specs.rebalancing.classic import (
    changes,
    consumers,
    coordinator,
    joining,
    main_properties,
    properties,
    protocol,
    state,
    with_offsets,
)
from logproof.specs.rebalancing.committed_offsets import READING
from logproof.specs.rebalancing.nodes import classic_nodes
from logproof.specs.rebalancing.views import also_offsets, classic_view

EXPECTATIONS = {
    "partitions_kept_while_joining": (Expect("eager_members_revoke_all", 13, {"reading": 0}),),
    "unknown_member_joins": (Expect("fenced_requests_change_nothing", 7, {"reading": 0, "max_disturbances": 1}),),
}
"""What the ablations of the included specs must break here. Each spec has its own expectations, too."""
ACTIONS = (
    # Consumers.
    consumers.consumer_become_static,
    consumers.consumer_join,
    consumers.consumer_repeat_join,
    with_offsets.consumer_handle_join_response,
    with_offsets.consumer_handle_sync_response,
    with_offsets.consumer_lose_membership,
    with_offsets.consumer_leave,
    consumers.consumer_stall,
    # The coordinator.
    with_offsets.coordinator_replace_member,
    with_offsets.coordinator_handle_join,
    joining.coordinator_handle_late_join,
    joining.coordinator_complete_join,
    coordinator.leader_assign,
    with_offsets.coordinator_handle_sync,
    coordinator.coordinator_expel,
    coordinator.coordinator_fail_over,
    changing_topics.leader_omit,
    # The way of a member's commit.
    with_offsets.member_send_commit,
    with_offsets.coordinator_accept_commit,
    with_offsets.coordinator_write_commit,
    committed_offsets.log_store_commit,
    # The offset of the partition, as in `group_offsets`.
    members.member_begin,
    members.member_begin_at_outdated_answer,
    members.member_receive,
    members.member_process,
    members.member_reset_position,
    members.member_hand_over,
    offsets_coordinator.client_send_commit,
    offsets_coordinator.transaction_commit,
    offsets_coordinator.coordinator_refuse_commit,
    offsets_coordinator.coordinator_acknowledge,
    offsets_coordinator.coordinator_answer_fetch,
    offsets_coordinator.former_coordinator_answer_fetch,
    offsets_coordinator.coordinator_load_offsets,
    removal.coordinator_read_clock,
    removal.group_change_members,
    removal.coordinator_expire_offset,
    removal.operator_delete_offset,
    removal.operator_delete_topic,
    removal.coordinator_clean_deleted_topic,
    removal.operator_create_topic,
    removal.coordinator_answer_for_new_topic,
)
SPEC = Spec(
    name="classic_group_offsets",
    doc="The main spec of classic groups: generations, rebalances, fail-over, and the commits of their members.",
    state=with_offsets.State,
    initial=with_offsets.initial,
    actions=ACTIONS,
    invariants=(
        properties.one_owner,
        properties.partitions_go_to_members,
        properties.members_are_consumers,
        properties.one_member_per_instance,
        properties.members_are_in_the_log,
        main_properties.eager_members_revoke_all,
        offsets_properties.commits_come_in_turn,
        offsets_properties.acknowledged_commits_are_kept,
        offsets_properties.answers_have_acknowledged_commits,
        offsets_properties.no_record_is_skipped,
        offsets_properties.no_record_is_processed_twice,
        offsets_properties.deleted_topics_have_no_offsets,
        offsets_properties.new_topics_have_no_offsets,
    ),
    step_properties=(
        properties.static_member_keeps_its_partitions,
        main_properties.members_revoke_what_moves,
        main_properties.fenced_requests_change_nothing,
        main_properties.outdated_commits_are_refused,
        committed_offsets.late_commits_are_refused,
        offsets_properties.answers_never_go_back,
        offsets_properties.next_owner_goes_on,
        offsets_properties.offsets_expire_when_due,
    ),
    reachable=(offsets_properties.record_is_processed_after_its_commit,),
    vacuous_if_zero=(
        (consumers.consumer_become_static, state.INSTANCES),
        (with_offsets.coordinator_replace_member, state.INSTANCES),
        (consumers.consumer_repeat_join, state.MAX_DISTURBANCES),
        (with_offsets.consumer_lose_membership, state.MAX_DISTURBANCES),
        (with_offsets.consumer_leave, state.MAX_DISTURBANCES),
        (consumers.consumer_stall, state.MAX_DISTURBANCES),
        (joining.coordinator_handle_late_join, state.MAX_DISTURBANCES),
        (coordinator.coordinator_expel, state.MAX_DISTURBANCES),
        (coordinator.coordinator_fail_over, state.MAX_DISTURBANCES),
        (consumers.consumer_repeat_join, state.MEMBERS - 1),
        (joining.coordinator_handle_late_join, state.MEMBERS - 1),
        (with_offsets.member_send_commit, READING),
        (with_offsets.coordinator_write_commit, READING),
        *committed_offsets.VACUOUS_IF_ZERO,
    ),
    variants=tuple(redeclare(flag, EXPECTATIONS) for flag in (*protocol.SPEC.ablations, *group_offsets.SPEC.ablations)),
    defaults={"partitions": 1, "instances": 0, "max_disturbances": 0, "max_writes": 1, "max_faults": 0},
    columns="consumers",
    view=also_offsets(classic_view),
    nodes=classic_nodes(ACTIONS),
    changes=changes.CHANGES,
)
