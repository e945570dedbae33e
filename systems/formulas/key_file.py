"""Reads the keys of records from a file: one on each line, a column of a table, or a field of JSON lines."""

from __future__ import annotations

import csv
import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.history.tool_output.export_columns import plain_name
from logproof.checkers.history.tool_output.exports import DELIMITERS, TITLE_LINES_MAX, TOTAL
from logproof.checkers.host.files.decompress import numbered_lines, read_chunks
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.verdict import UserError

KEYS_MAX: Final = 1_000_000
NO_KEY: Final = frozenset({"", "null"})
"""What tools print for a record without a key."""
INTEGER_BYTES: Final = {"int": 4, "long": 8}
HEADER_LENGTH_MAX: Final = 100_000
"""How much of a line is searched for names of columns. It is below the limit of `csv` for a field."""
NumberedLines = Iterable[tuple[int, str]]


class Keys(NamedTuple):
    """How many records have each key, how many have none, and how the file was understood."""

    counts: Counter[str]
    without: int
    form: str


def serialize(key: str, serializer: str) -> bytes:
    """The bytes that Kafka's serializer makes of a key. Raises ValueError."""
    try:
        if serializer in INTEGER_BYTES:
            # Tools for tables may write a whole number as 12.0.
            return int(key.strip().removesuffix(".0")).to_bytes(INTEGER_BYTES[serializer], signed=True)
        return bytes.fromhex(key.removeprefix("0x")) if serializer == "hex" else key.encode()
    except (ValueError, OverflowError):
        raise ValueError(f"the key {shorten_value(key)} is not valid for --serializer {serializer}") from None


def read_keys(path: Path, column: str | None, serializer: str) -> Keys:
    """Read a file, whose form is detected. Raises UserError."""
    lines = ((number, decode(line)) for number, line in numbered_lines(read_chunks(path), str(path)))
    start = list(islice(lines, TITLE_LINES_MAX))
    counts = Counter[str]()
    without = 0
    number = 1
    try:
        form, keys = keys_in(start, chain(start, lines), column, is_table=".csv" in map(str.lower, path.suffixes))
        for number, key in keys:  # noqa: B007 - errors name the line
            if key in NO_KEY:
                without += 1
                continue
            if key not in counts:
                serialize(key, serializer)  # refuses an invalid key while its line is known
            counts[key] += 1
            if len(counts) > KEYS_MAX:
                raise ValueError(f"there are more than {KEYS_MAX:,} different keys; give a sample of the records")
    except BadLine as error:
        number, problem = error.args
        raise UserError(f"{path}, line {number}: {problem}") from None
    except ValueError as error:
        raise UserError(f"{path}, line {number}: {error}") from None
    if not counts:
        raise UserError(f"{path}: has no key")
    return Keys(counts, without, form)


class BadLine(Exception):
    """The number of a line, and what is wrong with it."""


def decode(line: bytes) -> str:
    """A line as UTF-8, or as Windows saves it."""
    try:
        return line.removesuffix(b"\r").decode()
    except UnicodeDecodeError:
        return line.removesuffix(b"\r").decode("cp1252", "replace")


def keys_in(
    start: Sequence[tuple[int, str]], lines: NumberedLines, column: str | None, *, is_table: bool
) -> tuple[str, NumberedLines]:
    """The form of a file that begins with `start`, and its keys."""
    wanted = plain_name(column or "key")
    texts = [text for _, text in start if text.strip()]
    if not texts:
        return "", ()

    if (name := field_in(texts, wanted)) is not None:
        return f"the field {name}", fields_of(lines, name)

    # Look for the header of a table. A title may stand above it.
    for number, text in start:
        for delimiter, names in ways_to_split(text):
            places = [place for place, name in enumerate(names) if plain_name(name) == wanted]
            if len(places) > 1:
                raise BadLine(number, f"two columns are called {shorten_value(names[places[0]])}")
            can_be_header = len(names) > 1 or column or text == texts[0] or is_table  # else a key that reads "key"
            if places and can_be_header:
                below_header = islice(lines, number, None)
                cells = cells_of(below_header, lines_above=number, names=names, delimiter=delimiter, place=places[0])
                return f"the column {names[places[0]].strip()}", cells
    return "one key on each line", keys_without_header(texts, lines, column, is_table=is_table)


def ways_to_split(text: str) -> list[tuple[str, list[str]]]:
    """Each delimiter with the cells that it makes of a line. The one that gives the most cells comes first."""
    cells = {
        delimiter: next(csv.reader([text[:HEADER_LENGTH_MAX]], delimiter=delimiter), []) for delimiter in DELIMITERS
    }
    return [(delimiter, cells[delimiter]) for delimiter in sorted(cells, key=lambda delimiter: -len(cells[delimiter]))]


def keys_without_header(
    texts: Sequence[str], lines: NumberedLines, column: str | None, *, is_table: bool
) -> NumberedLines:
    """Each line as a key. Raises BadLine if a column was named, or if the first lines, `texts`, have several."""
    last_texts = texts[-3:]  # the first ones may be a title
    has_columns = is_table and any(all(delimiter in text for text in last_texts) for delimiter in DELIMITERS)
    if column or has_columns:
        advice = f"name the one with the keys with --column; the file begins with {shorten_value(texts[0])}"
        raise BadLine(1, f"there is no column or field {column or 'key'}; {advice}")
    if is_table:
        return cells_of(lines, lines_above=0, names=[""], delimiter=",", place=0)
    return ((number, text) for number, text in lines if text.strip())


def field_in(texts: Sequence[str], wanted: str) -> str | None:
    """The name of the field with the keys, if the lines are JSON and have one."""
    if re.match(r'\s*\[\s*[{"]', "".join(texts[:2])):
        raise BadLine(1, "is an array of JSON; put each record on a line of its own, as jq -c '.[]' does")
    for text in texts:
        if not text.lstrip().startswith("{"):
            continue
        with suppress(ValueError, RecursionError, StopIteration):
            return str(next(name for name in json.loads(text) if plain_name(name) == wanted))
    return None


def fields_of(lines: NumberedLines, name: str) -> Iterator[tuple[int, str]]:
    """A field of each line of JSON. Comments and the notes of kcat are skipped."""
    for number, text in lines:
        if text.strip() and not text.lstrip().startswith(("#", "//", "%", "```")):
            try:
                key = json.loads(text)[name]
            except (ValueError, RecursionError, LookupError, TypeError):
                raise BadLine(number, f"must be a JSON object with the field {name}") from None
            yield number, key if isinstance(key, str) else json.dumps(key, separators=(",", ":"), ensure_ascii=False)


def cells_of(
    lines: NumberedLines, lines_above: int, names: Sequence[str], delimiter: str, place: int
) -> Iterator[tuple[int, str]]:
    """A cell of each row. If the header is padded, so are the cells. Blank rows, headers and totals have none."""
    is_padded = any(name != name.strip() for name in names)
    reader = csv.reader(
        (f"{text}\n" for _, text in lines), delimiter=delimiter, skipinitialspace=is_padded, strict=True
    )
    try:
        for cells in reader:
            is_remark = len(names) > 1 and (len(cells) <= 1 or TOTAL.fullmatch(cells[0].strip(" :")))
            if "".join(cells).strip() and cells != names and not is_remark:
                key = cells[place] if place < len(cells) else ""
                yield lines_above + reader.line_num, key.strip() if is_padded else key
    except csv.Error as error:
        raise BadLine(lines_above + reader.line_num, f"is not CSV: {error}") from None
