"""The hand-written properties of groups (GRP), in the order of their clauses.

The other checks of these clauses are the actions of `specs.rebalancing`.
"""

from __future__ import annotations

from logproof.checkers.reference import reasons
from logproof.checkers.results.violation import Property
from logproof.specs.catalogue.assumptions import (
    CLEAN_ELECTIONS,
    GROUP_STAYS,
    NO_LATE_HEARTBEAT,
    ONE_PROCESS_PER_INSTANCE,
    REPLACED_COORDINATORS_ARE_SILENT,
    REPLICAS_SURVIVE,
    TOPICS_STAY,
)

# GRP-1: One member owns a partition

HEARTBEATS_GET_WHAT_IS_FREE = Property(
    "GRP-1.owner",
    "heartbeats_get_what_is_free",
    "a member gets only partitions of its target that nobody else has",
    reason="The spec has no room for more than 60 members or partitions.",
)
OWNERS_READ_ALONE = Property(
    "GRP-1.owner",
    "owners_read_alone",
    "no member reads a partition that another has in its generation",
    unless=(
        CLEAN_ELECTIONS,
        TOPICS_STAY,
        GROUP_STAYS,
        NO_LATE_HEARTBEAT,
        REPLACED_COORDINATORS_ARE_SILENT,
        ONE_PROCESS_PER_INSTANCE,
    ),
    control="old_assignment_applied",
    reason=reasons.HARM,
)
RESPONSES_FIT_THE_GROUP = Property(
    "GRP-1",
    "responses_fit_the_group",
    "a group has what its members have sent, and tells them what it has",
    supports="GRP-1.owner",
)
OUTDATED_MEMBERS_ARE_TOLD = Property(
    "GRP-1", "outdated_members_are_told", "a consumer that must join again gets an error", supports="GRP-1.fenced"
)
COORDINATORS_KEEP_TO_THE_SPEC = Property(
    "GRP-1",
    "coordinators_keep_to_the_spec",
    "each step of a coordinator is one that the spec allows",
    "service",
    supports="GRP-1.owner",
)
MEMBER_IDS_ARE_NOT_USED_AGAIN = Property(
    "GRP-1", "member_ids_are_not_used_again", "a member that has left joins with another id", supports="GRP-1.fenced"
)
MEMBERS_NAME_WHAT_THEY_HAVE = Property(
    "GRP-1",
    "members_name_what_they_have",
    "a request has the member's generation and partitions",
    supports="GRP-1.owner",
)
MEMBERS_OWN_WHAT_THEY_SUBSCRIBE_TO = Property(
    "GRP-1",
    "members_own_what_they_subscribe_to",
    "a member gets only partitions of its own topics",
    supports="GRP-1.owner",
)
MEMBERS_READ_WHAT_THEY_WERE_GIVEN = Property(
    "GRP-1", "members_read_what_they_were_given", "a member reads only what is assigned to it", supports="GRP-1.owner"
)
REQUESTS_DO_NOT_OVERTAKE = Property(
    "GRP-1", "requests_do_not_overtake", "a member has one join or last commit under way", supports="GRP-1.owner"
)

# GRP-2: Members revoke what their protocol requires

EAGER_MEMBERS_REVOKE_ALL = Property(
    "GRP-2.eager",
    "eager_members_revoke_all",
    "an eager member joins without partitions",
    control="partitions_kept_while_joining",
    reason=reasons.HARM,
)
MEMBERS_HAND_OVER_WHAT_MOVES = Property(
    "GRP-2.moved",
    "members_hand_over_what_moves",
    "unless it is eager, a member keeps what stays with it",
    reason="No spec of a group can follow a member whose coordinator gives arbitrary responses.",
)
MEMBERS_REVOKE_WHAT_MOVES = Property(
    "GRP-2.moved",
    "members_revoke_what_moves",
    "other members give up only what is no longer theirs",
    unless=(TOPICS_STAY,),
    control="named_partitions_taken_for_all",
    reason=reasons.HARM,
)
MEMBERS_JOIN_WITH_WHAT_THEY_OWN = Property(
    "GRP-2", "members_join_with_what_they_own", "a JoinGroup claims all that the member owns", supports="GRP-1.owner"
)

