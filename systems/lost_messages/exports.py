"""Reads records that have a partition and an offset: from `kcat -J`, and from exports as JSON or CSV.

    {"topic":"orders","partition":0,"offset":0,"tstype":"create","ts":1,"broker":0,"key":null,"payload":"first"}
    Topic;Partition;Offset;Key;Value

kcat prints records as it is given them, and asks for committed ones unless it is told otherwise. An export may be
sorted in any way. It counts as a reader that went through each partition from the lowest offset to the highest.

Source: kcat, json.c and kcat.c; librdkafka, CONFIGURATION.md (isolation.level).
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Annotated, Any

import msgspec
import numpy as np

from logproof.checkers.history.accounting.ledger import Group, Status
from logproof.checkers.history.accounting.ledger_builder import RecordColumns
from logproof.checkers.history.formats.json_objects import first_objects
from logproof.checkers.history.formats.outcome_fields import meaning_of, outcome_in
from logproof.checkers.history.formats.skipped_lines import unread_field
from logproof.checkers.host.files.csv_table import TITLE_LINES_MAX, Header, find_header, read_rows, text_lines
from logproof.checkers.host.files.json_input import shorten_value
from logproof.systems.lost_messages.export_columns import Integers, find_columns, parse_headers, plain_name
from logproof.systems.lost_messages.json_records import decode_blocks, decode_objects, exact
from logproof.systems.lost_messages.tool_file import BATCH_ROWS, NOT_PRINTED, Batch, ToolFile

END = re.compile(rb"% Reached end of topic ([\w.-]+) \[([0-9]{1,9})\] at offset ([0-9]{1,18})\b")
FIELDS_OF_KCAT = "tstype", "ts", "broker"
"""Each line has them, and they say nothing about order or delivery."""
Natural = Annotated[int, msgspec.Meta(ge=0)]


class Row(msgspec.Struct, gc=False):
    """A record of an export. `id` is the cell of the column that `--id` names."""

    partition: Natural
    offset: Natural
    topic: str = ""
    value: Any = NOT_PRINTED
    key: Any = None
    headers: Any = None
    group: str | None = None
    id: Any = None


class Export:
    """Collects the rows of one file. `names` are those of its columns."""

    def __init__(self, file: ToolFile, names: Iterable[str], *, is_kcat: bool = False) -> None:
        names = list(names)
        self.file = file
        self.columns = find_columns(names)
        self._is_kcat = is_kcat
        self._partitions = Integers(file, "partition")
        self._offsets = Integers(file, "offset")
        self._clients: dict[str | None, int] = {}
        self._ends: dict[tuple[str, int], tuple[int, int]] = {}
        """By topic and partition: the end offset that kcat has reported, and its line."""
        self._deliveries = file.builder.deliveries if is_kcat else RecordColumns()
        matching = [name for name in names if plain_name(name) == plain_name(file.options.id or "") and name.strip()]
        if matching and matching[0] not in self.columns.values():
            self.columns["id"] = matching[0]
        self.unread = dict.fromkeys(name for name in names if name.strip() and name not in self.columns.values())

    def convert(self, fields: Mapping[str, Any], line: int, columns: Mapping[str, str] | None = None) -> Row | None:
        """The row for an object; None if it has neither a partition nor an offset. Raises UserError."""
        columns = columns or (self.columns | find_columns(fields))
        cells = {column: fields[name] for column, name in columns.items() if name in fields}
        if cells.get("partition") in (None, "") and cells.get("offset") in (None, ""):
            return None
        if len(cells) < len(fields):
            self._note_other_fields(fields, line, set(columns.values()))
        cells["partition"] = self._partitions.parse(cells.get("partition"), line)
        cells["offset"] = self._offsets.parse(cells.get("offset"), line)
        for column in ("topic", "group"):
            cells[column] = "" if cells.get(column) is None else str(cells[column]).strip()
        return Row(**cells)

    def _note_other_fields(self, fields: Mapping[str, Any], line: int, read: Collection[str]) -> None:
        """Raises UserError if a row of --sent may be a send that has failed. It would count as a lost write."""
        for name, value in fields.items():
            if name not in read and name.strip():
                self.unread[name] = None
                is_blank = meaning_of(name) in ("success", "status") and value in (None, "")
                if self.file.options.is_sent and (is_blank or outcome_in(name, value) not in (None, "ok")):
                    advice = "each row of --sent counts as acknowledged, so leave out the other rows, or this column"
                    self.file.refuse(line, f"{shorten_value(name)} = {shorten_value(value)}: {advice}")

    def add(self, rows: list[Row], lines: Any) -> None:
        """Add rows with their lines."""
        file = self.file
        options = self.file.options
        groups = list(dict.fromkeys(row.group or None for row in rows)) if "group" in self.columns else [None]
        if not rows:
            return
        for group in groups:
            group_rows = rows
            group_lines = lines
            if len(groups) > 1:
                group_rows = [row for row in rows if (row.group or None) == group]
                group_lines = [line for line, row in zip(lines, rows, strict=True) if (row.group or None) == group]
            if group not in self._clients:
                self._clients[group] = file.client(Group(group) if group else None)
            batch = Batch(
                group_lines,
                topics=[row.topic for row in group_rows],
                partitions=[row.partition for row in group_rows],
                offsets=[row.offset for row in group_rows],
                values=[row.value for row in group_rows],
                keys=[row.key for row in group_rows] if options.with_keys or options.id else [],
                headers=[self._headers(row) for row in group_rows] if options.id else [],
            )
            if options.is_sent:
                file.builder.sends.append(file.records(self._clients[group], batch, Status.CERTAIN))
            else:
                status = file.status(is_committed=self._is_kcat)
                may_be_shared = bool(group or options.group)
                self._deliveries.append(file.records(self._clients[group], batch, status, may_be_shared=may_be_shared))

    def note_end(self, text: bytes, line: int) -> None:
        """Keep the end of a partition, if kcat reports one in this line of its standard error."""
        if match := END.search(text):
            topic, partition, offset = match.groups()
            self._ends[topic.decode(), int(partition)] = int(offset), line

    def _headers(self, row: Row) -> dict[str, Any]:
        """The headers of a row. The cell of the column that `--id` names counts as one."""
        headers = parse_headers(row.headers)
        return headers if row.id in (None, "") else headers | {str(self.file.options.id): row.id}

    def add_all(self, rows: Iterator[tuple[int, Row]]) -> None:
        """Add rows that come one by one, each with the number of its line."""
        while batch := list(islice(rows, BATCH_ROWS)):
            self.add([row for _, row in batch], [line for line, _ in batch])

    def finish(self) -> None:
        """Put the deliveries into the order of their offsets, unless they are kcat's, and hand over the ends."""
        unread = (name for name in self.unread if not (self._is_kcat and name in FIELDS_OF_KCAT))
        self.file.builder.omissions += (unread_field(name, self.file.name) for name in unread)
        if None in self._clients:
            for (topic, partition), (offset, line) in self._ends.items():
                self.file.mark("ends", self._clients[None], self.file.log(topic, partition, line), offset, line)
        if not self._is_kcat:
            rows = self._deliveries.build()
            self.file.builder.deliveries.append(rows.where(np.argsort(rows.offset, kind="stable")))


