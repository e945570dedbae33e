"""The symmetry check of expressions: the value of each, and what follows from a condition."""

from __future__ import annotations

import ast
import builtins
from collections.abc import Callable
from math import inf
from typing import Any

from logproof.checkers.explore.symmetry.abstract_state import (
    COUNT,
    MESSAGES,
    Binding,
    Number,
    Path,
    Place,
    Table,
    UnknownValue,
    Value,
    Variable,
    boolean,
    plain_number,
)
from logproof.checkers.explore.symmetry.loop_order import Effect, Loop
from logproof.checkers.explore.symmetry.ranges import bit, constant_result, result_range
from logproof.checkers.explore.symmetry.remarks import code, describe, describe_missing_field
from logproof.checkers.explore.symmetry.roles import Meaning, Role, Subset, is_closed, is_message
from logproof.checkers.explore.symmetry.values import (
    MIRRORED,
    PRESENT,
    bag_counted_by,
    compare,
    constant_number,
    constant_value,
    content_of,
    is_none,
    load,
    merge_values,
    optional_and_other,
    renamed_kinds,
    table_entry,
    use_as_index,
    use_as_slot,
)
from logproof.checkers.explore.symmetry.walk_state import Walk
from logproof.specs.language.schema import Shape, Struct, Vector

NEGATED: dict[type[ast.cmpop], type[ast.cmpop]] = {
    ast.Lt: ast.GtE, ast.GtE: ast.Lt, ast.Gt: ast.LtE, ast.LtE: ast.Gt, ast.Eq: ast.NotEq, ast.NotEq: ast.Eq,
}  # fmt: skip


def value_of(walk: Walk, node: ast.expr) -> Value:
    """The value of an expression."""
    visit = EXPRESSIONS.get(type(node))
    return walk.remark_unknown_code(node) if visit is None else visit(walk, node)


def number_of(walk: Walk, node: ast.expr) -> Number | None:
    """The value of an expression that must be a number. Otherwise an error is reported, and the result is None."""
    value = value_of(walk, node)
    if isinstance(value, Number):
        return value
    if not isinstance(value, UnknownValue):
        walk.error(node, f"{code(node)} is {describe(value)}, but must be a number")
    return None


def condition_of(walk: Walk, node: ast.expr) -> Number:
    """The value of a condition. It must not be an id, because the first id would count as false."""
    found = number_of(walk, node)
    if found is None:
        return boolean()
    walk.defer(
        node,
        found.role,
        lambda meaning: isinstance(meaning, Subset),
        f"{code(node)} is a condition, but its value is",
    )
    return found


def value_constant(walk: Walk, node: ast.Constant) -> Value:
    """An int or a bool."""
    return constant_number(walk, node.value, node) if isinstance(node.value, int) else walk.remark_unknown_code(node)


def value_name(walk: Walk, node: ast.Name) -> Value:
    """The value of a local variable, or of a name in the module."""
    binding = walk.flow.names.get(node.id)
    if binding is None:
        return constant_value(walk, walk.frame.source.value_of(node.id), node)
    walk.effects.append(Effect("read", (walk.frame.names, node.id), node.lineno, since=binding.since))
    for variable in binding.left_by:
        text = f"{node.id} was assigned in the last iteration of a loop over {variable.name}, which is"
        walk.defer(node, variable.role, lambda _: False, text)
    if isinstance(binding.value, UnknownValue) and binding.value.text:
        return walk.error(node, f"{node.id} {binding.value.text}")
    return walk.narrow(binding.value)


def value_tuple(walk: Walk, node: ast.Tuple) -> Value:
    """A tuple expression."""
    return Table(tuple(value_of(walk, element) for element in node.elts))


# --------------------------------------------------------------------------------------------------------------- places


def value_attribute(walk: Walk, node: ast.Attribute) -> Value:
    """The value of a field."""
    found = field_of(walk, node)
    return found if isinstance(found, UnknownValue) else load(walk, *found, node)


