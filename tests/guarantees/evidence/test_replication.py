"""The evidence for each clause of the guarantees REP-*."""

from tests.guarantees.claims import clause


@clause("REP-1")
def test_every_replica_that_can_be_elected_has_each_acknowledged_record(claim):
    claim.is_explored("whole_replication", "leader_completeness")
    claim.is_kept_in("replication", "controller_fence")
    claim.is_broken_by("diverging_fetch_counts")


@clause("REP-2.forward")
def test_the_high_watermark_of_a_leader_never_goes_back(claim):
    claim.is_explored("whole_replication", "high_watermark_never_regresses")
    claim.is_kept_in("replication", "leader_advance_high_watermark")
    claim.is_broken_by("high_watermark_goes_back")


@clause("REP-2.safe")
def test_a_consumer_gets_only_records_that_are_never_lost(claim):
    claim.is_explored("whole_replication", "exposed_records_are_acknowledged")
    claim.is_kept_in("cluster", "consumer_receive")
    claim.is_broken_by("fetch_beyond_high_watermark")


@clause("REP-3")
def test_the_isr_has_every_record_below_the_high_watermark(claim):
    claim.is_explored("whole_replication", "isr_has_what_leaders_expose")
    claim.is_kept_in("replication", "leader_advance_high_watermark")
    claim.is_broken_by("high_watermark_is_furthest")


@clause("REP-4")
def test_a_follower_truncates_to_a_prefix_of_its_leader(claim):
    claim.is_explored("whole_replication", "follower_prefix")
    claim.is_kept_in("replication", "follower_take_response")
    claim.is_broken_by("kip_101_lookup")


@clause("REP-5.leader")
def test_a_broker_refuses_an_outdated_leader_epoch(claim):
    claim.is_explored("whole_replication", "outdated_fetches_are_refused")
    claim.is_kept_in("replication", "leader_handle_fetch")
    claim.is_broken_by("client_leader_epoch_ignored")


@clause("REP-5.isr")
def test_the_controller_refuses_an_outdated_change_of_the_isr(claim):
    claim.is_explored("whole_replication", "outdated_isr_changes_are_refused")
    claim.is_kept_in("replication", "controller_alter_partition")
    claim.is_broken_by("alter_partition_without_partition_epoch-outdated_isr_changes_are_refused")


@clause("REP-5.fenced")
def test_no_fenced_broker_is_in_an_isr(claim):
    claim.is_explored("whole_replication", "isr_is_unfenced")
    claim.is_kept_in("replication", "controller_fence")
    claim.is_broken_by("fenced_replica_rejoins_isr")


@clause("REP-6.commit")
def test_nothing_is_committed_below_min_insync_replicas(claim):
    claim.is_explored("whole_replication", "replication_quorum_covers_election_quorum")
    claim.is_kept_in("replication", "leader_append")
    claim.is_broken_by("append_below_min_isr")


@clause("REP-6.loss")
def test_fewer_crashes_than_min_insync_replicas_lose_nothing(claim):
    claim.is_explored("replication_messages", "no_acknowledged_record_lost")
    claim.is_kept_in("replication", "controller_fence")
    claim.is_broken_by("last_replica_standing-controller_fence")


@clause("REP-7")
def test_each_leader_epoch_has_one_leader(claim):
    claim.is_explored("whole_replication", "one_leader_per_epoch")
    claim.is_kept_in("replication", "controller_elect_leader")
    claim.is_broken_by("former_leader_keeps_leading")


@clause("REP-8.leader")
def test_after_the_faults_each_partition_gets_a_leader(claim):
    claim.is_checked_by("whole_replication-liveness")
    claim.is_kept_in("cluster", "partitions_have_leaders")
    claim.is_broken_by("min_isr_change_clears_elr")


@clause("REP-8.writes")
def test_after_the_faults_each_write_gets_its_outcome(claim):
    claim.is_checked_by("whole_replication-liveness")
    claim.is_kept_in("cluster", "clients_finish")
    claim.is_broken_by("failures_not_reported")


@clause("REP-8.isr")
def test_after_the_faults_every_replica_returns_to_the_isr(claim):
    claim.is_checked_by("whole_replication-liveness")
    claim.is_kept_in("cluster", "isr_grows_back")
    claim.is_broken_by("deposed_controller_refuses")


@clause("REP-9.only")
def test_only_an_unclean_election_loses_an_acknowledged_record(claim):
    claim.is_explored("unclean_election", "acknowledged_records_are_final")
    claim.is_kept_in("elections", "unclean_elections_are_allowed")
    claim.is_broken_by("last_known_leader_is_elected")


@clause("REP-9.rest")
def test_the_records_of_an_unclean_leader_are_as_safe_as_before(claim):
    claim.is_explored("unclean_election", "leader_completeness")
    claim.is_kept_in("replication", "unclean_leaders_have_a_true_isr")
    claim.is_broken_by("unclean_election_fills_isr")


@clause("REP-10")
def test_a_markov_chain_predicts_the_losses(claim):
    claim.is_checked_by("durability-chain_agrees_with_the_cluster")
