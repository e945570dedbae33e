"""The charts of a run: every number is what a plain count over the events gives."""

from __future__ import annotations

from math import ceil
from typing import Any

import numpy as np

from logproof.reports.pages.run_charts import BUCKETS_MAX, RunCharts, charts_of
from tests.checkers.history.histories import history_from

MS = 1_000_000
NOTHING_LOST = np.empty(0, np.int64)


def run(seconds: int, every_ms: int) -> list[dict[str, Any]]:
    """Reads that take 1 to 50 ms, of which each ninth fails and each eleventh never gets a response."""
    events = []
    for number in range(seconds * 1000 // every_ms):
        begin, end = number * every_ms * MS, (number * every_ms + 1 + number * 7 % 50) * MS
        kind = "info" if number % 11 == 0 else "fail" if number % 9 == 0 else "ok"
        events.append({"process": number, "type": "invoke", "f": "read", "time": begin})
        events.append({"process": number, "type": kind, "f": "read", "time": end})
    return events


def charts(events: list[dict[str, Any]]) -> RunCharts:
    """The charts of a history that must have some."""
    found = charts_of(history_from(*events), NOTHING_LOST)
    assert found is not None
    return found


def test_rates_percentiles_and_errors_are_those_of_a_plain_count() -> None:
    events = run(seconds=60, every_ms=20)
    found = charts(events)
    seconds: Any = found.data["seconds"]
    (series,) = found.data["series"]  # type: ignore[misc]
    assert (series["name"], seconds, found.buckets) == ("read", 0.5, 121)  # type: ignore[index]
    expected: dict[str, list[Any]] = {"rate": [], "median": [], "slowest": [], "errors": []}
    for part in range(found.buckets):
        inside = [
            (end["type"], (end["time"] - begin["time"]) / MS)
            for begin, end in zip(events[::2], events[1::2], strict=True)
            if part * seconds <= begin["time"] / 1e9 < (part + 1) * seconds
        ]
        latencies = sorted(latency for kind, latency in inside if kind == "ok")
        expected["rate"].append(round(len(inside) / seconds, 1))
        expected["errors"].append(len(inside) - len(latencies))
        for name, share in (("median", 0.5), ("slowest", 0.99)):
            expected[name].append(latencies[ceil(share * len(latencies)) - 1] if latencies else None)
    assert {name: series[name] for name in expected} == expected  # type: ignore[index]


def test_a_long_run_has_no_more_parts_than_a_short_one() -> None:
    assert [charts(run(seconds, seconds)).buckets <= BUCKETS_MAX for seconds in (1, 10, 100, 3000)] == [True] * 4


def test_a_history_without_times_or_with_few_operations_has_no_charts() -> None:
    untimed = [{name: value for name, value in event.items() if name != "time"} for event in run(1, 10)]
    assert charts_of(history_from(*untimed), NOTHING_LOST) is None
    assert charts_of(history_from(*run(1, 100)), NOTHING_LOST) is None


def test_rare_functions_and_missing_latencies_draw_nothing() -> None:
    events = [event for event in run(10, 50) if event["type"] in {"invoke", "info"}]
    events += [{"process": "x", "type": kind, "f": "assign", "value": [], "time": 10**10} for kind in ("invoke", "ok")]
    assert [chart.title for chart in charts(events).charts] == [
        "operations per second",
        "failed or without a response, per second",
    ]
