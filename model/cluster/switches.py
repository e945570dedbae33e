"""Known bugs that can be added to the cluster. Each is checked at the guard that it disables.

A bug has the same name as the ablation that describes it, in `specs.replication.whole_replication`, `specs.replication`
or `specs.replication.small.alter_partition`. Some have no ablation.

Other known bugs of replication have no place here. KIP-320 also fences the requests that advance the high watermark,
extend the ISR and look up where logs diverge; under KRaft all of these are one fetch, so `unfenced_fetch` stands for
them. KAFKA-7415 and KAFKA-10706 are about leader epochs without records, which these logs don't note. KAFKA-9196 and
KAFKA-9491 are about positions in segment files.
"""

from dataclasses import dataclass

from logproof.model.declarations import misses
from logproof.model.declarations.bugs import bug

__all__ = ["NO_BUGS", "ScenarioSwitches", "Switches"]


@dataclass(frozen=True, slots=True)
class Switches:
    """The bugs that are present. By default, there are none."""

    last_replica_standing: bool = bug(
        kafka_guard="PartitionChangeBuilder.build",
        refused_step="controller_fence",
        invisible_to_scripts=misses.LOST_WRITES,
        spare_control_of="whole_replication",
    )
    """The last member never leaves the ISR (before KIP-966)."""
    high_watermark_below_min_isr: bool = bug(
        kafka_guard="Partition.maybeIncrementLeaderHW",
        refused_step="leader_advance_high_watermark",
        missed_by_scripts=misses.SMALL_ISR,
    )
    """The high watermark advances below min.insync.replicas (KAFKA-15583)."""
    stale_broker_epoch_joins_isr: bool = bug(
        kafka_guard="ReplicationControlManager.ineligibleReplicasForIsr",
        refused_step="controller_alter_partition",
        invisible_to_scripts=misses.LOST_WRITES,
    )
    """The controller doesn't check in which broker epoch a new member has fetched (KIP-903)."""
    follower_state_kept_on_readd: bool = bug(
        finding="returning-leader",
        faithful=True,
        refused_step="broker_read_metadata",
        missed_by_scripts=misses.MISSED_ELECTIONS,
    )
    """A leader that stays the leader in the next leader epoch keeps what it knew of its followers."""
    fenced_replica_rejoins_isr: bool = bug(
        kafka_guard="ReplicationControlManager.ineligibleReplicasForIsr",
        refused_step="controller_alter_partition",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """The controller accepts a fenced replica in the ISR (KIP-841)."""
    alter_partition_without_partition_epoch: bool = bug(
        kafka_guard="ReplicationControlManager.validateAlterPartitionData",
        refused_step="controller_alter_partition",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """The controller accepts a request that was based on outdated metadata."""
    stale_fetch_response: bool = bug(
        kafka_guard="AbstractFetcherThread.processFetchRequest",
        finding="stale-truncation",
        faithful=False,
        refused_step="follower_take_response",
        missed_by_scripts=misses.HELD_FETCH,
    )
    """A follower accepts a fetch response for another leader epoch or another offset."""
    high_watermark_is_furthest: bool = bug(
        kafka_guard="Partition.maybeIncrementLeaderHW",
        refused_step="leader_advance_high_watermark",
        scripts="REP-1",
        control_of="whole_replication",
    )
    """The high watermark is that of the most advanced member of the ISR instead of the least advanced one."""
    follower_state_kept_by_returning_leader: bool = bug(
        finding="returning-leader",
        faithful=True,
        refused_step="broker_read_metadata",
        violates="leaders_have_acknowledged_records",
        missed_by_scripts=misses.MISSED_ELECTIONS,
    )
    """A returning leader keeps what it knew of its followers, even if others led in between (Apache Kafka to 4.4)."""
    removed_epoch_ends_at_log_start: bool = bug(
        finding="deleted-divergence",
        faithful=True,
        profile="cluster",
        missed_by_scripts="a deletion while a follower diverges, and then a retry",
    )
    """A leader that has removed a follower's last epoch trusts that log up to its own start (Apache Kafka 4.4)."""

    truncate_to_own_high_watermark: bool = bug(
        kafka_guard="ReplicaManager.initialFetchOffset", refused_step="broker_read_metadata", scripts="REP-1"
    )
    """A follower truncates its log to its own high watermark when the leader changes (before KIP-101)."""
    kip_101_lookup: bool = bug(
        kafka_guard="Partition.readRecords",
        refused_step="leader_handle_fetch",
        scripts="REP-2",
        spare_control_of="whole_replication",
    )
    """A leader compares only offsets to find out whether logs diverge (KIP-279)."""
    undefined_epoch_uses_high_watermark: bool = bug(
        kafka_guard="AbstractFetcherThread.getOffsetTruncationState",
        refused_step="follower_take_response",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """A follower truncates its log to its high watermark if the leader does not have its last epoch (KAFKA-6857)."""
    single_round_lookup: bool = bug(
        kafka_guard="AbstractFetcherThread.updateFetchOffsetAndMaybeMarkTruncationComplete",
        refused_step="follower_fetch",
        scripts="REP-2",
    )
    """A follower that has truncated its log does not ask again whether it still diverges (KIP-279)."""
    no_truncation_for_same_leader: bool = bug(
        kafka_guard="Partition.makeFollower", refused_step="follower_fetch", scripts="REP-2"
    )
    """A follower does not ask whether its log diverges if it has missed another leader in between (KAFKA-7164)."""
    last_epoch_lost_after_empty_response: bool = bug(
        kafka_guard="AbstractFetcherThread.processFetchRequest",
        refused_step="follower_fetch",
        missed_by_scripts=misses.HELD_FETCH,
    )
    """A follower does not ask whether its log diverges after a response without records (KAFKA-15510)."""
    unfenced_fetch: bool = bug(
        kafka_guard="Partition.checkCurrentLeaderEpoch",
        refused_step="leader_handle_fetch",
        missed_by_scripts=misses.HELD_FETCH,
    )
    """A leader responds to a fetch of another leader epoch (KIP-320)."""
    diverging_fetch_counts: bool = bug(
        kafka_guard="Partition.fetchRecords",
        refused_step="leader_handle_fetch",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """A leader notes the offset of a follower whose log diverges (KAFKA-13141)."""
    offset_kept_from_earlier_session: bool = bug(
        kafka_guard="Replica.updateFetchStateOrThrow",
        refused_step="leader_handle_fetch",
        invisible_to_scripts=misses.LOST_WRITES,
    )
    """A leader takes the broker epoch from a new fetch, and the offset from one before a restart (KAFKA-15221)."""
    high_watermark_before_truncation: bool = bug(
        kafka_guard="AbstractFetcherThread.processFetchRequest",
        refused_step="follower_take_response",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """A follower adopts the high watermark before it truncates its log (KAFKA-14704)."""
    isr_join_at_lagging_high_watermark: bool = bug(
        kafka_guard="Partition.isFollowerInSync",
        refused_step="leader_request_isr_expand",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """A follower may join the ISR before it has reached the start of the leader's epoch (KAFKA-7128)."""
    high_watermark_over_current_isr: bool = bug(
        kafka_guard="Partition.maybeIncrementLeaderHW",
        finding="forgotten-expansion",
        faithful=False,
        refused_step="leader_advance_high_watermark",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """The high watermark does not wait for a replica that is about to join the ISR (KAFKA-8836)."""
    expired_sessions_forget_each_other: bool = bug(
        kafka_guard="ReplicationControlManager.maybeFenceOneStaleBroker",
        refused_step="controller_fence",
        invisible_to_scripts="two nodes must fail at once",
    )
    """If several sessions expire at once, each change of the ISR starts from the same old state (KAFKA-13173)."""
    deposed_controller_refuses: bool = bug(
        kafka_guard="ReplicationControlManager.validateAlterPartitionData",
        kafka_lacks="a leader does not retry if the controller does not know the partition. In 5 runs in virtual "
        "time, a paused former controller got such a request, and the leader still asked the new one. A "
        "controller that is only cut off was not tried",
        faithful=False,
        refused_step=None,
        invisible_to_scripts=misses.ONE_CONTROLLER,
    )
    """A deposed controller refuses requests that are based on newer metadata than it has (KAFKA-14154)."""
    active_before_caught_up: bool = bug(
        kafka_guard="ListenerContext.maybeFireLeaderChange",
        refused_step="controller_elect_leader",
        invisible_to_scripts=misses.ONE_CONTROLLER,
    )
    """A controller decides as soon as it is elected, though it may lack committed records (KAFKA-15345)."""
    unfenced_only_at_log_end: bool = bug(
        kafka_guard="BrokerHeartbeatManager.calculateNextBrokerState",
        refused_step=None,
        invisible_to_scripts=misses.ONE_CONTROLLER,
    )
    """A broker must have read the whole metadata log before it is unfenced, while that grows (KAFKA-13959)."""
    unload_needs_later_epoch: bool = bug(
        kafka_guard="CoordinatorRuntime.scheduleUnloadOperation",
        profile="groups",
        invisible_to_scripts=misses.DAYS_OR_COMPACTION,
        missed_by_histories=misses.UNREAD_AT_THE_END,
    )
    """A coordinator whose partition is deleted stays, since its leader epoch is still the same (KAFKA-19274)."""

    retry_acknowledged_at_log_end: bool = bug(
        kafka_guard="UnifiedLog.append",
        profile="cluster",
        missed_by_scripts="another write while a retry waits; without one, it times out",
        spare_control_of="partition_log",
    )
    """A leader recognises a batch that is sent again, and reports the offset that a new one would get."""
    divergence_never_checked: bool = bug(
        kafka_guard="RemoteLeaderEndPoint.buildFetch", refused_step=None, scripts="REP-2"
    )
    """A follower never reports the epoch of its last record, so it keeps what its leader does not have."""
    fetch_beyond_high_watermark: bool = bug(kafka_guard="UnifiedLog.read", profile="cluster", scripts="REP-2")
    """A consumer gets the records up to the end of the log."""
    append_below_min_isr: bool = bug(
        kafka_guard="Partition.appendRecordsToLeader",
        refused_step="leader_append",
        without_harm="the high watermark stands still below min.insync.replicas, so nothing is acknowledged",
        missed_by_scripts=misses.SMALL_ISR,
        missed_by_contracts=misses.INSIDE_THE_PROTOCOL,
    )
    """A leader accepts records with acks=all, however small its ISR is."""
    former_leader_keeps_leading: bool = bug(kafka_guard="Partition.makeFollower", refused_step=None, scripts="REP-5")
    """A leader that reads of another leader takes over the new leader epoch, and goes on."""
    unclean_election_fills_isr: bool = bug(
        kafka_guard="PartitionChangeBuilder.tryElection",
        refused_step="controller_elect_uncleanly",
        missed_by_scripts=misses.SMALL_ISR,
        missed_by_contracts=misses.TRACE_ENDS,
    )
    """An unclean election takes all replicas for in sync, whatever their logs have."""
    retention_beyond_high_watermark: bool = bug(
        kafka_guard="UnifiedLog.deletableSegments",
        profile="cluster",
        missed_by_scripts="retention while a follower lags",
    )
    """Retention also removes records that are not committed."""
    fetch_returns_nothing: bool = bug(kafka_guard="LocalLog.read", profile="cluster", scripts="LOG-2 LOG-1")
    """A consumer gets no records, and no error."""
    client_leader_epoch_ignored: bool = bug(
        kafka_guard="Partition.checkCurrentLeaderEpoch",
        profile="cluster",
        scripts="REP-5",
        missed_by_specs="no spec has the leader epochs in the requests of clients",
    )
    """A broker serves a consumer that names an old leader epoch (before KIP-320)."""
    high_watermark_goes_back: bool = bug(
        kafka_guard="UnifiedLog.maybeIncrementHighWatermark",
        refused_step=None,
        missed_by_scripts="a look at the high watermark while a follower catches up",
    )
    """A leader lowers its high watermark to the offset of a follower that fetches from below it."""
    refused_request_arrives_again: bool = bug(
        finding="refused-expansion",
        faithful=True,
        missed_by_seeds="a copy of AlterPartition that is held back until a later one has been refused",
        refused_step="controller_alter_partition",
        invisible_to_scripts=misses.BETWEEN_MESSAGES,
    )
    """The first copy of a repeated AlterPartition can still arrive after a later one was refused (Apache Kafka 4.4)."""


@dataclass(frozen=True, slots=True)
class ScenarioSwitches:
    """Harmful rules of Apache Kafka 4.4 that only a user's scenario has. A written scenario shows each one."""

    known_metadata_ends_request: bool = bug(finding="forgotten-expansion", faithful=True, affects_logs=True)
    """A leader that reads the record of its last change of the ISR forgets its next request, which stays valid."""
    topic_id_ignored: bool = bug(finding="reused-topic-name", faithful=True)
    """Offsets that a coordinator loads after the deletion of their topic stay, for the next topic of that name.

    Only the members of KIP-848 ask by the id of a topic, and don't get them.
    """
    connected_broker_is_asked: bool = bug(
        kafka_lacks="a consumer asks only brokers to which it is connected. If these are cut off from the controller, "
        "it hears of no new leader",
        faithful=True,
        is_harmless=True,
        only_routes=True,
    )
    """A consumer does not ask all brokers in turn for metadata and for its coordinator."""
    waiting_poll_returns_at_once: bool = bug(
        kafka_lacks="an idle member gets a record as soon as that arrives, and not with its next poll",
        faithful=True,
        is_harmless=True,
    )
    """A member whose last poll has found nothing polls again when a fetch brings records."""


NO_BUGS = Switches()
