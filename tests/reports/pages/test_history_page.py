"""The page of a history: what it says first, what it draws, and that it stays small and harmless."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest

from logproof.checkers.verify.histories import FOLDER
from tests.benchmarks.test_history_reading import sends
from tests.checkers.history.findings.test_losses import REPLACED
from tests.checkers.history.histories import events
from tests.command_line import logproof
from tests.reports.example_timelines import HOSTILE
from tests.reports.pages.parsed_page import Page

BYTES_MAX = 5_000_000
QUIET = [(7, kind, "poll", [["poll", *found]]) for kind, found in [("invoke", []), ("ok", [{}])] * 14]
"""Enough polls of nothing for a page with charts."""
LATENCIES = ["latency of poll", "latency of send"]
POLLED: list[tuple[str, list[Any]]] = [("invoke", []), ("ok", [{HOSTILE: [[0, "b"]]}])]


def page_of(folder: Path, *lines: dict[str, Any], options: tuple[str, ...] = ()) -> Page:
    """The parsed page of a history of these events."""
    path, page = folder / "history.jsonl", folder / "page.html"
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines), encoding="utf-8")
    logproof("check", path, "--html", page, *options)
    return Page(page.read_text(encoding="utf-8"))


def at_times(*lines: dict[str, Any]) -> list[dict[str, Any]]:
    """The events with a time, one every 100 ms."""
    return [{**line, "time": number * 100_000_000} for number, line in enumerate(lines)]


def test_the_page_begins_with_what_is_gone_and_tells_the_story_of_one(tmp_path: Path) -> None:
    page = page_of(tmp_path, *at_times(*events(*REPLACED)))
    assert page.texts_in("h1") == ["2 of 6 acknowledged messages are gone, and 1 more was never polled."]
    assert list(zip(page.texts_in("dt"), page.texts_in("dd"), strict=True)) == [
        ("0.200 s", "fault: cut node 1 off"),
        ("0.400 s", 'process 0 gets an ack for message "b": offset 1 of x'),
        ("0.700 s", "the fault has ended"),
        ("0.900 s", 'process 1 gets an ack for message "e" at the same offset'),
        ("1.300 s", 'process 2 polls offset 1 of x, and finds "e"'),
        ("1.500 s", 'the history ends, and nobody has ever polled "b"'),
    ]


@pytest.mark.parametrize("name", ["unseen", "duplicate", "read_write_cycle", "committed_offset_regression"])
def test_the_page_of_a_violated_history_shows_its_operations(name: str, tmp_path: Path) -> None:
    page = tmp_path / "page.html"
    assert logproof("check", FOLDER / "minimal" / f"{name}.jsonl", "--html", page)[0] == 1
    parsed = Page(page.read_text(encoding="utf-8"))
    assert "violated" in parsed.texts_in("span")
    assert [element for element in parsed.of_class("operation") if "title" in element]


def test_all_contradictions_are_drawn_not_only_the_first(tmp_path: Path) -> None:
    def stale(key: str) -> list[tuple[Any, ...]]:
        operations = [("write", 1), ("read", 1), ("write", 2), ("read", 1)]
        return [
            (
                0 if function == "write" else 1,
                kind,
                function,
                value if function == "write" or kind == "ok" else None,
                {"key": key},
            )
            for function, value in operations
            for kind in ("invoke", "ok")
        ]

    page = page_of(tmp_path, *events(*stale("x"), *stale("y"), *stale("x")))
    reason = "however the earlier operations are ordered, the register holds 2 when it runs"
    operations = ["x, read x -> 1 at index 6", "y, read y -> 1 at index 14", "x, read x -> 1 at index 22"]
    assert page.texts_in("h3") == [f"register {operation}: {reason}" for operation in operations]


def test_charts_show_the_faults_and_what_is_gone(tmp_path: Path) -> None:
    many = [
        event for _ in range(14) for event in [(7, "invoke", "poll", [["poll"]]), (7, "ok", "poll", [["poll", {}]])]
    ]
    page = page_of(tmp_path, *at_times(*events(*REPLACED, *many)))
    assert page.texts_in("h2").index("Findings") < page.texts_in("h2").index("The run over time")
    names = [text for place, text in page.texts if place == "div"]
    assert names == ["acknowledged messages that are gone, per second", "operations per second", *LATENCIES]
    assert [(each["style"], each["title"]) for each in page.of_class("fault")] == [
        ("left: 4.651%; width: 11.628%", "0.200 s to 0.700 s: cut node 1 off")
    ]


def test_hostile_texts_in_a_history_stay_texts(tmp_path: Path) -> None:
    hostile = [
        ("faults", "info", "fault", HOSTILE),
        (HOSTILE, "invoke", "send", [["send", HOSTILE, HOSTILE]]),
        (HOSTILE, "ok", "send", [["send", HOSTILE, [0, HOSTILE]]]),
        (HOSTILE, "invoke", "send", [["send", HOSTILE, "b"]]),
        (HOSTILE, "ok", "send", [["send", HOSTILE, [0, "b"]]]),
        *[(HOSTILE, kind, "poll", [["poll", *found]]) for kind, found in POLLED * 20],
    ]
    page = page_of(tmp_path, *at_times(*events(*hostile)))
    harmless = page_of(tmp_path, *at_times(*events(*REPLACED, *QUIET)))
    assert page.tags <= harmless.tags
    assert page.attributes <= harmless.attributes
    scripts = [attributes for tag, attributes in page.elements if tag == "script"]
    assert scripts == [{"type": "application/json", "id": "data"}, {}, {}, {}]
    assert not re.search(r"<script>alert|<img", page.text)
    assert "<script>alert(1)</script>" in " ".join(text for _, text in page.texts)


@pytest.mark.deep
def test_the_page_of_a_million_operations_is_small(tmp_path: Path) -> None:
    path, page = tmp_path / "history.jsonl", tmp_path / "page.html"
    with path.open("w", encoding="utf-8") as file:
        file.writelines(sends(2_000_000))
    logproof("check", path, "--html", page)
    assert "1,000,000 operations" in page.read_text(encoding="utf-8")
    assert page.stat().st_size < BYTES_MAX
