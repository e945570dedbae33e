"""Reads the most common events of JSON Lines in blocks of thousands, several times faster than one by one.

The bulk reader accepts sends, polls, transactions and the common events of groups, with the fields of `KnownFields`.
It also accepts operations on a single register, key or queue whose other fields are plain values of the user's own.
Their process, function and keys must have occurred before. Lines are decoded together and turned into columns list by
list. If a block has any other event, `BulkEvents.add` changes nothing and returns False. The general reader then reads
it, and reports errors.

Repeated names in an object are detected by counting colons: every name has one, so a repeated name gives more colons
than names. (A string with a colon does so as well. It is left to the general reader for this reason only.)
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, compress
from types import NoneType
from typing import Annotated, Any, Literal

import msgspec
import numpy as np
from numpy.typing import NDArray

from logproof.checkers.history.events.builder import EventColumns, HistoryBuilder, RowColumns, int_column
from logproof.checkers.history.events.completeness import DECLARATION
from logproof.checkers.history.events.history import INTERNED, NIL, NONE, EventType, Json, Kind
from logproof.checkers.history.formats.events import CHOICES, INTEGER_FIELDS, STRING_FIELDS, merge_with_invokes
from logproof.checkers.history.formats.field_values import FieldEncoder
from logproof.checkers.history.formats.method_calls import CALL
from logproof.checkers.host.files.json_input import MAX_INTEGER

NO_INDEX = -1
"""Stands for a missing index. A line can't contain this number."""
TYPE_CODES = {kind.name.lower(): int(kind) for kind in EventType}
TRANSACTIONS = frozenset(("send", "poll", "txn"))
KINDS = {
    kind.name.lower(): int(kind)
    for kind in (
        Kind.READ,
        Kind.WRITE,
        Kind.ADD,
        Kind.GET,
        Kind.PUT,
        Kind.APPEND,
        Kind.ACQUIRE,
        Kind.RELEASE,
        Kind.ENQUEUE,
        Kind.DEQUEUE,
    )
}
RESULT_KINDS = [Kind.READ, Kind.GET, Kind.DEQUEUE]


@dataclass(frozen=True, slots=True, eq=False)
class Keyed:
    """A value with a row for each key: a list of keys, or an object with an offset for each."""

    kind: Kind
    form: type


COMMIT = Keyed(Kind.COMMIT, dict)
KEYED_FUNCTIONS: Mapping[tuple[str, str], Keyed] = {
    **{("commit", outcome): COMMIT for outcome in TYPE_CODES},
    ("processed", "ok"): Keyed(Kind.OBSERVE, dict),
    ("assigned", "ok"): Keyed(Kind.OBSERVE, list),
    ("revoked", "ok"): Keyed(Kind.OBSERVE, list),
    ("fetch", "invoke"): Keyed(Kind.FETCH, list),
    ("fetch", "ok"): Keyed(Kind.FETCH, dict),
    ("end_offset", "invoke"): Keyed(Kind.END, list),
    ("end_offset", "ok"): Keyed(Kind.END, dict),
}
"""By function and type. Such a line is read as the single micro-operation `[keyed, value]`."""


class Line(msgspec.Struct, gc=False, kw_only=True):
    """The fields that every line has."""

    process: int | str
    type: Literal["invoke", "ok", "fail", "info"]
    f: str
    index: int = NO_INDEX
    time: int = NIL
    error: Any = msgspec.UNSET


class Transaction(Line, gc=False, kw_only=True):
    """A line with micro-operations, or with one of `KEYED_FUNCTIONS`."""

    value: list[Any] | dict[str, Any]


Integer = Annotated[int, msgspec.Meta(ge=-MAX_INTEGER, le=MAX_INTEGER)]


class KnownFields(msgspec.Struct, gc=False):
    """The further fields of a line that have one plain form."""

    group: str | msgspec.UnsetType = msgspec.UNSET
    member: str | msgspec.UnsetType = msgspec.UNSET
    generation: Integer | msgspec.UnsetType = msgspec.UNSET
    transactional_id: str | msgspec.UnsetType = msgspec.UNSET
    producer_name: str | msgspec.UnsetType = msgspec.UNSET
    producer_id: Integer | msgspec.UnsetType = msgspec.UNSET
    producer_epoch: Integer | msgspec.UnsetType = msgspec.UNSET
    base_sequence: Integer | msgspec.UnsetType = msgspec.UNSET
    leader_epoch: Integer | msgspec.UnsetType = msgspec.UNSET
    end: Literal["commit", "abort"] | msgspec.UnsetType = msgspec.UNSET
    isolation: Literal["read_committed", "read_uncommitted"] | msgspec.UnsetType = msgspec.UNSET
    lost: bool | msgspec.UnsetType = msgspec.UNSET


