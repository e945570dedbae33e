"""The fixture `processes`, and its seeds.

Every run of pytest loads this module, so it imports no engine until a test needs one.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from logproof.checkers.host.begun import begin
from logproof.testing import plugin_names
from logproof.testing.pytest_plugin import REPORT_SECTIONS, kept_file
lazy from logproof.systems.processes.fixture import Processes
lazy from logproof.systems.processes.seeds import retry_command, seeds_of

__dir__ = plugin_names.without_lazy_names(globals())


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Make a test for each seed of the fixture `processes`."""
    fixtures = metafunc.definition._fixtureinfo.name2fixturedefs
    has_our_fixture = any(fixture.func.__module__ == __name__ for fixture in fixtures.get("processes", ())[-1:])
    is_projects_name = "processes_seed" in fixtures and not has_our_fixture
    if "processes_seed" not in metafunc.fixturenames or is_projects_name:
        return
    seeds = seeds_of(metafunc.definition.get_closest_marker("processes"), metafunc.config)
    metafunc.parametrize("processes_seed", seeds, ids="seed{}".format)


@pytest.fixture
def processes(request: pytest.FixtureRequest, processes_seed: int) -> Iterator[Processes]:
    """Run any programs as the nodes of a replicated log, under faults that a seed chooses.

    processes.start("./broker {port} {directory} {peers}", send=send, read=read)
    processes.inject(); processes.run(seconds=20); processes.assert_follows("majority_contract")

    A test fails if it starts nodes and does not check them.
    """
    __tracebackhide__ = True
    started = Processes(processes_seed, kept_file(request, ".processes"), retry_command(request.node, processes_seed))
    request.node.stash.setdefault(REPORT_SECTIONS, {})["processes"] = started._describe
    begin(started._judge)
    yield started
    started._close()
