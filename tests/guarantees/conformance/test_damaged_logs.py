"""What no crash has done to a log: it is refused, and every byte stays as it was."""

from __future__ import annotations

import struct
import zlib

import pytest

from logproof.checkers.environment.disk.disk import Image, SimulatedDisk
from logproof.model.log.disk.checkpoints import CorruptCheckpoint
from logproof.model.log.log_directory import LogDirectory
from logproof.model.log.records.corruption import DamagedLog
from tests.model.log.logs import SIZE, SMALL, batch, content, leader_batch, make_log, open_log, without

pytestmark = pytest.mark.guarantees("LOG-4")

FIRST, SECOND = (f"orders-0/{offset:020}.log" for offset in (0, 3))
RECOVERY_POINT = "recovery-point-offset-checkpoint"
EPOCHS = "orders-0/leader-epoch-checkpoint"


def message(magic: int, offset: int) -> bytes:
    """A message of format 0 or 1: offset, length, CRC-32 of the rest, magic, attributes, timestamp, key, value."""
    timestamp = struct.pack(">q", 1_480_000_000_000 + offset) if magic else b""
    body = struct.pack(">bb", magic, 0) + timestamp + struct.pack(">i", -1) + struct.pack(">i", 3) + b"old"
    return struct.pack(">qiI", offset, 4 + len(body), zlib.crc32(body)) + body


def change_file(image: Image, path: str, data: bytes | None) -> Image:
    """The disk with other content in a file, or without it."""
    kept = [entry for entry in image if entry[0] != path]
    return tuple(sorted([*kept, *([] if data is None else [(path, data)])], key=lambda entry: entry[0]))


def refusal_of(image: Image, *, was_clean: bool = False) -> str:
    """Why a log is refused, which is left as it is."""
    disk = SimulatedDisk.from_image(image)
    with pytest.raises((DamagedLog, CorruptCheckpoint)) as caught:
        open_log(disk, was_clean=was_clean)
    assert image == disk.image
    return str(caught.value)


@pytest.mark.parametrize("was_clean", [False, True])
@pytest.mark.parametrize("recovery_point", [None, 0, 3, 6])
@pytest.mark.parametrize("magic", [0, 1])
def test_a_log_that_began_before_apache_kafka_0_11_is_left_alone(
    magic: int, recovery_point: int | None, *, was_clean: bool
) -> None:
    old = b"".join(message(magic, offset) for offset in range(3))
    new = b"".join(leader_batch(offset) for offset in range(3, 6))
    image: Image = (("orders-0", None), (FIRST, old), (SECOND, new))
    if recovery_point is not None:
        image = (*image, (RECOVERY_POINT, b"0\n1\norders 0 %d\n" % recovery_point))
    assert f"these are messages of format {magic}, from before Apache Kafka 0.11" in refusal_of(
        image, was_clean=was_clean
    )


@pytest.mark.parametrize("is_first_right", [False, True])
@pytest.mark.parametrize("magic", [0, 1])
def test_messages_of_old_formats_at_the_end_of_a_log_are_never_taken_to_be_torn(
    magic: int, *, is_first_right: bool
) -> None:
    old = bytearray(message(magic, 1) + message(magic, 2))
    old[-1 if is_first_right else 20] ^= 1
    image: Image = (("orders-0", None), (FIRST, leader_batch(0) + old), (RECOVERY_POINT, b"0\n1\norders 0 0\n"))
    assert f"format {magic}" in refusal_of(image)


def test_messages_of_a_later_format_are_left_alone() -> None:
    later = bytearray(leader_batch(1))
    later[16] = 3
    image: Image = (("orders-0", None), (FIRST, leader_batch(0) + later), (RECOVERY_POINT, b"0\n1\norders 0 0\n"))
    assert "format 3 is not known here" in refusal_of(image)


