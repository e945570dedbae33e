"""The outcome of a call that is one row, from all of its fields that say something about it.

Nothing is guessed. A value that is not plain gets the file refused, until `--outcome` says what it means.
"""

import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import starmap
from typing import Final, NamedTuple, NoReturn

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.call_fields import field_of
from logproof.checkers.history.formats.outcome_fields import (
    HTTP_SUCCESS,
    TIMEOUT,
    Outcome,
    is_refusal,
    meaning_of,
    outcome_in,
    outcome_in_word,
)
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.verdict import UserError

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
VALUE_LENGTH_MAX: Final = 80
Refuse = Callable[[str], NoReturn]
StatedOutcomes = Mapping[tuple[str, str], Outcome]
"""What the user says that a value of a field means. Both are in lower case, and an empty cell is the empty text."""


class Statement(NamedTuple):
    """A field, and what it says about its call."""

    name: str
    value: Json
    outcome: Outcome

    def __str__(self) -> str:
        return f"{shorten_value(self.name)} = {shorten_value(self.value)}"


def parse_outcomes(texts: Iterable[str]) -> StatedOutcomes:
    """Parse texts of the form FIELD=VALUE:TYPE. Raises UserError."""
    outcomes: dict[tuple[str, str], Outcome] = {}
    for text in texts:
        field, _, kind = text.rpartition(":")
        name, equals, value = field.partition("=")
        if not name or not equals or kind not in ("ok", "fail", "info"):
            raise UserError(f"--outcome {text}: must be FIELD=VALUE:TYPE, as in exit_code=255:info, with {CHOICES}")
        if outcomes.setdefault(label_of(name, value), TYPES[kind]) != TYPES[kind]:
            raise UserError(f"--outcome {text}: another --outcome says otherwise of {field}")
    return outcomes


def label_of(name: str, value: Json) -> tuple[str, str]:
    return name.strip().lower(), "" if value is None else str(value).strip().lower()


def stated_outcome(fields: Mapping[str, Json], outcomes: StatedOutcomes) -> Outcome | None:
    """What the user says about a row. A field that it lacks is empty. Of several outcomes, an unknown one counts."""
    values = dict(starmap(label_of, fields.items())) if outcomes else {}
    stated = {outcome for (name, value), outcome in outcomes.items() if values.get(name, "") == value}
    ranks: tuple[Outcome, ...] = "info", "fail", "ok"
    return next((outcome for outcome in ranks if outcome in stated), None)


def outcome_of_call(stated: Statement | None, statements: Sequence[Statement], refuse: Refuse) -> Outcome:
    """The outcome that the field `type` states, or else the one that the other fields give.

    An error leaves open whether the call has happened, even beside `success=false`: most clients report a timeout so.
    """
    by_outcome = {statement.outcome: statement for statement in statements}
    unclear = [one for one in statements if one.outcome == "unclear"]
    if stated is not None:
        if stated.outcome == "unclear":
            refuse(f"{stated}: must be {CHOICES}, or {how_to_map(stated)}")
        if stated.outcome == "ok" and "fail" in by_outcome:
            refuse(describe_contradiction(by_outcome["fail"]))
        if stated.outcome == "fail" and stated[:2] != ("type", "fail"):  # only the format's own words are a promise
            require_no_effect(stated, statements, refuse)
        return stated.outcome
    if "info" in by_outcome:
        return "info"
    if "fail" in by_outcome:
        require_no_effect(by_outcome["fail"], statements, refuse)
        return "fail"
    for doubt in unclear:
        if doubt.value is not None:
            refuse(f"{doubt}: may say that the call has failed; {how_to_map(doubt)}")
        if "ok" not in {one.outcome for one in statements if meaning_of(one.name) in (None, "success", "status")}:
            refuse(
                f"{shorten_value(doubt.name)} is empty, where other rows say that they succeeded; {how_to_map(doubt)}"
            )
    return "ok"


