"""The fixture `processes`, and its seeds.

Every run of pytest loads this module, so it imports no engine until a test needs one.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

from logproof.checkers.host.begun import begin
from logproof.testing.pytest_plugin import REPORT_SECTIONS, kept_file

if TYPE_CHECKING:
    from logproof.systems.processes.fixture import Processes


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Make a test for each seed of the fixture `processes`."""
    fixtures = metafunc.definition._fixtureinfo.name2fixturedefs
    has_our_fixture = any(fixture.func.__module__ == __name__ for fixture in fixtures.get("processes", ())[-1:])
    is_projects_name = "processes_seed" in fixtures and not has_our_fixture
    if "processes_seed" not in metafunc.fixturenames or is_projects_name:
        return
    from logproof.systems.processes.seeds import seeds_of  # noqa: PLC0415 - see the module

    seeds = seeds_of(metafunc.definition.get_closest_marker("processes"), metafunc.config)
    metafunc.parametrize("processes_seed", seeds, ids="seed{}".format)


@pytest.fixture
def processes(request: pytest.FixtureRequest, processes_seed: int) -> Iterator[Processes]:
    """Run any programs as the nodes of a replicated log, under faults that a seed chooses.

    processes.start("./broker {port} {directory} {peers}", send=send, read=read)
    processes.inject(); processes.run(seconds=20); processes.assert_follows("majority_contract")

    A test fails if it starts nodes and does not check them.
    """
    from logproof.systems.processes.fixture import Processes  # noqa: PLC0415 - see the module
    from logproof.systems.processes.seeds import retry_command  # noqa: PLC0415 - see the module

    __tracebackhide__ = True
    started = Processes(processes_seed, kept_file(request, ".processes"), retry_command(request.node, processes_seed))
    request.node.stash.setdefault(REPORT_SECTIONS, {})["processes"] = started._describe
    begin(started._judge)
    yield started
    started._close()
