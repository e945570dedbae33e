"""The state of a spec with symbolic values: records and arrays of cells.

At an unknown index, a read gives an if-then-else term over all elements, and a write changes each element under a
condition. Neither forks. A record at an unknown index of an array is a `View` of all of them.
"""

from collections.abc import Iterator, Sequence
from typing import Any

import z3

from logproof.checkers.prove.symbolic.cells import (
    Cell,
    ValueFactory,
    as_declared,
    refuse_unknown_field,
)
from logproof.checkers.prove.symbolic.merging import if_then_else, integer
from logproof.checkers.prove.symbolic.paths import Infeasible
from logproof.checkers.prove.symbolic.quantifiers import ABSENT, SymbolicIterator
from logproof.checkers.prove.symbolic.terms import and_, not_, or_, simplify, truth
from logproof.checkers.prove.symbolic.values import SymbolicBool, SymbolicInt, bool_term
from logproof.specs.language import NONE, OutOfRange, SpecError
from logproof.specs.language.fields import MAYBE_ATTRIBUTES
from logproof.specs.language.indexes import counts_from_end
from logproof.specs.language.refused_values import describe_refused
from logproof.specs.language.schema import Scalar, Shape, Struct, Vector


class Aggregate:
    """A record or an array, which can be compared and returned as a whole."""

    __slots__ = ()

    def __eq__(self, other: object) -> SymbolicBool:  # type: ignore[override]
        return SymbolicBool(simplify(equal(self, other)))

    def __ne__(self, other: object) -> SymbolicBool:  # type: ignore[override]
        return SymbolicBool(not_((self == other).term))

    __hash__ = object.__hash__

    def __bool__(self) -> bool:
        return bool(self.has_elements())

    def __iter__(self) -> SymbolicIterator:
        container: Any = self
        sample = sample_of(self)
        length = length_of(self)
        size = len(sample.items) - 1 if isinstance(sample, SymbolicSequence) else length  # without the blank slot
        return SymbolicIterator(range(size), pick=lambda index: container[index] if index < length else ABSENT)

    def has_elements(self) -> Any:
        """The truth value of a container."""
        return length_of(self) > 0

    def merge_with(self, condition: z3.BoolRef, other: Any) -> View:
        """Choose the value itself where the condition holds, and the other one elsewhere."""
        return View(((condition, self), (not_(condition), other)))


class SymbolicRecord(Aggregate):
    """A record. Its values are cells, records and arrays."""

    __slots__ = ("_struct", "values")

    def __init__(self, struct: Struct, factory: ValueFactory, path: str = "") -> None:
        object.__setattr__(self, "_struct", struct)
        prefix = f"{path}." if path else ""
        inner = {name: build(shape, factory, prefix + name) for name, shape in struct.fields}
        object.__setattr__(self, "values", inner)

    def __getattr__(self, name: str) -> Any:
        return read(self.values[name]) if name in self.values else refuse_unknown_field(self._struct, name)

    def __setattr__(self, name: str, value: Any) -> None:
        write(self.values[name] if name in self.values else refuse_unknown_field(self._struct, name), value)


class SymbolicArray(Aggregate):
    """An array."""

    __slots__ = ("elements",)

    def __init__(self, vector: Vector, factory: ValueFactory, path: str) -> None:
        self.elements = [build(vector.element, factory, f"{path}[{i}]") for i in range(vector.length)]

    def __len__(self) -> int:
        return len(self.elements)

    def __contains__(self, value: Any) -> bool:
        return bool(SymbolicBool(self.has_element(value)))

    def __getitem__(self, index: Any) -> Any:
        if counts_from_end(index):
            index += len(self)
        return self.at(index, check_index(index, len(self.elements)))

    def __setitem__(self, index: Any, value: Any) -> None:
        if counts_from_end(index):
            index += len(self)
        self.put(index, check_index(index, len(self.elements)), copy_value(value))

    def at(self, index: Any, known_index: int | None) -> Any:
        """The element at an index in range. `known_index` is what `check_index` has returned for it."""
        if known_index is not None:
            return read(self.elements[known_index])
        return merge_alternatives([((index == i).term, read(element)) for i, element in enumerate(self.elements)])

    def put(self, index: Any, known_index: int | None, copies: Any, condition: z3.BoolRef | None = None) -> None:
        """Write the element at an index in range. With a condition, write only where that holds."""
        if known_index is not None:
            write(self.elements[known_index], copies, condition)
            return
        for i, element in enumerate(self.elements):
            here = (index == i).term
            write(element, copies, here if condition is None else and_(condition, here))

    def has_element(self, value: Any) -> z3.BoolRef:
        """The condition that an element equals a value."""
        return or_(*(equal(read(element), value) for element in self.elements))