# GRP-3: Static members keep their partitions

STATIC_MEMBERS_GET_BACK_IN = Property(
    "GRP-3.back",
    "static_members_get_back_in",
    "a static member that has a place in the group may take it",
    control="returning_member_needs_room",
    reason=reasons.PROGRESS,
)
STATIC_MEMBERS_KEEP_THEIR_PLACE = Property(
    "GRP-3.back",
    "static_members_keep_their_place",
    "only another process fences a static member",
    control="abandoned_join_replaces_member",
    reason=reasons.RESPONSES,
)
STATIC_MEMBERS_STAY_OR_END = Property(
    "GRP-3",
    "static_members_stay_or_end",
    "a static member ends if replaced; a classic one never leaves",
    supports="GRP-3.unique",
)

# GRP-4: A coordinator's fail-over loses nothing

CLASSIC_GROUPS_ARE_LOADED = Property(
    "GRP-4",
    "classic_groups_are_loaded",
    "a new coordinator has the group that was last stored",
    reason="The specs have no records, and no compaction while a coordinator loads them.",
)
CONSUMER_GROUPS_ARE_LOADED = Property(
    "GRP-4",
    "consumer_groups_are_loaded",
    "the log has the group, whatever compaction has removed",
    reason="The specs have no records, and no compaction while a coordinator loads them.",
)
COORDINATORS_FOLLOW_LEADERS = Property(
    "GRP-4", "coordinators_follow_leaders", "the leader of each epoch has its own coordinator", reason=reasons.PROGRESS
)
GROUP_KEEPS_ITS_SIZE = Property(
    "GRP-4",
    "group_keeps_its_size",
    "no more members join than group.max.size",
    control="member_ids_not_checked",
    supports="group.max.size",
)
GROUP_RECORDS_ARE_READ_ALIKE = Property(
    "GRP-4", "group_records_are_read_alike", "two readers read the same, or both refuse", reason=reasons.BYTES
)
GROUP_RECORDS_ROUND_TRIP = Property(
    "GRP-4", "group_records_round_trip", "a record of a coordinator is read as it was written", reason=reasons.BYTES
)
GROUPS_HAVE_COORDINATORS = Property(
    "GRP-4",
    "groups_have_coordinators",
    "each group gets a coordinator",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    reason=reasons.PROGRESS,
)
MEMBERS_ARE_LOADED = Property(
    "GRP-4", "members_are_loaded", "a coordinator has each member that its log has", "service", reason=reasons.MEMORY
)
GROUPS_MATCH_THE_LOG = Property(
    "GRP-4",
    "memory_is_the_log",
    "a coordinator has the group that its log has",
    "service",
    control="replacement_not_logged",
    reason=reasons.MEMORY,
)
GROUP_RESPONSES_FOLLOW_COMMITS = Property(
    "GRP-4",
    "responses_follow_commits",
    "what a member is told is committed in the log",
    "service",
    control="answered_before_commit",
    reason=reasons.RESPONSES,
)

# GRP-5: A group settles

