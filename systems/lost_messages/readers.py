"""Recognises the formats of this tool, and calls their readers. These are the functions of the core's `ToolReaders`."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from logproof.checkers.history.accounting.ledger_builder import LedgerBuilder
from logproof.checkers.history.formats.json_objects import first_objects
from logproof.checkers.history.reading.tool_readers import Content, FileOptions
from logproof.systems.lost_messages import console_consumer, console_values, dump_log, end_offsets, verifiable
from logproof.systems.lost_messages.export_columns import find_columns
from logproof.systems.lost_messages.exports import (
    header_of_export,
    is_record,
    read_csv,
    read_json_export,
    read_kcat,
    records_in,
)
from logproof.systems.lost_messages.tool_file import ToolFile

TOOL_READERS: Mapping[str, Callable[[ToolFile, bytes, Iterable[bytes]], None]] = {
    "verifiable": verifiable.read_verifiable,
    "kcat": read_kcat,
    "dump-log": dump_log.read_dump_log,
    "json-export": read_json_export,
    "csv": read_csv,
    "console-consumer": console_consumer.read_console_consumer,
    "console-values": console_values.read_console_values,
    "get-offsets": end_offsets.read_end_offsets,
}
"""The readers of `TOOL_FORMATS`. Files are read in this order: those without a topic come last."""


def format_of_text(start: bytes, text: str) -> str | None:
    """The format of a file that does not begin with JSON, if its beginning shows it."""
    if dump_log.BEGINNING.search(text):
        return "dump-log"
    if console_consumer.BEGINNING.search(text):
        return "console-consumer"
    return "csv" if header_of_export(start) else None


def format_of_object(decoded: Mapping[str, Any]) -> str | None:
    """The format of a file in JSON that has this object."""
    if isinstance(decoded.get("name"), str) and decoded["name"] in verifiable.NAMES:
        return "verifiable"
    if not is_record(records_in(decoded)[0]):
        return None
    fields = {field.lower() for field in decoded}
    return "kcat" if "payload" in decoded and fields & {"tstype", "broker"} else "json-export"


def format_of_values(text: str, others: Sequence[bytes]) -> str | None:
    """The format of a file with bare values, which the beginnings of the other files may have too."""
    has_values = console_values.is_console_values(text) or console_values.has_values_of(text, others)
    return "console-values" if has_values else None


def format_of_offsets(text: str) -> str | None:
    """The format of a file with the end offsets of partitions."""
    return "get-offsets" if end_offsets.LINE.search(text) else None


def has_dated_acknowledgements(format_name: str, start: bytes) -> bool:
    """Whether a file begins with acknowledgements and their times, so that only a copy of it begins alike."""
    return format_name == "verifiable" and verifiable.SUCCESS.encode() in start and b'"timestamp"' in start


def has_structured_values(format_name: str, start: bytes) -> bool:
    """Whether an export begins with values that are JSON objects or arrays, and not texts."""
    if format_name not in ("json-export", "kcat"):
        return False
    return any(_has_structured_value(record) for decoded, _ in first_objects(start) for record in records_in(decoded))


def _has_structured_value(record: Mapping[str, object]) -> bool:
    value_column = find_columns(record).get("value", "")
    return isinstance(record.get(value_column), dict | list)


def reading_rank(format_name: str) -> int:
    """Files with a lower rank are read first."""
    return list(TOOL_READERS).index(format_name)


def read(builder: LedgerBuilder, number: int, file: Content, options: FileOptions) -> None:
    """Add a file to a ledger, under its number. Raises UserError."""
    tool_file = ToolFile(builder, number, file.format, options)
    TOOL_READERS[file.format](tool_file, file.start, file.chunks)
    tool_file.finish()
