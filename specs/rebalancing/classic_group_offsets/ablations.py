"""The guards of `classic_group` that can be switched off: the bug that each one prevents, and what breaks."""

from logproof.specs.language import Expect, ablation

DEFAULTS = {"members": 2, "partitions": 2, "max_generation": 8, "max_disturbances": 1, "instances": 1}
BOUNDS = DEFAULTS | {"new_leaders": 0}
"""Apache Kafka keeps a leader that has joined, and so do the counterexamples of its bugs."""
DISTURBED_TWICE = BOUNDS | {"max_disturbances": 2}

UNKNOWN_MEMBER_JOINS = ablation(
    "unknown_member_joins",
    "A consumer that was expelled joins again with its old member id, and with its old partitions.",
)
ASSIGNED_AT_ONCE = ablation(
    "assigned_at_once",
    "The leader gives a partition to its new owner in the same generation that takes it from the old one.",
    Expect("one_owner", 20, BOUNDS),
)
PARTITIONS_KEPT_WHILE_JOINING = ablation(
    "partitions_kept_while_joining",
    "G10, KAFKA-5154: a consumer goes on with its partitions while it joins, though others may get them.",
    Expect("one_owner", 20, BOUNDS),
)
HEARTBEAT_RESETS_JOINING_CONSUMER = ablation(
    "heartbeat_resets_joining_consumer",
    "G09, KAFKA-9823: a consumer that is joining hears that its old generation is over, and begins anew.",
    Expect("group_settles", 47, BOUNDS | {"partitions": 1, "instances": 0}),
)
MISSED_GENERATION_IGNORED = ablation(
    "missed_generation_ignored",
    "G02, KIP-792: a member that has missed a generation goes on with its partitions until it has its assignment.",
    Expect("one_owner", 24, DISTURBED_TWICE),
    finding="missed-generation",
)


INSTANCE_JOINS_TWICE = ablation(
    "instance_joins_twice",
    "G04, KAFKA-8500: during a rebalance, a static member that has restarted is taken for another member.",
    Expect("one_member_per_instance", 6, DEFAULTS),
)
REPLACED_WITHOUT_REBALANCE = ablation(
    "replaced_without_rebalance",
    "G05, KAFKA-9801: the leader does not hear of a static member's new id, and assigns partitions to the old one.",
    Expect("partitions_go_to_members", 9, BOUNDS | {"members": 3}),
)
REPLACEMENT_NOT_LOGGED = ablation(
    "replacement_not_logged",
    "G06, KAFKA-10284: the new member id of a static member is not written to the log.",
    Expect("members_are_in_the_log", 14, BOUNDS),
)
GENERATION_REUSED = ablation(
    "generation_reused",
    "The number of a generation is not logged when it begins, and may come again after a fail-over (Apache Kafka 4.4).",
    Expect("one_owner", 26, DISTURBED_TWICE),
    finding="missed-generation",
)
NO_SYNC_TIMEOUT = ablation(
    "no_sync_timeout",
    "G07, KAFKA-12890: a member that sends heartbeats but no SyncGroup stays in the group, which waits for ever.",
    Expect("group_settles", 8, BOUNDS | {"partitions": 1, "instances": 0}),
)
