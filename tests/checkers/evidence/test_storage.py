"""What the checks of storage say of their trials."""

from __future__ import annotations

import pytest

from logproof.checkers.evidence import storage as check
from logproof.checkers.refinement.compaction import Walks
from tests.checkers.crash_consistency.test_io_errors import errors_of


@pytest.mark.parametrize(
    ("removed", "tombstones_removed", "verdict"),
    [(0, 0, "unknown"), (5, 0, "unknown"), (5, 5, "unknown"), (5, 1, "holds")],
)
def test_walks_that_remove_no_values_or_no_tombstones_prove_nothing(
    removed: int, tombstones_removed: int, verdict: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check, "run_walks", lambda *_: Walks(20, 700, removed, tombstones_removed))
    assert verdict == check.cleaned_logs_keep_to_the_spec().verdict


@pytest.mark.slow
def test_so_many_disk_errors_are_tried_and_lose_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check, "error_points", errors_of)
    expected = check.TrialResult("36 programs on failing disks: 666 errors, 3,474 outcomes")
    assert expected == check.disk_errors_lose_nothing()
