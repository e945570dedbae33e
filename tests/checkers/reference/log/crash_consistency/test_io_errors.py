"""Error points: a disk that fails makes the log stop cleanly, and nothing that was acknowledged is lost."""

from __future__ import annotations

from functools import cache

import pytest

from logproof.checkers.reference.log.crash_consistency.io_errors import DiskFault, ErrorBounds, error_points
from logproof.checkers.reference.log.crash_consistency.operations import Operation, Program
from logproof.model.log.fail_stop import FailStop

APPEND, ROLL, FLUSH = Operation.APPEND, Operation.ROLL, Operation.FLUSH
ERROR, FULL, DROPPED = DiskFault.ERROR, DiskFault.FULL, DiskFault.DROPPED
Counts = tuple[int, int, int]
"""Of programs, errors and outcomes."""


errors_of = cache(error_points)
"""The same for the tests that inject nothing, also those of the evidence."""


def counts(bounds: ErrorBounds) -> Counts:
    """How many there are, if nothing is wrong."""
    found = errors_of(bounds)
    assert ((), "holds") == (found.findings, found.verdict)
    return found.programs, found.errors, found.outcomes


@pytest.mark.parametrize(("fault", "expected"), [(ERROR, (12, 246, 1_682)), (FULL, (12, 174, 710))])
@pytest.mark.one_by_default("Fault.FULL")
def test_after_an_error_the_log_has_all_that_was_acknowledged(fault: DiskFault, expected: Counts) -> None:
    assert expected == counts(ErrorBounds(1, fault, prepared=(APPEND,)))


PREPARED: list[tuple[Program, int, Counts, Counts]] = [
    ((), 2, (61, 1_132, 6_682), (61, 774, 2_806)),
    ((Operation.SEND, Operation.ABORT), 1, (12, 248, 2_476), (12, 182, 986)),
    ((APPEND, ROLL, APPEND), 1, (13, 328, 2_310), (13, 226, 1_080)),
    ((APPEND, ROLL, APPEND, ROLL), 1, (11, 260, 1_582), (11, 124, 544)),
    ((APPEND, ROLL, APPEND, APPEND), 1, (14, 476, 5_518), (14, 358, 2_356)),
    ((APPEND, ROLL, APPEND, ROLL, APPEND, APPEND), 1, (14, 504, 6_152), (14, 358, 2_356)),
]
"""What programs begin with, how long they are, and how many errors of one operation and of a full disk there are."""


@pytest.mark.deep
@pytest.mark.parametrize(("prepared", "length", "errors", "full"), PREPARED)
def test_after_an_error_in_any_short_program(prepared: Program, length: int, errors: Counts, full: Counts) -> None:
    assert errors == counts(ErrorBounds(length, ERROR, prepared=prepared))
    assert full == counts(ErrorBounds(length, FULL, prepared=prepared))


LATER = "opened again, flushed, and after a crash"


@pytest.mark.deep
def test_a_log_acknowledges_what_a_failed_flush_dropped_only_once_reopened() -> None:
    """As of most programs: what they read again after a failed flush, and flush, is not on the disk."""
    found = error_points(ErrorBounds(1, DROPPED, prepared=(APPEND,)))
    assert (12, 246, 1_382) == (found.programs, found.errors, found.outcomes)
    assert 6 == len(found.findings)
    assert all(LATER in finding for finding in found.findings)
    assert found.findings[0].startswith(
        "append, flush; operation 17 of the disk fails; opened again, flushed, and after a crash: it can't be opened"
    )
    assert found.findings[0].endswith("all before offset 2 was flushed, as recovery-point-offset-checkpoint says.")


@pytest.mark.deep
@pytest.mark.parametrize("prepared", [prepared for prepared, *_ in PREPARED])
def test_in_no_short_program_it_does(prepared: Program) -> None:
    found = error_points(ErrorBounds(1, DROPPED, prepared=prepared))
    assert [] == [finding for finding in found.findings if LATER not in finding]


def test_a_log_that_does_not_stop_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FailStop, "stop", lambda *_: None)
    found = error_points(ErrorBounds(1, DROPPED, (FLUSH,), (APPEND,)))
    assert found.findings[0].startswith(
        "append, flush; operation 17 of the disk fails; after more was flushed and a crash: it can't be opened"
    )
    assert "violated" == found.verdict