# ----------------------------------------------------------------------------------------------------------------- JSON


def is_record(fields: Iterable[str]) -> bool:
    """Whether an object or a header has a partition and an offset."""
    return {"partition", "offset"} <= find_columns(fields).keys()


def records_in(decoded: Any) -> list[dict[str, Any]]:
    """An object itself, or the objects in its list if it only wraps records, as {"messages": [...]} does."""
    if not isinstance(decoded, dict):
        return []
    if not is_record(decoded):
        for value in decoded.values():
            has_objects = isinstance(value, list) and value and all(isinstance(item, dict) for item in value)
            if has_objects and is_record(value[0]):
                return list(value)
    return [decoded]


def read_kcat(file: ToolFile, start: bytes, chunks: Iterable[bytes]) -> None:
    """Read the output of `kcat -J`."""
    read_json_export(file, start, chunks, is_kcat=True)


def read_json_export(file: ToolFile, start: bytes, chunks: Iterable[bytes], *, is_kcat: bool = False) -> None:
    """Read objects that take a line each, or several, or that are in an array."""
    first = [(decoded, is_line) for decoded, is_line in first_objects(start) if is_record(decoded)]
    names = list(dict.fromkeys(name for decoded, _ in first for name in decoded))
    if is_kcat:
        names.append("headers")
    export = Export(file, names, is_kcat=is_kcat)
    if next((is_line for _, is_line in first), False):
        harmless = [name for name in export.unread if not (file.options.is_sent and meaning_of(name))]
        decoder = _line_decoder(export.columns, harmless)
        for rows, lines in decode_blocks(file, chunks, decoder, export.convert, export.note_end):
            export.add(rows, lines)
    else:
        export.add_all(_rows_of_objects(export, chunks))
    export.finish()


