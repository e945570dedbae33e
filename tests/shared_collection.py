"""A plugin that lets the second worker collect the tests from the back.

Each worker collects all tests. In a fresh clone, most of that time goes into compiling modules and rewriting their
assertions. Workers that go in step both do all of it; from opposite ends, each finds half of it in `__pycache__`.
"""

from pathlib import Path

import pytest

TESTS = Path(__file__).parent
POSITIONS = pytest.StashKey[dict]()
"""The usual order of the files and folders in `tests`, if this process has reversed it."""


def collects_backwards(config):
    is_second = getattr(config, "workerinput", {}).get("workerid") == "gw1"
    return is_second and config.args_source is pytest.Config.ArgsSource.TESTPATHS


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    report = yield
    if collector.path == TESTS and collects_backwards(collector.config):
        collector.config.stash[POSITIONS] = {node.name: position for position, node in enumerate(report.result)}
        report.result.reverse()
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """All workers must have the same order, before other plugins choose by it."""
    if positions := config.stash.get(POSITIONS, None):
        items.sort(key=lambda item: positions[item.path.parts[len(TESTS.parts)]])
    return (yield)
