"""A kept result is used only while everything is the same that it depends on. A stale "holds" would be a lie."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from logproof.checkers.evidence.histories import FOLDER
from logproof.checkers.evidence.results.kept_results import KeptResults
from logproof.checkers.host.cache_key import CacheKey, code
from logproof.checkers.host.cache_key.code import code_in_use, files_of, libraries
from tests.checkers.evidence.results.processes import fail, hold

HOLDS = hold("fine")
RUN = partial(hold, "fine")


@pytest.fixture
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A package `logproof` of two modules, one of which reads a file beside it."""
    root = tmp_path / "logproof"
    (root / "specs" / "recorded").mkdir(parents=True)
    (root / "specs" / "lease.py").write_text("MAX = 3\n")
    (root / "specs" / "histories.py").write_text("FOLDER = Path(__file__).parent / 'recorded'\n")
    (root / "specs" / "recorded" / "one.json").write_text("[1]")
    monkeypatch.setattr(code, "folders", {"logproof": root, "logproof.specs": root / "specs"}.copy)
    files_of.cache_clear()
    yield root
    files_of.cache_clear()


def keep(folder: Path, *modules: str) -> None:
    """Keep a result that depends on some modules."""
    kept = KeptResults(folder)
    kept.keep("lease", RUN, HOLDS, versions(*modules))
    assert kept.find("lease", RUN) == HOLDS


def versions(*modules: str) -> CacheKey:
    """What a process reports that has imported some modules."""
    return CacheKey({name: code.version_of(name) for name in ("python", "numpy", *modules)})


def find(folder: Path) -> bool:
    """Whether another run finds the result."""
    files_of.cache_clear()
    return KeptResults(folder).find("lease", RUN) is not None


def test_a_change_of_a_module_or_of_its_data_repeats_what_depends_on_it(tmp_path: Path, package: Path) -> None:
    keep(tmp_path / "a", "logproof.specs.lease")
    keep(tmp_path / "b", "logproof.specs.lease", "logproof.specs.histories")
    assert (find(tmp_path / "a"), find(tmp_path / "b")) == (True, True)
    (package / "specs" / "recorded" / "two.json").write_text("[2]")
    assert (find(tmp_path / "a"), find(tmp_path / "b")) == (True, False)
    (package / "specs" / "recorded" / "two.json").unlink()
    assert find(tmp_path / "b")
    (package / "specs" / "recorded" / "one.json").rename(package / "specs" / "recorded" / "1.json")
    assert (find(tmp_path / "a"), find(tmp_path / "b")) == (True, False)
    (package / "specs" / "lease.py").write_text("MAX = 4\n")
    assert (find(tmp_path / "a"), find(tmp_path / "b")) == (False, False)
    (package / "specs" / "lease.py").write_text("MAX = 3\n")
    assert find(tmp_path / "a")
    (package / "specs" / "lease.py").unlink()
    assert not find(tmp_path / "a")


@pytest.mark.usefixtures("package")
def test_another_library_python_or_argument_repeats_a_check(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    keep(tmp_path, "logproof.specs.lease")
    assert KeptResults(tmp_path).find("lease", partial(hold, "other")) is None
    assert KeptResults(tmp_path).find("another name", RUN) is None
    with monkeypatch.context() as patch:
        patch.setattr(code, "version", "{}.99".format)
        assert not find(tmp_path)
    with monkeypatch.context() as patch:
        patch.setattr("sys.version", "3.99")
        assert not find(tmp_path)
    assert find(tmp_path)


def test_a_file_that_changes_while_the_checks_run_spoils_their_results(tmp_path: Path, package: Path) -> None:
    kept, path = KeptResults(tmp_path), package / "specs" / "lease.py"
    path.write_text("MAX = 4\n")
    seen = versions("logproof.specs.lease")
    path.write_text("MAX = 3\n")  # as it was at the start
    os.utime(path, ns=(1, 1))
    for one in (seen, versions("logproof.specs.lease")):
        kept.keep("lease", RUN, HOLDS, one)
        assert kept.find("lease", RUN) is None


@pytest.mark.slow
def test_only_complete_results_that_are_as_expected_are_kept(tmp_path: Path) -> None:
    kept = KeptResults(tmp_path)
    kept.keep("lease", RUN, fail("wrong"), code_in_use())
    kept.keep("lease", RUN, HOLDS, CacheKey({}))
    kept.keep("lease", RUN, HOLDS, versions() | {"not installed": ""})
    assert not list(tmp_path.iterdir())
    kept.keep("lease", RUN, HOLDS, code_in_use())
    (path,) = tmp_path.iterdir()
    whole = path.read_bytes()
    for damaged in (whole[:-9], b"", b"[]", whole.replace(b'"problem":null', b'"problem":"no"')):
        path.write_bytes(damaged)
        assert kept.find("lease", RUN) is None


@pytest.mark.slow
def test_a_process_depends_on_all_that_it_has_imported() -> None:
    found = code_in_use().parts
    assert {"python", "numpy", "z3-solver", "llvmlite", "logproof.checkers.evidence.histories", "logproof"} <= set(
        found
    )
    assert set(libraries()) <= set(found)
    assert all(found.values())
    files_of.cache_clear()
    assert FOLDER / "index.json" in files_of("logproof.checkers.evidence.histories")
    assert [path.name for path in files_of(code.__name__)] == ["code.py"]


@pytest.mark.slow
def test_a_check_that_fails_in_a_fresh_run_deletes_its_earlier_result(tmp_path):
    keep(tmp_path)
    KeptResults(tmp_path, reuse=False).keep("lease", RUN, replace(HOLDS, problem="it fails"), versions())
    assert not find(tmp_path)


def test_a_cache_that_cannot_be_written_costs_a_warning(tmp_path):
    (tmp_path / "results").write_text("a file in place of the folder")
    kept = KeptResults(tmp_path / "results")
    kept.keep("lease", RUN, HOLDS, versions())
    assert kept.warning.startswith("results are not cached: ")
