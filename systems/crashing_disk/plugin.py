"""The fixture `crashing_disk`.

Every run of pytest loads this module, so it imports no engine until a test needs one.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from logproof.testing import plugin_names
from logproof.testing.pytest_plugin import kept_file
lazy from logproof.systems.crashing_disk.fixture import CrashingDisk

__dir__ = plugin_names.without_lazy_names(globals())


@pytest.fixture
def crashing_disk(request: pytest.FixtureRequest, tmp_path: Path) -> CrashingDisk:
    """Try every crash of a program that works on the files in `crashing_disk.folder`.

    crashing_disk.assert_survives(program, judge)
    """
    folder = tmp_path / "disk"
    folder.mkdir()
    return CrashingDisk(folder, kept_file(request, ".crash"))
