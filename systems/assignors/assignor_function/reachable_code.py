"""Finds all that a user's function can reach, in any file: its helpers, their constants, and Python's own functions.

Each name that some of the code has counts for each module that is reached, so too much is found rather than too little.
"""

import gc
import sys
from collections.abc import Iterator
from contextlib import suppress
from itertools import product
from logging import Logger
from types import CodeType, FunctionType, ModuleType
from typing import Final, NamedTuple

from logproof.checkers.compiler.bytecode import codes_in
from logproof.specs.language.lazy_names import MISSING, resolved
from logproof.systems.assignors.assignor_function.syntax import definitions_of, imported_by, nodes_run_by

ANNOTATIONS: Final = ("__annotate__", "__annotate_func__")


class Reached(NamedTuple):
    """A value, and the last function of the user's on the way to it."""

    value: object
    reader: FunctionType | None


def reachable_values(root: object) -> list[Reached]:
    """A function and all that it leads to, the nearest first. Python's own code is not entered."""
    queue = [Reached(root, None)]
    seen = {id(root)}
    modules: list[Reached] = []
    names: dict[str, None] = {}

    def add(part: object, reader: FunctionType | None) -> None:
        if part is not MISSING and id(part) not in seen:
            seen.add(id(part))
            queue.append(Reached(part, reader))

    for value, earlier_reader in queue:
        reader = value if isinstance(value, FunctionType) and is_written(value) else earlier_reader
        for part in parts_of(value):
            add(part, reader)
        if isinstance(value, ModuleType):
            modules.append(Reached(value, reader))
        elif reader is not None and reader is value:
            names |= dict.fromkeys(names_in(reader.__code__))
        else:
            continue
        for (module, importer), name in product(modules, names):
            add(resolved(vars(module).get(name, MISSING)), importer)
    return queue


def is_standard(module: str | None) -> bool:
    """Whether a module belongs to the standard library. A user's file may have the name of one, as `types.py` has."""
    top = str(module).partition(".")[0]
    file = getattr(sys.modules.get(top), "__file__", None)
    return top in sys.stdlib_module_names and (file is None or file.startswith(sys.base_prefix))


def is_written(function: FunctionType) -> bool:
    """Whether a function is neither Python's own, nor a method that a dataclass or a named tuple has generated."""
    is_generated = function.__code__.co_filename == "<string>" and function.__name__.startswith("__")
    return not is_generated and not is_standard(function.__globals__.get("__name__"))


def names_in(code: CodeType) -> list[str]:
    """The globals, attributes and imported modules that some code names, with its inner functions."""
    return [name for inner in (code, *codes_in(code)) for name in inner.co_names]


def parts_of(value: object) -> Iterator[object]:
    """The values to which a value leads. The garbage collector knows those of every container, also of a new kind."""
    match value:
        case FunctionType():
            yield from named_by(value)
        case type() if not is_standard(value.__module__):
            yield from (base for base in (*value.__bases__, type(value)) if not is_standard(base.__module__))
            yield from (member for name, member in vars(value).items() if may_be_used(name, member))
        case type() | ModuleType() | Logger():
            pass
        case _:
            yield from (part for part in gc.get_referents(value) if not is_owner(part, value))


def is_owner(part: object, value: object) -> bool:
    """Whether a value refers to a class or a module only because it belongs to it, as `len` does to `builtins`."""
    return (part is type(value) and is_standard(type(value).__module__)) or (
        isinstance(part, ModuleType) and part is getattr(value, "__self__", None)
    )


def may_be_used(name: str, member: object) -> bool:
    """Of the members with special names, only code counts. The others describe the class."""
    is_special = name.startswith("_") and name.endswith("_")
    is_code = callable(member) or isinstance(member, classmethod | property)
    is_inherited = is_standard(getattr(member, "__module__", "builtins")) and not hasattr(member, "__wrapped__")
    is_generated_init = name == "__init__"
    return not is_special or (is_code and name not in ANNOTATIONS and (is_generated_init or not is_inherited))


def named_by(function: FunctionType) -> Iterator[object]:
    """The defaults, attributes, free variables, globals and imports of a function."""
    yield from (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values(), *vars(function).values())
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # the variable is not set yet
            yield cell.cell_contents
    if is_written(function):
        for name in names_in(function.__code__):
            yield resolved(function.__globals__.get(name, MISSING))
        nodes = (node for definition in definitions_of(function) for node in nodes_run_by(definition))
        yield from (sys.modules.get(name, MISSING) for node in nodes for name in imported_by(node))
