"""Whatever a history says, checking and telling it ends with a verdict or with UserError."""

from __future__ import annotations

import json
from collections import Counter
from typing import Any

import pytest

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.events.history import History
from logproof.checkers.history.findings.failure_rule import FailureRule, apply_failure_rule
from logproof.checkers.history.formats.json_lines import read_json_lines
from logproof.checkers.history.logs.settings import settings_of
from logproof.checkers.results.verdict import UserError
from logproof.cli import check
from logproof.cli.main import parse
from logproof.reports.history_verdict.json_form import as_json, losses_in
from logproof.reports.history_verdict.text import report
from tests.checkers.history.any_history import FAMILIES, MORE, OBJECTS, Chance
from tests.checkers.history.malformed import TOKENS, Edit, apply_edits

SEED = 20_261_129
STEPS_MAX = 20_000
KINDS = (
    *(OBJECTS[:3], OBJECTS[3:6], OBJECTS[6:8], OBJECTS[8:]),
    *(("add", "read"), ("read", "write", "delete"), ("enqueue", "dequeue", "drain"), ("put", "cas", "read"), MORE),
)
"""Registers, key-value stores, mutexes, queues; sets or counters, and others with more operations."""
LEVELS = (None, None, "sequential", "causal", "prefix")


ALL = parse(["check", "-", "--verbose", "--json"])
STRICT = FailureRule("staleness")


def text_of(chance: Chance, families: Any) -> bytes:
    """The lines of a history, a quarter of them with an edit of their bytes."""
    text = b"".join(json.dumps(event).encode() + b"\n" for event in chance.history(families))
    if chance.number(4):
        return text
    edit = Edit(chance.number(1 << 20) / (1 << 20), chance.number(20), chance.number(2 * len(TOKENS)), chance.number(3))
    return apply_edits(text, [edit])


def check_and_print(history: History, level: str | None, *, draws: bool) -> str:
    """Check a history and tell all of it, if asked also as a page; returns the verdict."""
    found = check_history(
        history, CheckOptions(None, settings_of(history), level, STEPS_MAX, cores_max=3 if draws else 1)
    )
    assessment, losses = apply_failure_rule(found, STRICT), losses_in(found)
    printed = as_json(history, found, assessment, losses, ALL)
    json.dumps(printed, allow_nan=False)
    "\n".join(report(history, found, assessment, everything=True)).encode()
    if draws:
        check.page_of(history, found, assessment, losses).encode()
    assert found.verdict == printed["verdict"]
    for result in found.linearizabilities:
        if result.violation is not None:
            assert 0 < len(result.violation.core) <= len(history)
            assert 0 <= result.violation.prefix_events < len(history)
    return found.verdict


def outcome(data: bytes, level: str | None, *, draws: bool) -> str:
    """The verdict, or "refused". Anything else is an error that passes through, with the text."""
    try:
        return check_and_print(read_json_lines([data], "f"), level, draws=draws)
    except UserError:
        return "refused"
    except Exception as error:
        error.add_note(data.decode("utf-8", "replace"))
        raise


def outcomes(seed: list[int], count: int, families: Any, levels: Any) -> Counter[str]:
    """How many histories came to which end."""
    chance = Chance(seed)
    return Counter(
        outcome(text_of(chance, families), levels[number % len(levels)], draws=number % 7 == 0)
        for number in range(count)
    )


@pytest.mark.parametrize(
    ("families", "levels"), [(FAMILIES, LEVELS), ((*KINDS, OBJECTS), (None,))], ids=["logs", "objects"]
)
def test_histories_have_a_verdict_or_are_refused(families: Any, levels: Any) -> None:
    seen = outcomes([SEED, 0], 150, families, levels)
    assert {"holds", "violated", "refused"} <= set(seen)
    assert seen["refused"] < 75
    assert levels != (None,) or seen["unknown"] > 10


@pytest.mark.deep
@pytest.mark.parametrize("part", range(1, 4))
def test_thousands_of_histories_have_a_verdict_or_are_refused(part: int) -> None:
    seen = outcomes([SEED, part], 1_000, (*FAMILIES, *KINDS, OBJECTS), LEVELS)
    assert {"holds", "violated", "refused"} <= set(seen)
