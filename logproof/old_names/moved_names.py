"""The names that a module has passed on to others, for example when it was split."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

CLASSIC: Final = "specs.rebalancing.classic_group_offsets"
CONSUMER: Final = "specs.rebalancing.consumer_group_offsets"
REPLICATION: Final = "specs.replication.whole_replication"
MOVED_NAMES: Final[Mapping[str, Mapping[str, str]]] = {
    "specs.catalogue": {
        "specs.language.properties": "DEADLOCK FAULTS Property PropertyKind doc_of first_sentence name_of properties",
    },
    CLASSIC: {f"{CLASSIC}.spec": "SPEC"},
    f"{CLASSIC}.with_offsets": {
        f"{CLASSIC}.spec": "SPEC",
        f"{CLASSIC}.joint_steps": (
            "consumer_handle_join_response consumer_handle_sync_response consumer_leave consumer_lose_membership "
            "coordinator_handle_join coordinator_handle_sync coordinator_replace_member coordinator_write_commit "
            "member_send_commit"
        ),
    },
    CONSUMER: {f"{CONSUMER}.spec": "SPEC"},
    f"{CONSUMER}.group_log": {
        f"{CONSUMER}.joint_steps": (
            "coordinator_add_member coordinator_assign coordinator_begin_epoch coordinator_fence "
            "coordinator_notice_topics coordinator_omit coordinator_release_member coordinator_replace_member"
        ),
    },
    f"{CONSUMER}.with_offsets": {
        f"{CONSUMER}.spec": "SPEC",
        f"{CONSUMER}.joint_steps": (
            "consumer_handle_response consumer_leave consumer_revoke consumer_start consumer_take "
            "coordinator_accept_heartbeat coordinator_handle_heartbeat coordinator_write_commit member_send_commit"
        ),
    },
    "specs.rebalancing.views": {
        f"{CLASSIC}.view": "classic_fencing classic_messages classic_view",
        f"{CONSUMER}.view": "consumer_fencing consumer_messages consumer_view describe_member",
        "old_names.group_views": "also_offsets",
    },
    "specs.replication.small.messages": {
        f"{REPLICATION}.follower": "adopted_high_watermark is_answer_now truncation_offset",
        f"{REPLICATION}.leader": (
            "append_next_record count_fetch diverges end_of_fetched_epoch leader_answer_with_fewer_records leads_in "
            "respond"
        ),
    },
    "specs.replication.small.unclean_election": {
        f"{REPLICATION}.controller": "ELR_KEPT_BY_UNCLEAN_ELECTION controller_elect_uncleanly",
        f"{REPLICATION}.leader": "OUTDATED_LEADER_COUNTS leader_advance_high_watermark",
    },
    f"{REPLICATION}.conditional_properties": {f"{REPLICATION}.properties": "has_kept_enough_replicas"},
    f"{REPLICATION}.controller": {
        f"{REPLICATION}.broker": "broker_restart broker_restart_uncleanly",
        f"{REPLICATION}.reassignment": "controller_readd_replica",
    },
    f"{REPLICATION}.gaps": {f"{REPLICATION}.earlier.release_0_9": "share_no_record"},
    f"{REPLICATION}.spec": {f"{REPLICATION}.variants": "EXPECTATIONS elect_in_the_same_epoch follow_the_slowest_fetch"},
    f"{REPLICATION}.state": {
        f"{REPLICATION}.gaps": "leads_or_will_lead may_drop_records",
        f"{REPLICATION}.reassignment": "note_eligible_replicas",
    },
}
"""For a module of today, each module that has some of its former names, with these names."""
