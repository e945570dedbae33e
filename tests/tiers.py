"""A plugin that gives each test its tier, from the times that `pytest --record-times` has written to `times.json`.

| tier | command | has |
|---|---|---|
| plain | `pytest` | the guarantees of the core, and the quick tests in `PLAIN` |
| ci | `pytest --tier ci`, in `.ci/run` | all other tests under two seconds, and those in `NEVER_SLOW` |
| release | `pytest --long` each night, and a part in `.ci/release` | the tests that are `slow`, `deep` or `real` |
| derived | `pytest -m derived`, in `.ci/release` | whether caches and generated pages are fresh, and the budgets |

Nobody writes the marker `slow`: a case gets it if its recorded time is two seconds or more. A new test has no recorded
time, and so is in one of the first two tiers. Times are relative to a fixed piece of work, as the costs of checks are.
"""

import json
from collections import Counter
from functools import cache
from pathlib import Path

import pytest

from tools.fixed_work import seconds_of_fixed_work

ROOT = Path(__file__).parents[1]
TIMES = Path(__file__).with_name("times.json")
"""Under "slow" each slow case, and under "quick" the sum of the other cases of each function."""
SLOW_SECONDS = 2
USUAL_MARKERS = "not slow and not deep and not real"
PLAIN = (
    "tests/guarantees/",
    "tests/model/",
    "tests/specs/",
    "tests/checkers/history/linearizability/test_check.py",
    "tests/reports/test_gallery.py",
    # A few quick tests of each other part:
    "tests/checkers/counterexample/test_replay.py",
    "tests/checkers/explore/test_findings.py",
    "tests/checkers/history/test_check.py",
    "tests/checkers/oracle/test_oracle.py",
    "tests/checkers/prove/test_hypotheses.py",
    "tests/checkers/search/test_fault_sequences.py",
    "tests/cli/test_init.py",
    "tests/cli/test_program.py",
    "tests/reports/test_counterexample.py",
    "tests/systems/audit/settings/test_audit.py",
    "tests/systems/traces/test_plain_reading.py",
    "tests/systems/wire/test_codec.py",
    "tests/test_api.py",
    "tests/testing/test_spec_assertion.py",
)
"""The folders and files that plain `pytest` collects."""
NEVER_SLOW = (
    "tests/checkers/reference/test_conventions.py",
    "tests/checkers/reference/test_goals.py",
    "tests/checkers/reference/test_operations.py",
    "tests/checkers/verify/test_fuzzing.py::test_a_fuzzer_finds_each_bug_without_a_saved_run",
    *(f"tests/guarantees/test_{area}.py" for area in ("end_to_end", "log", "offsets", "rebalancing", "replication")),
    "tests/mutation/test_stale_passes.py",
    "tests/released/test_promises.py",
    "tests/test_docs.py",
    "tests/test_plain_code.py",
    "tests/test_reference.py",
    "tests/test_source_rules.py",
    "tests/test_workflows.py",
)
"""CI has them however long they take: the scenarios, the pins, the tables, and the sample that guards the cache."""
TIERS = pytest.StashKey[dict]()
"""The tier of each collected test, before any is deselected."""
REST = (
    "Plain `pytest` has the core. `logproof verify --quick` has the other guarantees, `pytest --tier ci` the other "
    "quick tests, and `pytest --long` the long ones."
)


def pytest_addoption(parser):
    add = parser.getgroup("tiers", "the tiers of the tests").addoption
    add("--tier", choices=("ci",), help="run the tests that .ci/run has besides those of plain pytest")
    add("--record-times", action="store_true", help="also run the slow tests, and write the times to tests/times.json")
    add("--without-times", action="store_true", help="name the test functions that have no recorded time")


def pytest_configure(config):
    if config.option.record_times:
        config.option.markexpr = "not deep and not real"
        if not hasattr(config, "workerinput"):
            config.pluginmanager.register(Recorder())


@cache
def recorded_times():
    return json.loads(TIMES.read_bytes()) if TIMES.exists() else {"quick": {}, "slow": {}}


def is_plain(config):
    """Whether this is `pytest` without a selection of tests."""
    option = config.option
    is_selection = option.keyword or option.bug or option.tier or option.markexpr != USUAL_MARKERS
    asks_for_more = option.hypothesis_profile or option.benchmark_only or config.getoption("lf", None)
    return config.args_source is pytest.Config.ArgsSource.TESTPATHS and not (is_selection or asks_for_more)


