"""Finds the values among which a line of a spec looks a bound up, as in `size in {1, 2}` or `{3: 2}.get(size)`.

A set or a dict asks only for the hash of the bound, so the bound can't see the numbers to which it is compared. They
are read from the syntax tree of the line instead. Only the forms and the types of tables that are named here are
understood, since any other one might compare the bound with a number that nobody has seen.
"""

import ast
import linecache
from collections import ChainMap, Counter, OrderedDict, defaultdict
from collections.abc import Iterable, Iterator
from functools import cache, lru_cache
from inspect import getattr_static
from itertools import islice
from types import FrameType, MappingProxyType
from typing import Any, Final

from logproof.specs.language.lazy_names import MISSING, resolved

TABLES: Final = frozenset(
    {dict, frozendict, set, frozenset, defaultdict, OrderedDict, Counter, ChainMap, MappingProxyType, type({}.keys())}
)
"""Only these very classes count, because a subclass may look for other keys than it lists."""
CACHED_FUNCTION: Final = type(cache(len))


class UnknownLookup(Exception):
    """The line does something with the hash that is not understood."""


def compared_values(frame: FrameType) -> list[object]:
    """All keys that take part in the lookup that a frame is evaluating, also those within tuples.

    Raises UnknownLookup.
    """
    names = Names(frame)
    nodes = nodes_in("".join(linecache.getlines(frame.f_code.co_filename, frame.f_globals)))
    position = next(islice(frame.f_code.co_positions(), frame.f_lasti // 2, None))
    for node in nodes:
        if isinstance(node, ast.Call) and is_at(node, position) and names.is_cached_function(node.func):
            return []  # it only repeats a call
        if (lookup := table_and_key(node)) is None:
            continue
        table, key = lookup
        if is_at(node, position):
            return list(flattened(names.keys_of(table)))
        if is_at(table, position):  # the bound is a key of a table that is written on this line
            return list(flattened([*names.keys_of(table), names.value_of(key)]))
    raise UnknownLookup


@lru_cache(maxsize=8)
def nodes_in(source: str) -> tuple[ast.expr, ...]:
    return tuple(node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.expr))


def is_at(node: ast.expr, position: tuple[int | None, ...]) -> bool:
    """Whether an instruction evaluates a node. The call of a method begins on the line of the method's name."""
    if isinstance(node, ast.Call):
        return (node.end_lineno, node.end_col_offset) == position[1::2]
    return (node.lineno, node.end_lineno, node.col_offset, node.end_col_offset) == position


def table_and_key(node: ast.expr) -> tuple[ast.expr, ast.expr] | None:
    match node:
        case ast.Compare(key, [ast.In() | ast.NotIn()], [table]):
            return table, key
        case ast.Call(ast.Attribute(table, "get"), [key, *_]) | ast.Subscript(table, key, ast.Load()):
            return table, key
    return None


def flattened(keys: Iterable[object]) -> Iterator[object]:
    for key in keys:
        if isinstance(key, tuple | frozenset):
            yield from flattened(key)
        else:
            yield key


class Names:
    """Gives the values of plain expressions in a frame, without running any of the user's code."""

    def __init__(self, frame: FrameType) -> None:
        self._values = ChainMap(dict(frame.f_locals), frame.f_globals, frame.f_builtins)

    def is_cached_function(self, node: ast.expr) -> bool:
        try:
            return type(self.value_of(node)) is CACHED_FUNCTION
        except UnknownLookup:
            return False

    def keys_of(self, table: ast.expr) -> list[object]:
        match table:
            case ast.Set(keys) | ast.Dict(keys):
                return [self.value_of(key) for key in keys]
        value = self.value_of(table)
        if type(value) not in TABLES:
            raise UnknownLookup
        return list(value)

    def value_of(self, node: ast.expr | None) -> Any:
        match node:
            case ast.Constant(value):
                return value
            case ast.UnaryOp(ast.USub(), ast.Constant(int(value))):
                return -value
            case ast.Tuple(items):
                return tuple(map(self.value_of, items))
            case ast.Name(name) if name in self._values:
                return resolved(self._values[name])
            case ast.Attribute(owner, name):
                return resolved(getattr_static(self.value_of(owner), name, MISSING))  # a property is not run
        raise UnknownLookup
