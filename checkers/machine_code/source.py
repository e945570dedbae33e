"""The functions that are compiled: their syntax trees, and the values of the names in them.

They are either Python functions marked with `machine_code`, or parts of modules that were generated as text.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import textwrap
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, TypeVar, cast, overload

import numpy as np

from logproof.checkers.machine_code.kinds import CompileError

if TYPE_CHECKING:
    from logproof.checkers.machine_code.entry import Call, Entry

F = TypeVar("F", bound=Callable[..., Any])
Resolve = Callable[[str], object]
"""Gives the value of a name that a function does not assign. Raises CompileError if it has none."""


@dataclass(frozen=True, eq=False)
class Source:
    """A function that can be compiled, for arguments of any kinds."""

    name: str
    parameters: tuple[str, ...]
    body: list[ast.stmt]
    resolve: Resolve
    is_checked: bool = True
    """Whether an index outside an array is a fault. Without the check, the behaviour is undefined."""


def source_of(definition: ast.FunctionDef, resolve: Resolve, *, is_checked: bool) -> Source:
    """Make a source from a `def`."""
    parameters = tuple(argument.arg for argument in definition.args.args)
    return Source(definition.name, parameters, definition.body, resolve, is_checked)


@dataclass(frozen=True, eq=False)
class Marked:
    """A Python function that is marked to be compiled. If Python calls it, its machine code runs."""

    function: Callable[..., Any]
    is_checked: bool
    is_thorough: bool = False

    @cached_property
    def source(self) -> Source:
        """The syntax tree of the function."""
        definition = ast.parse(textwrap.dedent(inspect.getsource(self.function))).body[0]
        assert isinstance(definition, ast.FunctionDef)
        return source_of(definition, self.resolve, is_checked=self.is_checked)

    def resolve(self, name: str) -> object:
        """The value of a name in the function's module."""
        scope: Mapping[str, object] = getattr(self.function, "__globals__", {})
        return look_up(name, scope, vars(builtins))

    @cached_property
    def text(self) -> str:
        """Everything on which its machine code depends. Machine code on the disk is valid only for the same text."""
        return text_of(self.source)

    @cached_property
    def entry(self) -> Entry:
        """The function that runs the machine code."""
        from logproof.checkers.machine_code.entry import Entry  # noqa: PLC0415 - it needs this module

        return Entry("kernels", self.function.__name__, self.text, lambda: self.source, is_thorough=self.is_thorough)

    def __call__(self, *arguments: object) -> Any:
        """Run the machine code."""
        return self.entry(*arguments)


@overload
def machine_code(function: F, /) -> F: ...
@overload
def machine_code(*, thorough: bool) -> Callable[[F], F]: ...
def machine_code(function: Callable[..., Any] | None = None, /, *, thorough: bool = False) -> Any:
    """Mark a function to be compiled. An index outside an array is undefined behaviour.

    The function may use 64-bit integers, loops, numpy arrays that are passed to it, and other marked functions.
    `thorough` is for the innermost loops of work that takes minutes.
    """
    mark = partial(Marked, is_checked=False, is_thorough=thorough)
    return mark if function is None else mark(function)


def prepare(function: Callable[..., Any], *arguments: object) -> Call:
    """The call of a marked function, which is not made yet."""
    return cast("Marked", function).entry.prepare(*arguments)


def look_up(name: str, *scopes: Mapping[str, object]) -> object:
    """The value of a name in the first namespace that has it. Raises CompileError if none does."""
    for scope in scopes:
        if name in scope:
            return scope[name]
    raise CompileError(f"{name} has no value")


def text_of(source: Source) -> str:
    """The source of a function and of everything that it calls, with the constants that they read."""
    lines: list[str] = []
    functions = [source]
    for one in functions:
        lines += [f"def {one.name}({', '.join(one.parameters)}) {one.is_checked}", *map(ast.unparse, one.body)]
        for name in sorted({n.id for statement in one.body for n in ast.walk(statement) if isinstance(n, ast.Name)}):
            try:
                value = one.resolve(name)
            except CompileError:
                continue  # a local
            if isinstance(value, Marked):
                functions += [value.source] if value.source not in functions else []
                lines.append(f"{name} is function {functions.index(value.source)}")
            elif isinstance(value, int | np.ndarray):
                lines.append(f"{name} is {value if isinstance(value, int) else (value.dtype, value.tolist())}")
    return "\n".join(lines)


@dataclass
class GeneratedModule:
    """A module that a program has written. It contains functions, constant tables, and functions made by intrinsics.

    A function with the decorator `unchecked` is compiled without checks of indexes.
    """

    text: str
    known: Mapping[str, object]
    """The values of the names that the module does not define."""
    scope: dict[str, object] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """Read all definitions."""
        for statement in ast.parse(self.text).body:
            if isinstance(statement, ast.FunctionDef):
                is_checked = not statement.decorator_list
                self.scope[statement.name] = source_of(statement, self.resolve, is_checked=is_checked)
            elif isinstance(statement, ast.Assign) and isinstance(statement.targets[0], ast.Name):
                self.scope[statement.targets[0].id] = self.constant(statement.value)

    def resolve(self, name: str) -> object:
        """The value of a name in the module."""
        return look_up(name, self.scope, self.known)

    def constant(self, node: ast.expr) -> object:
        """The value of a definition: a literal, `table(...)`, or the result of a known function for literals."""
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
            make = cast("Callable[..., object]", self.resolve(node.func.id))
            return make(*(self.constant(argument) for argument in node.args))
        if isinstance(node, ast.Name):
            return self.resolve(node.id)
        return ast.literal_eval(node)


def table(values: Any) -> np.ndarray[Any, np.dtype[np.int64]]:
    """A constant array."""
    return np.array(values, np.int64)
