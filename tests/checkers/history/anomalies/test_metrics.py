"""The figures for reports, on the examples of Jepsen's tests of them, restated, and on their corner cases."""

from __future__ import annotations

from typing import Any

from logproof.checkers.history.anomalies.analysis import Analysis, analyse
from logproof.checkers.history.anomalies.metrics import (
    ConsumeCounts,
    Lag,
    Unseen,
    consume_counts,
    realtime_lag,
    unseen_over_time,
    worst_realtime_lag,
)
from logproof.checkers.history.logs.settings import Settings
from tests.checkers.history.anomalies.calls import Event, call
from tests.checkers.history.histories import events, history_from


def analysis_of(*history: Event) -> Analysis:
    """The analysis of a history in which every event's time is its index."""
    timed = [event | {"time": place} for place, event in enumerate(events(*history))]
    return analyse(history_from(*timed), Settings())


def assign(*keys: str, function: str = "assign") -> list[Event]:
    """Process 0 is assigned keys."""
    return [(0, "invoke", function, list(keys)), (0, "ok", function, list(keys))]


LAGGING: list[Event] = [
    *assign("x"),
    *call(0, "poll", {"x": []}),
    *call(0, "send", ("x", "a", 0)),
    *call(0, "poll", {"x": []}),
    *call(1, "send", ("x", "c", 2), ("x", "d", 3)),
    *call(0, "poll", {}),
    *call(0, "poll", {"x": [[0, "a"], [1, "b"]]}),
    *assign("x", "y"),
    *call(0, "poll", {}),
    *assign("y"),
    *assign("x"),
    *call(0, "poll", {}),
    *call(0, "poll", {"x": [[0, "a"], [1, "b"]]}, {"x": [[2, "c"], [3, "d"]]}),
    *call(1, "send", ("x", "b"), type="info"),
]


def test_lag_is_how_long_a_position_had_not_been_the_end() -> None:
    expected = [
        (2, "x", 0),
        (6, "x", 1),
        (10, "x", 5),
        (12, "x", 3),
        (16, "x", 7),
        (16, "y", 0),
        (22, "x", 17),
        (24, "x", 0),
    ]
    assert [Lag(time, 0, key, lag) for time, key, lag in expected] == list(realtime_lag(analysis_of(*LAGGING)))


def test_the_worst_lag_is_the_greatest() -> None:
    assert Lag(22, 0, "x", 17) == worst_realtime_lag(analysis_of(*LAGGING))


def test_without_polls_there_is_no_lag() -> None:
    assert worst_realtime_lag(analysis_of(*call(0, "send", ("x", "a", 0)))) is None


def test_without_any_known_offset_there_is_no_lag_but_zero() -> None:
    assert Lag(2, 0, "x", 0) == worst_realtime_lag(analysis_of(*assign("x"), *call(0, "poll", {"x": []})))


def test_events_without_a_time_have_no_lag() -> None:
    timed: list[Event] = [*call(1, "send", ("x", "a", 0), ("x", "b", 1)), *assign("x"), *call(0, "poll", {"x": []})]
    history = [event | ({"time": place} if place > 1 else {}) for place, event in enumerate(events(*timed))]
    analysis = analyse(history_from(*history), Settings())
    assert [Unseen(None, "x", 2)] == unseen_over_time(analysis)
    assert Lag(4, 0, "x", 0) == worst_realtime_lag(analysis)


def test_subscribing_forgets_all_positions() -> None:
    history = [
        *call(1, "send", ("x", "a", 0)),
        *call(0, "poll", {"x": [[0, "a"]]}),
        *assign("x", function="subscribe"),
        *call(0, "poll", {}),
    ]
    assert [Lag(2, 0, "x", 0)] == list(realtime_lag(analysis_of(*history)))


def counts_of(*history: Any) -> ConsumeCounts:
    """How often the messages of a history are consumed."""
    return consume_counts(analysis_of(*history))


def test_messages_are_counted_that_a_subscribed_process_polls() -> None:
    a, a_and_b = call(0, "poll", {"x": [[0, "a"]]}), call(0, "poll", {"x": [[0, "a"], [1, "b"]]})
    sub = assign("x", function="subscribe")
    assert ConsumeCounts({1: 1, 2: 1}, ((0, "x", "a", 2),)) == counts_of(*a, *sub, *a, *a_and_b)
    assert ConsumeCounts({}, ()) == counts_of(*assign("x"), *a, *a_and_b)


def test_the_number_of_unseen_messages_is_reported_at_every_change() -> None:
    history = [
        *call(0, "poll", {}),
        *call(0, "send", ("x", "a", 0), ("x", "b", 1)),
        *call(0, "send", ("y", "c", 0)),
        *call(0, "poll", {"x": [[0, "a"]]}),
        *call(0, "poll", {"x": [[1, "b"]]}),
    ]
    expected = [Unseen(3, "x", 2), Unseen(5, "y", 1), Unseen(7, "x", 1), Unseen(9, "x", 0)]
    assert expected == unseen_over_time(analysis_of(*history))


def test_a_message_polled_before_its_acknowledgement_was_never_unseen() -> None:
    history = [(0, "invoke", "send", [["send", "x", "a"]]), *call(1, "poll", {"x": [[0, "a"]]})]
    assert [] == unseen_over_time(analysis_of(*history, (0, "ok", "send", [["send", "x", [0, "a"]]])))
