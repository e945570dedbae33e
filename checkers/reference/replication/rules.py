"""The hand-written properties of replication (REP), in the order of their clauses.

The other checks of these clauses are the actions of `specs.replication.whole_replication.spec`.
"""

from __future__ import annotations

from logproof.checkers.reference import reasons
from logproof.checkers.results import model_exceptions
from logproof.checkers.results.violation import Property
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS, REPLICAS_SURVIVE

# REP-1: Every leader has all acknowledged records

ACKNOWLEDGED_RECORDS_ARE_COMMITTED = Property(
    "REP-1",
    "acknowledged_records_are_committed",
    "acks=all confirms only what is committed",
    "clients",
    unless=(CLEAN_ELECTIONS,),
    control="sequences_restart_in_same_epoch",
    reason=reasons.HARM,
)
FAILED_DISKS_STOP_THEIR_BROKERS = Property(
    "REP-1", "failed_disks_stop_their_brokers", "a broker whose disk has failed does nothing more", reason=reasons.DISKS
)
LEADERS_HAVE_ACKNOWLEDGED_RECORDS = Property(
    "REP-1",
    "leaders_have_acknowledged_records",
    "a cleanly elected leader has all acknowledged records",
    unless=(CLEAN_ELECTIONS,),
    control="active_before_caught_up",
    reason=reasons.HARM,
)
DECISIONS_FOLLOW_THE_SPEC = Property(
    "REP-1",
    "decisions_follow_the_spec",
    "each decision of the controller is one that the spec allows",
    reason=reasons.DECISION,
)
RESPONSES_FOLLOW_COMMITS = Property(
    "REP-1", "responses_follow_commits", "acks=all confirms only what is committed", "service", reason=reasons.RESPONSES
)
WRITES_ARE_ACKNOWLEDGED_WHEN_DUE = Property(
    "REP-1",
    "responses_leave_when_due",
    "a write is acknowledged only by its leader, and acks=all only once committed",
    reason=reasons.RESPONSES,
)

# REP-2: The high watermark is safe

HIGH_WATERMARK_NEVER_REGRESSES = Property(
    "REP-2.forward",
    "high_watermark_never_regresses",
    "a leader's high watermark only rises",
    control="high_watermark_goes_back",
    reason=reasons.HARM,
)
FETCHES_END_AT_THE_HIGH_WATERMARK = Property(
    "REP-2.safe",
    "fetches_return_what_is_decided",
    "a fetch ends at the high watermark",
    "service",
    control="fetch_beyond_high_watermark",
    reason=reasons.RESPONSES,
)
FETCHES_FOLLOW_THEIR_REPLICA = Property(
    "REP-2",
    "fetches_follow_their_replica",
    "a fetch gets the next committed batches of its broker, or an error",
    supports="REP-2.safe",
)
FETCHES_TELL_THE_RANGE = Property(
    "REP-2",
    "fetches_tell_the_range",
    "a fetch response has the log start and the high watermark",
    "service",
    supports="REP-2.safe",
)

# REP-3: The whole ISR has what a leader exposes

ISR_HAS_WHAT_LEADERS_EXPOSE = Property(
    "REP-3",
    "isr_has_what_leaders_expose",
    "each member of the ISR has all committed records",
    unless=(CLEAN_ELECTIONS,),
    control="high_watermark_is_furthest",
    reason=reasons.HARM,
)

# REP-4: Truncation leaves a prefix of the leader's log

FOLLOWERS_HAVE_A_PREFIX = Property(
    "REP-4",
    "followers_have_a_prefix",
    "a follower that has truncated its log has a prefix of the leader's",
    control="kip_101_lookup",
    reason=reasons.HARM,
)
LEADER_EPOCHS_FOLLOW_THE_BATCHES = Property(
    "REP-4",
    "leader_epochs_follow_the_batches",
    "a replica knows where each leader epoch begins",
    reason=reasons.EPOCH_CACHE,
)
LEADER_EPOCHS_RISE = Property(
    "REP-4",
    "leader_epochs_rise",
    "epochs and their start offsets rise, in memory and in the file",
    reason=reasons.EPOCH_CACHE,
)
OLD_EPOCHS_KEEP_THEIR_ENDS = Property(
    "REP-4",
    "old_epochs_keep_their_ends",
    "a replica knows where each of many leader epochs ends",
    reason=reasons.EPOCH_CACHE,
)

# REP-5: Stale epochs are fenced

