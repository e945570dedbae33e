"""All logs under one root of a disk, which are opened and closed together.

A marker file in the root says that all logs were closed. It is removed durably before any log is opened.

Source: Apache Kafka's LogManager, CleanShutdownFileHandler.
Left out: periodic flushes and checkpoints, deletion of logs, failing disks.
"""

from logproof.model.declarations.interface import interface
from logproof.model.log.config import LogConfig
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import BadFileName, TopicPartition, join_path, parse_topic_partition
from logproof.model.log.disk.staged_disk import StagedDisk
from logproof.model.log.partition_log import PartitionLog

__all__ = ["LogDirectory"]

CLEAN_SHUTDOWN = ".kafka_cleanshutdown"
CLEAN_SHUTDOWN_MARKER = b'{"version":0,"brokerEpoch":-1}'


@interface(parts="logs was_clean", operations="log close")
class LogDirectory:
    """The logs of all partitions under a root."""

    def __init__(self, disk: Disk, root: str, config: LogConfig, now: int) -> None:
        """Open all existing logs. If one can't be opened, its error is raised and nothing is changed."""
        staged = StagedDisk(disk)
        self._disk = staged
        self._root = root
        self._config = config
        if root:
            staged.make_directory(root)
        marker = join_path(root, CLEAN_SHUTDOWN)
        self.was_clean = staged.exists(marker)
        if self.was_clean:
            staged.remove(marker)
            staged.flush_directory(root)
        self.logs = {partition: self._open(partition, now) for partition in self._partitions()}
        staged.commit()

    def _partitions(self) -> list[TopicPartition]:
        """The partitions that have a directory, ordered by its name."""
        partitions = list[TopicPartition]()
        for name in self._disk.names(self._root):
            try:
                partition = parse_topic_partition(name)
                self._disk.names(join_path(self._root, name))  # raises NotADirectoryError for a file
            except BadFileName, NotADirectoryError:
                continue
            partitions.append(partition)
        return partitions

    def _open(self, partition: TopicPartition, now: int) -> PartitionLog:
        directory = join_path(self._root, partition.directory)
        return PartitionLog.open(self._disk, directory, self._config, now, was_clean=self.was_clean)

    def log(self, partition: TopicPartition, now: int) -> PartitionLog:
        """The log of a partition. It is created if it doesn't exist."""
        if partition not in self.logs:
            self.logs[partition] = self._open(partition, now)
        return self.logs[partition]

    def close(self) -> None:
        """Close all logs, and write the marker.

        If some logs fail to close, the first error is raised after all were tried.
        """
        errors = list[OSError]()
        for log in self.logs.values():
            try:
                log.close()
            except OSError as error:
                errors.append(error)
        if errors:
            raise errors[0]
        marker = join_path(self._root, CLEAN_SHUTDOWN)
        self._disk.create(marker)
        self._disk.write(marker, 0, CLEAN_SHUTDOWN_MARKER)
        self._disk.flush(marker)
        self._disk.flush_directory(self._root)
