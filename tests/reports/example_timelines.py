"""Timelines that the tests of drawings and pages share."""

from __future__ import annotations

from logproof.checkers.history.events.history import History
from logproof.reports.timeline import Timeline
from tests.checkers.history.histories import events, history_from

HOSTILE = '"><script>alert(1)</script><img src=x onerror=y>&amp;\x1b[31m\u202e\n|'


def all_of(history: History) -> list[int]:
    """Every operation."""
    return [invoke for invoke, _ in history.operations()]


def register() -> Timeline:
    """Three processes, a lost response, two operations that are still open, and a read of what nobody wrote."""
    history = history_from(
        *events(
            (0, "invoke", "write", 1),
            (1, "invoke", "read"),
            (0, "ok", "write", 1),
            (2, "invoke", "cas", [1, 2]),
            (1, "ok", "read", 2),
            (0, "invoke", "write", 3),
            (2, "info", "cas", [1, 2]),
            (2, "invoke", "read"),
            (0, "ok", "write", 3),
            (1, "invoke", "read"),
            (2, "ok", "read", 7),
            (0, "invoke", "write", 8),
        )
    )
    first, second, _, _, odd, *_ = operations = all_of(history)
    why = {odd: "no write of 7 was invoked before it ended, so that it has no place in any order"}
    return Timeline(history, operations, frozenset({odd}), why, (first, second))


def log() -> Timeline:
    """A log of which somebody misses the end."""
    history = history_from(
        *events(
            ("producer", "invoke", "send", [["send", "orders", 7]]),
            ("producer", "ok", "send", [["send", "orders", [0, 7]]]),
            ("a consumer with a long name", "invoke", "poll", [["poll"]]),
            ("a consumer with a long name", "ok", "poll", [["poll", {"orders": [[0, 7]]}]]),
            ("a consumer with a long name", "invoke", "end_offset", ["orders"]),
            ("a consumer with a long name", "ok", "end_offset", {"orders": 0}),
        )
    )
    operations = all_of(history)
    return Timeline(history, operations, frozenset({operations[0], operations[2]}))


def nothing() -> Timeline:
    """No operations."""
    return Timeline(history_from(), ())


def hostile() -> Timeline:
    """Every text that a stranger chooses, hostile."""
    history = history_from(
        {"process": HOSTILE, "type": "invoke", "f": HOSTILE, "value": {HOSTILE: HOSTILE}},
        {"process": HOSTILE, "type": "info", "f": HOSTILE, "error": HOSTILE},
        {"process": HOSTILE, "type": "invoke", "f": "send", "value": [["send", HOSTILE, HOSTILE]]},
        {"process": HOSTILE, "type": "fail", "f": "send", "error": [HOSTILE]},
        name=HOSTILE,
    )
    operations = all_of(history)
    return Timeline(history, operations, frozenset(operations), dict.fromkeys(operations, HOSTILE), operations)
