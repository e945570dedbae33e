"""Decides whether a user's code treats a symbolic number as it treats an int.

A test of a type or of identity tells the two apart, and a handler of errors hides that an operation has failed. So the
code may have only the syntax, the built-in functions and the modules that are listed here. Anything else stops a proof.
"""

import ast
import builtins
import sys
from collections.abc import Iterator
from enum import Enum
from pathlib import Path
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Final

from logproof.specs.language.rebinding import names_read
from logproof.systems.assignors.assignor_function.reachable_code import (
    is_standard,
    is_written,
    reachable_values,
)
from logproof.systems.assignors.assignor_function.syntax import definitions_of, imported_by, nodes_run_by

SYNTAX: Final = (
    ast.FunctionDef, ast.Lambda, ast.arguments, ast.arg, ast.Return, ast.Assign, ast.AugAssign, ast.AnnAssign,
    ast.Delete, ast.For, ast.While, ast.If, ast.Raise, ast.Assert, ast.Global, ast.Nonlocal, ast.Expr, ast.Pass,
    ast.Break, ast.Continue, ast.BoolOp, ast.NamedExpr, ast.BinOp, ast.UnaryOp, ast.IfExp, ast.Dict, ast.Set, ast.List,
    ast.Tuple, ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp, ast.comprehension, ast.Yield, ast.YieldFrom,
    ast.Compare, ast.Call, ast.keyword, ast.JoinedStr, ast.FormattedValue, ast.Constant, ast.Attribute, ast.Subscript,
    ast.Starred, ast.Name, ast.Slice, ast.Match, ast.match_case, ast.MatchValue, ast.MatchSequence, ast.MatchMapping,
    ast.Import, ast.ImportFrom, ast.alias,
    ast.MatchStar, ast.MatchAs, ast.MatchOr, ast.operator, ast.unaryop, ast.boolop, ast.cmpop, ast.expr_context,
)  # fmt: skip
SPECIAL_ATTRIBUTES: Final = frozenset({"__init__", "__name__", "__getitem__", "__contains__", "__next__", "__new__"})
BUILT_IN: Final = frozenset({
    "abs", "all", "any", "bool", "bytearray", "bytes", "chr", "dict", "divmod", "enumerate", "filter", "float",
    "format", "frozendict", "frozenset", "hash", "int", "iter", "len", "list", "map", "max", "min", "next", "object",
    "ord", "pow", "print", "range", "repr", "reversed", "round", "set", "slice", "sorted", "str", "sum", "super",
    "tuple", "zip", "NotImplemented",
})  # fmt: skip
"""Besides the classes of errors."""
MODULES: Final = frozenset({
    "abc", "array", "binascii", "bisect", "collections", "copy", "dataclasses", "enum", "functools", "hashlib", "heapq",
    "itertools", "logging", "math", "operator", "random", "re", "string", "struct", "types", "typing", "zlib",
})  # fmt: skip
"""Each also stands for its part in C, such as `_heapq`."""
OF_OPERATOR: Final = frozenset({
    "add", "sub", "mul", "floordiv", "mod", "neg", "eq", "ne", "lt", "le", "gt", "ge", "not_", "and_", "or_",
    "contains", "getitem", "itemgetter", "attrgetter",
})  # fmt: skip
OF_FUNCTOOLS: Final = frozenset({
    "cache", "lru_cache", "_lru_cache_wrapper", "_lru_list_elem", "cached_property", "cmp_to_key", "KeyWrapper",
    "CacheInfo", "partial", "reduce", "wraps",
})  # fmt: skip
ONLY: Final = {"operator": OF_OPERATOR, "functools": OF_FUNCTOOLS}
"""These modules also have tests of identity and of types."""


