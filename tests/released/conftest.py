"""Old modules are there only during the test that imports them."""

from __future__ import annotations

import importlib
from collections.abc import Iterator

import pytest


@pytest.fixture
def old_modules() -> Iterator[None]:
    yield
    importlib.invalidate_caches()
