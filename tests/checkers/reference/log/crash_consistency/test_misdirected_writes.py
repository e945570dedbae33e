"""Writes that land in another place: the log notices them, but for two kinds that it can't notice."""

from __future__ import annotations

import pytest

from logproof.checkers.environment.choices import Choice, choices_from_record
from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.checkers.environment.disk.medium import Medium
from logproof.checkers.reference.log.crash_consistency.misdirected_writes import BATCH_BYTES, misdirected_writes
from logproof.checkers.reference.log.crash_consistency.operations import Operation, Program
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.recovery import recovery
from logproof.model.log.recovery.recovery import LogLoader
from tests.model.log.logs import SIZE, SMALL, batch, content, values

APPEND, ROLL, FLUSH = Operation.APPEND, Operation.ROLL, Operation.FLUSH
FLUSHED = (APPEND, APPEND, FLUSH)


@pytest.mark.parametrize(("sector_bytes", "noticed", "intact"), [(512, 93, 43), (BATCH_BYTES, 121, 43)])
@pytest.mark.one_by_default
def test_after_a_flush_each_misdirected_write_is_noticed_or_harmless(
    sector_bytes: int, noticed: int, intact: int
) -> None:
    found = misdirected_writes(1, sector_bytes, FLUSHED)
    assert (11, noticed, intact, []) == (found.programs, found.noticed, found.intact, found.findings)


def test_a_batch_that_lands_on_an_unflushed_one_leaves_a_gap_like_that_of_compaction() -> None:
    found = misdirected_writes(1, BATCH_BYTES, (APPEND,), (APPEND, ROLL, FLUSH))
    gap = "batches 0-1 (epoch 0) are missing, which the log start offset 0 does not exclude"
    assert [f"append, append; operation 17 lands in place 1: {gap}"] == found.findings


def test_a_batch_of_another_partition_at_a_fitting_offset_is_not_noticed() -> None:
    disk = SimulatedDisk(Medium(sector_bytes=SIZE))
    mine, other = (PartitionLog.open(disk, name, SMALL, 0) for name in ("orders-0", "orders-1"))
    mine.append_as_leader(batch(b"m"), 0, 0)
    disk.choices = choices_from_record([Choice("place of a misdirected write", 5, 1)])
    disk.misdirect_at = disk.operations + 6  # Five operations store the leader epoch.
    other.append_as_leader(batch(b"o"), 0, 0)
    assert [b"o"] == values(content(mine))
    assert [b"o"] == values(content(PartitionLog.open(SimulatedDisk.from_image(disk.image), "orders-0", SMALL, 0)))


@pytest.mark.deep
@pytest.mark.parametrize("sector_bytes", [512, BATCH_BYTES, 1])
@pytest.mark.parametrize("prepared", [FLUSHED, (APPEND, ROLL, *FLUSHED)])
def test_after_longer_programs_with_a_flush_each_one_is_noticed_too(prepared: Program, sector_bytes: int) -> None:
    assert [] == misdirected_writes(1, sector_bytes, prepared).findings


def test_a_recovery_that_cuts_whatever_is_wrong_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recovery, "why_not_torn", lambda *_, **__: "")
    monkeypatch.setattr(LogLoader, "_check_end", lambda *_: None)
    found = misdirected_writes(1, BATCH_BYTES, FLUSHED, (APPEND,))
    assert "batches 0-1 (epoch 0), 2-3 (epoch 0) are missing" in found.findings[0]
