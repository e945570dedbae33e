"""Decodes JSON objects, in blocks if each has a line, and passes over the lines of loggers between them."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any

import msgspec
import numpy as np

from logproof.checkers.history.events.grouping import Ints
from logproof.checkers.history.formats.json_objects import JsonObjects
from logproof.checkers.host.files.decompress import counted_lines
from logproof.checkers.host.files.json_input import shorten_value
from logproof.systems.lost_messages.tool_file import NOT_PRINTED, ToolFile

ERRORS = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)
REPLACEMENT = "\ufffd"
"""What decoders put in place of bytes that are no text. They don't agree on how many."""


def decode_blocks[Event](
    file: ToolFile,
    chunks: Iterable[bytes],
    decoder: msgspec.json.Decoder[Event],
    convert: Callable[[dict[str, Any], int], Event | None],
    on_skip: Callable[[bytes, int], None] = lambda _text, _line: None,
) -> Iterator[tuple[list[Event], Ints]]:
    """Yield the events of each block with their lines.

    An object that `decoder` refuses goes to `convert`, which returns None if it is no event. Raises UserError for a
    record that is damaged, unless it is the first or the last line, where a running system was cut off. `on_skip` is
    called with the other lines.
    """
    first = 1
    for block, count in counted_lines(chunks, file.name):
        events = []
        with suppress(*ERRORS):
            events = decoder.decode_lines(block)
        if len(events) == count:
            yield events, np.arange(first, first + count)
        else:
            events = []
            lines = []
            for line, text in enumerate(block.split(b"\n")[:count], first):
                is_cut = False
                try:
                    event: Event | None = decoder.decode(text)
                except ERRORS:
                    is_last = line == first + count - 1 and not block.endswith(b"\n")
                    may_be_cut = is_last or (line == 1 and not text.startswith(b'{"'))
                    decoded = _find_object(file, text, line, may_be_cut=may_be_cut)
                    has_brace = text.lstrip().startswith(b"{") or text.rstrip().endswith(b"}")
                    is_cut = may_be_cut and decoded is None and has_brace
                    event = None if decoded is None else convert(decoded, line)
                if event is not None:
                    events.append(event)
                    lines.append(line)
                elif text.strip():
                    file.skip(line, text, "cut" if is_cut else None)
                    on_skip(text, line)
            yield events, np.array(lines, np.int64)
        first += count


def decode_objects(file: ToolFile, chunks: Iterable[bytes]) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield the objects of an array, or those that take several lines, each with its line. Raises UserError."""
    for line, text in JsonObjects(file.name).objects(chunks):
        try:
            decoded = msgspec.json.decode(text.decode("utf-8", "replace"))
        except ERRORS as error:
            file.refuse(line, f"is not JSON: {error}")
        if not isinstance(decoded, dict):
            file.refuse(line, f"{shorten_value(decoded)}: must be an object")
        yield line, {name: exact(value) for name, value in decoded.items()}


def _find_object(file: ToolFile, data: bytes, line: int, *, may_be_cut: bool) -> dict[str, Any] | None:
    """The object with which a line ends. A log collector may have put a time or a name before it."""
    text = data.decode("utf-8", "replace").strip().removesuffix(",")
    try:
        decoded = msgspec.json.decode(text[max(text.find("{"), 0) :])
    except ERRORS as error:
        if not may_be_cut and (text.startswith('{"') or '"offset"' in text.lower()):
            file.refuse(line, f"{shorten_value(text)}: is not JSON: {error}")
        return None
    if not isinstance(decoded, dict):
        return None
    return {name: exact(value) for name, value in decoded.items()} if REPLACEMENT in text else decoded


def exact(value: Any) -> Any:
    """A value as it is, or NOT_PRINTED if some of its bytes were no text."""
    return NOT_PRINTED if isinstance(value, str) and REPLACEMENT in value else value
