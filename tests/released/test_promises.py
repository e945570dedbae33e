"""What the manual of the latest release shows still works, and what each release has stored still opens."""

from __future__ import annotations

import json
import signal
from functools import partial
from pathlib import Path

import pytest

from tests.released.promises import HERE, Results, accepts_old_calls, check_commands, check_names, check_runs

RELEASES = pytest.mark.parametrize("release", sorted(path.parent.name for path in HERE.glob("*/runs.json")))
(LATEST,) = (path.parent for path in HERE.glob("*/names.json"))
LONG_RUNS = {
    "5818e63c": "logproof replay script-lost.json",
    "53927d07": "logproof replay script-lost.json",
}
"""The beginnings of the command lines that only `pytest --long` has, since they wait for long.

CI has the same format in `script-clients.json`.
"""


def assert_kept(results: Results) -> None:
    found = list(results)
    broken = [f"{promise}: {problem}" for promise, problem in found if problem is not None]
    assert found
    assert broken == [], "\n".join(broken)


def test_names_are_kept() -> None:
    assert_kept(check_names(json.loads((LATEST / "names.json").read_bytes())))


def test_commands_are_kept() -> None:
    assert_kept(check_commands(json.loads((LATEST / "commands.json").read_bytes())))


@pytest.fixture
def interruptible():
    """In a background job, the child processes would ignore Ctrl-C."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, before)


def is_long(release: str, line: str) -> bool:
    return release in LONG_RUNS and line.startswith(LONG_RUNS[release])


@RELEASES
@pytest.mark.usefixtures("interruptible")
def test_programs_and_stored_files_still_work(release: str, tmp_path: Path) -> None:
    assert_kept(check_runs(HERE / release, tmp_path / "files", lambda line: not is_long(release, line)))


@pytest.mark.deep
@pytest.mark.usefixtures("interruptible")
def test_long_runs_still_work(tmp_path: Path) -> None:
    for release in LONG_RUNS:  # they are one case, since the release suite takes only the first case of a deep test
        assert_kept(check_runs(HERE / release, tmp_path / release, partial(is_long, release)))


def test_a_break_would_be_seen() -> None:
    assert all(problem for _, problem in check_names({"logproof:Gone": None, "logproof:take": ["bag", "index"]}))
    assert dict(check_commands({"logproof list": {"--gone": {"values": "0"}}}))["logproof list --gone"] == "is gone"
    assert [accepts_old_calls(["a", "b="], new) for new in (["a", "b=", "c="], ["b=", "a"], ["a", "b"])] == [
        True,
        False,
        False,
    ]