OTHER_LEADER_EPOCHS_ARE_REFUSED = Property(
    "REP-5.leader",
    "other_leader_epochs_are_refused",
    "a client needs the broker's leader epoch",
    "service",
    control="client_leader_epoch_ignored",
    reason=reasons.RESPONSES,
)
OUTDATED_ISR_CHANGES_ARE_REFUSED = Property(
    "REP-5.isr",
    "outdated_isr_changes_are_refused",
    "an ISR change needs the present partition epoch",
    control="alter_partition_without_partition_epoch",
    reason="The spec has one controller, and no deposed controller with old metadata.",
)
STALE_EPOCHS_CHANGE_NO_ISR = Property(
    "REP-5.isr",
    "outdated_isr_changes_are_refused",
    "a request with a stale epoch changes no ISR",
    reason=reasons.DECISION,
)
FENCED_BROKERS_ARE_NOT_IN_SYNC = Property(
    "REP-5.fenced",
    "fenced_brokers_are_not_in_sync",
    "no fenced broker is in an ISR",
    control="expired_sessions_forget_each_other",
    reason=reasons.HARM,
)
FENCED_BROKERS_JOIN_NO_ISR = Property(
    "REP-5.fenced",
    "fenced_brokers_join_no_isr",
    "no fenced broker joins an ISR (KIP-841), or stays in one",
    reason=reasons.DECISION,
)
CLIENTS_KEEP_THE_NEWEST_LEADERS = Property(
    "REP-5", "clients_keep_the_newest_leaders", "old metadata changes no leader", supports="REP-5.leader"
)
RESTARTED_FOLLOWERS_JOIN_NO_ISR = Property(
    "REP-5",
    "restarted_followers_join_no_isr",
    "a follower joins the ISR only in the session that has fetched",
    supports="REP-5.isr",
)
BROKERS_REPORT_THEIR_METADATA = Property(
    "REP-5",
    "brokers_report_their_metadata",
    "a response to Metadata has what the broker has last read",
    supports="REP-5.leader",
)
ROLES_FOLLOW_THE_METADATA = Property(
    "REP-5",
    "roles_follow_the_metadata",
    "a broker has just the replicas that it has read of",
    supports="REP-5.leader",
)
SESSIONS_LAST = Property(
    "REP-5",
    "sessions_last",
    "a controller fences only a broker that it has not heard for a session",
    supports="broker.session.timeout.ms",
)

# REP-6: Nothing commits below min.insync.replicas

COORDINATORS_WRITE_ONLY_AT_MIN_ISR = Property(
    "REP-6.commit",
    "coordinators_write_only_at_min_isr",
    "a coordinator writes nothing below its min ISR",
    reason="The fuzzers of coordinators have a log without replicas, which no spec follows.",
)
ENOUGH_REPLICAS_ACKNOWLEDGE = Property(
    "REP-6.commit",
    "enough_replicas_acknowledge",
    "acks=all needs min.insync.replicas",
    "service",
    reason=reasons.RESPONSES,
)
TOO_FEW_CRASHES_LOSE_NOTHING = Property(
    "REP-6.loss",
    "too_few_crashes_lose_nothing",
    "fewer crashes than min.insync.replicas lose no acknowledged record",
    reason="For a controller alone, the spec judges single decisions, and does not have the logs.",
)
REASSIGNMENTS_KEEP_THE_ISR = Property(
    "REP-6",
    "reassignments_keep_the_isr",
    "a reassignment does not take the ISR below min.insync.replicas",
    supports="REP-6.loss",
)

# REP-7: One leader in each epoch

A_NEW_LEADER_HAS_A_NEW_EPOCH = Property(
    "REP-7",
    "a_new_leader_has_a_new_epoch",
    "no two brokers are elected in the same leader epoch",
    reason=reasons.DECISION,
)
ONE_LEADER_IN_EACH_EPOCH = Property(
    "REP-7",
    "one_leader_in_each_epoch",
    "no two brokers lead in the same leader epoch",
    control="former_leader_keeps_leading",
    reason=reasons.HARM,
)
ONLY_SMALL_ISRS_HAVE_AN_ELR = Property(
    "REP-7",
    "only_small_isrs_have_an_elr",
    "the ELR is empty at min.insync.replicas",
    "service",
    reason="The spec has no step that changes min.insync.replicas.",
)

# REP-8: Writes are served and the ISR grows back