@pytest.mark.parametrize("byte", [0, 7, 8, 11, 16, 17, 21, 40, 60, SIZE - 1])
def test_no_batch_that_was_flushed_is_cut(byte: int) -> None:
    """The offset, which the CRC does not cover, may also be that of the next one."""
    log, disk = make_log(5)
    log.flush()
    log.append_as_leader(batch(b"5"), 0, 0)
    data = bytearray(dict(disk.image)[SECOND] or b"")
    data[SIZE + byte] ^= 0x80 if byte != 7 else 1
    assert "all before offset 5 was flushed" in refusal_of(change_file(disk.image, SECOND, bytes(data)))


def test_an_offset_that_is_not_right_is_seen_in_the_last_batch_too() -> None:
    log, disk = make_log(5)
    log.flush()
    data = bytearray(dict(disk.image)[SECOND] or b"")
    data[SIZE + 7] = 9
    problem = f"byte {SIZE} of {SECOND}: the base offset is 9; it should be 4, or the 5 at which the log ended once"
    assert refusal_of(change_file(disk.image, SECOND, bytes(data))).startswith(problem)


def test_a_segment_that_others_follow_is_never_cut() -> None:
    """Although nothing tells what was flushed: a log flushes each segment before the next one is begun."""
    _, disk = make_log(9)
    data = bytearray(dict(disk.image)[FIRST] or b"")
    data[SIZE + 30] ^= 1
    image = without(disk.image, RECOVERY_POINT).image
    assert "another segment follows" in refusal_of(change_file(image, FIRST, bytes(data)))


@pytest.mark.parametrize(
    ("end", "is_torn"),
    [
        (leader_batch(4)[:-1], True),
        (leader_batch(4)[:5], True),
        (bytes(200), True),
        (b"?" + leader_batch(4)[1:], False),
        (leader_batch(4)[:-1] + b"?", False),
        (leader_batch(4)[:30] + b"?" + leader_batch(4)[31:] + leader_batch(5), False),
        (b"hello, this is no batch, but a text of more than 61 bytes, which is the length of a header", False),
    ],
)
def test_without_a_recovery_point_only_what_ends_too_early_is_cut(end: bytes, *, is_torn: bool) -> None:
    log, disk = make_log(4)
    image = without(change_file(disk.image, SECOND, leader_batch(3, b"3") + end), RECOVERY_POINT).image
    if is_torn:
        found = open_log(SimulatedDisk.from_image(image))
        assert (content(log), len(end)) == (content(found), found.repairs.cut_bytes)
    else:
        refusal_of(image)


def test_a_length_that_is_not_right_does_not_hide_the_batches_after_it() -> None:
    _, disk = make_log(6)
    data = bytearray(dict(disk.image)[SECOND] or b"")
    data[SIZE + 9] = 1
    image = without(change_file(disk.image, SECOND, bytes(data)), RECOVERY_POINT).image
    assert f"{RECOVERY_POINT} has no entry for this log" in refusal_of(image)


@pytest.mark.parametrize("left", [0, SIZE, 2 * SIZE])
def test_a_log_that_ends_before_where_it_was_flushed_is_refused(left: int) -> None:
    log, disk = make_log(6)
    log.flush()
    image = change_file(disk.image, SECOND, (dict(disk.image)[SECOND] or b"")[:left])
    found = f"byte {left} of {SECOND}: the end offset of the log is {3 + left // SIZE}; it should be at least 6"
    assert refusal_of(image).startswith(found)


@pytest.mark.parametrize("lost", [0, 3, 6])
def test_a_segment_that_is_gone_is_missed(lost: int) -> None:
    log, disk = make_log(9)
    log.flush()
    assert "orders-0/" in refusal_of(change_file(disk.image, f"orders-0/{lost:020}.log", None))


def test_an_empty_segment_that_others_follow_misses_nothing() -> None:
    """A cut at a gap that compaction has left ends with a new segment."""
    base = f"orders-0/{0:020}"
    empty = tuple((f"{base}.{kind}", b"") for kind in ("index", "log", "timeindex"))
    log = open_log(SimulatedDisk.from_image((("orders-0", None), *empty, (SECOND, leader_batch(3)))))
    assert ([leader_batch(3)], 4) == (content(log), log.log_end_offset)


