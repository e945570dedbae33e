"""The hand-written properties of the controller quorum (QUO), in the order of their clauses.

The other checks of these clauses are the actions of `specs.quorum`.
"""

from __future__ import annotations

from logproof.checkers.results.violation import Property
from logproof.specs.catalogue.assumptions import MAJORITY_STAYS, VOTERS_KEEP_DISKS

# QUO-1: One controller leads in each epoch

ONE_CONTROLLER_LEADS_EACH_EPOCH = Property(
    "QUO-1",
    "one_controller_leads_each_epoch",
    "no two controllers lead in the same epoch",
    control="directory_id_ignored",
)
THE_NEWEST_CONTROLLER_IS_KNOWN = Property(
    "QUO-1", "the_newest_controller_is_known", "brokers find the controller of the highest epoch"
)

# QUO-2: The metadata log keeps what is committed

CONTROLLERS_APPLY_THE_SAME_ENTRIES = Property(
    "QUO-2.same",
    "controllers_apply_the_same_entries",
    "a follower applies what was committed",
    control="leader_resumes_epoch",
)
LEADERS_HAVE_COMMITTED_ENTRIES = Property(
    "QUO-2.leader",
    "leaders_have_committed_entries",
    "a leader has all entries that earlier ones committed",
    control="commit_before_flush",
)
COMMITTED_ENTRIES_ARE_DURABLE = Property(
    "QUO-2.disk",
    "committed_entries_are_durable",
    "a majority of the voters has a committed entry on disk",
    control="observer_fetch_before_flush",
)
COMMITTED_ENTRIES_STAY = Property(
    "QUO-2.disk", "committed_entries_stay", "what is committed is on a majority, and never changes"
)
CONTROLLERS_HAVE_THEIR_LOG = Property(
    "QUO-2", "controllers_have_their_log", "the metadata of a controller follows from its log", supports="QUO-2.same"
)
CONTROLLERS_RESPOND_AFTER_THE_COMMIT = Property(
    "QUO-2", "controllers_respond_after_the_commit", "a response waits for all that was written", supports="QUO-2.disk"
)
DECISIONS_COUNT_ONCE = Property(
    "QUO-2",
    "decisions_count_once",
    "each committed decision takes effect once, in the order of the log",
    supports="QUO-2.same",
)
MEMORY_IS_THE_LOG = Property(
    "QUO-2", "memory_is_the_log", "each node has the metadata that it has read", "service", supports="QUO-2.same"
)
METADATA_IS_THE_LOG = Property(
    "QUO-2", "metadata_is_the_log", "a broker describes the metadata that it has read", "service", supports="QUO-2.same"
)
NOTHING_ELSE_CHANGES = Property(
    "QUO-2", "nothing_else_changes", "topics change only as somebody has asked", "service", supports="QUO-2.same"
)
CONTROLLER_REFUSALS_HAVE_CAUSES = Property(
    "QUO-2", "refusals_have_causes", "an error fits the state of the topic", "service", supports="QUO-2.same"
)
TOPIC_RESPONSES_FOLLOW_COMMITS = Property(
    "QUO-2", "responses_follow_commits", "a change is confirmed once it is committed", "service", supports="QUO-2.disk"
)

# QUO-3: A partitioned voter deposes no leader

WORKING_LEADERS_STAY = Property(
    "QUO-3.stays",
    "working_leaders_stay",
    "no voter deposes a leader from which a majority fetches",
    control="no_pre_vote",
)
LEADERS_NEED_A_MAJORITY = Property(
    "QUO-3.resigns", "leaders_need_a_majority", "a leader gets more time only when a majority has fetched"
)
ROLES_FOLLOW_THE_RULES = Property(
    "QUO-3",
    "roles_follow_the_rules",
    "a node leaves its leader, enters an epoch and leads only for a cause, and acts on each such cause",
    supports="QUO-3.stays",
)
TIMERS_FOLLOW_THE_RULES = Property(
    "QUO-3", "timers_follow_the_rules", "each role has its time limit, and a timer for it", supports="QUO-3.stays"
)

# QUO-4: Majorities overlap when voters change

MAJORITIES_SHARE_A_VOTER = Property(
    "QUO-4",
    "majorities_share_a_voter",
    "majorities of the new and the committed voters overlap",
    control="overlapping_voter_changes",
)

# QUO-5: Snapshots replace exactly their prefix

SNAPSHOTS_REPLACE_THEIR_PREFIX = Property(
    "QUO-5",
    "snapshots_replace_their_prefix",
    "a snapshot replaces just the entries that it has",
    control="snapshot_id_off_by_one",
)
STATES_STAND_FOR_THEIR_ENTRIES = Property(
    "QUO-5", "states_stand_for_their_entries", "equal states come from equal entries"
)

# QUO-6: A connected majority makes progress

A_CONTROLLER_IS_ACTIVE = Property(
    "QUO-6", "a_controller_is_active", "the quorum elects a controller in time", "convergence"
)
A_MAJORITY_COMMITS = Property(
    "QUO-6",
    "a_majority_commits",
    "a connected majority commits new entries",
    "convergence",
    unless=(VOTERS_KEEP_DISKS, MAJORITY_STAYS),
    control="follower_refuses_pre_votes",
)
AWAITED_MESSAGES_ARE_UNDER_WAY = Property(
    "QUO-6", "awaited_messages_are_under_way", "what a node waits for is on its way, or has a timer"
)
CONTROLLERS_CONVERGE = Property(
    "QUO-6",
    "controllers_converge",
    "all nodes follow one leader, and commit its log",
    "convergence",
    unless=(VOTERS_KEEP_DISKS,),
    control="removed_leader_starts_no_election",
)
CONTROLLERS_RESPOND_AT_THE_COMMIT = Property(
    "QUO-6", "controllers_respond_at_the_commit", "a response waits for nothing more"
)
FREE_VOTERS_VOTE = Property(
    "QUO-6", "free_voters_vote", "a free voter grants its vote to a candidate with a complete log"
)
HELD_FETCHES_ARE_ANSWERED = Property(
    "QUO-6", "held_fetches_are_answered", "a deposed controller refuses the fetches that it holds back"
)
LEADERS_BECOME_ACTIVE = Property(
    "QUO-6", "leaders_become_active", "a leader begins its work with the first commit of its epoch"
)
NODES_DO_WHAT_THEY_CAN = Property(
    "QUO-6", "nodes_do_what_they_can", "a node carries out an event if and only if the rules allow it"
)
NOTICES_ARE_SENT = Property(
    "QUO-6", "notices_are_sent", "a node tells others of its epoch and its leader when that is due"
)
REPLICATED_ENTRIES_COMMIT = Property(
    "QUO-6", "replicated_entries_commit", "what a majority has is committed and applied"
)
