"""Old modules are there only during the test that imports them."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from logproof.old_names import forget_modules


@pytest.fixture
def old_modules() -> Iterator[None]:
    yield
    forget_modules()
