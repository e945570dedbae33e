"""Checks the fields of each event, then adds the event and its rows to a builder.

The reader of a format turns each event into a `dict` of JSON values and passes it to `Events.add`.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

import numpy as np

from logproof.checkers.history.events.builder import (
    CompletionPairs,
    EventColumns,
    HistoryBuilder,
    RowColumns,
    int_column,
)
from logproof.checkers.history.events.completeness import DECLARATION, is_declaration, parse_kinds
from logproof.checkers.history.events.grouping import Ints
from logproof.checkers.history.events.history import INTERNED, NIL, NONE, WITHOUT_RESULT, EventType, Json, Kind
from logproof.checkers.history.formats.field_values import FieldEncoder, without_fraction
from logproof.checkers.history.formats.method_calls import (
    RAW_VALUE,
    READS_CALLS,
)
from logproof.checkers.history.formats.operations import EventContent, Operations, has_offset, is_list_transaction
from logproof.checkers.host.files.json_input import MAX_INTEGER, shorten_value
from logproof.checkers.results.verdict import UserError

TYPES: Mapping[Json, EventType] = {kind.name.lower(): kind for kind in EventType}
COLUMN_FIELDS = frozenset(("index", "time", "process", "type", "f", "value", "error"))
"""The fields that have columns. All others are kept in `History.fields`."""
OBJECT_FUNCTIONS = (
    "read",
    "write",
    "cas",
    "add",
    "delete",
    "get",
    "put",
    "append",
    "acquire",
    "release",
    "enqueue",
    "dequeue",
    "drain",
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
"""Stands for a missing field; compared by identity."""


def _lacks_result(value: Json) -> bool:
    return type(value) is list and ["poll"] in value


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
        type = self._parse_type(event)  # noqa: A001
        function = self._parse_function(event)
        self._builder.begin_event(
            type, self._parse_process(event), function, index=self._parse_index(event), time=self._parse_time(event)
        )
        if type == EventType.OK and not self._builder.has_results.get(function):
            self._builder.has_results[function] = "value" in event
        if READS_CALLS.get():
            self._builder.add_row(Kind.OBSERVE)
            named = {name: value for name, value in event.items() if name not in COLUMN_FIELDS}
            self._builder.annotate(event.get("error"), {**named, RAW_VALUE: event.get("value")})
            return
        other_fields = NO_FIELDS if event.keys() <= COLUMN_FIELDS else self._parse_other_fields(event)
        self._operations.write(function, EventContent(type, event.get("value"), other_fields))
        if type == EventType.OK and function in ("poll", "txn") and _lacks_result(event.get("value")):
            other_fields = {**other_fields, WITHOUT_RESULT: True}
        if type != EventType.INVOKE:
            self._completions.merge_with_invoke(event)
        if other_fields and function in OBJECT_FUNCTIONS:
            other_fields = {name: value for name, value in other_fields.items() if name not in ("key", "version")}
        self._builder.annotate(event.get("error"), other_fields)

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
        self._builder.is_numbered |= index is not None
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
        other_fields = {name: value for name, value in event.items() if name not in COLUMN_FIELDS and value is not None}
        for name, value in other_fields.items():
            if name in INTEGER_FIELDS:
                other_fields[name] = self._check_integer(name, without_fraction(value))
            else:
                self._check_field(name, value)
        if "rebalance_log" in other_fields:
            other_fields["rebalance_log"] = self._parse_rebalance_log(other_fields["rebalance_log"])
        return other_fields

    def _check_field(self, name: str, value: Json) -> None:
        """Raise UserError if a field that checkers rely on has an invalid value."""
        if name in STRING_FIELDS and type(value) is not str:
            self._fields.refuse(name, value, "must be a string")
        elif name in CHOICES and value not in CHOICES[name]:
            self._fields.refuse(name, value, f"must be {' or '.join(map(shorten_value, CHOICES[name]))}")
        elif name == DECLARATION and is_declaration(value):
            parse_kinds(value, f"{self._builder.where()}: {DECLARATION}")

    def _parse_rebalance_log(self, value: Json) -> list[dict[str, Json]]:
        """A log of rebalances, with its keys named as in the history."""
        requirement = 'must be a list of objects with a list of "keys"'
        log = []
        for number, rebalance in enumerate(self._fields.require_list(value, "rebalance_log", requirement)):
            place = f"rebalance_log[{number}]"
            if type(rebalance) is not dict:
                self._fields.refuse(place, rebalance, "must be an object")
            codes = self._fields.encode_keys(rebalance.get("keys", []), f"{place}.keys")
            log.append({**rebalance, "keys": [self._builder.keys.names[code] for code in codes]})
        return log


# ---------------------------------------------------------------------------------------------------------- completions
# Checks that a completion repeats what its invoke asked for, and fills in what it leaves out.
#
# A completion has the micro-operations of its invoke in the same order, and its sends have the same keys and values. In
# a transaction more may follow, which the client made from the records that it polled. The register, key, queue or
# mutex is the same, and so is the value that is written. Assigned and subscribed keys are the same. Fetched positions
# and ends belong to keys that were asked for. Committed positions are the same if the invoke has any. Only a fail or an
# info may leave out everything.
#
# Where a completion has null, its rows get the value of the invoke. If the content of a send equals the invoke's value
# as a whole, even if that is a list like [3, 5], then it is the value, and the offset is unknown.
#
# Source: the completions of jepsen.tests.kafka, which fill in the micro-operations of their invokes.

INPUT_KINDS = (Kind.SEND, Kind.WRITE, Kind.EXPECT, Kind.PUT, Kind.APPEND, Kind.ENQUEUE, Kind.ADD)
"""Kinds of operations whose value is known from the invoke on."""
OUTPUT_KINDS = (Kind.POLL, Kind.READ, Kind.GET, Kind.DEQUEUE, Kind.DRAIN, Kind.ACQUIRE, Kind.RELEASE, Kind.DELETE)
"""Kinds of operations whose value, if any, comes from the completion."""
OPERATIONS = (*INPUT_KINDS, *OUTPUT_KINDS)
ASSIGNMENT_KINDS = (Kind.ASSIGN, Kind.SUBSCRIBE)
QUERY_KINDS = (Kind.FETCH, Kind.END)
COMMIT_KINDS = (Kind.COMMIT,)


class Completions:
    """Checks completions against their invokes, one by one."""

    def __init__(self, fields: FieldEncoder) -> None:
        self._fields = fields
        self._builder = fields.builder

    def merge_with_invoke(self, event: Mapping[str, Json]) -> None:
        """Complete the rows of the event that was added last. Raises UserError if it contradicts its invoke.

        `event` has the fields of the event, for error messages.
        """
        builder = self._builder
        invoke = builder.events["partner"][-1]
        completed = builder.rows_of(len(builder) - 1)
        if invoke == NONE or (not completed and builder.events["type"][-1] != EventType.OK):
            return
        invoked = builder.rows_of(invoke)
        if self._rows_of_kinds(invoked, (Kind.DELETE, Kind.DRAIN)) and self._rows_of_kinds(completed, (Kind.OBSERVE,)):
            return  # it says something that no model covers
        self._merge_operations(
            event, self._rows_of_kinds(invoked, OPERATIONS), self._rows_of_kinds(completed, OPERATIONS)
        )
        if event["f"] not in OBJECT_FUNCTIONS:
            self._check_keys(event, invoked, completed)

    def _rows_of_kinds(self, rows: Sequence[int], kinds: Sequence[Kind]) -> list[int]:
        column = self._builder.rows["kind"]
        return [row for row in rows if column[row] in kinds]

    def _refuse(self, place: str, actual: Json, requirement: str) -> NoReturn:
        events = self._builder.events
        index = events["index"][events["partner"][-1]]
        self._fields.refuse(place, actual, f"must be {requirement}, as in its invoke at index {index}")

    def _merge_operations(self, event: Mapping[str, Json], invoked: list[int], completed: list[int]) -> None:
        """Compare the operations with an input or an output, in order."""
        rows = self._builder.rows
        value = event.get("value")
        kinds = rows["kind"]
        keys = rows["key"]
        values = rows["value"]
        goes_on = event["f"] == "txn" and len(completed) > len(invoked)
        if len(invoked) != len(completed) and not goes_on:
            self._refuse("value", value, f"a list of {len(invoked)} sends and polls")
        for number, (invoke_row, row) in enumerate(zip(invoked, completed, strict=not goes_on)):
            if kinds[row] != kinds[invoke_row]:
                self._refuse(*_find_operation(value, number), f"a {Kind(kinds[invoke_row]).name.lower()}")
            if keys[row] != keys[invoke_row]:
                self._merge_key(event, number, invoke_row, row)
            if values[row] != values[invoke_row] and kinds[row] in INPUT_KINDS:
                self._merge_value(event, number, invoke_row, row)

    def _merge_key(self, event: Mapping[str, Json], number: int, invoke_row: int, row: int) -> None:
        """Give a row the key of its invoke. Raises UserError if it has another one."""
        kinds = self._builder.rows["kind"]
        keys = self._builder.rows["key"]
        names = self._builder.keys.names
        if keys[row] == NONE:
            keys[row] = keys[invoke_row]
            return
        place = "key"
        returned_key = event.get("key")
        if kinds[row] == Kind.SEND:
            place, operation = _find_operation(event["value"], number)
            place = f"{place}[1]"
            returned_key = operation[1]
        self._refuse(
            place, returned_key, "null" if keys[invoke_row] == NONE else shorten_value(names[keys[invoke_row]])
        )

    def _merge_value(self, event: Mapping[str, Json], number: int, invoke_row: int, row: int) -> None:
        """Give a row the value of its invoke. Raises UserError if it has another one."""
        cells = self._builder.rows
        value = event.get("value")
        place = "value"
        returned = value
        if cells["kind"][row] == Kind.SEND:
            place, operation = _find_operation(value, number)
            place = f"{place}[2]"
            _, _, returned = operation  # ["send", key, content]
            if type(returned) is list and INTERNED + self._builder.values.find(returned) == cells["value"][invoke_row]:
                # What was read as [offset, value] is the list that was sent.
                cells["offset"][row] = NIL
                cells["value"][row] = NIL
            elif has_offset(returned):
                place = f"{place}[1]"
                returned = returned[1]
        elif event["f"] == "cas":
            place, returned = _find_operation(value, number)
        if cells["value"][row] != NIL:
            code = cells["value"][invoke_row]
            given = None
            if code != NIL:
                given = code if code < INTERNED else self._builder.values.names[code - INTERNED]
            self._refuse(place, returned, f"{shorten_value(given)}{'' if given is None else ' or null'}")
        cells["value"][row] = cells["value"][invoke_row]

    def _check_keys(self, event: Mapping[str, Json], invoked: range, completed: range) -> None:
        """Compare assigned keys and the keys of positions and ends, whose order does not matter."""
        names = self._builder.keys.names
        builder = self._builder
        happened = builder.events["type"][-1] == EventType.OK
        for kinds in (ASSIGNMENT_KINDS, QUERY_KINDS, COMMIT_KINDS):
            before, after = (self._by_key(self._rows_of_kinds(rows, kinds)) for rows in (invoked, completed))
            if kinds == ASSIGNMENT_KINDS:
                fits = before == after
            elif kinds == QUERY_KINDS:
                fits = after.keys() <= before.keys()
            else:
                leaves_all_out = not after and not happened  # as a fail or an info may
                fits = before == after or not before or leaves_all_out
            if not fits:
                positions = {names[key]: offset for key, offset in before.items()}
                requirement = shorten_value(positions if kinds == COMMIT_KINDS else list(positions))
                self._refuse("value", event.get("value"), f"of {requirement}" if kinds == QUERY_KINDS else requirement)

    def _by_key(self, rows: Sequence[int]) -> dict[int, int]:
        """The offset of each key in some rows."""
        keys = self._builder.rows["key"]
        offsets = self._builder.rows["offset"]
        return {keys[row]: offsets[row] for row in rows}


def _find_operation(value: Json, number: int) -> tuple[str, Any]:
    """The place and the content of a send or poll, or of one value of a compare-and-set."""
    assert isinstance(value, list)
    places = [
        place for place, operation in enumerate(value) if not (type(operation) is list and operation[0] == "commit")
    ]
    return f"value[{places[number]}]", value[places[number]]


# ------------------------------------------------------------------------------------------------------- many at once

IS_INPUT = np.isin(np.arange(len(Kind)), INPUT_KINDS)
IS_COMPARED = np.isin(np.arange(len(Kind)), (*OPERATIONS, *QUERY_KINDS, *COMMIT_KINDS, Kind.OBSERVE))


class _Operations:
    """The operations of new events in columns, followed by those of the earlier invokes that they complete."""

    def __init__(
        self, builder: HistoryBuilder, columns: EventColumns, rows: RowColumns, pairs: CompletionPairs
    ) -> None:
        is_operation = rows.kind != Kind.RECORD
        self.row = np.flatnonzero(is_operation)
        operations_before_row = np.append(np.int64(0), np.cumsum(is_operation))
        first_row_of_event = np.append(np.int64(0), np.cumsum(columns.rows))
        begin = operations_before_row[first_row_of_event]
        earlier = [builder.rows_of(invoke) for invoke, _ in pairs.earlier]
        begin = np.append(begin, begin[-1] + np.cumsum(int_column([*map(len, earlier)])))
        self._begin = begin[:-1]
        self.count = np.diff(begin)
        earlier_rows = [row for invoke_rows in earlier for row in invoke_rows]
        self.kind = np.append(rows.kind[self.row], int_column([builder.rows["kind"][row] for row in earlier_rows]))
        self.key = np.append(rows.key[self.row], int_column([builder.rows["key"][row] for row in earlier_rows]))
        self.value = np.append(rows.value[self.row], int_column([builder.rows["value"][row] for row in earlier_rows]))
        self.offset = np.append(
            rows.offset[self.row], int_column([builder.rows["offset"][row] for row in earlier_rows])
        )

    def places_of(self, events: Ints, count: Ints) -> Ints:
        """The positions of the first operations of some events, one event after the other."""
        begin = self._begin[events]
        places: Ints = np.arange(int(count.sum())) + np.repeat(begin - np.cumsum(count) + count, count)
        return places


def merge_with_invokes(
    builder: HistoryBuilder, columns: EventColumns, rows: RowColumns, pairs: CompletionPairs
) -> bool:
    """Complete the rows of new events. Returns False, and changes nothing, if one may contradict its invoke.

    The rows become the same as with `Completions.merge_with_invoke` for each event.
    """
    completions = np.flatnonzero((columns.type != EventType.INVOKE) & (pairs.partner != NONE))
    operations = _Operations(builder, columns, rows, pairs)
    first = len(builder)
    invokes = pairs.partner - first
    # In `operations`, the invokes of earlier blocks follow the new events.
    with_earlier_invoke = int_column([completion - first for _, completion in pairs.earlier])
    invokes[with_earlier_invoke] = len(invokes) + np.arange(len(pairs.earlier))
    completions = completions[(operations.count[completions] > 0) | (columns.type[completions] == EventType.OK)]
    invokes = invokes[completions]
    count = operations.count[invokes]
    goes_on = (operations.count[completions] > count) & (columns.function[completions] == builder.functions.find("txn"))
    if np.any((operations.count[completions] != count) & ~goes_on) or not IS_COMPARED[operations.kind].all():
        return False
    completed = operations.places_of(completions, count)
    invoked = operations.places_of(invokes, count)
    kind = operations.kind
    key = operations.key
    value = operations.value
    lacks_key = key[completed] == NONE
    differs = IS_INPUT[kind[completed]] & (value[completed] != value[invoked])
    may_repeat_a_list = (kind[completed] == Kind.SEND) & (value[invoked] >= INTERNED)
    other_commit = np.repeat(goes_on, count) | (operations.offset[completed] != operations.offset[invoked])
    if (
        np.any(kind[completed] != kind[invoked])
        or np.any((kind[invoked] == Kind.COMMIT) & other_commit)
        or np.any((key[completed] != key[invoked]) & ~lacks_key)
        or np.any(differs & ((value[completed] != NIL) | may_repeat_a_list))
    ):
        return False
    rows.key[operations.row[completed]] = key[invoked]
    rows.value[operations.row[completed[differs]]] = value[invoked[differs]]
    return True
