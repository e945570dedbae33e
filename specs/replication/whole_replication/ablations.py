"""The guards of KRaft replication that can be switched off: the bug that each one prevents, and what breaks.

Source: the bugs R01, R06, R10, R12 to R20 of `specs/catalogue/known_bugs.py`, with the KIPs and JIRA issues named
below; kafka.cluster.Partition and kafka.cluster.Replica of Apache Kafka.
"""

from collections.abc import Mapping
from typing import Final

from logproof.specs.language import Expect, ablation

THREE_REPLICAS: Final[Mapping[str, int]] = {
    "replicas": 3,
    "max_leader_epoch": 0,
    "max_partition_epoch": 3,
    "max_fences": 1,
    "max_lossy_restarts": 0,
    "max_clean_restarts": 0,
    "max_reassignments": 0,
}
TWO_RECORDS: Final[Mapping[str, int]] = {
    "log_size": 2,
    "max_records": 2,
    "max_partition_epoch": 3,
    "max_fences": 0,
    "max_lossy_restarts": 0,
    "max_clean_restarts": 0,
    "max_reassignments": 0,
}
LEADER_RETURNS: Final[Mapping[str, int]] = {
    "replicas": 3,
    "min_insync_replicas": 2,
    "max_partition_epoch": 3,
    "max_fences": 1,
    "max_lossy_restarts": 0,
    "max_clean_restarts": 0,
    "max_reassignments": 0,
}

LAST_REPLICA_STANDING = ablation(
    "last_replica_standing",
    "R13, before KIP-966: the last member never leaves the ISR, not even when its broker restarts uncleanly.",
    Expect("leader_completeness", 13, {"min_insync_replicas": 2, "max_reassignments": 0}),
    Expect("no_acknowledged_record_lost", 19, {"min_insync_replicas": 2, "max_reassignments": 0}),
)
HIGH_WATERMARK_BELOW_MIN_ISR = ablation(
    "high_watermark_below_min_isr",
    "R14, KAFKA-15583: the high watermark advances although the ISR is below min.insync.replicas.",
    Expect("leader_completeness", 6, {"min_insync_replicas": 2, "max_reassignments": 0}),
)
STALE_BROKER_EPOCH_JOINS_ISR = ablation(
    "stale_broker_epoch_joins_isr",
    "R15, KIP-903, KAFKA-14617: the controller does not check whether a new member has restarted since it fetched.",
    Expect("leader_completeness", 15, {}),
)
FOLLOWER_STATE_KEPT_ON_READD = ablation(
    "follower_state_kept_on_readd",
    "R16: a leader that stays leader in a new epoch keeps its followers' old offsets, though logs may have changed.",
    Expect("follower_prefix", 11, {}),
    Expect("leader_completeness", 14, {}),
    finding="returning-leader",
)
FOLLOWER_STATE_KEPT_BY_RETURNING_LEADER = ablation(
    "follower_state_kept_by_returning_leader",
    "Apache Kafka 3.9 to 4.4, Partition.makeLeader: a broker that becomes leader again keeps the old offsets of its "
    "followers, because it has not noticed that another broker has led since.",
    Expect("leader_completeness", 19, LEADER_RETURNS),
    finding="returning-leader",
)
FENCED_REPLICA_REJOINS_ISR = ablation(
    "fenced_replica_rejoins_isr",
    "R17, KIP-841, KAFKA-13916: the controller adds a fenced replica to the ISR.",
    Expect("isr_is_unfenced", 8, {}),
)
ALTER_PARTITION_WITHOUT_PARTITION_EPOCH = ablation(
    "alter_partition_without_partition_epoch",
    "R18: the controller accepts an AlterPartition request that is based on an older state of the partition.",
    Expect("replication_quorum_covers_election_quorum", 7, THREE_REPLICAS),
    Expect("leader_completeness", 15, THREE_REPLICAS),
)
STALE_FETCH_RESPONSE = ablation(
    "stale_fetch_response",
    "R19: a follower applies a fetch response of another leader epoch, or for another offset than its log end.",
    Expect("epochs_never_decrease", 12, TWO_RECORDS),
    Expect("leader_completeness", 26, TWO_RECORDS),
)
TRUNCATE_TO_OWN_HIGH_WATERMARK = ablation(
    "truncate_to_own_high_watermark",
    "R01, KIP-101: a follower truncates its log to its own high watermark when it learns of another leader epoch.",
    Expect("leader_completeness", 13, {}),
)
UNFENCED_FETCH = ablation(
    "unfenced_fetch",
    "R06, KIP-320: a leader responds to a fetch of another leader epoch.",
    Expect("follower_prefix", 11, {}),
)
ISR_JOIN_AT_LAGGING_HIGH_WATERMARK = ablation(
    "isr_join_at_lagging_high_watermark",
    "R10, KAFKA-7128: a follower joins the ISR although it has not reached the start of the leader's epoch.",
    Expect("leader_completeness", 17, {}),
)
HIGH_WATERMARK_OVER_CURRENT_ISR = ablation(
    "high_watermark_over_current_isr",
    "R12, KAFKA-8836: the high watermark does not wait for a replica that the controller may already have added.",
    Expect("leader_completeness", 9, {}),
)
DIVERGING_FETCH_COUNTS = ablation(
    "diverging_fetch_counts",
    "R20, KAFKA-13141: a leader notes the offset of a follower whose log diverges.",
    Expect("follower_prefix", 8, {}),
)
