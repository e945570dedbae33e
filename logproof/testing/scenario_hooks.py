"""What the pytest plugin does for tests on `start_cluster`: it chooses their system, and keeps their runs."""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest

from logproof.checkers.simulator.scripted.surroundings import (
    DEFAULT_KAFKA,
    DRAW_RUN,
    FILE_OF_FAILED_RUN,
    ON_RESULT,
    ON_START,
    setting,
)
from logproof.systems.apache_kafka.scenarios.limits import NotOnKafka
from logproof.testing.kept_files import name_of_file, shorten_path

SECTION: Final = "logproof scenario"
KAFKA: Final = "logproof_kafka"
HELP: Final = "--help", "-h"
RUNS_SAVED_MAX: Final = 5
"""Of a test that starts more clusters, as one of Hypothesis does, the last ones are saved."""


def add_kafka_option(parser: pytest.Parser, arguments: Sequence[str]) -> None:
    """Call this after the first conftest.py files are loaded. A project that has its own `--kafka` keeps it."""
    is_wanted = any(argument.partition("=")[0] in ("--kafka", *HELP) for argument in arguments)
    if is_wanted and lacks_kafka_option(parser, arguments):
        text = "run them on the servers of Apache Kafka: an installed version, or the folder of a build"
        parser.getgroup("logproof-scenarios").addoption("--kafka", dest=KAFKA, metavar="VERSION", help=text)


def lacks_kafka_option(parser: pytest.Parser, arguments: Sequence[str]) -> bool:
    probe = "--kafka=0"
    try:
        _, unknown = parser.parse_known_and_unknown_args([probe, *(one for one in arguments if one not in HELP)])
    except pytest.UsageError:  # the project's option refuses this value, or pytest is about to refuse the arguments
        return False
    return probe in unknown


class ScenarioHooks:
    """Imports the simulator only for a test that has started a cluster, or with `--kafka`."""

    _kafka: str | None = None

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        kafka = session.config.getoption(KAFKA, None)
        if kafka is not None and not session.config.option.collectonly:
            self._kafka = checked_build(kafka)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self) -> Generator[None, object, object]:
        """A cluster that a fixture starts is on Kafka, too."""
        with setting(DEFAULT_KAFKA, self._kafka):
            return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, None, None]:
        __tracebackhide__ = True
        folder = item.config.getoption("--save-runs", None)
        clusters = deque[Any](maxlen=RUNS_SAVED_MAX)
        lines = list[str]()
        has_cache = hasattr(item.config, "cache")
        try:
            with (
                setting(FILE_OF_FAILED_RUN, partial(file_in_cache, item) if has_cache else None),
                setting(ON_START, None if folder is None else clusters.append),
                setting(DRAW_RUN, draw_run),
                setting(ON_RESULT, lines.append),
            ):
                yield
        except NotOnKafka as reason:  # otherwise pytest names a line of its own as the place of the skip
            raise pytest.skip.Exception(str(reason), _use_item_location=True) from None
        finally:
            if clusters:
                lines += save_runs(clusters, item.config.invocation_params.dir / folder, item.nodeid)
            item.add_report_section("call", SECTION, "\n".join(lines))

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        for report in terminalreporter.stats.get("passed", ()):
            texts = [text for title, text in report.sections if SECTION in title]
            for text in texts:
                for line in text.splitlines():
                    terminalreporter.write_line(f"logproof: {report.nodeid}: {line}")


def checked_build(kafka: str) -> str:
    """A version, or an absolute path. Raises pytest.UsageError if there is no such build, or no Java."""
    from logproof.checkers.results.verdict import UserError  # noqa: PLC0415 - see the class
    from logproof.systems.apache_kafka.classes.build import find_build  # noqa: PLC0415 - see the class
    from logproof.systems.brokers.kafka_install import java  # noqa: PLC0415 - see the class

    try:
        build = find_build(kafka)
        java()
    except UserError as error:
        raise pytest.UsageError(f"--kafka {kafka}: {error}") from None
    return build.argument


def file_in_cache(item: pytest.Item) -> Path:
    return item.config.cache.mkdir("logproof") / name_of_file(item.nodeid, ".run.json")


def draw_run(cluster: Any, path: Path) -> Path:
    from logproof.reports.saved_test_run import save_run  # noqa: PLC0415 - see the class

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
