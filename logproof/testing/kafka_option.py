"""A session that asks for Apache Kafka, with `--kafka` or `kafka=`, fails unless some test has run there."""

from collections.abc import Generator
from typing import Any, Final

import pytest

from logproof.checkers.results.printable import printable
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.testing.end_of_test import IN_BODY
from logproof.testing.plugin_names import option_of

HAS_KAFKA: Final = pytest.StashKey[bool]()
"""Whether a test has a cluster on Apache Kafka."""
SYSTEM: Final = "logproof_system"
"""The attribute of a report that says where its test has run. xdist hands it on."""
ON_KAFKA: Final = "ran on Apache Kafka"
ELSEWHERE: Final = "ran elsewhere"
SKIPPED: Final = "skipped"
REFUSED: Final = "skipped, since Apache Kafka can't run it"
NAMED_MAX: Final = 20


class KafkaTally:
    """The hooks that note where each test has run."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._systems: dict[str, str] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if IN_BODY in item.stash:
            return report
        if report.skipped and not hasattr(report, "wasxfail"):
            is_refused = NotOnKafka.PREFIX in str(report.longrepr)
            if is_refused or self._has_option:
                setattr(report, SYSTEM, REFUSED if is_refused else SKIPPED)
        elif call.when == "call" and (HAS_KAFKA in item.stash or (self._has_option and report.passed)):
            setattr(report, SYSTEM, ON_KAFKA if HAS_KAFKA in item.stash else ELSEWHERE)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if hasattr(report, SYSTEM):
            self._systems.setdefault(report.nodeid, getattr(report, SYSTEM))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        is_worker = hasattr(self._config, "workerinput")
        if self._has_missed_kafka and session.exitstatus == pytest.ExitCode.OK and not is_worker:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        if self._has_missed_kafka:
            terminalreporter.write_line("logproof: FAILED: no verdict: no test has run on Apache Kafka", red=True)
        others = [(test, system) for test, system in self._systems.items() if system != ON_KAFKA]
        if not self._has_missed_kafka:
            others = [(test, system) for test, system in others if system == ELSEWHERE]  # pytest counts the skips
        for test, system in others[:NAMED_MAX]:
            terminalreporter.write_line(printable(f"logproof: {test}: {system}"))
        if len(others) > NAMED_MAX:
            terminalreporter.write_line(f"logproof: {len(others) - NAMED_MAX:,} more have not run on Apache Kafka")

    @property
    def _has_option(self) -> bool:
        return option_of(self._config, "kafka") is not None

    @property
    def _has_missed_kafka(self) -> bool:
        return bool(self._systems) and ON_KAFKA not in self._systems.values()
