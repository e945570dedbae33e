"""The syntax tree of a user's function. Its bytecode differs between versions of Python, and has no small numbers."""

import ast
import linecache
from collections.abc import Iterator
from functools import lru_cache
from types import FunctionType
from typing import Final

Definition = ast.FunctionDef | ast.Lambda
NEVER_RUN: Final = frozenset({"annotation", "returns", "type_params"})


def definitions_of(function: FunctionType) -> list[Definition]:
    """A line may have several lambdas. Without a source file, the list is empty."""
    code = function.__code__
    source = "".join(linecache.getlines(code.co_filename, function.__globals__))
    return functions_by_line(source).get(code.co_firstlineno, [])


@lru_cache(maxsize=32)
def functions_by_line(source: str) -> dict[int, list[Definition]]:
    functions: dict[int, list[Definition]] = {}
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, Definition):
            first_line = min(part.lineno for part in (node, *getattr(node, "decorator_list", ())))
            functions.setdefault(first_line, []).append(node)
    return functions


def nodes_run_by(definition: Definition) -> Iterator[ast.AST]:
    """The nodes of a function's body, without annotations."""
    unread: list[ast.AST] = [definition.body] if isinstance(definition, ast.Lambda) else [*definition.body]
    for node in unread:
        yield node
        for field, value in ast.iter_fields(node):
            children = value if isinstance(value, list) else [value]
            unread += (child for child in children if isinstance(child, ast.AST) and field not in NEVER_RUN)


def imported_by(node: ast.AST) -> list[str]:
    """The modules that a statement imports. The name of a relative one begins with a dot."""
    match node:
        case ast.Import(aliases):
            return [name for alias in aliases for name in (alias.name, alias.name.partition(".")[0])]
        case ast.ImportFrom(module, _, level):
            return ["." * level + (module or "")]
    return []