class SymbolicSequence(SymbolicRecord):
    """A sequence or a bag: a count and a fixed number of slots, of which the first `count` are used."""

    __slots__ = ()

    def __contains__(self, value: Any) -> bool:
        return bool(SymbolicBool(self.has_element(value)))

    def __getitem__(self, index: Any) -> Any:
        if counts_from_end(index):
            index += self.count
        return self.at(index, check_index(index, self.count))

    def __setitem__(self, index: Any, value: Any) -> None:
        if counts_from_end(index):
            index += self.count
        self.put(index, check_index(index, self.count), copy_value(value))

    def at(self, index: Any, known_index: int | None) -> Any:
        """The element at an index in range. `known_index` is what `check_index` has returned for it."""
        if known_index is not None and known_index >= len(self.values["items"]):
            raise Infeasible  # no count is so large, but short paths may not have been checked
        return self.values["items"].at(index, known_index)

    def put(self, index: Any, known_index: int | None, copies: Any, condition: z3.BoolRef | None = None) -> None:
        """Write the element at an index in range. With a condition, write only where that holds."""
        self.values["items"].put(index, known_index, copies, condition)

    def has_element(self, value: Any) -> z3.BoolRef:
        """The condition that an element equals a value."""
        return or_(*(and_(is_present, equal(element, value)) for is_present, element in self.present()))

    def present(self) -> Iterator[tuple[z3.BoolRef, Any]]:
        """The element in each slot, with the condition that the slot is used."""
        slots = self.values["items"].elements[:-1]  # the last slot is always blank
        return ((bool_term(self.count > k), read(slot)) for k, slot in enumerate(slots))


class SymbolicMaybe(SymbolicSequence):
    """A sequence of at most one record, which stands for that record or for NONE."""

    __slots__ = ()

    def __getattr__(self, name: str) -> Any:
        return getattr(self[0], name) if is_field_in_maybe(self, name) else super().__getattr__(name)

    def __setattr__(self, name: str, value: Any) -> None:
        if is_field_in_maybe(self, name):
            setattr(self[0], name, value)
        else:
            super().__setattr__(name, value)


def is_field_in_maybe(holder: Any, name: str) -> bool:
    """Whether an attribute is a field of the record in a `Maybe`."""
    return isinstance(holder, SymbolicMaybe) and name not in MAYBE_ATTRIBUTES and not name.startswith("__")


class View(Aggregate):
    """One of several records or arrays, each with its condition. Exactly one condition holds."""

    __slots__ = ("_alternatives",)
    _alternatives: tuple[tuple[z3.BoolRef, Any], ...]

    def __init__(self, alternatives: tuple[tuple[z3.BoolRef, Any], ...]) -> None:
        """Alternatives that are views themselves are replaced by their own alternatives."""
        flat = (pair for condition, value in alternatives for pair in flatten_alternatives(condition, value))
        object.__setattr__(self, "_alternatives", tuple(flat))

    def __getattr__(self, name: str) -> Any:
        _, sample = self._alternatives[0]
        if is_field_in_maybe(sample, name):
            return getattr(self[0], name)
        return merge_alternatives([(condition, getattr(record, name)) for condition, record in self._alternatives])

    def __setattr__(self, name: str, value: Any) -> None:
        _, sample = self._alternatives[0]
        if is_field_in_maybe(sample, name):
            setattr(self[0], name, value)
            return
        copies = copy_value(value)
        for condition, record in self._alternatives:
            if name not in record.values:
                refuse_unknown_field(record._struct, name)
            write(record.values[name], copies, condition)

    def __contains__(self, value: Any) -> bool:
        return bool(
            SymbolicBool(or_(*(and_(condition, items.has_element(value)) for condition, items in self._alternatives)))
        )

    def __getitem__(self, index: Any) -> Any:
        if counts_from_end(index):
            index += length_of(self)
        known_index = check_index(index, length_of(self))
        return merge_alternatives(
            [(condition, items.at(index, known_index)) for condition, items in self._alternatives]
        )

    def __setitem__(self, index: Any, value: Any) -> None:
        if counts_from_end(index):
            index += length_of(self)
        known_index = check_index(index, length_of(self))
        copies = copy_value(value)
        for condition, items in self._alternatives:
            items.put(index, known_index, copies, condition)


