"""What each release offered and stored still works."""

from __future__ import annotations

import json
import signal
from pathlib import Path

import pytest

from logproof.specs.language.renamed_properties import PROPERTIES
from tests.released.promises import HERE, Results, accepts_old_calls, check_commands, check_names, check_runs

RELEASES = pytest.mark.parametrize("release", sorted(path.parent.name for path in HERE.glob("*/runs.json")))


def assert_kept(results: Results) -> None:
    found = list(results)
    broken = [f"{promise}: {problem}" for promise, problem in found if problem is not None]
    assert found
    assert broken == [], "\n".join(broken)


@RELEASES
@pytest.mark.usefixtures("old_modules")
def test_names_are_kept(release: str) -> None:
    names = json.loads((HERE / release / "names.json").read_bytes())
    if release == "e05c63f":
        del names["specs.language:Spec"]  # no signature shows both orders of its arguments; `mail.py` has the old one
        del names["systems.service:Service.last_words"]  # only objects have it
    assert_kept(check_names(names))


@RELEASES
def test_commands_are_kept(release: str) -> None:
    assert_kept(check_commands(json.loads((HERE / release / "commands.json").read_bytes())))


@RELEASES
def test_programs_and_stored_files_still_work(release: str, tmp_path: Path, request: pytest.FixtureRequest) -> None:
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # in a background job, children would ignore it
    request.addfinalizer(lambda: signal.signal(signal.SIGINT, before))
    results = check_runs(HERE / release, tmp_path / "files")
    renamed = tuple(f" properties {name}" for name in PROPERTIES)  # commands take them, but list the new names
    assert_kept((promise, problem) for promise, problem in results if not promise.endswith(renamed))


def test_a_break_would_be_seen() -> None:
    assert all(problem for _, problem in check_names({"logproof:Gone": None, "logproof:take": ["bag", "index"]}))
    assert dict(check_commands({"logproof list": {"--gone": {"values": "0"}}}))["logproof list --gone"] == "is gone"
    assert [accepts_old_calls(["a", "b="], new) for new in (["a", "b=", "c="], ["b=", "a"], ["a", "b"])] == [
        True,
        False,
        False,
    ]
