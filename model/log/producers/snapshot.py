"""Snapshots of the state of all producers at an offset. After a restart, the state is restored from the latest one.

    version            int16   1
    crc                uint32  CRC-32C of everything that follows
    number of entries  int32
      producer id                       int64
      producer epoch                    int16
      last sequence                     int32  -1 without a batch
      last offset                       int64  -1 without a batch
      offset delta                      int32  last offset - first offset of the last batch
      timestamp                         int64
      coordinator epoch                 int32
      current transaction first offset  int64  -1 without an open transaction

By default, only the last batch of each producer is stored, as in Apache Kafka. So after a restart, older batches are no
longer recognized as duplicates, unless they are in the part of the log after the snapshot. With `snapshot_batches`, a
producer has an entry for each of its batches, oldest first. Apache Kafka would keep the last of them.

Source: Apache Kafka's ProducerStateManager, ProducerSnapshot.json.
Left out: transactions whose marker is not replicated yet. After a restart, the last stable offset no longer waits for
them. Apache Kafka's snapshots leave this out as well.
"""

import struct
from collections.abc import Iterable

import google_crc32c

from logproof.model.log.disk.checkpoints import replace_file
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import SNAPSHOT, LogFile, join_path, log_files
from logproof.model.log.local_log import LocalLog
from logproof.model.log.producers.state import (
    BATCHES_KEPT,
    ProducerEntry,
    ProducerStates,
    SentBatch,
    decode_end_of_transaction,
)
from logproof.model.log.records.batch import CorruptBatch
from logproof.model.log.records.control import EndTransaction
from logproof.model.log.segment import StoredBatch

__all__ = ["CorruptSnapshot", "decode_snapshot", "encode_snapshot", "snapshot_offsets"]

VERSION = 1
PREFIX = struct.Struct(">hI")
COUNT = struct.Struct(">i")
ENTRY = struct.Struct(">qhiqiqiq")
NONE = -1
"""In a field of an entry: there is no batch, or no open transaction."""


class CorruptSnapshot(ValueError):
    """The file is not a valid snapshot. An earlier snapshot and the log are used instead."""


def encode_snapshot(states: ProducerStates, batches_max: int = 1) -> bytes:
    """Encode the state of all producers, each with up to this many batches."""
    parts = list[bytes]()
    for _, entry in sorted(states.entries.items()):
        start = NONE if entry.transaction_start is None else entry.transaction_start
        # A producer without a batch still needs an entry.
        batches = entry.batches[-batches_max:] or (SentBatch(NONE, NONE, offset_delta=0, timestamp=entry.timestamp),)
        for sent in batches:
            parts.append(
                ENTRY.pack(
                    entry.producer_id,
                    entry.epoch,
                    sent.last_sequence,
                    sent.last_offset,
                    sent.offset_delta,
                    entry.timestamp,
                    entry.coordinator_epoch,
                    start,
                )
            )
    body = COUNT.pack(len(parts)) + b"".join(parts)
    return PREFIX.pack(VERSION, google_crc32c.value(body)) + body


def decode_snapshot(data: bytes, path: str) -> ProducerStates:
    """Decode a snapshot. Raises CorruptSnapshot, with the path in the message."""
    entries = dict[int, ProducerEntry]()
    for fields in ENTRY.iter_unpack(_checked_entries(data, path)):
        id_, epoch, last_sequence, last_offset, offset_delta, timestamp, coordinator_epoch, transaction_start = fields
        # Keep the last BATCHES_KEPT - 1 of the producer's batches so far, which leaves room for this one.
        earlier = entries[id_].in_epoch(epoch).batches[1 - BATCHES_KEPT :] if id_ in entries else ()
        has_batch = last_offset != NONE
        entries[id_] = ProducerEntry(
            producer_id=id_,
            epoch=epoch,
            batches=(*earlier, SentBatch(last_sequence, last_offset, offset_delta, timestamp)) if has_batch else (),
            coordinator_epoch=coordinator_epoch,
            timestamp=timestamp,
            transaction_start=None if transaction_start == NONE else transaction_start,
        )
    return ProducerStates.of(entries.values())


