"""The hand-written properties of offsets (OFF), in the order of their clauses.

The other checks of these clauses are the actions of `specs.offsets.group_offsets` and `specs.offsets.consumer`.
"""

from __future__ import annotations

from logproof.checkers.reference import reasons
from logproof.checkers.results.violation import Property
from logproof.specs.catalogue.assumptions import (
    CLEAN_ELECTIONS,
    GROUP_STAYS,
    NO_LATE_COMMIT,
    NO_LATE_HEARTBEAT,
    REPLICAS_SURVIVE,
    RESET_TO_EARLIEST,
    TOPICS_STAY,
)

# OFF-1: Commits are linearizable and fenced

FETCHED_OFFSETS_ARE_COMMITTED = Property(
    "OFF-1.last",
    "fetched_offsets_are_committed",
    "OffsetFetch has the committed offsets",
    "service",
    reason="The spec has one partition, no open transactions, and no responses to deletions.",
)
OFFSETS_ARE_LINEARIZABLE = Property(
    "OFF-1.last",
    "offsets_are_linearizable",
    "each committed offset is one register",
    "clients",
    unless=(TOPICS_STAY, GROUP_STAYS, NO_LATE_HEARTBEAT, NO_LATE_COMMIT),
    control="assignment_epoch_ignored",
    reason=reasons.HARM,
)
SERVED_OFFSETS_ARE_COMMITTED = Property(
    "OFF-1.last",
    "served_offsets_are_committed",
    "OffsetFetch would have what is committed",
    "service",
    reason=reasons.MEMORY,
)
FORMER_OWNERS_COMMIT_NOTHING = Property(
    "OFF-1.fenced",
    "former_owners_commit_nothing",
    "a commit is refused once another member has owned it",
    unless=(GROUP_STAYS, NO_LATE_HEARTBEAT),
    control="inherited_partitions_lack_epoch",
    reason=reasons.HARM,
)
OFFSETS_MATCH_THE_LOG = Property(
    "OFF-1.kept",
    "memory_is_the_log",
    "a coordinator has the offsets that its log has",
    "service",
    control="former_coordinator_stays",
    reason=reasons.MEMORY,
)
OFFSET_RESPONSES_FOLLOW_COMMITS = Property(
    "OFF-1.kept",
    "responses_follow_commits",
    "confirmed offsets are committed in the log",
    "service",
    reason=reasons.HARM,
)

# OFF-2: At-least-once and at-most-once delivery

GROUPS_SKIP_NO_RECORD = Property(
    "OFF-2.all",
    "no_record_is_skipped",
    "a reader gets each record that its topic must keep",
    "clients",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    control="commit_of_prefetched_records",
    reason=reasons.HARM,
)
GROUPS_POLL_EVERY_RECORD = Property(
    "OFF-2.all",
    "unseen",
    "a group polls every record",
    "clients",
    unless=(TOPICS_STAY, RESET_TO_EARLIEST, GROUP_STAYS, NO_LATE_HEARTBEAT),
    reason=reasons.PROGRESS,
)
MEMBERS_COMMIT_AT_THEIR_INTERVAL = Property(
    "OFF-2",
    "members_commit_at_their_interval",
    "a member commits what it has processed, in time",
    supports="auto.commit.interval.ms",
)
MEMBERS_COMMIT_WHAT_THEY_PROCESS = Property(
    "OFF-2", "members_commit_what_they_process", "a member commits soon, and before a handover", supports="OFF-2.next"
)

# OFF-3: Offsets expire only when due

OFFSETS_STAY = Property(
    "OFF-3",
    "offsets_stay",
    "only old offsets without subscribers expire",
    "service",
    reason="The spec has no open transactions, and knows only the members that are in the log.",
)
OLD_OFFSETS_GO = Property(
    "OFF-3", "old_offsets_go", "the old offsets of an empty group expire", "convergence", reason=reasons.PROGRESS
)
RETENTION_BEGINS_WHEN_EMPTY = Property(
    "OFF-3",
    "retention_begins_when_empty",
    "offsets are kept for their time after the last member",
    reason="The specs of groups do not have the time at which a coordinator takes its group for empty.",
)

# OFF-4: Polls neither skip nor repeat

FETCHES_RETURN_THE_NEXT_BATCHES = Property(
    "OFF-4.skip",
    "fetches_return_the_next_batches",
    "a fetch skips and changes no batch",
    "service",
    reason=reasons.BYTES,
)
READERS_SKIP_NO_REPLACED_RECORD = Property(
    "OFF-4.skip",
    "no_record_is_skipped",
    "a reader gets the records that have replaced lost ones",
    "clients",
    control="position_not_validated",
    reason=reasons.HARM,
)
READERS_SKIP_NO_RECORD = Property(
    "OFF-4.skip",
    "no_record_is_skipped",
    "a reader gets each record that its topic must keep",
    "clients",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    reason=reasons.HARM,
)
POSITIONS_KNOW_THEIR_LEADER = Property(
    "OFF-4",
    "clients_wait_for_what_they_need",
    "a client has one request for each thing that it lacks",
    supports="LOG-1.read",
)
CONSUMERS_GO_ON = Property(
    "OFF-4", "consumers_go_on", "a position without a request waits for metadata or for a timer", supports="LOG-1.read"
)
EPOCHS_END_WHERE_TOLD = Property(
    "OFF-4", "epochs_end_where_told", "OffsetForLeaderEpoch follows the leader's log", "service", supports="OFF-4.skip"
)
FETCHES_KEEP_THEIR_LIMIT = Property(
    "OFF-4",
    "fetches_keep_their_limit",
    "only a first batch may exceed the limit",
    "service",
    supports="max.partition.fetch.bytes",
)
PARTITIONS_ARE_KEPT_APART = Property(
    "OFF-4", "partitions_are_kept_apart", "a poll or a response moves only its own partitions", supports="OFF-4.skip"
)
POSITIONS_HAVE_THEIR_EPOCH = Property(
    "OFF-4", "positions_have_their_epoch", "a position has the epoch of a record before it", supports="OFF-4.skip"
)
QUERIES_GO_TO_THEIR_REPLICA = Property(
    "OFF-4",
    "queries_go_to_their_replica",
    "a consumer asks the leader, or the follower that it names",
    supports="LOG-1.read",
)

# OFF-5: Offsets are deleted with their topic

OFFSETS_GO_WITH_THEIR_TOPIC = Property(
    "OFF-5",
    "offsets_go_with_their_topic",
    "a deleted partition has no committed offset",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="deleted_topic_keeps_offsets",
    reason=reasons.PROGRESS,
)
