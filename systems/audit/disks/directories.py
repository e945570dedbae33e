"""What a broker notes in its log directory beside the partitions: its checkpoints and its cluster.

Source: Apache Kafka's LogManager, ReplicaManager.checkpointHighWatermarks and MetaProperties.
"""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import parse_properties
from logproof.model.log.disk.checkpoints import (
    CLEANER,
    LOG_START,
    RECOVERY_POINT,
    CorruptCheckpoint,
    parse_offsets,
)
from logproof.model.log.disk.file_names import TopicPartition
from logproof.systems.audit.disks.findings import DiskFinding, Findings

HIGH_WATERMARK: Final = "replication-offset-checkpoint"
CHECKPOINTS: Final = (HIGH_WATERMARK, RECOVERY_POINT, LOG_START, CLEANER)
CLEAN_SHUTDOWN = ".kafka_cleanshutdown"
META = "meta.properties"
BOOTSTRAP = "bootstrap.checkpoint"
OWN_FILES: Final = frozenset((*CHECKPOINTS, CLEAN_SHUTDOWN, META, BOOTSTRAP))
REMOTE_CACHE: Final = "remote-log-index-cache"


class LogDirectory:
    """The checkpoints of a broker's directory. They are read first, so the logs are at least as new."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.findings = Findings()
        self.is_clean = (path / CLEAN_SHUTDOWN).exists()
        """Whether the broker was shut down cleanly. If not, it may still have been writing."""
        self.is_of_broker = any(os.path.lexists(path / name) for name in OWN_FILES)
        """False for a folder into which somebody has copied partitions."""
        self.offsets = {name: read_checkpoint(path / name, self.findings, parse_offsets) for name in CHECKPOINTS}
        self.cluster_id = self._read_cluster_id()
        if not self.is_of_broker:
            self.findings.skipped.clear()

    def _read_cluster_id(self) -> str | None:
        data = self.findings.read(self.path / META)
        if data is None:
            return None
        properties = {name: setting.value for name, setting in parse_properties(data.decode("latin-1"), META).items()}
        version = properties.get("version", "0")
        node = properties.get("broker.id" if version == "0" else "node.id", "")
        lacks_cluster = version == "1" and not properties.get("cluster.id")
        if version not in ("0", "1") or not node.lstrip("-").isdecimal() or lacks_cluster:
            text = "it should have version=0 and a broker.id, or version=1, a node.id and a cluster.id"
            self.findings.add(DiskFinding("damaged file", self.path / META, text))
            return None
        return properties.get("cluster.id") or None

    def noted_end(self, partition: TopicPartition) -> int | None:
        """The offset up to which the checkpoints say that the log of a partition has records."""
        offsets = ((self.offsets[name] or {}).get(partition) for name in (HIGH_WATERMARK, RECOVERY_POINT))
        return max((offset for offset in offsets if offset is not None), default=None)


def read_checkpoint[Parsed](path: Path, findings: Findings, parse: Callable[[bytes, str], Parsed]) -> Parsed | None:
    """What a checkpoint has, or None if that is not known. What is wrong with it goes to the findings."""
    data = findings.read(path)
    try:
        entries = None if data is None else parse(data, "")
    except CorruptCheckpoint as error:
        _place, _, problem = str(error).partition(": ")
        findings.add(DiskFinding("damaged file", path, problem))
        return None
    if data == b"" and path.name != CLEANER:  # a broker creates that one empty
        findings.skip(path, "missing")
    if data and not data.endswith(b"\n"):
        findings.add(DiskFinding("damaged file", path, "its last line is cut off"))
        return None
    return entries