def _checked_entries(data: bytes, path: str) -> bytes:
    """The bytes of a snapshot's entries. Raises CorruptSnapshot if its version, its CRC or its size is wrong."""
    if len(data) < PREFIX.size + COUNT.size:
        raise CorruptSnapshot(f"{path}: it has {len(data)} bytes; it should have at least {PREFIX.size + COUNT.size}")
    version, crc = PREFIX.unpack_from(data)
    (count,) = COUNT.unpack_from(data, PREFIX.size)
    if version != VERSION:
        raise CorruptSnapshot(f"{path}: the version is {version}; it should be {VERSION}")
    actual = google_crc32c.value(data[PREFIX.size :])
    if actual != crc:
        raise CorruptSnapshot(f"{path}: the CRC is {crc:#010x}; that of the bytes after it is {actual:#010x}")
    body = data[PREFIX.size + COUNT.size :]
    if count < 0 or len(body) != count * ENTRY.size:
        raise CorruptSnapshot(
            f"{path}: it has {len(body)} bytes of entries; {count} of {ENTRY.size} bytes are announced"
        )
    return body


def snapshot_path(directory: str, offset: int) -> str:
    return join_path(directory, LogFile(offset, SNAPSHOT).name)


def snapshot_offsets(disk: Disk, directory: str) -> list[int]:
    """The offsets of all snapshots, in order."""
    return sorted(file.offset for file in log_files(disk, directory) if file.kind == SNAPSHOT and not file.stage)


def write_snapshot(disk: Disk, directory: str, offset: int, states: ProducerStates, batches_max: int = 1) -> None:
    """Write a snapshot durably. A crash leaves either the previous file or the complete new one.

    After earlier segments were deleted, the snapshot at the start of the log is the only record of their producers.
    """
    replace_file(disk, snapshot_path(directory, offset), encode_snapshot(states, batches_max))


def load_latest_snapshot(disk: Disk, directory: str, least: int, last: int) -> tuple[ProducerStates, int]:
    """Load the latest readable snapshot with an offset from `least` to `last`. Returns the state and the offset.

    If there is none, the state is empty and the offset is `least`. Unreadable snapshots are removed.
    """
    for offset in reversed(snapshot_offsets(disk, directory)):
        if least <= offset <= last:
            path = snapshot_path(directory, offset)
            try:
                return decode_snapshot(disk.read(path, 0, disk.size(path)), path), offset
            except CorruptSnapshot:
                disk.remove(path)
    return ProducerStates(), least


def decode_marker(stored: StoredBatch) -> EndTransaction | None:
    """The transaction marker in a batch of a segment, or None for other batches. Raises CorruptBatch."""
    try:
        return decode_end_of_transaction(stored.header, stored.data)
    except CorruptBatch as error:
        raise error.relocate(stored.position, stored.path) from None


def replay_batches(states: ProducerStates, batches: Iterable[StoredBatch], after: int) -> None:
    """Update the state with the batches from the offset `after` on."""
    for stored in batches:
        if stored.header.base_offset >= after and stored.header.producer_id >= 0:
            states.update(stored.header, decode_marker(stored))


def reload_producers(disk: Disk, log: LocalLog, former: ProducerStates, high_watermark: int) -> ProducerStates:
    """The state at the end of a truncated log, computed from the latest snapshot and the batches after it.

    `former` is the state before the truncation. It tells which of the remaining transactions have a marker that may not
    be replicated.
    """
    remove_stray_snapshots(disk, log)
    states, after = load_latest_snapshot(disk, log.directory, log.segments[0].base_offset, log.log_end_offset)
    replay_batches(states, log.batches_from(after), after)
    states.unreplicated |= {start: end for start, end in former.unreplicated.items() if end < log.log_end_offset}
    states.advance_high_watermark(high_watermark)
    return states


def remove_stray_snapshots(disk: Disk, log: LocalLog) -> None:
    """Remove the snapshots beyond the end of the log, durably.

    Otherwise they would be taken for the state at batches that are appended there later. Also remove those that are not
    at the start of a segment, except the latest one.
    """
    offsets = snapshot_offsets(disk, log.directory)
    bases = [segment.base_offset for segment in log.segments]
    latest = max((offset for offset in offsets if offset <= log.log_end_offset), default=None)
    within_log = [offset for offset in offsets if bases[0] <= offset <= log.log_end_offset]
    kept = [offset for offset in within_log if offset in bases or offset == latest]
    _remove(disk, log.directory, [offset for offset in offsets if offset not in kept])


def remove_all_snapshots(disk: Disk, directory: str) -> None:
    """Remove all snapshots, durably.

    The latest goes first. Without the earlier ones, it would know producers that a replay of the log does not find.
    """
    for offset in reversed(snapshot_offsets(disk, directory)):
        _remove(disk, directory, [offset])


def _remove(disk: Disk, directory: str, offsets: list[int]) -> None:
    for offset in offsets:
        disk.remove(snapshot_path(directory, offset))
    if offsets:
        disk.flush_directory(directory)
