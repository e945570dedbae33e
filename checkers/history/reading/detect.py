"""Reads recorded histories: detects the format of a file and calls the reader for it.

A file may be compressed with gzip or zstd, and "-" is standard input. The format is detected from the content, never
from the name.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from logproof.checkers.history.events.history import History
from logproof.checkers.history.formats.call_outcome import StatedOutcomes
from logproof.checkers.history.formats.call_rows import is_call_rows, read_call_rows
from logproof.checkers.history.formats.jepsen_edn import read_edn
from logproof.checkers.history.formats.jepsen_store import history_in, read_both, stored_file
from logproof.checkers.history.formats.jepsen_text import EVENT, LOGGED_EVENT, read_log, read_text
from logproof.checkers.history.formats.json_lines import read_json, read_json_lines
from logproof.checkers.history.formats.json_objects import JsonObjects, first_objects
from logproof.checkers.history.formats.porcupine import read_porcupine
from logproof.checkers.history.reading.tool_readers import TOOL_FORMATS, tool_readers
from logproof.checkers.host.files.decompress import DETECTION_BYTES, UNPACKED_BYTES_MAX, peek, read_chunks
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.verdict import UserError

ROW_READERS: Mapping[str, Callable[..., History]] = {"porcupine": read_porcupine, "calls": read_call_rows}
"""The formats with one row for each call. Their readers also take what the user says about outcomes."""
READERS: Mapping[str, Callable[[Iterable[bytes], str], History]] = {
    "json-lines": read_json_lines,
    "json": read_json,
    "edn": read_edn,
    "jepsen-txt": read_text,
    "jepsen-log": read_log,
    **ROW_READERS,
}
AUTO = "auto"
FORMATS = (AUTO, *READERS, *TOOL_FORMATS)
"""The values of `--format`."""
JEPSEN_STORE_MAGIC = "JEPSEN"
"""The first bytes of a `test.jepsen`."""
Progress = Callable[[str, float | None], None]
"""A callback that gets the name of the file that is being read, and which share of it is done, if that is known."""


@dataclass(frozen=True, slots=True)
class OpenFile:
    """A file whose format is known. `chunks` has all of it, also the `start`."""

    name: str
    format: str
    start: bytes
    chunks: Iterator[bytes]
    reader: Callable[[], History] | None = None
    """Takes the place of the format's reader."""

    def read_history(self, outcomes: StatedOutcomes | None = None) -> History:
        """The history. Raises UserError, with the place, if it is malformed or has no events."""
        if self.format not in READERS:
            raise UserError(f"{self.name}: is not a history of operations, but has the format {self.format}")
        if self.format in ROW_READERS:
            history = ROW_READERS[self.format](self.chunks, self.name, outcomes)
        else:
            history = self.reader() if self.reader else READERS[self.format](self.chunks, self.name)
        if not len(history):
            raise UserError(f"{self.name}: has no events; a history has at least one")
        return history


def open_file(path: Path, format: str, bytes_max: int, progress: Progress | None = None) -> OpenFile:  # noqa: A002
    """Open a file or the directory of a test of Jepsen, and detect its format. Raises UserError."""
    return open_files([path], format, bytes_max, progress)[0]


def open_files(paths: Sequence[Path], format: str, bytes_max: int, progress: Progress | None) -> list[OpenFile]:  # noqa: A002
    """Open files and detect their formats. One with bare values is recognised by the others. Raises UserError."""
    files = [_open(path, format, bytes_max, progress) for path in paths]
    for number, file in enumerate(files):
        if file.format == AUTO:
            others = [other.start for other in files if other is not file]
            files[number] = replace(file, format=detect_format(file.start, file.name, others))
    return files


