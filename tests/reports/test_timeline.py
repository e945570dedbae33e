"""Timelines as text, exactly. LOGPROOF_REWRITE_GOLDEN=1 rewrites the expected texts."""

from __future__ import annotations

import os
import re
from dataclasses import replace
from pathlib import Path

import pytest

from logproof.checkers.history.events.history import EventType
from logproof.reports.counterexample import Look
from logproof.reports.timeline import draw_timeline
from tests.reports.example_timelines import hostile, log, nothing, register

GOLDEN = Path(__file__).parent / "timelines"
REWRITE = os.environ.get("LOGPROOF_REWRITE_GOLDEN") == "1"


DRAWINGS = {
    "register": (register, Look()),
    "register_in_bands": (register, Look(width=64)),
    "register_narrow": (register, Look(width=24)),
    "log": (log, Look()),
    "nothing": (nothing, Look()),
}


@pytest.mark.parametrize("name", DRAWINGS)
def test_timelines_are_drawn_exactly(name: str) -> None:
    timeline, look = DRAWINGS[name]
    text = draw_timeline(timeline(), look)
    path = GOLDEN / f"{name}.txt"
    if REWRITE:
        path.write_text(text, encoding="utf-8")
    assert path.read_text(encoding="utf-8") == text


@pytest.mark.parametrize("width", [24, 25, 31, 40, 63, 64, 65, 80, 99, 120, 139])
def test_no_line_is_wider_than_asked(width: int) -> None:
    lines = [line for timeline in (register(), log()) for line in draw_timeline(timeline, Look(width)).splitlines()]
    assert [] == [line for line in lines if len(line) > width]


def test_bars_begin_and_end_in_the_order_of_the_events() -> None:
    timeline = replace(register(), why={}, order=())
    lanes = [line for line in draw_timeline(timeline, Look(width=400)).splitlines() if line[:1] in {"0", "1", "2"}]
    bars = [match for line in lanes for match in re.finditer(r"\|[-=]+ .*? [-=]{2,}[|>](?= |$)", line)]
    columns = sorted({column for bar in bars for column in (bar.start(), bar.end() - 1)})
    open_ends = max(columns)  # beyond the last event
    found = [(columns.index(b.start()), None if b.end() > open_ends else columns.index(b.end() - 1)) for b in bars]
    assert sorted((bar.start, bar.end) for bar in timeline.bars()[:5]) == sorted(found)[:5]
    assert [(9, None), (11, None)] == sorted(found)[5:]


def test_drawings_and_their_files_belong_together() -> None:
    assert sorted(path.stem for path in GOLDEN.iterdir()) == sorted(DRAWINGS)


def test_colour_adds_nothing_but_colour() -> None:
    plain, coloured = (draw_timeline(register(), Look(colour=colour)) for colour in (False, True))
    assert plain != coloured
    assert plain == re.sub(r"\x1b\[[0-9;]*m", "", coloured)


def test_hostile_texts_do_not_reach_the_terminal() -> None:
    lines = draw_timeline(replace(hostile(), why={})).splitlines()
    assert [] == [character for line in lines for character in line if not character.isprintable()]


def test_failed_operations_get_responses_and_lost_ones_do_not() -> None:
    timeline = register()
    assert {EventType.OK: True, EventType.INFO: False, None: False} == {
        None if bar.end is None else EventType(timeline.history.type[timeline.instants()[bar.end]]): bar.has_response
        for bar in timeline.bars()
    }
