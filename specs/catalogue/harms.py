"""What a user of Kafka would see if a property of an included spec were violated. A counterexample begins with that."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

LOST_BY_LEADER: Final = "A record was acknowledged, but a leader does not have it, so the record is lost."
TWO_OWNERS: Final = "Two members of one group consume the same partition at once, so they process its records twice."

HARMS: Final[Mapping[str, str]] = {
    # From the producer to the application
    "acknowledged_records_are_processed":
        "A record was acknowledged, and the group's offset has passed it, but nobody has processed it.",
    "records_are_processed_in_order": "A member skips a record of its partition, or goes back.",
    "records_are_processed_at_most_once": "A record is processed twice, although members commit before they process.",
    # The log and its replication
    "partition_gets_a_leader": "The partition never gets a leader again, although a replica that could lead is back.",
    "acknowledged_is_written": LOST_BY_LEADER,
    "leader_is_complete": LOST_BY_LEADER,
    "leaders_have_all_committed_records":
        "A record was committed, but a new leader does not have it, so the record is lost.",
    "leader_completeness": "A record was committed, but a replica that leads or can be elected does not have it.",
    "no_acknowledged_record_lost": "A record was acknowledged, and now no replica has it any more.",
    "election_loses_nothing_that_is_left": "A leader lacks acknowledged records that another replica still has.",
    "strong_isr":
        "A leader has exposed a record to consumers, but a member of the ISR, which may be elected, lacks it.",
    "weak_isr": "A leader has exposed a record to consumers, but a member of its own ISR lacks that record.",
    "valid_high_watermark": "The high watermark has passed a record that a member of the controller's ISR lacks.",
    "isr_has_all_committed_records": "A record was committed, but a member of the ISR, which may be elected, lacks it.",
    "majority_has_all_committed_records":
        "A record was committed, but most voters lack it, so a replica without it can be elected.",
    "epochs_never_go_back": "A log has a record of an earlier epoch after a later one, so elections compare wrongly.",
    "late_leaders_commit_nothing": "A leader of an epoch that is over commits a record that the next one may lack.",
    "only_copy_takes_current_records": "A store has taken a record from a writer that was already replaced.",
    "prefixes_are_committed": "A replica has skipped records that were not committed, and acts as if it had them.",
    "states_are_of_committed_records": "A replica's state includes a record that may still be lost.",
    "states_are_final": "The same committed records lead to different states in two replicas.",
    "follower_prefix": "A follower does not have the records that its leader takes it to have, so their logs diverge.",
    "replicas_agree_below_high_watermark": "Two replicas show consumers different records at the same offset.",
    "epochs_never_decrease": "A follower has appended a record of an old leader after one of a newer leader.",
    "isr_is_unfenced": "A fenced broker is in the ISR, so the controller may elect a broker that is down.",
    "replication_quorum_covers_election_quorum": "A leader may commit records without a replica that can be elected.",
    "few_crashes_leave_a_candidate":
        "Fewer brokers than min.insync.replicas have crashed, but no replica can be elected.",
    "indexes_forget_a_deleted_partition": "The controller still lists a deleted partition for a broker.",
    "reassignment_reaches_its_target": "A reassignment has ended with other replicas than the operator asked for.",
    "writes_are_answered": "A producer waits for ever for the response to a write, although all faults have ended.",
    "isr_grows_back": "A replica stays outside of the ISR for ever, although all faults have ended.",
    "refines_log_order": "Consumers could read a record, and then that record disappears from the log.",
    "refines_partition_log": "A client is told of a record that is not committed, or a replica removes such a record.",
    "seen_records_are_final": "Clients have seen two different records at the same offset.",
    "leader_reads_are_linearizable":
        "A consumer reads from a leader, and does not get a record that was acknowledged before.",
    "session_is_monotonic": "A consumer has read a record, and a later read of the same consumer does not have it.",
    "reads_are_a_prefix": "A consumer can read a record that is not committed, and that may still be lost.",
    "acknowledged_record_is_at_its_offset": "A producer is told an offset at which the log has another record.",
    "consumers_see_the_log": "A consumer gets a record that other consumers never get at that offset.",
    "producers_keep_their_order": "The records of a producer are in another order than it has sent them.",
    "polls_skip_nothing": "A consumer skips a record.",
    "polls_repeat_nothing": "A consumer gets a record twice, without any rebalance.",
    "isr_has_what_leaders_expose": "A replica that can be elected lacks a record that consumers may have read.",
    "high_watermark_never_regresses": "A record that consumers could read is hidden again.",
    "outdated_fetches_are_refused": "A follower copies records from a leader whose epoch it does not know.",
    "outdated_isr_changes_are_refused": "A replica joins the ISR because of what it had before a restart.",
    # Compaction and retention
    "logs_start_below_high_watermark": "A replica removes records that it does not know to be committed.",
    "only_acknowledged_records_are_removed": "A replica removes a record that may still be replaced by another one.",
    "log_starts_are_committed": "A replica removes records that are not committed yet.",
    "log_starts_never_go_back": "A log claims to have records that it has removed.",
    "checkpoint_is_in_the_log":
        "The cleaner takes offsets for clean that the log does not have yet, so it will skip them.",
    "compacting_twice_changes_nothing": "Old values stay in a part of the log that the cleaner takes for clean.",
    "tombstone_seen_by_full_scan":
        "A consumer reads a whole compacted log in time, and still ends with an old value of a key.",
    "log_end_offset_preserved": "A replica's log ends below the high watermark after compaction and a restart.",
    "survivors_are_as_written": "After compaction, an offset that was committed has another record than before.",
    "no_resurrection": "A key was deleted, but its old value comes back from a replica that never got the tombstone.",
    "cleaned_is_committed": "The cleaner has worked on records that are not committed, and may still be truncated.",
    "latest_committed_value_retained": "Compaction has removed the last committed value of a key.",
    "marker_not_before_data": "A replica has the records of a transaction, but not the marker that has ended it.",
    "ended_transactions_have_markers":
        "A replica has the records of a transaction, but not the marker that has ended it.",
    "no_aborted_read": "A consumer with read_committed can get a record of a transaction that was aborted.",
    "no_committed_record_is_hidden": "A consumer with read_committed can miss a record of a committed transaction.",
    "last_stable_offset_is_not_pinned":
        "Consumers with read_committed wait behind a transaction that has ended long ago.",
    "last_sequence_retained":
        "A replica no longer knows a producer's last sequence number, so it can't notice a retry.",
    "deleted_records_stay_deleted": "The deletion of records was confirmed, but a new leader serves them again.",
    "start_is_not_above_high_watermark": "The log start offset of a replica has passed its high watermark.",
    "start_never_goes_back": "The log start offset of a replica has gone back, so deleted records reappear.",
    # The quorum of controllers
    "committed_records_are_durable": "A record of the metadata log was committed, but a power failure could lose it.",
    "committed_records_stay": "A controller has applied a record of the metadata log, and then removes it.",
    "one_leader_per_epoch": "Two controllers have been elected in the same epoch.",
    "log_matching": "Two controllers have different records at the same offset and in the same epoch.",
    "majority_commits": "A record of the metadata log was committed, but no majority of the voters has it on disk.",
    "majorities_share_a_voter": "Two majorities have no voter in common, so each could elect its own leader.",
    "majority_has_a_leader": "A majority of the controllers is connected, but never gets a leader that can commit.",
    "leaders_reach_a_majority": "A controller that is cut off from the majority goes on leading for ever.",
    "leadership_settles": "The controllers hold elections again and again, although the network no longer changes.",
    "working_leader_stays": "A voter deposes a leader from which a majority still fetches.",
    "snapshots_replace_their_prefix": "A snapshot does not have the state at the offset by which it is named.",
    # Groups
    "one_owner": TWO_OWNERS,
    "one_consumer_for_each_partition": TWO_OWNERS,
    "members_consume_what_they_are_assigned": "A member consumes a partition that its assignment does not have.",
    "nothing_is_owned_before_eager_assignments": "An eager leader gives away a partition that a member still reads.",
    "group_settles": "The group never settles: some partition stays without the consumer that should read it.",
    "settled_group_has_all_partitions": "The group is stable, but no member consumes one of its partitions.",
    "settled_group_has_an_owner": "The group is stable, but no member consumes one of its partitions.",
    "partitions_go_to_members": "A partition is assigned to a member id that is gone, so nobody consumes it.",
    "one_member_per_instance": "Two members of the group have the same group.instance.id.",
    "members_are_in_the_log": "A member has its assignment, but the next coordinator would not know that member.",
    "members_are_consumers": "The group has a member that no consumer stands for, so its partitions would not be read.",
    "group_is_in_the_log": "The next coordinator would have another group than the members were told.",
    "fenced_requests_change_nothing": "A consumer that was removed or has missed a generation still changes the group.",
    "fenced_heartbeats_change_nothing": "A heartbeat was refused, and has changed the group all the same.",
    "consumers_keep_what_is_theirs": "A consumer gives up a partition that is still assigned to it.",
    "members_wait_only_for_others": "A member does not get a partition, although no other member has that partition.",
    "static_member_keeps_its_partitions": "A static member has restarted in time, and still causes a rebalance.",
    "returning_members_are_admitted":
        "A static member has restarted in time, and is refused because the group is full.",
    "group_is_full": "A consumer was refused, although the group has fewer members than group.max.size.",
    "group_is_within_its_limit": "The group has more members than group.max.size allows.",
    "member_joins": "A member never takes part in the rebalance, although its application keeps polling.",
    "consumers_join_with_epoch_0": "A consumer that has subscribed again never asks to join, so it gets no partitions.",
    "replay_succeeds": "The coordinator can't load what compaction has left of its log, so it serves no group.",
    "active_coordinator_has_loaded": "A coordinator responds to requests before it has read its whole log.",
    "active_coordinator_knows_high_watermark":
        "A coordinator does not notice what is committed, so its responses wait.",
    "acknowledged_is_final": "A member of a share group gets a record whose acknowledgement was already confirmed.",
    "eager_members_revoke_all": "A member goes on reading a partition while the leader gives it to another one.",
    "group_processes_every_record": "The group never gets to some records of a partition.",
    "stopped_static_members_stay": "A static member is back within its session, but its partitions have moved.",
    "consumers_know_what_is_replicated":
        "A consumer has an assignment that the next coordinator would not know, and could give to another member.",
    # Offsets
    "outdated_commits_are_refused": "A former member can overwrite the offset of the present owner.",
    "commits_keep_up": "A member processes records and never commits them, so the next owner repeats all of them.",
    "acknowledged_commits_are_kept": "A commit was acknowledged and is lost, so records are processed again.",
    "new_topics_have_no_offsets": "A new topic begins at the offset of a deleted topic, and its group skips records.",
    "deleted_topics_have_no_offsets": "A new topic of the same name would begin at an old offset, and skip records.",
    "offsets_expire_when_due": "A group loses its offset too early, and then repeats or skips records.",
    "no_record_is_processed_twice": "A record is processed twice, although members commit before they process.",
    "next_owner_goes_on": "After an orderly handover, the next owner repeats or skips records.",
    "late_commits_are_refused":
        "A late commit of a former owner can overwrite the offset of the partition's new owner.",
    "stale_commits_change_nothing":
        "A commit of a former owner has overwritten the offset of the partition's new owner.",
    "fenced_commits_change_nothing": "A commit of a former owner has changed the committed offset.",
    "one_committer": "Two consumers read the same partition, and the coordinator would accept the commits of both.",
    "owner_may_commit": "The coordinator would refuse the commit of a member that owns the partition.",
    "answers_have_acknowledged_commits": "A commit was acknowledged, but the coordinator returns an older offset.",
    "answers_have_earlier_commits": "A commit was acknowledged, but a coordinator returns an older offset.",
    "coordinator_serves_the_committed_offset": "The coordinator does not return the offset that was committed last.",
    "next_coordinator_knows_the_offset": "The committed offset would change if another broker became the coordinator.",
    "committed_offset_is_of_this_topic":
        "A new topic gets the committed offset of a deleted one, so records are skipped.",
    "committed_offset_never_regresses": "The committed offset goes back, so records are processed again.",
    "member_gets_its_position": "A member owns a partition, but never learns where to begin reading it.",
    "members_begin_at_the_committed_offset":
        "A new owner ignores the committed offset, so it skips or repeats records.",
    "next_owner_continues": "The new owner of a partition does not begin where the last owner has stopped.",
    "handover_is_exact": "A member has processed records beyond its last commit, so the next owner repeats them.",
    "nothing_is_skipped":
        "An offset is committed beyond a record that nobody has processed, so that record is skipped.",
    "nothing_is_seen_twice": "A record is processed twice, although its offset was committed before it was processed.",
    "no_record_is_skipped": "A reader goes on beyond a record that it has never got.",
    "offsets_expire_only_when_empty_and_old": "A committed offset expires while its group may still need it.",
    # Producers and transactions
    "written_in_order": "An idempotent producer's records are in the log in another order than it has sent them.",
    "written_once": "An idempotent producer has sent a batch again, and the batch is in the log twice.",
    "written_once_and_in_order": "A record of an idempotent producer is repeated, skipped or overtaken in the log.",
    "oldest_batch_is_accepted": "A broker refuses an idempotent producer's next batch as out of sequence.",
    "refines_processed_once": "An input is not processed exactly once: its committed output is missing or repeated.",
    "consumer_has_the_committed_records": "A consumer with read_committed gets other records than the committed ones.",
    "last_stable_offset_is_exact": "The last stable offset is wrong, so read_committed consumers wait or read too far.",
    "readers_see_the_outcome": "Readers take a committed record for aborted, or an aborted record for committed.",
    "nothing_hangs":
        "A partition has an open transaction that the coordinator does not know, so consumers wait for ever.",
    "fenced_producers_change_nothing": "A producer that was fenced can still write or end a transaction.",
    "other_epochs_change_nothing": "A request with another producer id or epoch has changed the transaction.",
    "partitions_agree": "A transaction is committed in one partition, and aborted in another.",
    "committed_transaction_is_visible": "A producer is told that its transaction is committed, but it is aborted.",
    "aborted_transaction_is_invisible": "A transaction counts as aborted, but consumers get its records.",
    "commits_are_asked_for": "A transaction is committed, although its producer has never asked for that.",
    "committed_transaction_counts": "A transaction is committed, but the offset that it has sent is not.",
    "transactions_end_by_markers":
        "A transaction is forgotten or changes its outcome before all its markers are written.",
    "transaction_ends": "A transaction never ends, not even by its timeout.",
    "client_is_not_fenced_by_itself": "A producer is fenced by its own retry, although no other producer has its id.",
    "producer_can_be_fenced": "A producer has the highest possible epoch, so no marker can fence it.",
    "client_is_answered": "A producer waits for ever for a response of the transaction coordinator.",
    "no_error_is_fatal": "A producer that keeps to the protocol gets a fatal error.",
}  # fmt: skip
"""By the name of the property."""

CAUSES: Final[Mapping[str, str]] = {
    "kip_279": "A follower has copied the record from a leader whose epoch it did not know yet, and truncates it "
    "when it learns of the epoch in between. KIP-320 prevents this: a leader serves only followers in its own epoch.",
    "kip_101": "A follower has copied the record from a leader whose epoch it did not know yet, and truncates it "
    "later. KIP-320 prevents this: a leader serves only followers that are in its own epoch.",
    "truncate_to_high_watermark": "A new follower truncates its log to its own high watermark, which lags behind the "
    "leader's. KIP-101 prevents this: a follower asks the leader where their logs diverge.",
    "kafka_4_4": "In Apache Kafka 4.4, a heartbeat leaves out the partitions that a member has not taken yet, and a "
    "commit is checked by its epoch alone. A coordinator that checks who owns the partition would refuse the commit.",
}  # fmt: skip
"""For the variants that stand for a version of Kafka, and whose descriptions do not name the broken rule."""
