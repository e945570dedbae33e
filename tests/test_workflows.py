"""What we tell users to run: no command installs logproof by its name, and the workflows are sound."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path
from textwrap import dedent

import pytest

from logproof.cli import init
from tests.command_line import logproof
from tests.tree import ROOT, files_of_the_tree

BY_NAME = re.compile(rb"""\b(?:pip[3x]? install|uv add|uv tool install)(?: +[^\s`&;#]+)*? +["'`]?logproof(?![\w/-])""")
ACTIONS = {
    "checkout": 7, "setup-python": 7, "cache/restore": 6, "cache/save": 6, "upload-artifact": 7, "download-artifact": 7,
}  # fmt: skip
"""The current major version of each action."""


@pytest.mark.parametrize(
    ("arguments", "is_by_name"),
    [
        ("logproof", True),
        ("'logproof[dask]'", True),
        ('-U pytest "logproof[test]==0.1"', True),
        ("'path/to/logproof[test]'", False),
        ("-e . && logproof verify", False),
    ],
)
def test_an_install_by_name_would_be_seen(arguments: str, *, is_by_name: bool) -> None:
    assert bool(BY_NAME.search(f"run: pip install {arguments}".encode())) == is_by_name


def test_nothing_says_to_install_logproof_by_its_name() -> None:
    paths = [path for path in files_of_the_tree() if path.is_file()]
    texts = {path.relative_to(ROOT): path.read_bytes() for path in paths}
    assert [str(path) for path, text in texts.items() if b"install" in text and BY_NAME.search(text)] == []


@pytest.fixture
def workflows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The workflow that `logproof init` writes, and those in the docs."""
    monkeypatch.chdir(tmp_path)
    assert logproof("init", "my tests: #1")[0] == 0
    pages = "\n".join(path.read_text(encoding="utf-8") for path in files_of_the_tree() if path.suffix == ".md")
    documented = re.findall(r"^    name: .*\n    on: .*\n(?:    .*\n)+", pages, re.MULTILINE)
    assert "".join(documented).count("runs-on:") == pages.count("runs-on:") > 0
    return [init.WORKFLOW.read_text(encoding="utf-8"), *map(dedent, documented)]


def test_workflows_use_current_actions_and_always_save_their_cache(workflows: list[str]) -> None:
    for text in workflows:
        assert set(re.findall(r"uses: (\S+)", text)) <= {f"actions/{name}@v{major}" for name, major in ACTIONS.items()}
        assert "--shard" in text or re.search(r"uses: actions/cache/save@\S+\n +if: always\(\)", text)
        assert not BY_NAME.search(text.encode())


def test_a_job_that_annotates_uploads_the_runs_that_it_names_and_a_second_attempt_has_its_own_cache(workflows):
    own = [path.read_text(encoding="utf-8") for path in (ROOT / ".github" / "workflows").glob("*.yml")]
    text = "\n".join((*workflows, *own))
    jobs = [job for job in text.split("runs-on:") if re.search(r"logproof verify .*--format github", job)]
    assert len(jobs) >= 3
    assert all("path: logproof-failures" in job for job in jobs)
    assert all("run_attempt" in key for key in re.findall(r" key: .*run_id.*", text))


def test_workflows_pass_actionlint(workflows: list[str]) -> None:
    own = [path.read_text(encoding="utf-8") for path in (ROOT / ".github" / "workflows").glob("*.yml")]
    assert own
    for text in *workflows, *own:
        done = subprocess.run(["actionlint", "-"], input=text, capture_output=True, text=True, check=False)  # noqa: S607
        assert done.returncode == 0, done.stdout + done.stderr