def require_no_effect(failure: Statement, statements: Sequence[Statement], refuse: Refuse) -> None:
    """Refuse a call that has failed with a timeout, or with a code that is no plain refusal."""
    for one in statements:
        is_timeout = one.outcome == "info" and TIMEOUT.search(f"{one.name} {one.value}")
        if is_timeout or (one.outcome == "unclear" and one.value is not None and not is_refusal(one.name, one.value)):
            refuse(f"{one}: beside {failure}, the call may have happened all the same; {how_to_map(one)}")


def how_to_map(statement: Statement) -> str:
    _, value = label_of(statement.name, statement.value)
    option = shlex.quote(f"{statement.name}={value[:VALUE_LENGTH_MAX]}:info")
    return f"say what it means with --outcome {option}, or with ok or fail in place of info (it may have happened)"


def statement_of_type(name: str, value: Json) -> Statement:
    """What the field `type` says, under any of its names."""
    return Statement(name, value, TYPES.get(value.strip().lower(), "unclear") if isinstance(value, str) else "unclear")


def statements_in(fields: Mapping[str, Json]) -> Iterator[Statement]:
    """A word such as "FAILED" in a field of any other name is unclear: it may be about the call, or about its data."""
    for name, value in fields.items():
        if (outcome := outcome_in(name, value)) is not None:
            yield Statement(name, value, outcome)
        elif meaning_of(name) is None and outcome_in_word(value) in ("fail", "info"):
            yield Statement(name, value, "unclear")


def statements_in_result(function: Json, result: Json, argument: Json) -> Iterator[Statement]:
    """What the result of a call that reads nothing, such as a write, says about its outcome.

    Any other result is the system's own, such as a new version. But that of a compare-and-set must be understood.
    It may repeat the argument, or be a list such as [false, 7] that begins with the outcome.
    """
    if result is None:
        return
    if function == "cas" and isinstance(result, list) and result and result != argument:
        yield from statements_in_result(function, result[0], argument) if isinstance(result[0], bool) else ()
    elif isinstance(result, dict):
        yield from statements_in(result)
    elif isinstance(result, bool) or (function == "cas" and not isinstance(result, list)):
        yield Statement("result", result, outcome_in("success", result) or "ok")
    elif (outcome := outcome_in_word(result)) is not None:
        yield Statement("result", result, outcome)


def is_flag(name: str) -> bool:
    """Whether a field may say with true or false that a call has taken effect."""
    return meaning_of(name) == "success" or field_of(name) == "result"


class SuccessColumns:
    """The fields with which the rows of a file say that their calls have succeeded.

    A row that leaves such a field empty does not say so. Neither does a code of 0 among those of HTTP.
    """

    def __init__(self) -> None:
        self._functions: dict[str, set[str]] = {}
        self._of_http = set[str]()

    def add(self, function: Json, statements: Iterable[Statement]) -> None:
        for name, value, outcome in statements:
            is_outcome = meaning_of(name) in ("success", "status") or field_of(name) == "type"
            if outcome == "ok" and (is_outcome or (is_flag(name) and value is True)):
                self._functions.setdefault(name, set()).add(str(function))
                if HTTP_SUCCESS.fullmatch(str(value)):
                    self._of_http.add(name)

    def doubts(self, function: Json, statements: Iterable[Statement], *, is_query: bool) -> Iterator[Statement]:
        """Yield what is unclear about a row. Some fields are only for a compare-and-set, or only for writes."""
        values = {statement.name: statement.value for statement in statements}
        for name, functions in self._functions.items():
            is_expected = str(function) in functions or (not is_query and functions != {"cas"})
            if field_of(name) == "result":  # a write may have none, even if others return true
                is_expected = function == "cas" and "cas" in functions
            if (name not in values and is_expected) or (name in self._of_http and str(values.get(name)) == "0"):
                yield Statement(name, values.get(name), "unclear")


def describe_contradiction(statement: Statement) -> str:
    return f'{statement}: contradicts the type "ok"; a call that has had no effect needs the type "fail"'
