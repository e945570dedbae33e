"""Checks histories as they are written and, if they can be read in another way, in that way too.

Their times may contradict the order of their lines, and a field that no rule reads may be meant as one of the format.
A history holds only if it does in each reading.
"""

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import replace
from functools import reduce
from typing import Final, NamedTuple

from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.history import History
from logproof.checkers.history.linearizability.models.own_model import OwnModel
from logproof.checkers.history.reading.grouping_fields import may_be_group, split_by_field
from logproof.checkers.history.reading.time_order import (
    OrderBy,
    find_early_event,
    find_reversed_clock,
    in_time_order,
    may_be_joined,
)
from logproof.checkers.history.reading.unread_fields import is_about_logs, lookalike_fields, with_renamed_fields
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError

Histories = Mapping[int, History]
"""The histories of one family, by the numbers of their files."""
Checked = tuple[History | None, CheckResult]
ORDER: Final = "which order the events really had"
MEANING: Final = "the meaning of "
"""With the names of some fields, what is in doubt if another reading of them gives another verdict."""


class Reading(NamedTuple):
    """Another way to read some histories."""

    changed: Callable[[], Histories]
    what: str
    reason: str
    as_written: str
    as_changed: str
    advice: str
    may_acquit: bool
    """Whether it is so likely that a violation is in doubt if this reading has none."""
    fields: tuple[str, ...] = ()
    """The fields to which it gives a meaning."""


def in_chosen_order(histories: Histories, order_by: OrderBy | None) -> Histories:
    """Raises UserError if the times are to give the order, and those of a process go back."""
    if order_by != "times":
        return histories
    for history in histories.values():
        if (event := find_reversed_clock(history)) is not None:
            raise UserError(f"--order-by times: {place_of(history, event)} is before an earlier one of its process")
    return {file: in_time_order(history) for file, history in histories.items()}


def readings_of_times(histories: Histories, order_by: OrderBy | None) -> Iterator[Reading]:
    """Yield the order of the times, if it may give another verdict."""
    early = ((history, find_early_event(history)) for history in histories.values() if order_by is None)
    if place := next((place_of(history, event) for history, event in early if event is not None), None):
        yield Reading(
            lambda: {file: with_times_as_order(history) for file, history in histories.items()},
            ORDER,
            f"{place} is before that of an earlier line",
            as_written="in the order of the lines",
            as_changed="in that of the times",
            advice="If all processes share a clock, as in joined files, use --order-by times, or else --order-by lines",
            may_acquit=any(map(may_be_joined, histories.values())),
        )


def readings_of_fields(
    histories: Histories, unread: Collection[str], model: str | OwnModel | None
) -> Iterator[Reading]:
    """Yield the readings in which fields that no rule reads are those of the format."""
    if not unread:
        return
    has_logs = any(is_about_logs(history, model) for history in histories.values())
    meant = lookalike_fields(unread) if has_logs else {}
    if meant:
        yield renaming(histories, meant, f"the format has {', '.join(dict.fromkeys(meant.values()))}")
    keys = []
    for name in sorted({*unread} - meant.keys()):
        if (changed := split_by(histories, name, model)) is not None:
            keys.append(name)
            yield reading_of_field(changed, {name: "key"}, "no rule reads it, and it may name the object of a call")
        elif has_logs and "group" not in meant.values() and any(may_be_group(one, name) for one in histories.values()):
            yield renaming(histories, {name: "group"}, "no rule reads it, and it may name a consumer group")
    if len(keys) > 1:
        together = reduce(lambda split, name: split_by(split, name, model) or split, keys, histories)
        yield reading_of_field(together, dict.fromkeys(keys, "key"), "together they may name the object of a call")


def split_by(histories: Histories, name: str, model: str | OwnModel | None) -> Histories | None:
    """The histories with a field as a part of their keys. None if it is taken for that in none of them."""
    split = {
        file: one for file, history in histories.items() if (one := split_by_field(history, name, model)) is not None
    }
    return {**histories, **split} if split else None


def renaming(histories: Histories, meant: Mapping[str, str], reason: str) -> Reading:
    renamed = {file: with_renamed_fields(history, meant) for file, history in histories.items()}
    return reading_of_field(renamed, meant, reason)


def reading_of_field(changed: Histories, meant: Mapping[str, str], reason: str) -> Reading:
    return Reading(
        lambda: changed,
        f"{MEANING}{', '.join(meant)}",
        reason,
        as_written="as it is written",
        as_changed="with " + " and ".join(f"{name} as {field}" for name, field in meant.items()),
        advice=f"Rename what is meant so, or use {' '.join(f'--ignore {name}' for name in meant)}",
        may_acquit=True,
        fields=tuple(meant),
    )


def with_times_as_order(history: History) -> History:
    """Times that go back within a process are from no one clock, and give no order."""
    return history if find_reversed_clock(history) is not None else in_time_order(history)


def check_readings(
    histories: Histories, readings: Collection[Reading], check: Callable[[Histories], Checked]
) -> Checked:
    """The result as written. The verdict is unknown if another reading leaves it in doubt."""
    history, result = check(histories)
    verdict = result.verdict
    for reading in readings:
        if verdict != "holds" and not reading.may_acquit:
            omission = NotExamined(reading.what, reading.reason, f"the verdict is {verdict} {reading.as_written}")
            result = replace(result, not_examined=(*result.not_examined, omission))
            continue
        try:
            other_history, other = check(reading.changed())
        except UserError as error:  # such as a key beyond the bounds of a spec
            refusal = f"The history is refused {reading.as_changed}: {error}"
            omission = NotExamined(reading.what, f"{reading.reason}. {refusal}. {reading.advice}")
            result = replace(result, not_examined=(*result.not_examined, omission))
            continue
        assessment = other.assessment
        findings = ", ".join(finding.name for finding in assessment.failures)
        other_verdict = f"violated ({findings})" if findings else assessment.verdict
        if verdict == assessment.verdict:
            omission = NotExamined(
                reading.what, reading.reason, f"{reading.as_changed}, the verdict is {other_verdict}"
            )
        else:
            verdicts = f"The verdict is {verdict} {reading.as_written}, and {other_verdict} {reading.as_changed}"
            omission = NotExamined(reading.what, f"{reading.reason}. {verdicts}. {reading.advice}")
            if result.verdict == "violated":
                history = other_history
                result = other
        result = replace(result, not_examined=(*result.not_examined, omission))
    return history, result


def place_of(history: History, event: int) -> str:
    return f"the time at index {history.index[event]} of {history.source}"
