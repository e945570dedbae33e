"""The settings of a log, with Apache Kafka's names and defaults.

Source: Apache Kafka's LogConfig and TopicConfig; the topic settings in its documentation.
Left out: broker settings, message conversion, remote storage, and flushing by count or time (the caller flushes).
"""

from dataclasses import dataclass
from enum import Enum

from logproof.model.declarations.bugs import bug

__all__ = [
    "INDEX_BYTES_MIN", "NOT_NEGATIVE", "NO_BUGS", "RELATIVE_OFFSET_MAX", "CleanupPolicy", "LogConfig", "LogSwitches",
]  # fmt: skip

RELATIVE_OFFSET_MAX = 2**31 - 1
INDEX_BYTES_MIN = 24
HOUR_MS = 3_600_000
NOT_NEGATIVE = (
    "segment_ms",
    "index_interval_bytes",
    "retention_bytes",
    "retention_ms",
    "delete_retention_ms",
    "min_compaction_lag_ms",
    "max_message_bytes",
)
"""The settings that may be 0 but not negative."""


class CleanupPolicy(Enum):
    """How old records are removed: whole segments are deleted, or only the last record of each key is kept, or both."""

    DELETE = "delete"
    COMPACT = "compact"
    COMPACT_DELETE = "compact,delete"


@dataclass(frozen=True, slots=True)
class LogSwitches:
    """The bugs of a log. By default, there are none."""

    recovery_cuts_any_damage: bool = bug(
        kafka_lacks="documented. Run on UnifiedLog: after a crash, one damaged byte in a flushed segment cost 18 of "
        "30 records. After a clean stop, nothing was cut",
        faithful=False,
    )
    """Recovery takes every fault at the end of a log for the trace of a crash."""
    failed_log_goes_on: bool = bug(kafka_guard="LocalLog.maybeHandleIOException")
    """A log accepts changes after its disk has failed."""
    segments_never_flushed: bool = bug(kafka_guard="LocalLog.flush")
    """A log takes its segments for durable without flushing them."""
    reads_without_a_limit: bool = bug(kafka_guard="UnifiedLog.read")
    """A log shows every reader all that it has."""
    tombstones_removed_at_once: bool = bug(kafka_guard="Cleaner.shouldRetainRecord")
    """The cleaner does not wait for delete.retention.ms."""
    any_batch_accepted: bool = bug(kafka_guard="ProducerAppendInfo.maybeValidateDataBatch")
    """A log checks neither the epochs nor the sequence numbers of producers."""


NO_BUGS = LogSwitches()


@dataclass(frozen=True, slots=True)
class LogConfig:
    """The settings of one log. Sizes are in bytes, times in ms. A retention of None is unlimited.

    Raises ValueError for a setting with which no log can work.
    """

    segment_bytes: int = 2**30
    segment_ms: int = 7 * 24 * HOUR_MS
    segment_index_bytes: int = 10 * 2**20
    index_interval_bytes: int = 4096
    retention_bytes: int | None = None
    retention_ms: int | None = 7 * 24 * HOUR_MS
    cleanup_policy: CleanupPolicy = CleanupPolicy.DELETE
    delete_retention_ms: int = 24 * HOUR_MS
    min_cleanable_dirty_ratio: float = 0.5
    min_compaction_lag_ms: int = 0
    max_message_bytes: int = 1_048_588
    producer_id_expiration_ms: int = 24 * HOUR_MS
    snapshot_batches: int = 1
    """How many of the last batches of each producer a snapshot has. Apache Kafka has no such setting."""
    switches: LogSwitches = NO_BUGS

    def __post_init__(self) -> None:
        """Refuse a setting with which no log can work."""
        if not 1 <= self.segment_bytes <= RELATIVE_OFFSET_MAX:
            raise ValueError(f"segment_bytes is {self.segment_bytes}; it must be from 1 to {RELATIVE_OFFSET_MAX}")
        if self.segment_index_bytes < INDEX_BYTES_MIN:
            raise ValueError(
                f"segment_index_bytes is {self.segment_index_bytes}; it must be at least {INDEX_BYTES_MIN}"
            )
        if not 0 <= self.min_cleanable_dirty_ratio <= 1:
            raise ValueError(f"min_cleanable_dirty_ratio is {self.min_cleanable_dirty_ratio}; it must be from 0 to 1")
        for name in NOT_NEGATIVE:
            value = getattr(self, name)
            if value is not None and value < 0:
                raise ValueError(f"{name} is {value}; it must not be negative")
        if self.snapshot_batches < 1:
            raise ValueError(f"snapshot_batches is {self.snapshot_batches}; it must be at least 1")
        if self.producer_id_expiration_ms < 1:
            raise ValueError(f"producer_id_expiration_ms is {self.producer_id_expiration_ms}; it must be at least 1")

    @property
    def compacts(self) -> bool:
        """Whether only the last record of each key is kept."""
        return self.cleanup_policy is not CleanupPolicy.DELETE

    @property
    def deletes(self) -> bool:
        """Whether segments beyond the retention limits are deleted."""
        return self.cleanup_policy is not CleanupPolicy.COMPACT
