"""Imports early what a function would import only when it runs, so that the state of these modules can be watched."""

import dis
import importlib
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache
from importlib.util import find_spec
from types import CodeType, FunctionType, LazyImportType, ModuleType
from typing import Any

from logproof.checkers.host.places import is_users

Import = tuple[str, tuple[str, ...], int]
"""The module, the names after `import` in a `from` statement, and the number of leading dots."""


@cache
def imports_in(code: CodeType) -> tuple[Import, ...]:
    """The import statements of some code, with its inner functions."""
    steps = [step for step in dis.get_instructions(code) if step.opname != "EXTENDED_ARG"]
    own = (
        (step.argval, names.argval or (), level.argval)
        for level, names, step in zip(steps, steps[1:], steps[2:], strict=False)
        if step.opname == "IMPORT_NAME"
    )
    return *own, *(one for inner in code.co_consts if isinstance(inner, CodeType) for one in imports_in(inner))


def modules_imported_by(function: FunctionType) -> Iterator[ModuleType]:
    """Only the user's own. If an import fails, the function will meet that error itself, if it gets that far."""
    for name, names, level in imports_in(function.__code__):
        with suppress(Exception):
            if level or is_users_package(name.partition(".")[0]):
                yield importlib.__import__(name, function.__globals__, None, names, level)


def value_in(space: Mapping[str, Any], name: str) -> object:
    """The value of a variable, or None. This carries out a `lazy import` of it, also that of a submodule."""
    if isinstance(space.get(name), LazyImportType) or "__path__" in space:
        with suppress(Exception):
            return getattr(sys.modules[space["__name__"]], name)
    return space.get(name)


def is_users_package(name: str) -> bool:
    spec = find_spec(name)
    if spec is None:
        return False
    files = (
        [spec.origin] if spec.origin else [f"{folder}/__init__.py" for folder in spec.submodule_search_locations or ()]
    )
    return any(is_users(file, name) for file in files)
