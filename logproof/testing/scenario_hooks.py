"""What the pytest plugin does for tests on `start_cluster`: it keeps their runs, and prints the completed bounds."""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest

from logproof.checkers.simulator.scripted.surroundings import FILE_OF_FAILED_RUN, ON_RESULT, ON_START, setting
from logproof.testing.kept_files import name_of_file, shorten_path

SECTION: Final = "logproof scenario"
RUNS_SAVED_MAX: Final = 5
"""Of a test that starts more clusters, as one of Hypothesis does, the last ones are saved."""


class ScenarioHooks:
    """Imports the simulator only for a test that has started a cluster."""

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
                setting(ON_RESULT, lines.append),
            ):
                yield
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


def file_in_cache(item: pytest.Item) -> Path:
    return item.config.cache.mkdir("logproof") / name_of_file(item.nodeid, ".run.json")


def save_runs(clusters: Sequence[Any], folder: Path, test: str) -> list[str]:
    """Returns a line for each page."""
    from logproof.reports.saved_test_run import save_run  # noqa: PLC0415 - see the class

    lines = []
    for number, cluster in enumerate(clusters, 1):
        ending = ".json" if len(clusters) == 1 else f"-{number}.json"
        lines.append(f"drew {shorten_path(save_run(cluster, folder / name_of_file(test, ending)))}")
    return lines