def _line_decoder(columns: Mapping[str, str], skipped: Sequence[str]) -> msgspec.json.Decoder[Any]:
    """A decoder for lines that have the fields of `Row`, under the names that a file has for them.

    It refuses a line with another field that is not `skipped`, so that `Export.convert` gets to see that field.
    """
    # A field that happens to be called "id" is not read, unless `columns` asks for it.
    names = {column: column for column in Row.__struct_fields__} | {"id": "(none)", **columns}
    fields: list[Any] = [
        (column.name, column.type) if column.required else (column.name, column.type, column.default)
        for column in msgspec.structs.fields(Row)
    ]
    others = {f"other_{number}": name for number, name in enumerate(skipped) if name not in names.values()}
    fields += ((attribute, msgspec.Raw, None) for attribute in others)
    # msgspec refuses names that JSON must escape.
    rename = {attribute: name for attribute, name in (names | others).items() if is_plain_json_name(name)}
    return msgspec.json.Decoder(msgspec.defstruct("Line", fields, rename=rename, gc=False, forbid_unknown_fields=True))


def is_plain_json_name(name: str) -> bool:
    return name.isprintable() and not set(name) & set('"\\')


def _rows_of_objects(export: Export, chunks: Iterable[bytes]) -> Iterator[tuple[int, Row]]:
    for line, decoded in decode_objects(export.file, chunks):
        for record in records_in(decoded):
            row = export.convert({name: exact(value) for name, value in record.items()}, line)
            if row is None:
                export.file.skip(line, msgspec.json.encode(record))
            else:
                yield line, row


# ------------------------------------------------------------------------------------------------------------------ CSV


def header_of_export(start: bytes) -> Header | None:
    """The first row that names a partition and an offset."""
    return find_header(text_lines([start], ""), lambda names: "offset" in str(names).lower() and is_record(names))


def read_csv(file: ToolFile, start: bytes, chunks: Iterable[bytes]) -> None:
    """Read a table with a header, above which there may be a title."""
    header = header_of_export(start)
    if header is None:
        file.refuse(1, f"none of the first {TITLE_LINES_MAX} lines is a header with the columns partition and offset")
    export = Export(file, header.names)
    for name in export.columns.values():
        if [*map(plain_name, header.names)].count(plain_name(name)) > 1:
            advice = "rename or remove the one that is not meant"
            file.refuse(header.line, f"two columns are called {shorten_value(name)}; {advice}")
    export.add_all(_rows_of_table(export, header, chunks))
    export.finish()


def _rows_of_table(export: Export, header: Header, chunks: Iterable[bytes]) -> Iterator[tuple[int, Row]]:
    file = export.file
    ends_with_value = next(filter(None, reversed(header.names))) == export.columns.get("value")
    rows = read_rows(text_lines(chunks, file.name), header, file.name, ends_with_text=ends_with_value)
    for line, cells, is_total in rows:
        fields = dict.fromkeys(header.names, "") | dict(zip(header.names, cells, strict=False))
        is_remark = not "".join(cells[1:]).strip() and not cells[0].strip().isdigit()
        row = None if is_remark or is_total else export.convert(fields, line, export.columns)
        if row is None:
            has_cells = len([cell for cell in cells if cell.strip()]) > 1
            is_record_like = not is_total and (has_cells or len(re.findall(r"[,;\t|][0-9]+", cells[0])) > 1)
            file.skip(line, "", "unknown" if is_record_like else "remark")
        else:
            yield line, row
