"""Gives spec functions other values for the names of their modules: bounds become numbers, and ablations become bools.

The functions keep their code objects, so that breakpoints and tracebacks stay right; only their globals are replaced.
An imported module is replaced by one in which `log.LIMIT` has its value, as `LIMIT` has.
"""

import builtins
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from enum import Enum, EnumType
from functools import lru_cache
from opcode import EXTENDED_ARG, hasfree, hasname, opmap, opname
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Final
lazy from difflib import get_close_matches

from logproof.specs.language.constants import SpecError
from logproof.specs.language.lazy_names import MISSING, resolved
from logproof.specs.language.operators import BUILT_IN

ValueLookup = Callable[[object], object]
"""Gives the value for a name of a module."""
CACHE: Final = opmap["CACHE"]
READS_OF_GLOBALS: Final = frozenset({"LOAD_NAME", "LOAD_FROM_DICT_OR_GLOBALS"})
READS_OF_CELLS: Final = frozenset({"LOAD_DEREF", "LOAD_FROM_DICT_OR_DEREF"})
UNKNOWN_OPERATIONS: Final = frozenset(opname[operation] for operation in (*hasname, *hasfree)).difference(
    READS_OF_GLOBALS,
    READS_OF_CELLS,
    ("LOAD_GLOBAL", "LOAD_ATTR", "LOAD_SUPER_ATTR", "IMPORT_NAME", "IMPORT_FROM", "MAKE_CELL"),
    (f"{verb}_{place}" for verb in ("STORE", "DELETE") for place in ("ATTR", "GLOBAL", "NAME", "DEREF")),
)
"""The operations on names that a later Python has added. Nobody knows whether they read a bound."""
NAMESPACES = (ModuleType, EnumType, Enum)
"""What has constants as its attributes. A member of an enum has `value`."""


def outer_value(function: FunctionType, name: str) -> object:
    """The value of a name in the enclosing functions, in the module, or among Python's builtins.

    `log.append` is the name of a function in the imported module `log`.
    """
    module, _, attribute = name.rpartition(".")
    if module:
        return getattr(outer_value(function, module), attribute, MISSING)
    code = function.__code__
    if name in code.co_freevars:
        try:
            return (function.__closure__ or ())[code.co_freevars.index(name)].cell_contents
        except ValueError:
            return MISSING
    return resolved(function.__globals__.get(name, getattr(builtins, name, MISSING)))


def rebind_names(function: FunctionType, copies: dict[FunctionType, FunctionType], value_of: ValueLookup) -> None:
    """Add to `copies` the function with other values for its defaults and for the names that it does not assign."""
    scope = dict(function.__globals__)
    cells = tuple(CellType() for _ in function.__closure__ or ())
    rebound = FunctionType(function.__code__, scope, function.__name__, closure=cells)
    copies[function] = rebound  # before its names get values, since they may lead back to this function
    rebound.__dict__.update(function.__dict__)
    for name in dict.fromkeys(path[0] for path in names_read(function.__code__)):
        value = resolved(scope.get(name, MISSING))
        if value is not MISSING and name.isidentifier():  # pytest adds others, such as "@pytest_ar", for assertions
            scope[name] = value_of(value)
    for cell, outer in zip(cells, function.__closure__ or (), strict=True):
        with suppress(ValueError):  # it has no value yet
            cell.cell_contents = value_of(outer.cell_contents)
    rebound.__defaults__ = tuple(value_of(value) for value in function.__defaults__ or ())
    rebound.__kwdefaults__ = {name: value_of(value) for name, value in (function.__kwdefaults__ or {}).items()}


@lru_cache(maxsize=4096)
def names_read(code: CodeType) -> tuple[tuple[str, ...], ...]:
    """The names that a function reads but does not assign, in the order of its text. Inner expressions are included.

    Each has the attributes that are read from it: `log.LIMIT` is ("log", "LIMIT").
    """
    names: list[tuple[str, ...]] = []
    follows_a_name = False  # whether the instruction before read a name, or an attribute of one
    variables = (*dict.fromkeys((*code.co_varnames, *code.co_cellvars)), *code.co_freevars)
    for kind, argument in instructions_of(code):
        if follows_a_name and kind == "LOAD_ATTR":
            names[-1] += (code.co_names[argument >> 1],)
        elif kind == "LOAD_GLOBAL" or kind in READS_OF_GLOBALS:
            names.append((code.co_names[argument >> 1 if kind == "LOAD_GLOBAL" else argument],))
            follows_a_name = True
        elif kind in READS_OF_CELLS and variables[argument] in code.co_freevars:
            names.append((variables[argument],))
            follows_a_name = True
        elif kind in UNKNOWN_OPERATIONS:
            raise SpecError(f"{code.co_filename}:{code.co_firstlineno}: logproof does not know Python's {kind} yet")
        else:
            follows_a_name = False
        if kind == "LOAD_CONST" and isinstance(inner := code.co_consts[argument], CodeType):
            names += [path for path in names_read(inner) if path[0] not in code.co_cellvars]
    return tuple(names)


def instructions_of(code: CodeType) -> Iterator[tuple[str, int]]:
    """The operations of some code, with their arguments. `dis` would take most of the time of building a spec."""
    high_bits = 0
    for operation, low_bits in zip(code.co_code[::2], code.co_code[1::2], strict=True):
        if operation == EXTENDED_ARG:
            high_bits = (high_bits | low_bits) << 8
        elif operation != CACHE:
            yield opname[operation], high_bits | low_bits
            high_bits = 0


class _ReboundPackage(ModuleType):
    """Asks its `__getattr__` first. After a `lazy import` of a submodule, Python would give the original instead."""

    def __getattribute__(self, name: str) -> object:
        attributes = super().__getattribute__("__dict__")
        if name in attributes or name.startswith("__"):
            return super().__getattribute__(name)
        return attributes["__getattr__"](name)


def rebind_module(module: ModuleType, value_of: ValueLookup) -> ModuleType:
    """A module with the attributes of another. Each gets its value when it is first read."""
    kind = _ReboundPackage if "__path__" in vars(module) else ModuleType
    rebound = kind(module.__name__)

    def attribute(name: str) -> object:
        if not hasattr(module, name):
            raise SpecError(no_attribute(module, name))
        value = value_of(getattr(module, name))
        setattr(rebound, name, value)
        return value

    rebound.__getattr__ = attribute  # type: ignore[method-assign]
    return rebound


def no_attribute(module: object, name: str) -> str:
    """The error message for a name that a module, an enum or a member of an enum does not have."""
    if not isinstance(module, ModuleType):
        members = ", ".join(getattr(module, "__members__", ["value"]))
        return f"{getattr(module, '__name__', module)} has no {name}; it has {members}"
    near = get_close_matches(name, vars(module), n=1)
    hint = f"did you mean {near[0]}?" if near else "import the module that defines it"
    return f"module {module.__name__} has no {name}: {hint}"


def is_from_python(value: FunctionType | ModuleType) -> bool:
    """Whether a function or module belongs to Python's standard library, or is built into the engines like `len`.

    Then it is no spec code and reads no bounds.
    """
    module = value.__name__ if isinstance(value, ModuleType) else value.__module__
    return value in BUILT_IN or (module or "").partition(".")[0] in sys.stdlib_module_names
