"""The guards of `group_offsets` that can be switched off: the bug that each one prevents, and what breaks."""

from __future__ import annotations

from logproof.specs.language import Expect, ablation

ONE_MEMBER = {"members": 1}
WITH_TIME = {"members": 1, "max_commits": 1, "max_time": 1, "max_faults": 1}

ANSWERED_BEFORE_COMMIT = ablation(
    "answered_before_commit",
    "The coordinator acknowledges a commit before the followers have it.",
    Expect("acknowledged_commits_are_kept", 3, ONE_MEMBER),
)
OFFSETS_OF_LAGGING_HIGH_WATERMARK = ablation(
    "offsets_of_lagging_high_watermark",
    "A new coordinator reports the offsets that it knows as committed, which may lack acknowledged ones.",
    Expect("answers_have_acknowledged_commits", 11, ONE_MEMBER),
    finding="outdated-offsets",
)
COMMIT_OF_PREFETCHED_RECORDS = ablation(
    "commit_of_prefetched_records",
    "KAFKA-2942: a member commits records that its application has not processed yet.",
    Expect("no_record_is_skipped", 6, ONE_MEMBER),
    finding="early-auto-commit",
)
PROCESSED_BEFORE_ACKNOWLEDGEMENT = ablation(
    "processed_before_acknowledgement",
    "A member that commits first processes its records without waiting for the acknowledgement.",
    Expect("no_record_is_processed_twice", 11, ONE_MEMBER),
)
PROCESSING_WHILE_REVOKING = ablation(
    "processing_while_revoking",
    "KAFKA-14196: a member goes on reading a partition whose last offset it is committing.",
    Expect("next_owner_goes_on", 10, {}),
)
REVOKED_WITHOUT_COMMIT = ablation(
    "revoked_without_commit",
    "A cooperative member reads on after its commit, and makes no further one before it hands over (Apache Kafka 4.4).",
    Expect("next_owner_goes_on", 10, {}),
    finding="uncommitted-handover",
)
HANDOVER_DOES_NOT_WAIT = ablation(
    "handover_does_not_wait",
    "A member gives a partition up while its last commit is still under way.",
    Expect("next_owner_goes_on", 8, {}),
)
COMMITS_STOP_AFTER_FAILURE = ablation(
    "commits_stop_after_failure",
    "A member whose commit has failed never commits again.",
    Expect("commits_keep_up", 10, ONE_MEMBER | {"max_commits": 2, "max_offset": 2}),
)
EXPIRY_WHILE_REBALANCING = ablation(
    "expiry_while_rebalancing",
    "KAFKA-13636: an offset expires although a member has subscribed to its topic.",
    Expect("offsets_expire_when_due", 4, WITH_TIME),
)
EXPIRY_BY_COMMIT_TIME = ablation(
    "expiry_by_commit_time",
    "An old offset expires as soon as its group is empty for a moment (Apache Kafka 4.4, with KIP-848).",
    Expect("offsets_expire_when_due", 5, WITH_TIME),
    finding="expired-offsets",
)
DELETED_TOPIC_KEEPS_OFFSETS = ablation(
    "deleted_topic_keeps_offsets",
    "The coordinator keeps the offset of a topic that was deleted.",
    Expect("deleted_topics_have_no_offsets", 3, ONE_MEMBER | {"max_faults": 2}),
    finding="reused-topic-name",
)
TOPIC_ID_IGNORED = ablation(
    "topic_id_ignored",
    "The coordinator finds an offset by the name of its topic alone, as for clients that send no topic ids.",
    Expect("new_topics_have_no_offsets", 4, ONE_MEMBER | {"max_faults": 2}),
    finding="reused-topic-name",
)