def field_of(walk: Walk, node: ast.Attribute) -> tuple[Shape, Path] | UnknownValue:
    """The type of a field and the path to it."""
    base = value_of(walk, node.value)
    if isinstance(base, UnknownValue):
        return base
    if not isinstance(base, Place) or isinstance(base.shape, Vector):
        hint = f"; index it first, as in {code(node.value)}[0].{node.attr}" if isinstance(base, Place) else ""
        return walk.error(node, f"{code(node.value)} is {describe(base)}, which has no field {node.attr!r}{hint}")
    if node.attr not in base.shape.by_name:
        base = content_of(walk, base, node)
    assert isinstance(base.shape, Struct)
    if node.attr not in base.shape.by_name:
        return walk.error(node, describe_missing_field(base.shape, node.attr))
    step = node.attr
    if base.shape.is_counted:
        if step != "count" and not (base.shape.is_bag and step == "items") and renamed_kinds(walk, base.shape):
            walk.remark_unknown_code(node)  # a blank slot has the first id
        step = COUNT if step == "count" else MESSAGES if base.shape.is_bag else step
    return base.shape.by_name[node.attr], (*base.path, step)


def value_subscript(walk: Walk, node: ast.Subscript) -> Value:
    """The value of an element of an array, a sequence, a bag or a constant tuple."""
    found = element_of(walk, node)
    return load(walk, *found, node) if isinstance(found, tuple) else found


def element_of(walk: Walk, node: ast.Subscript) -> tuple[Shape, Path] | Value:
    """The type of an element and the path to it. For a tuple, the element itself."""
    base, index = value_of(walk, node.value), number_of(walk, node.slice)
    if isinstance(base, UnknownValue) or index is None:
        return UnknownValue()
    if isinstance(base, Table):
        return table_entry(walk, base, index, node)
    if isinstance(base, Place) and isinstance(base.shape, Struct) and base.shape.is_counted:
        if (index.term, base.path) not in walk.flow.messages or index.low < 0:
            walk.note(node, "finding")
        use_as_slot(walk, base.shape, base.path, index, node)
        return base.shape.slots.element, (*base.path, MESSAGES if base.shape.is_bag else "items", index.term)
    if not isinstance(base, Place) or isinstance(base.shape, Struct):
        return walk.error(node, f"{code(node.value)} is {describe(base)}, which has no elements")
    if not (index.low >= 0 and index.high < base.shape.length):
        walk.note(node, "finding")
    use_as_index(walk, base.shape, base.path, index, node)
    return base.shape.element, (*base.path, index.term)


# ----------------------------------------------------------------------------------------------------------- conditions


def value_compare(walk: Walk, node: ast.Compare) -> Value:
    """A comparison, which may be chained."""
    version = walk.flow.version
    left = value_of(walk, node.left)
    walk.compared[id(node)] = pairs = []
    for operation, right_node in zip(node.ops, node.comparators, strict=True):
        right = value_of(walk, right_node)
        compare(walk, type(operation), left, right, node)
        pairs.append((type(operation), left, right))
        walk.compared_at[id(node)] = walk.flow.version if walk.flow.version == version else None
        left = right
    return boolean()


def value_boolop(walk: Walk, node: ast.BoolOp) -> Value:
    """An `and` or `or`. Each operand is evaluated only if the previous ones allow it."""
    facts, messages = walk.flow.facts, walk.flow.messages
    walk.flow.facts = dict(facts)
    result = condition_of(walk, node.values[0])
    for before, operand in zip(node.values, node.values[1:], strict=False):
        assume(walk, before, holds=isinstance(node.op, ast.And))
        found = condition_of(walk, operand)
        walk.use_alike(result, found, node)
        result = Number(result.role, min(result.low, found.low), max(result.high, found.high), object())
    walk.flow.facts, walk.flow.messages = facts, messages & walk.flow.messages
    return result


def value_ifexp(walk: Walk, node: ast.IfExp) -> Value:
    """A conditional expression."""
    condition_of(walk, node.test)
    facts, messages = walk.flow.facts, walk.flow.messages
    found = []
    for branch, holds in ((node.body, True), (node.orelse, False)):
        walk.flow.facts, walk.flow.messages = dict(facts), messages
        assume(walk, node.test, holds=holds)
        found.append(value_of(walk, branch))
    walk.flow.facts, walk.flow.messages = facts, messages & walk.flow.messages
    return merge_values(walk, found[0], found[1], node)


