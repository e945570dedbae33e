"""Notices that the values of a history are not where its model expects them, so that any verdict would be arbitrary.

- No write has a value, or no read has a result. The data may be in a field of another name.
- The history is violated, and only the events without a value have such a field.
- Reads return lists or objects where single values were written, or the reverse, as when dequeues return batches.
- Nothing is written, and the reads of what counts as a register return 0 or an empty list.

A read that says `"value": null` has a result. If all reads do so after a write, that is a violation.
"""

from collections.abc import Iterator, Mapping
from inspect import Parameter
from typing import Final

import numpy as np

from logproof.checkers.history.events.grouping import Bools, Ints
from logproof.checkers.history.events.history import NIL, EventType, History, Json, Kind
from logproof.checkers.history.formats.independent_keys import READ_FUNCTIONS
from logproof.checkers.history.formats.method_calls import CALL, RAW_VALUE
from logproof.checkers.history.linearizability.models.catalogue import MODELS
from logproof.checkers.history.linearizability.models.own_model import OwnModel
from logproof.checkers.history.logs.subscriptions import events_of
from logproof.checkers.history.reading.field_names import describes_call
from logproof.checkers.history.reading.unread_fields import READ_FIELDS
from logproof.checkers.host.files.json_input import shorten_value
lazy from logproof.checkers.history.linearizability.plain_class.model import ClassModel

WRITES: Final = ("write", "put", "append", "add")
ONE_BY_ONE: Final = "Record each value as a call of its own, or give a class as the model"


def missing_values(history: History, model: str | OwnModel, *, is_violated: bool) -> str:
    """What keeps a model from being checked, with advice. Empty if nothing does."""
    if isinstance(model, type):
        return next(_missing_for_class(history, ClassModel(model), is_violated=is_violated), "")
    if isinstance(model, str):
        functions = [name for name in (*WRITES, *READ_FUNCTIONS) if Kind[name.upper()] in MODELS[model].kinds]
    else:
        functions = [action.name for action in model.actions if "value" in dict(action.parameters)]
    for function in functions:
        if (is_violated or function in (*WRITES, *READ_FUNCTIONS)) and (reason := _missing_in(history, function)):
            return reason
    if not is_violated:
        return ""
    reasons = (_moved_in_some(history, function) for function in functions)
    return next(filter(None, reasons), "") or (_other_forms(history, model) if isinstance(model, str) else "")


def _moved_in_some(history: History, function: str) -> str:
    """Whether a field is only in those events that have no value, so that it may take the value's place."""
    is_wanted = events_of(history, function)
    if function in READ_FUNCTIONS:
        is_wanted &= history.type == EventType.OK
    has_value = np.zeros(len(is_wanted), np.bool_)
    has_value[history.event[history.value != NIL]] = True
    only_new = function not in WRITES
    without, beside = (_other_fields(history, is_wanted & one, only_new=only_new) for one in (~has_value, has_value))
    names = [name for name in without if name not in beside]
    return f"some {function} has no value. {_advice(names)}" if names else ""


def _missing_in(history: History, function: str) -> str:
    is_wanted = events_of(history, function)
    if function in READ_FUNCTIONS:
        is_wanted &= history.type == EventType.OK
    if not is_wanted.any() or np.any(history.value[is_wanted[history.event]] != NIL):
        return ""
    names = _other_fields(history, is_wanted, only_new=function not in WRITES)
    return _describe(function, names) if names or function in (*WRITES, *history.without_results) else ""


def _missing_for_class(history: History, model: ClassModel, *, is_violated: bool) -> Iterator[str]:
    for function in model.functions:
        is_invoke = events_of(history, function) & (history.type == EventType.INVOKE)
        if not is_invoke.any():
            continue
        parameters = model.signature(function).parameters
        if all(_lacks_argument(fields, parameters) for fields in _fields_of(history, is_invoke)):
            names = _other_fields(history, is_invoke, only_new=False)
            yield _describe(function, [name for name in names if name not in parameters])
        is_ok = events_of(history, function) & (history.type == EventType.OK)
        has_result = function in READ_FUNCTIONS or (is_violated and not model.returns_nothing(function))
        if not has_result or not is_ok.any():
            continue
        if all(fields[RAW_VALUE] is None and CALL not in fields for fields in _fields_of(history, is_ok)):
            names = _other_fields(history, is_ok, only_new=True)
            if names or function in history.without_results:
                yield _describe(function, names)