def function_of(test):
    return test.partition("[")[0]


def is_check(item):
    """Whether a test or a report is that of a check of `verify`, which has a recorded cost and no time of its own."""
    return "in_catalogue" in item.keywords


def is_slow(item):
    """The gate has all tests about guarantees."""
    is_exempt = item.nodeid.startswith(NEVER_SLOW) or item.get_closest_marker("guarantees") is not None
    return item.nodeid in recorded_times()["slow"] and not is_exempt


def tier_of(item):
    markers = {marker.name for marker in item.iter_markers()}
    if "derived" in markers:
        return "derived"
    if markers & {"slow", "deep", "real", "in_verify"}:
        return "release"
    return "plain" if item.nodeid.startswith(PLAIN) and "gate" not in markers else "ci"


def pytest_ignore_collect(collection_path, config):
    """To import all tests takes longer than to run the plain ones."""
    if not is_plain(config) or not collection_path.is_relative_to(ROOT):
        return None
    name = collection_path.relative_to(ROOT).as_posix()
    is_needed = f"{name}/".startswith(PLAIN) or any(path.startswith(name) for path in PLAIN)
    return None if is_needed else True


def pytest_itemcollected(item):
    if is_slow(item):
        item.add_marker(pytest.mark.slow)


def select_tier(config, items):
    """Call this once all markers are set."""
    tiers = config.stash[TIERS] = {item: tier_of(item) for item in items}
    wanted = "plain" if is_plain(config) else config.option.tier
    selected = {wanted} if wanted else {"plain", "ci", "release"}
    if "derived" in config.option.markexpr:
        selected.add("derived")
    config.hook.pytest_deselected(items=[item for item in items if tiers[item] not in selected])
    items[:] = [item for item in items if tiers[item] in selected]


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    if config.option.without_times:
        for function in without_record(config.stash[TIERS]):
            terminalreporter.write_line(f"no recorded time: {function}")
    yield
    if is_plain(config) and not config.option.collectonly:
        terminalreporter.line(REST)


def without_record(items):
    """The functions of which some case has no recorded time, so that nobody knows its tier."""
    times = recorded_times()
    timed = (
        item
        for item in items
        if not is_check(item) and not any(map(item.get_closest_marker, ("deep", "real", "derived")))
    )
    known = times["slow"].keys() | times["quick"].keys()
    return sorted({function_of(item.nodeid) for item in timed if not {item.nodeid, function_of(item.nodeid)} & known})


def recorded_seconds(items):
    times = recorded_times()
    slow_cases = [item.nodeid for item in items if item.nodeid in times["slow"]]
    functions = {function_of(item.nodeid) for item in items if item.nodeid not in times["slow"]}
    return sum(times["slow"][case] for case in slow_cases) + sum(times["quick"].get(name, 0) for name in functions)


class Recorder:
    """Replaces the times of each function that has run. A fixture's time counts for the sum, but makes no case slow."""

    def __init__(self):
        self.seconds = Counter()
        self.call_seconds = {}
        self.unit = seconds_of_fixed_work()

    def pytest_runtest_logreport(self, report):
        if not is_check(report):
            self.seconds[report.nodeid] += report.duration / self.unit
            if report.when == "call":
                self.call_seconds[report.nodeid] = report.duration / self.unit

    def pytest_sessionfinish(self):
        slow = {test: self.seconds[test] for test, seconds in self.call_seconds.items() if seconds >= SLOW_SECONDS}
        quick = Counter()
        for test in self.seconds.keys() - slow.keys():
            quick[function_of(test)] += self.seconds[test]
        functions = set(map(function_of, self.seconds))
        times = {}
        for kind, measured in {"quick": quick, "slow": slow}.items():
            earlier = recorded_times()[kind].items()
            others = {test: seconds for test, seconds in earlier if function_of(test) not in functions}
            present = (pair for pair in (others | measured).items() if (ROOT / pair[0].partition("::")[0]).exists())
            times[kind] = {test: round(seconds, 2) for test, seconds in sorted(present)}
        TIMES.write_text(f"{json.dumps(times, indent=0)}\n", encoding="utf-8")