def length_of(items: Any) -> Any:
    """Replaces `len` in spec code. The length of a sequence may be unknown."""
    sample = sample_of(items)
    return items.count if isinstance(sample, SymbolicSequence) else len(sample)


def sample_of(value: Any) -> Any:
    """One of the alternatives of a view, which all have the same type. Any other value as it is."""
    if not isinstance(value, View):
        return value
    _, sample = value._alternatives[0]
    return sample


def clone(node: Any) -> Any:
    """A record or an array of the same type and with the same values, in new cells."""
    if isinstance(node, Cell):
        return Cell(node.path, node.scalar, node.value)
    copy = object.__new__(type(node))
    if isinstance(node, SymbolicArray):
        copy.elements = [clone(element) for element in node.elements]
    else:
        object.__setattr__(copy, "_struct", node._struct)
        object.__setattr__(copy, "values", {name: clone(inner) for name, inner in node.values.items()})
    return copy


def equal(left: Any, right: Any) -> z3.BoolRef:
    """The condition that two values are equal. Raises SpecError for values of different types."""
    if isinstance(left, View) or isinstance(right, View):
        return equal_alternatives(left, right)
    if not isinstance(left, Aggregate) and not isinstance(right, Aggregate):
        return bool_term(left == right)
    if isinstance(left, SymbolicMaybe) != isinstance(right, SymbolicMaybe):
        optional, other = (left, right) if isinstance(left, SymbolicMaybe) else (right, left)
        return stands_for(optional, other)
    if type(left) is not type(right):
        raise SpecError(
            f"{describe_refused(left)} can't be compared with {describe_refused(right)}, which has a different type"
        )
    return equal_contents(left, right)


def equal_alternatives(left: Any, right: Any) -> z3.BoolRef:
    """The condition that two values, of which one at least is a view, stand for equal alternatives."""
    always = truth(value=True)
    pairs = [
        (and_(left_condition, right_condition), a, b)
        for left_condition, a in flatten_alternatives(always, left)
        for right_condition, b in flatten_alternatives(always, right)
    ]
    return or_(*(and_(condition, equal(a, b)) for condition, a, b in pairs))


def equal_contents(left: Any, right: Any) -> z3.BoolRef:
    """The condition that two arrays, two sequences or two records are equal."""
    if isinstance(left, SymbolicArray):
        return and_(*(equal(read(a), read(b)) for a, b in zip(left.elements, right.elements, strict=True)))
    if isinstance(left, SymbolicSequence):
        elements = zip(left.present(), right.present(), strict=False)
        implications = (z3.Implies(is_present, equal(a, b)) for (is_present, a), (_, b) in elements)
        return and_(bool_term(left.count == right.count), *implications)
    return and_(*(equal(read(left.values[name]), read(right.values[name])) for name in left.values))


def stands_for(optional: SymbolicMaybe, other: Any) -> z3.BoolRef:
    """The condition that a `Maybe` equals a record, or a number."""
    ((is_present, record),) = optional.present()
    if isinstance(other, Aggregate):
        return and_(is_present, equal(record, other))
    return and_(not_(is_present), bool_term(other == NONE))


