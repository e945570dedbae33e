"""The evidence for each clause of the guarantees GRP-*."""

from tests.guarantees.claims import clause


@clause("GRP-1.owner")
def test_a_partition_has_one_owner_in_a_generation(claim):
    claim.is_explored("classic_group_offsets", "one_owner")
    claim.is_explored("consumer_group_offsets", "one_owner")
    claim.is_proved("consumer_group_offsets")
    claim.is_kept_in("groups", "coordinator_accept_heartbeat")
    claim.is_broken_by("old_assignment_applied")


@clause("GRP-1.fenced")
def test_a_fenced_member_does_not_change_the_group(claim):
    claim.is_explored("classic_group_offsets", "fenced_requests_change_nothing")
    claim.is_explored("consumer_group_offsets", "fenced_heartbeats_change_nothing")
    claim.is_proved("consumer_group_offsets")
    claim.is_kept_in("groups", "coordinator_handle_join")
    claim.is_broken_by("unknown_member_joins")


@clause("GRP-2.eager")
def test_eager_members_give_up_all_partitions_first(claim):
    claim.is_explored("classic_group_offsets", "eager_members_revoke_all")
    claim.is_kept_in("groups", "consumer_join")
    claim.is_broken_by("partitions_kept_while_joining-eager_members_revoke_all")


@clause("GRP-2.moved")
def test_other_members_give_up_only_what_moves(claim):
    claim.is_explored("classic_group_offsets", "members_revoke_what_moves")
    claim.is_explored("consumer_group_offsets", "only_what_moves_is_revoked")
    claim.is_proved("consumer_group_offsets")
    claim.is_kept_in("groups", "consumer_revoke")
    claim.is_broken_by("named_partitions_taken_for_all")


@clause("GRP-3.back")
def test_a_static_member_gets_its_partitions_back(claim):
    claim.is_explored("classic_group_offsets", "static_member_keeps_its_partitions")
    claim.is_explored("consumer_group_offsets", "static_member_keeps_its_partitions")
    claim.is_proved("consumer_group_offsets")
    claim.is_kept_in("groups", "coordinator_replace_member")
    claim.is_broken_by("returning_member_needs_room")


@clause("GRP-3.unique")
def test_an_instance_id_belongs_to_one_member(claim):
    claim.is_explored("classic_group_offsets", "one_member_per_instance")
    claim.is_explored("consumer_group_offsets", "one_member_per_instance")
    claim.is_kept_in("groups", "coordinator_handle_join")
    claim.is_broken_by("instance_joins_twice")


@clause("GRP-4")
def test_a_new_coordinator_has_all_that_was_acknowledged(claim):
    claim.is_explored("classic_group_offsets", "members_are_in_the_log")
    claim.is_explored("consumer_group_offsets", "group_is_in_the_log")
    claim.is_kept_in("groups", "coordinator_fail_over")
    claim.is_broken_by("answered_before_commit")


@clause("GRP-5.owned")
def test_a_group_settles_with_an_owner_for_each_partition(claim):
    claim.is_explored("static_restart", "settled_group_has_all_partitions")
    claim.is_checked_by("classic_group_offsets-liveness")
    claim.is_kept_in("groups", "partitions_have_owners")
    claim.is_broken_by("rebalance_forgotten")


@clause("GRP-5.reads")
def test_a_stable_group_processes_every_record(claim):
    claim.is_checked_by("consumer_group_offsets-liveness")
    claim.is_kept_in("groups", "groups_catch_up")
    claim.is_broken_by("new_commit_with_each_poll")


@clause("GRP-5.commits")
def test_commits_keep_up_with_processing(claim):
    claim.is_checked_by("group_offsets-liveness")
    claim.is_kept_in("groups", "commits_keep_up")
    claim.is_broken_by("commits_stop_after_failure")


@clause("GRP-6.all")
def test_a_share_group_gets_every_record(claim):
    claim.is_explored("share_group", "no_record_is_skipped")
    claim.is_kept_in("share-groups", "no_record_is_skipped")
    claim.is_broken_by("start_offset_in_memory")


@clause("GRP-6.final")
def test_an_acknowledged_record_is_not_delivered_again(claim):
    claim.is_explored("share_group", "acknowledged_is_final")
    claim.is_kept_in("share-groups", "acknowledgements_are_final")
    claim.is_broken_by("memory_kept_on_reelection")