def test_a_clean_shutdown_is_not_believed_in_if_the_log_ends_elsewhere() -> None:
    log, disk = make_log(6)
    log.close()
    data = (dict(disk.image)[SECOND] or b"")[:-1]
    assert "all before offset 6 was flushed" in refusal_of(change_file(disk.image, SECOND, data), was_clean=True)


def test_one_log_that_is_refused_leaves_all_logs_of_a_disk_as_they_are() -> None:
    disk = SimulatedDisk()
    logs = LogDirectory(disk, "", SMALL, 0)
    logs.close()
    filled_disk = SimulatedDisk.from_image((*disk.image, *make_log(2)[1].image[:1], (FIRST, message(1, 0))))
    before = filled_disk.image
    with pytest.raises(DamagedLog, match="messages of format 1"):
        LogDirectory(filled_disk, "", SMALL, 0)
    assert before == filled_disk.image


# ------------------------------------------------------------------------------------------------------- leader epochs


def with_epochs(*, was_clean: bool = False) -> Image:
    """A log of two batches of each of the epochs 0, 1 and 2, in segments of three batches."""
    log, disk = make_log(0)
    for offset in range(6):
        log.append_as_leader(batch(b"%d" % offset), offset // 2, 0)
    if was_clean:
        log.close()
    else:
        log.flush()
    return disk.image


@pytest.mark.parametrize("was_clean", [False, True])
@pytest.mark.parametrize("left", [None, b"", b"0\n0\n", b"0\n1\n2 4\n", b"0\n2\n1 2\n2 4\n"])
def test_leader_epochs_that_are_lost_are_read_from_the_batches(left: bytes | None, *, was_clean: bool) -> None:
    """Although the recovery point lies past the first segment."""
    disk = SimulatedDisk.from_image(change_file(with_epochs(was_clean=was_clean), EPOCHS, left))
    log = open_log(disk, was_clean=was_clean)
    assert [(0, 0), (1, 2), (2, 4)] == [(entry.epoch, entry.start_offset) for entry in log.epochs.entries]
    assert [2, 4, 6] == [end.end_offset for epoch in range(3) if (end := log.end_offset_for_epoch(epoch))]
    assert log.repairs.epochs_restored
    assert not open_log(SimulatedDisk.from_image(disk.image)).repairs.epochs_restored


@pytest.mark.parametrize("was_clean", [False, True])
@pytest.mark.parametrize("wrong", [b"0 0\n1 1\n2 4\n", b"0 0\n1 3\n2 4\n", b"0 0\n1 2\n3 4\n", b"0 0\n1 2\n2 5\n"])
def test_leader_epochs_that_contradict_the_batches_are_refused(wrong: bytes, *, was_clean: bool) -> None:
    image = change_file(with_epochs(was_clean=was_clean), EPOCHS, b"0\n3\n" + wrong)
    assert refusal_of(image, was_clean=was_clean).startswith(f"{EPOCHS}: offset ")


def test_epochs_that_fall_are_not_read_from_the_batches() -> None:
    image = change_file(with_epochs(), EPOCHS, None)
    data = bytearray(dict(image)[FIRST] or b"")
    data[15] = 7
    disk = SimulatedDisk.from_image(change_file(image, FIRST, bytes(data)))
    with pytest.raises(
        ValueError, match=rf"byte {SIZE + 12} of {FIRST}: the leader epoch is 0; it should be at least 7"
    ):
        open_log(disk)


def test_epochs_without_records_of_old_versions_are_dropped() -> None:
    """Apache Kafka kept an epoch whose leader wrote nothing, with the offset at which the next one starts."""
    disk = SimulatedDisk.from_image(change_file(make_log(2, epoch=2)[1].image, EPOCHS, b"0\n3\n0 0\n1 0\n2 0\n"))
    assert [(2, 0)] == [(entry.epoch, entry.start_offset) for entry in open_log(disk).epochs.entries]
