"""Python functions that are marked with `machine_code`, so that a call runs them as machine code."""

from __future__ import annotations

import linecache
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Any, cast, overload

import numpy as np

from logproof.checkers.compiler.bytecode import describe_code
from logproof.checkers.compiler.llvm.source import Source, source_of_function
lazy from logproof.checkers.compiler.llvm.entry import Call, Entry, Optimisation


@dataclass(frozen=True, eq=False)
class Marked:
    """A Python function that is marked to be compiled. If Python calls it, its machine code runs."""

    function: Callable[..., Any]
    is_thorough: bool = False

    @cached_property
    def source(self) -> Source:
        """The syntax tree of the function."""
        return source_of_function(self.function)

    @cached_property
    def text(self) -> str:
        """Everything on which its machine code depends. Machine code on the disk is valid only for the same text."""
        return text_of(self)

    @cached_property
    def entry(self) -> Entry:
        """The function that runs the machine code."""
        name = self.function.__name__
        optimisation: Optimisation = "thorough" if self.is_thorough else "usual"
        return Entry(folder="kernels", name=name, text=self.text, find=lambda: self.source, optimisation=optimisation)

    def __call__(self, *arguments: object) -> Any:
        """Run the machine code."""
        return self.entry(*arguments)


@overload
def machine_code[F: Callable[..., Any]](function: F, /) -> F: ...


@overload
def machine_code[F: Callable[..., Any]](*, thorough: bool) -> Callable[[F], F]: ...


def machine_code(function: Callable[..., Any] | None = None, /, *, thorough: bool = False) -> Any:
    """Mark a function to be compiled. An index outside an array is undefined behaviour.

    The function may use 64-bit integers, loops, numpy arrays that are passed to it, and other marked functions.
    `thorough` is for the innermost loops of work that takes minutes.
    """
    mark = partial(Marked, is_thorough=thorough)
    return mark if function is None else mark(function)


def prepare(function: Callable[..., Any], *arguments: object) -> Call:
    """The call of a marked function, which is not made yet."""
    return cast("Marked", function).entry.prepare(*arguments)


def text_of(marked: Marked) -> str:
    """The code of a function and of everything that it calls, with the constants that they read."""
    lines: list[str] = []
    functions = [marked]
    for function in functions:  # the list grows as callees are found
        code = function.function.__code__
        lines += describe_code(code)
        for name in code.co_names:
            value = function.function.__globals__.get(name)
            if isinstance(value, Marked):
                if value not in functions:
                    functions.append(value)
                lines.append(f"{name} is function {functions.index(value)}")
            elif isinstance(value, int | np.ndarray):
                lines.append(f"{name} is {value if isinstance(value, int) else (value.dtype, value.tolist())}")
    # It is the source that is compiled, and a file may have changed since it was loaded.
    for file in dict.fromkeys(function.function.__code__.co_filename for function in functions):
        linecache.checkcache(file)
        lines += linecache.getlines(file)
    return "\n".join(lines)
