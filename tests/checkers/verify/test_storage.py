"""What the checks of storage say of their tests."""

from __future__ import annotations

import pytest

from logproof.checkers.verify import storage as check
from tests.checkers.reference.log.crash_consistency.test_io_errors import errors_of


def test_so_many_disk_errors_are_tried_and_lose_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check, "error_points", errors_of)
    expected = check.PropertyTestResult("36 programs on failing disks: 666 errors, 3,474 outcomes")
    assert expected == check.disk_errors_lose_nothing()