def assume(walk: Walk, node: ast.expr, *, holds: bool) -> None:
    """Record which ranges follow from a condition that holds, or does not hold."""
    if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
        assume(walk, node.operand, holds=not holds)
    elif isinstance(node, ast.BoolOp) and isinstance(node.op, ast.And) == holds:
        for operand in node.values:
            assume(walk, operand, holds=holds)
    elif isinstance(node, ast.Compare) and (holds or len(node.ops) == 1):
        for operation, left, right in walk.compared.get(id(node), ()):
            kind = operation if holds else NEGATED.get(operation)
            if isinstance(left, Number) and isinstance(right, Number) and kind in MIRRORED:
                restrict(walk, kind, left, right)
                restrict(walk, MIRRORED[kind], right, left)
            pair = optional_and_other(left, right) if kind is ast.NotEq else None
            if pair and is_none(pair[1]) and None not in pair[0].path:
                walk.flow.messages |= {((PRESENT, walk.compared_at[id(node)]), pair[0].path)}


def restrict(walk: Walk, operation: type[ast.cmpop], number: Number, other: Number) -> None:
    """Restrict the range of a number by a comparison with another one."""
    low, high = -inf, inf
    if operation in (ast.Lt, ast.LtE, ast.Eq):
        high = other.high - (operation is ast.Lt)
    if operation in (ast.Gt, ast.GtE, ast.Eq):
        low = other.low + (operation is ast.Gt)
    if operation is ast.NotEq and other.constant is not None:
        low = number.low + (number.low == other.constant)
        high = number.high - (number.high == other.constant)
    walk.flow.narrow(number.term, low, high)
    bag = bag_counted_by(other)
    if operation is ast.Lt and bag is not None:
        walk.flow.messages |= {(number.term, bag)}


# ----------------------------------------------------------------------------------------------------------- arithmetic


def value_unaryop(walk: Walk, node: ast.UnaryOp) -> Value:
    """`not`, a sign, or `~`, which is the complement of a set."""
    if isinstance(node.op, ast.Not):
        condition_of(walk, node.operand)
        return boolean()
    operand = number_of(walk, node.operand)
    if operand is None:
        return UnknownValue()
    if isinstance(node.op, ast.Invert):
        walk.use_as_bits(operand, node)
        return Number(operand.role, -operand.high - 1, -operand.low - 1, object())
    if operand.constant is not None:
        return constant_number(walk, -operand.constant if isinstance(node.op, ast.USub) else operand.constant, node)
    walk.use_as_number(operand, node)
    return plain_number(-operand.high, -operand.low) if isinstance(node.op, ast.USub) else operand


def value_binop(walk: Walk, node: ast.BinOp) -> Value:
    """Arithmetic on numbers. The operators `&`, `|` and `^` also work on sets, and `1 << id` is a set."""
    left, right, kind = number_of(walk, node.left), number_of(walk, node.right), type(node.op)
    if left is None or right is None:
        return UnknownValue()
    if left.constant is not None and right.constant is not None:
        result = constant_result(kind, left.constant, right.constant)
        if result is not None:
            return constant_number(walk, result, node)
    low, high = result_range(kind, (left.low, left.high), (right.low, right.high))
    if kind in (ast.BitAnd, ast.BitOr, ast.BitXor):
        walk.use_alike(left, right, node)
        walk.use_as_bits(left, node)
        return Number(left.role, low, high, object())
    if (kind in (ast.FloorDiv, ast.Mod) and right.low <= 0 <= right.high) or (
        kind in (ast.LShift, ast.RShift) and right.low < 0
    ):
        walk.note(node, "finding")
    if kind is ast.LShift and left.constant == 1:
        return Number(Role(Subset(right.role)), 1, bit(right.high), object())
    walk.use_as_number(left, node)
    walk.use_as_number(right, node)
    return plain_number(low, high)


# ---------------------------------------------------------------------------------------------------------- quantifiers


