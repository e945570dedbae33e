"""Damaged logs are repaired or refused, and what would lose records is found."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.checkers.reference.log.crash_consistency.random_damage import wrong_recovery
from logproof.model.log import partition_log
from logproof.model.log.disk.checkpoints import PartitionCheckpoints
from logproof.model.log.recovery import interrupted_operations as leftovers
from logproof.model.log.recovery import recovery
from logproof.model.log.recovery.recovery import LogLoader
from tests.checkers.search.property_tests import counts_of, first_problem

Injection = Callable[[pytest.MonkeyPatch], None]


def test_a_damaged_log_is_repaired_or_refused() -> None:
    assert counts_of(wrong_recovery, range(60)) == {"damaged log": 600, "refusal": 193}


@pytest.mark.deep
def test_damaged_logs_are_repaired_or_refused() -> None:
    assert counts_of(wrong_recovery, range(10_000, 12_000))["damaged log"] == 20_000


def all_is_cut(patch: pytest.MonkeyPatch) -> None:
    """As before: a log ends at the first batch that is not right, whatever was flushed."""
    patch.setattr(recovery, "why_not_torn", lambda *_, **__: "")
    patch.setattr(recovery, "check_last_entries", lambda *_: None)
    patch.setattr(LogLoader, "_check_end", lambda *_: None)


def no_end_is_known(patch: pytest.MonkeyPatch) -> None:
    """Nothing tells what was flushed."""
    patch.setattr(PartitionCheckpoints, "put_recovery_point", lambda *_: None)


def missing_segments_are_not_missed(patch: pytest.MonkeyPatch) -> None:
    """An index without a segment is removed, and that is all."""
    patch.setattr(leftovers, "_check_covered", lambda *_: None)


def repaired_before_it_is_refused(patch: pytest.MonkeyPatch) -> None:
    """Changes are made at once."""

    def real(disk: SimulatedDisk) -> SimulatedDisk:
        vars(disk)["commit"] = lambda: None
        return disk

    patch.setattr(partition_log, "StagedDisk", real)


INJECTED = [
    (all_is_cut, "are lost"),
    (no_end_is_known, "are others now"),
    (missing_segments_are_not_missed, "are lost"),
    (repaired_before_it_is_refused, "the log was refused, but its files have changed"),
]


@pytest.mark.parametrize(("inject", "finding"), INJECTED, ids=lambda value: getattr(value, "__name__", None))
def test_a_recovery_that_loses_or_changes_too_much_is_found(
    inject: Injection, finding: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    inject(monkeypatch)
    assert finding in first_problem(wrong_recovery, range(60))
