"""Reads the output of kafka-console-consumer with print.partition and print.offset, and any other print options.

    CreateTime:1700000000101 <TAB> Partition:0 <TAB> Offset:0 <TAB> trace:7,app:shop <TAB> k1 <TAB> first order

The tool labels neither headers, keys nor values, and escapes nothing. Every record of a run has the same columns, so
the record with the fewest separators tells how many there are, and the last is the value. A line that is no record may
continue a value or come from a logger. So the payload before it counts as unknown, unless the lines are JSON together.
Whether the last column is the value shows only beside other files: see `LedgerBuilder.unlabelled`. A delivery count
(print.delivery) gives kafka-console-share-consumer away.

Source: Apache Kafka, org.apache.kafka.tools.consumer.DefaultMessageFormatter.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import Any, NamedTuple

from logproof.checkers.history.accounting.ledger import canonical
from logproof.checkers.history.events.history import NONE
from logproof.checkers.history.formats.skipped_lines import FAULT, is_chatter
from logproof.checkers.host.files.decompress import numbered_lines
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined
from logproof.systems.lost_messages.export_columns import parse_headers
from logproof.systems.lost_messages.json_records import exact
from logproof.systems.lost_messages.tool_file import BATCH_ROWS, NOT_PRINTED, Batch, ToolFile

TIME = r"(?:(?:CreateTime|LogAppendTime):-?[0-9]+|NO_TIMESTAMP)"
BEGINNING = re.compile(rf"^[ \t]*(?:{TIME}|(?:Partition|Offset):[0-9]+)", re.MULTILINE)
SEPARATOR = re.compile(rf"^[ \t]*(?:{TIME}|Partition:[0-9]+)([^0-9\r\n]+?)(?:Partition|Offset):[0-9]", re.MULTILINE)
LOGGED = re.compile(r"\[.*\] (?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL) |SLF4J|log4j|The consumer rebalance protocol")
DAMAGED = re.compile(r"(?:Partition|Offset):[0-9]|^Exception in thread")
END_OF_RUN = re.compile(r"Processed\sa\stotal\sof\s([0-9]{1,19})\smessages")
HEADERS = re.compile(r"NO_HEADERS|[\w.-]+:.*")


def _pattern(separator: str) -> re.Pattern[str]:
    """The partition, the offset and the rest of a record."""
    between = re.escape(separator)
    return re.compile(
        rf"[ \t]*(?:{TIME}{between})?(?:Partition:(?P<partition>[0-9]{{1,10}}){between})?"
        rf"Offset:(?P<offset>[0-9]{{1,19}})(?:\.0)?"
        rf"(?:{between}Delivery:\w+)?(?:{between}Epoch:\w+)?(?:{between}(?P<rest>.*)| *)",
        re.DOTALL,
    )


def _ends_in_header(rest: str | None, separator: str) -> bool:
    """Whether a record's line may end within the value of a header, so that its other columns are on a later line."""
    return rest is not None and separator not in rest and ":" in rest and bool(HEADERS.fullmatch(rest))


def _count_columns(rests: list[str | None], separator: str) -> int:
    """How many of headers, key and value the records have."""
    fewest = min((0 if rest is None else rest.count(separator) + 1 for rest in rests), default=1)
    if fewest < 3:
        return fewest
    has_headers = all(HEADERS.fullmatch(str(rest).partition(separator)[0]) for rest in rests)
    return 3 if has_headers else 2  # further separators are part of the values


