"""The state of a spec: typed, bounded fields, the records that contain them, and their values in plain Python.

Spec authors import all of this from `specs.language`.
"""

from __future__ import annotations

import annotationlib
import sys
from collections.abc import Callable, Iterator, Mapping
from copy import copy
from dataclasses import dataclass, replace
from enum import IntEnum
from typing import TYPE_CHECKING, Any, ClassVar, Final, Protocol, Self, TypeVar, cast, overload

from logproof.specs.language.constants import Operand, SpecError, StatePart
from logproof.specs.language.indexes import counts_from_end

NONE: Final = -1
"""The value of a `Maybe` field without a value. It is printed as "none"."""

SELF: Final = "[self]"
"""After the name of a node or of an array, this means only the element of the node that acts."""

V = TypeVar("V", default=int)
T = TypeVar("T")
R = TypeVar("R", bound="Record")


class Finding(Exception):
    """The code of a spec did something that it must never do. This is a fault, not a disabled action."""


class OutOfRange(Finding):
    """A field or an index is outside its declared range."""


@dataclass(frozen=True, slots=True)
class Placement:
    """Which nodes may use a field, and whether an implementation has it. See the methods of `FieldType`."""

    owners: tuple[str, ...] = ()
    correspondents: tuple[str, ...] = ()
    readers: tuple[str, ...] = ()
    is_history: bool = False
    is_counter: bool = False
    is_spec_only: bool = False

    @property
    def nodes(self) -> tuple[str, ...]:
        return *self.owners, *self.correspondents, *self.readers

    @property
    def is_given(self) -> bool:
        """Whether it says who may use the field."""
        return bool(self.nodes) or self.is_history or self.is_counter


@dataclass(frozen=True, slots=True)
class Past:
    """What the readers of stored files can't derive about a field of an included spec."""

    name: str = ""
    values: tuple[tuple[str, str], ...] = ()
    changed_after: tuple[int, int] = (0, 0)


class FieldType[T]:
    """A declared field. On a plain Python record, it is an attribute that reads and writes the value.

    The methods say where the field is, as in `log = Array(Entry, SIZE).state_of("leader")`. That includes each field
    inside it which says nothing else. On an array with one element for each node, a name may end in "[self]".
    """

    name: str
    placement = Placement()
    past = Past()

    def state_of(self, node: str) -> Self:
        """Only this node writes the field."""
        return self._placed(owners=(node,))

    def message_of(self, node: str, *others: str) -> Self:
        """These nodes send or receive what the field has."""
        return self._placed(correspondents=(node, *others))

    def read_by(self, node: str, *others: str) -> Self:
        """These nodes know the field at once, and don't write it."""
        return self._placed(readers=(node, *others))

    def history(self) -> Self:
        """Only properties need the field, so only the spec keeps it. Any action may write it."""
        return self._placed(is_history=True, is_spec_only=True)

    def counter(self) -> Self:
        """The field only bounds a search, so only the spec keeps it. Any action may use it."""
        return self._placed(is_counter=True, is_spec_only=True)

    def fresh_ids(self) -> Self:
        """The field gives fresh ids. Any action may use it, and an implementation reports it."""
        return self._placed(is_counter=True)

    def spec_only(self) -> Self:
        """An implementation does not report the field. The spec keeps it by itself."""
        return self._placed(is_spec_only=True)

    def formerly(self, name: str = "", /, **values: str) -> Self:
        """A release had another name for the field, or for some of its values, as in `formerly(TOLD="FETCHED")`."""
        return self._with_past(name=name, values=tuple(values.items()))

    def changed_after(self, major: int, minor: int) -> Self:
        """The field meant something else up to a release, so the value in a file of that release is computed again."""
        return self._with_past(changed_after=(major, minor))

    def _with_past(self, **changes: Any) -> Self:
        changed = copy(self)
        changed.past = replace(self.past, **changes)
        return changed

    def _placed(self, **changes: Any) -> Self:
        placed = copy(self)
        placed.placement = replace(self.placement, **changes)
        for node in placed.placement.nodes:
            if not isinstance(node, str):
                raise SpecError(f'a field names the node {node!r}: give the name as a string, as in state_of("leader")')
        return placed

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = name

    @overload
    def __get__(self, record: None, owner: type) -> Self: ...
    @overload
    def __get__(self, record: Record, owner: type) -> T: ...
    def __get__(self, record: Record | None, owner: type) -> Self | T:
        """The value of this field in a record, or the declaration itself if it is read from the class."""
        return self if record is None else cast("T", record.values[self.name])

    def __set__(self, record: Record, value: T) -> None:
        record.store(self.name, value)


