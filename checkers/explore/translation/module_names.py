"""Attributes of modules and enums: in the tree of a function, `log.append` and `Role.LEADER` are one name each.

So whatever reads the tree treats them as `append` and `LEADER`. `a.b.f` becomes one name if `a` and `a.b` are
modules. A field of the state stays an attribute, whatever modules there are of its name.
"""

from __future__ import annotations

import ast
import copy
from collections.abc import Callable
from enum import Enum, EnumType
from types import ModuleType
from typing import TypeVar

from logproof.checkers.explore.translation.syntax import targets_of

NAMESPACES = (ModuleType, EnumType, Enum)
"""A member of an enum has the attribute `value`."""
Tree = TypeVar("Tree", bound=ast.AST)
ValueOf = Callable[[str], object]
"""Gives the value of a name that a function does not assign."""


def with_module_names(tree: Tree, own: frozenset[str], value_of: ValueOf) -> Tree:
    """The tree of a function whose own names, its parameters and locals, are given; the tree itself stays as it is."""
    roots = {n.id for n in ast.walk(tree) if isinstance(n, ast.Name)} - own
    if not any(isinstance(value_of(name), NAMESPACES) for name in roots):
        return tree
    return _ModuleNames(own, value_of).visit(copy.deepcopy(tree))  # type: ignore[no-any-return]


class _ModuleNames(ast.NodeTransformer):
    """Joins names, the inner ones first."""

    def __init__(self, own: frozenset[str], value_of: ValueOf) -> None:
        self.own, self.value_of = own, value_of

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        self.generic_visit(node)
        module = node.value
        if not isinstance(module, ast.Name) or module.id in self.own or not isinstance(node.ctx, ast.Load):
            return node
        if not isinstance(self.value_of(module.id), NAMESPACES):
            return node
        return ast.copy_location(ast.Name(f"{module.id}.{node.attr}", ast.Load()), node)

    def visit_GeneratorExp(self, node: ast.GeneratorExp) -> ast.AST:
        first, outer = node.generators[0], self.own
        first.iter = self.visit(first.iter)  # the variables have no value there yet
        self.own = outer | targets_of(node)
        self.generic_visit(node)
        self.own = outer
        return node