def _fields_of(history: History, is_wanted: Bools) -> Iterator[Mapping[str, Json]]:
    return (history.fields[event] for event in np.flatnonzero(is_wanted).tolist())


def _lacks_argument(invoke: Mapping[str, Json], parameters: Mapping[str, Parameter]) -> bool:
    """Whether a method gets only None for a call, although it needs an argument."""
    if isinstance(call := invoke.get(CALL), dict):
        return call.get("arguments") == [None]
    named = (one for one in parameters.values() if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD))
    needed = (one.name for one in named if one.default is Parameter.empty)
    return invoke[RAW_VALUE] is None and any(name == RAW_VALUE or name not in invoke for name in needed)


def _other_fields(history: History, is_wanted: Bools, *, only_new: bool) -> list[str]:
    """The fields of some events that may have their data. With `only_new`, the invokes must not have them already."""
    names = set[str]()
    for event, fields in history.fields.items():
        if is_wanted[event]:
            before = history.fields.get(int(history.partner[event]), {}) if only_new else {}
            names.update(name for name, value in fields.items() if value != before.get(name))
    return sorted(name for name in names - READ_FIELDS - {"key"} if not describes_call(name))


def _describe(function: str, names: list[str]) -> str:
    return f"no {function} has a value. {_advice(names)}"


def _advice(names: list[str]) -> str:
    where = " or ".join(map(shorten_value, names))
    return f'If the data is in {where}, rename that field to "value"' if names else 'Record it in the field "value"'


def _other_forms(history: History, model: str) -> str:
    """Why the values that were read can't be compared with those that were written."""
    kinds = {*MODELS[model].kinds}
    writes = history.value[np.isin(history.kind, [*kinds & {Kind.ENQUEUE, Kind.WRITE, Kind.PUT, Kind.APPEND}])]
    is_read = np.isin(history.kind, [*kinds & {Kind.DEQUEUE, Kind.READ, Kind.GET}])
    reads = history.value[is_read & (history.type[history.event] == EventType.OK)]
    if not len(writes):
        may_be_empty = Kind.WRITE in kinds and history.initial is None and len(np.unique(reads)) == 1
        is_empty = may_be_empty and history.decode_value(int(reads[0])) in (0, [])
        return "nothing is written, and all reads return what an empty counter or set has" if is_empty else ""
    if not any(isinstance(value, list | dict) for value in history.values.names):
        return ""
    written, read, foreign = (_decoded(history, codes) for codes in (writes, reads, np.setdiff1d(reads, writes)))
    if not written or not foreign:
        return ""
    if Kind.ENQUEUE in kinds and (batch := _first_batch(written, foreign)) is not None:
        return f"the queue takes or returns batches, such as {shorten_value(batch)}. {ONE_BY_ONE}"
    if {*map(_form_of, written)}.isdisjoint(map(_form_of, read)):
        example = f"{shorten_value(foreign[0])} was read, and {shorten_value(written[0])} written"
        return f"all values are read in another form than they are written: {example}. Record both in one form"
    return ""


def _decoded(history: History, codes: Ints) -> list[Json]:
    return [history.decode_value(code) for code in np.unique(codes[codes != NIL]).tolist()]


def _form_of(value: Json) -> type | None:
    return type(value) if isinstance(value, list | dict) else None


def _first_batch(written: list[Json], foreign: list[Json]) -> Json:
    """A list that stands for several values, if each value that was dequeued and never enqueued is part of a batch."""
    if len({len(value) if isinstance(value, list) else None for value in (*written, *foreign)}) == 1:
        return None  # all are single values, or tuples of one length
    batches = [value for value in written if isinstance(value, list)]
    known = {repr(item) for items in (written, *batches) for item in items}
    if not all(known.issuperset(map(repr, value if isinstance(value, list) else [value])) for value in foreign):
        return None
    return max((value for value in (*foreign, *batches) if isinstance(value, list)), key=len, default=None)