PARTITIONS_HAVE_OWNERS = Property(
    "GRP-5.owned",
    "partitions_have_owners",
    "each partition gets an owner in time",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="owners_known_by_epoch",
    reason=reasons.PROGRESS,
)
DELAYS_END = Property(
    "GRP-5",
    "delays_end",
    "a member that sends heartbeats and could move towards its target does so within a session timeout",
    supports="GRP-5.owned",
)
TARGETS_ARE_COMPLETE = Property(
    "GRP-5.owned",
    "targets_are_complete",
    "each partition that a member reads is in one target",
    reason="The spec has no subscriptions, so its assignor may leave out any partition.",
)
GROUPS_CATCH_UP = Property(
    "GRP-5.reads",
    "groups_catch_up",
    "a group processes every record",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="new_commit_with_each_poll",
    reason=reasons.PROGRESS,
)
COMMITS_KEEP_UP = Property(
    "GRP-5.commits",
    "commits_keep_up",
    "a group commits all that it has processed",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="commits_stop_after_failure",
    reason=reasons.PROGRESS,
)
GROUP_REFUSALS_HAVE_CAUSES = Property(
    "GRP-5",
    "refusals_have_causes",
    "a coordinator serves a valid request, or asks for a retry",
    "service",
    supports="GRP-5.owned",
)
CLASSIC_RESPONSES_ARE_DUE = Property(
    "GRP-5",
    "classic_responses_are_due",
    "a request gets one response, once its rebalance allows that",
    supports="GRP-5.owned",
)
CLASSIC_TIMEOUTS_ARE_KEPT = Property(
    "GRP-5",
    "classic_timers_are_exact",
    "sessions and rebalances end within twice their timeouts and 200 ms",
    supports="GRP-5.owned",
)
MEMBERS_REQUEST_WHAT_THEY_NEED = Property(
    "GRP-5",
    "clients_wait_for_what_they_need",
    "a client has one request for each thing that it lacks",
    supports="GRP-5.owned",
)
CONSUMER_TIMEOUTS_ARE_KEPT = Property(
    "GRP-5",
    "consumer_timers_are_exact",
    "sessions and revocations end within twice their timeouts and 200 ms",
    supports="GRP-5.owned",
)
COORDINATORS_ARE_FOUND = Property(
    "GRP-5",
    "coordinators_are_found",
    "a broker names the coordinator, or has its topic created",
    supports="GRP-5.owned",
)
EMPTY_GROUPS_TAKE_ANY_MEMBER = Property(
    "GRP-5", "empty_groups_take_any_member", "an empty group takes members of either protocol", supports="GRP-5.owned"
)
HEARTBEATS_NEED_POLLS = Property(
    "GRP-5",
    "heartbeats_need_polls",
    "a member leaves when it has not polled for max.poll.interval.ms",
    supports="max.poll.interval.ms",
)
LATE_MEMBERS_GO = Property(
    "GRP-5", "late_members_go", "a member goes when its time is up", "convergence", supports="GRP-5.owned"
)
MEMBERS_HAVE_DEADLINES = Property(
    "GRP-5", "members_have_deadlines", "a member has the time that its timeouts give it", supports="GRP-5.owned"
)
MEMBERS_LEAVE_AT_ONCE = Property(
    "GRP-5", "members_leave_at_once", "nobody waits for a member that has left", "convergence", supports="GRP-5.owned"
)
MEMBERS_LOOK_FOR_COORDINATORS = Property(
    "GRP-5", "members_look_for_coordinators", "a member soon looks for one that is gone", supports="GRP-5.owned"
)
MEMBERS_SEND_HEARTBEATS_OR_LEAVE = Property(
    "GRP-5", "members_send_heartbeats_or_leave", "a member leaves just if its application hangs", supports="GRP-5.owned"
)
MEMBERS_SETTLE = Property(
    "GRP-5", "members_settle", "without errors, a member soon does what it was told", supports="GRP-5.owned"
)
PARTITIONS_GO_TO_MEMBERS = Property(
    "GRP-5",
    "partitions_go_to_members",
    "a generation assigns partitions only to its members",
    control="replaced_without_rebalance",
    supports="GRP-5.owned",
)
COMMITTED_REQUESTS_ARE_ANSWERED = Property(
    "GRP-5",
    "responses_leave_at_their_commits",
    "a request has its one response when the log is committed, or its coordinator ends",
    supports="GRP-5.owned",
)
GROUP_REQUESTS_HAVE_A_COORDINATOR = Property(
    "GRP-5",
    "responses_leave_when_due",
    "a request gets one response, when it is due and no sooner",
    supports="GRP-5.owned",
)
RESPONSES_WAIT_ONLY_FOR_COMMITS = Property(
    "GRP-5",
    "responses_wait_only_for_commits",
    "a coordinator keeps nothing to itself",
    "service",
    supports="GRP-5.owned",
)
REVOCATIONS_END = Property(
    "GRP-5", "revocations_end", "a member commits or gives up partitions, within its timeout", supports="GRP-5.owned"
)
CLASSIC_MEMBERS_STAY_OR_GO = Property(
    "GRP-5",
    "classic_members_stay_or_go",
    "a member goes just if it leaves, is replaced or times out",
    supports="GRP-5.owned",
)
CONSUMERS_STAY_OR_GO = Property(
    "GRP-5", "consumers_stay_or_go", "a member goes just if it leaves, is replaced or times out", supports="GRP-5.owned"
)
MEMBERS_HAVE_THEIR_TIMEOUTS = Property(
    "GRP-5",
    "members_have_their_timeouts",
    "a member has the timeouts with which it has joined",
    "service",
    supports="session.timeout.ms",
)
MEMBERS_KEEP_THEIR_SESSIONS = Property(
    "GRP-5",
    "members_keep_their_sessions",
    "a coordinator removes only a member whose time is up",
    supports="session.timeout.ms",
)
SESSIONS_BEGIN_ANEW = Property(
    "GRP-5",
    "sessions_begin_anew",
    "a new coordinator gives each member a whole session, and at most two and 200 ms",
    supports="session.timeout.ms",
)

