"""Tells from its source whether an action of a spec can refuse a step at all."""

import ast
from functools import cache

from logproof.checkers.host.definitions import definition_of


@cache
def has_guard(action: object) -> bool:
    """False only if the source is found, and each of its `return` statements is `return True`."""
    definition = definition_of(action)
    if definition is None or not isinstance(definition.body[-1], ast.Return):
        return True
    values = (node.value for node in ast.walk(definition) if isinstance(node, ast.Return))
    return not all(isinstance(value, ast.Constant) and value.value is True for value in values)
