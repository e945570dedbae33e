"""No command leaves the report of an earlier run, and none takes another file for one."""

from contextlib import suppress
from xml.etree.ElementTree import fromstring

import pytest

from logproof.cli.main import main
from logproof.cli.old_reports import PLACEHOLDERS, UNFINISHED
from logproof.systems.applications import command as app


@pytest.mark.parametrize(
    "words",
    [
        "verify REP-99 --junit FILE",
        "verify --jobs 0 --junit=FILE",
        "verify --no-such-option --ht FILE",
        "check missing.jsonl --html FILE",
        "audit missing --html FILE",
        "replay missing.json --html FILE",
        "app --html FILE --input in --output out -- true",
    ],
)
def test_a_run_without_a_verdict_leaves_no_earlier_one(words, tmp_path, monkeypatch):
    def interrupt(_arguments):
        raise KeyboardInterrupt

    monkeypatch.setattr(app, "run", interrupt)
    path = tmp_path / "report"
    path.write_text(PLACEHOLDERS["--junit" if "junit" in words else "--html"].replace(UNFINISHED, "holds"))
    with suppress(SystemExit):
        assert main(words.replace("FILE", str(path)).split()) in (2, 130)
    assert "No verdict" in path.read_text()
    if "junit" in words:
        assert fromstring(path.read_text()).find("testsuite/testcase/error") is not None  # noqa: S314 - our own file


@pytest.mark.parametrize(
    ("words", "content"),
    [
        ("check --html FILE", '{"process": 0}'),
        ("check --help --html FILE", "<p>holds</p>"),
        ("app --jobs 0 -- worker --html FILE", "<p>the worker's own</p>"),
    ],
)
def test_other_files_stay(words, content, tmp_path):
    path = tmp_path / "file"
    path.write_text(content)
    with suppress(SystemExit):
        main(words.replace("FILE", str(path)).split())
    assert path.read_text() == content
