"""Snapshots of the producers: bytes, what survives them, which are kept."""

from __future__ import annotations

import pytest

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.model.log.producers.snapshot import (
    CorruptSnapshot,
    decode_snapshot,
    encode_snapshot,
    load_latest_snapshot,
    snapshot_offsets,
    snapshot_path,
    write_snapshot,
)
from logproof.model.log.producers.state import ProducerEntry, ProducerStates, SentBatch

pytestmark = pytest.mark.guarantees("TXN-1")

STATES = ProducerStates.of(
    [
        ProducerEntry(9, 1, (), 4, 50),
        ProducerEntry(7, 2, (SentBatch(4, 9, 0, 60), SentBatch(6, 12, 1, 70)), -1, 70, 11),
    ]
)
BYTES = bytes.fromhex(
    "0001 6fcf1ba1 00000002"
    "0000000000000007 0002 00000006 000000000000000c 00000001 0000000000000046 ffffffff 000000000000000b"
    "0000000000000009 0001 ffffffff ffffffffffffffff 00000000 0000000000000032 00000004 ffffffffffffffff"
)


def test_the_bytes_are_apache_kafkas() -> None:
    data = encode_snapshot(STATES)
    assert (BYTES[:2], BYTES[6:]) == (data[:2], data[6:])


def test_a_snapshot_keeps_all_but_former_batches() -> None:
    states = decode_snapshot(encode_snapshot(STATES), "")
    assert ProducerEntry(9, 1, (), 4, 50) == states.entries[9]
    assert ProducerEntry(7, 2, (SentBatch(6, 12, 1, 70),), -1, 70, 11) == states.entries[7]
    assert ({11: 7}, {}) == (states.ongoing, states.unreplicated)


GOOD = encode_snapshot(STATES)


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"", "it has 0 bytes; it should have at least 10"),
        (GOOD[:9], "it has 9 bytes; it should have at least 10"),
        (b"\0\2" + GOOD[2:], "the version is 2; it should be 1"),
        (GOOD[:-1], "the CRC is 0x"),
        (GOOD + b"\0", "the CRC is 0x"),
    ],
)
def test_a_snapshot_that_is_torn_is_refused(data: bytes, message: str) -> None:
    with pytest.raises(CorruptSnapshot) as caught:
        decode_snapshot(data, "t-0/7.snapshot")
    assert str(caught.value).startswith(f"t-0/7.snapshot: {message}")


def test_each_flipped_bit_is_refused() -> None:
    for at in range(8 * len(GOOD)):
        flipped = bytearray(GOOD)
        flipped[at // 8] ^= 1 << at % 8
        with pytest.raises(CorruptSnapshot):
            decode_snapshot(bytes(flipped), "")


def test_the_latest_snapshot_that_can_be_read_is_taken() -> None:
    disk = SimulatedDisk()
    disk.make_directory("t-0")
    for offset, epoch in ((0, 1), (5, 2), (8, 3), (12, 4)):
        write_snapshot(disk, "t-0", offset, ProducerStates.of([ProducerEntry(7, epoch)]))
    disk.write(snapshot_path("t-0", 8), 0, b"\1")
    states, offset = load_latest_snapshot(disk, "t-0", 1, 10)
    assert (2, 5, [0, 5, 12]) == (states.entries[7].epoch, offset, snapshot_offsets(disk, "t-0"))
    assert (ProducerStates(), 6) == load_latest_snapshot(disk, "t-0", 6, 10)


@pytest.mark.parametrize(("batches_max", "last_offsets"), [(1, [6]), (5, [2, 3, 4, 5, 6])])
def test_a_snapshot_has_as_many_batches_of_a_producer_as_the_config_says(batches_max, last_offsets):
    sent = tuple(SentBatch(offset, offset, 0, 9) for offset in range(2, 7))
    states = ProducerStates.of([ProducerEntry(7, 1, sent, timestamp=9), ProducerEntry(8, 2)])
    found = decode_snapshot(encode_snapshot(states, batches_max), "x").entries
    assert ([it.last_offset for it in found[7].batches], found[8]) == (last_offsets, states.entries[8])
