"""Reads histories that have one row for each call, with its start and its end, as JSON or as CSV.

    {"process": 0, "f": "write", "value": 1, "start": 10, "end": 30}
    {"process": 1, "f": "read", "result": 1, "start": 20, "end": 40}

A row becomes an invoke and a completion, so the order of the rows does not matter. docs/reference/history-format.md has
the names of the fields. Porcupine's own rows, with the function inside `Input`, are read by `porcupine`.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from decimal import Decimal
from itertools import pairwise
from typing import Any, NamedTuple, NoReturn

import msgspec

from logproof.checkers.history.events.builder import HistoryBuilder
from logproof.checkers.history.events.history import History, Json
from logproof.checkers.history.formats.call_csv import Spellings, csv_rows, header_of_calls
from logproof.checkers.history.formats.call_fields import (
    NAMES,
    NANOSECONDS,
    TIME_NAME,
    Time,
    as_time,
    field_of,
    has_call_fields,
    plain_name,
)
from logproof.checkers.history.formats.call_outcome import (
    StatedOutcomes,
    Statement,
    SuccessColumns,
    is_flag,
    label_of,
    outcome_of_call,
    stated_outcome,
    statement_of_type,
    statements_in,
    statements_in_result,
)
from logproof.checkers.history.formats.events import Events
from logproof.checkers.history.formats.field_values import FieldEncoder, without_fraction
from logproof.checkers.history.formats.independent_keys import READ_FUNCTIONS, IndependentKeys
from logproof.checkers.history.formats.json_objects import first_objects
from logproof.checkers.history.formats.method_calls import READS_CALLS
from logproof.checkers.history.formats.outcome_fields import meaning_of, outcome_in
from logproof.checkers.history.formats.porcupine import NEVER_RETURNED, objects_in
from logproof.checkers.history.formats.skipped_lines import SkippedLines
from logproof.checkers.history.formats.timed_calls import Event, TimedCall, events_in_order
from logproof.checkers.history.logs.producers import PRODUCER_NAME
from logproof.checkers.host.files.decompress import DETECTION_BYTES, peek
from logproof.checkers.host.files.json_input import MAX_INTEGER, shorten_value
from logproof.checkers.results.verdict import UserError

QUERIES = (*READ_FUNCTIONS, "poll", "fetch", "end_offset")
"""The functions whose completion says nothing without a result."""
OF_CONSUMERS = ("poll", "txn", "subscribe", "assign", "assigned", "revoked", "seek")
OBSERVATIONS = ("assigned", "revoked", "processed", "crash", "fenced", "declare", "fault", "heal")
PART_OF_ROW = re.compile(rb'^\s*[{}"]|"(?:process|client\w*|f|op|value|start\w*|end\w*)"\s*:', re.IGNORECASE)


def is_call_rows(start: bytes) -> bool:
    """Whether a file begins with rows of calls. A history of events has invokes, or events with only a `time`."""
    if header_of_calls(start):
        return True
    objects = [decoded for decoded, _ in first_objects(start)]
    if any(decoded.get("type") == "invoke" for decoded in objects):
        return False
    return any(map(is_call, objects))


def is_call(row: Mapping[str, Json]) -> bool:
    """Whether an object is the row of a call. One of porcupine's has the function in its input."""
    fields = {field_of(name): value for name, value in row.items()}
    has_times = may_be_time(fields.get("start")) and may_be_time(fields.get("end"))
    argument = next((value for name, value in row.items() if name.lower() == "input"), None)
    is_nested = isinstance(argument, dict) and "op" in map(plain_name, argument)
    return has_call_fields(row) and has_times and not is_nested


def may_be_time(value: Json) -> bool:
    """Also a date in a form that is not read, so that the error is about that date."""
    return as_time(value) is not None or (isinstance(value, str) and any(map(str.isdigit, value)))


class Row(NamedTuple):
    """`fields` has the names of `NAMES`, and those of the user's own."""

    line: int
    fields: dict[str, Json]
    start: Time | None
    end: Time | None
    names: dict[str, str]
    """What the file calls each field."""


