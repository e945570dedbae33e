"""The values in spec code that are known before it runs: constants, bounds, ablations, and arithmetic with them."""

from __future__ import annotations

import ast
import operator
from collections.abc import Callable, Mapping
from typing import Any

from logproof.specs.language import Ablation, Expression, SpecError, evaluate

FLAGS = "_flags"
"""The word that has one bit for each ablation."""
FOLDED: dict[type[ast.operator], Callable[[Any, Any], Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.BitAnd: operator.and_,
    ast.BitOr: operator.or_, ast.BitXor: operator.xor,
}  # fmt: skip


def constant_of(value: object, bounds: Mapping[str, int], ablations: tuple[str, ...], flags: str = FLAGS) -> ast.expr:
    """The expression for a constant. Raises SpecError for a value that spec code can't use."""
    if isinstance(value, Expression):
        value = evaluate(value, bounds)
    if isinstance(value, Ablation):
        if value.name not in ablations:
            raise SpecError(f"ablation {value.name} is not among those of the spec")
        return ast.parse(f"(({flags} >> {ablations.index(value.name)}) & 1 != 0)", mode="eval").body
    if value is None:
        raise SpecError("None: write NONE for no value")
    if not isinstance(value, int):
        raise SpecError(f"{value!r}: the spec language has only ints and bools")
    if not -(1 << 63) <= value < 1 << 63:
        raise SpecError(f"{value} takes more than 64 bits")
    return ast.Constant(value if isinstance(value, bool) else int(value))


def fold_constants(node: ast.BinOp) -> int | None:
    """Compute an operation on constants. Returns None if an operand is not constant."""
    values = [n.value for n in (node.left, node.right) if isinstance(n, ast.Constant)]
    fold = FOLDED.get(type(node.op))
    return int(fold(*values)) if fold is not None and len(values) == 2 else None
