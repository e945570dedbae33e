"""`logproof init` writes the example and a workflow, and replaces nothing."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from logproof.cli import init
from tests.command_line import logproof


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty project, and beside it a folder in which logproof is installed."""
    information = tmp_path / "installed" / "logproof-0.dist-info"
    information.mkdir(parents=True)
    (information / "METADATA").write_text("Metadata-Version: 2.1\nName: logproof\nVersion: 0\n", encoding="utf-8")
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    return tmp_path / "project"


def test_the_example_is_written(project: Path) -> None:
    code, lines = logproof("init")
    written = [*(init.FOLDER / name for name in init.FILES), init.WORKFLOW]
    assert (code, lines[:4]) == (0, [f"wrote {path.as_posix()}" for path in written])
    assert "pytest tests/logproof_example" in (project / init.WORKFLOW).read_text(encoding="utf-8")
    for name in init.FILES:
        assert (project / init.FOLDER / name).read_bytes() == (init.EXAMPLE / name).read_bytes()


@pytest.mark.parametrize(("missing", "first_line"), [((), "pytest example"), (("pytest",), "pip install pytest")])
def test_the_next_step_installs_what_is_missing(project, monkeypatch, missing, first_line):
    monkeypatch.setattr(init, "find_spec", lambda name: None if name in missing else name)
    _, lines = logproof("init", "--scenarios", "example")
    assert lines[lines.index("") + 1] == first_line
    assert (project / "example").is_dir()


def test_nothing_is_replaced(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    workflow = project / init.WORKFLOW
    workflow.parent.mkdir(parents=True)
    workflow.write_text("mine", encoding="utf-8")
    assert logproof("init") == (2, [])
    assert "logproof.yml: would be replaced" in capsys.readouterr().err
    assert [path for path in project.rglob("*") if path.is_file()] == [workflow]


GIT = {"vcs_info": {"vcs": "git", "commit_id": "abc"}}


@pytest.mark.parametrize(
    ("origin", "source"),
    [
        (None, init.PLACEHOLDER),
        ({"url": "file:///home/me/logproof", "dir_info": {}}, init.PLACEHOLDER),
        ({"url": "file:///home/me/logproof"} | GIT, init.PLACEHOLDER),
        ({"url": "PROJECT/third%20party/logproof", "dir_info": {}}, "'./third party/logproof'"),
        ({"url": "https://example.org/logproof"} | GIT, "git+https://example.org/logproof@abc"),
        (
            {"url": "https://example.org/all", "subdirectory": "a"} | GIT,
            "'git+https://example.org/all@abc#subdirectory=a'",
        ),
        ({"url": "https://example.org/logproof.tar.gz", "archive_info": {}}, "https://example.org/logproof.tar.gz"),
    ],
)
def test_the_workflow_installs_logproof_from_where_it_came(
    project: Path, monkeypatch: pytest.MonkeyPatch, origin: object, source: str
) -> None:
    monkeypatch.syspath_prepend(project.parent / "installed")
    if origin is not None:
        text = json.dumps(origin).replace("PROJECT", project.as_uri())
        (project.parent / "installed" / "logproof-0.dist-info" / "direct_url.json").write_text(text, encoding="utf-8")
    _, lines = logproof("init")
    assert f"pip install pytest hypothesis {source}\n" in init.WORKFLOW.read_text(encoding="utf-8")
    assert (f"replace {init.PLACEHOLDER}" in lines[-1]) == (source == init.PLACEHOLDER)


@pytest.mark.deep
@pytest.mark.parametrize(("acks", "outcome"), [("1", "2 failed, 3 passed"), ('"all"', "5 passed")])
def test_the_examples_of_scenarios_refute_acks_1(acks, outcome, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert logproof("init", "--scenarios", "example")[0] == 0
    file = tmp_path / "example" / "test_scenarios.py"
    file.write_text(file.read_text(encoding="utf-8").replace("ACKS = 1", f"ACKS = {acks}"), encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-q", "example"]
    printed = subprocess.run(command, capture_output=True, text=True, check=False).stdout  # noqa: S603
    assert printed.splitlines()[-1].startswith(outcome)


@pytest.mark.deep
def test_the_example_of_an_application_finds_its_bug(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert logproof("init", "--app", "example")[0] == 0
    command = [sys.executable, "-m", "pytest", "-q", "example"]
    printed = subprocess.run(command, capture_output=True, text=True, check=False).stdout  # noqa: S603
    assert "messages is lost, although the application promises at-least-once" in printed
    assert "1 failed, 1 passed" in printed


@pytest.mark.parametrize(
    ("name", "text", "arguments"),
    [
        ("requirements.txt", "aiokafka", " -r requirements.txt"),
        ("pyproject.toml", '\ufeff[project]\r\nname = "mine"', " ."),
        ("pyproject.toml", '[project]\n[project.optional-dependencies]\ndocs = []\ntest = ["mock"]', " '.[test]'"),
        ("pyproject.toml", "[project]\nname = ", " ."),
        ("setup.py", "", " ."),
        ("pyproject.toml", "[tool.ruff]", ""),
    ],
)
def test_the_workflow_installs_the_dependencies_of_the_project(project, monkeypatch, name, text, arguments):
    monkeypatch.syspath_prepend(project.parent / "installed")
    (project / name).write_text(text, encoding="utf-8")
    logproof("init")
    assert f"hypothesis {init.PLACEHOLDER}{arguments}\n" in init.WORKFLOW.read_text(encoding="utf-8")
