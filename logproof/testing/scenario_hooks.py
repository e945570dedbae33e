"""What the pytest plugin does for tests on `start_cluster`: it chooses their system, and keeps their runs."""

from collections import deque
from collections.abc import Generator, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest

from logproof.checkers.results.quantity import quantity
from logproof.checkers.simulator.on_healing import ON_HEALING
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.surroundings import (
    DEFAULT_KAFKA,
    DRAW_RUN,
    FILE_OF_FAILED_RUN,
    IS_IN_PYTEST,
    ON_RESULT,
    ON_START,
    TEST_NAME,
    setting,
)
from logproof.outer_tools import MODES, load
from logproof.testing.kafka_option import HAS_KAFKA
from logproof.testing.kept_files import folder_in_cache, name_of_file, shorten_path
from logproof.testing.plugin_names import attribute_of, option_of
lazy from logproof.checkers.host.cache_folder import cache_folder
lazy from logproof.checkers.simulator.finding_needs import missing_findings
lazy from logproof.reports.saved_test_run import save_run

KAFKA: Final = attribute_of("kafka")
"""The name under which `config.getoption` has the value of `--kafka`."""
SECTION: Final = "logproof scenario"
MISSING: Final = "logproof missing findings"
"""The property of a test that names the findings which it could meet on Kafka, but not on the reference."""
TESTS_NAMED_MAX: Final = 3
RUNS_SAVED_MAX: Final = 5
"""Of a test that starts more clusters, as one of Hypothesis does, the last ones are saved."""


class ScenarioHooks:
    """Imports the simulator only for a test that has started a cluster, or with `--kafka`."""

    def __init__(self) -> None:
        self._kafka: str | None = None
        self._clusters_of_test = deque[Any](maxlen=RUNS_SAVED_MAX)
        self._clusters_of_fixtures: dict[pytest.FixtureDef[object], Any] = {}
        """The last cluster that each living fixture has started."""

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        kafka = session.config.getoption(KAFKA, None)
        if kafka is not None and not session.config.option.collectonly:
            self._kafka = load(MODES["pytest --kafka"])(kafka)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        """All of this also holds for a cluster that a fixture starts."""
        has_cache = hasattr(item.config, "cache")
        try:
            with (
                setting(DEFAULT_KAFKA, self._kafka),
                setting(FILE_OF_FAILED_RUN, partial(file_in_cache, item) if has_cache else None),
                setting(TEST_NAME, item.nodeid),
                setting(DRAW_RUN, draw_run),
                setting(ON_START, partial(self._note_start, item)),
                setting(IS_IN_PYTEST, value=True),
            ):
                return (yield)
        finally:
            self._clusters_of_test.clear()

    def _note_start(self, item: pytest.Item, cluster: Any) -> None:
        self._clusters_of_test.append(cluster)
        if cluster.is_on_kafka:
            item.stash[HAS_KAFKA] = True

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[object]) -> Generator[None, object, object]:
        with setting(ON_START, partial(self._clusters_of_fixtures.__setitem__, fixturedef)):
            return (yield)

    def pytest_fixture_post_finalizer(self, fixturedef: pytest.FixtureDef[object]) -> None:
        self._clusters_of_fixtures.pop(fixturedef, None)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None]:
        __tracebackhide__ = True
        folder = option_of(item.config, "save-runs")
        lines = list[str]()
        missing = set[str]()
        try:
            with setting(ON_RESULT, lines.append), setting(ON_HEALING, partial(note_missing, missing)):
                yield
        except NotOnKafka as reason:  # otherwise pytest names a line of its own as the place of the skip
            raise pytest.skip.Exception(str(reason), _use_item_location=True) from None
        finally:
            if any(cluster.is_on_kafka for cluster in self._clusters_of(item)):
                item.stash[HAS_KAFKA] = True
            for cluster in self._clusters_of(item):
                if not cluster.is_on_kafka:
                    note_missing(missing, cluster.state, has_other_faults=cluster.is_directed or bool(cluster._held))
            if missing:
                item.user_properties.append((MISSING, " ".join(sorted(missing))))
            if folder is not None:
                lines += save_runs(self._clusters_of(item), item.config.invocation_params.dir / folder, item.nodeid)
            item.add_report_section("call", SECTION, "\n".join(lines))

    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> None:
        """Before pytest makes its report, add the story of the last cluster to the error, unless it has one."""
        if call.excinfo is not None and call.when != "teardown" and (clusters := self._clusters_of(item)):
            clusters[-1].add_story(call.excinfo.value)

    def _clusters_of(self, item: pytest.Item) -> list[Any]:
        names = item.fixturenames if isinstance(item, pytest.Function) else ()
        of_fixtures = (cluster for fixture, cluster in self._clusters_of_fixtures.items() if fixture.argname in names)
        return [*of_fixtures, *self._clusters_of_test]

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        for report in terminalreporter.stats.get("passed", ()):
            texts = [text for title, text in report.sections if SECTION in title]
            for text in texts:
                for line in text.splitlines():
                    terminalreporter.write_line(f"logproof: {report.nodeid}: {line}")
        passed = ((report.nodeid, dict(report.user_properties)) for report in terminalreporter.stats.get("passed", ()))
        missing = {test: properties[MISSING].split() for test, properties in passed if MISSING in properties}
        for line in describe_missing(missing, is_verbose=terminalreporter.verbosity > 0):
            terminalreporter.write_line(line)


def describe_missing(missing: Mapping[str, Sequence[str]], *, is_verbose: bool) -> Iterator[str]:
    """The findings that some tests could meet on Kafka, and these tests."""
    if not missing:
        return
    names = ", ".join(sorted(set[str]().union(*missing.values())))
    yield (
        f"logproof: {quantity(len(missing), 'passed scenario')} could meet known faults of Apache Kafka "
        f"that the reference lacks (see `logproof findings NAME`, or run with --kafka): {names}"
    )
    named = sorted(missing)[: None if is_verbose else TESTS_NAMED_MAX]
    yield from (f"  {test}: {', '.join(missing[test])}" for test in named)
    if len(named) < len(missing):
        yield f"  and {len(missing) - len(named)} more; -v names all"


def note_missing(missing: set[str], run: Any, *, has_other_faults: bool = False) -> None:
    missing.update(missing_findings(run, has_other_faults=has_other_faults))


def file_in_cache(item: pytest.Item) -> Path:
    return (folder_in_cache(item.config) or cache_folder()) / name_of_file(item.nodeid, ".run.json")


def draw_run(cluster: Any, path: Path) -> Path:
    return save_run(cluster, path)


def save_runs(clusters: Sequence[Any], folder: Path, test: str) -> list[str]:
    """Returns a line for each page."""
    lines = []
    for number, cluster in enumerate(clusters, 1):
        ending = ".json" if len(clusters) == 1 else f"-{number}.json"
        path = folder / name_of_file(test, ending)
        try:
            lines.append(f"drew {shorten_path(draw_run(cluster, path))}")
        except NotOnKafka as skip:
            lines.append(f"did not draw cluster {number}: {skip.reason}")
    return lines