class Access(Line, gc=False, kw_only=True):
    """A line that reads or writes one register, key or queue, or acquires or releases a mutex."""

    value: Any = msgspec.UNSET
    key: int | str | msgspec.UnsetType = msgspec.UNSET


TRANSACTIONS_DECODER = msgspec.json.Decoder(Transaction)
OBJECTS_DECODER = msgspec.json.Decoder(dict[str, int | float | bool | str | None])
ACCESS_FIELDS = frozenset(Access.__struct_fields__)
CHECKED_FIELDS = frozenset((*INTEGER_FIELDS, *STRING_FIELDS, *CHOICES, CALL, DECLARATION, "rebalance_log"))
"""The fields whose values the general reader checks or converts."""
FIELDS_DECODER = msgspec.json.Decoder(KnownFields)
ACCESSES_DECODER = msgspec.json.Decoder(Access)


@dataclass(frozen=True, slots=True)
class BlockRows:
    """The rows of a block: the number of each event's rows, the number of names in their objects, and the columns."""

    counts: NDArray[np.int64]
    names: int
    columns: Callable[[], RowColumns]
    rules_out_tuples: bool = False
    """Whether an invoke without a key shows that values don't contain keys; see `independent_keys`."""


class BulkEvents:
    """Adds blocks of common events to a builder."""

    def __init__(self, fields: FieldEncoder, rule_out_tuples: Callable[[], None]) -> None:
        self._rule_out_tuples = rule_out_tuples
        self._builder = fields.builder
        self._fields = fields
        self._readers: list[
            tuple[Callable[[bytes], list[Any]], Callable[[list[Any], NDArray[np.int64]], BlockRows]]
        ] = [
            (TRANSACTIONS_DECODER.decode_lines, self._read_transactions),
            (ACCESSES_DECODER.decode_lines, self._read_accesses),
        ]

    def add(self, block: bytes) -> bool:
        """Add all events of a block of whole lines. Returns False, and adds none, if the general reader is needed."""
        for number, (decode, rows_of) in enumerate(self._readers):
            try:
                lines = decode(block)
                added = not lines or self._add(lines, block, rows_of)
            except (
                msgspec.MsgspecError,
                UnicodeDecodeError,
                RecursionError,
                NeedsGeneralReaderError,
                LookupError,
                OverflowError,
            ):
                continue
            if added:
                self._readers.insert(0, self._readers.pop(number))  # what follows is probably alike
                return True
        return False

    def _add(
        self, lines: Sequence[Line], block: bytes, rows_of: Callable[[list[Any], NDArray[np.int64]], BlockRows]
    ) -> bool:
        builder = self._builder
        type_codes = TYPE_CODES
        index = int_column([line.index for line in lines])
        time = int_column([line.time for line in lines])
        types = int_column([type_codes[line.type] for line in lines])
        functions = int_column(builder.functions.existing_codes([line.f for line in lines]))
        processes = int_column(builder.processes.existing_codes([line.process for line in lines]))
        errors = [line.error for line in lines]
        without_error = errors.count(msgspec.UNSET)
        rows = rows_of(list(lines), types)
        # A line has the names process, type and f, and may have error, index and time.
        name_count = 3 * len(lines) + (len(lines) - without_error)
        name_count += int(np.count_nonzero(index != NO_INDEX) + np.count_nonzero(time != NIL))
        further_names = block.count(b":") - name_count - rows.names
        fields: list[dict[str, Json]] = []
        if further_names and isinstance(lines[0], Transaction):
            fields = msgspec.to_builtins(FIELDS_DECODER.decode_lines(block))
        elif further_names:
            fields = own_fields(block)
        if further_names != sum(map(len, fields)) or np.any(index < NO_INDEX):
            return False
        builder.is_numbered |= bool(np.any(index != NO_INDEX))
        columns = EventColumns(
            index=np.where(index == NO_INDEX, np.arange(len(lines)) + len(builder), index),
            time=time,
            process=processes,
            type=types,
            function=functions,
            error=np.full(len(lines), NONE) if without_error == len(lines) else self._encode_errors(errors),
            rows=rows.counts,
        )
        pairs = builder.pair_completions(columns)
        if pairs is None:
            return False
        added = rows.columns()
        if not merge_with_invokes(builder, columns, added, pairs):
            return False
        builder.fields.update(compress(enumerate(fields, len(builder)), fields))
        builder.extend(columns, added, pairs)
        if rows.rules_out_tuples:
            self._rule_out_tuples()
        return True

    def _encode_errors(self, errors: list[Any]) -> NDArray[np.int64]:
        require(are_scalars(value_types(errors) - {msgspec.UnsetType}))
        code = self._builder.errors.code
        return int_column([NONE if error is msgspec.UNSET or error is None else code(error) for error in errors])

    def _read_transactions(self, lines: list[Transaction], types: NDArray[np.int64]) -> BlockRows:
        values: list[Any] = [line.value for line in lines]
        if not TRANSACTIONS.issuperset({line.f for line in lines}):
            values = [
                line.value if line.f in TRANSACTIONS else [[KEYED_FUNCTIONS[line.f, line.type], line.value]]
                for line in lines
            ]
        require(value_types(values) <= {list})
        counts = int_column(list(map(len, values)))
        operations = list(chain.from_iterable(values))
        bulk = BulkOperations(operations, np.repeat(types == EventType.INVOKE, counts), self._fields)
        starts = np.append(np.int64(0), np.cumsum(bulk.sizes))[np.append(np.int64(0), np.cumsum(counts))]
        # Each line has one more name: value.
        return BlockRows(np.diff(starts), bulk.names + len(lines), lambda: bulk.rows(self._builder))

    def _read_accesses(self, lines: list[Access], types: NDArray[np.int64]) -> BlockRows:
        kinds = KINDS
        key_codes = self._fields.key_codes
        kind = int_column([kinds[line.f] for line in lines])
        keys = [NONE if line.key is msgspec.UNSET else key_codes[line.key] for line in lines]
        key = int_column(keys)
        raw_values = [line.value for line in lines]
        # A line may have the names value and key.
        names = 2 * len(lines) - raw_values.count(msgspec.UNSET) - keys.count(NONE)
        values = [None if value is msgspec.UNSET else value for value in raw_values]
        empty = np.fromiter((value is None for value in values), np.bool_, len(values))
        require(not np.any(~empty & np.isin(kind, RESULT_KINDS) & (types == EventType.INVOKE)))
        require(not np.any(empty & (kind == Kind.ENQUEUE)) and are_scalars(value_types(values)))
        self._note_results(raw_values, np.where(types == EventType.OK, kind, NONE))
        offset = np.full(len(lines), NIL)
        counts = np.ones(len(lines), np.int64)
        lacks_tuple = (types == EventType.INVOKE) & (key == NONE) & (~empty | np.isin(kind, RESULT_KINDS))
        return BlockRows(
            counts,
            names,
            lambda: RowColumns(kind, key, offset, encode_values(values, self._builder)),
            rules_out_tuples=bool(np.any(lacks_tuple)),
        )

    def _note_results(self, values: list[Any], kind: NDArray[np.int64]) -> None:
        """Note whether the reads have the field `value`. `kind` is NONE for all but successful completions."""
        has_results = self._builder.has_results
        for function, code in KINDS.items():
            if code in RESULT_KINDS and not has_results.get(function) and (is_read := kind == code).any():
                has_results[function] = any(value is not msgspec.UNSET for value in compress(values, is_read.tolist()))


