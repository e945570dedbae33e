"""A bit that flips in the file of an index: no read, time or log end is another one, whether it is found or not."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

import pytest

from logproof.checkers.environment.disk.disk import Image, SimulatedDisk
from logproof.model.log.config import LogConfig
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.records.batch import Batch, Producer, encode, peek_header
from logproof.model.log.records.control import ControlType
from logproof.model.log.records.record import Record
from tests.model.log.logs import DIRECTORY, batch, marker, open_log

pytestmark = pytest.mark.guarantees("LOG-5")

SPARSE = LogConfig(index_interval_bytes=100)
"""About every second batch has index entries."""
TIMES = (10, 15, 10, 10, 20, 20, 19, 20, 21, 30, 5, 30)
"""Of twelve batches with a record each."""
REQUESTED = (4, 10, 11, 15, 16, 20, 21, 25, 30, 31)
AGAIN = encode(Batch(0, [Record(0, 25, b"again", b"")]))
Responses = tuple[int, list[int], list[tuple[int, int] | None]]


@cache
def write_disk(*, was_clean: bool) -> Image:
    """A disk with these batches and two aborted transactions, in the only segment or in one that another follows."""
    disk = SimulatedDisk()
    log = open_log(disk, SPARSE)
    for number, timestamp in enumerate(TIMES):
        log.append_as_leader(encode(Batch(0, [Record(0, timestamp, b"k", b"%d" % number)])), 0, 0)
    for producer in (7, 8):
        log.append_as_leader(batch(b"x", producer=Producer(producer, 0, 0), transactional=True), 0, 0)
        log.append_as_leader(batch(b"between"), 0, 0)
        log.append_as_leader(marker(ControlType.ABORT, producer), 0, 0)
    if was_clean:
        log.close()
    else:
        log.roll(0)
        log.append_as_leader(batch(b"next"), 0, 0)
        log.flush()
    return disk.image


def rotten(image: Image, ending: str) -> Iterator[tuple[tuple[int, int], SimulatedDisk]]:
    """The disk with each bit of a file of the first segment flipped, and which one it is."""
    (name,) = (path for path, _ in image if path == f"{DIRECTORY}/{0:020}{ending}")
    files = dict(image)
    data = files[name]
    assert data
    for at in range(len(data)):
        for bit in range(8):
            files[name] = data[:at] + bytes([data[at] ^ 1 << bit]) + data[at + 1 :]
            yield (at, bit), SimulatedDisk.from_image(tuple(files.items()))


def responses(log: PartitionLog) -> Responses:
    """The log end, where reads of all offsets begin, and the first record of all times."""
    reads = [log.read(offset, 1) for offset in range(log.log_end_offset)]
    times = [log.offset_for_time(timestamp) for timestamp in REQUESTED]
    return (
        log.log_end_offset,
        [peek_header(found[0]).base_offset if found else -1 for found in reads],
        [None if found is None else (found.timestamp, found.offset) for found in times],
    )


def responses_while_cut(log: PartitionLog, offset: int) -> list[Responses]:
    """The results of a log at first, after a cut at an offset, and after appends and a roll."""
    found = [responses(log)]
    log.truncate_to(offset, 0)
    found.append(responses(log))
    for _ in range(3):
        log.append_as_leader(AGAIN, 0, 0)
    log.roll(0)
    return [*found, responses(log)]


@pytest.mark.parametrize(("ending", "found"), [(".index", 448), (".timeindex", 372)])
@pytest.mark.one_by_default(".timeindex")
def test_a_flipped_bit_changes_no_result(ending: str, found: int) -> None:
    image = write_disk(was_clean=False)
    expected = responses(open_log(SimulatedDisk.from_image(image), SPARSE))
    assert (19, (10, 0), (15, 1), (20, 4)) == (expected[0], expected[2][0], expected[2][2], expected[2][4])
    rebuilt = 0
    for where, disk in rotten(image, ending):
        log = open_log(disk, SPARSE)
        assert (where, expected) == (where, responses(log))
        rebuilt += 0 in log.repairs.rebuilt_indexes
    assert found == rebuilt


@pytest.mark.deep
@pytest.mark.parametrize("offset", range(2, 16))
@pytest.mark.parametrize("ending", [".index", ".timeindex"])
def test_a_flipped_bit_changes_no_result_after_a_cut(ending: str, offset: int) -> None:
    image = write_disk(was_clean=True)
    expected = responses_while_cut(open_log(SimulatedDisk.from_image(image), SPARSE), offset)
    for where, disk in rotten(image, ending):
        log = open_log(disk, SPARSE, was_clean=True)
        assert (where, expected) == (where, responses_while_cut(log, offset))


def test_flipped_bits_of_a_transaction_index_are_found_unless_nothing_else_has_the_data() -> None:
    disks = rotten(write_disk(was_clean=True), ".txnindex")
    missed = {at for (at, _), disk in disks if not open_log(disk, SPARSE, was_clean=True).repairs.rebuilt_indexes}
    last_bytes_of_last_stable_offsets = {33, 67}
    assert last_bytes_of_last_stable_offsets == missed


@pytest.mark.parametrize("wrong", [28, 31], ids=["too early", "too late"])
def test_a_wrong_time_that_a_cut_brings_to_the_end_of_the_index_is_replaced(wrong: int) -> None:
    dense = LogConfig(index_interval_bytes=0)
    disk = SimulatedDisk()
    log = open_log(disk, dense)
    for timestamp in (10, 20, 30, 40):
        log.append_as_leader(batch(b"v", timestamp=timestamp), 0, 0)
    log.close()
    at = 12 + 7  # the last byte of the timestamp of the second entry
    path = f"{DIRECTORY}/{0:020}.timeindex"
    data = disk.read(path, 0, 36)
    assert 30 == data[at]
    disk.write(path, at, bytes([wrong]))
    log = open_log(disk, dense, was_clean=True)
    assert [] == log.repairs.rebuilt_indexes
    log.truncate_to(3, 0)
    log.roll(0)
    index = log.segments[0].time_index
    assert [(20, 1), (30, 2)] == [(index[slot].timestamp, index[slot].offset) for slot in range(len(index))]
    assert 30 == log.segments[0].max_timestamp
