"""Where a broker keeps the logs of all its replicas: in memory, or on one disk.

Source: kafka.log.LogManager of Apache Kafka.
Left out: several disks; checkpoint files that the logs share; the high watermark checkpoint.
"""

from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from typing import Final, Protocol

from logproof.model.cluster.log import Files, Log
from logproof.model.cluster.settings import DiskSettings
from logproof.model.declarations.interface import interface
from logproof.model.log.config import CleanupPolicy, LogConfig
from logproof.model.log.disk.disk import Disk
from logproof.model.log.partition_log import PartitionLog
from logproof.model.metadata import PartitionState
from logproof.model.protocol import PartitionId, Topic

__all__ = ["WIPED", "DiskStorage", "MemoryStorage", "Storage"]

WIPED: Final = 1 << 16
"""The loss of everything that a broker has stored."""


class Storage(Protocol):
    """The storage of one broker."""

    def create(self, partition: PartitionId, state: PartitionState, log: Log) -> None:
        """Store a new, empty log."""

    def configure(self, partition: PartitionId, state: PartitionState, log: Log) -> None:
        """Let a log have the current configuration of its topic."""

    def delete(self, log: Log) -> None:
        """Free the room of a log."""

    def restart(self, logs: Mapping[PartitionId, Log], loss: int | None) -> None:
        """Restart with the broker. Nothing is lost if `loss` is None or 0; otherwise it decides what is."""

    def fail(self, fault: int) -> bool:
        """Fail soon, in the way that `fault` decides. Returns False if the storage can't fail."""


class MemoryStorage:
    """Logs that are only in memory. See `Storage`."""

    def create(self, partition: PartitionId, state: PartitionState, log: Log) -> None:
        """There is nothing to create."""

    def configure(self, partition: PartitionId, state: PartitionState, log: Log) -> None:
        """The replica tells its log what to remove."""

    def delete(self, log: Log) -> None:
        """There is nothing to delete."""

    def restart(self, logs: Mapping[PartitionId, Log], loss: int | None) -> None:
        """Let each log lose its last `loss` batches, but none that retention or compaction has flushed."""
        for log in logs.values():
            if loss == WIPED:
                log.start_at(0)
            elif loss:
                kept_end = log.ends[-loss - 1] if loss < len(log.ends) else 0  # the end of the last batch that stays
                log.truncate(max(kept_end, log.flushed_offset))
            log.reload_producers(takes_snapshot=loss is None)

    def fail(self, fault: int) -> bool:
        """Memory never fails."""
        del fault
        return False


@interface(parts="disk", queries="topic_of")
class DiskStorage:
    """Logs in Apache Kafka's format, each in a directory of its own on one disk. See `Storage`."""

    def __init__(self, disk: Disk, settings: DiskSettings) -> None:
        """The disk is empty."""
        self.disk = disk
        self.settings = settings
        self.states: dict[PartitionId, PartitionState] = {}
        self.creations = Counter[PartitionId]()
        """How often each log was created. One that is moved away and back gets another "+" in its directory."""

    def topic_of(self, partition: PartitionId) -> Topic:
        return self.states[partition].topic

    def create(self, partition: PartitionId, state: PartitionState, log: Log) -> None:
        """Create the files of a log."""
        self.states[partition] = state
        self.creations[partition] += 1
        try:
            self.open(partition, log, was_clean=False)
        except OSError as error:
            log.fail(error)

    def configure(self, partition: PartitionId, state: PartitionState, log: Log) -> None:
        """Apply a configuration to the files."""
        self.states[partition] = state
        if log.files is not None:
            log.files.log.configure(self.config_of(state.topic, log))

    def open(self, partition: PartitionId, log: Log, *, was_clean: bool) -> None:
        """Open the files of a log, and recover them unless they were closed properly."""
        state = self.states[partition]
        directory = f"{partition}{'+' * (self.creations[partition] - 1)}/{state.topic.name}-{state.index}"
        opened = PartitionLog.open(self.disk, directory, self.config_of(state.topic, log), now=0, was_clean=was_clean)
        log.load(Files(self.disk, opened, self.settings.flush_interval_messages))

    def config_of(self, topic: Topic, log: Log) -> LogConfig:
        """The settings of the files of a log. Each batch is indexed."""
        return LogConfig(
            segment_bytes=self.settings.segment_bytes,
            index_interval_bytes=0,
            retention_ms=topic.retention_ms,
            cleanup_policy=CleanupPolicy.COMPACT_DELETE if topic.is_compacted else CleanupPolicy.DELETE,
            delete_retention_ms=topic.delete_retention_ms or 0,
            min_compaction_lag_ms=topic.min_compaction_lag_ms,
            snapshot_batches=log.producers.switches.snapshot_batches,
        )

    def delete(self, log: Log) -> None:
        """Remove the files of a log. No other log ever gets their directory, so what is left does no harm."""
        if log.files is not None:
            directory = log.files.log.directory
            with suppress(OSError):
                for name in self.disk.names(directory):
                    self.disk.remove(f"{directory}/{name}")
        log.files = None

    def restart(self, logs: Mapping[PartitionId, Log], loss: int | None) -> None:
        """Open all logs again. If a truncation has failed, it is repeated."""
        for partition, log in logs.items():
            if loss is None and log.files is not None:
                log.files.log.close()
            end_offset = log.end_offset
            self.open(partition, log, was_clean=loss is None)
            log.truncate(end_offset)

    def fail(self, fault: int) -> bool:
        """No fault can be injected into a real disk."""
        del fault
        return False
