"""Adds the micro-operations of a transaction as rows: sends, polls, and offsets that are committed with it.

Their forms are documented in `checkers.history.formats.json_lines`.

Source: the micro-operations of jepsen.tests.kafka, and the commit of offsets with a transaction (KIP-98).
"""

from __future__ import annotations

from typing import Any, TypeGuard

from logproof.checkers.history.formats.field_values import FieldEncoder, without_fraction
from logproof.checkers.history.history import NIL, EventType, Json, Kind

MUST_BE_MICRO_OPERATION = (
    'must be a micro-operation: ["send", key, value], ["poll"], ["poll", {key: [[offset, value], ...]}] or '
)
MUST_BE_MICRO_OPERATION += '["commit", {key: offset}]'


class MicroOperations:
    """Adds the rows of transactions to a builder."""

    def __init__(self, fields: FieldEncoder) -> None:
        self._fields = fields
        self._add_row = fields.builder.add_row
        self._encode_value = fields.builder.encode_value

    def add_transaction(self, type: EventType, value: Json) -> None:  # noqa: A002
        """Add the rows of a list of micro-operations."""
        invoked = type == EventType.INVOKE
        for number, operation in enumerate(
            self._fields.require_list(value, "value", "must be a list of micro-operations")
        ):
            match operation:
                case ["send", key, content]:
                    self._add_send(key, content, number, invoked=invoked)
                case ["poll"] | ["poll", None]:
                    self._add_row(Kind.POLL)
                case ["poll", dict() as records] if not invoked:
                    self._add_poll(records, number)
                case ["commit", dict() as offsets]:
                    for key, offset, place in self._fields.members_by_key(offsets, f"value[{number}][1]", ""):
                        self._add_row(Kind.COMMIT, key, self._fields.check_offset(offset, place))
                case ["poll", dict()]:
                    self._fields.refuse(f"value[{number}][1]", operation[1], "an invoke has no records yet")
                case _:
                    self._fields.refuse(f"value[{number}]", operation, MUST_BE_MICRO_OPERATION)

    def _add_send(self, key: Json, content: Json, number: int, *, invoked: bool) -> None:
        code = self._fields.encode_key(key, f"value[{number}][1]")
        if invoked or not has_offset(content):
            self._add_row(Kind.SEND, code, NIL, self._encode_value(content))
            return
        offset = self._fields.encode_nullable_offset(content[0], f"value[{number}][2][0]")
        self._add_row(Kind.SEND, code, offset, self._encode_value(content[1]))

    def _add_poll(self, records: dict[str, Any], number: int) -> None:
        self._add_row(Kind.POLL)
        place = f"value[{number}][1]"
        for key, found, below in self._fields.members_by_key(records, place, ""):
            for count, record in enumerate(
                self._fields.require_list(found, below, "must be a list of [offset, value]")
            ):
                pair = self._fields.require_list_of(2, record, f"{below}[{count}]", "must be [offset, value]")
                offset = self._fields.encode_nullable_offset(pair[0], f"{below}[{count}][0]")
                self._add_row(Kind.RECORD, key, offset, self._encode_value(pair[1]))


def has_offset(content: Json) -> TypeGuard[list[Any]]:
    """Whether the content of a completed send is [offset or null, value]."""
    return (
        type(content) is list
        and len(content) == 2
        and (content[0] is None or type(without_fraction(content[0])) is int)
    )