def _open(path: Path, format: str, bytes_max: int, progress: Progress | None) -> OpenFile:  # noqa: A002
    if format not in FORMATS:
        raise UserError(f"unknown format {shorten_value(format)}; choose from {', '.join(FORMATS)}")
    is_store = path.is_dir()
    if is_store:
        path = history_in(path)
    report_progress = partial(progress, str(path)) if progress else None
    start, chunks = peek(read_chunks(path, bytes_max, report_progress), DETECTION_BYTES)
    if is_store and ".edn" in path.suffixes and (text_path := stored_file(path.parent, "history.txt")):
        return OpenFile(str(path), "edn", start, chunks, partial(read_both, chunks, path, text_path, bytes_max))
    return OpenFile(str(path), format, start, chunks)


def read_history(path: Path, format: str = AUTO) -> History:  # noqa: A002 - as the option is called
    """The history in a file. Raises UserError, with the place, if it can't be read, is malformed or has no events."""
    return open_file(path, format, UNPACKED_BYTES_MAX).read_history()


def detect_format(start: bytes, name: str, others: Sequence[bytes] = ()) -> str:
    """The format of a recording, from its first bytes and those of the others. Raises UserError if it is not known."""
    text = start.decode("utf-8", "replace").lstrip(" \t\r\n,")
    if not text:
        raise UserError(f"{name}: has no events; a history has at least one")
    if is_call_rows(start):
        return "calls"
    if re.match(r'\[?\s*\{\s*["}]', text):
        return (
            _detect_json_format(start, name)
            or tool_readers().format_of_values(text, others)
            or _layout_of_json(start, name)
        )
    for format, is_detected in (  # noqa: A001
        ("edn", re.match(r"[\[(]?\s*(?:#[\w.]+\s*)?\{\s*:", text)),
        ("jepsen-txt", EVENT.match(text)),
        ("jepsen-log", LOGGED_EVENT.search(text)),
    ):
        if is_detected:
            return format
    tools = tool_readers()
    detected = (
        tools.format_of_text(start, text)
        or _detect_json_format(start, name)
        or tools.format_of_values(text, others)
        or tools.format_of_offsets(text)
    )
    if detected is not None:
        return detected
    if text[0] in "{[(#;":
        return "edn"
    choices = ", ".join(choice for choice in FORMATS if choice != AUTO)
    advice = f"give the format with --format: {choices}. Output of a consumer needs partitions and offsets"
    if text.startswith(JEPSEN_STORE_MAGIC):
        advice = "Jepsen writes the same history as history.edn and history.txt beside it: give one of these"
    first_line = shorten_value(text.partition("\n")[0])
    raise UserError(f"{name}, line 1: {first_line}: no known history format begins like this; {advice}")


def _detect_json_format(start: bytes, name: str) -> str | None:
    """The format of a recording in JSON, from its first object that is no line of a logger. None if there is none."""
    is_logged = False
    for decoded, is_line in first_objects(start):
        fields = {field.lower() for field in decoded}
        if {"input", "call"} <= fields:
            return "porcupine"
        if {"event", "client_id", "op_id"} <= fields:
            raise UserError(
                f"{name}, line 1: is a history of S2's streams, which no model covers: their own checker "
                "(s2-verification) checks it"
            )
        if "process" in decoded and ("f" in decoded or decoded.get("type") in ("invoke", "ok", "fail", "info")):
            return "json-lines" if is_line else "json"
        if tool_format := tool_readers().format_of_object(decoded):
            return tool_format
        is_logged |= {"logger_name", "message"} <= fields
    return "jepsen-log" if is_logged else None


def _layout_of_json(start: bytes, name: str) -> str:
    """The format of JSON whose first objects say nothing. One that is cut off may still name its fields."""
    if (
        re.search(rb'"partition(?:id)?"\s*:', start, re.IGNORECASE)
        and re.search(rb'"offset"\s*:', start, re.IGNORECASE)
        and b'"process"' not in start
    ):
        return "json-export"
    with suppress(UserError, StopIteration):
        _, first_object = next(JsonObjects(name).objects([start]))
        if b"\n" in first_object:
            return "json"
    return "json" if start.lstrip().startswith(b"[") else "json-lines"
