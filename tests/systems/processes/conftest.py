"""The fixture of the tests with processes outside the cluster."""

from contextlib import ExitStack

import pytest

from tests.systems.processes.rigs import Rig


@pytest.fixture
def rig(tmp_path):
    with ExitStack() as stack:
        yield Rig(tmp_path, stack)