# GRP-6: Share groups deliver until acknowledged

FREE_RECORDS_ARE_ACQUIRED = Property(
    "GRP-6.all", "free_records_are_acquired", "a member gets only free records, and no free record is passed over"
)
SHARE_GROUPS_SKIP_NO_RECORD = Property(
    "GRP-6.all",
    "no_record_is_skipped",
    "some member accepts each record",
    "clients",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    control="start_offset_in_memory",
)
SHARE_GROUPS_FINISH = Property(
    "GRP-6.all",
    "share_groups_finish",
    "a share group acknowledges every record",
    "convergence",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY, REPLICAS_SURVIVE),
)
ACKNOWLEDGEMENTS_ARE_FINAL = Property(
    "GRP-6.final",
    "acknowledgements_are_final",
    "a confirmed record is not delivered again",
    "clients",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    control="coordinator_answers_while_loading",
)
CONFIRMED_RECORDS_STAY_DONE = Property(
    "GRP-6.final", "confirmed_records_stay_done", "no member acquires a record that was confirmed"
)
ACQUIRED_RECORDS_ARE_COMMITTED = Property(
    "GRP-6",
    "acquired_records_are_committed",
    "members get only committed records",
    "clients",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    supports="REP-2.safe",
)
SHARE_MEMBERS_REQUEST_WHAT_THEY_NEED = Property(
    "GRP-6",
    "clients_wait_for_what_they_need",
    "a client has one request for each thing that it lacks",
    supports="GRP-6.all",
)
FORMER_LEADERS_ARE_FENCED = Property(
    "GRP-6",
    "former_leaders_are_fenced",
    "a share coordinator refuses older leader epochs",
    "service",
    supports="GRP-6.final",
)
MEMBERS_GET_THEIR_BATCHES = Property(
    "GRP-6",
    "members_get_their_batches",
    "a member gets the batches that it has acquired",
    "service",
    supports="GRP-6.all",
)
SHARE_STATES_MATCH_THE_LOG = Property(
    "GRP-6", "memory_is_the_log", "a coordinator has the states that its log has", "service", supports="GRP-6.final"
)
ONLY_THE_LEADER_STORES_A_STATE = Property(
    "GRP-6", "only_the_leader_stores_a_state", "a coordinator serves just the newest leader", supports="GRP-6.final"
)
SHARE_RESPONSES_FOLLOW_COMMITS = Property(
    "GRP-6",
    "responses_follow_commits",
    "what a leader is told is committed in the log",
    "service",
    supports="GRP-6.final",
)
SHARES_FOLLOW_LEADERS = Property(
    "GRP-6",
    "shares_follow_leaders",
    "only the leader of an epoch has its state of a share group",
    supports="GRP-6.final",
)
