"""The columns of an export of records, whatever they are called, and the integers in them, however they are written."""

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

import msgspec

from logproof.checkers.history.events.history import NONE, Json
from logproof.checkers.history.formats.field_values import without_fraction
from logproof.checkers.host.files.json_input import shorten_value
from logproof.systems.lost_messages.tool_file import ToolFile

COLUMNS: Mapping[str, tuple[str, ...]] = {
    "topic": ("topic", "topicname"),
    "partition": ("partition", "partitionid", "partitionnumber"),
    "offset": ("offset",),
    "value": ("value", "payload", "content", "body", "message"),
    "key": ("key",),
    "headers": ("headers",),
    "group": ("group", "groupid", "consumergroup"),
}
"""The names of each column, the preferred one first, in lower case and without separators or a prefix."""
PREFIX = re.compile(r"^(?:kafka|record|message)(?=topic|partition|offset|value|key|headers)")
WHOLE = re.compile(r"\+?([0-9]{1,19})(?:[.,]0+)?")
"""An integer, perhaps with a fraction of zeros: 12, 12.0 or 12,00."""
GROUPED = re.compile(r"([1-9][0-9]{0,2}(?:([.,' \u2019\u00a0\u202f])[0-9]{3})(?:\2[0-9]{3}){0,5})(?:(?!\2)[.,]0+)?")
"""An integer with a separator between groups of three digits: 1,234 or 1.234.567,00."""


def plain_name(name: str) -> str:
    """A name of a column in lower case, without separators and without a prefix such as "kafka"."""
    return PREFIX.sub("", re.sub(r"[\W_]", "", name.lower()))


def find_columns(names: Iterable[str]) -> dict[str, str]:
    """The name that a file has for each of the columns that it has."""
    plain = {plain_name(name): name for name in reversed(list(names))}  # reversed, so that the first of two wins
    candidates = {column: [plain[name] for name in known if name in plain] for column, known in COLUMNS.items()}
    return {column: matching[0] for column, matching in candidates.items() if matching}


class Integers:
    """Reads the partitions or the offsets of one file. 12, 12.0, "12,0" and "1,234" are integers."""

    def __init__(self, file: ToolFile, name: str) -> None:
        self._file = file
        self._name = name
        self._has_no_decimals = False
        """Whether earlier cells show that the column has no decimals, so that "1,000" is a thousand and not one."""

    def parse(self, value: Any, line: int) -> int:
        """The integer. NONE stands for one that an acknowledgement lacks. Raises UserError."""
        text = value.strip() if isinstance(value, str) else ""
        if text.isascii() and text.isdigit() and len(text) < 20:
            self._has_no_decimals = True
            return int(text)
        number = without_fraction(value)
        if type(number) is int and number >= 0:
            return number
        may_be_missing = self._file.options.is_sent and self._name == "offset"
        if may_be_missing and (value in (None, NONE, "") or text in ("-1", "-1.0")):
            return NONE
        whole = WHOLE.fullmatch(text)
        grouped = GROUPED.fullmatch(text)
        if grouped and (not whole or self._has_no_decimals):
            self._has_no_decimals = True
            return int(re.sub(r"\D", "", grouped[1]))
        if whole and not grouped:
            return int(whole[1])
        problem = f"may be {whole[1]} or {whole[1]}000" if whole else "must be an integer from 0"
        advice = (
            "; save the column as plain integers, with all digits and without separators" if text[:1].isdigit() else ""
        )
        return self._file.refuse(line, f"{self._name} = {shorten_value(value)}: {problem}{advice}")


def parse_headers(value: Any) -> dict[str, Json]:
    """Headers from an object, a list of objects with a key and a value, a list of names and values, or such a text."""
    if isinstance(value, str):
        with suppress(msgspec.DecodeError, RecursionError):
            decoded = msgspec.json.decode(value)
            return {} if isinstance(decoded, str) else parse_headers(decoded)
        pairs = (re.split("[:=]", header, maxsplit=1) for header in value.split(","))
        return {pair[0].strip(): pair[1] for pair in pairs if len(pair) == 2}
    if isinstance(value, list) and all(isinstance(header, dict) for header in value):
        return {str(header.get("key", header.get("name"))): header.get("value") for header in value}
    if isinstance(value, list):
        return dict(zip(map(str, value[::2]), value[1::2], strict=False))
    return value if isinstance(value, dict) else {}
