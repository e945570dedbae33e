"""Known bugs that can be added to group coordinators and members. Each is checked at the guard that it disables.

A bug has the same name as the ablation of the spec that describes it, if there is one.
"""

from __future__ import annotations

from dataclasses import dataclass

from logproof.model.declarations import misses
from logproof.model.declarations.bugs import bug
from logproof.model.protocol import OFFSETS_TOPIC

__all__ = ["MemberSwitches", "Switches"]


@dataclass(frozen=True, slots=True)
class Switches:
    """The bugs that are present. By default, there are none."""

    # the log of the group, and who reads it
    answered_before_commit: bool = bug(kafka_guard="CoordinatorContext.flushCurrentBatch", scripts="OFF-1")
    """The coordinator responds before the followers have what it has written."""
    offsets_of_lagging_high_watermark: bool = bug(
        kafka_guard="GroupCoordinatorService.fetchOffsets",
        finding="outdated-offsets",
        faithful=False,
        missed_by_scripts=misses.TIMED_FAILOVER,
        spare_control_of="group_offsets",
    )
    """A new coordinator reports the offsets that it knows as committed, which may lack acknowledged ones."""
    load_activates_any_coordinator: bool = bug(
        finding="forgotten-offsets",
        faithful=True,
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
        leads_to="coordinator_fail_over memory_is_the_log log_store_commit",
    )
    """A load that ends makes the current coordinator active, which may have read nothing (Apache Kafka 4.4)."""
    former_coordinator_stays: bool = bug(kafka_guard="CoordinatorRuntime.scheduleUnloadOperation", scripts="GRP-4")
    """A broker that no longer leads the log keeps its coordinator, and uses it when it leads again (KAFKA-5600)."""
    owners_known_by_epoch: bool = bug(
        finding="unloadable-offsets",
        faithful=True,
        invisible_to_scripts=misses.DAYS_OR_COMPACTION,
        missed_by_histories=misses.UNREAD_AT_THE_END,
    )
    """A partition's owner is known by its epoch, and the next owner's must be larger (Apache Kafka 4.4)."""
    simple_group_stays: bool = bug(
        kafka_guard="GroupMetadataManager.getOrMaybeCreatePersistedConsumerGroup",
        scripts="GRP-4",
        missed_by_histories=misses.UNREAD_AT_THE_END,
    )
    """A coordinator that reads a committed offset first refuses the records of a KIP-848 group (KAFKA-20254)."""
    # offsets
    unfenced_commit: bool = bug(
        kafka_guard="ClassicGroup.validateOffsetCommit", violates="zombie_write", scripts="OFF-1"
    )
    """The coordinator accepts commits of consumers that it does not know as members (KAFKA-2596)."""
    commit_needs_current_epoch: bool = bug(
        kafka_guard="ConsumerGroup.validateOffsetCommit",
        violates="coordinator_refuse_stale_commit",
        missed_by_scripts=misses.CHECK_OF_REFUSALS,
        missed_by_contracts=misses.REFUSAL_IS_NO_STEP,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """A member may not commit before it has heard of its new epoch (KAFKA-20066)."""
    assignment_epoch_ignored: bool = bug(kafka_guard="ConsumerGroup.createAssignmentEpochValidator", scripts="OFF-1")
    """At an older epoch, a member may commit whatever it has now."""
    inherited_partitions_lack_epoch: bool = bug(
        finding="inherited-commit",
        faithful=True,
        missed_by_scripts="a commit that is held back while two processes take turns with one instance id",
        missed_by_histories=misses.UNCOMMITTED_REPEAT,
    )
    """A static member that takes over partitions may commit them at any older epoch (Apache Kafka 4.4)."""
    expiry_while_rebalancing: bool = bug(
        kafka_guard="ClassicGroup.offsetExpirationCondition",
        violates="offsets_stay",
        invisible_to_scripts=misses.DAYS_OR_COMPACTION,
    )
    """Offsets expire although the group has members (KAFKA-13636)."""
    expiry_by_commit_time: bool = bug(
        finding="expired-offsets",
        faithful=True,
        invisible_to_scripts=misses.DAYS_OR_COMPACTION,
        missed_by_contracts=misses.UNKNOWN_LIMITS,
    )
    """Old offsets expire as soon as a KIP-848 group is empty for a moment (Apache Kafka 4.4)."""
    empty_since_lost_on_load: bool = bug(
        kafka_guard="GroupMetadataManager.replay",
        invisible_to_scripts=misses.DAYS_OR_COMPACTION,
        missed_by_contracts=misses.UNKNOWN_LIMITS,
    )
    """A new coordinator does not know since when the group is empty, so offsets expire too early (KAFKA-8069)."""
    commit_of_prefetched_records: bool = bug(
        kafka_guard="SubscriptionState.allConsumed",
        finding="early-auto-commit",
        faithful=False,
        violates="lost_write",
        further_control_of="end_to_end",
    )
    """A consumer commits records that its application has not seen yet (KAFKA-2942)."""
    processed_before_acknowledgement: bool = bug(
        kafka_guard="ConsumerCoordinator.commitOffsetsSync",
        missed_by_histories=misses.UNCOMMITTED_REPEAT,
        control_of="group_offsets",
        further_control_of="end_to_end",
    )
    """A consumer that commits first hands over its records as soon as it has sent their commit."""
    processing_while_revoking: bool = bug(
        kafka_guard="ConsumerCoordinator.maybeMarkPartitionsPendingRevocation",
        violates="member_hand_over",
        missed_by_contracts=misses.NEEDLESS_WORK,
        missed_by_histories=misses.UNCOMMITTED_REPEAT,
    )
    """A consumer goes on reading partitions whose last offsets it is committing (KAFKA-14196)."""
    position_at_end_of_batch: bool = bug(
        kafka_guard="CompletedFetch.fetchRecords",
        without_harm="the spec alone refuses the skip itself, and the saved run ends there",
        control_of="end_to_end",
    )
    """A poll returns at most max.poll.records of a partition, but the member goes on behind further fetched records."""
    commits_stop_after_failure: bool = bug(
        kafka_guard="ConsumerCoordinator.maybeAutoCommitOffsetsAsync", missed_by_histories=misses.UNCOMMITTED_REPEAT
    )
    """A member whose commit has got no response in time no longer commits at its interval."""
    refusal_means_no_offset: bool = bug(
        kafka_guard="CommitRequestManager.handleGroupLevelError", violates="committed_offset_regression"
    )
    """A member that asks for offsets at an old epoch takes the refusal for "no offset" (platformatic/kafka 267)."""
    # the classic protocol
    unknown_member_joins: bool = bug(
        kafka_guard="ClassicGroup.validateMember",
        without_harm="the member has missed a generation, so it gives up its old partitions by itself",
        missed_by_contracts=misses.INSIDE_THE_PROTOCOL,
        missed_by_histories=misses.STATE_OF_COORDINATOR,
    )
    """A consumer that was expelled joins again with its old member id, and with its old partitions."""
    instance_joins_twice: bool = bug(
        kafka_guard="GroupMetadataManager.classicGroupJoinNewStaticMember",
        without_harm="the spec alone states that an instance id is one member",
        scripts="GRP-3",
        missed_by_contracts=misses.INSIDE_THE_PROTOCOL,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
        control_of="classic_group_offsets",
    )
    """During a rebalance, a static member that has restarted is taken for another member (KAFKA-8500)."""
    replaced_without_rebalance: bool = bug(
        kafka_guard="GroupMetadataManager.updateStaticMemberThenRebalanceOrCompleteJoin",
        scripts="GRP-3 GRP-5",
        missed_by_histories=misses.UNREAD_AT_THE_END,
        spare_control_of="classic_group_offsets",
    )
    """The leader does not hear of a static member's new id, and assigns partitions to the old one (KAFKA-9801)."""
    replacement_not_logged: bool = bug(
        kafka_guard="GroupMetadataManager.updateStaticMemberThenRebalanceOrCompleteJoin",
        scripts="GRP-4",
        missed_by_contracts=misses.REFUSAL_IS_NO_STEP,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """The new member id of a static member is not written to the log (KAFKA-10284)."""
    rebalance_forgotten: bool = bug(
        finding="abandoned-partition", faithful=True, missed_by_histories=misses.UNREAD_AT_THE_END, in_old_runs=True
    )
    """A static member that restarts begins no rebalance, although its last process had to (Apache Kafka 4.4)."""
    abandoned_join_replaces_member: bool = bug(
        kafka_lacks="G21, which is published: a late JoinGroup of a static member fences its newer process. "
        "Lock-step runs this rule",
        faithful=True,
        violates="static_members_keep_their_place",
        invisible_to_scripts=misses.CORRECT_RESPONSES,
        missed_by_specs="the specs have no request that arrives after its client has given it up",
        missed_by_contracts=misses.REFUSAL_IS_NO_STEP,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """A JoinGroup that a static member has given up arrives late, and fences the member (KAFKA-20985)."""
    missed_generation_ignored: bool = bug(
        finding="missed-generation",
        faithful=True,
        violates="consumer_handle_join_response",
        without_harm="no run of the reference is known; on Kafka, it lets a transaction commit records twice",
        missed_by_contracts=misses.INSIDE_THE_PROTOCOL,
        missed_by_histories=misses.UNCOMMITTED_REPEAT,
        spare_control_of="classic_group_offsets",
    )
    """A member that has missed a generation keeps its partitions until it has its assignment (Apache Kafka 4.4)."""
    generation_reused: bool = bug(
        finding="missed-generation",
        faithful=True,
        missed_by_scripts=misses.TIMED_FAILOVER,
        missed_by_contracts=misses.INSIDE_THE_PROTOCOL,
        missed_by_histories=misses.STATE_OF_COORDINATOR,
        leads_to="coordinator_fail_over memory_is_the_log",
        idle_until_fail_over_of=OFFSETS_TOPIC,
    )
    """The number of a generation is not logged when it begins, and may come again (Apache Kafka 4.4)."""
    heartbeat_resets_joining_consumer: bool = bug(
        kafka_guard="HeartbeatResponseHandler.handle",
        kafka_lacks="a refusal of its current generation still resets a joining consumer. Only read; in the "
        "reference, that costs one rebalance",
        faithful=False,
        without_harm="it costs one rebalance; only an endless run of late responses never settles",
        missed_by_contracts=misses.NEEDLESS_WORK,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """A consumer that is joining hears that its old generation is over, and starts over (KAFKA-9823)."""
    partitions_kept_while_joining: bool = bug(kafka_guard="ConsumerCoordinator.onJoinPrepare")
    """An eager consumer goes on with its partitions while it joins, though others may get them (KAFKA-5154)."""
    member_ids_not_checked: bool = bug(
        kafka_guard="GroupMetadataManager.acceptJoiningMember",
        violates="group_keeps_its_size",
        missed_by_scripts="a third member for a full group",
        missed_by_specs="the spec of classic groups has no limit on the size of a group",
        missed_by_contracts=misses.UNKNOWN_LIMITS,
        missed_by_histories=misses.STATE_OF_COORDINATOR,
    )
    """Whoever joins with a member id is let in, although the group has become full meanwhile (KAFKA-9885)."""
    generation_of_user_data_ignored: bool = bug(
        kafka_guard="AbstractStickyAssignor.allSubscriptionsEqual", violates="two_owners"
    )
    """A sticky leader believes members that name partitions of a generation before the last one (KAFKA-7026)."""
    new_commit_with_each_poll: bool = bug(kafka_guard="ConsumerCoordinator.onJoinPrepare")
    """Each poll sends the last commit again, and no response to an earlier one counts (KAFKA-14024)."""
    assigned_at_once: bool = bug(kafka_guard="CooperativeStickyAssignor.adjustAssignment")
    """A partition goes to its new owner in the same generation that takes it from the old one."""
    # KIP-848
    untaken_partitions_not_named: bool = bug(finding="rewound-offsets", faithful=False)
    """No heartbeat names the partitions that the consumer is about to take. Apache Kafka 4.4 has that in full ones."""
    revocation_forgotten: bool = bug(
        kafka_guard="ConsumerGroup.maybeUpdatePartitionEpoch",
        violates="former_owners_commit_nothing",
        scripts="GRP-1",
        spare_control_of="consumer_group_offsets",
    )
    """A partition that a member has yet to give up counts as free (KAFKA-16147)."""
    old_assignment_applied: bool = bug(
        kafka_guard="AbstractMembershipManager.maybeAbortReconciliation",
        finding="outdated-assignment",
        faithful=False,
        violates="owners_read_alone",
    )
    """A fenced consumer goes on to take the partitions that it was told to take before (KAFKA-16375)."""
    named_partitions_taken_for_all: bool = bug(
        kafka_guard="AbstractMembershipManager.findResolvableAssignmentAndTriggerMetadataUpdate",
        violates="members_revoke_what_moves",
        missed_by_contracts=misses.NEEDLESS_WORK,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """A consumer that learns a topic's name gives up the partitions of all other topics (KAFKA-16198)."""
    own_revocation_awaited: bool = bug(
        kafka_guard="CurrentAssignmentBuilder.computeNextAssignment",
        is_harmless=True,
        invisible_to_scripts=misses.CORRECT_RESPONSES,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """A member waits for a partition that it has just given up itself (KAFKA-19449).

    It gets the partition with its next heartbeat. That delay is legal, so no run fails.
    """
    returning_member_needs_room: bool = bug(
        kafka_guard="GroupMetadataManager.throwIfConsumerGroupIsFull",
        kafka_lacks="G17: a full classic group refuses a restarted static member until its old session ends. The "
        "scenario of GRP-3.back shows that on Kafka's servers",
        faithful="classic",
        violates="static_members_get_back_in",
        scripts="GRP-3",
        missed_by_contracts=misses.REFUSAL_IS_NO_STEP,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """A full group refuses a static member that returns, as if it were a new one (KAFKA-20601)."""
    any_answer_ends_leaving: bool = bug(
        kafka_guard="AbstractMembershipManager.onHeartbeatSuccess",
        violates="consumer_",
        without_harm="the member owns nothing meanwhile, and joins again when the coordinator has removed it",
        missed_by_contracts=misses.NEEDLESS_WORK,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """A consumer that joins again takes the response to its leaving for its new epoch (KAFKA-19335)."""
    previous_epoch_refused: bool = bug(
        kafka_guard="GroupMetadataManager.throwIfConsumerGroupMemberEpochIsInvalid",
        without_harm="the spec alone states that a member is not fenced for a lost response",
        scripts="GRP-5",
        missed_by_contracts=misses.REFUSAL_IS_NO_STEP,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
        spare_control_of="consumer_group_offsets",
    )
    """A member that has missed the response with its new epoch is fenced (KAFKA-16367)."""
    second_join_refused: bool = bug(
        kafka_lacks="G13, which is published. The search of the group coordinator in `verify --kafka` finds it",
        faithful=True,
        missed_by_contracts=misses.REFUSAL_IS_NO_STEP,
        missed_by_histories=misses.AS_AFTER_A_FAULT,
        control_of="consumer_group_offsets",
        leads_to="static_members_get_back_in",
    )
    """A static member that has missed the response to its joining is refused when it tries again (Apache Kafka 4.4)."""
    deleted_topic_keeps_offsets: bool = bug(
        kafka_guard="OffsetMetadataManager.onTopicsDeleted",
        finding="reused-topic-name",
        faithful=False,
        missed_by_contracts=misses.TRACE_ENDS,
        missed_by_histories="a skip in a recreated topic, but runs that delete a topic are left out",
    )
    """A coordinator keeps the committed offsets of a topic that was deleted."""
    answer_outlives_ownership: bool = bug(
        kafka_guard="ConsumerCoordinator.fetchCommittedOffsets",
        violates="member_begin",
        missed_by_seeds="a response to OffsetFetch that outlasts a rebalance, as in the scene `late-offsets-eager`",
        missed_by_contracts=misses.NEEDLESS_WORK,
        missed_by_histories="a repeat, but only after another owner has committed meanwhile, which these runs lack",
    )
    """A member that gets a partition back begins at the offset that it has asked for while it last had that one."""
    revoked_without_commit: bool = bug(
        finding="uncommitted-handover",
        faithful=True,
        violates="member_hand_over",
        missed_by_contracts=misses.NEEDLESS_WORK,
        missed_by_histories=misses.UNCOMMITTED_REPEAT,
    )
    """A cooperative member commits only before it joins, and not when it gives up partitions (Apache Kafka 4.4)."""
    poll_leaves_timer_running: bool = bug(
        finding="uncounted-poll",
        faithful=True,
        violates="members_send_heartbeats_or_leave",
        missed_by_specs="the specs have no time, so a member may leave at any step",
        missed_by_histories=misses.AS_AFTER_A_FAULT,
    )
    """With records in the buffer, only every second poll of KIP-848 counts as a poll in time (Apache Kafka 4.4)."""
    epoch_kept_on_unsubscribe: bool = bug(finding="kept-epoch", faithful=True, fuzzer="consumer-group")
    """At its epoch, a member may commit a partition that it has lost while the assignor waited (Apache Kafka 4.4)."""
    high_watermark_missed: bool = bug(
        finding="missed-high-watermark",
        faithful=False,
        missed_by_scripts=misses.TIMED_FAILOVER,
        missed_by_histories="requests that time out, as after a fault; these clients ask only for stable offsets",
    )
    """A new coordinator misses the high watermark that passes what it has loaded, and lets OffsetFetch wait for it."""


@dataclass(frozen=True, slots=True)
class MemberSwitches:
    """Faults of Apache Kafka 4.4's consumer, most between its two threads. Only a user's scenario has them."""

    empty_commit_succeeds: bool = bug(finding="empty-commit", faithful=True)
    """Without a listener, lost partitions are gone before the next poll. A commit of the positions is then empty."""
    commit_sent_without_epoch: bool = bug(finding="epochless-commit", faithful=True)
    """A consumer that is no member commits like a client outside the group, also automatically."""
    queued_assignment_survives: bool = bug(finding="outdated-assignment", faithful=True)
    """A poll applies the assignment that has waited for it, although that membership has ended."""
    full_heartbeat_omits_untaken: bool = bug(finding="rewound-offsets", faithful=True)
    """The heartbeat after a failed one does not name the partitions that the consumer is about to take."""
    rebootstrap_begins_rebalance: bool = bug(
        kafka_lacks="a consumer that reaches no broker forgets its topics, so the leader of a classic group begins a "
        "rebalance. metadata.recovery.strategy=none avoids that",
        faithful=True,
    )
    """After an outage of all brokers, the leader of a classic group joins again, although no topic has changed."""
    dropped_topics_go_first: bool = bug(
        kafka_lacks="a cooperative member gives up a dropped topic before it joins. The spec does so a round later",
        faithful=True,
        is_harmless=True,
        leads_to="members_revoke_what_moves",
    )
    """A cooperative member revokes the topics that it has dropped before its JoinGroup, and not a round later."""


NO_BUGS = Switches()
