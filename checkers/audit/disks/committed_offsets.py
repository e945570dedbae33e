"""Reads the offsets that groups have committed from a copy of a partition of `__consumer_offsets`.

Source: Apache Kafka's OffsetMetadataManager.replay, for offsets in transactions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from logproof.checkers.audit.disks.copies import Copy
from logproof.checkers.audit.disks.findings import DiskFinding
from logproof.checkers.audit.disks.segments import ATTRIBUTES, BASE, MARKER, POSITION, PRODUCER, Break, SegmentReader
from logproof.checkers.host.files.regular_file import open_regular
from logproof.model.group.coordinator.encoding.messages import decode_record
from logproof.model.group.coordinator.encoding.names import id_text
from logproof.model.log.disk.file_names import TopicPartition
from logproof.model.log.records.batch import records
from logproof.model.log.records.control import ControlType
from logproof.model.log.records.corruption import CorruptBatch
from logproof.model.log.records.header import CONTROL_BIT, LENGTH_AT, LENGTH_END, TRANSACTIONAL_BIT

KEY_TYPES: Final = (b"\0\0", b"\0\1")
"""How the key of a committed offset begins."""
Stored = tuple[bytes | None, Path, int, int]
"""A value, with its file, the position of its batch, and its offset."""
STORED_OFFSET: Final = 3
"""The index of the offset in a `Stored`."""


@dataclass(frozen=True, slots=True)
class Commit:
    """The latest offset that a group has committed for a partition, and where that stands."""

    group: str
    partition: TopicPartition
    topic_id: str | None
    offset: int
    time_ms: int
    place: tuple[Path, int, int]
    """The file of its record, the position of the batch, and the offset of the record."""


def commits_in(copy: Copy) -> Iterator[Commit]:
    """The committed offsets. What can't be decoded is added to the findings of the copy."""
    for key, (value, path, position, record_offset) in latest_values(copy).items():
        try:
            record = decode_record(key, value)
        except CorruptBatch as error:
            copy.findings.add(DiskFinding("not read", path, str(error), position, record_offset))
            continue
        if isinstance(record.value, dict):
            topic_id = id_text(record.value["topic_id"]) if record.value["topic_id"].int else None
            partition = TopicPartition(record.key["topic"], record.key["partition"])
            offset = record.value["offset"]
            time_ms = record.value["commit_timestamp"]
            yield Commit(record.key["group_id"], partition, topic_id, offset, time_ms, (path, position, record_offset))


def latest_values(copy: Copy) -> dict[bytes, Stored]:
    """The last committed value of each key of an offset."""
    latest: dict[bytes, Stored] = {}
    pending: dict[int, dict[bytes, Stored]] = defaultdict(dict)
    for path, row, data in batches_of(copy):
        if row[ATTRIBUTES] & CONTROL_BIT:
            written = pending.pop(row[PRODUCER], {})
            if row[MARKER] == ControlType.COMMIT:  # of two commits, the later record counts, not the later marker
                latest |= {
                    key: entry
                    for key, entry in written.items()
                    if key not in latest or latest[key][STORED_OFFSET] < entry[STORED_OFFSET]
                }
            continue
        target = pending[row[PRODUCER]] if row[ATTRIBUTES] & TRANSACTIONAL_BIT else latest
        try:
            for record in records(data):
                if record.key is not None and record.key[:2] in KEY_TYPES:
                    # Both versions of a key mean the same group and partition.
                    target[KEY_TYPES[1] + record.key[2:]] = record.value, path, row[POSITION], record.offset
        except CorruptBatch as error:
            copy.findings.add(DiskFinding("damaged batch", path, str(error), row[POSITION], row[BASE]))
    return latest


def batches_of(copy: Copy) -> Iterator[tuple[Path, list[int], bytes]]:
    """The sound batches of a copy, with their bytes. What can't be read has been reported before."""
    reader = SegmentReader(lambda _: None)
    for base_offset in copy.segments:
        path = copy.file(base_offset)
        try:
            with open_regular(path) as file, path.open("rb") as batch_file:
                for part in reader.read(file, path.stat().st_size, base_offset):
                    if isinstance(part, Break):
                        continue
                    for row in part.tolist():
                        batch_file.seek(row[POSITION])
                        prefix = batch_file.read(LENGTH_END)
                        length = int.from_bytes(prefix[LENGTH_AT:])
                        yield path, row, prefix + batch_file.read(length)
        except OSError:
            continue
