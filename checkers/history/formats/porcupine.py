"""Reads porcupine's operations from JSON: one object per operation, with the times of its call and its return.

    {"ClientId": 0, "Input": {"op": "put", "key": "a", "value": "1"}, "Call": 1, "Output": {}, "Return": 3}

`Input` and `Output` depend on the program. The case of names does not matter. Read from the input are `op` (the
function), `key`, `value`, and `old` and `new` of a compare-and-set. Read from the output is `value`, or the output
itself if it is not an object. An operation did not happen if its output is false or has `ok` false. It may have
happened if its output has `unknown` true or an `err`, or if it has no `Return`. A get or put without a key accesses the
only register. Further fields of an operation, such as `Metadata`, become fields of its events, unless they give
its outcome. Those of its input and output are refused, since they may change what it means.

If one operation returns at the same time at which another is called, they overlap, as in porcupine.

Source: porcupine (Athalye), Operation, and the order in which its checker sorts events.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, NoReturn

import msgspec

from logproof.checkers.history.events.builder import HistoryBuilder
from logproof.checkers.history.events.history import History, Json
from logproof.checkers.history.formats.call_outcome import (
    StatedOutcomes,
    Statement,
    outcome_of_call,
    stated_outcome,
    statements_in,
    statements_in_result,
)
from logproof.checkers.history.formats.events import CHOICES, COLUMN_FIELDS, INTEGER_FIELDS, STRING_FIELDS, Events
from logproof.checkers.history.formats.field_values import FieldEncoder, without_fraction
from logproof.checkers.history.formats.json_objects import JsonObjects, first_objects
from logproof.checkers.history.formats.outcome_fields import TIMEOUT, Outcome, meaning_of
from logproof.checkers.history.formats.skipped_lines import SkippedLines, unread_field
from logproof.checkers.history.formats.timed_calls import TimedCall, events_in_order
from logproof.checkers.host.files.decompress import START_BYTES, numbered_lines, peek
from logproof.checkers.host.files.json_input import MAX_INTEGER, shorten_value
from logproof.checkers.results.verdict import UserError

OPERATION = ("clientid", "input", "output", "call", "return")
INPUT = ("op", "key", "value", "old", "new")
OUTPUT = ("value", "ok", "exists", "unknown", "err")
PART_OF_OPERATION = re.compile(rb'^\s*[{}"]|"(?:input|output|call|return)"\s*:', re.IGNORECASE)
OF_EVENTS = frozenset((*COLUMN_FIELDS, *INTEGER_FIELDS, *STRING_FIELDS, *CHOICES, "key"))
"""The names that have a meaning in an event, and none beside an operation."""
WITHOUT_KEY = {"get": "read", "put": "write"}
READ_FUNCTIONS = ("get", "read", "dequeue", "drain")
NEVER_RETURNED = (None, -1, MAX_INTEGER)
"""The values of `Return` that mean that an operation has not returned."""


class Operations:
    """Collects the operations of a file."""

    def __init__(self, name: str, outcomes: StatedOutcomes) -> None:
        self._name = name
        self._outcomes = outcomes
        self._line = 0
        self._calls: list[TimedCall] = []
        self.unread: dict[str, None] = {}
        self._swaps: dict[bool, int] = {}
        """The line of the first compare-and-set that says that it has swapped, and of the first that says nothing."""

    def add(self, text: bytes, line: int) -> None:
        self._line = line
        try:
            operation = self._normalise_fields(msgspec.json.decode(text), known=None, place="the operation")
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
            self._refuse(f"is not JSON: {error}")
        input_fields = self._normalise_fields(operation.get("input"), INPUT, "Input")
        output = operation.get("output")
        output_fields = (
            self._normalise_fields(output, OUTPUT, "Output") if isinstance(output, dict) else {"value": output}
        )
        function = self._parse_function(input_fields.get("op"))
        event: dict[str, Json] = {"process": without_fraction(operation.get("clientid", 0)), "f": function}
        if input_fields.get("key") is None:
            event["f"] = WITHOUT_KEY.get(function, function)
        else:
            event["key"] = input_fields["key"]
        value = (
            [input_fields.get("old"), input_fields.get("new")] if "new" in input_fields else input_fields.get("value")
        )
        event |= self._own_fields({name: value for name, value in operation.items() if name not in OPERATION})
        call = self._parse_time(operation, "call")
        invoke = event | {"type": "invoke", "value": value}
        if operation.get("return") in NEVER_RETURNED:
            self._calls.append(TimedCall(line, call, call, invoke, None))
            return
        end = self._parse_time(operation, "return")
        if end < call:
            self._refuse(f"Return = {end}: must not be before Call = {call}")
        is_read = function in READ_FUNCTIONS
        kind = self._outcome_of(function, value, operation, output_fields)
        if is_read and kind == "ok":
            value = None if output_fields.get("exists") is False else output_fields.get("value")
        completion = event | {"type": kind, "value": value}
        if is_read and "output" not in operation:
            del completion["value"]
        self._calls.append(TimedCall(line, call, end, invoke, completion))

    def _own_fields(self, others: Mapping[str, Json]) -> dict[str, Json]:
        """The further fields of an operation that its events get. Those that would mean more there are only named."""
        own = {name: value for name, value in others.items() if meaning_of(name) is None and value is not None}
        self.unread |= dict.fromkeys(name for name in own if name in OF_EVENTS)
        return {name: value for name, value in own.items() if name not in OF_EVENTS}

    def _outcome_of(
        self, function: str, argument: Json, operation: Mapping[str, Any], output_fields: Mapping[str, Any]
    ) -> str:
        """The type of an operation's completion, from its output and its further fields."""
        output = operation.get("output")
        others = {name: value for name, value in operation.items() if name not in OPERATION}
        is_read = function in READ_FUNCTIONS
        if isinstance(output, bool) and not is_read:
            output_fields = {"ok": output}
        kind = _completion_type(function, output_fields)
        statements = [*statements_in(others), *([] if kind == "ok" else [Statement("Output", output, kind)])]
        if kind == "ok" and not is_read and not isinstance(output, dict):
            statements += statements_in_result(function, output, argument)
        stated = stated_outcome({**others, "result": output}, self._outcomes)
        if function == "cas" and kind == "ok" and stated is None:
            says_so = output_fields.get("ok") is True or any(one.outcome == "ok" for one in statements)
            self._swaps.setdefault(says_so, self._line)
        return stated or outcome_of_call(None, statements, self._refuse)

    def _parse_function(self, name: Json) -> str:
        if not isinstance(name, str) or not name:
            self._refuse(f'Input.op = {shorten_value(name)}: must be the name of a function, such as "get" or "put"')
        return name.lower()

    def _refuse(self, problem: str) -> NoReturn:
        raise UserError(f"{self._name}, line {self._line}: {problem}")

    def _normalise_fields(self, raw: Any, known: tuple[str, ...] | None, place: str) -> Mapping[str, Any]:
        """The fields of an object, with names in lower case and without underscores. None allows any names."""
        if not isinstance(raw, dict):
            self._refuse(f"{place} = {shorten_value(raw)}: must be an object")
        fields = {name.replace("_", "").lower(): value for name, value in raw.items()}
        unknown = [name for name in raw if known and name.replace("_", "").lower() not in known]
        if known and unknown:
            self._refuse(f"{place} has a field {shorten_value(unknown[0])}; there are {', '.join(known)}")
        return fields

    def _parse_time(self, operation: Mapping[str, Any], name: str) -> int:
        time = without_fraction(operation.get(name))
        if type(time) is not int or abs(time) > MAX_INTEGER:
            self._refuse(f"{name.capitalize()} = {shorten_value(time)}: must be a time: an integer of at most 64 bits")
        return time

    def build(self) -> History:
        """The history of all operations.

        If a client calls while it waits for a response, it counts as several processes.
        """
        if self._swaps.keys() == {True, False}:
            self._line = self._swaps[False]
            self._refuse("the cas does not say that it has swapped, as others do; write `ok` also if it is false")
        builder = HistoryBuilder(self._name, lambda: f"{self._name}, line {self._line}")
        events = Events(FieldEncoder(builder))
        for line, event in events_in_order(self._calls):
            self._line = line
            events.add(event)
        return builder.build()