# ------------------------------------------------------------------------------------------------------ bulk operations
# Turns thousands of common micro-operations into columns, list by list.
#
# The rows are the same as those that `checkers.history.formats.operations` makes one by one. The keys must have
# occurred before, and records must be pairs. Anything else raises `NeedsGeneralReaderError` before any change.

PAIR_LENGTH = 2  # ["poll", {...}]
SEND_LENGTH = 3  # ["send", key, value]
SCALARS = {int, str, NoneType, bool, float}


class NeedsGeneralReaderError(Exception):
    """The input has something that only the general reader can read."""


class BulkOperations:
    """Some micro-operations. `invoked` says for each whether it belongs to an invoke."""

    def __init__(self, operations: list[list[Any]], invoked: NDArray[np.bool_], fields: FieldEncoder) -> None:
        require(value_types(operations) <= {list})
        lengths = int_column(list(map(len, operations)))
        names = [operation[0] for operation in operations]
        self._is_send = lengths == SEND_LENGTH
        self._is_keyed = np.zeros(len(operations), bool)
        if names.count("send") + names.count("poll") != len(names):
            self._is_keyed[:] = [name == "commit" or type(name) is Keyed for name in names]
        is_poll = ~self._is_send & ~self._is_keyed
        sends = list(compress(operations, self._is_send.tolist()))
        require(list(compress(names, self._is_send.tolist())).count("send") == len(sends))
        require(list(compress(names, is_poll.tolist())).count("poll") == np.count_nonzero(is_poll))
        completed = is_poll & (lengths == PAIR_LENGTH)
        require(bool(np.all(completed | invoked | ~is_poll)))  # a poll without a result gets a field
        require(not np.any(completed & invoked) and bool(np.all(lengths <= SEND_LENGTH)))
        results = [operation[1] for operation in compress(operations, completed.tolist())]
        require(value_types(results) <= {dict})
        self._read_sends(sends, invoked[self._is_send], fields.key_codes)
        self._read_polls(results, fields.member_codes)
        self.sizes = np.ones(len(operations), np.int64)
        """The number of rows of each micro-operation."""
        self.sizes[completed] += int_column([sum(map(len, of_key.values())) for of_key in results])
        self.sizes[self._is_keyed] = self._read_keyed(list(compress(operations, self._is_keyed.tolist())), fields)

    def _read_keyed(self, operations: list[list[Any]], fields: FieldEncoder) -> NDArray[np.int64]:
        """Read commits and the other values with a row for each key. Returns their numbers of rows."""
        forms = [COMMIT if operation[0] == "commit" else operation[0] for operation in operations]
        values = [operation[1] for operation in operations]
        require([keyed.form for keyed in forms] == [*map(type, values)])
        counts = int_column(list(map(len, values)))
        is_object = np.array([keyed.form is dict for keyed in forms], bool)
        require(bool(np.all(counts[is_object] > 0)))
        objects = list(compress(values, is_object.tolist()))
        listed = list(chain.from_iterable(compress(values, (~is_object).tolist())))
        offsets = list(chain.from_iterable(map(dict.values, objects)))
        require(value_types(listed) <= {int, str} and value_types(offsets) <= {int})
        self.names += len(offsets)
        has_offset = np.repeat(is_object, counts)
        self._keyed_kinds = np.repeat(int_column([keyed.kind for keyed in forms]), counts)
        self._keyed_keys = np.empty(len(has_offset), np.int64)
        self._keyed_keys[has_offset] = int_column([fields.member_codes[key] for key in chain.from_iterable(objects)])
        self._keyed_keys[~has_offset] = int_column([fields.key_codes[key] for key in listed])
        self._keyed_offsets = np.full(len(has_offset), NIL)
        self._keyed_offsets[has_offset] = _offset_column(offsets)
        return counts

    def _read_sends(
        self, sends: list[list[Any]], invoked: NDArray[np.bool_], key_codes: Mapping[int | str, int]
    ) -> None:
        keys = [key for _, key, _ in sends]
        require(value_types(keys) <= {int, str})
        self._send_keys = int_column([key_codes[key] for key in keys])
        contents = [content for _, _, content in sends]
        # A value that is a list needs the general reader. So a list here is the offset and value of a completion.
        paired = np.fromiter([type(content) is list for content in contents], np.bool_, len(contents))
        pairs = [content for content in contents if type(content) is list]
        require(not np.any(paired & invoked) and set(map(len, pairs)) <= {2})
        self._send_offsets = np.full(len(sends), NIL)
        self._send_offsets[paired] = _offset_column([offset for offset, _ in pairs])
        self._sent_values = [content[1] if type(content) is list else content for content in contents]
        require(are_scalars(value_types(self._sent_values)))

    def _read_polls(self, polls: list[dict[str, Any]], key_codes: Mapping[str, int]) -> None:
        keys = list(chain.from_iterable(polls))
        self.names = len(keys)
        """The number of names in the objects among the micro-operations."""
        lists = list(chain.from_iterable(of_key.values() for of_key in polls))
        require(value_types(lists) <= {list})
        records = list(chain.from_iterable(lists))
        require(value_types(records) <= {list} and set(map(len, records)) <= {2})
        self._record_keys = np.repeat(int_column([key_codes[key] for key in keys]), int_column(list(map(len, lists))))
        self._record_offsets = _offset_column([offset for offset, _ in records])
        self._record_values = [value for _, value in records]
        require(are_scalars(value_types(self._record_values)))

    def rows(self, builder: HistoryBuilder) -> RowColumns:
        """The rows. Values other than plain integers get their codes from the builder, in the order of the rows."""
        length = int(self.sizes.sum())
        starts = np.cumsum(self.sizes) - self.sizes
        kind = np.full(length, Kind.RECORD, np.int64)
        kind[starts[~self._is_keyed]] = np.where(self._is_send[~self._is_keyed], Kind.SEND, Kind.POLL)
        keyed = np.repeat(self._is_keyed, self.sizes)
        kind[keyed] = self._keyed_kinds
        sends = kind == Kind.SEND
        records = kind == Kind.RECORD
        key = np.full(length, NONE)
        offset = np.full(length, NIL)
        value = np.full(length, NIL)
        key[keyed] = self._keyed_keys
        offset[keyed] = self._keyed_offsets
        key[sends] = self._send_keys
        key[records] = self._record_keys
        offset[sends] = self._send_offsets
        offset[records] = self._record_offsets
        if value_types(self._sent_values) | value_types(self._record_values) <= {int}:
            value[sends] = encode_values(self._sent_values, builder)
            value[records] = encode_values(self._record_values, builder)
        else:
            cells = np.full(length, None)
            cells[sends] = _object_column(self._sent_values)
            cells[records] = _object_column(self._record_values)
            value = encode_values(cells.tolist(), builder)
        return RowColumns(kind, key, offset, value)


