"""The outcome of a call that is one row, from all of its fields that say something about it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, NoReturn

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.outcome_fields import Outcome, meaning_of, outcome_in, outcome_in_word
from logproof.checkers.host.files.json_input import shorten_value

TYPES: Final[Mapping[str, Outcome]] = {
    "ok": "ok",
    "success": "ok",
    "fail": "fail",
    "failed": "fail",
    "info": "info",
    "unknown": "info",
    "timeout": "info",
}
CHOICES: Final = '"ok", "fail" (it did not happen) or "info" (it may have)'
Refuse = Callable[[str], NoReturn]


class Statement(NamedTuple):
    """A field, and what it says about its call."""

    name: str
    value: Json
    outcome: Outcome

    def __str__(self) -> str:
        return f"{shorten_value(self.name)} = {shorten_value(self.value)}"


def outcome_of_call(stated: Json, statements: Sequence[Statement], refuse: Refuse) -> Outcome:
    """The outcome that the field `type` states, or else the one that the other fields give.

    An error leaves open whether the call has happened, even beside `success=false`: most clients report a timeout so.
    """
    by_outcome = {statement.outcome: statement for statement in statements}
    if stated is not None:
        outcome = TYPES.get(stated.strip().lower()) if isinstance(stated, str) else None
        if outcome is None:
            refuse(f"type = {shorten_value(stated)}: must be {CHOICES}")
        if outcome == "ok" and "fail" in by_outcome:
            refuse(describe_contradiction(by_outcome["fail"]))
        return outcome
    if "info" in by_outcome:
        return "info"
    if "fail" in by_outcome:
        return "fail"
    if "unclear" in by_outcome:
        refuse(f'{by_outcome["unclear"]}: may say that the call has failed; add a field "type" with {CHOICES}')
    return "ok"


def statements_in(fields: Mapping[str, Json]) -> Iterator[Statement]:
    """A word such as "FAILED" in a field of any other name is unclear: it may be about the call, or about its data."""
    for name, value in fields.items():
        if (outcome := outcome_in(name, value)) is not None:
            yield Statement(name, value, outcome)
        elif meaning_of(name) is None and outcome_in_word(value) in ("fail", "info"):
            yield Statement(name, value, "unclear")


def statements_in_result(function: Json, result: Json) -> Iterator[Statement]:
    """What the result of a call that reads nothing, such as a write, says about its outcome.

    Any other result is the system's own, such as a new version. But that of a compare-and-set must be understood.
    """
    if isinstance(result, dict):
        yield from statements_in(result)
    elif isinstance(result, bool) or (function == "cas" and not isinstance(result, list)):
        yield Statement("result", result, outcome_in("success", result) or "ok")
    elif (outcome := outcome_in_word(result)) is not None:
        yield Statement("result", result, outcome)


def describe_contradiction(statement: Statement) -> str:
    return f'{statement}: contradicts the type "ok"; a call that has had no effect needs the type "fail"'
