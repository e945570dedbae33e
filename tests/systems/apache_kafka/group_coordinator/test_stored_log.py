"""The log of a partition is read from its folder, without changing it. Damaged ones are refused."""

from __future__ import annotations

from pathlib import Path

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.record import Record
from logproof.systems.apache_kafka.group_coordinator.stored_log import IncompleteBatch, StoredRecord, read_log

KEY = bytes.fromhex("0003000167")
"""The key of the epoch of group g."""
COMMIT = bytes.fromhex("00000001")
"""The key of a control record that commits a transaction."""


def batch(offset: int, key: bytes = KEY, **fields: bool) -> bytes:
    """A batch with one record, of producer 7."""
    return encode(Batch(offset, [Record(offset, 0, key, b"v")], producer=Producer(7, 0, -1), **fields))


def write(folder: Path, **segments: bytes) -> Path:
    """Write segments by their base offsets."""
    for name, data in segments.items():
        (folder / f"{int(name.removeprefix('at')):020}.log").write_bytes(data)
    return folder


def test_records_and_ends_of_transactions_are_read(tmp_path: Path) -> None:
    ended = batch(2, COMMIT, is_transactional=True, is_control=True)
    folder = write(tmp_path, at0=batch(0) + batch(1, is_transactional=True), at2=ended)
    found, incomplete = read_log(folder)
    assert incomplete is None
    assert found == [
        StoredRecord(0, KEY, b"v"),
        StoredRecord(1, KEY, b"v", producer_id=7),
        StoredRecord(2, "commit", None, producer_id=7),
    ]
    assert [record.group for record in found] == ["g", "g", ""]
    assert found[1].as_command() == ["0003000167", "76", 7]


def test_an_incomplete_batch_at_the_end_is_named(tmp_path: Path) -> None:
    for size in range(1, len(batch(1))):
        log = read_log(write(tmp_path, at0=batch(0) + batch(1)[:size]))
        assert (len(log.records), log.incomplete) == (1, IncompleteBatch(f"{0:020}.log", 1, size))


@pytest.mark.parametrize(
    ("damaged", "proof"),
    [(1, "another batch begins at byte 148"), (99, "its CRC is that of the 62 bytes up to the end")],
)
def test_a_false_length_is_not_taken_for_the_end(tmp_path: Path, damaged: int, proof: str) -> None:
    batches = [bytearray(batch(offset)) for offset in range(100)]
    batches[damaged][8:12] = (0x7FFFFFFF).to_bytes(4, "big")
    with pytest.raises(UserError, match=f"offset {damaged} is damaged: .* its length is 2,147,483,647, but {proof}"):
        read_log(write(tmp_path, at0=b"".join(batches)))


def test_offsets_that_go_back_are_refused(tmp_path: Path) -> None:
    with pytest.raises(UserError, match="the base offset is 1; it should be at least 3"):
        read_log(write(tmp_path, at0=batch(2) + batch(1)))
    with pytest.raises(UserError, match=r"0002\.log: overlaps the segment before it, which ends at offset 3"):
        read_log(write(tmp_path, at0=batch(2), at2=batch(2)))


def test_a_copy_with_a_segment_that_is_being_swapped_in_is_refused(tmp_path: Path) -> None:
    (tmp_path / f"{0:020}.log.swap").write_bytes(batch(0))
    with pytest.raises(
        UserError, match=r"\.swap: the cleaner was replacing segments by this one; copy the directory again"
    ):
        read_log(write(tmp_path, at1=batch(1)))


def test_an_incomplete_batch_elsewhere_is_refused(tmp_path: Path) -> None:
    with pytest.raises(UserError, match=r"0000\.log: ends within the batch at offset 1"):
        read_log(write(tmp_path, at0=batch(0) + batch(1)[:-3], at2=batch(2)))


def test_a_damaged_batch_is_refused(tmp_path: Path) -> None:
    data = bytearray(batch(0) + batch(1))
    data[-1] ^= 1
    with pytest.raises(UserError, match=r"0000\.log: the batch at offset 1 is damaged: byte \d+: the CRC is"):
        read_log(write(tmp_path, at0=bytes(data)))


def test_another_folder_is_refused(tmp_path: Path) -> None:
    (tmp_path / "server.log").write_text("a log of another kind")
    with pytest.raises(UserError, match="has no segments of a log"):
        read_log(tmp_path)
    with pytest.raises(UserError, match=r"server\.log: there is no such directory"):
        read_log(tmp_path / "server.log")


@pytest.mark.parametrize("key", [b"", b"customer-7", bytes(8)])
def test_the_log_of_another_topic_is_refused(tmp_path: Path, key: bytes) -> None:
    with pytest.raises(UserError, match=r"0000\.log: the key at offset 1 is b'.*', which names no group"):
        read_log(write(tmp_path, at0=batch(0) + batch(1, key)))
