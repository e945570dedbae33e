"""The guards of `consumer_group` that can be switched off: the bug that each one prevents, and what breaks."""

from logproof.specs.catalogue.kafka_rules import NO_FINDING
from logproof.specs.language import Expect, ablation

DEFAULTS = {"members": 2, "partitions": 1, "max_epoch": 8, "max_disturbances": 1, "commits": 1, "instances": 1}
BOUNDS = DEFAULTS | {"delays": 0}
"""Apache Kafka's coordinator delays nothing, and so the counterexamples of its bugs have no delay."""
WITHOUT_COMMITS = BOUNDS | {"commits": 0, "instances": 0}

UNTAKEN_PARTITIONS_NOT_NAMED = ablation(
    "untaken_partitions_not_named",
    "A heartbeat does not name the partitions that the consumer is about to take (Apache Kafka 4.4).",
    Expect("one_owner", 17, BOUNDS),
    Expect("late_commits_are_refused", 24, BOUNDS),
    finding="rewound-offsets",
)
OLD_ASSIGNMENT_APPLIED = ablation(
    "old_assignment_applied",
    "G12: a fenced consumer goes on to take the partitions that it was told to take before (Apache Kafka 4.4).",
    Expect("owner_may_commit", 15, BOUNDS),
    finding="outdated-assignment",
)
COMMIT_CHECKED_BY_EPOCH_ALONE = ablation(
    "commit_checked_by_epoch_alone",
    "A member may commit any partition at its current epoch, also one that it has given up (Apache Kafka 4.4).",
    finding="kept-epoch",
)
COMMIT_NEEDS_CURRENT_EPOCH = ablation(
    "commit_needs_current_epoch",
    "O07, KAFKA-20066: a member may not commit before it has heard of its new epoch.",
    Expect("owner_may_commit", 11, BOUNDS),
)
ASSIGNMENT_EPOCH_IGNORED = ablation(
    "assignment_epoch_ignored",
    "At an older epoch a member may commit whatever it has now, also what it did not have in between.",
    Expect("late_commits_are_refused", 15, BOUNDS),
)
INHERITED_PARTITIONS_LACK_EPOCH = ablation(
    "inherited_partitions_lack_epoch",
    "The partitions that a static member takes over count as its own since epoch 0 (Apache Kafka 4.4).",
    Expect("late_commits_are_refused", 21, BOUNDS | {"max_disturbances": 2}),
    finding="inherited-commit",
)
PARTITION_EPOCH_LOST = ablation(
    "partition_epoch_lost",
    "G01, KAFKA-16147: if a member is to keep a partition after all, the coordinator forgets that it has it.",
    Expect("one_owner", 23, WITHOUT_COMMITS | {"max_disturbances": 2}),
)
ANSWER_NOT_REPEATED = ablation(
    "answer_not_repeated",
    "G13, KAFKA-16367: the coordinator tells a member its partitions only once, and that response may be lost.",
    Expect("group_settles", 12, WITHOUT_COMMITS),
)
SECOND_JOIN_REFUSED = ablation(
    "second_join_refused",
    "G13: a member that has no response to its first heartbeat sends it again, and is refused.",
    Expect("group_settles", 9, WITHOUT_COMMITS),
    finding=NO_FINDING,
)
NAMED_PARTITIONS_TAKEN_FOR_ALL = ablation(
    "named_partitions_taken_for_all",
    "G11, KAFKA-16198: when a consumer learns the name of a topic, it takes the partitions of this topic for all that "
    "it should have.",
    Expect("consumers_keep_what_is_theirs", 9, WITHOUT_COMMITS | {"partitions": 2, "late_names": 1}),
)
OWN_REVOCATION_AWAITED = ablation(
    "own_revocation_awaited",
    "G18, KAFKA-19449: a member waits for a partition that it has just given up itself.",
    Expect("members_wait_only_for_others", 17, WITHOUT_COMMITS),
)
OWNED_PARTITION_RELEASED = ablation(
    "owned_partition_released",
    "A coordinator that moves a member in steps frees a partition that the member's heartbeat still names.",
    Expect("one_owner", 16, DEFAULTS),
)
RETURNING_MEMBER_NEEDS_ROOM = ablation(
    "returning_member_needs_room",
    "G17, KAFKA-20601: a full group refuses a static member that returns, as if it were a new one.",
    Expect("returning_members_are_admitted", 11, WITHOUT_COMMITS | {"members": 3, "instances": 1, "max_size": 2}),
)
RETURNING_MEMBER_IS_NEW = ablation(
    "returning_member_is_new",
    "A static member that returns joins as a new member, and the group also waits for the member that it was.",
    Expect("static_member_keeps_its_partitions", 8, BOUNDS | {"commits": 0}),
)
FENCED_HEARTBEAT_COUNTS = ablation(
    "fenced_heartbeat_counts",
    "A heartbeat of an old epoch is refused, but the coordinator takes it for news on the member's partitions.",
    Expect("fenced_heartbeats_change_nothing", 18, WITHOUT_COMMITS),
)