class Int(FieldType[int]):
    """An integer from `low` to `high`, both inclusive.

    Its values may have names, which are then printed: `Int(WORKING, DONE, names=("WORKING", "DONE"))`.
    """

    def __init__(self, low: Operand, high: Operand, names: tuple[str, ...] = ()) -> None:
        """`low` and `high` may be arithmetic over bounds. `names` has a name for every value, from the lowest up."""
        self.low = low
        self.high = high
        self.names = names


class OneOf(Int):
    """A member of an `IntEnum`, which is printed by its name. A number between two members is out of range."""

    def __init__(self, members: type[IntEnum]) -> None:
        """The default is the member with the lowest value."""
        if IntEnum not in getattr(members, "__mro__", ()) or not len(members):
            name = getattr(members, "__name__", repr(members))
            raise SpecError(f"OneOf({name}): takes a class that is derived from enum.IntEnum and has members")
        super().__init__(int(min(members)), int(max(members)))
        self.members = members


class Bool(FieldType[bool]):
    """True or False."""


class Id(FieldType[int]):
    """One of `count` interchangeable things, numbered from 0. The explorer may exchange them (symmetry)."""

    def __init__(self, kind: str, count: Operand) -> None:
        """Two `Id`s of the same kind refer to the same things."""
        self.kind = kind
        self.count = count


class Maybe(FieldType[V]):
    """A value of type `inner`, or `NONE`. An inner scalar must not contain -1. For a record, see `MaybeOf`."""

    @overload
    def __init__(self: Maybe[int], inner: Int | Id | Bool | SetOf) -> None: ...
    @overload
    def __init__(self: Maybe[Any], inner: type[Record]) -> None: ...
    def __init__(self, inner: Any) -> None:
        """`inner` is a scalar type, or a Record class without bags."""
        self.inner = inner


class SetOf(FieldType[V]):
    """A set of values of `element`.

    A set of scalars is a bit mask: see contains, insert, remove, is_subset and count. A set of records is used like a
    `Bag`, and equal records become one when the step ends. Until then, each needs a place.
    """

    @overload
    def __init__(self: SetOf[int], element: Int | Id | SetOf) -> None: ...
    @overload
    def __init__(self: SetOf[BagOf[R]], element: type[R], size: Operand) -> None: ...
    def __init__(self, element: Any, size: Any = None) -> None:
        """A scalar `element` has at most 62 possible values, starting at 0. `size` limits the number of records."""
        self.element = element
        self.size = size


class Array(FieldType["Items[T]"]):
    """`length` values of the same type, with indexes from 0.

    If `length` is an `Id`, the array is indexed by its ids, and its elements are exchanged with them.
    """

    @overload
    def __init__(self, element: FieldType[T], length: Operand | Id) -> None: ...
    @overload
    def __init__(self, element: type[T], length: Operand | Id) -> None: ...
    def __init__(self, element: Any, length: Operand | Id) -> None:
        """`element` is a Record class or any field type."""
        self.element = element
        self.length = length


class Nested(FieldType[R]):
    """A record within a record."""

    def __init__(self, record: type[R]) -> None:
        """`record` is the class of the inner record."""
        self.record = record


class Bag(FieldType["BagOf[R]"]):
    """A network: at most `size` messages without an order. They are kept in a canonical order."""

    def __init__(self, message: type[R], size: Operand) -> None:
        """`message` is a Record class without bags."""
        self.message = message
        self.size = size


class Seq(FieldType["SeqOf[T]"]):
    """An ordered sequence of at most `size` elements, such as a log or a queue.

    Read it with `s.log[i]` and `len(s.log)`. See append, add, take, truncate and is_full. Equal sequences are equal
    states, whatever they contained before.
    """

    @overload
    def __init__(self: Seq[int], element: Int | Id | Bool | Maybe | SetOf, size: Operand) -> None: ...
    @overload
    def __init__(self, element: type[T], size: Operand) -> None: ...
    def __init__(self, element: Any, size: Operand) -> None:
        """`element` is a scalar type, or a Record class without bags."""
        self.element = element
        self.size = size


RESERVED: Final = ("fields", "store", "struct", "values")
"""The attributes that every record has in addition to its fields."""
FIELD_TYPES: Final = ("Int", "OneOf", "Bool", "Id", "Maybe", "SetOf", "Array", "Nested", "Bag", "Seq")