def unknown_construct(function: object) -> str | None:
    """The first place that a function can reach and that is not known to be harmless, with what it does there."""
    for value, reader in reachable_values(function):
        if isinstance(value, FunctionType) and is_written(value):
            for line, problem in problems_in(value):
                return f"{Path(value.__code__.co_filename).name}:{line} {problem}"
        elif name := unknown_name(value):
            return f"{place_of(reader)} uses {name}"
    return None


def place_of(function: FunctionType | None) -> str:
    if function is None:
        return "the assignor"
    return f"{Path(function.__code__.co_filename).name}:{function.__code__.co_firstlineno}"


def unknown_name(value: object) -> str | None:
    """The name of a value that is neither the user's own Python code, nor listed here."""
    if isinstance(value, ModuleType):
        is_known = not is_standard(value.__name__) or top_of(value.__name__) in MODULES
        return None if is_known else f"the module {value.__name__}"
    code = value if isinstance(value, type | FunctionType | BuiltinFunctionType) else type(value)
    module = top_of(code.__module__ or "builtins")
    name = code.__qualname__.partition(".")[0]
    if module == "builtins":
        is_known = code is not value or is_known_built_in(code)
    elif is_standard(module):
        is_known = module in MODULES and name in ONLY.get(module, (name,))
    else:
        is_known = isinstance(code, FunctionType) or not is_compiled(code)
    return None if is_known else f"{module}.{code.__qualname__}".removeprefix("builtins.")


def top_of(module: str) -> str:
    top = module.partition(".")[0]
    return top.lstrip("_") if is_standard(top) else top


def is_compiled(code: type | BuiltinFunctionType) -> bool:
    """Whether a class or a function comes from an extension, whose code can't be read."""
    return not isinstance(code, type) or not ("__firstlineno__" in vars(code) or issubclass(code, tuple | Enum))


def is_known_built_in(value: object) -> bool:
    """Whether it is a listed function, a class of errors, or an ordinary method such as `TABLE.get`."""
    if isinstance(value, BuiltinFunctionType) and value.__self__ is not builtins:
        return not value.__name__.startswith("__") or value.__name__ in SPECIAL_ATTRIBUTES
    is_error = isinstance(value, type) and issubclass(value, BaseException)
    return is_error or any(value is getattr(builtins, name) for name in BUILT_IN)


def problems_in(function: FunctionType) -> Iterator[tuple[int, str]]:
    """Each line of a function that has something unknown, with what that is."""
    definitions = definitions_of(function)
    built_in = {name for name, *_ in names_read(function.__code__)}.intersection(vars(builtins))
    built_in.difference_update(function.__globals__, function.__code__.co_freevars)
    if not definitions:
        yield function.__code__.co_firstlineno, "is no plain function in a source file"
    for definition in definitions:
        for node in nodes_run_by(definition):
            if problem := problem_of(node, built_in):
                yield getattr(node, "lineno", definition.lineno), problem


def problem_of(node: ast.AST, built_in: set[str]) -> str | None:
    """`built_in` has the names that stand for Python's own in the function. A variable may be called `id`."""
    match node:
        case ast.Compare(_, operators, operands):
            pairs = zip(operators, operands, strict=True)
            others = (operand for operator, operand in pairs if isinstance(operator, ast.Is | ast.IsNot))
            return "tests for identity" if any(ast.unparse(other) != "None" for other in others) else None
        case ast.Name(name, ast.Load()) if name in built_in:
            return None if is_known_built_in(vars(builtins)[name]) else f"uses {name}"
        case ast.Attribute(attr=name) if name.startswith("__") and name.endswith("__"):
            return None if name in SPECIAL_ATTRIBUTES else f"uses {name}"
        case ast.Import() | ast.ImportFrom() if not all(name in sys.modules for name in imported_by(node)):
            return "has an import that belongs at the top of its file"
        case ast.Try() | ast.TryStar() | ast.With():
            return "may catch errors"
    is_known = isinstance(node, SYNTAX) or (isinstance(node, ast.MatchSingleton) and node.value is None)
    return None if is_known else f"has the syntax {type(node).__name__}"
