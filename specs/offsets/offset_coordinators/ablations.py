"""The guards of `offset_coordinators` that can be switched off. Apache Kafka 4.4 lacks the first four."""

from logproof.specs.language import Expect, ablation

ONE_COMMIT = {"max_faults": 1, "max_entries": 1}
WITHOUT_MARKS = ONE_COMMIT | {"marks": 0}

ANSWERS_FROM_MEMORY = ablation(
    "answers_from_memory",
    "OffsetFetch writes no mark, so a replaced coordinator answers too (Apache Kafka 4.4).",
    Expect("answers_have_earlier_commits", 12, ONE_COMMIT),
    finding="paused-coordinator",
)
ANSWERS_AT_ONCE = ablation(
    "answers_at_once",
    "A new coordinator answers before all that it has loaded is committed (Apache Kafka 4.4).",
    Expect("leaders_answer_with_earlier_commits", 12, WITHOUT_MARKS),
    finding="outdated-offsets",
)
HIGH_WATERMARK_MISSED = ablation(
    "high_watermark_missed",
    "A coordinator does not look at the high watermark when it becomes active (Apache Kafka 4.4).",
    Expect("active_coordinators_know_the_high_watermark", 7, WITHOUT_MARKS),
    finding="missed-high-watermark",
)
LOAD_ACTIVATES_ANY_COORDINATOR = ablation(
    "load_activates_any_coordinator",
    "The load of a closed coordinator activates the next one, which may have read nothing (Apache Kafka 4.4).",
    Expect("leaders_answer_with_earlier_commits", 13, WITHOUT_MARKS | {"max_leader_epoch": 4}),
    finding="forgotten-offsets",
)
ANSWER_OUTLIVES_OWNERSHIP = ablation(
    "answer_outlives_ownership",
    "A member uses the response to an OffsetFetch that it has sent before it took the partition.",
    Expect("answers_have_earlier_commits", 12, {"max_faults": 1, "max_entries": 2}),
)