def annotations_of(record: type) -> Mapping[str, Any]:
    """The annotations in the body of a class."""
    return annotationlib.get_annotations(record, format=annotationlib.Format.FORWARDREF)


def wrong_declarations(record: type) -> Iterator[str]:
    """Describe the attributes of a class that look like fields, but are not."""
    declared = vars(record)
    for name, value in declared.items():
        if name in RESERVED and isinstance(value, FieldType):
            yield f"{name}: a field can't have this name; it means something in every record"
        elif isinstance(value, type) and issubclass(value, FieldType):
            correction = "Bool()" if value is Bool else f"{value.__name__}(...)"
            yield f"{name} = {value.__name__}: a field is declared with parentheses, as in {correction}"
        elif isinstance(value, type) and issubclass(value, Record):
            yield f"{name} = {value.__name__}: a record in a record is declared as Nested({value.__name__})"
    for name, kind in annotations_of(record).items():
        text = kind if isinstance(kind, str) else f"{type(kind).__name__}(...)"
        named = getattr(sys.modules.get(record.__module__), text, None)
        if name not in declared and (text.partition("(")[0] in FIELD_TYPES or isinstance(named, FieldType)):
            yield f"{name}: {text}: a field is declared with =, as in {name} = {text}"


class RecordShape(Protocol):
    """What a record needs of its class with given bounds, which is a `schema.Struct`."""

    @property
    def name(self) -> str:
        """The name of the type."""

    @property
    def fields(self) -> tuple[tuple[str, Any], ...]:
        """The name and the shape of each field."""

    def shape_of(self, name: str) -> Any:
        """The shape of a field."""

    def stored_copy(self, value: object, where: str) -> Record:
        """A copy of a record."""

    def show(self, value: Record) -> str:
        """Format a record."""


class Record(StatePart):
    """A typed, bounded record. A subclass declares its fields, and its instances are the plain Python states.

    An assignment copies a record into the field, as in compiled code. So two fields never share a record. In spec
    functions, `Vote(term=1, voter=i)` makes a new record, whose other fields have their defaults.
    """

    fields: ClassVar[dict[str, FieldType[Any]]] = {}

    def __init_subclass__(cls) -> None:
        """Collect the declared fields. Each class has its own descriptors."""
        super().__init_subclass__()
        problems = [f"{cls.__name__}.{text}" for text in wrong_declarations(cls)]
        if problems:
            raise SpecError("; ".join(problems))
        bases = (base for base in cls.__bases__ if issubclass(base, Record))
        cls.fields = {name: declared for base in bases for name, declared in base.fields.items()}
        for name, value in list(vars(cls).items()):
            if isinstance(value, FieldType):
                own = object.__new__(type(value))
                own.__dict__.update(value.__dict__)
                own.name = name
                setattr(cls, name, own)
                cls.fields[name] = own

    def __init__(self, struct: RecordShape | None = None, **fields: Any) -> None:
        """The instance of a spec supplies `struct`, since the defaults of fields depend on the bounds."""
        if struct is None:
            name = type(self).__name__
            raise SpecError(f"{name}(...) is known once the spec has its bounds: make it in a function of the spec")
        self.struct: RecordShape = struct
        self.values: dict[str, Any] = {name: shape.default() for name, shape in struct.fields}
        for name, value in fields.items():
            setattr(self, name, value)

    if not TYPE_CHECKING:

        def __setattr__(self, name: str, value: Any) -> None:
            """Refuse attributes that are not fields, like the compiled code."""
            if name not in self.fields and name not in RESERVED:
                message = f"{type(self).__name__} has no field {name!r}; it has {', '.join(self.fields) or 'none'}"
                raise SpecError(message)
            object.__setattr__(self, name, value)

    def store(self, name: str, value: Any) -> None:
        """Write a scalar, or copy a record or an array into the field. The field keeps the same object."""
        stored = self.struct.shape_of(name).stored_copy(value, f"{self.struct.name}.{name}")
        if not copy_into(self.values[name], stored):
            self.values[name] = stored

    def __eq__(self, other: object) -> bool:
        if type(other) is MaybeOf:
            return other == self
        return isinstance(other, Record) and type(self) is type(other) and self.values == other.values

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return self.struct.show(self)


