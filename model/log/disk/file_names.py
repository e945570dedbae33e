"""The names of a log's files: the base offset in twenty digits, and a suffix for the contents.

A second suffix marks the files of an unfinished operation: `.cleaned` is still being written, `.swap` is complete and
about to replace other segments, and `.deleted` is about to be removed.

Source: Apache Kafka's LogFileUtils and LocalLog.parseTopicPartitionName.
Left out: directories of partitions that are moving to another disk or being deleted.
"""

from dataclasses import dataclass
from functools import lru_cache

from logproof.model.log.disk.disk import Disk

__all__ = [
    "DELETED", "LOG", "OFFSET_INDEX", "OFFSET_MAX", "SEGMENT_KINDS", "SNAPSHOT", "SWAP", "TIME_INDEX",
    "TRANSACTION_INDEX", "BadFileName", "LogFile", "TopicPartition", "join_path", "parse_file_name",
    "parse_topic_partition",
]  # fmt: skip

LOG = ".log"
OFFSET_INDEX = ".index"
TIME_INDEX = ".timeindex"
TRANSACTION_INDEX = ".txnindex"
SNAPSHOT = ".snapshot"
SEGMENT_KINDS = (LOG, OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX)

CLEANED = ".cleaned"
SWAP = ".swap"
DELETED = ".deleted"
STAGES = (CLEANED, SWAP, DELETED)

OFFSET_MAX = 2**63 - 1
DIGITS = 20


class BadFileName(ValueError):
    """No log creates a file or directory with this name."""


@dataclass(frozen=True, slots=True)
class LogFile:
    """A file that belongs to an offset. `stage` is empty unless an operation is unfinished."""

    offset: int
    kind: str
    stage: str = ""

    @property
    def name(self) -> str:
        """The file name, without the directory of the log."""
        return f"{self.offset:0{DIGITS}}{self.kind}{self.stage}"


@dataclass(frozen=True, slots=True, order=True)
class TopicPartition:
    """A partition, whose log has a directory of its own."""

    topic: str
    partition: int

    @property
    def directory(self) -> str:
        """The name of the directory."""
        return f"{self.topic}-{self.partition}"


@lru_cache(maxsize=1 << 10)
def parse_file_name(name: str) -> LogFile | None:
    """Parse the name of a log's file, or return None for any other file. Raises BadFileName for an invalid offset."""
    rest = name
    stage = ""
    for suffix in STAGES:
        if rest.endswith(suffix):
            rest = rest.removesuffix(suffix)
            stage = suffix
    digits, dot, kind = rest.partition(".")
    if dot + kind not in (*SEGMENT_KINDS, SNAPSHOT):
        return None
    if not (digits.isascii() and digits.isdigit() and len(digits) == DIGITS and int(digits) <= OFFSET_MAX):
        raise BadFileName(
            f"file {name!r}: {digits!r} is not an offset; it should be {DIGITS} digits, up to {OFFSET_MAX:0{DIGITS}}"
        )
    return LogFile(int(digits), dot + kind, stage)


def log_files(disk: Disk, directory: str) -> list[LogFile]:
    """The files of a log that belong to an offset, ordered by name. Raises BadFileName."""
    return [file for name in disk.names(directory) if (file := parse_file_name(name)) is not None]


def parse_topic_partition(directory: str) -> TopicPartition:
    """The partition to which the directory of a log belongs. Raises BadFileName."""
    name = base_name(directory)
    topic, dash, partition = name.rpartition("-")
    if not (topic and dash and partition.isascii() and partition.isdigit()):
        raise BadFileName(f"directory {name!r} is not named after a topic and a partition, as in 'orders-0'")
    return TopicPartition(topic, int(partition))


def join_path(directory: str, name: str) -> str:
    """The path of a name in a directory. The root of the disk is the empty path."""
    return f"{directory}/{name}" if directory else name


def parent(path: str) -> str:
    """The directory that contains a path."""
    return path.rpartition("/")[0]


def base_name(path: str) -> str:
    """The last part of a path."""
    _, _, name = path.rpartition("/")
    return name


def ancestors(path: str) -> list[str]:
    """All directories above a path, from the root of the disk down."""
    parts = path.split("/")
    return ["/".join(parts[:count]) for count in range(len(parts))]
