"""The project in `replicated_log` has a bug, and each of its tests must find it."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import pytest

PROJECT = Path(__file__).parent / "replicated_log"


def pytest_collection_modifyitems(items: Iterable[pytest.Item]) -> None:
    """Expect the tests of the project to fail."""
    for item in items:
        if item.path.parent == PROJECT:
            item.add_marker(pytest.mark.ignores_notes)
            item.add_marker(
                pytest.mark.xfail(raises=AssertionError, strict=True, reason="the example of `init` has a planted bug")
            )