class CallRows:
    """Collects the rows of a file."""

    def __init__(self, name: str, outcomes: StatedOutcomes) -> None:
        self._name = name
        self._outcomes = outcomes
        self._success_columns = SuccessColumns()
        self._line = 0
        self._rows: list[Row] = []

    def refuse(self, problem: str) -> NoReturn:
        raise UserError(f"{self._name}, line {self._line}: {problem}")

    def add_json(self, text: bytes, line: int) -> None:
        self._line = line
        try:
            row = msgspec.json.decode(text)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
            self.refuse(f"is not JSON: {error}")
        if not isinstance(row, dict):
            self.refuse(f"{shorten_value(row)}: must be an object, one call a row")
        self.add(row.items(), line)

    def add(self, cells: Iterable[tuple[str, Json]], line: int) -> None:
        self._line = line
        fields: dict[str, Json] = {}
        times: dict[str, Time | None] = {}
        names: dict[str, str] = {}
        for name, value in cells:
            field = field_of(name) or name
            if field in names:
                self.refuse(f"{shorten_value(names[field])} and {shorten_value(name)} mean the same: keep one of them")
            names[field] = name
            if field in ("start", "end"):
                times[field] = None if field == "end" and value in NEVER_RETURNED else self._parse_time(name, value)
            else:
                fields[field] = value
        for required in ("process", "f"):
            if fields.get(required) is None:
                self.refuse(f'lacks the field "{required}", which may also be called {", ".join(NAMES[required][1:])}')
        fields["process"] = without_fraction(fields["process"])
        if isinstance(fields["f"], str) and not READS_CALLS.get():
            fields["f"] = fields["f"].strip().lower()
        if not times.get("start") and not times.get("end") and fields.get("time") is not None:
            times["end"] = self._parse_time("time", fields["time"])
        if not any(times.values()) and fields["f"] != "declare":
            self.refuse('lacks the field "start": each call needs the times of its start and its end')
        row = Row(line, fields, times.get("start"), times.get("end"), names)
        self._rows.append(row)
        stated, statements = statements_of(row)
        self._success_columns.add(fields["f"], [*statements, stated] if stated else statements)

    def _parse_time(self, name: str, value: Json) -> Time | None:
        if value is None:
            return None
        time = as_time(value)
        if time is None:
            forms = "a number with all its digits, or a date as in 2024-05-01T12:00:00.5Z"
            self.refuse(f"{name} = {shorten_value(value)}: must be a time: {forms}")
        if isinstance(time, Time):
            return time
        match = TIME_NAME.fullmatch(plain_name(name))
        return Time(time, NANOSECONDS.get(match["unit"]) if match else None)

    def build(self) -> History:
        """The history of all rows. Times without a unit are seconds if any has a fraction, and else nanoseconds."""
        times = [time for row in self._rows for time in (row.start, row.end) if time and time.unit is None]
        has_fraction = any(isinstance(time.number, Decimal) for time in times)
        fits_seconds = all(abs(int(time.number)) * NANOSECONDS["s"] <= MAX_INTEGER for time in times)
        unit_of_fractions = "s" if fits_seconds else "ms"
        unit = NANOSECONDS[unit_of_fractions if has_fraction else "ns"]
        calls = [self._call_of(row, unit) for row in self._rows if row.start or row.end]
        consumers = {call.client for call in calls if (call.invoke or call.completion or {})["f"] in OF_CONSUMERS}
        name_producers(calls)
        builder = HistoryBuilder(self._name, lambda: f"{self._name}, line {self._line}")
        events = Events(FieldEncoder(builder))

        def add_event(event: Event, line: int) -> None:
            self._line = line
            events.add(event)

        keys = IndependentKeys(add_event, default=False)
        for row in self._rows:
            if not row.start and not row.end:
                keys.add({"type": "info", **row.fields}, row.line)
        for line, event in events_in_order(calls, consumers):
            keys.add(event, line)
        keys.finish()
        return builder.build()

    def _call_of(self, row: Row, unit: int) -> TimedCall:
        self._line = row.line
        start, end = (None if time is None else int(time.number * (time.unit or unit)) for time in (row.start, row.end))
        if row.start and row.end and start is not None and end is not None and end < start:
            self.refuse(f"end = {row.end.number}: must not be before start = {row.start.number}")
        fields = row.fields
        function = fields["f"]
        event = {name: value for name, value in fields.items() if not self._is_about_the_ending(name, value)}
        outcome = self._outcome_of(row)
        completion = event | {"type": outcome, "value": self._result_of(row, outcome), "error": fields.get("error")}
        if READS_CALLS.get() and "result" not in fields:
            del completion["value"]
        moment = (start if end is None else end) or 0
        if start is None and fields.get("time") is None and function not in OBSERVATIONS:
            self.refuse('lacks the field "start": each call needs the times of its start and its end')
        if start is None or (function in OBSERVATIONS and not READS_CALLS.get()):
            kind = "info" if function == "crash" else outcome
            return TimedCall(row.line, moment, moment, None, completion | {"type": kind})
        if end is None and outcome == "ok" and (fields.get("type") is not None or fields.get("result") is not None):
            self.refuse("has succeeded, and lacks the time of its end. Only a call without a result may have none")
        invoke = event | {"type": "invoke", "value": argument_of(fields)}
        has_ended = end is not None or outcome == "fail"
        return TimedCall(row.line, start, moment, invoke, completion if has_ended else None)

    def _outcome_of(self, row: Row) -> str:
        fields = row.fields
        function = fields["f"]
        cells = {row.names[name]: value for name, value in fields.items()}
        result = fields.get("result")
        stated, statements = statements_of(row)
        is_call = row.start and row.end and function not in OBSERVATIONS
        doubts = [*self._success_columns.doubts(function, statements, is_query=function in QUERIES)] if is_call else []
        if function in QUERIES and result is not None:  # the result shows that it has succeeded
            doubts = [doubt for doubt in doubts if doubt.value is not None]
        statements += doubts
        if function == "cas" and any(one.value is None and is_flag(one.name) for one in doubts):
            # JSON often leaves out a flag that is false. The other fields may only say that the request was served.
            statements = [one for one in statements if one.outcome != "ok"]
            stated = None if stated and stated.outcome == "ok" else stated
        # An empty field counts only in the rows that need it.
        empty = {label_of(one.name, None) for one in statements if one.value is None}
        outcomes = {label: outcome for label, outcome in self._outcomes.items() if label[1] or label in empty}
        chosen = stated_outcome(
            (result if isinstance(result, dict) and function not in QUERIES else {}) | cells, outcomes
        )
        return chosen or outcome_of_call(stated, statements, self.refuse)

    def _is_about_the_ending(self, name: str, value: Json) -> bool:
        return is_about_the_ending(name, value) or (bool(self._outcomes) and label_of(name, value) in self._outcomes)

    def _result_of(self, row: Row, outcome: str) -> Json:
        """The value of a completion: what a call has returned, or else what it was given."""
        fields = row.fields
        if READS_CALLS.get():
            return fields.get("result")
        if outcome != "ok":
            return argument_of(fields)
        if fields["f"] in QUERIES and row.end and fields.keys().isdisjoint(("result", "value")):
            self.refuse(f'lacks the field "result", with what the {fields["f"]} has returned')
        own = [name for name, value in fields.items() if name not in NAMES and name != "time" and value is not None]
        own = [name for name in own if not self._is_about_the_ending(name, fields[name])]
        if fields["f"] in QUERIES and row.end and own and "result" not in fields and fields["value"] is None:
            self.refuse(f'has no "result": rename {shorten_value(own[0])} if it is the result, or add a null "result"')
        has_result = fields["f"] in (*QUERIES, "send", "txn") and fields.get("result") is not None
        return fields["result"] if has_result else fields.get("value")


