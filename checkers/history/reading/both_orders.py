"""Checks histories in the order of their lines and, if their times contradict that, in the order of the times too."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final, Protocol

from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.history import History
from logproof.checkers.history.reading.time_order import (
    OrderBy,
    find_early_event,
    find_reversed_clock,
    in_time_order,
    may_be_joined,
)
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError

Checked = tuple[History | None, CheckResult]
ADVICE: Final = "If all processes share a clock, as in joined files, use --order-by times, and else --order-by lines"


class Check(Protocol):
    """Checks the histories of one family, by the numbers of their files."""

    def __call__(self, ordered: Mapping[int, History], *, is_first: bool) -> Checked: ...


def check_in_order(
    histories: Mapping[int, History], check: Check, order_by: OrderBy | None, *, can_repeat: bool
) -> Checked:
    """Without `order_by`, the verdict is unknown if it holds in only one of the orders. Raises UserError."""
    if order_by == "times":
        for history in histories.values():
            if (event := find_reversed_clock(history)) is not None:
                raise UserError(f"--order-by times: {place_of(history, event)} is before an earlier one of its process")
        return check(sort_all(histories), is_first=True)
    by_lines = check(histories, is_first=True)
    early = ((history, find_early_event(history)) for history in histories.values() if order_by is None)
    place = next((place_of(history, event) for history, event in early if event is not None), None)
    if place is None:
        return by_lines
    reason = f"{place} is before that of an earlier line"
    has_wrong_clock = any(find_reversed_clock(history) is not None for history in histories.values())
    if not can_repeat or has_wrong_clock or not any(map(may_be_joined, histories.values())):
        return with_omission(by_lines, reason, "the lines give the order, unless you use --order-by times")
    by_times = check(sort_all(histories), is_first=False)
    line_verdict, time_verdict = (result.verdict for _, result in (by_lines, by_times))
    if {line_verdict, time_verdict} != {"holds", "violated"}:
        return with_omission(by_lines, reason, f"in the order of the times, the verdict is {time_verdict}")
    reason += f". The verdict is {line_verdict} in the order of the lines, and {time_verdict} in that of the times"
    return with_omission(by_lines if line_verdict == "holds" else by_times, f"{reason}. {ADVICE}", "")


def sort_all(histories: Mapping[int, History]) -> dict[int, History]:
    return {file: in_time_order(history) for file, history in histories.items()}


def place_of(history: History, event: int) -> str:
    return f"the time at index {history.index[event]} of {history.source}"


def with_omission(checked: Checked, reason: str, rule: str) -> Checked:
    history, result = checked
    omission = NotExamined("which order the events really had", reason, rule)
    return history, replace(result, not_examined=(*result.not_examined, omission))
