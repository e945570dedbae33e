"""Reads the keys of records from a file: one on each line, a column of a table, or a field of JSON lines."""

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.host.files.csv_table import (
    DELIMITERS,
    TITLE_LINES_MAX,
    Header,
    find_header,
    read_rows,
    text_lines,
)
from logproof.checkers.host.files.decompress import read_chunks
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.verdict import UserError
from logproof.systems.lost_messages.export_columns import plain_name

KEYS_MAX: Final = 1_000_000
NO_KEY: Final = frozenset({"", "null"})
"""What tools print for a record without a key."""
INTEGER_BYTES: Final = {"int": 4, "long": 8}
NumberedKeys = Iterable[tuple[int, str]]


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
    except ValueError, OverflowError:
        raise ValueError(f"the key {shorten_value(key)} is not valid for --serializer {serializer}") from None


def read_keys(path: Path, column: str | None, serializer: str) -> Keys:
    """Read a file, whose form is detected. Raises UserError."""
    form, keys = keys_in(text_lines(read_chunks(path), str(path)), path, column)
    counts = Counter[str]()
    without = 0
    number = 1
    try:
        for number, key in keys:  # noqa: B007 - errors name the line
            if key in NO_KEY:
                without += 1
                continue
            if key not in counts:
                serialize(key, serializer)  # refuses an invalid key while its line is known
            counts[key] += 1
            if len(counts) > KEYS_MAX:
                raise ValueError(f"there are more than {KEYS_MAX:,} different keys; give a sample of the records")
    except ValueError as error:
        raise UserError(f"{path}, line {number}: {error}") from None
    if not counts:
        raise UserError(f"{path}: has no key")
    return Keys(counts, without, form)


def keys_in(lines: Iterator[str], path: Path, column: str | None) -> tuple[str, NumberedKeys]:
    """The form of a file, and its keys. Raises UserError."""
    start = list(islice(lines, TITLE_LINES_MAX))
    lines = chain(start, lines)
    wanted = plain_name(column or "key")
    is_table = ".csv" in map(str.lower, path.suffixes)
    texts = [text.strip() for text in start if text.strip()]
    if not texts:
        return "", ()
    if re.match(r'\[\s*[{"]', "".join(texts[:2])):
        advice = "put each record on a line of its own, as jq -c '.[]' does"
        raise UserError(f"{path}, line 1: is an array of JSON; {advice}")
    if (name := field_in(texts, wanted)) is not None:
        return f"the field {name}", fields_of(lines, name, path)

    def is_header(names: list[str]) -> bool:
        may_have_title = len(names) > 1 or column or is_table  # else a later line is a key that reads "key"
        return wanted in map(plain_name, names) and bool(may_have_title or plain_name(texts[0]) == wanted)

    if header := find_header(start, is_header):
        place, *others = (place for place, name in enumerate(header.names) if plain_name(name) == wanted)
        if others:
            raise UserError(f"{path}, line {header.line}: two columns are called {shorten_value(header.names[place])}")
        return f"the column {header.names[place]}", cells_of(lines, header, place, path)
    last_texts = texts[-3:]  # the first ones may be a title
    if column or (is_table and any(all(delimiter in text for text in last_texts) for delimiter in DELIMITERS)):
        advice = f"name the one with the keys with --column; the file begins with {shorten_value(texts[0])}"
        raise UserError(f"{path}, line 1: there is no column or field {column or 'key'}; {advice}")
    keys = (
        (number, text.removesuffix("\n").removesuffix("\r")) for number, text in enumerate(lines, 1) if text.strip()
    )
    return "one key on each line", cells_of(lines, Header(0, ",", [""]), 0, path) if is_table else keys


def field_in(texts: Sequence[str], wanted: str) -> str | None:
    """The name of the field with the keys, if the lines are JSON and have one."""
    for text in texts:
        if text.startswith("{"):
            with suppress(ValueError, RecursionError, StopIteration):
                return str(next(name for name in json.loads(text) if plain_name(name) == wanted))
    return None


def fields_of(lines: Iterable[str], name: str, path: Path) -> NumberedKeys:
    """A field of each line of JSON. Comments and the notes of kcat are skipped."""
    for number, text in enumerate(lines, 1):
        if text.strip() and not text.lstrip().startswith(("#", "//", "%", "```")):
            try:
                key = json.loads(text)[name]
            except ValueError, RecursionError, LookupError, TypeError:
                raise UserError(f"{path}, line {number}: must be a JSON object with the field {name}") from None
            yield number, key if isinstance(key, str) else json.dumps(key, separators=(",", ":"), ensure_ascii=False)


def cells_of(lines: Iterable[str], header: Header, place: int, path: Path) -> NumberedKeys:
    """A cell of each row. In a table of several columns, totals and remarks have none."""
    for line, cells, is_total in read_rows(lines, header, str(path), ends_with_text=True):
        if len(header.names) == 1 or not (is_total or len(cells) == 1):
            key = cells[place] if place < len(cells) else ""
            yield line, key.strip() if header.is_padded else key
