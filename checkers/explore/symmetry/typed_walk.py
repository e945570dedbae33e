"""The symmetry check: a walk through spec code that knows the role and the range of each value.

It follows all paths through a function and the functions that it calls, with what is known of each value. Code that
must be wrong, such as a field that does not exist or a path without a return, is an error. Code that uses ids as
anything but interchangeable names leads to a remark with their kinds.

A set has ids of one kind, or numbers. The elements of a sequence have an order, but the messages of a bag have none. If
the messages contain ids, renaming these changes the canonical order of the messages. Then their indexes count as ids.

Source: the rules for scalarsets of Ip and Dill, Better verification through symmetry (1996).
Left out: conditions that relate several values to each other.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from difflib import get_close_matches
from functools import lru_cache, partial, reduce
from math import inf
from types import FunctionType
from typing import cast

from logproof.checkers.explore.symmetry.abstract_state import (
    ANY,
    ANYWHERE,
    COUNT,
    MESSAGES,
    Binding,
    Flow,
    NewMessage,
    Nothing,
    Number,
    Path,
    Place,
    Table,
    UnknownValue,
    Value,
    Variable,
    boolean,
    field_name,
    plain_number,
)
from logproof.checkers.explore.symmetry.loop_order import Effect, Locals, Loop, order_matters
from logproof.checkers.explore.symmetry.ranges import all_ones, bit, constant_result, result_range
from logproof.checkers.explore.symmetry.roles import (
    PLAIN,
    Meaning,
    Member,
    Role,
    Subset,
    first_ids,
    is_closed,
    is_fixed,
    is_message,
    kinds_in,
    role_of,
    unify,
)
from logproof.checkers.explore.translation.source import Source, source_of
from logproof.specs import language
from logproof.specs.language import NONE, Ablation, Expression, SpecError, evaluate
from logproof.specs.language.instance import action_parameters
from logproof.specs.language.rebinding import is_from_python
from logproof.specs.language.schema import Scalar, Shape, Struct, Vector, show_path

CALLS_MAX = 20_000
"""The check gives up on code with more nested function calls than this."""
NONE_TESTS = {(ast.Lt, 0), (ast.LtE, -1), (ast.Gt, -1), (ast.GtE, 0)}
"""Comparisons that only test whether a value is NONE."""
MIRRORED: dict[type[ast.cmpop], type[ast.cmpop]] = {
    ast.Lt: ast.Gt, ast.Gt: ast.Lt, ast.LtE: ast.GtE, ast.GtE: ast.LtE, ast.Eq: ast.Eq, ast.NotEq: ast.NotEq,
}  # fmt: skip
NEGATED: dict[type[ast.cmpop], type[ast.cmpop]] = {
    ast.Lt: ast.GtE, ast.GtE: ast.Lt, ast.Gt: ast.LtE, ast.LtE: ast.Gt, ast.Eq: ast.NotEq, ast.NotEq: ast.Eq,
}  # fmt: skip
REPLACED = UnknownValue(
    "names a place whose record was taken out, so that another may lie there: use what `take` returns"
)
OVERWRITTEN = UnknownValue("was taken out, and is overwritten by the next `take`: use it before that")
OPERATIONS: dict[type[ast.AST], str] = {
    ast.Add: "+", ast.Sub: "+", ast.BitOr: "|", ast.BitAnd: "&", ast.BitXor: "^", ast.And: "and", ast.Or: "or",
}  # fmt: skip
FUNCTIONS: dict[object, str] = {min: "min", max: "max", language.insert: "|", language.remove: "&"}
"""Functions that commute with themselves: x = min(x, y) and x = min(x, z) can be exchanged."""
PRESENT = "is not NONE"
"""With a version of the state, it stands among the known messages for the record of a `Maybe`."""
TURNS_MAX = 4
"""How often a loop is followed at most, until nothing new is known at its start. Then the ranges are given up."""


@dataclass(frozen=True, slots=True, order=True)
class Remark:
    """An error in a line of a spec, or a reason why it does not treat ids of some kinds alike."""

    file: str
    line: int
    function: str
    text: str
    kinds: tuple[str, ...] = ()
    """Empty for an error."""

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.function}: {self.text}"


def remark_at(
    function: Callable[..., object], text: str, kinds: tuple[str, ...] = (), node: ast.AST | None = None
) -> Remark:
    """A remark on a part of a function, or on its first line."""
    assert isinstance(function, FunctionType)
    line = getattr(node, "lineno", function.__code__.co_firstlineno)
    return Remark(function.__code__.co_filename, line, function.__name__, text, kinds)


@lru_cache(maxsize=4096)
def cached_source(function: FunctionType, given: tuple[str | None, ...]) -> Source:
    """The source of a function for a certain form of call. See `source_of`."""
    return source_of(function, given)


class TooLongError(Exception):
    """The code calls too many functions for the check."""


@dataclass(eq=False, slots=True)
class Frame:
    """A function call that is being followed."""

    source: Source
    names: Locals
    rolled_back: bool = False
    """Whether the state is restored if this call returns False. This holds for the call of an action."""
    loops: list[Loop] = field(default_factory=list)
    returns: list[tuple[Value, Flow]] = field(default_factory=list)


class TypedWalk:
    """The state of the check: its position in the code, what it knows there, and what it has seen."""

    def __init__(self, bounds: Mapping[str, int], kinds: Mapping[str, int]) -> None:
        """`kinds` has the kinds of ids that are renamed, with their numbers of members."""
        self.bounds, self.kinds = bounds, kinds
        self.remarks: set[Remark] = set()
        self.frames: list[Frame] = []
        self.flow: Flow = Flow({}, {})
        self.effects: list[Effect] = []
        self.deferred: list[Callable[[], None]] = []
        """Checks that are done at the end, when all roles are known."""
        self.compared: dict[int, list[tuple[type[ast.cmpop], Value, Value]]] = {}
        """The operands of each comparison, by the id of its node."""
        self.compared_at: dict[int, int | None] = {}
        """The version of the state that each comparison has seen, unless the comparison has changed it."""
        self.filled: dict[int, frozenset[str]] = {}
        """The fields that are set right after a message is added, by the id of the node of the call."""
        self.taken: list[tuple[Path, Hashable]] = []
        """The elements that were removed from sequences and bags: the path of the container, and the index."""
        self.may_return_nothing = False
        """Whether the current function may end without a return."""
        self.clock = 0
        self.calls = 0

    @property
    def frame(self) -> Frame:
        """The call that is being followed."""
        return self.frames[-1]

    def tick(self) -> int:
        """Advance the clock of the check."""
        self.clock += 1
        return self.clock

    # -- remarks

    def remark(self, node: ast.AST, text: str, kinds: tuple[str, ...], source: Source | None = None) -> None:
        """Add a remark on a part of the current function, or of another one."""
        self.remarks.add(remark_at((source or self.frame.source).function, text, kinds, node))

    def error(self, node: ast.AST, text: str) -> UnknownValue:
        """Report an error in the spec."""
        self.remark(node, text, ())
        return UnknownValue()

    def remark_asymmetry(self, node: ast.AST, text: str, *meanings: Meaning | None) -> None:
        """Report code that may not treat ids alike: those in the given meanings, or all kinds."""
        kinds = frozenset[str]().union(*(kinds_in(m) for m in meanings)) or frozenset(self.kinds)
        if kinds:
            self.remark(node, text, tuple(sorted(kinds)))

    def remark_unknown_code(self, node: ast.AST) -> UnknownValue:
        """Report code that the check does not understand, so that its result is unknown."""
        self.remark_asymmetry(node, f"{code(node)} may not treat ids alike")
        return UnknownValue()

    # -- meanings of values

    def use_as_number(self, number: Number, node: ast.AST) -> None:
        """Require that a value is a plain number."""
        if not unify(number.role, Role(PLAIN)):
            self.remark_asymmetry(node, f"{code(node)} uses {number.role.meaning} as a number", number.role.meaning)

    def use_alike(self, one: Number, two: Number, node: ast.AST) -> None:
        """Require that two values have the same meaning."""
        if not unify(one.role, two.role):
            first, second = one.role.meaning, two.role.meaning
            if first == PLAIN:
                first, second = second, first
            other = "a number" if second == PLAIN else str(second)
            self.remark_asymmetry(node, f"{code(node)} uses {first} as {other}", first, second)

    def defer(self, node: ast.AST, role: Role, fits: Callable[[Meaning], bool], text: str) -> None:
        """Check at the end whether the meaning of a value allows this use, if it has ids."""
        source = self.frame.source

        def ask() -> None:
            meaning = role.meaning
            if isinstance(meaning, Member | Subset) and kinds_in(meaning) and not fits(meaning):
                self.remark(node, f"{text} {meaning}", tuple(sorted(kinds_in(meaning))), source)

        self.deferred.append(ask)

    # -- effects

    def note(self, node: ast.AST, what: str, path: tuple[Hashable, ...] = (), how: Hashable = None) -> None:
        """Record an effect."""
        self.effects.append(Effect(what, path, getattr(node, "lineno", 0), how=how))
        if what == "write" and not isinstance(path[0], Locals):
            self.flow.version = self.tick()

    def value(self, node: ast.expr) -> Value:
        """The value of an expression."""
        visit: Callable[[ast.expr], Value] | None = getattr(self, f"value_{type(node).__name__.lower()}", None)
        return self.remark_unknown_code(node) if visit is None else visit(node)

    def number(self, node: ast.expr) -> Number | None:
        """The value of an expression that must be a number. Otherwise an error is reported, and the result is None."""
        value = self.value(node)
        if isinstance(value, Number):
            return value
        if not isinstance(value, UnknownValue):
            self.error(node, f"{code(node)} is {describe(value)}, but must be a number")
        return None

    def test(self, node: ast.expr) -> Number:
        """The value of a condition. It must not be an id, because the first id would count as false."""
        found = self.number(node)
        if found is None:
            return boolean()
        self.defer(
            node,
            found.role,
            lambda meaning: isinstance(meaning, Subset),
            f"{code(node)} is a condition, but its value is",
        )
        return found

    # -- names and constants

    def constant(self, value: int, node: ast.expr) -> Number:
        """A constant. It may stand for an id or a set of ids only if it is NONE or the empty set."""
        role = Role()
        self.defer(node, role, lambda meaning: is_fixed(meaning, value), f"{code(node)} is a constant, used as")
        return Number(role, value, value, int(value))

    def value_constant(self, node: ast.Constant) -> Value:
        """An int or a bool."""
        return self.constant(node.value, node) if isinstance(node.value, int) else self.remark_unknown_code(node)

    def value_name(self, node: ast.Name) -> Value:
        """The value of a local variable, or of a name in the module."""
        binding = self.flow.names.get(node.id)
        if binding is None:
            return self.constant_value(self.frame.source.value_of(node.id), node)
        self.effects.append(Effect("read", (self.frame.names, node.id), node.lineno, since=binding.since))
        for variable in binding.left_by:
            text = f"{node.id} was assigned in the last iteration of a loop over {variable.name}, which is"
            self.defer(node, variable.role, lambda _: False, text)
        if isinstance(binding.value, UnknownValue) and binding.value.text:
            return self.error(node, f"{node.id} {binding.value.text}")
        return self.narrow(binding.value)

    def constant_value(self, found: object, node: ast.expr) -> Value:
        """The value of a constant in a module."""
        if isinstance(found, Expression):
            return self.constant(evaluate(found, self.bounds), node)
        if isinstance(found, Ablation):
            return boolean(("ablation", found.name))
        if isinstance(found, int):
            return self.constant(found, node)
        if isinstance(found, tuple):
            return Table(tuple(self.constant_value(item, node) for item in found))
        return self.remark_unknown_code(node)

    def narrow(self, value: Value) -> Value:
        """A value with the range that the conditions before it allow."""
        if not isinstance(value, Number) or value.term not in self.flow.facts:
            return value
        low, high = self.flow.facts[value.term]
        return replace(value, low=max(low, value.low), high=min(high, value.high))

    def value_tuple(self, node: ast.Tuple) -> Value:
        """A tuple expression."""
        return Table(tuple(self.value(element) for element in node.elts))

    # -- places

    def value_attribute(self, node: ast.Attribute) -> Value:
        """The value of a field."""
        found = self.field(node)
        return found if isinstance(found, UnknownValue) else self.load(*found, node)

    def field(self, node: ast.Attribute) -> tuple[Shape, Path] | UnknownValue:
        """The type of a field and the path to it."""
        base = self.value(node.value)
        if isinstance(base, UnknownValue):
            return base
        if not isinstance(base, Place) or isinstance(base.shape, Vector):
            hint = f"; index it first, as in {code(node.value)}[0].{node.attr}" if isinstance(base, Place) else ""
            return self.error(node, f"{code(node.value)} is {describe(base)}, which has no field {node.attr!r}{hint}")
        if node.attr not in base.shape.by_name:
            base = self.content(base, node)
        assert isinstance(base.shape, Struct)
        if node.attr not in base.shape.by_name:
            return self.error(node, describe_missing_field(base.shape, node.attr))
        step = node.attr
        if base.shape.is_counted:
            if step != "count" and not (base.shape.is_bag and step == "items") and self.renamed_kinds(base.shape):
                self.remark_unknown_code(node)  # a blank slot has the first id
            step = COUNT if step == "count" else MESSAGES if base.shape.is_bag else step
        return base.shape.by_name[node.attr], (*base.path, step)

    def content(self, place: Place, node: ast.expr) -> Place:
        """The record of a `Maybe`, which is a finding unless it is known to be there. Any other place as it is."""
        if not is_optional(place):
            return place
        self.note(node, "read", (*place.path, COUNT))
        if ((PRESENT, self.flow.version), place.path) not in self.flow.messages:
            self.note(node, "finding")
        return record_in(place)

    def value_subscript(self, node: ast.Subscript) -> Value:
        """The value of an element of an array, a sequence, a bag or a constant tuple."""
        found = self.element(node)
        return self.load(*found, node) if isinstance(found, tuple) else found

    def element(self, node: ast.Subscript) -> tuple[Shape, Path] | Value:
        """The type of an element and the path to it. For a tuple, the element itself."""
        base, index = self.value(node.value), self.number(node.slice)
        if isinstance(base, UnknownValue) or index is None:
            return UnknownValue()
        if isinstance(base, Table):
            return self.entry(base, index, node)
        if isinstance(base, Place) and isinstance(base.shape, Struct) and base.shape.is_counted:
            if (index.term, base.path) not in self.flow.messages or index.low < 0:
                self.note(node, "finding")
            self.use_as_slot(base.shape, base.path, index, node)
            return base.shape.slots.element, (*base.path, MESSAGES if base.shape.is_bag else "items", index.term)
        if not isinstance(base, Place) or isinstance(base.shape, Struct):
            return self.error(node, f"{code(node.value)} is {describe(base)}, which has no elements")
        if not (index.low >= 0 and index.high < base.shape.length):
            self.note(node, "finding")
        self.use_as_index(base.shape, base.path, index, node)
        return base.shape.element, (*base.path, index.term)

    def entry(self, table: Table, index: Number, node: ast.expr) -> Value:
        """An element of a constant tuple."""
        self.use_as_number(index, node)
        if not (index.low >= 0 and index.high < len(table.items)):
            self.note(node, "finding")
        if index.constant is not None and 0 <= index.constant < len(table.items):
            return table.items[index.constant]
        return reduce(lambda one, two: self.merge(one, two, node), table.items) if table.items else UnknownValue()

    def merge(self, one: Value, two: Value, node: ast.expr) -> Value:
        """The value of an expression that has one of two values."""
        found = self.either(one, two, node)
        return (
            self.error(node, f"{code(node)} {found.text}") if isinstance(found, UnknownValue) and found.text else found
        )

    def either(self, one: Value, two: Value, node: ast.AST) -> Value:
        """A value that is one of two. If their types differ, using it is an error."""
        unknown = next((value for value in (one, two) if isinstance(value, UnknownValue)), None)
        if one is two or unknown is not None:
            return unknown or one
        if isinstance(one, Number) and isinstance(two, Number):
            self.use_alike(one, two, node)
            term = one.term if one.term == two.term else object()
            return Number(one.role, min(one.low, two.low), max(one.high, two.high), term)
        if isinstance(one, Place) and isinstance(two, Place) and same_shape(one.shape, two.shape):
            self.match(one.shape, two.shape, node)
            return Place(one.shape, one.path if one.path == two.path else ANYWHERE)
        if isinstance(one, Table) and isinstance(two, Table) and len(one.items) == len(two.items):
            return Table(tuple(self.either(a, b, node) for a, b in zip(one.items, two.items, strict=True)))
        both_nothing = isinstance(one, Nothing) and isinstance(two, Nothing)
        return one if both_nothing else UnknownValue(f"is {describe(one)} on one path, and {describe(two)} on another")

    def match(self, one: Shape, two: Shape, node: ast.AST) -> None:
        """Require that two arrays or sequences that are copied or compared have the same meaning at each place."""
        if isinstance(one, Scalar) and isinstance(two, Scalar):
            found = (Number(role_of(scalar, self.kinds), 0, 0, None) for scalar in (one, two))
            self.use_alike(next(found), next(found), node)
        elif isinstance(one, Vector) and isinstance(two, Vector):
            kinds = sorted({one.index or "", two.index or ""} & self.kinds.keys()) if one.index != two.index else []
            if kinds:
                text = f"{code(node)} uses an array with indexes of kind {kinds[0]} as one with other indexes"
                self.remark(node, text, tuple(kinds))
            self.match(one.element, two.element, node)
        elif isinstance(one, Struct) and isinstance(two, Struct) and one.is_counted:
            self.match(one.slots, two.slots, node)

    def use_as_index(self, array: Vector, path: Path, index: Number, node: ast.expr) -> None:
        """Check an index: an id for an array of its kind, any message for a bag, and a number otherwise."""
        if array.index in self.kinds:
            self.use_alike(index, Number(Role(Member(array.index, array.length)), 0, 0, None), node)
        elif path[-1] == MESSAGES and self.renamed_kinds(array.element):
            self.use_as_message(array, path[:-1], index, node)
            if (index.term, path[:-1]) not in self.flow.messages:
                text = f"{code(node)} may be a blank slot: compare the index with the count first"
                self.remark(node, text, tuple(sorted(self.renamed_kinds(array.element))))
        else:
            self.use_as_number(index, node)

    def use_as_slot(self, struct: Struct, path: Path, index: Number, node: ast.expr) -> None:
        """Check the index of an element of a sequence or a bag."""
        if struct.is_bag and self.renamed_kinds(struct.slots.element):
            self.use_as_message(struct.slots, path, index, node)
        else:
            self.use_as_number(index, node)

    def use_as_message(self, slots: Vector, bag: Path, index: Number, node: ast.expr) -> None:
        """Check an index of a bag whose messages contain renamed ids, so that their order changes."""
        message = Member(bag, slots.length - 1, tuple(sorted(self.renamed_kinds(slots.element))))
        self.use_alike(index, Number(Role(message), 0, 0, None), node)

    def renamed_kinds(self, shape: Shape) -> frozenset[str]:
        """The kinds of ids in a type that are renamed."""
        if isinstance(shape, Scalar):
            return kinds_in(role_of(shape, self.kinds).meaning)
        if isinstance(shape, Vector):
            return self.renamed_kinds(shape.element) | frozenset({shape.index or ""} & self.kinds.keys())
        return frozenset[str]().union(*(self.renamed_kinds(inner) for _, inner in shape.fields))

    def has_unordered_ids(self, shape: Shape) -> bool:
        """Whether a type contains a bag whose messages change their order when ids are renamed."""
        if isinstance(shape, Struct):
            found = shape.is_bag and bool(self.renamed_kinds(shape.slots.element))
            return found or any(self.has_unordered_ids(inner) for _, inner in shape.fields)
        return isinstance(shape, Vector) and self.has_unordered_ids(shape.element)

    def load(self, shape: Shape, path: Path, node: ast.expr) -> Value:
        """The value at a path."""
        if not isinstance(shape, Scalar):
            return Place(shape, path)
        self.note(node, "read", path)
        low, high = ANY if field_name(path) in self.flow.wide or path == ANYWHERE else (shape.low, shape.high)
        term = object() if path == ANYWHERE else (path, self.flow.version)
        return self.narrow(Number(role_of(shape, self.kinds), low, high, term))

    # -- conditions

    def value_compare(self, node: ast.Compare) -> Value:
        """A comparison, which may be chained."""
        version = self.flow.version
        left = self.value(node.left)
        self.compared[id(node)] = pairs = []
        for operation, right_node in zip(node.ops, node.comparators, strict=True):
            right = self.value(right_node)
            self.compare(type(operation), left, right, node)
            pairs.append((type(operation), left, right))
            self.compared_at[id(node)] = self.flow.version if self.flow.version == version else None
            left = right
        return boolean()

    def compare(self, operation: type[ast.cmpop], left: Value, right: Value, node: ast.expr) -> None:
        """Check one comparison."""
        if isinstance(left, UnknownValue) or isinstance(right, UnknownValue):
            return
        if operation in (ast.In, ast.NotIn):
            for item in self.items_of(right, node):
                self.compare(ast.Eq, left, item, node)
        elif operation in (ast.Eq, ast.NotEq) and (pair := optional_and_other(left, right)):
            self.note(node, "read", pair[0].path)
            if not is_none(pair[1]):
                self.compare(operation, record_in(pair[0]), pair[1], node)
        elif isinstance(left, Number) and isinstance(right, Number) and operation in MIRRORED:
            self.compare_numbers(operation, left, right, node)
        elif isinstance(left, Table) and isinstance(right, Table) and len(left.items) == len(right.items):
            for one, two in zip(left.items, right.items, strict=True):
                self.compare(operation, one, two, node)
        elif isinstance(left, Place) and isinstance(right, Place) and same_shape(left.shape, right.shape):
            self.compare_places(operation, left, right, node)
        else:
            self.error(node, f"{code(node)} compares {describe(left)} with {describe(right)}")

    def compare_places(self, operation: type[ast.cmpop], left: Place, right: Place, node: ast.expr) -> None:
        """Compare two records or arrays, which is possible only with == and !=."""
        if operation not in (ast.Eq, ast.NotEq):
            self.error(node, f"{code(node)}: {describe(left)} has no order; compare with == or !=")
        elif isinstance(left.shape, Vector) and isinstance(node, ast.Compare) and not is_pair(node):
            self.error(node, f"{code(node)}: compare two arrays at a time, and join the comparisons by `and`")
        self.match(left.shape, right.shape, node)
        if self.has_unordered_ids(left.shape):
            self.remark_unknown_code(node)
        self.note(node, "read", left.path)
        self.note(node, "read", right.path)

    def items_of(self, value: Value, node: ast.expr) -> Sequence[Value]:
        """The elements that `in` searches."""
        if isinstance(value, Table):
            return value.items
        if isinstance(value, Place) and isinstance(value.shape, Vector):
            return [self.load(value.shape.element, (*value.path, object()), node)]
        if isinstance(value, Place) and isinstance(value.shape, Struct) and value.shape.is_counted:
            return [self.load(value.shape.slots.element, (*value.path, object()), node)]
        self.error(node, f"{code(node)}: {describe(value)} has no elements; for a set write contains(members, member)")
        return []

    def compare_numbers(self, operation: type[ast.cmpop], left: Number, right: Number, node: ast.expr) -> None:
        """Compare two numbers. Only plain numbers have an order, but any value can be compared with NONE."""
        if operation in (ast.Eq, ast.NotEq):
            self.use_alike(left, right, node)
        elif not {(operation, right.constant), (MIRRORED[operation], left.constant)} & NONE_TESTS:
            for number, other in ((left, right), (right, left)):
                bag = bag_counted_by(other)
                if bag is None:
                    self.use_as_number(number, node)
                else:
                    self.defer(node, number.role, partial(is_message, bag=bag), f"{code(node)} uses as a number")

    def value_boolop(self, node: ast.BoolOp) -> Value:
        """An `and` or `or`. Each operand is evaluated only if the previous ones allow it."""
        facts, messages = self.flow.facts, self.flow.messages
        self.flow.facts = dict(facts)
        result = self.test(node.values[0])
        for before, operand in zip(node.values, node.values[1:], strict=False):
            self.assume(before, holds=isinstance(node.op, ast.And))
            found = self.test(operand)
            self.use_alike(result, found, node)
            result = Number(result.role, min(result.low, found.low), max(result.high, found.high), object())
        self.flow.facts, self.flow.messages = facts, messages & self.flow.messages
        return result

    def value_ifexp(self, node: ast.IfExp) -> Value:
        """A conditional expression."""
        self.test(node.test)
        facts, messages = self.flow.facts, self.flow.messages
        found = []
        for branch, holds in ((node.body, True), (node.orelse, False)):
            self.flow.facts, self.flow.messages = dict(facts), messages
            self.assume(node.test, holds=holds)
            found.append(self.value(branch))
        self.flow.facts, self.flow.messages = facts, messages & self.flow.messages
        return self.merge(found[0], found[1], node)

    def assume(self, node: ast.expr, *, holds: bool) -> None:
        """Record which ranges follow from a condition that holds, or does not hold."""
        if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            self.assume(node.operand, holds=not holds)
        elif isinstance(node, ast.BoolOp) and isinstance(node.op, ast.And) == holds:
            for operand in node.values:
                self.assume(operand, holds=holds)
        elif isinstance(node, ast.Compare) and (holds or len(node.ops) == 1):
            for operation, left, right in self.compared.get(id(node), ()):
                kind = operation if holds else NEGATED.get(operation)
                if isinstance(left, Number) and isinstance(right, Number) and kind in MIRRORED:
                    self.restrict(kind, left, right)
                    self.restrict(MIRRORED[kind], right, left)
                pair = optional_and_other(left, right) if kind is ast.NotEq else None
                if pair and is_none(pair[1]) and None not in pair[0].path:
                    self.flow.messages |= {((PRESENT, self.compared_at[id(node)]), pair[0].path)}

    def restrict(self, operation: type[ast.cmpop], number: Number, other: Number) -> None:
        """Restrict the range of a number by a comparison with another one."""
        low, high = -inf, inf
        if operation in (ast.Lt, ast.LtE, ast.Eq):
            high = other.high - (operation is ast.Lt)
        if operation in (ast.Gt, ast.GtE, ast.Eq):
            low = other.low + (operation is ast.Gt)
        if operation is ast.NotEq and other.constant is not None:
            low = number.low + (number.low == other.constant)
            high = number.high - (number.high == other.constant)
        self.flow.narrow(number.term, low, high)
        bag = bag_counted_by(other)
        if operation is ast.Lt and bag is not None:
            self.flow.messages |= {(number.term, bag)}

    # -- arithmetic

    def value_unaryop(self, node: ast.UnaryOp) -> Value:
        """`not`, a sign, or `~`, which is the complement of a set."""
        if isinstance(node.op, ast.Not):
            self.test(node.operand)
            return boolean()
        operand = self.number(node.operand)
        if operand is None:
            return UnknownValue()
        if isinstance(node.op, ast.Invert):
            self.use_as_bits(operand, node)
            return Number(operand.role, -operand.high - 1, -operand.low - 1, object())
        if operand.constant is not None:
            return self.constant(-operand.constant if isinstance(node.op, ast.USub) else operand.constant, node)
        self.use_as_number(operand, node)
        return plain_number(-operand.high, -operand.low) if isinstance(node.op, ast.USub) else operand

    def use_as_bits(self, number: Number, node: ast.expr) -> None:
        """Require that a value is a number or a set, but not an id."""
        self.defer(node, number.role, lambda meaning: isinstance(meaning, Subset), f"{code(node)} does arithmetic on")

    def value_binop(self, node: ast.BinOp) -> Value:
        """Arithmetic on numbers. The operators `&`, `|` and `^` also work on sets, and `1 << id` is a set."""
        left, right, kind = self.number(node.left), self.number(node.right), type(node.op)
        if left is None or right is None:
            return UnknownValue()
        if left.constant is not None and right.constant is not None:
            result = constant_result(kind, left.constant, right.constant)
            if result is not None:
                return self.constant(result, node)
        low, high = result_range(kind, (left.low, left.high), (right.low, right.high))
        if kind in (ast.BitAnd, ast.BitOr, ast.BitXor):
            self.use_alike(left, right, node)
            self.use_as_bits(left, node)
            return Number(left.role, low, high, object())
        if (kind in (ast.FloorDiv, ast.Mod) and right.low <= 0 <= right.high) or (
            kind in (ast.LShift, ast.RShift) and right.low < 0
        ):
            self.note(node, "finding")
        if kind is ast.LShift and left.constant == 1:
            return Number(Role(Subset(right.role)), 1, bit(right.high), object())
        self.use_as_number(left, node)
        self.use_as_number(right, node)
        return plain_number(low, high)

    def value_call(self, node: ast.Call) -> Value:
        """A call."""
        return self.call(node)

    # -- sets

    def operands(self, node: ast.Call) -> list[Number]:
        """The arguments of an operator on numbers, or an empty list if one is not a number."""
        found = [self.number(argument) for argument in (*node.args, *(k.value for k in node.keywords))]
        return [n for n in found if n is not None] if None not in found else []

    def set_and_member(self, node: ast.Call) -> tuple[Number, Number] | None:
        """The arguments of an operator that takes a set and a member."""
        found = self.operands(node)
        if len(found) != 2:
            return None
        self.use_alike(found[0], Number(Role(Subset(found[1].role)), 0, 0, None), node)
        return found[0], found[1]

    def contains(self, node: ast.Call) -> Value:
        """The operator `contains`."""
        self.set_and_member(node)
        return boolean()

    def insert(self, node: ast.Call) -> Value:
        """The operator `insert`."""
        found = self.set_and_member(node)
        if found is None:
            return UnknownValue()
        members, member = found
        if member.low < 0:
            self.note(node, "finding")
        high = all_ones(max(members.high, bit(member.high), 0))
        return Number(members.role, min(members.low, 0), high, object())

    def remove(self, node: ast.Call) -> Value:
        """The operator `remove`."""
        found = self.set_and_member(node)
        if found is None:
            return UnknownValue()
        if found[1].low < 0:
            self.note(node, "finding")
        return Number(found[0].role, min(found[0].low, 0), found[0].high, object())

    def is_subset(self, node: ast.Call) -> Value:
        """The operator `is_subset`."""
        found = self.operands(node)
        if len(found) == 2:
            self.use_alike(found[0], found[1], node)
            self.use_as_bits(found[0], node)
        return boolean()

    def count(self, node: ast.Call) -> Value:
        """The operator `count`."""
        for found in self.operands(node):
            self.use_as_bits(found, node)
        return plain_number(0, 62)

    # -- sequences and bags

    def container(self, node: ast.Call) -> tuple[Struct, Path] | None:
        """The sequence or bag that an operator is called with. If it is another value, an error is reported."""
        found = self.value(node.args[0]) if node.args else Nothing()
        if isinstance(found, Place) and isinstance(found.shape, Struct) and found.shape.is_counted:
            return found.shape, found.path
        if not isinstance(found, UnknownValue):
            self.error(node, f"{code(node)} takes a sequence or a bag, not {describe(found)}")
        return None

    def is_full(self, node: ast.Call) -> Value:
        """The operator `is_full`."""
        found = self.container(node)
        if found is not None:
            self.note(node, "read", (*found[1], COUNT))
        return boolean()

    def place_for_one(self, struct: Struct, path: Path, node: ast.Call) -> Path:
        """Add an element to a sequence or a bag. The order in which messages are added does not matter."""
        self.note(node, "finding")
        self.note(node, "write", (*path, COUNT) if struct.is_bag else path, "add" if struct.is_bag else None)
        return (*path, MESSAGES if struct.is_bag else "items", NewMessage(self.tick()) if struct.is_bag else object())

    def add(self, node: ast.Call) -> Value:
        """The operator `add`, which adds a record with default values.

        An id field that can't be NONE has the first id.
        """
        found = self.container(node)
        if found is None:
            return UnknownValue()
        element = found[0].slots.element
        for path, kind in first_ids(element):
            if kind in self.kinds and not (len(path) == 1 and path[0] in self.filled.get(id(node), ())):
                text = f"{show_path(path)} of the new record is the first id until it gets a value, right after `add`"
                self.remark(node, text, (kind,))
        return self.load(element, self.place_for_one(*found, node), node)

    def append(self, node: ast.Call) -> Value:
        """The operator `append`, which adds a number or a copy of a record."""
        found, value = self.container(node), self.value(node.args[1]) if len(node.args) == 2 else UnknownValue()
        if found is None or isinstance(value, UnknownValue):
            return Nothing()
        element = found[0].slots.element
        path = self.place_for_one(*found, node)
        if is_optional(value) or (isinstance(element, Struct) and element.is_optional):
            self.store_into(element, path, value, node)
        elif isinstance(element, Scalar) and isinstance(value, Number):
            self.use_alike(value, Number(role_of(element, self.kinds), 0, 0, None), node)
            if not (element.low <= value.low and value.high <= element.high):
                self.flow.wide |= {field_name(path)}
        elif isinstance(value, Place) and not isinstance(element, Scalar) and same_shape(element, value.shape):
            self.match(element, value.shape, node)
            self.note(node, "read", value.path)
        else:
            self.error(node, f"{code(node)}: {found[0].name} does not hold {describe(value)}")
        self.note(node, "write", path)
        return Nothing()

    def take(self, node: ast.Call) -> Value:
        """The operator `take`, which removes an element and changes the indexes of others."""
        found, index = self.container(node), self.number(node.args[1]) if len(node.args) == 2 else None
        if found is None or index is None:
            return UnknownValue()
        struct, path = found
        self.use_as_slot(struct, path, index, node)
        self.note(node, "finding")
        self.note(node, "write", path)
        self.flow.messages = frozenset(m for m in self.flow.messages if m[1] != path)
        self.taken.append((path, index.term))
        self.forget_taken(path, index.term)
        return self.load(struct.slots.element, (*path, "removed"), node)

    def forget_taken(self, path: Path, index: Hashable) -> None:
        """Mark the locals that refer to the removed element, or to the one removed before, as no longer valid."""
        for name, binding in self.flow.names.items():
            if isinstance(binding.value, Place) and binding.value.path[: len(path)] == path:
                slot = binding.value.path[len(path) : len(path) + 2]
                if slot[:1] == ("removed",):
                    self.flow.names[name] = replace(binding, value=OVERWRITTEN)
                elif slot[1:] == (index,):
                    self.flow.names[name] = replace(binding, value=REPLACED)

    def truncate(self, node: ast.Call) -> Value:
        """The operator `truncate`. In a bag, it would keep arbitrary messages."""
        found, length = self.container(node), self.number(node.args[1]) if len(node.args) == 2 else None
        if found is not None and length is not None:
            self.use_as_number(length, node)
            if found[0].is_bag:
                self.remark_unknown_code(node)
            self.note(node, "finding")
            self.note(node, "write", found[1])
            self.flow.messages = frozenset(m for m in self.flow.messages if m[1] != found[1])
        return Nothing()

    # -- calls

    def call(self, node: ast.Call) -> Value:
        """The result of a call."""
        function = self.called_function(node)
        if node.args and isinstance(node.args[0], ast.GeneratorExp):
            return self.quantifier(node, node.args[0], function)
        own = PRIMITIVES.get(function) if callable(function) else None
        if own is not None:
            return own(self, node)
        is_starred = any(isinstance(a, ast.Starred) for a in node.args)
        if not isinstance(function, FunctionType) or is_from_python(function) or is_starred:
            return self.remark_unknown_code(node)
        given = (*(None for _ in node.args), *(k.arg for k in node.keywords))
        try:
            source = cached_source(function, given)
        except SpecError as error:
            return self.error(node, f"{code(node)}: {error}")
        return self.follow(source, [self.value(v) for v in (*node.args, *(k.value for k in node.keywords))])

    def called_function(self, node: ast.Call) -> object:
        """The function that is called, or None if the name is not defined in the module."""
        is_name = isinstance(node.func, ast.Name) and node.func.id not in self.flow.names
        return self.frame.source.value_of(node.func.id) if is_name else None  # type: ignore[attr-defined]

    def start(self, source: Source, arguments: Sequence[Value], *, may_return_nothing: bool) -> None:
        """Follow a function that a search calls, and everything that it calls."""
        self.may_return_nothing = may_return_nothing
        result = self.follow(source, arguments)
        if isinstance(result, Nothing) and not may_return_nothing:
            text = "it returns nothing; an action or a predicate ends with `return True`, `return False` or a condition"
            self.remarks.add(remark_at(source.function, text))
        if isinstance(result, Place):
            text = f"it returns {describe(result)}; an action or a predicate returns True, False or a condition"
            self.remarks.add(remark_at(source.function, text))
        for question in self.deferred:
            question()

    def follow(self, source: Source, arguments: Sequence[Value]) -> Value:
        """Follow a function with the given arguments."""
        self.calls += 1
        if self.calls > CALLS_MAX or any(f.source.function is source.function for f in self.frames):
            raise TooLongError
        outer, now = self.flow, self.tick()
        self.flow = outer.copy()
        self.flow.names = {name: Binding(v, now) for name, v in zip(source.parameters, arguments, strict=True)}
        frame, before = Frame(source, Locals(now), rolled_back=not self.frames), len(self.taken)
        self.frames.append(frame)
        self.walk_body(source)
        self.flow = outer
        for path, index in self.taken[before:]:
            self.forget_taken(path, index)
        version = outer.version
        result = self.call_result(frame)
        self.frames.pop()
        if not isinstance(result, Number) or outer.version != version:
            return result
        known = tuple(v.path if isinstance(v, Place) else v.term if isinstance(v, Number) else v for v in arguments)
        return self.narrow(replace(result, term=(source.function, source.parameters, known, version)))

    def call_result(self, frame: Frame) -> Value:
        """The value of a call that was followed. What is known after it applies to the caller."""
        result: Value | None = None
        place = frame.source.body[0]
        for value, flow in frame.returns:
            result = value if result is None else self.either(result, value, place)
            self.flow.messages &= flow.messages
            self.flow.wide |= flow.wide
            if flow.version != self.flow.version:
                self.flow.version = self.tick()
        if isinstance(result, UnknownValue) and result.text and not (self.may_return_nothing and frame.rolled_back):
            return self.error(place, f"what it returns {result.text}")
        return Nothing() if result is None else result

    def enabled(self, node: ast.Call) -> Value:
        """The operator `enabled`, which does not change the state."""
        found = [self.value(argument) for argument in node.args[1:]]
        action = (
            self.frame.source.value_of(node.args[0].id) if node.args and isinstance(node.args[0], ast.Name) else None
        )
        if not isinstance(action, FunctionType) or not found or node.keywords:
            return self.remark_unknown_code(node)
        parameters = action_parameters(action, self.bounds, "enabled")
        for value, (_, scalar) in zip(found[1:], parameters, strict=False):
            if isinstance(value, Number):
                self.use_alike(value, Number(role_of(scalar, self.kinds), 0, 0, None), node)
        if len(found) - 1 > len(parameters):
            names = ", ".join(["the state", *(name for name, _ in parameters)])
            return self.error(node, f"{code(node)}: {action.__name__} takes {names}, and no more")
        found += [self.any_of(name, scalar, action) for name, scalar in parameters[len(found) - 1 :]]
        outer, start = self.flow.copy(), len(self.effects)
        self.follow(cached_source(action, (None,) * len(found)), found)
        self.flow = outer
        self.effects[start:] = [effect for effect in self.effects[start:] if effect.what != "write"]
        return boolean()

    def any_of(self, name: str, scalar: Scalar, action: FunctionType) -> Number:
        """A parameter of an action.

        A range of numbers may stand for all ids of a kind, or for all messages of a bag.
        """
        is_range = scalar.kind == "int" and not scalar.is_id and not scalar.is_enum
        role = Role() if is_range else role_of(scalar, self.kinds)

        def ask() -> None:
            kinds = kinds_in(role.meaning)
            if kinds and not is_closed(role.meaning, scalar.low, scalar.high):
                text = f"{name} takes only some values, but is {role.meaning}"
                self.remarks.add(remark_at(action, text, tuple(sorted(kinds))))

        self.deferred.append(ask)
        return Number(role, scalar.low, scalar.high, Variable(name, role, 0))

    # -- quantifiers

    def quantifier(self, node: ast.Call, generator: ast.GeneratorExp, function: object) -> Value:
        """`all`, `any`, `sum`, `min` or `max` over a generator expression."""
        outer, self.flow = self.flow, self.flow.copy()
        starts: list[tuple[Loop, int]] = []
        for clause in generator.generators:
            variable = self.variable(clause.target, clause.iter)
            if variable is None:
                self.flow = outer
                return UnknownValue()
            starts.append((Loop(variable, quantifier=function in (all, any)), len(self.effects)))
            for condition in clause.ifs:
                self.test(condition)
                self.assume(condition, holds=True)
        result = self.element_of(node, generator.elt, function)
        for loop, start in starts:
            loop.effects = self.effects[start:]
            self.defer_order_check(loop, node)
        outer.version, outer.wide = self.flow.version, self.flow.wide
        self.flow = outer
        return result

    def element_of(self, node: ast.Call, element: ast.expr, function: object) -> Value:
        """The result of a quantifier for its elements."""
        if function in (all, any):
            self.test(element)
            return boolean()
        if function not in (sum, min, max):
            return self.remark_unknown_code(node)
        found = [self.number(element), *(self.number(k.value) for k in node.keywords)]
        if function is not sum and len(found) == 1:
            self.note(node, "finding")  # the range may be empty
        numbers = [number for number in found if number is not None]
        for number in numbers:
            self.use_as_number(number, node)
        if function is sum or not numbers:
            return plain_number(-inf, inf)
        return plain_number(min(n.low for n in numbers), max(n.high for n in numbers))

    def variable(self, target: ast.expr, iterable: ast.expr) -> Variable | None:
        """Bind the variable of a loop over a range."""
        if (
            not isinstance(target, ast.Name)
            or not isinstance(iterable, ast.Call)
            or self.called_function(iterable) is not builtins.range
        ):
            self.remark_unknown_code(iterable)
            return None
        ends = [self.number(argument) for argument in iterable.args]
        variable = Variable(target.id, Role(), self.tick())
        if not ends or None in ends:
            return None
        start, end = (ends[0], ends[1]) if len(ends) > 1 else (self.constant(0, iterable), ends[0])
        assert start is not None
        assert end is not None
        for number in ends:
            self.use_as_number(number, iterable)  # type: ignore[arg-type]
        exact = start.constant is not None and end.constant is not None and len(ends) < 3
        self.cover(variable, start, end, iterable, exact=exact)
        number = Number(variable.role, min(start.low, end.low), max(start.high, end.high - 1), variable)
        if len(ends) < 3:
            number = Number(variable.role, start.low, end.high - 1, variable)
        self.flow.names[target.id] = Binding(number, variable.since)
        return variable

    def cover(self, variable: Variable, start: Number, end: Number, node: ast.expr, *, exact: bool) -> None:
        """Require that a loop variable takes all values if it stands for an id, a set of ids or a message."""
        counted = bag_counted_by(end)
        if start.constant == 0 and counted is not None:
            self.flow.messages |= {(variable, counted)}

        def fits(meaning: Meaning) -> bool:
            if start.constant == 0 and counted is not None and is_message(meaning, counted):
                return True
            return exact and is_closed(meaning, start.low, end.low - 1)

        self.defer(node, variable.role, fits, f"{code(node)} does not cover all values of {variable.name}, which is")

    def defer_order_check(self, loop: Loop, node: ast.AST) -> None:
        """Check at the end whether the order of a loop over ids matters."""
        source = self.frame.source

        def ask() -> None:
            kinds = kinds_in(loop.variable.role.meaning)
            reason = order_matters(loop) if kinds else None
            if reason is not None:
                text = f"the loop over {loop.variable.name} depends on the order of ids: {reason}"
                self.remark(node, text, tuple(sorted(kinds)), source)

        self.deferred.append(ask)

    # -- built-in functions

    def extreme(self, node: ast.Call) -> Value:
        """The functions `min` and `max`."""
        found = self.operands(node)
        for number in found:
            self.use_as_number(number, node)
        if not found or len(node.args) == 1:
            return self.remark_unknown_code(node)
        choose: Callable[..., float] = min if self.called_function(node) is min else max
        return plain_number(choose(n.low for n in found), choose(n.high for n in found))

    def range_of(self, node: ast.Call) -> Value:
        """The function `range`, as the right side of `in`."""
        for number in self.operands(node):
            self.use_as_number(number, node)
        return Table((plain_number(-inf, inf),))

    def absolute(self, node: ast.Call) -> Value:
        """The function `abs`."""
        for number in self.operands(node):
            self.use_as_number(number, node)
        return plain_number(0, inf)

    def same(self, node: ast.Call) -> Value:
        """The function `int`, which does not change the value."""
        found = self.operands(node)
        return found[0] if len(found) == 1 else UnknownValue()

    def as_bool(self, node: ast.Call) -> Value:
        """The function `bool`."""
        for argument in node.args:
            self.test(argument)
        return boolean()

    def length(self, node: ast.Call) -> Value:
        """The function `len`."""
        found = self.value(node.args[0]) if len(node.args) == 1 else Nothing()
        if isinstance(found, Place) and isinstance(found.shape, Vector):
            return self.constant(found.shape.length, node)
        if isinstance(found, Place) and isinstance(found.shape, Struct) and found.shape.is_counted:
            return self.load(found.shape.by_name["count"], (*found.path, COUNT), node)
        if isinstance(found, Table):
            return self.constant(len(found.items), node)
        return (
            found
            if isinstance(found, UnknownValue)
            else self.error(node, f"{code(node)}: {describe(found)} has no length")
        )

    # -- assignments

    def do_assign(self, node: ast.Assign) -> None:
        """An assignment to one or more targets."""
        for target in node.targets:
            self.assign(target, node.value)

    def do_annassign(self, node: ast.AnnAssign) -> None:
        """An assignment with a type annotation."""
        if node.value is not None:
            self.assign(node.target, node.value)

    def do_augassign(self, node: ast.AugAssign) -> None:
        """Treat x += y as x = x + y."""
        self.assign(node.target, ast.copy_location(ast.BinOp(node.target, node.op, node.value), node))

    def assign(self, target: ast.expr, expression: ast.expr) -> None:
        """Assign the value of an expression to a target."""
        start = len(self.effects)
        how = self.operation(target, expression)
        value = self.value(expression)
        if isinstance(target, ast.Tuple):
            items = value.items if isinstance(value, Table) else ()
            if len(items) != len(target.elts):
                self.remark_unknown_code(target)
            for one, item in zip(target.elts, items, strict=False):
                if isinstance(item, Place) and not isinstance(one, ast.Name):
                    text = (
                        "records are copied one after the other, which does not swap them: write an assignment for each"
                    )
                    self.error(target, text)
                self.store(one, item, None)
            return
        path = self.store(target, value, how)
        own = [e for e in self.effects[start:] if e.what == "read" and e.path == path]
        if (
            how is not None and own
        ):  # the operation reads the value that it updates, which does not make the order matter
            self.effects.remove(own[0])

    def operation(self, target: ast.expr, expression: ast.expr) -> str | None:
        """The operation by which an expression updates its target, if it commutes with itself."""
        operands: list[ast.expr] = []
        name: str | None = None
        if isinstance(expression, ast.BinOp):
            operands = [expression.left] if isinstance(expression.op, ast.Sub) else [expression.left, expression.right]
            name = OPERATIONS.get(type(expression.op))
        elif isinstance(expression, ast.BoolOp):
            operands, name = expression.values, OPERATIONS[type(expression.op)]
        elif isinstance(expression, ast.Call) and isinstance(expression.func, ast.Name):
            function = self.frame.source.value_of(expression.func.id)
            name = FUNCTIONS.get(function) if callable(function) else None
            operands = expression.args if function in (min, max) else expression.args[:1]
        text = ast.unparse(target)
        rest = [o for o in operands if ast.unparse(o) != text]
        if name is None or len(rest) == len(operands):
            return None
        return self.direction(target, expression) if name == "+" else name

    def direction(self, target: ast.expr, expression: ast.expr) -> str | None:
        """Whether a sum only increases or only decreases its target.

        Otherwise the order matters, because an intermediate result may be out of range.
        """
        if isinstance(target, ast.Name):
            return "+"
        assert isinstance(expression, ast.BinOp)
        other = expression.right if ast.unparse(expression.left) == ast.unparse(target) else expression.left
        effects = len(self.effects)
        change = self.number(other)
        del self.effects[effects:]
        if change is None or change.low < 0 < change.high:
            return None
        return "up" if (change.low >= 0) == isinstance(expression.op, ast.Add) else "down"

    def store(self, target: ast.expr, value: Value, how: str | None) -> Path | None:
        """Store a value. Returns the path of the place, if it is known."""
        if isinstance(target, ast.Name):
            old, path = self.flow.names.get(target.id), (self.frame.names, target.id)
            if old is not None and is_of_another_kind(old.value, value):
                text = f"{target.id} is {describe(old.value)} before, and gets {describe(value)}: use another name"
                self.error(target, text)
            since = old.since if how is not None and old is not None else self.tick()
            self.flow.names[target.id] = Binding(value, since)
            self.note(target, "write", path, loop_invariant_term(value, self.clock + 1) if how is None else how)
            return path
        found = self.field(target) if isinstance(target, ast.Attribute) else None
        if isinstance(target, ast.Subscript):
            element = self.element(target)
            found = element if isinstance(element, tuple) else UnknownValue()
        if found is None:
            self.remark_unknown_code(target)
        if found is None or isinstance(found, UnknownValue) or isinstance(value, UnknownValue):
            return None
        self.store_into(found[0], found[1], value, target)
        self.note(target, "write", found[1], loop_invariant_term(value, self.clock + 1) if how is None else how)
        return found[1]

    def store_into(self, shape: Shape, path: Path, value: Value, node: ast.expr) -> None:
        """Check that a field or an element accepts a value."""
        if isinstance(shape, Scalar) and isinstance(value, Number):
            self.use_alike(value, Number(role_of(shape, self.kinds), 0, 0, None), node)
            if not (shape.low <= value.low and value.high <= shape.high):
                self.note(node, "finding")
                self.flow.wide |= {field_name(path)}
        elif not isinstance(shape, Scalar) and isinstance(value, Place) and same_shape(shape, value.shape):
            self.match(shape, value.shape, node)
            self.note(node, "read", value.path)
        elif isinstance(shape, Struct) and shape.is_optional and isinstance(value, Place):
            self.store_into(shape.slots.element, path, value, node)
        elif isinstance(shape, Struct) and isinstance(value, Place) and is_optional(value):
            self.store_into(shape, path, self.content(value, node), node)
        elif not (isinstance(shape, Struct) and shape.is_optional and is_none(value)):
            takes = "a number" if isinstance(shape, Scalar) else describe(Place(shape, path))
            self.error(node, f"{code(node)} holds {takes}, but gets {describe(value)}")

    # -- statements

    reachable = True
    """Whether the control flow can reach the current statement."""

    def walk_body(self, source: Source) -> None:
        """Follow the statements of the current call."""
        self.reachable = True
        self.block(source.body)
        returns = self.frame.returns
        if self.reachable:
            lenient = self.may_return_nothing and len(self.frames) == 1
            if not lenient and any(not isinstance(value, Nothing | UnknownValue) for value, _ in returns):
                last = source.body[-1]
                self.error(last, "a path ends here without a return; end it with `return True` or `return False`")
            else:
                returns.append((Nothing(), self.flow))
        self.reachable = True

    def block(self, statements: Sequence[ast.stmt]) -> None:
        """Follow statements as far as they can be reached."""
        for position, statement in enumerate(statements):
            if not self.reachable:
                return
            if isinstance(statement, ast.Assign):
                self.filled[id(statement.value)] = frozenset(fields_set_after(statement, statements[position + 1 :]))
            visit = getattr(self, f"do_{type(statement).__name__.lower()}", self.do_other)
            visit(statement)

    def do_other(self, node: ast.stmt) -> None:
        """A statement that the spec language does not have, or `pass`."""
        if not isinstance(node, ast.Pass):
            self.frame.returns.append((self.remark_unknown_code(node), self.flow))

    def do_expr(self, node: ast.Expr) -> None:
        """An expression statement, which is a call or a docstring."""
        if isinstance(node.value, ast.Call):
            self.value(node.value)
        elif not isinstance(node.value, ast.Constant):
            hint = "; to store a value write =" if isinstance(node.value, ast.Compare) else ""
            self.error(node, f"{code(node)} has no effect{hint}")

    def do_assert(self, node: ast.Assert) -> None:
        """An assertion, whose condition holds afterwards."""
        self.test(node.test)
        self.note(node, "finding")
        self.assume(node.test, holds=True)
        self.reachable = not (isinstance(node.test, ast.Constant) and not node.test.value)

    def do_return(self, node: ast.Return) -> None:
        """A return."""
        is_bare = node.value is None or (isinstance(node.value, ast.Constant) and node.value.value is None)
        value: Value = Nothing() if is_bare or node.value is None else self.value(node.value)
        self.frame.returns.append((value, self.flow))
        for loop in self.frame.loops:
            loop.exits.append(loop_invariant_term(value, loop.variable.since))
            loop.rolled_back = self.frame.rolled_back
        self.reachable = False

    # -- branches

    def do_if(self, node: ast.If) -> None:
        """An `if` with its two branches."""
        self.test(node.test)
        start, ends = self.flow, []
        for branch, holds in ((node.body, True), (node.orelse, False)):
            self.flow, self.reachable = start.copy(), True
            self.assume(node.test, holds=holds)
            self.block(branch)
            ends += [self.flow] if self.reachable else []
        self.reachable = bool(ends)
        self.flow = self.merge_flows(ends, node) if ends else start

    def merge_flows(self, flows: Sequence[Flow], node: ast.AST) -> Flow:
        """What is known where several paths meet."""
        result = flows[0]
        for other in flows[1:]:
            version = result.version if result.version == other.version else self.tick()
            facts = {
                term: (min(known[0], other.facts[term][0]), max(known[1], other.facts[term][1]))
                for term, known in result.facts.items()
                if term in other.facts
            }
            names = other.names | result.names
            for name in result.names.keys() & other.names.keys():
                names[name] = self.merge_bindings(result.names[name], other.names[name], node)
            messages, wide = result.messages & other.messages, result.wide | other.wide
            result = Flow(names, facts, messages, version, wide)
        return result

    def merge_bindings(self, one: Binding, two: Binding, node: ast.AST) -> Binding:
        """The value of a local variable that was assigned on one of two paths."""
        if one == two:
            return one
        return Binding(self.either(one.value, two.value, node), min(one.since, two.since), one.left_by | two.left_by)

    # -- loops

    def do_for(self, node: ast.For) -> None:
        """A loop. It is followed until nothing new is known at its start."""
        start = self.flow
        for turn in range(1, TURNS_MAX + 1):
            effects = len(self.effects)
            self.flow, self.reachable = start.copy(), True
            variable = self.variable(node.target, node.iter)
            if variable is None:
                return
            head = self.flow.copy()
            loop = Loop(variable, quantifier=False)
            end = self.turn(loop, node)
            loop.effects = self.effects[effects:]
            merged = head if end is None else self.merge_flows([head, end], node)
            if turn == TURNS_MAX or is_stable(head, merged, first=turn == 1):
                break
            del self.effects[effects:]
            start = widen(head, merged) if turn == TURNS_MAX - 1 else merged
        self.defer_order_check(loop, node)
        self.flow, self.reachable = merged, True
        self.leave(loop)

    def turn(self, loop: Loop, node: ast.For) -> Flow | None:
        """Follow one iteration. Returns what is known at its end, or None if it always returns."""
        self.frame.loops.append(loop)
        self.block(node.body)
        self.frame.loops.pop()
        ends = [*loop.ends, *([self.flow] if self.reachable else [])]
        return self.merge_flows(ends, node) if ends else None

    def do_continue(self, _node: ast.Continue) -> None:
        """The end of an iteration."""
        self.frame.loops[-1].ends.append(self.flow)
        self.reachable = False

    def do_break(self, _node: ast.Break) -> None:
        """The end of a loop. Which iteration gets here first depends on their order."""
        self.frame.loops[-1].exits.append(None)
        self.frame.loops[-1].ends.append(self.flow)
        self.reachable = False

    def leave(self, loop: Loop) -> None:
        """Mark the locals that were assigned in the last iteration."""
        for name, binding in self.flow.names.items():
            if self.depends_on_turn(loop, name):
                self.flow.names[name] = replace(binding, left_by=binding.left_by | {loop.variable})

    def depends_on_turn(self, loop: Loop, name: str) -> bool:
        """Whether the value of a local variable after a loop may depend on which iteration was the last."""
        place = (self.frame.names, name)
        hows = {e.how for e in loop.effects if e.what == "write" and e.path == place}
        how = next(iter(hows), None)
        if not hows:
            return name == loop.variable.name
        return len(hows) > 1 or how is None or (isinstance(how, Variable) and how.since >= loop.variable.since)


def code(node: ast.AST) -> str:
    """A part of the code, shortened for a message."""
    text = ast.unparse(node).split("\n", maxsplit=1)[0]
    return text if len(text) <= 60 else f"{text[:57]}..."


def describe(value: Value) -> str:
    """The type of a value, for a message."""
    if isinstance(value, Place):
        return describe_place(value.shape)
    return "a tuple" if isinstance(value, Table) else "nothing" if isinstance(value, Nothing) else "a number"


def describe_place(shape: Struct | Vector) -> str:
    """The type of a record or an array, for a message."""
    if isinstance(shape, Struct):
        return f"a record of type {shape.name}"
    element = shape.element
    elements = "numbers" if isinstance(element, Scalar) else "arrays"
    if isinstance(element, Struct):
        elements = f"{element.name} records"
    return f"an array of {shape.length} {elements}"


def same_shape(one: Shape, two: Shape) -> bool:
    """Whether two records or arrays have the same type, so that they can be assigned and compared."""
    if isinstance(one, Struct) and isinstance(two, Struct):
        is_alike = one.record is two.record and one.name == two.name
        return is_alike and (not one.is_counted or same_shape(one.slots, two.slots))
    if isinstance(one, Vector) and isinstance(two, Vector):
        return one.length == two.length and same_shape(one.element, two.element)
    return isinstance(one, Scalar) and isinstance(two, Scalar)


def is_optional(value: Value) -> bool:
    """Whether a value is a `Maybe` of a record."""
    return isinstance(value, Place) and isinstance(value.shape, Struct) and value.shape.is_optional


def is_none(value: Value) -> bool:
    """Whether a value is the constant NONE."""
    return isinstance(value, Number) and value.constant == NONE


def record_in(optional: Place) -> Place:
    """The record of a `Maybe`."""
    assert isinstance(optional.shape, Struct)
    return Place(cast("Struct", optional.shape.slots.element), (*optional.path, "items", 0))


def optional_and_other(left: Value, right: Value) -> tuple[Place, Value] | None:
    """Two values of which exactly one is a `Maybe` of a record, with that one first."""
    if is_optional(left) == is_optional(right):
        return None
    return (cast("Place", left), right) if is_optional(left) else (cast("Place", right), left)


def describe_missing_field(struct: Struct, name: str) -> str:
    """An error message for a field that does not exist."""
    near = get_close_matches(name, struct.by_name, 1)
    there = f"did you mean {near[0]!r}?" if near else f"it has {', '.join(struct.by_name) or 'none'}"
    return f"{struct.name} has no field {name!r}; {there}"


def is_pair(node: ast.Compare) -> bool:
    """Whether a comparison has exactly two operands, which are not tuples."""
    return len(node.ops) == 1 and not isinstance(node.left, ast.Tuple)


def bag_counted_by(number: Number) -> Path | None:
    """The path of the bag whose count a number is, if it is one."""
    path = number.term[0] if isinstance(number.term, tuple) else None
    return path[:-1] if isinstance(path, tuple) and path[-1] == COUNT else None


Primitive = Callable[[TypedWalk, ast.Call], Value]
PRIMITIVES: dict[object, Primitive] = {
    language.contains: TypedWalk.contains,
    language.insert: TypedWalk.insert,
    language.remove: TypedWalk.remove,
    language.is_subset: TypedWalk.is_subset,
    language.count: TypedWalk.count,
    language.is_full: TypedWalk.is_full,
    language.add: TypedWalk.add,
    language.take: TypedWalk.take,
    language.enabled: TypedWalk.enabled,
    language.append: TypedWalk.append,
    language.truncate: TypedWalk.truncate,
    builtins.min: TypedWalk.extreme,
    builtins.max: TypedWalk.extreme,
    builtins.range: TypedWalk.range_of,
    builtins.abs: TypedWalk.absolute,
    builtins.int: TypedWalk.same,
    builtins.bool: TypedWalk.as_bool,
    builtins.len: TypedWalk.length,
}


def is_of_another_kind(old: Value, new: Value) -> bool:
    """Whether one is a number and the other a record or an array, or they are records or arrays of different types."""
    if isinstance(old, Place) and isinstance(new, Place):
        return not same_shape(old.shape, new.shape)
    return {type(old), type(new)} == {Number, Place}


def loop_invariant_term(value: Value, since: int) -> Hashable:
    """A term for a value that is the same in each iteration of a loop that began at `since`, or None."""
    if isinstance(value, Number) and value.constant is not None:
        return value.constant
    if isinstance(value, Number) and isinstance(value.term, Variable) and value.term.since < since:
        return value.term
    return "nothing" if isinstance(value, Nothing) else None


def fields_set_after(statement: ast.Assign, following: Iterable[ast.stmt]) -> Iterator[str]:
    """The fields of a new record that the following statements set, before the record is read."""
    name = ast.unparse(statement.targets[0])
    for later in following:
        if not isinstance(later, ast.Assign):
            return
        target = later.targets[0]
        places = target.elts if isinstance(target, ast.Tuple) else [target]
        fields = [p.attr for p in places if isinstance(p, ast.Attribute) and ast.unparse(p.value) == name]
        is_read = any(isinstance(n, ast.Name) and n.id == name for n in ast.walk(later.value))
        if is_read or len(fields) != len(places):
            return
        yield from fields


def is_stable(head: Flow, merged: Flow, *, first: bool) -> bool:
    """Whether an iteration adds nothing to what is known at the start of the loop."""
    same_state = head.version == merged.version or not first
    same_facts = (head.messages, head.wide) == (merged.messages, merged.wide)
    return same_state and same_facts and head.names.keys() == merged.names.keys() and all(
        is_same(binding, merged.names[name]) for name, binding in head.names.items()
    )  # fmt: skip


def is_same(one: Binding, two: Binding) -> bool:
    """Whether the same is known of a local variable at two points."""
    if (one.since, one.left_by) != (two.since, two.left_by):
        return False
    if isinstance(one.value, Number) and isinstance(two.value, Number):
        return (one.value.low, one.value.high) == (two.value.low, two.value.high)
    return one.value is two.value or (
        isinstance(one.value, Place) and isinstance(two.value, Place) and one.value.path == two.value.path
    )


def widen(head: Flow, merged: Flow) -> Flow:
    """Give up the ranges of numbers that grow from one iteration to the next."""
    result = merged.copy()
    for name, binding in merged.names.items():
        if isinstance(binding.value, Number) and not (name in head.names and is_same(head.names[name], binding)):
            value = replace(binding.value, low=-inf, high=inf, term=object())
            result.names[name] = replace(binding, value=value)
    return result
