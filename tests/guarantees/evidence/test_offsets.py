"""The evidence for each clause of the guarantees OFF-*."""

from tests.guarantees.claims import clause


@clause("OFF-1.last")
def test_a_fetch_returns_the_last_commit(claim):
    claim.is_explored("group_offsets", "answers_have_acknowledged_commits")
    claim.is_proved("group_offsets")
    claim.is_kept_in("groups", "coordinator_answer_fetch")
    claim.is_broken_by("offsets_of_lagging_high_watermark")


@clause("OFF-1.fenced")
def test_an_outdated_member_cannot_commit(claim):
    claim.is_explored("classic_group_offsets", "outdated_commits_are_refused")
    claim.is_explored("consumer_group_offsets", "late_commits_are_refused")
    claim.is_proved("consumer_group_offsets")
    claim.is_kept_in("groups", "coordinator_accept_commit")
    claim.is_broken_by("unfenced_commit-coordinator_accept_commit")


@clause("OFF-1.kept")
def test_acknowledged_commits_survive_a_fail_over(claim):
    claim.is_explored("group_offsets", "acknowledged_commits_are_kept")
    claim.is_proved("group_offsets")
    claim.is_kept_in("groups", "coordinator_load_offsets")
    claim.is_broken_by("former_coordinator_stays-memory_is_the_log")


@clause("OFF-2.all")
def test_a_commit_after_processing_skips_no_record(claim):
    claim.is_explored("group_offsets", "no_record_is_skipped")
    claim.is_proved("group_offsets")
    claim.is_kept_in("groups", "member_send_commit")
    claim.is_broken_by("commit_of_prefetched_records")


@clause("OFF-2.once")
def test_a_commit_before_processing_repeats_no_record(claim):
    claim.is_explored("group_offsets", "no_record_is_processed_twice")
    claim.is_proved("group_offsets")
    claim.is_kept_in("at-most-once", "member_process")
    claim.is_broken_by("processed_before_acknowledgement")


@clause("OFF-2.next")
def test_the_next_owner_goes_on_where_the_last_one_has_stopped(claim):
    claim.is_explored("group_offsets", "next_owner_goes_on")
    claim.is_proved("group_offsets")
    claim.is_kept_in("groups", "member_hand_over")
    claim.is_broken_by("processing_while_revoking")


@clause("OFF-3")
def test_an_offset_expires_only_when_it_is_due(claim):
    claim.is_explored("group_offsets", "offsets_expire_when_due")
    claim.is_proved("group_offsets")
    claim.is_kept_in("group-requests", "coordinator_expire_offset")
    claim.is_broken_by("expiry_while_rebalancing")


@clause("OFF-4.skip")
def test_polls_skip_no_record(claim):
    claim.is_explored("partition_log", "polls_skip_nothing")
    claim.is_proved("partition_log")
    claim.is_kept_in("cluster", "consumer_receive")
    claim.is_broken_by("position_not_validated")


@clause("OFF-4.repeat")
def test_polls_return_no_record_twice(claim):
    claim.is_explored("partition_log", "polls_repeat_nothing")
    claim.is_proved("partition_log")
    claim.is_kept_in("cluster", "consumer_receive")
    claim.is_broken_by("fetch_returns_whole_batch")


@clause("OFF-5")
def test_an_offset_is_deleted_with_its_topic(claim):
    claim.is_explored("group_offsets", "deleted_topics_have_no_offsets")
    claim.is_explored("group_offsets", "new_topics_have_no_offsets")
    claim.is_proved("group_offsets")
    claim.is_kept_in("aimed-faults", "coordinator_clean_deleted_topic")
    claim.is_broken_by("deleted_topic_keeps_offsets")