def statements_of(row: Row) -> tuple[Statement | None, list[Statement]]:
    """What the type of a row says about its outcome, if it has one, and what its other fields say."""
    fields = row.fields
    others = {row.names[name]: value for name, value in fields.items() if name not in NAMES or name in ("ok", "error")}
    statements = list(statements_in(others))
    function = fields["f"]
    if function not in QUERIES and not READS_CALLS.get() and (fields.get("type") is None or function == "cas"):
        in_result = statements_in_result(function, fields.get("result"), fields.get("value"))
        statements += (one._replace(name=row.names.get(one.name, one.name)) for one in in_result)
    return None if fields.get("type") is None else statement_of_type(row.names["type"], fields["type"]), statements


def is_about_the_ending(name: str, value: Json) -> bool:
    """Whether a field of a row goes into the value or the type of its events, and is no further field of them."""
    if name in ("value", "result", "type", "ok", "error"):
        return True
    return meaning_of(name) is not None and (value is None or outcome_in(name, value) not in (None, "unclear"))


def argument_of(fields: Mapping[str, Json]) -> Json:
    """The value of an invoke. A row without a result may have the value of the completion, which says more."""
    value: Any = fields.get("value")
    function = fields["f"]
    if READS_CALLS.get() or (fields.get("result") is not None and value is not None):
        return fields.get("value")
    value = fields.get("result") if value is None and function in (*QUERIES, "send", "txn") else value
    if function in READ_FUNCTIONS:
        return None
    if function in ("fetch", "end_offset") and isinstance(value, dict):
        return list(value)
    if function in ("send", "poll", "txn") and isinstance(value, list):
        return list(map(invoked_operation, value))
    return [["poll"]] if function == "poll" and value is None else value


def invoked_operation(operation: Json) -> Json:
    match operation:
        case ["poll", _]:
            return ["poll"]
        case ["send", key, [int() | None, value]]:
            return ["send", key, value]
    return operation


def name_producers(calls: list[TimedCall]) -> None:
    """Keep the order of a client's sends, which become several processes if one starts as the last one ends."""
    sends: dict[str, list[TimedCall]] = {}
    for call in calls:
        if call.invoke and call.completion and call.invoke["f"] == "send" and call.completion["type"] == "ok":
            sends.setdefault(call.client, []).append(call)
    for own in sends.values():
        pairs = pairwise(sorted(own, key=lambda call: call.start))
        if all(one.start < other.start and one.end <= other.start for one, other in pairs):
            for call in own:
                if call.invoke:
                    call.invoke.setdefault(PRODUCER_NAME, str(call.invoke["process"]))


def read_call_rows(chunks: Iterable[bytes], name: str, outcomes: StatedOutcomes | None = None) -> History:
    """Read a history from rows of calls: JSON objects, one per line or in one array, or CSV with a header."""
    rows = CallRows(name, outcomes or {})
    start, chunks = peek(iter(chunks), DETECTION_BYTES)
    skipped = SkippedLines()
    spellings = Spellings(name)
    if header := header_of_calls(start):
        for line, cells in csv_rows(chunks, header, name, spellings):
            rows.add(cells, line)
    else:
        for line, text in objects_in(chunks, name, PART_OF_ROW, skipped):
            rows.add_json(text, line)
    return replace(rows.build(), notes=skipped.notes, omissions=(*skipped.not_examined(name), *spellings.doubts))
