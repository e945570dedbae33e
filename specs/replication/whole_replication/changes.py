"""How `whole_replication` has changed since earlier releases."""

from __future__ import annotations

from dataclasses import replace

from logproof.specs.language.changes import ChangesSince
from logproof.specs.replication.whole_replication import gaps, reassignment
from logproof.specs.replication.whole_replication.earlier import release_0_8, release_0_9
from logproof.specs.replication.whole_replication.earlier.unsafe_gaps import ACROSS_GAPS
from logproof.specs.replication.whole_replication.state import GAPS

LATER_FIELDS = ChangesSince(
    "0.9",
    added_fields=(
        "replicas.is_ahead_of_metadata",
        "requests.is_forgotten",
        "registrations",
        "metadata.unassigned",
        "prefixes.allows_any_cut",
        "recent_lossy_restarts",
    ),
    changed_fields=("has_had_too_few_replicas",),
)
"""The changes of the state, which the smaller specs share."""
SINCE_0_9 = replace(
    LATER_FIELDS,
    added_actions=(
        "leader_request_any_smaller_isr",
        "follower_append_with_other_high_watermark",
        "follower_append_from_gap_with_other_high_watermark",
        "leader_take_isr_change",
        "leader_read_known_metadata",
        "broker_request_registration",
        "controller_register_broker",
        "broker_resume",
        "controller_register_broker_and_complete",
        "controller_fence_in_new_epoch",
        "controller_shrink_isr_in_new_epoch",
        "controller_refuse_isr_change",
    ),
    changed_actions=(
        (reassignment.controller_reassign, release_0_9.controller_reassign),
        (reassignment.controller_alter_partition_and_complete, release_0_9.controller_alter_partition_and_complete),
        (reassignment.broker_restart_uncleanly_and_complete, release_0_9.broker_restart_uncleanly_and_complete),
        (reassignment.broker_delete_replica, release_0_9.broker_delete_replica),
        (gaps.leader_answer_with_log_start, release_0_9.leader_answer_with_log_start),
        (gaps.leader_guess_divergence, release_0_9.leader_guess_divergence),
        (gaps.follower_start_over, release_0_9.follower_start_over),
        (gaps.follower_truncate_in_gap, release_0_9.follower_truncate_in_gap),
    ),
    added_bounds={"isr_responses": 0, "slow_restarts": 0, "rare_choices": 0, "replica_changes": 1},
)
SINCE_0_8 = ChangesSince(
    "0.8",
    added_actions=(
        "replica_advance_log_start",
        "replica_compact",
        "broker_recover_removed_records",
        "leader_answer_with_log_start",
        "leader_answer_from_gap",
        "leader_guess_divergence",
        "follower_start_over",
        "follower_append_from_gap",
        "follower_truncate_in_gap",
        "follower_forget_lost_records",
    ),
    removed_actions=ACROSS_GAPS,
    changed_actions=(
        (reassignment.initial, release_0_8.initial),
        (reassignment.broker_create_replica, release_0_8.broker_create_replica),
        (reassignment.controller_add_replica, release_0_8.controller_add_replica),
        (reassignment.broker_delete_replica, release_0_8.broker_delete_replica),
    ),
    added_parameters={"initial": ("unassigned",)},
    added_fields=("has_had_too_few_replicas", "replicas.intact_offset"),
    vacuous_if_zero=((release_0_8.controller_add_replica, 0), *((across_gap, GAPS) for across_gap in ACROSS_GAPS)),
)
CHANGES = SINCE_0_9, SINCE_0_8
