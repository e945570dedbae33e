"""The numbers that a user's code names. A function often fails at such a size, so the search tries each."""

import ast
import operator
from collections.abc import Callable, Iterator
from types import FunctionType
from typing import Final

from logproof.checkers.host.places import is_users
from logproof.systems.assignors.assignor_function.reachable_code import reachable_values
from logproof.systems.assignors.assignor_function.syntax import definitions_of, nodes_run_by

ARITHMETIC: Final[dict[type, Callable[[int, int], int]]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Pow: operator.pow,
    ast.LShift: operator.lshift,
}
EXPONENT_MAX: Final = 64


def numbers_in(function: object, file: str) -> list[int]:
    """The ints in the text of a function and of its helpers, and in the constants that they read.

    Of installed libraries, only the function's own `file` counts.
    """

    def is_own(code: FunctionType | None) -> bool:
        return code is None or code.__code__.co_filename == file or is_users(code.__code__.co_filename, code.__module__)

    numbers: set[int | None] = set()
    for value, reader in reachable_values(function):
        if isinstance(value, FunctionType) and is_own(value):
            numbers.update(literals_in(value))
        elif type(value) is int and is_own(reader):
            numbers.add(value)
    return sorted(number for number in numbers if number is not None)


def literals_in(function: FunctionType) -> Iterator[int | None]:
    for definition in definitions_of(function):
        yield from map(value_of, nodes_run_by(definition))


def value_of(node: ast.AST) -> int | None:
    """The value of a literal, or of arithmetic on literals such as `2**7`."""
    match node:
        case ast.Constant(value) if type(value) is int:
            return value
        case ast.BinOp(first, kind, second) if type(kind) in ARITHMETIC:
            left = value_of(first)
            right = value_of(second)
            if left is None or right is None:
                return None
            is_too_large = isinstance(kind, ast.Pow | ast.LShift) and not 0 <= right <= EXPONENT_MAX
            return None if is_too_large else ARITHMETIC[type(kind)](left, right)
    return None
