"""`logproof simulate rebalance`: what happens to a consumer group is drawn, and docs/ has the same numbers."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.command_line import logproof, logproof_json
from tests.reports.pages.parsed_page import Page

DOCS = Path(__file__).parents[2] / "docs" / "guides/rebalances.md"
RECIPE = "simulate", "rebalance", "--recipe"
DRAWING = re.compile(r"```text\n.*?```", re.DOTALL)


@pytest.mark.derived
def test_the_drawing_in_the_docs_is_what_the_command_prints(
    monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    monkeypatch.setenv("COLUMNS", "100")
    _, lines = logproof(*RECIPE, "rebalance", "--set", "partition.assignment.strategy=range")
    first, last = lines.index("eager (range)"), lines.index("", lines.index("eager (range)"))
    drawing = "\n".join(["```text", *(line[2:] for line in lines[first + 1 : last]), "```"])
    text = DOCS.read_text(encoding="utf-8")
    if request.config.getoption("--rewrite-scenarios"):
        text = DRAWING.sub(lambda _: drawing, text)
        DOCS.write_text(text, encoding="utf-8")
    assert drawing in text


def test_the_comparison_shows_that_an_eager_group_stops_as_a_whole() -> None:
    _, lines = logproof(*RECIPE, "protocols", "--set", "members=3")
    rows = {cells[0]: cells[2:] for line in lines if " / " in line for cells in [list(map(str.strip, line.split("│")))]}
    assert len(rows) == 6
    assert rows["rebalance"] == ["1 / 1 / 1", "7.9 / 2.9 / 3.8", "9.3 / 3.1 / 4.0", "2.7 / 3.1 / 4.0", "0 / 0 / 0"]
    assert rows["members-restart"][0] == "18 / 12 / 12"
    assert rows["static-members-restart"][0] == rows["coordinator-dies"][0] == "0 / 0 / 0"


def test_settings_have_the_names_of_apache_kafka() -> None:
    settings = "members=2", "partitions=3", "group.protocol=consumer", "session.timeout.ms=10000"
    options = [word for setting in settings for word in ("--set", setting)]
    code, found = logproof_json(*RECIPE, "member-pauses", *options)
    (cost,) = found["costs"]
    assert (code, cost["protocol"], cost["assignor"], cost["partitions"]) == (0, "consumer", "uniform", 3)
    assert 10_000 <= cost["longest_ms"] <= 20_000


REFUSED = [
    (("rebalance", "--recipe", "rebalance", "--set", "members=1"), "--set members=1: must be a number from 2 to 100"),
    (
        ("rebalance", "--recipe", "rebalance", "--set", "acks=all"),
        "--set acks=all: must be NAME=VALUE, with one of these names: group",
    ),
    (
        ("rebalance", "--recipe", "rebalance", "--set", "group.protocol=new"),
        "--set group.protocol=new: choose from classic, consumer",
    ),
    (
        ("rebalance", "--recipe", "rebalance", "--set", "session.timeout.ms=3000"),
        "must be longer than heartbeat.interval.ms, which is 3000 in eager groups",
    ),
    (("cluster", "--recipe", "rebalances"), "--recipe rebalances: did you mean rebalance?"),
    (("cluster", "--set", "members=3"), "--set members=3: must be NAME=VALUE, with one of these names: topics"),
    (("rebalance", "--recipe", "protocols", "--html", "page.html"), "--html: the recipe `protocols` has no page"),
    (("cluster", "--recipe", "rebalances", "--seeds", "3"), "--recipe rebalances: did you mean rebalance?"),
    (("cluster", "--recipe", "rolling-restart"), "--recipe rolling-restart: did you mean rolling-restarts?"),
    (("cluster", "--recipe", "acks-1"), "--recipe acks-1: is for `logproof record`; see `logproof recipes acks-1`"),
]


@pytest.mark.parametrize(("options", "error"), REFUSED)
def test_what_makes_no_sense_is_refused(
    options: tuple[str, ...], error: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert logproof("simulate", *options) == (2, [])
    assert error in capsys.readouterr().err


def test_the_page_has_a_lane_for_each_partition(tmp_path: Path) -> None:
    path = tmp_path / "page.html"
    options = "--set", "group.protocol=classic", "--set", "members=2"
    assert logproof(*RECIPE, "member-pauses", *options, "--html", path)[0] == 0
    page = Page(path.read_text(encoding="utf-8"))
    assert "What happens to my group when a member pauses for a minute?" in page.texts_in("h1")
    assert len(page.of_class("lane")) == 2 * (4 + 2)
    details = [box["title"].splitlines() for box in page.of_class("idle") if "title" in box]
    assert any(lines[0].endswith("consumer B owns it, but does not read it") for lines in details)
    again = [box["title"].splitlines()[-1] for box in page.of_class("read") if "title" in box]
    assert "records had been read before" in " ".join(again)
    assert any("nobody owns it" in box["title"] for box in page.of_class("nobody") if "title" in box)


def test_a_recorded_group_loses_nothing_unless_it_has_a_bug(tmp_path: Path) -> None:
    sizes = "--operations", 150, "--set", "session.timeout.ms=5000"
    for setting, code, verdict in (
        ("--set=members=3", 0, "holds"),
        ("--bug=commit_of_prefetched_records", 1, "violated"),
    ):
        file = tmp_path / "group.jsonl"
        assert logproof("record", "cluster", "--out", file, *sizes, setting)[0] == 0
        found, lines = logproof("check", file)
        assert (code, True) == (found, any(verdict in line for line in lines[:3]))


def test_a_recorded_group_has_no_bugs_of_other_clusters(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    options = "--set", "members=3", "--bug", "stale_fetch_response"
    assert logproof("record", "cluster", "--out", tmp_path / "group.jsonl", *options) == (2, [])
    assert "--bug stale_fetch_response: these runs can't have it" in capsys.readouterr().err
