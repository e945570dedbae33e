"""The frame of all pages: it escapes what strangers wrote, runs no script but its own, and loads nothing."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from hashlib import sha256

import pytest
from jinja2 import UndefinedError

from logproof.reports.pages.page import render_page
from tests.reports.example_timelines import HOSTILE
from tests.reports.pages.parsed_page import Page

FORBIDDEN = r"https?:|url\(|@import|<link|javascript:|src=|eval\(|innerHTML|\bon\w+="
"""What loads something, or could make text run."""


def test_a_hostile_title_and_hostile_data_stay_text() -> None:
    page = Page(render_page("base.html", HOSTILE, data={HOSTILE: [HOSTILE]}))
    plain = Page(render_page("base.html", "a title", data=0))
    assert [tag for tag, _ in plain.elements] == [tag for tag, _ in page.elements]
    assert {HOSTILE: [HOSTILE]} == json.loads(page.texts_in("script")[0])
    assert [HOSTILE.strip()] == page.texts_in("title")


def test_a_page_runs_exactly_its_own_scripts_and_loads_nothing() -> None:
    text = render_page("base.html", "a title", scripts=["lanes.js"], data=[1])
    assert re.findall(FORBIDDEN, text) == []
    [policy] = [each["content"] for tag, each in Page(text).elements if tag == "meta" and "http-equiv" in each]
    assert policy.startswith("default-src 'none'; ")
    scripts = re.findall(r"<script>(.*?)</script>", text, re.DOTALL)
    assert len(scripts) == 2
    hashes = [f"'sha256-{b64encode(sha256(script.encode()).digest()).decode()}'" for script in scripts]
    assert hashes == re.findall(r"'sha256-[^']*'", policy)


def test_what_is_no_character_can_be_written_all_the_same() -> None:
    assert b"<h1>a ? b</h1>" in render_page("base.html", "a \ud800 b", data="\ud800").encode()


def test_a_missing_value_is_an_error() -> None:
    with pytest.raises(UndefinedError, match="'assessment' is undefined"):
        render_page("history.html", "a title")
