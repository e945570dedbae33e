"""Finds the copies of partitions in log directories, and what their brokers have noted of them.

Source: Apache Kafka's LogManager, ReplicaManager and PartitionMetadataFile, for the files of a log directory.
Left out: directories of partitions that are being deleted or moved to another disk; segments in tiered storage.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from logproof.checkers.audit.disks.findings import Finding, Findings
from logproof.checkers.verdict import UserError
from logproof.model.log.disk.checkpoints import (
    CLEANER,
    LOG_START,
    RECOVERY_POINT,
    CorruptCheckpoint,
    parse_offsets,
)
from logproof.model.log.disk.file_names import LOG, BadFileName, LogFile, TopicPartition, parse_file_name

HIGH_WATERMARK: Final = "replication-offset-checkpoint"
CLEAN_SHUTDOWN: Final = ".kafka_cleanshutdown"
PARTITION: Final = re.compile(r"([A-Za-z0-9._-]+)-(\d{1,9})")


class LogDirectory:
    """The checkpoints of a broker's directory. They are read first, so the logs are at least as new."""

    def __init__(self, path: Path) -> None:
        self.path, self.findings = path, Findings()
        self.is_clean = (path / CLEAN_SHUTDOWN).exists()
        """Whether the broker was shut down cleanly. If not, it may still have been writing."""
        self.offsets = {name: self.read(name) for name in (HIGH_WATERMARK, RECOVERY_POINT, LOG_START, CLEANER)}

    def read(self, name: str) -> dict[TopicPartition, int] | None:
        """The offsets of a checkpoint, or None if they are not known."""
        try:
            return parse_offsets((self.path / name).read_bytes(), name) if (self.path / name).exists() else None
        except CorruptCheckpoint as error:
            self.findings.add(Finding("damaged file", self.path / name, str(error).removeprefix(f"{name}: ")))
        except OSError as error:
            self.findings.add(Finding("not read", self.path / name, str(error.strerror)))
        return None


@dataclass
class Copy:
    """One replica of a partition."""

    path: Path
    partition: TopicPartition
    directory: LogDirectory
    files: list[LogFile] = field(default_factory=list)
    topic_id: str | None = None
    findings: Findings = field(default_factory=Findings)

    @property
    def segments(self) -> list[int]:
        """The base offsets of the segments, in order."""
        return sorted(file.offset for file in self.files if (file.kind, file.stage) == (LOG, ""))

    def file(self, base_offset: int, kind: str = LOG) -> Path:
        """A file of a segment."""
        return self.path / LogFile(base_offset, kind).name

    def checkpoint(self, name: str) -> int | None:
        """The offset that a checkpoint has for this partition."""
        return (self.directory.offsets[name] or {}).get(self.partition)

    @property
    def has_changed(self) -> bool:
        """Whether it has other segments by now. Then its broker may have compacted what was read."""
        return {self.file(base_offset) for base_offset in self.segments} != set(self.path.glob(f"{'[0-9]' * 20}.log"))

    @property
    def size_bytes(self) -> int:
        """The size of its segments."""
        total = 0
        for base_offset in self.segments:
            with suppress(OSError):  # it is reported when it is read
                total += self.file(base_offset).stat().st_size
        return total


def find_copies(paths: Sequence[Path]) -> list[Copy]:
    """The copies in some log directories, or in directories of single partitions. Raises UserError."""
    directories: dict[Path, LogDirectory] = {}
    copies: dict[Path, Copy] = {}
    for given in paths:
        found = list(partitions_in(given))
        if not found:
            raise UserError(
                f"{given}: has no partition: name a broker's log directory, which has directories such as orders-0, "
                "or one of these"
            )
        for path, partition in found:
            parent = path.resolve().parent
            if parent not in directories:
                directories[parent] = LogDirectory(path.parent if path.parent.resolve() == parent else parent)
            copies.setdefault(path.resolve(), list_files(Copy(path, partition, directories[parent])))
    return list(copies.values())


def partitions_in(path: Path) -> Iterator[tuple[Path, TopicPartition]]:
    """The directories of partitions at a path. One that has segments itself is a partition, whatever its name."""
    try:
        inside = sorted(path.iterdir())
    except OSError as error:
        raise UserError(f"{path}: can't be read: {error.strerror}") from error
    if any(re.fullmatch(r"\d{20}\.log", one.name) for one in inside):
        name = path.resolve().name
        match = PARTITION.fullmatch(name)
        yield path, TopicPartition(match[1], int(match[2])) if match else TopicPartition(name, 0)
        return
    for one in inside:
        match = PARTITION.fullmatch(one.name)
        if match and one.is_dir() and not any(child.is_dir() for child in children(one)):  # broker-1 has directories
            yield one, TopicPartition(match[1], int(match[2]))


def children(path: Path) -> list[Path]:
    """What a directory has. If it can't be read, that is reported when its files are listed."""
    with suppress(OSError):
        return list(path.iterdir())
    return []


def list_files(copy: Copy) -> Copy:
    """Add the files and the topic id to a copy."""
    try:
        for path in sorted(copy.path.iterdir()):
            try:
                copy.files += filter(None, [parse_file_name(path.name)])
            except BadFileName as error:
                copy.findings.add(Finding("damaged file", path, f"a broker refuses its name: {error}"))
        metadata = copy.path / "partition.metadata"
        if metadata.exists() and (text := metadata.read_text(encoding="utf-8", errors="replace")):
            match = re.fullmatch(r"version: 0\s+topic_id: ([\w-]{22})\s*", text)
            copy.topic_id = match[1] if match else None
            if match is None:
                copy.findings.add(Finding("damaged file", metadata, "it should have `version: 0` and a topic id"))
    except OSError as error:
        copy.findings.add(Finding("not read", copy.path, str(error.strerror)))
    return copy
