"""Reads the cells of a CSV file that has one row for each call."""

from __future__ import annotations

import csv
from collections.abc import Iterable, Iterator

import msgspec

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.call_fields import (
    field_of,
    has_call_fields,
)
from logproof.checkers.history.formats.field_values import without_fraction
from logproof.checkers.results.verdict import UserError

DELIMITERS = ",;\t|"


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


def csv_rows(lines: list[str], header: tuple[int, str], name: str) -> Iterator[tuple[int, list[tuple[str, Json]]]]:
    """Yield the cells of each row with the names of their columns, after its line."""
    skipped, delimiter = header
    reader = csv.reader(lines[skipped:], delimiter=delimiter, skipinitialspace=True)
    try:
        names = [column.strip() for column in next(reader)]
        for cells in reader:
            line = skipped + reader.line_num
            if any(cell.strip() for cell in cells[len(names) :]) or (any(cells) and len(cells) < len(names)):
                raise UserError(f"{name}, line {line}: has {len(cells)} cells, and the header has {len(names)}")
            if any(cell.strip() for cell in cells):
                yield (
                    line,
                    [(column, csv_cell(column, cell)) for column, cell in zip(names, cells, strict=False) if column],
                )
    except csv.Error as error:
        raise UserError(f"{name}, line {skipped + reader.line_num}: is not CSV: {error}") from None


def decode_line(line: bytes) -> str:
    try:
        return line.decode()
    except UnicodeDecodeError:
        return line.decode("cp1252", "replace")
