"""Finds statements that look as if they changed the state, but only compute a value that nobody uses.

A set is a number, so `insert(s.holders, client)` returns a new set and changes nothing. A spec with such a statement
does less than its author thinks, and its properties hold for the wrong reason.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

from logproof.checkers.explore.translation.purity import called_source
from logproof.checkers.explore.translation.source import Source
from logproof.specs.language import insert, remove


def unused_results(source: Source) -> Iterator[tuple[ast.AST, str]]:
    """Each such statement of a function that is in the spec language, with what to write instead."""
    body = ast.Module(list(source.body), [])
    for node in ast.walk(body):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call) and only_computes(source, node.value):
            yield node, f"the result of {ast.unparse(node.value)} is not used: {advice(source, node.value)}"
        elif isinstance(node, ast.Assign) and is_new_set(source, node.value):
            local = node.targets[0]
            if isinstance(local, ast.Name) and not is_read_later(body, node, local.id):
                yield node, f"{local.id} is a copy of a set, and is never read again: assign it to a field of the state"


def only_computes(source: Source, call: ast.Call) -> bool:
    """Whether a call has a result, and no store or assertion for which it might be a statement."""
    callee = called_source(source, call)
    nodes = (n for statement in (callee.body if callee else ()) for n in ast.walk(statement))
    has_result = any(isinstance(n, ast.Return) and n.value is not None for n in nodes)
    return is_new_set(source, call) or (has_result and not has_effect(source, call))


def has_effect(source: Source, code: ast.AST) -> bool:
    """Whether a piece of a function has a store or an assertion, also in a function that it calls."""
    for node in ast.walk(code):
        callee = called_source(source, node) if isinstance(node, ast.Call) else None
        is_store = isinstance(node, ast.Attribute | ast.Subscript) and isinstance(node.ctx, ast.Store)
        if is_store or isinstance(node, ast.Assert) or (callee and any(has_effect(callee, s) for s in callee.body)):
            return True
    return False


def is_new_set(source: Source, value: ast.expr) -> bool:
    """Whether an expression is a call of `insert` or `remove`."""
    callee = called_source(source, value) if isinstance(value, ast.Call) else None
    return callee is not None and callee.function in (insert, remove)


def is_read_later(body: ast.AST, assignment: ast.stmt, name: str) -> bool:
    """Whether a local is read after an assignment, or in another statement of a loop around it."""
    loops = [n for n in ast.walk(body) if isinstance(n, ast.For) and assignment in ast.walk(n)]
    start = min((n.lineno, n.col_offset) for n in (assignment, *loops))
    own = set(ast.walk(assignment))
    reads = [n for n in ast.walk(body) if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Load)]
    reads += [n.target for n in ast.walk(body) if isinstance(n, ast.AugAssign) and isinstance(n.target, ast.Name)]
    return any(n.id == name and n not in own and (n.lineno, n.col_offset) >= start for n in reads)


def advice(source: Source, call: ast.Call) -> str:
    """What the author of an unused call has probably meant."""
    if is_new_set(source, call) and call.args:
        return f"it returns a new set, so write {ast.unparse(call.args[0])} = {ast.unparse(call)}"
    return "the call changes nothing, so assign its result, or test it"
