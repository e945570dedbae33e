"""The log of a partition: appending, bounds, reading, what it costs. Crashes are enumerated elsewhere."""

from __future__ import annotations

import pytest

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.model.log.config import CleanupPolicy, LogConfig
from logproof.model.log.indexes.time_index import TimestampOffset
from logproof.model.log.indexes.transaction_index import AbortedTransaction
from logproof.model.log.partition_log import Appended, Isolation, OffsetOutOfRange, PartitionLog
from logproof.model.log.producers.state import InvalidProducerEpoch, OutOfOrderSequence
from logproof.model.log.records.batch import Batch, CorruptBatch, Producer, encode, peek_header
from logproof.model.log.records.control import ControlType
from logproof.model.log.records.record import Record
from logproof.model.log.validation import InvalidRecord, UnexpectedOffset
from tests.model.log.logs import (
    SIZE,
    SMALL,
    again,
    base_offsets,
    batch,
    content,
    leader_batch,
    make_log,
    marker,
    open_log,
    values,
)

pytestmark = pytest.mark.guarantees("LOG-1")

LARGE = LogConfig()


def entries(log: PartitionLog) -> list[tuple[int, int]]:
    """The leader epochs and their first offsets."""
    return [(entry.epoch, entry.start_offset) for entry in log.epochs.entries]


# --------------------------------------------------------------------------------------------------------------- append


def test_a_leader_sets_offsets_and_epoch() -> None:
    log = open_log(SimulatedDisk())
    assert Appended(0, 2) == log.append_as_leader(batch(b"a", b"b", b"c"), 4, 0)
    assert Appended(3, 3) == log.append_as_leader(batch(b"d"), 5, 0)
    headers = [peek_header(data) for data in content(log)]
    assert [(0, 4), (3, 5)] == [(header.base_offset, header.leader_epoch) for header in headers]
    assert [b"a", b"b", b"c", b"d"] == values(content(log))
    assert [(4, 0), (5, 3)] == entries(log)


def test_a_follower_keeps_offsets_and_epochs_and_takes_gaps() -> None:
    log = open_log(SimulatedDisk())
    sent = [leader_batch(0, epoch=1), leader_batch(5, epoch=1, last_offset=9), leader_batch(10, epoch=3)]
    assert Appended(0, 10) == log.append_as_follower(b"".join(sent), 0)
    assert (sent, [(1, 0), (3, 10)]) == (content(log), entries(log))
    assert log.append_as_follower(b"", 0) is None


@pytest.mark.parametrize(
    ("sent", "message"),
    [
        ([leader_batch(2)], "the next batch has offset 2 and leader epoch 0; they must be at least 3 and 0"),
        (
            [leader_batch(4), leader_batch(3)],
            "the next batch has offset 3 and leader epoch 0; they must be at least 5 and",
        ),
        (
            [leader_batch(3, epoch=2), leader_batch(4, epoch=1)],
            "the next batch has offset 4 and leader epoch 1; they must be at least 4 and 2",
        ),
    ],
)
def test_a_follower_takes_nothing_of_what_does_not_follow(sent: list[bytes], message: str) -> None:
    log, _ = make_log(3)
    with pytest.raises(UnexpectedOffset, match=message):
        log.append_as_follower(b"".join(sent), 0)
    assert (3, [(0, 0)]) == (log.log_end_offset, entries(log))


