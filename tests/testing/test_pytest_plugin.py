"""The pytest plugin: it is there after an install, and a failed test keeps its history."""

from __future__ import annotations

import tomllib
from importlib.metadata import EntryPoint
from pathlib import Path

import pytest

import logproof.systems.crashing_disk.fixture
import logproof.testing.recorded_history  # pytester unloads what is loaded during its runs
from logproof.testing import pytest_plugin

pytest_plugins = ["pytester"]

ROOT = Path(__file__).parents[2]
TESTS = """
import pytest


@pytest.mark.parametrize("value", [1, 2])
def test_own(history, value):
    with history.call("write", "x", 1):
        pass
    assert value == 1
    history.check()


def test_crash(crashing_disk):
    file = crashing_disk.folder / "file"
    crashing_disk.assert_survives(file.touch, lambda _: file.stat())
"""
UNCHECKED = """
import pytest


def write(history):
    with history.call("write", "x", 1):
        pass


@pytest.fixture
def checking(history):
    yield
    history.check()


@pytest.fixture
def judging_by_request(request):
    history = request.getfixturevalue("history")
    yield
    history.check()


@pytest.fixture
def written(history):
    write(history)


def test_forgotten(history, tmp_path):
    write(history)


def test_forgotten_by_fixture(written):
    pass


def test_saved(history):
    write(history)
    history.save("saved.jsonl")


def test_checked_by_fixture(history, checking):
    write(history)


def test_checked_by_request(judging_by_request, history):
    write(history)


def test_checked_by_finalizer(history, request):
    request.addfinalizer(history.check)
    write(history)


def test_empty(history):
    pass


def test_skipped(history):
    write(history)
    pytest.skip()
"""
PLUGINS = ("-p", "no:logproof", "-p", pytest_plugin.__name__)  # whether or not this environment has it already


def test_an_install_has_the_plugin() -> None:
    configuration = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    ((name, module),) = configuration["project"]["entry-points"]["pytest11"].items()
    assert (name, EntryPoint(name, module, "pytest11").load()) == ("logproof", pytest_plugin)


def test_failed_tests_keep_their_histories_and_files(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(test_own=TESTS)
    tested = pytester.runpytest_inprocess("-q", *PLUGINS)
    tested.assert_outcomes(passed=1, failed=2)
    kept = Path(".pytest_cache/d/logproof")
    history, files = kept / "test_own.py-test_own-2.jsonl", kept / "test_own.py-test_crash.crash"
    tested.stdout.fnmatch_lines(["*- history -*", f"see more: logproof check {history} --html page.html"])
    tested.stdout.fnmatch_lines([f"*see more: the files that are left are in {files}"])
    assert sorted((pytester.path / kept).iterdir()) == [pytester.path / files, pytester.path / history]
    pytester.makepyfile(test_own=TESTS.replace("value == 1", "value").replace(".stat()", ".exists() or True"))
    pytester.runpytest_inprocess("-q", *PLUGINS).assert_outcomes(passed=3)
    assert list((pytester.path / kept).iterdir()) == []


def test_a_history_that_is_neither_checked_nor_saved_is_no_pass(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(test_own=UNCHECKED)
    tested = pytester.runpytest_inprocess("-q", *PLUGINS)
    tested.assert_outcomes(passed=5, failed=2, skipped=1)
    tested.stdout.fnmatch_lines(["FAILED *::test_forgotten - *", "FAILED *::test_forgotten_by_fixture - *"])
    tested.stdout.fnmatch_lines(["*never checked; end the test with history.assert_linearizable(), *"])
    kept = sorted(path.name for path in (pytester.path / ".pytest_cache/d/logproof").iterdir())
    assert kept == ["test_own.py-test_forgotten.jsonl", "test_own.py-test_forgotten_by_fixture.jsonl"]
    assert logproof.check_history(pytester.path / "saved.jsonl").operations == 1
