"""Which functions and attributes the code of a spec's function names, without running it.

Source: ours.
"""

from collections.abc import Callable, Iterator
from types import CodeType, FunctionType, ModuleType
from typing import Any

from logproof.specs.language.lazy_names import resolved

Function = Callable[..., Any]


def functions_called_by(function: Function) -> list[Function]:
    """The functions that the code of a function names, directly or through others."""
    found = [function]
    for caller in found:  # the list grows
        found += [callee for callee in functions_named_in(caller) if callee not in found]
    return found[1:]


def functions_named_in(function: Function) -> list[Function]:
    """The functions that a function names, in its own module or in another, as in `properties.is_at_most_once`.

    A wrapper may add a condition, so both the wrapper and the function that it wraps are read.
    """
    if not isinstance(function, FunctionType):
        return []
    names = list(dict.fromkeys(names_in(function.__code__)))
    values = [resolved(function.__globals__.get(name)) for name in names]
    values.append(getattr(function, "__wrapped__", None))
    modules = [value for value in values if isinstance(value, ModuleType)]
    values += [getattr(module, name, None) for module in modules for name in names]
    return list(dict.fromkeys(value for value in values if isinstance(value, FunctionType)))


def names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):  # a generator expression
            yield from names_in(constant)
