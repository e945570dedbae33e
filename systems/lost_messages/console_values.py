"""Reads the default output of kafka-console-consumer: a value on each line, without partition or offset.

A value gets the place at which it was acknowledged. If payloads repeat, places are ambiguous and only counts are
compared.
"""

import json
import re
from collections.abc import Iterable, Sequence
from dataclasses import replace

import numpy as np

from logproof.checkers.history.accounting.ledger import Marks, Records, Status, canonical, digest, records_of
from logproof.checkers.history.events.history import NIL
from logproof.checkers.history.formats.skipped_lines import is_chatter
from logproof.checkers.host.files.decompress import numbered_lines
from logproof.checkers.results.scope import NotExamined
from logproof.systems.lost_messages.console_consumer import END_OF_RUN
from logproof.systems.lost_messages.tool_file import ToolFile

NUMBER = re.compile(r"[0-9]+(?:\.[0-9]+)?")
SAMPLE_LINES = 20


def is_console_values(text: str) -> bool:
    """Whether the start of a file has the tool's total, or only the numbers of kafka-verifiable-producer."""
    lines = [line.strip() for line in text.split("\n")[:-1] if not is_chatter(line)]
    return bool(END_OF_RUN.search(text)) or (bool(lines) and all(map(NUMBER.fullmatch, lines)))


def has_values_of(text: str, others: Sequence[bytes]) -> bool:
    """Whether most of the first lines of a file are fields of JSON or CSV at the start of other files."""
    lines = [line.strip() for line in text.split("\n")[:SAMPLE_LINES] if not is_chatter(line)]
    matches = 0
    for line in lines:
        spellings = (line, json.dumps(line)[1:-1], line.replace('"', '""'))  # as it is, and escaped for JSON and CSV
        field = "|".join(map(re.escape, spellings))
        pattern = rf'[",;:\t](?:{field})[",;}}\t\r\n]'.encode()
        if any(re.search(pattern, other) for other in others):
            matches += 1
    return 2 * matches > len(lines)


def read_console_values(file: ToolFile, _start: bytes, chunks: Iterable[bytes]) -> None:
    """Read the values. Raises UserError if no other file says where they are."""
    sends = file.builder.sends.build()
    acknowledged = sends.where(sends.status == Status.CERTAIN)
    if not len(acknowledged) or file.options.id is not None:
        file.refuse(
            1,
            "has values without partitions and offsets; also give the producer's file and no --id, or run the "
            "tool with the properties print.partition=true and print.offset=true",
        )
    row_of = {payload: row for row, payload in enumerate(acknowledged.payload.tolist())}
    unacknowledged = set(sends.payload[sends.status != Status.CERTAIN].tolist())
    rows = []
    places = []
    counted = 0  # by the tool's own totals
    printed = 0
    for line, data in numbered_lines(chunks, file.name):
        text = data.decode("utf-8", "replace").removesuffix("\r")
        payload = digest(canonical(text) if file.options.is_canonical else text)
        if payload not in row_of and payload not in unacknowledged:
            payload = digest(text.replace("\xa0", " ").strip())
        if payload in row_of:
            rows.append(row_of[payload])
            places.append(file.place(line))
            printed += 1
        elif payload in unacknowledged:
            printed += 1
        elif end := END_OF_RUN.search(text):
            counted += int(end[1])
        elif text.strip():
            file.skip(line, text)
    doubt = ""
    if counted > printed:
        doubt = f"the tool counts {counted:,} messages, and the file has {printed:,} that were sent"
    elif len(row_of) < len(acknowledged):
        doubt = "several acknowledged messages have the same value"
    _deliver(file, acknowledged.where(np.array(rows, np.int64)), places, doubt)


def _deliver(file: ToolFile, read: Records, places: list[int], doubt: str) -> None:
    """With a doubt, the deliveries get no offsets, so that no gap between them counts as a loss."""
    marks = Marks(np.full(len(read), file.client(), np.int32), read.log, read.offset, np.array(places, np.int64))
    if doubt:
        marks = replace(marks, offset=np.full(len(read), NIL))
    elif len(np.unique(read.payload)) < len(read):
        doubt = "a value comes twice, so it was either written or read twice"
    if doubt:
        file.builder.omissions.append(NotExamined(f"the offsets of {file.name}", f"{doubt}; use print.offset=true"))
    file.builder.deliveries.append(
        records_of(marks, read.payload, file.status(), may_be_shared=bool(file.options.group))
    )