def _completion_type(function: str, output: Mapping[str, Any]) -> Outcome:
    """How an operation ended, according to the fields of its output.

    If there is `exists`, the output has all fields of porcupine's etcdOutput, and `ok` applies only to a
    compare-and-set.
    """
    if output.get("unknown") or TIMEOUT.search(str(output.get("err"))):
        return "info"
    if output.get("ok") is False and (function == "cas" or "exists" not in output):
        return "fail"
    return "info" if output.get("err") else "ok"


def read_porcupine(chunks: Iterable[bytes], name: str, outcomes: StatedOutcomes | None = None) -> History:
    """Read a history from porcupine's operations, one per line or in one array."""
    operations = Operations(name, outcomes or {})
    skipped = SkippedLines()
    for line, text in objects_in(chunks, name, PART_OF_OPERATION, skipped):
        operations.add(text, line)
    unread = (unread_field(field, name) for field in operations.unread)
    return replace(operations.build(), notes=skipped.notes, omissions=(*skipped.not_examined(name), *unread))


def objects_in(
    chunks: Iterable[bytes], name: str, part: re.Pattern[bytes], skipped: SkippedLines
) -> Iterator[tuple[int, bytes]]:
    """Yield each object after its line. If there is one object a line, a line without `part` is a logger's."""
    start, chunks = peek(iter(chunks), START_BYTES)
    if next((is_line for _, is_line in first_objects(start)), False):
        chunks = _without_log_lines(chunks, name, part, skipped)
    yield from JsonObjects(name).objects(chunks)


def _without_log_lines(
    chunks: Iterable[bytes], name: str, part: re.Pattern[bytes], skipped: SkippedLines
) -> Iterator[bytes]:
    """Yield the lines, with empty ones in place of those of a logger, which are added to `skipped`."""
    for number, line in numbered_lines(chunks, name):
        is_logged = line.strip() and not part.search(line)
        if is_logged:
            skipped.add(number, line)
        yield b"\n" if is_logged else line + b"\n"
