"""Turns the calls into failures that have returned normally, with a result that says that they had no effect.

A compare-and-set or an attempt to acquire a mutex often reports its failure as False, and the fixture `history` records
that with `call.ok(False)`. A class as the model compares such a result. All other models need a failed call.
"""

from dataclasses import replace
from typing import Final

import numpy as np

from logproof.checkers.history.events.history import INTERNED, NONE, EventType, History, Json, Kind
from logproof.checkers.history.formats.call_outcome import statements_in_result
from logproof.checkers.history.formats.method_calls import CALL, without_tags
from logproof.checkers.history.linearizability.models.own_model import OwnModel
from logproof.checkers.history.logs.subscriptions import events_of
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.verdict import UserError

WRITES: Final = ("cas", "write", "put", "append", "add", "delete", "enqueue", "commit")
"""The functions whose result no model but a class reads."""


def with_refusals_as_failures(history: History, model: str | OwnModel | None) -> History:
    """Raises UserError if the result of a compare-and-set does not say whether it has succeeded."""
    if isinstance(model, type):
        return history
    is_ok = history.type == EventType.OK
    types = history.type.copy()
    is_write = is_ok & events_of(history, *WRITES)
    for event, fields in history.fields.items():
        if CALL in fields and is_write[event] and isinstance(call := fields[CALL], dict) and "result" in call:
            types[event] = _outcome_of(history, event, without_tags(call["result"]))
    if isinstance(model, str | None) and (false := history.values.find(False)) != NONE:  # noqa: FBT003 - a value
        is_refused = np.isin(history.kind, (Kind.ACQUIRE, Kind.RELEASE)) & (history.value == INTERNED + false)
        types[history.event[is_refused & is_ok[history.event]]] = EventType.FAIL
    return history if np.array_equal(types, history.type) else replace(history, type=types)


def _outcome_of(history: History, event: int, result: Json) -> EventType:
    values = [history.decode_value(int(history.value[row])) for row in history.rows_of(event)]
    if history.function_name(event) != "cas":
        may_be_content = any(isinstance(value, bool) for value in values)  # a write may return the old or the new one
        return EventType.FAIL if result is False and not may_be_content else EventType.OK
    outcomes = {statement.outcome for statement in statements_in_result("cas", result, values)}
    if "info" in outcomes:
        return EventType.INFO
    if "fail" in outcomes:
        return EventType.FAIL
    if "unclear" in outcomes:
        raise UserError(
            f"{history.source}, index {history.index[event]}: the result {shorten_value(result)} does not say whether "
            "the cas has succeeded; end it with call.ok(True) or call.ok(False)"
        )
    return EventType.OK
