"""Reads the cells of a CSV file that has one row for each call."""

from __future__ import annotations

import csv
from collections.abc import Iterable, Iterator
from decimal import Decimal

import msgspec

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.call_fields import (
    field_of,
    has_call_fields,
)
from logproof.checkers.history.formats.field_values import without_fraction
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError

DELIMITERS = ",;\t|"
BYTE_ORDER_MARK = "\ufeff"
COMPARED_FIELDS = "value", "result", "key"


def find_header(lines: Iterable[str]) -> tuple[int, str] | None:
    """The number of the line that names the columns of a CSV file, from 0, and its delimiter."""
    for number, line in zip(range(10), lines, strict=False):
        for delimiter in DELIMITERS:
            names = [name.strip(' "\r\n') for name in line.split(delimiter)]
            if has_call_fields(names) and "process" in map(field_of, names):
                return number, delimiter
    return None


def csv_cell(column: str, text: str) -> Json:
    """A cell is JSON if it can be read as such, and otherwise a text. An empty one is null. Times keep all digits."""
    text = text.strip()
    if field_of(column) in ("start", "end", "group", "member") and text not in ("-1", "null"):
        return text or None
    if text.lower() in ("true", "false"):
        return text.lower() == "true"
    try:
        value: Json = msgspec.json.decode(text)
    except (msgspec.DecodeError, RecursionError):
        return text or None
    return without_fraction(value)


class Spellings:
    """Keeps apart the cells that would become the same number, such as the versions 2.1 and 2.10."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._first: dict[Json, str] = {}
        """For each number, how it was written first."""
        self.doubts: list[NotExamined] = []

    def value_of(self, text: str, number: float, line: int, *, is_marked_as_text: bool) -> Json:
        """The text itself, if it is known to differ from an earlier cell with the same number."""
        first = self._first.setdefault(number, text)
        if first == text:
            return number
        if is_marked_as_text or Decimal(first) != Decimal(text):
            return text
        if type(number) is float and not self.doubts:  # 1 and 1.0 are the same in a table of pandas
            reason = "they may be one number or two texts; write them alike, or put texts in quotes and times not"
            self.doubts.append(NotExamined(f"whether {first} and {text} differ ({self._name}, line {line})", reason))
        return number


def csv_rows(
    lines: list[str], header: tuple[int, str], name: str, spellings: Spellings
) -> Iterator[tuple[int, list[tuple[str, Json]]]]:
    """Yield the cells of each row with the names of their columns, after its line."""
    skipped, delimiter = header
    reader = csv.reader(lines[skipped:], delimiter=delimiter, skipinitialspace=True)
    try:
        names = [column.strip() for column in next(reader)]
        for cells in reader:
            line = skipped + reader.line_num
            if any(cell.strip() for cell in cells[len(names) :]) or (any(cells) and len(cells) < len(names)):
                raise UserError(f"{name}, line {line}: has {len(cells)} cells, and the header has {len(names)}")
            is_header_again = [cell.strip().lstrip(BYTE_ORDER_MARK) for cell in cells] == names  # of a joined file
            if any(cell.strip() for cell in cells) and not is_header_again:
                named = [(column, cell) for column, cell in zip(names, cells, strict=False) if column]
                yield line, list(values_of(named, lines[line - 1], line, spellings))
    except csv.Error as error:
        raise UserError(f"{name}, line {skipped + reader.line_num}: is not CSV: {error}") from None


def values_of(cells: list[tuple[str, str]], row: str, line: int, spellings: Spellings) -> Iterator[tuple[str, Json]]:
    """Quotes mark a text only in a row that also has a cell without them. Some programs put all cells in quotes."""
    has_bare_cell = '"' in row and any(text and '"' not in text and f'"{text}"' not in row for _, text in cells)
    for column, text in cells:
        value = csv_cell(column, text)
        if isinstance(value, int | float) and not isinstance(value, bool) and field_of(column) in COMPARED_FIELDS:
            is_marked_as_text = has_bare_cell and f'"{text}"' in row
            value = spellings.value_of(text.strip(), value, line, is_marked_as_text=is_marked_as_text)
        yield column, value


def decode_line(line: bytes) -> str:
    try:
        return line.decode()
    except UnicodeDecodeError:
        return line.decode("cp1252", "replace")
