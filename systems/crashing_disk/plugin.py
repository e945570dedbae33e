"""The fixture `crashing_disk`.

Every run of pytest loads this module, so it imports no engine until a test needs one.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from logproof.testing.pytest_plugin import kept_file

if TYPE_CHECKING:
    from logproof.systems.crashing_disk.fixture import CrashingDisk


@pytest.fixture
def crashing_disk(request: pytest.FixtureRequest, tmp_path: Path) -> CrashingDisk:
    """Try every crash of a program that works on the files in `crashing_disk.folder`.

    crashing_disk.assert_survives(program, judge)
    """
    from logproof.systems.crashing_disk.fixture import CrashingDisk  # noqa: PLC0415 - see the module

    folder = tmp_path / "disk"
    folder.mkdir()
    return CrashingDisk(folder, kept_file(request, ".crash"))
