"""Situations in which a fuzzer of logs once accused the correct reference, or found a fault in it."""

from dataclasses import replace

import pytest

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.checkers.reference.log.crash_consistency.recovered_log import RecoveredLog, Recovery
from logproof.checkers.reference.log.fuzzers.crash_sweeps import CrashSweepDriver
from logproof.checkers.reference.log.fuzzers.text_files import read_checkpoint, read_directory_name
from logproof.checkers.reference.log.fuzzers.variants import REFUSED, result_or_refusal
from logproof.model.log.config import CleanupPolicy
from logproof.model.log.disk.checkpoints import CorruptCheckpoint, parse_offsets
from logproof.model.log.disk.file_names import TopicPartition, parse_topic_partition
from logproof.model.log.producers.snapshot import snapshot_offsets
from logproof.model.log.records.batch import Producer
from tests.checkers.reference.named_choices import harness_with
from tests.model.log.logs import DIRECTORY, SIZE, SMALL, again, base_offsets, batch, content, leader_batch, make_log

LAST_OFFSET_DELTA_AT = 23


def test_both_readers_accept_a_line_break_in_the_name_of_a_directory():
    assert read_directory_name("a\nb-1") == parse_topic_partition("data/a\nb-1") == TopicPartition("a\nb", 1)


@pytest.mark.parametrize(
    ("data", "expected"),
    [(b"0\n1\nt\t0\t17\n", {TopicPartition("t", 0): 17}), (b"0,0\n", REFUSED)],
    ids=["a tab separates words", "a comma does not end a line"],
)
def test_both_readers_agree_on_a_checkpoint(data, expected):
    assert read_checkpoint(data) == expected
    assert result_or_refusal(CorruptCheckpoint, parse_offsets, data, "a checkpoint") == expected


def test_a_torn_header_after_a_gap_is_cut_near_the_largest_offset():
    start = 2**63 - 1000
    config = replace(SMALL, cleanup_policy=CleanupPolicy.COMPACT_DELETE)
    log, disk = make_log(0, config)
    log.truncate_fully_and_start_at(start, now=0)
    log.append_as_follower(leader_batch(start) + leader_batch(start + 3), now=0)
    log.flush()
    log.append_as_follower(leader_batch(start + 4), now=0)
    disk.write(log.segments[-1].log_path, 2 * SIZE + LAST_OFFSET_DELTA_AT, b"\x01")  # its last offset overflows

    recovered = again(disk, config)

    assert f"base offset is {start + 4}" in recovered.repairs.cut_reason
    assert base_offsets(content(recovered)) == [start, start + 3]


def disks_while_emptying(disk, log):
    """Empty a log. Returns a copy of its disk for each state in which a failure could leave the files."""
    images = []
    disk.watch = lambda _point: images.append(disk.image)
    log.truncate_fully_and_start_at(log.log_end_offset + 1, now=0)
    disk.watch = None
    return [SimulatedDisk.from_image(image) for image in dict.fromkeys(images)]


def test_a_log_recovers_from_a_failure_between_the_removals_of_two_snapshots():
    log, disk = make_log(0)
    for producer in (Producer(7, 0, 0), None):
        log.append_as_leader(batch(b"v", producer=producer), 0, now=0)
        log.roll(now=0)
    log.advance_high_watermark(2)
    log.delete_records_before(1)
    log.apply_retention(now=0)
    assert log.segments[0].base_offset == 1  # only the snapshots know the producer
    assert snapshot_offsets(disk, DIRECTORY) == [1, 2]

    (halfway,) = (one for one in disks_while_emptying(disk, log) if len(snapshot_offsets(one, DIRECTORY)) == 1)

    assert isinstance(Recovery(DIRECTORY, SMALL, now=0).recover(halfway.image), RecoveredLog)


def test_a_log_that_is_being_emptied_may_forget_a_transaction_whose_records_are_deleted():
    driver = CrashSweepDriver(harness_with({}))
    clients = driver.program.clients
    log = driver.subject.log
    for producer_id in (clients.transactional[0], None, None):  # all with the same key
        clients.append(clients.next_batch(producer_id))
        driver.program.roll()
    log.advance_high_watermark(3)
    log.delete_records_before(1)

    disks = disks_while_emptying(driver.subject.disk, log)

    recovered = [again(disk, log.config) for disk in disks]
    with_all_records = [one for one in recovered if base_offsets(content(one)) == [1, 2]]
    assert {bool(one.producers.ongoing) for one in with_all_records} == {True, False}
    driver.go_on_with(disks, old_end=3)