def own_fields(block: bytes) -> list[dict[str, Json]]:
    """The further fields of each access in a block."""
    first_line = block[: block.find(b"\n") + 1] or block
    require(first_line.count(b":") == len(OBJECTS_DECODER.decode(first_line)))  # spares the work for a text with colons
    fields: list[dict[str, Json]] = [
        {name: value for name, value in line.items() if name not in ACCESS_FIELDS and value is not None}
        for line in OBJECTS_DECODER.decode_lines(block)
    ]
    require(CHECKED_FIELDS.isdisjoint(chain.from_iterable(fields)))
    return fields


def value_types(values: Iterable[Any]) -> set[type]:
    """The types that occur among some values."""
    return set(map(type, values))


def are_scalars(types: set[type]) -> bool:
    """Whether values of these types contain no other values."""
    return types <= SCALARS


def encode_values(values: Sequence[Any], builder: HistoryBuilder) -> NDArray[np.int64]:
    """The codes of values. New values get their codes in this order."""
    if value_types(values) <= {int} and min(values, default=0) > -INTERNED and max(values, default=0) < INTERNED:
        return int_column(values)
    return int_column([builder.encode_value(value) for value in values])


def require(condition: bool) -> None:  # noqa: FBT001 - one condition, as in assert
    """Raise NeedsGeneralReaderError unless a condition holds."""
    if not condition:
        raise NeedsGeneralReaderError


def _object_column(values: list[Any]) -> NDArray[np.object_]:
    return np.fromiter(values, np.object_, len(values))


def _offset_column(offsets: list[Any]) -> NDArray[np.int64]:
    """The offsets, with NIL for each None. A negative offset needs the general reader."""
    types = value_types(offsets)
    require(types <= {int, NoneType})
    numbers = offsets
    if NoneType in types:
        numbers = [-1 if offset is None else offset for offset in offsets]
    column = int_column(numbers)
    require(int(np.count_nonzero(column < 0)) == offsets.count(None))
    return np.where(column < 0, NIL, column)
