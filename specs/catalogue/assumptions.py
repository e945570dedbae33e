"""The assumptions under which clauses hold. A property names those that excuse its cases; see `checkers.reference`.

`logproof verify` counts the excused runs. If an assumption excuses more than its share, its clauses are unknown. The
shares leave room above what the seeds give, so that a legal change of the model passes.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Assumption:
    """A condition on the faults or the settings of a run. Without it, some clauses are not fully checked."""

    name: str
    sentence: str
    share_max: float
    """The largest share that it may excuse, of the runs in which it could apply."""
    limits_the_check: bool = False
    """Whether the clauses hold without it, and only fewer checks see the run. Then it gives no guarantee a star."""


REPLICAS_SURVIVE: Final = Assumption(
    "replicas_survive",
    "Some replica that can be elected cleanly survives the faults. A run is excused if kills, losses of data or "
    "reassignments hit min.insync.replicas replicas, or the whole ISR.",
    share_max=0.15,
)
VOTERS_KEEP_DISKS: Final = Assumption(
    "voters_keep_disks",
    "No voter that is needed for a majority has lost its disk.",
    share_max=0.15,
)
MAJORITY_STAYS: Final = Assumption(
    "majority_stays",
    "The connected nodes remain a majority. A change of the voters that is under way can end that.",
    share_max=0.15,
)
RUNS_FIT_THE_SPECS: Final = Assumption(
    "runs_fit_the_specs",
    "The run stays within the bounds of its specs. Otherwise only the other checks see its later steps.",
    share_max=0.1,
    limits_the_check=True,
)
CLEAN_ELECTIONS: Final = Assumption(
    "clean_elections",
    "The partition has no unclean election, nor has the partition of __consumer_offsets that keeps its offsets. REP-9 "
    "says what holds after one.",
    share_max=0.25,
)
SAFE_PRODUCERS: Final = Assumption(
    "safe_producers",
    "All producers of the run are idempotent, and have acks=all.",
    share_max=0.2,
)
TOPICS_STAY: Final = Assumption(
    "topics_stay",
    "The topic is not deleted before its records are read.",
    share_max=0.4,
)
RESET_TO_EARLIEST: Final = Assumption(
    "reset_to_earliest",
    "A group without a valid offset begins at the start of the log. With auto.offset.reset=latest, or after a seek "
    "ahead, it skips records.",
    share_max=0.55,
)
RISING_RESETS: Final = Assumption(
    "rising_resets",
    "With auto.offset.reset=latest, no former leader tells a member that the log ends earlier than a member was told "
    "before, no member is reset from a removed offset to an earlier one, and no application seeks. Otherwise the "
    "group can commit a lower offset.",
    share_max=0.1,
)
INPUTS_OUTLAST_THEIR_READER: Final = Assumption(
    "inputs_outlast_their_reader",
    "Retention does not overtake a transactional processor. If it does, the position is reset, and the next leader may "
    "still have inputs that were processed already.",
    share_max=0.05,
)
GROUP_STAYS: Final = Assumption(
    "group_stays",
    "The group is not removed while a member still runs, and __consumer_offsets is not deleted. Otherwise the "
    "generations begin anew.",
    share_max=0.05,
)
ONE_PROCESS_PER_INSTANCE: Final = Assumption(
    "one_process_per_instance",
    "In a classic group, no two running consumers have the same group.instance.id. Otherwise the second one inherits "
    "the generation, and the first one reads on until a response fences it.",
    share_max=0.05,
)
NO_LATE_HEARTBEAT: Final = Assumption(
    "no_late_heartbeat",
    "With KIP-848, no heartbeat that releases partitions arrives after a later heartbeat of the same member. The "
    "finding late-heartbeat shows what happens otherwise.",
    share_max=0.05,
)
NO_LATE_COMMIT: Final = Assumption(
    "no_late_commit",
    "With KIP-848, no commit arrives after its member has dropped its partitions and has joined again, while the "
    "coordinator has kept these partitions for it.",
    share_max=0.05,
)
NO_LATE_REQUEST_OF_VERSION_1: Final = Assumption(
    "no_late_request_of_version_1",
    "With version 1 of transactions, no EndTxn, marker or TxnOffsetCommit arrives after its sender has given "
    "it up, and no record is delayed into the next transaction.",
    share_max=0.4,
)
REPLACED_COORDINATORS_ARE_SILENT: Final = Assumption(
    "replaced_coordinators_are_silent",
    "Once the next coordinator has committed something, the old one lets no member join, tells no "
    "transactional processor an offset, and answers no transactional request of version 1.",
    share_max=0.1,
)
LAST_BATCHES_STAY_LAST: Final = Assumption(
    "last_batches_stay_last",
    "No truncation makes a batch the last one of its producer after compaction has removed that batch. Otherwise the "
    "next cleaning can remove all that is left of the producer, as in Apache Kafka.",
    share_max=0.1,
)
RETRIES_PRECEDE_CLEANING: Final = Assumption(
    "retries_precede_cleaning",
    "No leader gets the retry of a batch that retention or compaction had removed before this broker copied the log. "
    "Otherwise the records are written again.",
    share_max=0.02,
)
CURRENT_CLAIMS: Final = Assumption(
    "current_claims",
    "No member claims a partition that another member has had since. If one does, only the rules of ownership are "
    "checked.",
    share_max=0.35,
)
REBALANCES_SETTLE: Final = Assumption(
    "rebalances_settle",
    "A cooperative rebalance of members with racks and different subscriptions does not repeat its assignments "
    "forever. If one does, partitions may stay without an owner, but none may get two.",
    share_max=0.01,
)
ONLY_MEMBERS_COMMIT: Final = Assumption(
    "only_members_commit",
    "Only the group's members change its offset. A commit from outside, a deletion or an expiry can make the group "
    "skip or repeat records.",
    share_max=0.15,
)
NO_POSITION_RESET: Final = Assumption(
    "no_position_reset",
    "No member's position is reset, as it is by a seek, or after retention or a truncation has removed its offset "
    "from the log.",
    share_max=0.6,
)
CURRENT_COORDINATOR_ANSWERS: Final = Assumption(
    "current_coordinator_answers",
    "The current coordinator answers OffsetFetch, after its member has got the partition. A replaced coordinator that "
    "does not know it answers with an old offset, as in Apache Kafka.",
    share_max=0.1,
)
COMMITS_KEEP_THEIR_ORDER: Final = Assumption(
    "commits_keep_their_order",
    "A commit that its member has given up does not arrive after a later commit of the same member. Otherwise the "
    "offset goes back.",
    share_max=0.1,
)
ACKS_ALL: Final = Assumption(
    "acks_all",
    "The producer of the record has acks=all. Otherwise the record may be acknowledged, and never be committed.",
    share_max=0.05,
)
RECORD_STAYS: Final = Assumption(
    "record_stays",
    "Compaction may not remove the record, and it is in no transaction. A run is excused if it has no such record.",
    share_max=0.3,
)
NO_RESET_CONCERNS_THE_RECORD: Final = Assumption(
    "no_reset_concerns_the_record",
    "No position passes the record by a seek, or by a reset because the group has no offset or the leader lacks the "
    "position. No position of a member that commits first goes back. A run is excused if one goes back, or if resets "
    "pass all of its records.",
    share_max=0.3,
)

ASSUMPTIONS: Final[Mapping[str, Assumption]] = {
    assumption.name: assumption
    for assumption in (
        REPLICAS_SURVIVE,
        VOTERS_KEEP_DISKS,
        MAJORITY_STAYS,
        RUNS_FIT_THE_SPECS,
        CLEAN_ELECTIONS,
        SAFE_PRODUCERS,
        TOPICS_STAY,
        RESET_TO_EARLIEST,
        RISING_RESETS,
        INPUTS_OUTLAST_THEIR_READER,
        GROUP_STAYS,
        ONE_PROCESS_PER_INSTANCE,
        NO_LATE_HEARTBEAT,
        NO_LATE_COMMIT,
        NO_LATE_REQUEST_OF_VERSION_1,
        REPLACED_COORDINATORS_ARE_SILENT,
        LAST_BATCHES_STAY_LAST,
        RETRIES_PRECEDE_CLEANING,
        CURRENT_CLAIMS,
        REBALANCES_SETTLE,
        ONLY_MEMBERS_COMMIT,
        NO_POSITION_RESET,
        CURRENT_COORDINATOR_ANSWERS,
        COMMITS_KEEP_THEIR_ORDER,
        ACKS_ALL,
        RECORD_STAYS,
        NO_RESET_CONCERNS_THE_RECORD,
    )
}
