"""Finds the fields that no rule reads and that may say which object or which consumer group a call belongs to.

Example: a client writes 1 with `"register": "x"` and 2 with `"register": "y"`, and then reads 2 with `"register": "x"`.
That holds for one register, and is violated for two.

Almost any field can be used to split a history, and a right one then seldom holds. So a field is left alone if its name
says that it describes the call, such as `node` or `latency`, and if its values can't be keys: they are missing in some
calls, change during a call, or never repeat. A name such as `register` or `queue` needs no such values.
"""

import json
from dataclasses import replace
from typing import Final

import numpy as np

from logproof.checkers.history.events.grouping import Bools, Ints
from logproof.checkers.history.events.history import NONE, Codes, EventType, History, Json, Kind
from logproof.checkers.history.formats.events import OBJECT_FUNCTIONS
from logproof.checkers.history.linearizability.models.own_model import OwnModel, functions_of
from logproof.checkers.history.logs.subscriptions import events_of
from logproof.checkers.history.reading.field_names import describes_call, may_number_calls, names_object

DISTINCT_CALLS_MIN: Final = 8
"""A field that has another value in each of so many calls identifies the call, whatever its name is."""


def as_key_part(value: Json) -> Json:
    """A list or an object stands for its text. A flag or a fraction names nothing."""
    if isinstance(value, list | dict):
        return json.dumps(value, sort_keys=True)
    return value if type(value) in (int, str) else None


class FieldColumn:
    """The code of a field's value for each event, or NONE. Both events of a call have it, if one of them does."""

    def __init__(self, history: History, name: str) -> None:
        numbers: dict[Json, int] = {}
        own = np.full(len(history) + 1, NONE)  # a partner of NONE (-1) selects the extra entry
        values = {event: value for event, fields in history.fields.items() if (value := fields.get(name)) is not None}
        keys = {event: key for event, value in values.items() if (key := as_key_part(value)) is not None}
        own[[*keys]] = [numbers.setdefault(key, len(numbers)) for key in keys.values()]
        self.values = list(numbers)
        self.own = own[:-1]
        self.of_partner = own[history.partner]
        self.code: Ints = np.where(self.own == NONE, self.of_partner, self.own)

    @property
    def changes_within_calls(self) -> bool:
        return bool(np.any((self.code != self.of_partner) & (self.of_partner != NONE)))


def split_by_field(history: History, name: str, model: str | OwnModel | None) -> History | None:
    """The history in which a field is the key of its calls, or a part of it. None if it is not taken for that."""
    if describes_call(name):
        return None
    is_own_model = not isinstance(model, str | None)
    is_call = events_of(history, *(OBJECT_FUNCTIONS if isinstance(model, str | None) else functions_of(model)))
    if not is_call.any() and names_object(name):
        is_call[history.event[np.isin(history.kind, (Kind.SEND, Kind.RECORD))]] = True
    if not is_call.any():
        return None
    column = FieldColumn(history, name)
    keys = history.keys.copy()
    key_of_event = _keys_of_events(history, keys) if is_own_model else np.full(len(history), NONE)
    if not is_own_model:
        key_of_event[history.event[history.key != NONE]] = history.key[history.key != NONE]
    if not _may_be_key(history, name, column, is_call, key_of_event != NONE):
        return None
    if is_own_model:
        new_keys = _joined_keys(keys, key_of_event, column.values, column.code)
        events = np.flatnonzero(is_call & (column.code != NONE)).tolist()
        fields = {event: {**history.fields.get(event, {}), "key": keys.names[new_keys[event]]} for event in events}
        key = np.where((is_call & (column.code != NONE))[history.event], new_keys[history.event], history.key)
        return replace(history, keys=keys, key=key.astype(np.int32), fields={**history.fields, **fields})
    is_keyed = (history.key != NONE) | events_of(history, *OBJECT_FUNCTIONS)[history.event]
    key = _joined_keys(
        keys, history.key.astype(np.int64), column.values, np.where(is_keyed, column.code[history.event], NONE)
    )
    return replace(history, keys=keys, key=key.astype(np.int32))


def _keys_of_events(history: History, keys: Codes) -> Ints:
    """The key of each event for a model of the user's, which also finds it among the fields."""
    key = np.full(len(history), NONE)
    key[history.event] = history.key
    named = {event: fields["key"] for event, fields in history.fields.items() if fields.get("key") is not None}
    key[[*named]] = [*map(keys.code, named.values())]
    return key


def _may_be_key(history: History, name: str, column: FieldColumn, is_call: Bools, has_key: Bools) -> bool:
    is_first = is_call & ((history.type == EventType.INVOKE) | (history.partner == NONE))
    is_first |= is_call & ~is_call[history.partner]  # only the completion of a poll has keys
    codes = column.code[is_first]
    has_field = codes != NONE
    stands_for_key = bool(has_field.any()) and np.array_equal(has_field, ~has_key[is_first]) and not has_field.all()
    distinct = len(np.unique(codes))
    if column.changes_within_calls or (distinct < 2 and not stands_for_key):
        return False
    if names_object(name):
        return bool(has_field.all()) or not np.any(history.kind == Kind.POLL)
    identifies_calls = distinct == len(codes) and (distinct >= DISTINCT_CALLS_MIN or may_number_calls(name))
    return stands_for_key or (bool(np.all(column.own[is_first] != NONE)) and not identifies_calls)


def _joined_keys(keys: Codes, key: Ints, values: list[Json], code: Ints) -> Ints:
    """For each key and value of a field, the code of both together: "orders-1" for the key "orders" and the value 1."""
    pairs, number = np.unique((key + 1) * (len(values) + 1) + code + 1, return_inverse=True)
    joined = []
    for pair in pairs.tolist():
        old, part = (one - 1 for one in divmod(pair, len(values) + 1))
        if part == NONE:
            joined.append(old)
        else:
            joined.append(keys.code(values[part] if old == NONE else f"{keys.names[old]}-{values[part]}"))
    return np.array(joined, np.int64)[number]


def may_be_group(history: History, name: str) -> bool:
    """Whether a field may name the consumer group, in a history that names none. No process may change its value."""
    is_poll = events_of(history, "poll", "txn", "subscribe", "commit")
    if describes_call(name) or names_object(name) or not is_poll.any():
        return False
    if any("group" in fields for fields in history.fields.values()):
        return False
    column = FieldColumn(history, name)
    if len(column.values) == 1 and np.any(events_of(history, "send") & (column.code != NONE)):
        return False  # a label of the whole run
    is_named = is_poll & (column.code != NONE)
    pairs = np.unique(history.process[is_named].astype(np.int64) * len(column.values) + column.code[is_named])
    return 0 < len(pairs) == len(np.unique(history.process[is_named]))
