"""Checks the fields of each event, then adds the event and its rows to a builder.

The reader of a format turns each event into a `dict` of JSON values and passes it to `Events.add`.
"""

from __future__ import annotations

from collections.abc import Mapping

from logproof.checkers.files.json_input import MAX_INTEGER, shorten_value
from logproof.checkers.history.formats.completions import Completions
from logproof.checkers.history.formats.field_values import FieldEncoder, without_fraction
from logproof.checkers.history.formats.operations import EventContent, Operations, is_list_transaction
from logproof.checkers.history.history import NIL, EventType, Json
from logproof.checkers.verdict import UserError

TYPES: Mapping[Json, EventType] = {kind.name.lower(): kind for kind in EventType}
COLUMN_FIELDS = frozenset(("index", "time", "process", "type", "f", "value", "error"))
"""The fields that have columns. All others are kept in `History.fields`."""
OBJECT_FUNCTIONS = (
    *("read", "write", "cas", "add", "delete", "get", "put", "append"),
    *("acquire", "release", "enqueue", "dequeue", "drain"),
)
"""The functions that access one object. Their fields key and version are stored in their rows."""
INTEGER_FIELDS = ("generation", "producer_id", "producer_epoch", "base_sequence", "leader_epoch", "version")
STRING_FIELDS = ("group", "member", "transactional_id")
CHOICES: Mapping[str, tuple[str, ...]] = {
    "end": ("commit", "abort"),
    "isolation": ("read_committed", "read_uncommitted"),
}
NO_FIELDS: Mapping[str, Json] = {}
_ABSENT: Json = []


class Events:
    """Adds events to a builder."""

    def __init__(self, fields: FieldEncoder) -> None:
        self._builder = fields.builder
        self._fields = fields
        self._operations = Operations(fields)
        self._completions = Completions(fields)

    def add(self, event: Mapping[str, Json]) -> None:
        """Add an event and its rows. Raises UserError, with the field, if one is missing or has an invalid value."""
        if event.get("f") is None and is_list_transaction(event.get("value")):
            event = {**event, "f": "txn"}  # Elle asks for no function
        type, function = self._parse_type(event), self._parse_function(event)  # noqa: A001
        self._builder.begin_event(
            type, self._parse_process(event), function, index=self._parse_index(event), time=self._parse_time(event)
        )
        others = NO_FIELDS if event.keys() <= COLUMN_FIELDS else self._parse_other_fields(event)
        self._operations.write(function, EventContent(type, event.get("value"), others))
        if type != EventType.INVOKE:
            self._completions.merge_with_invoke(event)
        if others and function in OBJECT_FUNCTIONS:
            others = {name: value for name, value in others.items() if name not in ("key", "version")}
        self._builder.annotate(event.get("error"), others)

    # ---------------------------------------------------------------------------------------------- fields with columns

    def _require_field(self, event: Mapping[str, Json], name: str) -> Json:
        value = event.get(name, _ABSENT)
        if value is _ABSENT:
            raise UserError(f'{self._builder.where()}: lacks the field "{name}"')
        return value

    def _parse_type(self, event: Mapping[str, Json]) -> EventType:
        name = self._require_field(event, "type")
        if type(name) is not str or name not in TYPES:
            self._fields.refuse("type", name, 'must be "invoke", "ok", "fail" or "info"')
        return TYPES[name]

    def _parse_function(self, event: Mapping[str, Json]) -> str:
        name = self._require_field(event, "f")
        if type(name) is not str or not name:
            self._fields.refuse("f", name, 'must be the name of a function, such as "send" or "read"')
        return name

    def _parse_process(self, event: Mapping[str, Json]) -> int | str:
        process = without_fraction(self._require_field(event, "process"))
        if type(process) is not str and (type(process) is not int or abs(process) > MAX_INTEGER):
            self._fields.refuse("process", process, "must be an integer of at most 64 bits or a string")
        return process

    def _parse_index(self, event: Mapping[str, Json]) -> int:
        index = event.get("index")
        return len(self._builder) if index is None else self._fields.check_offset(index, "index")

    def _parse_time(self, event: Mapping[str, Json]) -> int:
        time = event.get("time")
        if time is None:
            return NIL
        return self._check_integer("time", int(time) if type(time) is float and time.is_integer() else time)

    # ------------------------------------------------------------------------------------------------------- others

    def _check_integer(self, name: str, value: Json) -> int:
        if type(value) is not int or abs(value) > MAX_INTEGER:
            self._fields.refuse(name, value, "must be an integer of at most 64 bits")
        return value

    def _parse_other_fields(self, event: Mapping[str, Json]) -> Mapping[str, Json]:
        others = {name: value for name, value in event.items() if name not in COLUMN_FIELDS and value is not None}
        for name, value in others.items():
            if name in INTEGER_FIELDS:
                others[name] = self._check_integer(name, without_fraction(value))
            else:
                self._check_field(name, value)
        if "rebalance_log" in others:
            others["rebalance_log"] = self._parse_rebalance_log(others["rebalance_log"])
        return others

    def _check_field(self, name: str, value: Json) -> None:
        """Raise UserError if a field that checkers rely on has an invalid value."""
        if name in STRING_FIELDS and type(value) is not str:
            self._fields.refuse(name, value, "must be a string")
        elif name in CHOICES and value not in CHOICES[name]:
            self._fields.refuse(name, value, f"must be {' or '.join(map(shorten_value, CHOICES[name]))}")

    def _parse_rebalance_log(self, value: Json) -> list[dict[str, Json]]:
        """A log of rebalances, with its keys named as in the history."""
        right = 'must be a list of objects with a list of "keys"'
        log = []
        for number, rebalance in enumerate(self._fields.require_list(value, "rebalance_log", right)):
            place = f"rebalance_log[{number}]"
            if type(rebalance) is not dict:
                self._fields.refuse(place, rebalance, "must be an object")
            codes = self._fields.encode_keys(rebalance.get("keys", []), f"{place}.keys")
            log.append({**rebalance, "keys": [self._builder.keys.names[code] for code in codes]})
        return log