def flatten_alternatives(condition: z3.BoolRef, alternative: Any) -> Iterator[tuple[z3.BoolRef, Any]]:
    """The alternatives of a view, or the value itself, under a condition."""
    if isinstance(alternative, View):
        yield from ((and_(condition, inner_condition), inner) for inner_condition, inner in alternative._alternatives)
    else:
        yield condition, alternative


def build(shape: Shape, factory: ValueFactory, path: str) -> Any:
    """Create the symbolic form of a shape."""
    if isinstance(shape, Scalar):
        return Cell(path, shape, factory(path, shape))
    if isinstance(shape, Struct):
        plain_kind = SymbolicSequence if shape.is_counted else SymbolicRecord
        kind = SymbolicMaybe if shape.is_optional else plain_kind
        return kind(shape, factory, path)
    return SymbolicArray(shape, factory, path)


def cells_of(node: Any) -> Iterator[Cell]:
    """The cells in order of declaration."""
    if isinstance(node, Cell):
        yield node
    elif isinstance(node, SymbolicRecord):
        for inner in node.values.values():
            yield from cells_of(inner)
    else:
        for element in node.elements:
            yield from cells_of(element)


def read(node: Any) -> Any:
    """The value of a cell, or the record or array itself."""
    return node.value if isinstance(node, Cell) else node


def write(node: Any, value: Any, condition: z3.BoolRef | None = None) -> None:
    """Write a scalar, or copy a record or an array. With a condition, write only where that holds."""
    if isinstance(node, Cell):
        value = as_declared(node.scalar, value)
        node.value = value if condition is None else if_then_else(condition, value, node.value)
        return
    cells = list(cells_of(node))
    copies = copy_value(value)
    is_record = isinstance(copies, list)
    if isinstance(node, SymbolicMaybe) and not isinstance(copies, MaybeValues):
        if not is_record and copies != NONE:
            raise OutOfRange(f"{copies} is stored where a record or NONE belongs")
        slot, blank = node.values["items"].elements
        write(slot, copies if is_record else blank, condition)
        write(node.values["count"], 1 if is_record else 0, condition)
        return
    if isinstance(copies, MaybeValues) and not isinstance(node, SymbolicMaybe):
        check_index(0, copies[0])  # the count, so it is a fault if the record is absent
        record_size = len(copies) // 3  # the record, the blank slot, and the one that was removed last
        copies = copies[1 : 1 + record_size]
    for cell, copy in zip(cells, copies, strict=True):
        write(cell, copy, condition)


class MaybeValues(list[Any]):
    """The values in a `Maybe`: its count, and then those of three records, of which the first is its own."""


def copy_value(value: Any) -> Any:
    """The values in a record or an array, or the scalar itself."""
    if isinstance(value, SymbolicRecord | SymbolicArray):
        container = MaybeValues if isinstance(value, SymbolicMaybe) else list
        return container(cell.value for cell in cells_of(value))
    if isinstance(value, View):
        lists = [(condition, copy_value(record)) for condition, record in value._alternatives]
        _, first = lists[0]
        return type(first)(
            merge_alternatives([(condition, values[k]) for condition, values in lists]) for k in range(len(first))
        )
    return value


def merge_alternatives(alternatives: Sequence[tuple[z3.BoolRef, Any]]) -> Any:
    """The value whose condition holds."""
    _, first = alternatives[0]
    if isinstance(first, Aggregate):
        return View(tuple(alternatives))
    _, result = alternatives[-1]
    for condition, value in reversed(alternatives[:-1]):
        result = if_then_else(condition, value, result)
    return result


def check_index(index: Any, length: Any) -> int | None:
    """The index if it is known, otherwise None. Raises OutOfRange on the paths where it is out of range."""
    if isinstance(index, SymbolicBool):
        index = SymbolicInt(integer(index))
    if isinstance(index, SymbolicInt) and isinstance(z3.simplify(index.term), z3.IntNumRef | z3.BitVecNumRef):
        index = index.__index__()
    if not ((index >= 0) & (index < length)):  # `and` would fork twice
        raise OutOfRange(f"index {index} is outside 0..{length - 1}")
    return None if isinstance(index, SymbolicInt) else int(index)