PARTITIONS_GET_A_LEADER = Property(
    "REP-8.leader",
    "partitions_get_a_leader",
    "when all brokers are back, each partition has a leader",
    unless=(REPLICAS_SURVIVE,),
    control="min_isr_change_clears_elr",
    reason=reasons.PROGRESS,
)
PARTITIONS_HAVE_LEADERS = Property(
    "REP-8.leader",
    "partitions_have_leaders",
    "each partition gets a leader in time",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    reason=reasons.PROGRESS,
)
SENDS_HAVE_AN_OUTCOME = Property(
    "REP-8.writes",
    "clients_finish",
    "each send has an outcome",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="failures_not_reported",
    reason=reasons.PROGRESS,
)
NEW_RECORDS_ARE_ACCEPTED = Property(
    "REP-8.writes",
    "new_records_are_accepted",
    "without faults, a send is acknowledged",
    "convergence",
    reason=reasons.PROGRESS,
)
ISR_GROWS_BACK = Property(
    "REP-8.isr",
    "isr_grows_back",
    "every replica returns to the ISR",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="deposed_controller_refuses",
    reason=reasons.PROGRESS,
)
ISRS_GROW_BACK = Property(
    "REP-8.isr",
    "isrs_grow_back",
    "when all brokers are back, all replicas get into the ISR",
    unless=(REPLICAS_SURVIVE,),
    reason=reasons.PROGRESS,
)
ALL_THAT_WAITS_IS_WOKEN = Property(
    "REP-8", "all_that_waits_is_woken", "whatever waits has a timer, or a message under way", supports="REP-8.writes"
)
BROKERS_ARE_UNFENCED_IN_TIME = Property(
    "REP-8",
    "brokers_are_unfenced_in_time",
    "a broker is unfenced once it has read its registration",
    supports="REP-8.leader",
)
DEPOSED_CONTROLLERS_SAY_SO = Property(
    "REP-8", "deposed_controllers_say_so", "a controller that knows less refuses nothing for good", supports="REP-8.isr"
)
FOLLOWERS_GET_THEIR_TIME = Property(
    "REP-8",
    "followers_get_their_time",
    "a follower leaves the ISR if and only if it lags for long",
    supports="replica.lag.time.max.ms",
)
HEALTHY_CLUSTERS_SERVE = Property(
    "REP-8",
    "healthy_clusters_serve",
    "without faults, the cluster serves its users",
    "convergence",
    supports="REP-8.writes",
)
NODES_RAISE_NO_EXCEPTION = model_exceptions.NODES_RAISE_NO_EXCEPTION
REASSIGNMENTS_REACH_THEIR_TARGET = Property(
    "REP-8",
    "reassignments_reach_their_target",
    "a reassignment ends with the replicas last asked for",
    unless=(REPLICAS_SURVIVE,),
    control="reassignment_keeps_old_lists",
    supports="REP-8.isr",
)
REGULAR_WORK_GOES_ON = Property(
    "REP-8", "regular_work_goes_on", "a node has a timer for its regular work", "convergence", supports="REP-8.writes"
)
REPLICAS_CATCH_UP = Property(
    "REP-8",
    "replicas_catch_up",
    "all replicas get the same log and high watermark",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    supports="REP-8.isr",
)
REQUESTS_ARE_ANSWERED = Property(
    "REP-8",
    "requests_are_answered",
    "a running broker responds to each request once",
    "service",
    supports="REP-8.writes",
)
RESPONSES_LEAVE_WHEN_DUE = Property(
    "REP-8",
    "responses_leave_when_due",
    "a request gets one response, within its timeout",
    supports="REP-8.writes",
)
SCHEDULE_IS_FOLLOWED = Property(
    "REP-8",
    "schedule_is_followed",
    "the cluster takes each step that the spec allows",
    "schedule",
    supports="REP-8.writes",
)
SESSIONS_FOLLOW_HEARTBEATS = Property(
    "REP-8",
    "sessions_follow_heartbeats",
    "a broker is fenced just while it is silent or shuts down",
    supports="broker.session.timeout.ms",
)
THE_CONTROLLER_DECIDES = Property(
    "REP-8",
    "the_controller_decides",
    "the controller throws no exception at a valid request",
    control="directory_index_is_stale",
    supports="REP-8.leader",
)
THE_ISR_FOLLOWS_THE_FETCHES = Property(
    "REP-8",
    "the_isr_follows_the_fetches",
    "a leader drops a follower that has lagged for twice the longest lag and 200 ms",
    supports="replica.lag.time.max.ms",
)

# REP-9: What an unclean election may lose

UNCLEAN_ELECTIONS_ARE_ALLOWED = Property(
    "REP-9.only",
    "unclean_elections_are_allowed",
    "only an unclean election that was allowed loses what a replica still has",
    control="last_known_leader_is_elected",
)
UNCLEAN_LEADERS_HAVE_A_TRUE_ISR = Property(
    "REP-9.rest",
    "unclean_leaders_have_a_true_isr",
    "after an unclean election, the ISR has what the new leader exposes",
    control="unclean_election_fills_isr",
)
UNCLEAN_ELECTIONS_ARE_DUE = Property(
    "REP-9",
    "unclean_elections_are_due",
    "a partition that allows it gets any live replica as leader",
    supports="unclean.leader.election.enable",
)