class Items[T]:
    """The plain Python value of an `Array`. Its length is fixed, and computed negative indexes are errors."""

    def __init__(self, values: list[T], store: Callable[[Any, str], T]) -> None:
        """`store` converts an assigned value to the stored one. Records are copied."""
        self.values = values
        self._store = store

    def _check(self, index: int) -> int:
        if not 0 <= index < len(self.values):
            message = f"index {index} is outside 0..{len(self.values) - 1}"
            raise OutOfRange(message)
        return index

    def __getitem__(self, index: int) -> T:
        if index < 0 and counts_from_end(index):
            index += len(self)
        return self.values[self._check(index)]

    def __iter__(self) -> Iterator[T]:
        return iter(self.values)

    def __setitem__(self, index: int, value: T) -> None:
        if index < 0 and counts_from_end(index):
            index += len(self)
        place = self.values[self._check(index)]
        stored = self._store(value, f"[{index}]")
        if not copy_into(place, stored):
            self.values[index] = stored

    def __len__(self) -> int:
        return len(self.values)

    def __contains__(self, value: object) -> bool:
        return value in self.values

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Items) and self.values == other.values

    __hash__ = None  # type: ignore[assignment]


def copy_into(place: object, copy: Any) -> bool:
    """Write a copy, to which nothing else may refer, into a record or an array. Returns False if the place is a scalar.

    As in compiled code, every reference to the place then shows the new content.
    """
    if isinstance(place, Record):
        for name, value in copy.values.items():
            if not copy_into(place.values[name], value):
                place.values[name] = value
    elif isinstance(place, Items):
        for index, value in enumerate(copy.values):
            if not copy_into(place.values[index], value):
                place.values[index] = value
    else:
        return False
    return True


class SeqOf[T](Record):
    """The value of a `Seq`. Its elements are `self[0]` to `self[len(self) - 1]`.

    The elements are in `items`, which has one slot more than the maximum number of elements. Slots from `count` on are
    blank. `removed` has the element that was removed last.
    """

    # These two only give access to the values. Their shapes come from `schema.resolve_counted`.
    count = Int(0, 0)
    removed: FieldType[Any] = FieldType()

    @property
    def items(self) -> Items[T]:
        """The slots."""
        return cast("Items[T]", self.values["items"])

    @property
    def elements(self) -> list[T]:
        """The elements themselves, not copies. They must not be changed."""
        return self.items.values[: max(self.count, 0)]

    def _check(self, index: int) -> int:
        if not 0 <= index < self.count:
            message = f"index {index} is outside a sequence of {self.count}"
            raise OutOfRange(message)
        return index

    def __getitem__(self, index: int) -> T:
        if index < 0 and counts_from_end(index):
            index += len(self)
        return self.items[self._check(index)]

    def __iter__(self) -> Iterator[T]:
        """A loop has as many rounds as there are elements when it begins."""
        return (self[index] for index in range(self.count))

    def __setitem__(self, index: int, value: T) -> None:
        if index < 0 and counts_from_end(index):
            index += len(self)
        self.items[self._check(index)] = value

    def __len__(self) -> int:
        return self.count

    def __contains__(self, value: object) -> bool:
        return value in self.elements

    def __eq__(self, other: object) -> bool:
        return isinstance(other, SeqOf) and type(self) is type(other) and self.elements == other.elements

    __hash__ = None


class BagOf(SeqOf[T]):
    """The value of a `Bag`: a sequence whose order does not matter."""


class RecordSet(BagOf[T]):
    """The value of a `SetOf` records: a bag in which no two are equal when a step has ended."""


MAYBE_ATTRIBUTES: Final = frozenset({"count", "elements", "items", "removed", *RESERVED})
"""The attributes that a `MaybeOf` has itself."""


class MaybeOf(SeqOf[T]):
    """The value of a `Maybe` of a record: a sequence of at most one, which stands for that record or for NONE.

    It can be compared with both, and both can be assigned to it. To read or write a field of NONE is a finding.
    """

    @property
    def _content(self) -> T:
        if self.count < 1:
            raise OutOfRange(f"a {self.struct.name} is NONE where its record is needed")
        return self.items.values[0]

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> Any:
            if name.startswith("__") or name in MAYBE_ATTRIBUTES:
                raise AttributeError(name)
            return getattr(self._content, name)

        def __setattr__(self, name: str, value: Any) -> None:
            if name in MAYBE_ATTRIBUTES:
                object.__setattr__(self, name, value)
            else:
                setattr(self._content, name, value)

    def __eq__(self, other: object) -> bool:
        if isinstance(other, SeqOf):
            return super().__eq__(other)
        if self.count:
            return self.elements == [other]
        return isinstance(other, int) and other == NONE

    __hash__ = None
