"""Tells whether a test reads a result in order to assert something about it, or only to print or to store it."""

import ast
import linecache
import sys
from collections.abc import Iterator
from functools import lru_cache
from types import FrameType
from typing import NamedTuple


class Uses(NamedTuple):
    """The lines of a file whose values go into an assertion, and those whose values go to the caller."""

    asserted: frozenset[int]
    returned: frozenset[int]


def is_asserted() -> bool:
    """Whether the value that the innermost caller outside logproof gets goes into an assertion.

    It may get there through variables and through `return`. A line without a source file is no assertion.
    """
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and str(frame.f_globals.get("__name__")).startswith("logproof."):
        frame = frame.f_back
    while frame is not None:
        if frame.f_globals.get("__name__") == "unittest.case":
            return frame.f_code.co_name.lstrip("_").lower().startswith(("assert", "baseassert"))
        uses = uses_in("".join(linecache.getlines(frame.f_code.co_filename, frame.f_globals)))
        if frame.f_lineno in uses.asserted:
            return True
        frame = frame.f_back if frame.f_lineno in uses.returned else None
    return False


@lru_cache(maxsize=16)
def uses_in(source: str) -> Uses:
    tree = ast.parse(source)
    asserted = set[int]()
    returned = set[int]()
    for scope in (tree, *(node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef))):
        nodes = list(nodes_of(scope))
        asserted.update(lines_that_reach(list(filter(None, map(asserted_by, nodes))), nodes))
        returned.update(lines_that_reach([node for node in nodes if isinstance(node, ast.Return)], nodes))
    return Uses(frozenset(asserted), frozenset(returned))


def nodes_of(scope: ast.AST) -> Iterator[ast.AST]:
    """All nodes within a module or a function, but none of the functions that it defines."""
    for child in ast.iter_child_nodes(scope):
        if not isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef):
            yield child
            yield from nodes_of(child)


def asserted_by(node: ast.AST) -> ast.expr | None:
    """The condition of an `assert`, or a call such as `self.assertEqual(...)`."""
    match node:
        case ast.Assert(condition):
            return condition
        case ast.Call(ast.Attribute(ast.Name("self"), name)) if name.startswith("assert"):
            return node
    return None


def lines_that_reach(ends: list[ast.expr] | list[ast.Return], nodes: list[ast.AST]) -> Iterator[int]:
    """The lines of some nodes, and of all assignments to the variables from which these get their values."""
    assignments = [node for node in nodes if isinstance(node, ast.Assign | ast.AnnAssign | ast.NamedExpr)]
    reached: list[ast.expr | ast.stmt] = list(ends)
    while reached:
        node = reached.pop()
        yield from range(node.lineno, (node.end_lineno or node.lineno) + 1)
        read = names_in(node, ast.Load)
        reached += (one for one in assignments if read & names_in(one, ast.Store))
        assignments = [one for one in assignments if one not in reached]


def names_in(node: ast.AST, context: type[ast.expr_context]) -> set[str]:
    return {one.id for one in ast.walk(node) if isinstance(one, ast.Name) and isinstance(one.ctx, context)}
