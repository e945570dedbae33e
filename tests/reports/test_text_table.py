"""Tables that fit a width."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from logproof.reports.text_table import NARROWEST, aligned, narrowest_table, ruled_table, width_of, widths_of, wrap


@pytest.mark.parametrize(
    ("text", "width", "lines"),
    [
        ("", 5, [""]),
        ("one two three", 13, ["one two three"]),
        ("one two three", 12, ["one two", "three"]),
        ("leader_append(leader=1)", 15, ["leader_append(", "leader=1)"]),
        ("follower_fetch(follower=1, leader=0)", 24, ["follower_fetch(", "follower=1, leader=0)"]),
        ("abcdefghij", 4, ["abcd", "efgh", "ij"]),
        ("a b_cdefg", 4, ["a", "b_", "cdef", "g"]),
        ("注文_履歴です ok", 7, ["注文_", "履歴で", "す ok"]),
        ("注文", 1, ["注", "文"]),
        ("e\u0301" * 3, 2, ["e\u0301e\u0301", "e\u0301"]),
    ],
)
def test_text_breaks_where_it_reads_best(text: str, width: int, lines: list[str]) -> None:
    assert wrap(text, width) == lines


@example("__ \u0301", 2)
@given(st.text("ab_( ,注\u0301", max_size=40), st.integers(2, 12))
def test_wrapping_keeps_all_but_spaces_and_fits(text: str, width: int) -> None:
    lines = wrap(text, width)
    assert "".join(lines).replace(" ", "") == text.replace(" ", "")
    assert all(width_of(line) <= width for line in lines)


def test_columns_are_as_wide_as_they_need_to_be() -> None:
    rows = [("a", "bb"), ("one two", "x")]
    assert widths_of(rows, 80) == [7, 2]


@example([("", "_" * 14, "_" * 14, "_" * 24)], 61)
@given(st.lists(st.tuples(*[st.text("ab_ 注", max_size=60)] * 4), min_size=1, max_size=4), st.integers(61, 120))
def test_a_table_fits_wherever_it_can(rows: list[tuple[str, ...]], width: int) -> None:
    assert narrowest_table(4, 0) == 4 * NARROWEST + 9
    widths = widths_of(rows, width)
    assert sum(widths) + 9 <= width
    assert all(width_of(line) <= width for line in ruled_table(rows, width))


def test_wide_and_combining_characters_are_aligned() -> None:
    rows = [("topic", "n"), ("注文", "10"), ("cafe\u0301", "2")]
    assert list(aligned(rows, indent=" ", right=[1])) == [" topic   n", " 注文   10", " cafe\u0301    2"]
    assert ruled_table(rows, 80) == ["topic │ n", "──────┼───", "注文  │ 10", "cafe\u0301  │ 2"]


def test_text_stays_text_and_is_measured_as_it_is_printed() -> None:
    assert list(aligned([("[red]:x:", "a"), ("\x1b", "b")])) == ["[red]:x:  a", "\\x1b      b"]


def test_widths_do_not_depend_on_the_environment() -> None:
    program = "from logproof.reports.text_table import width_of; print(width_of('\\u231a'))"  # narrow until Unicode 9
    environment = os.environ | {"UNICODE_VERSION": "8.0.0"}
    assert subprocess.check_output([sys.executable, "-c", program], env=environment) == b"2\n"  # noqa: S603