def value_quantifier(walk: Walk, node: ast.Call, generator: ast.GeneratorExp, function: object) -> Value:
    """`all`, `any`, `sum`, `min` or `max` over a generator expression."""
    outer, walk.flow = walk.flow, walk.flow.copy()
    starts: list[tuple[Loop, int]] = []
    for clause in generator.generators:
        variable = bind_variable(walk, clause.target, clause.iter)
        if variable is None:
            walk.flow = outer
            return UnknownValue()
        starts.append((Loop(variable, quantifier=function in (all, any)), len(walk.effects)))
        for condition in clause.ifs:
            condition_of(walk, condition)
            assume(walk, condition, holds=True)
    result = quantifier_result(walk, node, generator.elt, function)
    for loop, start in starts:
        loop.effects = walk.effects[start:]
        walk.defer_order_check(loop, node)
    outer.version, outer.wide = walk.flow.version, walk.flow.wide
    walk.flow = outer
    return result


def quantifier_result(walk: Walk, node: ast.Call, element: ast.expr, function: object) -> Value:
    """The result of a quantifier for its elements."""
    if function in (all, any):
        condition_of(walk, element)
        return boolean()
    if function not in (sum, min, max):
        return walk.remark_unknown_code(node)
    found = [number_of(walk, element), *(number_of(walk, k.value) for k in node.keywords)]
    if function is not sum and len(found) == 1:
        walk.note(node, "finding")  # the range may be empty
    numbers = [number for number in found if number is not None]
    for number in numbers:
        walk.use_as_number(number, node)
    if function is sum or not numbers:
        return plain_number(-inf, inf)
    return plain_number(min(n.low for n in numbers), max(n.high for n in numbers))


def bind_variable(walk: Walk, target: ast.expr, iterable: ast.expr) -> Variable | None:
    """Bind the variable of a loop over a range."""
    if (
        not isinstance(target, ast.Name)
        or not isinstance(iterable, ast.Call)
        or called_function(walk, iterable) is not builtins.range
    ):
        walk.remark_unknown_code(iterable)
        return None
    ends = [number_of(walk, argument) for argument in iterable.args]
    variable = Variable(target.id, Role(), walk.tick())
    if not ends or None in ends:
        return None
    start, end = (ends[0], ends[1]) if len(ends) > 1 else (constant_number(walk, 0, iterable), ends[0])
    assert start is not None
    assert end is not None
    for number in ends:
        walk.use_as_number(number, iterable)  # type: ignore[arg-type]
    require_all_values(walk, variable, start, end, iterable)
    number = Number(variable.role, min(start.low, end.low), max(start.high, end.high - 1), variable)
    if len(ends) < 3:
        number = Number(variable.role, start.low, end.high - 1, variable)
    walk.flow.names[target.id] = Binding(number, variable.since)
    return variable


def require_all_values(walk: Walk, variable: Variable, start: Number, end: Number, node: ast.Call) -> None:
    """Require that a loop variable takes all values if it stands for an id, a set of ids or a message."""
    exact = start.constant is not None and end.constant is not None and len(node.args) < 3
    counted = bag_counted_by(end)
    if start.constant == 0 and counted is not None:
        walk.flow.messages |= {(variable, counted)}

    def fits(meaning: Meaning) -> bool:
        if start.constant == 0 and counted is not None and is_message(meaning, counted):
            return True
        return exact and is_closed(meaning, start.low, end.low - 1)

    walk.defer(node, variable.role, fits, f"{code(node)} does not cover all values of {variable.name}, which is")


def called_function(walk: Walk, node: ast.Call) -> object:
    """The function that is called, or None if the name is not defined in the module."""
    is_name = isinstance(node.func, ast.Name) and node.func.id not in walk.flow.names
    return walk.frame.source.value_of(node.func.id) if is_name else None  # type: ignore[attr-defined]


EXPRESSIONS: dict[type[ast.expr], Callable[[Walk, Any], Value]] = {
    ast.Constant: value_constant,
    ast.Name: value_name,
    ast.Tuple: value_tuple,
    ast.Attribute: value_attribute,
    ast.Subscript: value_subscript,
    ast.Compare: value_compare,
    ast.BoolOp: value_boolop,
    ast.IfExp: value_ifexp,
    ast.UnaryOp: value_unaryop,
    ast.BinOp: value_binop,
    ast.Call: lambda walk, node: walk.follow_call(walk, node),
}
