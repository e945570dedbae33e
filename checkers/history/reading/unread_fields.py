"""Names the fields of a history that no rule reads, and refuses one that contradicts the outcome of its call."""

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from difflib import get_close_matches
from itertools import permutations
from typing import Final

import numpy as np

from logproof.checkers.history.events.completeness import DECLARATION, EVENT_KINDS, kinds_in
from logproof.checkers.history.events.history import NONE, WITHOUT_RESULT, EventType, History, Json, Kind
from logproof.checkers.history.formats.call_fields import field_of
from logproof.checkers.history.formats.call_outcome import (
    Statement,
    describe_contradiction,
    is_flag,
    statements_in_result,
)
from logproof.checkers.history.formats.call_rows import QUERIES
from logproof.checkers.history.formats.events import CHOICES, INTEGER_FIELDS, OBJECT_FUNCTIONS, STRING_FIELDS
from logproof.checkers.history.formats.field_values import as_integer
from logproof.checkers.history.formats.method_calls import CALL, RAW_VALUE
from logproof.checkers.history.formats.outcome_fields import Outcome, meaning_of, outcome_in, plain
from logproof.checkers.history.formats.skipped_lines import unread_field
from logproof.checkers.history.linearizability.models.own_model import OwnModel
from logproof.checkers.history.logs.producers import PRODUCER_NAME
from logproof.checkers.history.logs.subscriptions import SEEKS, events_of
from logproof.checkers.history.models.model_choice import LOG, OFFSETS, applicable_models
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError
from logproof.specs.language.instance import Instance
lazy from logproof.checkers.history.linearizability.plain_class.model import ClassModel

READ_FIELDS: Final = frozenset({
    *INTEGER_FIELDS, *STRING_FIELDS, *CHOICES, *SEEKS, CALL, DECLARATION, PRODUCER_NAME, RAW_VALUE, WITHOUT_RESULT,
    "cleanup_policy", "delivery", "final", "final?", "lost", "rebalance_log",
})  # fmt: skip
LOOKALIKES: Final = {
    "group": r"(?:kafka)?(?:consumer)?(?:group|grp)(?:id|name)?|c?gid|cg|cgroup|subscription",
    "member": r"(?:group|consumer)?member(?:id|name)?|consumer(?:id|name)?",
    "generation": r"(?:group|member|consumer)?gen(?:eration)?(?:id)?|(?:member|group|consumer)epoch",
    "producer_id": r"producerid",
    "producer_epoch": r"producerepoch",
    PRODUCER_NAME: r"producername",
    "base_sequence": r"(?:base|first)seq(?:uence)?",
    "leader_epoch": r"(?:partition)?leaderepoch",
    "isolation": r"isolation(?:level)?",
    DECLARATION: r"recordedcomplete(?:ly)?|complete",
}
"""What people call the fields that rules read, in lower case and without separators."""
TYPO_SIMILARITY_MIN: Final = 0.8


def unread_fields(history: History, model: str | OwnModel | None) -> list[str]:
    """Raises UserError if a call of the type "ok" has a field such as `"success": false`."""
    present = set[str]().union(*history.fields.values())
    of_logs = present & {"group"} if "group" in present and not is_about_logs(history, model) else set()
    names = sorted((present - READ_FIELDS | of_logs) - fields_read_by(model, history))
    for name in names:
        if meaning_of(name) is not None or (field_of(name) == "result" and not isinstance(model, type)):
            require_no_contradiction(history, name)
            require_in_each_swap(history, name)
    return names


def require_no_intervals(history: History, names: Collection[str]) -> None:
    """Raise UserError if a file has a row for each call, whose times are in fields that no rule reads.

    Such rows pass for completions without invokes, which may have begun at almost any time.
    """
    if not names or np.any(history.type == EventType.INVOKE):
        return
    calls = np.flatnonzero(events_of(history, *OBJECT_FUNCTIONS)).tolist()
    columns = {name: [history.fields.get(event, {}).get(name) for event in calls] for name in sorted(names)}
    numbers = {name: np.array(own) for name, own in columns.items() if own and {*map(type, own)} <= {int, float}}
    times = [name for name, own in columns.items() if field_of(name) in ("start", "end") and any(own)]
    for first, last in permutations(numbers, 2):
        if np.all(numbers[first] <= numbers[last]) and numbers[last].min() < numbers[first].max():
            times = [first, last]
    if times:
        raise UserError(
            f"{history.source}: has no invokes, and times in {' and '.join(map(shorten_value, times))}. A row for each "
            f'call needs the fields "start" and "end"; if these are no times of calls, use --ignore {times[0]}'
        )


