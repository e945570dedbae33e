"""Checkpoint files: small text files that are replaced atomically.

There is one file per disk root and purpose, with a line for each partition. They store the offsets up to which a log is
flushed, at which it starts, and from which on it is not yet compacted.

Source: Apache Kafka's CheckpointFile, OffsetCheckpointFile (format version 0), LogManager.
Left out: concurrent writers of the same file.
"""

from logproof.model.declarations.interface import interface
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import TopicPartition, join_path, parent

__all__ = [
    "CLEANER", "LOG_START", "RECOVERY_POINT", "CorruptCheckpoint", "OffsetCheckpoint", "parse_lines", "parse_offsets",
]  # fmt: skip

RECOVERY_POINT = "recovery-point-offset-checkpoint"
LOG_START = "log-start-offset-checkpoint"
CLEANER = "cleaner-offset-checkpoint"
VERSION = 0
HEADER_LINES = 2
"""The version, and the number of entries."""
TEMPORARY = ".tmp"


class CorruptCheckpoint(ValueError):
    """The checkpoint file has contents that no log writes."""


def replace_file(disk: Disk, path: str, data: bytes) -> None:
    """Replace the contents of a file durably and atomically: a crash leaves either the old or the new ones."""
    temporary = path + TEMPORARY
    if disk.exists(temporary):
        disk.remove(temporary)
    disk.create(temporary)
    disk.write(temporary, 0, data)
    disk.flush(temporary)
    disk.rename(temporary, path)
    disk.flush_directory(parent(path))


def write_lines(disk: Disk, path: str, lines: list[str]) -> None:
    """Replace a checkpoint file by its version, the number of lines, and the lines."""
    replace_file(disk, path, "".join(f"{line}\n" for line in (VERSION, len(lines), *lines)).encode("utf-8"))


def read_lines(disk: Disk, path: str, numbers: int) -> list[list[str]]:
    """Read the lines of a checkpoint file, split into words. The last `numbers` words must be non-negative integers.

    Empty if there is no file, or an empty one, as Apache Kafka creates it at first. Raises CorruptCheckpoint.
    """
    return parse_lines(content_of(disk, path), path, numbers)


def content_of(disk: Disk, path: str) -> bytes:
    """The bytes of a file, or none if there is no such file."""
    return disk.read(path, 0, disk.size(path)) if disk.exists(path) and disk.size(path) else b""


def parse_lines(data: bytes, path: str, numbers: int) -> list[list[str]]:
    """Split the bytes of a checkpoint file into lines of words, as `read_lines` describes. `path` is for messages."""
    if not data:
        return []
    try:
        lines = data.decode("utf-8").splitlines()
    except UnicodeDecodeError as error:
        raise CorruptCheckpoint(f"{path}: byte {error.start} is not UTF-8") from None
    for index, expected in enumerate(("the version, 0", "the number of lines")):
        has_number = index < len(lines) and is_number(lines[index])
        if not has_number or (index == 0 and int(lines[0]) != VERSION):
            shown = repr(lines[index]) if len(lines) > index else "missing"
            raise CorruptCheckpoint(f"{path}: line {index + 1} is {shown}; it should be {expected}")
    entries = [line.split() for line in lines[HEADER_LINES:]]
    if len(entries) != int(lines[1]):
        raise CorruptCheckpoint(f"{path}: it has {len(entries)} entries, and line 2 says {lines[1]}")
    for number, words in enumerate(entries, start=HEADER_LINES + 1):
        if len(words) < numbers or not all(is_number(word) for word in words[-numbers:]):
            shown = repr(lines[number - 1])
            raise CorruptCheckpoint(f"{path}: line {number} is {shown}; it should end in {numbers} numbers from 0 on")
    return entries


def is_number(word: str) -> bool:
    """Whether a word is an integer from 0 to 2^63 - 1."""
    return word.isascii() and word.isdigit() and int(word) < 2**63


def parse_offsets(data: bytes, path: str) -> dict[TopicPartition, int]:
    """The offsets in the bytes of a checkpoint. Raises CorruptCheckpoint."""
    offsets = dict[TopicPartition, int]()
    for number, words in enumerate(parse_lines(data, path, numbers=2), start=HEADER_LINES + 1):
        if len(words) != 3:
            raise CorruptCheckpoint(
                f"{path}: line {number} has {len(words)} words; it should be a topic, a partition, an offset"
            )
        topic, partition, offset = words
        offsets[TopicPartition(topic, int(partition))] = int(offset)
    return offsets


@interface(queries="read get", operations="put lower")
class OffsetCheckpoint:
    """A file with an offset for each partition of a disk root."""

    def __init__(self, disk: Disk, root: str, name: str) -> None:
        self._disk = disk
        self._path = join_path(root, name)

    def read(self) -> dict[TopicPartition, int]:
        """All stored offsets. Raises CorruptCheckpoint."""
        return parse_offsets(content_of(self._disk, self._path), self._path)

    def get(self, partition: TopicPartition) -> int | None:
        """The offset of a partition, or None. Raises CorruptCheckpoint."""
        return self.read().get(partition)

    def put(self, partition: TopicPartition, offset: int) -> None:
        """Store the offset of a partition durably."""
        offsets = self.read()
        if offsets.get(partition) == offset:
            return
        offsets[partition] = offset
        lines = [f"{key.topic} {key.partition} {offsets[key]}" for key in sorted(offsets)]
        write_lines(self._disk, self._path, lines)

    def lower(self, partition: TopicPartition, offset: int) -> None:
        """Lower the stored offset of a partition to `offset`, if it is greater."""
        stored = self.get(partition)
        if stored is not None and stored > offset:
            self.put(partition, offset)


class PartitionCheckpoints:
    """The stored offsets of one partition. Each change is durable when its method returns."""

    def __init__(self, disk: Disk, root: str, partition: TopicPartition) -> None:
        self._partition = partition
        self._recovery_point = OffsetCheckpoint(disk, root, RECOVERY_POINT)
        self._log_start = OffsetCheckpoint(disk, root, LOG_START)
        self._cleaner = OffsetCheckpoint(disk, root, CLEANER)

    @property
    def recovery_point(self) -> int | None:
        """Everything before this offset was flushed, including indexes of complete segments.

        None if this is unknown.
        """
        return self._recovery_point.get(self._partition)

    @property
    def log_start(self) -> int:
        """The log start offset. Records before it are deleted."""
        return self._log_start.get(self._partition) or 0

    def put_recovery_point(self, offset: int) -> None:
        """Store that everything before `offset` is flushed."""
        self._recovery_point.put(self._partition, offset)

    def put_log_start(self, offset: int) -> None:
        """Store that the records before `offset` are deleted."""
        self._log_start.put(self._partition, offset)

    def lower_recovery_point(self, offset: int) -> None:
        """Prepare for truncating the log to `offset`."""
        self._recovery_point.lower(self._partition, offset)

    def truncate_to(self, offset: int) -> None:
        """Store that the log ends at `offset`: whatever is appended later is neither flushed nor compacted."""
        self._recovery_point.lower(self._partition, offset)
        self._cleaner.lower(self._partition, offset)
