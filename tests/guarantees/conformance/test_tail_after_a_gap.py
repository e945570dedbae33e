"""The CRC does not cover the offset of a batch. A crash can tear it, also just after a gap of compaction."""

import pytest

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.model.log.config import LogConfig
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.corruption import DamagedLog
from logproof.model.log.records.record import Record


def batch_at(offset):
    return encode(Batch(offset, [Record(offset, 0, b"k", b"v")], 0))


def open_with_tail(offset):
    """The flushed batches are at 0 and 5."""
    disk = SimulatedDisk()
    log = PartitionLog.open(disk, "t-0", LogConfig(), 0)
    log.append_as_follower(batch_at(0) + batch_at(5), 0)
    log.flush()
    disk.write(log.segments[-1].log_path, log.size_bytes, batch_at(offset))
    return PartitionLog.open(disk, "t-0", LogConfig(), 0)


def test_a_batch_whose_offset_was_never_written_is_cut():
    assert open_with_tail(0).log_end_offset == 6


def test_a_batch_that_would_fit_without_the_gap_is_not_cut():
    with pytest.raises(DamagedLog, match="was flushed"):
        open_with_tail(2)
