"""What pytest does for these tests: it selects by guarantee, plants a known bug, and ends with a summary by area."""

import re
import secrets
from collections import defaultdict

import pytest
from hypothesis import settings

from logproof.specs.guarantees import AREAS, GUARANTEES

ID = re.compile(r"[A-Z]+-\d+")
SUPPORTS = "supports its guarantees"
"""The property of a test that has shown something to hold, and not only caught a planted bug."""
BROKEN = "breaks this guarantee"
"""The property of a failed test that refutes only this guarantee, or none. The others in its id are unknown then."""
MISSED = "has not reached these"
"""The property of a test that shares some goals with others: how many such tests there are, and what it has missed."""

OF_BROKER = "guarantees/test_broker.py"
BROKER_OPTIONS = (
    "start",
    "bootstrap",
    "nodes",
    "in_memory",
    "patience",
    "command_config",
    "expected_failures",
    "scripts",
)
"""Those of `logproof verify` that pytest has, too."""

LONGER = 20
"""So many times as many runs a long session has."""

settings.register_profile("long", max_examples=200, stateful_step_count=80, derandomize=False)


def is_long(config):
    """Whether there is time for many random runs."""
    return config.getoption("hypothesis_profile") == "long"


def seeds_of(config, first, count):
    """The seeds of a test. A long session has more, which count from its own."""
    if not is_long(config):
        return range(first, first + count)
    first = int(config.option.hypothesis_seed) + LONGER * first
    return range(first, first + LONGER * count)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    """A long session has a fresh seed, unless it is given one. Hypothesis and all workers get it."""
    if is_long(config) and config.option.hypothesis_seed is None:
        config.option.hypothesis_seed = str(secrets.randbits(40))


def guarantees_of(nodeid):
    """The guarantees in the id of a test of this folder."""
    path, _, case = nodeid.partition("[")
    return [name for name in ID.findall(case) if name in GUARANTEES] if "guarantees/" in path else []


def keep_only(config, items, wanted):
    config.hook.pytest_deselected(items=[item for item in items if not wanted(item)])
    items[:] = [item for item in items if wanted(item)]


def has_broker(config):
    return config.option.start is not None or config.option.bootstrap is not None


def pytest_ignore_collect(collection_path, config):
    """The tests of a broker take seconds to import."""
    return (collection_path.match(OF_BROKER) and not has_broker(config)) or None


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """`-k REP-1` does not select REP-10. `--bug` selects the tests that the bug concerns, also deep ones."""
    keyword = config.option.keyword.strip().upper()
    keep_only(config, items, lambda item: (OF_BROKER in item.nodeid) == has_broker(config))
    if keyword in GUARANTEES:
        keep_only(config, items, lambda item: keyword in guarantees_of(item.nodeid) or not guarantees_of(item.nodeid))
    if config.option.mutant:
        from tests.guarantees.mutants import find_mutant  # noqa: PLC0415 - it imports all specs

        keep_only(config, items, find_mutant(config.option.mutant).concerns)
        for item in items:
            item.own_markers = [marker for marker in item.own_markers if marker.name != "deep"]


def summary_lines(reports):
    """A line for each area that has tests among the reports."""
    tests, failed, unknown, supported = defaultdict(set), set(), set(), set()
    for report in reports:
        properties = dict(getattr(report, "user_properties", ()))  # one of a failed collection has none
        for name in filter(None, (properties.get(BROKEN), *guarantees_of(report.nodeid))):
            tests[GUARANTEES[name].area].add(report.nodeid)
            if report.failed:
                (failed if properties.get(BROKEN, name) == name else unknown).add(name)
            elif report.passed and properties.get(SUPPORTS):
                supported.add(name)
    for area in filter(tests.__contains__, AREAS):
        names = [name for name, guarantee in GUARANTEES.items() if guarantee.area == area]
        holding = [name for name in names if name in supported - failed - unknown]
        line = f"{AREAS[area]:<38}{len(holding):>2} of {len(names):>2} hold, {len(tests[area]):>3} tests"
        untried = set(names) - supported - failed - unknown
        for word, some in (("FAILED", failed), ("unknown", unknown - failed), ("not tried", untried)):
            listed = [name for name in names if name in some]
            line += f"; {word}: {' '.join(listed)}" if listed else ""
        yield line


def never_reached(reports):
    """The goals that all tests have missed. Nothing is known of them unless all these tests have passed."""
    told = [value for report in reports for name, value in report.user_properties if name == MISSED]
    return sorted(set.intersection(*(set(missed) for _, missed in told))) if told and len(told) == told[0][0] else []


def pytest_sessionfinish(session):
    """The gate fails if its runs never reach a rare state or a form of request."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if reporter is not None and never_reached(reporter.stats.get("passed", ())):
        session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED


def pytest_terminal_summary(terminalreporter, config):
    reports = [report for kind in ("passed", "failed", "error") for report in terminalreporter.stats.get(kind, ())]
    lines = list(summary_lines(reports))
    lines += (
        f"FAILED: no run has reached this: {it}" for it in never_reached(terminalreporter.stats.get("passed", ()))
    )
    if lines:
        terminalreporter.section("guarantees")
        for line in lines:
            terminalreporter.line(line, red="FAILED" in line)
        if is_long(config):
            terminalreporter.line(
                f"to repeat these runs: --hypothesis-profile long --hypothesis-seed {config.option.hypothesis_seed}"
            )