def is_about_logs(history: History, model: str | OwnModel | None) -> bool:
    return not isinstance(model, type) and not {LOG, OFFSETS}.isdisjoint(applicable_models(history))


def untried_field(name: str, file: str, *, is_ignored: bool) -> NotExamined:
    """A field that was not tried as a key or a group, which would perhaps give another verdict."""
    omission = unread_field(name, file)
    if is_ignored:
        return replace(omission, rule="--ignore names it")
    return replace(omission, rule="it does not look like a key, a group or a value", hides="what it shows if it is one")


def lookalike_fields(names: Iterable[str]) -> dict[str, str]:
    """The field that each of some names may be meant as, such as `group` for `groupId` or `gruop`."""
    meant = {}
    for name in sorted(names):
        alike = [field for field, pattern in LOOKALIKES.items() if re.fullmatch(pattern, plain(name))]
        typos = get_close_matches(name.lower(), ("group", "member", "generation"), cutoff=TYPO_SIMILARITY_MIN)
        if alike or typos:
            meant[name] = (alike or typos)[0]
    return meant


def with_renamed_fields(history: History, meant: Mapping[str, str]) -> History:
    """The history in which events have the fields that others may be meant as, if their values fit."""

    def renamed(fields: Mapping[str, Json]) -> Mapping[str, Json]:
        values = ((meant[name], as_value_of(meant[name], value)) for name, value in fields.items() if name in meant)
        return {**{field: value for field, value in values if value is not None}, **fields}

    return replace(history, fields={event: renamed(fields) for event, fields in history.fields.items()})


def as_value_of(field: str, value: Json) -> Json:
    if field in INTEGER_FIELDS:
        return as_integer(str(value))
    if field == DECLARATION:
        kinds = kinds_in(value)
        return value if kinds and (isinstance(value, str) or {*kinds} <= {*EVENT_KINDS}) else None
    if field in CHOICES:
        return value if value in CHOICES[field] else None
    return str(value) if type(value) in (int, str) else None


def fields_read_by(model: str | OwnModel | None, history: History) -> set[str]:
    if isinstance(model, Instance):
        return {"key", *(name for action in model.actions for name, _ in action.parameters)}
    if not isinstance(model, type):
        return set()
    methods = ClassModel(model)
    called = (name for name in methods.functions if history.functions.find(name) != NONE)
    return {"key", *(parameter for name in called for parameter in methods.signature(name).parameters)}


def outcome_in_field(history: History, event: int, name: str) -> Outcome | None:
    """What a field says about its call. A `result` says nothing about a read, whose data it may be."""
    value = history.fields.get(event, {}).get(name)
    if meaning_of(name) is not None:
        return outcome_in(name, value)
    if value is None or history.function_name(event) in QUERIES:
        return None
    statements = statements_in_result(history.function_name(event), value, None)
    return next((one.outcome for one in statements if one.outcome in ("ok", "fail")), None)


def require_in_each_swap(history: History, name: str) -> None:
    """Raise UserError if only some compare-and-sets say that they have swapped: JSON often leaves out what is false."""
    swaps = np.flatnonzero(events_of(history, "cas") & (history.type == EventType.OK)).tolist()
    values = {event: history.fields.get(event, {}).get(name) for event in swaps}
    lacking = [event for event, value in values.items() if value is None]
    if lacking and is_flag(name) and any(value is True for value in values.values()):
        problem = f'the cas lacks {shorten_value(name)}, which others have; a failed one needs the type "fail"'
        raise UserError(f"{history.source}, index {history.index[lacking[0]]}: {problem}")


def require_no_contradiction(history: History, name: str) -> None:
    for event, fields in history.fields.items():
        if history.type[event] == EventType.OK and name in fields and outcome_in_field(history, event, name) == "fail":
            is_call = history.partner[event] != NONE or (history.kind[history.rows_of(event)] != Kind.OBSERVE).any()
            if is_call:
                problem = describe_contradiction(Statement(name, fields[name], "fail"))
                raise UserError(f"{history.source}, index {history.index[event]}: {problem}")