def read_console_consumer(file: ToolFile, start: bytes, chunks: Iterable[bytes]) -> None:
    """Read the records. Raises UserError if they lack their offsets or partitions."""
    text = start.decode("utf-8", "replace")
    separator_match = SEPARATOR.search(text)
    separator = separator_match[1] if separator_match else "\t"
    pattern = _pattern(separator)
    client = file.client()
    batch = Batch()
    whole_lines = text.split("\n")[:-1] or [text]
    matches = [pattern.fullmatch(line.rstrip("\r")) for line in whole_lines]
    rests = [
        match["rest"]
        for match, following in pairwise([*matches, None])
        if match and (following or not _ends_in_header(match["rest"], separator))
    ]
    columns = _count_columns([rest for rest in rests if rest is not None] or rests, separator)
    file.builder.unlabelled[client] = columns > 1
    if re.search(rf"Offset:[0-9]+{re.escape(separator)}Delivery:[0-9]", text):
        file.join_share_group(client)
    for line, match, continuation in _records(file, client, chunks, pattern):
        partition = file.options.partition if match["partition"] is None else int(match["partition"])
        if partition is None:
            advice = "run the tool with the property print.partition=true, or name the partition with --partition"
            file.refuse(line, f"does not say which partition its offset is of; {advice}")
        printed = (match["rest"] or "").split(separator, columns - 1)
        cells = (printed + [""] * columns)[:columns]  # the value is last, the key before it, the headers first
        headers = parse_headers(cells[0]) if columns > 1 and file.options.id else None
        key = cells[-2] if columns > 1 and cells[-2] not in ("null", "NO_HEADERS") else None
        is_cut_in_header = columns > 1 and not cells[-1] and _ends_in_header(match["rest"], separator)
        value = _value(cells[-1], continuation) if cells and not is_cut_in_header else NOT_PRINTED
        batch.append(line, ("", partition, int(match["offset"])), value, key, headers)
        if len(batch.lines) == BATCH_ROWS:
            file.builder.deliveries.append(
                file.records(client, batch, file.status(), may_be_shared=bool(file.options.group))
            )
            batch = Batch()
    file.builder.deliveries.append(file.records(client, batch, file.status(), may_be_shared=bool(file.options.group)))


def _value(first: str, more: list[str]) -> Any:
    """A value from its first line and those after it. With further text, it is known only if the whole is JSON."""
    whole = "\n".join([first, *more]).rstrip("\n")
    if any(more) and canonical(whole) is whole:  # `canonical` returns its argument unless that is JSON
        return NOT_PRINTED
    return exact(whole)


class _PrintedRecord(NamedTuple):
    line: int
    match: re.Match[str]
    continuation: list[str]  # the lines after it that may continue its value


def _records(
    file: ToolFile, client: int, chunks: Iterable[bytes], pattern: re.Pattern[str]
) -> Iterator[_PrintedRecord]:
    """Yield each record once the lines that follow it are known."""
    last: _PrintedRecord | None = None
    counted = 0  # by the tool's own totals
    printed = 0
    for line, data in numbered_lines(chunks, file.name):
        text = data.decode("utf-8", "replace").removesuffix("\r")
        if match := pattern.fullmatch(text):
            if last:
                yield last
            last = _PrintedRecord(line, match, continuation=[])
            printed += 1
        elif BEGINNING.match(text):
            advice = "run the tool with the properties print.partition=true and print.offset=true"
            file.refuse(line, f"{shorten_value(text)}: has no offset; {advice}")
        elif end := END_OF_RUN.match(text):
            counted += int(end[1])
            file.mark("assignments", client, log=NONE, offset=0, line=line)
            if last:
                yield last
            last = None
        elif last and not LOGGED.match(text) and not DAMAGED.search(text) and not FAULT.search(text):
            last.continuation.append(text)
        elif text.strip():
            file.skip(line, text, "cut" if line == 1 and not is_chatter(text) else None)
    if last:
        yield last
    _note_missing_records(file, counted, printed)


def _note_missing_records(file: ToolFile, counted: int, printed: int) -> None:
    if counted > printed:
        subject = f"{quantity(counted - printed, 'message')} of {file.name}"
        file.builder.omissions.append(
            NotExamined(subject, f"the tool counts {counted:,}, and the file has {printed:,}")
        )