@pytest.mark.parametrize("cut", range(1, 2 * SIZE + 1))
def test_a_follower_takes_the_whole_batches_of_a_response_that_ends_inside_of_one(cut: int) -> None:
    sent = [leader_batch(offset) for offset in range(3)]
    log = open_log(SimulatedDisk(), LARGE)
    whole = sent[: (3 * SIZE - cut) // SIZE]
    assert (Appended(0, len(whole) - 1) if whole else None) == log.append_as_follower(b"".join(sent)[:-cut], 0)
    assert (whole, len(whole)) == (content(log), log.log_end_offset)


def test_a_follower_takes_nothing_if_a_whole_batch_is_not_right() -> None:
    log, _ = make_log(3)
    with pytest.raises(CorruptBatch, match=f"byte {SIZE + 17}: the CRC is"):
        log.append_as_follower(leader_batch(3) + leader_batch(4)[:-1] + b"?", 0)
    assert 3 == log.log_end_offset


@pytest.mark.parametrize(
    ("data", "epoch", "message"),
    [
        (batch(b"a") + batch(b"b"), 1, "batches must be appended one by one"),
        (encode(Batch(0, [Record(1, 0, None, b"")])), 1, "1 records for 2 offsets; a new batch must not have gaps"),
        (encode(Batch(0, [], last_offset=0, max_timestamp=0)), 1, "0 records for 1 offsets"),
        (batch(bytes(400)), 1, "segment_bytes is 250"),
        (batch(b"a"), 0, "the leader epoch is 0; it must be at least 1"),
    ],
)
def test_a_leader_refuses_what_no_producer_may_send(data: bytes, epoch: int, message: str) -> None:
    log, _ = make_log(1, epoch=1)
    with pytest.raises(InvalidRecord, match=message):
        log.append_as_leader(data, epoch, 0)
    assert 1 == log.log_end_offset


def test_a_leader_refuses_a_batch_over_the_limit() -> None:
    log = open_log(SimulatedDisk(), LogConfig(max_message_bytes=100))
    with pytest.raises(InvalidRecord, match="max_message_bytes is 100"):
        log.append_as_leader(batch(bytes(100)), 0, 0)


def test_a_compacted_log_takes_no_record_without_a_key() -> None:
    log = open_log(SimulatedDisk(), LogConfig(cleanup_policy=CleanupPolicy.COMPACT))
    with pytest.raises(InvalidRecord, match="a record has no key"):
        log.append_as_leader(batch(b"a"), 0, 0)
    log.append_as_leader(encode(Batch(0, [Record(0, 0, b"k", b"v")])), 0, 0)
    log.append_as_leader(marker(ControlType.COMMIT, 7), 0, 0)


def test_a_flipped_bit_is_refused() -> None:
    log = open_log(SimulatedDisk())
    with pytest.raises(CorruptBatch, match="CRC"):
        log.append_as_leader(batch(b"a")[:-1] + b"?", 0, 0)


def test_a_late_copy_of_a_marker_is_refused_and_the_transaction_goes_on() -> None:
    log = open_log(SimulatedDisk(), LARGE)
    end = marker(ControlType.ABORT, 7, epoch=1)
    log.append_as_leader(batch(b"first", producer=Producer(7, 0, 0), transactional=True), 0, 0)
    log.append_as_leader(end, 0, 0, transaction_version=2)
    log.append_as_leader(batch(b"second", producer=Producer(7, 1, 0), transactional=True), 0, 0)
    for version in (None, 2):
        with pytest.raises(InvalidProducerEpoch):
            log.append_as_leader(end, 0, 0, transaction_version=version)
    assert ({2: 7}, 3) == (log.producers.ongoing, log.log_end_offset)


def test_a_duplicate_gets_a_response_with_its_former_offsets() -> None:
    log = open_log(SimulatedDisk(), LARGE)
    log.append_as_leader(batch(b"before"), 0, 0)
    first = batch(b"a", b"b", producer=Producer(7, 0, 0))
    log.append_as_leader(first, 0, 0)
    log.append_as_leader(batch(b"c", producer=Producer(7, 0, 2)), 0, 0)
    assert Appended(1, 2, is_duplicate=True) == log.append_as_leader(first, 0, 0)
    assert 4 == log.log_end_offset
    with pytest.raises(OutOfOrderSequence):
        log.append_as_leader(batch(b"d", producer=Producer(7, 0, 4)), 0, 0)


def test_duplicates_are_known_after_a_crash_and_after_a_roll() -> None:
    log, disk = make_log(0)
    sent = [batch(b"%d" % at, producer=Producer(7, 0, at)) for at in range(5)]
    for data in sent:
        log.append_as_leader(data, 0, 0)
    assert 2 == len(log.segments)
    reopened = again(disk)
    assert [Appended(at, at, is_duplicate=True) for at in (3, 4)] == [
        reopened.append_as_leader(data, 0, 0) for data in sent[3:]
    ]


def test_offsets_that_lie_too_far_apart_begin_a_segment() -> None:
    log = open_log(SimulatedDisk(), LARGE)
    log.append_as_follower(leader_batch(0), 0)
    log.append_as_follower(leader_batch(2**31), 0)
    log.append_as_follower(leader_batch(2**40), 0)
    assert [0, 2**31, 2**40] == [segment.base_offset for segment in log.segments]
    assert [2**31] == base_offsets(log.read(5, 1))


# ----------------------------------------------------------------------------------------------------------------- read


def test_a_read_starts_with_the_batch_that_holds_the_offset() -> None:
    log = open_log(SimulatedDisk(), LARGE)
    for value in (b"a", b"b"):
        log.append_as_leader(batch(*[value] * 3), 0, 0)
    assert [[0, 3], [0, 3], [3], []] == [base_offsets(log.read(offset, 1000)) for offset in (0, 2, 3, 6)]


def test_a_read_returns_at_least_one_batch_and_otherwise_at_most_the_requested_bytes() -> None:
    log, _ = make_log(10)
    size = len(content(log)[0])
    wanted = (0, 1, size, 2 * size - 1, 2 * size, 100 * size)
    assert [1, 1, 1, 1, 2, 10] == [len(log.read(0, bytes_max)) for bytes_max in wanted]


def test_a_read_outside_of_the_log_is_refused() -> None:
    log, _ = make_log(3)
    log.advance_high_watermark(3)
    log.delete_records_before(1)
    for offset in (0, 4):
        with pytest.raises(OffsetOutOfRange, match=rf"offset {offset} is read; the log has 1\.\.3"):
            log.read(offset, 1000)


def test_readers_stop_at_their_bound() -> None:
    log = open_log(SimulatedDisk(), LARGE)
    log.append_as_leader(batch(b"a"), 0, 0)
    log.append_as_leader(batch(b"b", producer=Producer(7, 0, 0), transactional=True), 0, 0)
    log.append_as_leader(batch(b"c"), 0, 0)
    log.append_as_leader(batch(b"d"), 0, 0)
    log.advance_high_watermark(3)
    read = {isolation: base_offsets(log.read(0, 1000, isolation)) for isolation in Isolation}
    assert {
        Isolation.LOG_END: [0, 1, 2, 3],
        Isolation.HIGH_WATERMARK: [0, 1, 2],
        Isolation.TRANSACTIONS_COMMITTED: [0],
    } == read


def test_a_batch_that_reaches_past_the_bound_is_not_read() -> None:
    log = open_log(SimulatedDisk())
    log.append_as_leader(batch(b"a"), 0, 0)
    log.append_as_leader(batch(b"b", b"c"), 0, 0)
    log.advance_high_watermark(2)
    assert [0] == base_offsets(log.read(0, 1000, Isolation.HIGH_WATERMARK))


def test_the_last_stable_offset_passes_a_transaction_once_its_marker_is_replicated() -> None:
    log = open_log(SimulatedDisk(), LARGE)
    log.append_as_leader(batch(b"a", producer=Producer(7, 0, 0), transactional=True), 0, 0)
    log.append_as_leader(batch(b"b"), 0, 0)
    stable = list[int]()
    log.advance_high_watermark(2)
    stable.append(log.last_stable_offset)
    log.append_as_leader(marker(ControlType.ABORT, 7), 0, 0)
    stable.append(log.last_stable_offset)
    log.advance_high_watermark(3)
    stable.append(log.last_stable_offset)
    assert [0, 0, 3] == stable


def test_aborted_transactions_are_found_across_segments_and_after_a_crash() -> None:
    log, disk = make_log(0)
    for id_ in (7, 8):
        log.append_as_leader(batch(b"x", producer=Producer(id_, 0, 0), transactional=True), 0, 0)
    for _ in range(4):
        log.append_as_leader(batch(b"y"), 0, 0)
    log.append_as_leader(marker(ControlType.ABORT, 8), 0, 0)
    log.append_as_leader(marker(ControlType.COMMIT, 7), 0, 0)
    log.append_as_leader(batch(b"z", producer=Producer(8, 0, 1), transactional=True), 0, 0)
    log.append_as_leader(marker(ControlType.ABORT, 8), 0, 0)
    first, second = AbortedTransaction(8, 1, 6, 0), AbortedTransaction(8, 8, 9, 10)
    for found in (log, again(disk)):
        ranges = ((0, 10), (7, 10), (0, 8), (0, 1), (2, 3))
        assert [[first, second], [second], [first], [], [first]] == [
            found.aborted_transactions(start, end) for start, end in ranges
        ]


def test_an_abort_that_was_written_before_an_earlier_transaction_ended_is_found() -> None:
    log = open_log(SimulatedDisk(), LARGE)
    for id_ in (7, 8):
        log.append_as_leader(batch(b"x", producer=Producer(id_, 0, 0), transactional=True), 0, 0)
    for id_ in (8, 7):
        log.append_as_leader(marker(ControlType.ABORT, id_), 0, 0)
    found = [(entry.producer_id, entry.last_stable_offset) for entry in log.aborted_transactions(0, 2)]
    assert [(8, 0), (7, 4)] == found


def test_the_offset_of_a_time_is_found_within_the_bound_and_past_the_start() -> None:
    log = open_log(SimulatedDisk(), SMALL)
    for timestamp in (50, 10, 40, 20, 60, 30):
        log.append_as_leader(batch(b"a", timestamp=timestamp), 0, 0)
    assert 2 == len(log.segments)
    log.advance_high_watermark(4)
    assert TimestampOffset(50, 0) == log.offset_for_time(11)
    assert TimestampOffset(60, 4) == log.offset_for_time(51)
    assert log.offset_for_time(51, Isolation.HIGH_WATERMARK) is None
    assert log.offset_for_time(61) is None
    log.delete_records_before(1)
    assert TimestampOffset(40, 2) == log.offset_for_time(31)
    assert TimestampOffset(60, 4) == log.offset_for_time(45)


# -------------------------------------------------------------------------------------------------------- what it costs


def test_an_append_is_one_write_and_a_flush_also_keeps_the_recovery_point() -> None:
    log, disk = make_log(1, LARGE)
    log.flush()
    disk.counts.clear()
    log.append_as_leader(batch(b"x"), 0, 0)
    assert {"write": 1} == disk.counts
    log.flush()
    assert {"write": 2, "flush": 2, "create": 1, "rename": 1, "flush_directory": 1} == disk.counts
    disk.counts.clear()
    log.flush()
    assert {"flush": 1} == disk.counts
