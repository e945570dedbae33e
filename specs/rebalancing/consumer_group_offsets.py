"""The main spec of groups of KIP-848: the protocol, its log, topics that change, and the offset of one partition.

The coordinator assigns the partitions, and moves each member towards that target with its heartbeats (see
`consumer.protocol`). The consumer that takes the partition begins at its committed offset, and commits at its member
epoch. The coordinator accepts a commit only from a member that has had the partition since that epoch (KIP-1251).

`SPEC` lists all actions and properties, each with the module in which it is written:

    consumers, properties       rebalancing/consumer/: the protocol without offsets, as in `consumer_group`
    group_log                   rebalancing/consumer/: the coordinator's steps with their records, and its fail-over
    with_offsets                rebalancing/consumer/: the state, and the actions that touch the group and the offset
    main_properties             rebalancing/consumer/: the properties that only this spec has
    committed_offsets           rebalancing/: the handover of the partition, which both protocols share
    members, removal, offsets_  offsets/group/: `members`, `removal`, `coordinator` and `properties` of `group_offsets`

With `commits=1`, the spec also has the simpler commits of `consumer_group` (see `consumer.changes`).

Source: as `specs.rebalancing.consumer` and `specs.offsets.group_offsets`.
Left out: what these two specs leave out; liveness, which `consumer_group` has; the offsets of further partitions.
"""

from __future__ import annotations

from logproof.specs.language import Expect, Spec
from logproof.specs.language.redeclare import redeclare
from logproof.specs.offsets.group_offsets import coordinator as offsets_coordinator
from logproof.specs.offsets.group_offsets import members, removal
from logproof.specs.offsets.group_offsets import properties as offsets_properties
from logproof.specs.offsets.group_offsets import protocol as group_offsets
from logproof.specs.rebalancing import committed_offsets
from logproof.specs.rebalancing.committed_offsets import READING
from logproof.specs.rebalancing.consumer import (
    changes,
    consumers,
    group_log,
    main_properties,
    properties,
    protocol,
    state,
    with_offsets,
)
from logproof.specs.rebalancing.nodes import consumer_nodes
from logproof.specs.rebalancing.views import also_offsets, consumer_view

EXPECTATIONS = {
    "untaken_partitions_not_named": (Expect("one_owner", 17, {"reading": 0, "delays": 0}),),
    "assignment_epoch_ignored": (Expect("late_commits_are_refused", 26, {"max_disturbances": 1, "delays": 0}),),
}
"""What the ablations of the included specs must break here. Each spec has its own expectations, too."""
ACTIONS = (
    # Consumers.
    with_offsets.consumer_start,
    consumers.consumer_send_heartbeat,
    with_offsets.consumer_handle_response,
    with_offsets.consumer_revoke,
    with_offsets.consumer_take,
    with_offsets.consumer_leave,
    # The coordinator.
    group_log.coordinator_add_member,
    group_log.coordinator_release_member,
    group_log.coordinator_replace_member,
    group_log.coordinator_assign,
    group_log.coordinator_begin_epoch,
    group_log.coordinator_fence,
    with_offsets.coordinator_handle_heartbeat,
    with_offsets.coordinator_accept_heartbeat,
    group_log.coordinator_notice_topics,
    group_log.coordinator_omit,
    group_log.coordinator_fail_over,
    # The way of a member's commit.
    with_offsets.member_send_commit,
    with_offsets.coordinator_accept_commit,
    with_offsets.coordinator_refuse_stale_commit,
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
    name="consumer_group_offsets",
    doc="The main spec of groups of KIP-848: heartbeats, assignments, fail-over, and the commits of their members.",
    state=with_offsets.State,
    initial=with_offsets.initial,
    actions=ACTIONS,
    invariants=(
        properties.one_owner,
        properties.one_committer,
        properties.owner_may_commit,
        main_properties.one_member_per_instance,
        group_log.group_is_in_the_log,
        offsets_properties.commits_come_in_turn,
        offsets_properties.acknowledged_commits_are_kept,
        offsets_properties.answers_have_acknowledged_commits,
        offsets_properties.no_record_is_skipped,
        offsets_properties.no_record_is_processed_twice,
        offsets_properties.deleted_topics_have_no_offsets,
        offsets_properties.new_topics_have_no_offsets,
    ),
    step_properties=(
        properties.fenced_heartbeats_change_nothing,
        properties.only_what_moves_is_revoked,
        properties.consumers_keep_what_is_theirs,
        properties.static_member_keeps_its_partitions,
        properties.returning_members_are_admitted,
        properties.members_wait_only_for_others,
        main_properties.outdated_commits_are_refused,
        committed_offsets.late_commits_are_refused,
        offsets_properties.answers_never_go_back,
        offsets_properties.next_owner_goes_on,
        offsets_properties.offsets_expire_when_due,
    ),
    reachable=(offsets_properties.record_is_processed_after_its_commit,),
    vacuous_if_zero=(
        (group_log.coordinator_release_member, state.INSTANCES),
        (group_log.coordinator_replace_member, state.INSTANCES),
        (with_offsets.coordinator_accept_heartbeat, state.DELAYS),
        (with_offsets.consumer_leave, state.MAX_DISTURBANCES),
        (group_log.coordinator_begin_epoch, state.MAX_DISTURBANCES),
        (group_log.coordinator_fence, state.MAX_DISTURBANCES),
        (group_log.coordinator_notice_topics, state.MAX_DISTURBANCES),
        (with_offsets.consumer_revoke, state.MEMBERS - 1),
        (with_offsets.member_send_commit, READING),
        (with_offsets.coordinator_write_commit, READING),
        *committed_offsets.VACUOUS_IF_ZERO,
    ),
    variants=tuple(redeclare(flag, EXPECTATIONS) for flag in (*protocol.SPEC.ablations, *group_offsets.SPEC.ablations)),
    defaults={"commits": 0, "instances": 0, "max_disturbances": 0, "max_writes": 1, "max_faults": 0},
    columns="members",
    view=also_offsets(consumer_view),
    nodes=consumer_nodes(ACTIONS),
    changes=changes.CHANGES,
)
