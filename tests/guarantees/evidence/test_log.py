"""The evidence for each clause of the guarantees LOG-*."""

from tests.guarantees.claims import clause


@clause("LOG-1.final")
def test_a_committed_record_never_changes(claim):
    claim.is_explored("partition_log", "committed_records_are_final")
    claim.is_proved("partition_log")
    claim.is_kept_in("cluster", "log_commit")
    claim.is_broken_by("retry_acknowledged_at_log_end")


@clause("LOG-1.read")
def test_a_consumer_gets_all_committed_records(claim):
    claim.is_kept_in("cluster", "clients_finish")
    claim.is_broken_by("fetch_returns_nothing")


@clause("LOG-2.total")
def test_all_readers_see_the_same_order(claim):
    claim.is_explored("partition_log", "consumers_see_the_log")
    claim.is_proved("partition_log")
    claim.is_kept_in("cluster", "consumer_receive")
    claim.is_broken_by("offsets_counted_in_batch")


@clause("LOG-2.sent")
def test_records_are_in_the_order_in_which_they_were_sent(claim):
    claim.is_explored("partition_log", "producers_keep_their_order")
    claim.is_proved("partition_log")
    claim.is_kept_in("cluster", "producer_learn_offset")
    claim.is_broken_by("newest_batch_goes_first")


@clause("LOG-3.epoch")
def test_logs_that_share_an_epoch_at_an_offset_are_equal_up_to_there(claim):
    claim.is_explored("whole_replication", "log_matching")
    claim.is_kept_in("replication", "leader_append")
    claim.is_broken_by("divergence_never_checked-equal_epochs_have_equal_prefixes")


@clause("LOG-3.agree")
def test_replicas_agree_below_their_high_watermarks(claim):
    claim.is_explored("whole_replication", "logs_agree_below_high_watermark")
    claim.is_kept_in("replication", "follower_take_response")
    claim.is_broken_by("divergence_never_checked")


@clause("LOG-4.prefix")
def test_a_crash_leaves_a_prefix_with_all_that_was_flushed(claim):
    claim.is_kept_in("log-crashes", "each_crash_point_leaves_a_prefix")
    claim.is_broken_by("segments_never_flushed")


@clause("LOG-4.damage")
def test_recovery_repairs_or_reports_damage(claim):
    claim.is_kept_in("log-damage", "only_torn_tails_are_cut")
    claim.is_checked_by("reference_log-damage_is_repaired_or_refused")


@clause("LOG-5.lookup")
def test_a_lookup_finds_what_a_scan_finds(claim):
    claim.is_kept_in("log-reads", "reads_are_those_of_a_plain_log")
    claim.is_broken_by("reads_without_a_limit")


@clause("LOG-5.rebuilt")
def test_a_damaged_index_is_rebuilt(claim):
    claim.is_kept_in("log-damage", "damaged_indexes_change_no_read")


@clause("LOG-6.last")
def test_compaction_keeps_the_last_value_of_each_key(claim):
    claim.is_explored("compaction", "latest_committed_value_retained")
    claim.is_kept_in("replicas", "compaction_leaves_the_last_values")


@clause("LOG-6.markers")
def test_tombstones_and_markers_stay_while_they_are_needed(claim):
    claim.is_explored("compaction", "no_resurrection")
    claim.is_kept_in("log-compaction", "cleanings_remove_what_a_plain_log_may")
    claim.is_broken_by("tombstones_removed_at_once")


@clause("LOG-6.removes")
def test_compaction_removes_older_values(claim):
    claim.is_explored("compaction", "compacting_twice_changes_nothing")
    claim.is_kept_in("cleaner", "cleanings_remove_all_that_is_due")


@clause("LOG-7.forward")
def test_the_log_start_never_goes_back(claim):
    claim.is_explored("partition_log", "log_starts_never_go_back")
    claim.is_proved("partition_log")
    claim.is_kept_in("cluster", "replica_move_log_start")


@clause("LOG-7.bound")
def test_the_log_start_never_passes_the_high_watermark(claim):
    claim.is_explored("partition_log", "log_starts_are_committed")
    claim.is_proved("partition_log")
    claim.is_kept_in("cluster", "replica_move_log_start")
    claim.is_broken_by("retention_beyond_high_watermark")


@clause("LOG-8.format")
def test_a_batch_is_read_as_it_was_written(claim):
    claim.is_kept_in("batches", "batches_round_trip")
    claim.is_checked_by("reference_log-batches_are_read_as_by_a_plain_reader")


@clause("LOG-8.damage")
def test_a_batch_with_a_flipped_bit_is_refused(claim):
    claim.is_checked_by("reference_log-flipped_bits_are_refused")


@clause("LOG-9.leader")
def test_reads_from_the_leader_are_linearizable(claim):
    claim.is_explored("replica_reads", "leader_reads_are_linearizable")
    claim.is_kept_in("cluster", "log_is_linearizable")
    claim.is_broken_by("one_batch_remembered-log_is_linearizable")


@clause("LOG-9.prefix")
def test_a_follower_returns_a_prefix_of_the_committed_records(claim):
    claim.is_explored("replica_reads", "reads_are_a_prefix")


@clause("LOG-9.session")
def test_a_consumer_never_reads_less_than_before(claim):
    claim.is_explored("replica_reads", "session_is_monotonic")
