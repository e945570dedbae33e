"""How `whole_replication` has changed since earlier releases."""

from __future__ import annotations

from logproof.specs.language.changes import ChangesSince
from logproof.specs.replication.whole_replication.unsafe_gaps import ACROSS_GAPS
from logproof.specs.replication.whole_replication.whole_state import GAPS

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
    added_fields=("has_had_too_few_replicas", "replicas.intact_offset"),
    vacuous_if_zero=tuple((action, GAPS) for action in ACROSS_GAPS),
)
CHANGES = (SINCE_0_8,)
