"""Reads recorded histories: detects the format of a file and calls the reader for it.

A file may be compressed with gzip or zstd, and "-" is standard input. The format is detected from the content, never
from the name.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

import msgspec

from logproof.checkers.files.decompress import UNPACKED_BYTES_MAX, peek, read_chunks
from logproof.checkers.files.json_input import shorten_value
from logproof.checkers.history.formats.jepsen_edn import read_edn
from logproof.checkers.history.formats.jepsen_text import EVENT, LOGGED_EVENT, read_log, read_text
from logproof.checkers.history.formats.json_lines import read_json, read_json_lines
from logproof.checkers.history.formats.json_objects import JsonObjects
from logproof.checkers.history.formats.porcupine import read_porcupine
from logproof.checkers.history.history import History
from logproof.checkers.verdict import UserError

READERS: Mapping[str, Callable[[Iterable[bytes], str], History]] = {
    "json-lines": read_json_lines,
    "json": read_json,
    "edn": read_edn,
    "jepsen-txt": read_text,
    "jepsen-log": read_log,
    "porcupine": read_porcupine,
}
AUTO = "auto"
FORMATS = (AUTO, *READERS)
"""The values of `--format`."""
JEPSEN_STORE_MAGIC = "JEPSEN"
"""The first bytes of a `test.jepsen`."""
DETECTION_BYTES = 1 << 16
"""The number of bytes at the start of a file from which its format is detected."""


def read_history(path: Path, format: str = AUTO, bytes_max: int = UNPACKED_BYTES_MAX) -> History:  # noqa: A002
    """The history in a file. Raises UserError, with the place, if it can't be read, is malformed or has no events."""
    if format not in FORMATS:
        raise UserError(f"unknown format {shorten_value(format)}; choose from {', '.join(FORMATS)}")
    start, chunks = peek(read_chunks(path, bytes_max), DETECTION_BYTES)
    reader = READERS[detect_format(start, str(path)) if format == AUTO else format]
    history = reader(chunks, str(path))
    if not len(history):
        raise UserError(f"{path}: has no events; a history has at least one")
    return history


def detect_format(start: bytes, name: str) -> str:
    """The format of a recording, from its first bytes. Raises UserError if it is not known."""
    text = start.decode("utf-8", "replace").lstrip(" \t\r\n,")
    if not text:
        raise UserError(f"{name}: has no events; a history has at least one")
    if re.match(r'\[?\s*\{\s*["}]', text):
        return _detect_json_format(start, name)
    if text[0] in "{[(#;":
        return "edn"
    if EVENT.match(text):
        return "jepsen-txt"
    if LOGGED_EVENT.search(text):
        return "jepsen-log"
    right = f"give the format with --format: {', '.join(READERS)}"
    if text.startswith(JEPSEN_STORE_MAGIC):
        right = "Jepsen writes the same history as history.edn and history.txt beside it: give one of these"
    first_line = shorten_value(text.partition("\n")[0])
    raise UserError(f"{name}, line 1: {first_line}: no known history format begins like this; {right}")


def _detect_json_format(start: bytes, name: str) -> str:
    """The format of a recording in JSON, from its first object."""
    is_array = start.lstrip().startswith(b"[")
    try:
        line, text = next(JsonObjects(name).objects([start]))
        first = msgspec.json.decode(text)
    except (UserError, StopIteration, msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return "json" if is_array else "json-lines"
    fields = {str(field).lower() for field in first} if isinstance(first, dict) else set()
    if {"input", "call"} <= fields:
        return "porcupine"
    if {"logger_name", "message"} <= fields:
        return "jepsen-log"
    if {"event", "client_id", "op_id"} <= fields:
        raise UserError(
            f"{name}, line {line}: is a history of S2's streams, which no model covers: their own checker "
            "(s2-verification) judges it"
        )
    return "json" if is_array or b"\n" in text else "json-lines"
