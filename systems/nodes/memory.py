"""Notices state that a node keeps where no crash resets it. A test that restarts such a node has no verdict.

That is in the globals, class attributes and default arguments that its code names, and in objects of the user's classes
that are older than its process. A plain list or dict in a variable of the test may change: that is how a test observes.
"""

import sys
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property, partial
from inspect import getattr_static
from io import BytesIO, StringIO
from itertools import count
from types import CodeType, FunctionType, LazyImportType, MethodType, ModuleType
from typing import Any, Final, NamedTuple, TypeIs

from logproof.checkers.host.places import is_users

CONTAINERS: Final = (list, tuple, set, frozenset, deque)
CODE: Final = (type, FunctionType, ModuleType, LazyImportType)


class Variable(NamedTuple):
    """A place for state, with a name such as `broker.LOG`, `Broker.log` or, for a whole object, `Broker`."""

    name: str
    read: Callable[[], object]


class Memory:
    """What the program of a node can reach, as it is before that program runs for the first time."""

    def __init__(self, main: object, keeps: Collection[str]) -> None:
        """`keeps` has names of variables that may change, or the last parts of such names."""
        self._first = [
            (variable, content_of(variable.read()))
            for variable in Reach(main).variables
            if variable.name not in keeps and variable.name.rpartition(".")[2] not in keeps
        ]
        self._changed: set[str] = set()

    def compare(self) -> set[str]:
        """The names of the variables that differ now, or did in an earlier call."""
        self._changed.update(
            variable.name for variable, content in self._first if content_of(variable.read()) != content
        )
        return self._changed


class Reach:
    """Follows the user's objects, and the names in the user's code, from a function on."""

    def __init__(self, main: object) -> None:
        self.variables: list[Variable] = []
        self._seen: dict[int, object] = {}
        self._keys: set[tuple[str, str]] = set()
        self._of_the_test = [main]
        self._in_variables: list[object] = []
        """A change of one of these shows in the variable that has it."""
        while waiting := self._in_variables or self._of_the_test:
            value = waiting.pop()
            if id(value) not in self._seen:
                self._seen[id(value)] = value
                self._follow(value, waiting)
                if callable(value):
                    waiting.append(getattr_static(value, "__wrapped__", None))  # what a decorator has replaced

    def _follow(self, value: object, waiting: list[object]) -> None:
        match value:
            case partial():
                waiting += value.func, *value.args, *value.keywords.values()
            case MethodType():
                waiting += value.__func__, value.__self__
            case staticmethod() | classmethod():
                waiting.append(value.__func__)
            case property():
                waiting += value.fget, value.fset
            case cached_property():
                waiting.append(value.func)
            case FunctionType():
                self._follow_function(value)
            case type() if is_users_class(value):
                waiting += value.__bases__
                self._take(value.__name__, vars(value), vars(value))
            case _ if is_users_class(type(value)):
                self._in_variables += type(value), *parts_of(value)
                if waiting is self._of_the_test:
                    self.variables.append(Variable(type(value).__name__, lambda: value))
            case _:
                waiting += parts_of(value)

    def _follow_function(self, function: FunctionType) -> None:
        code = function.__code__
        if not is_users(code.co_filename, function.__globals__.get("__name__", "")):
            return
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # the variable has no value yet
                self._of_the_test.append(cell.cell_contents)
        parameters = reversed(code.co_varnames[: code.co_argcount])
        defaults = dict(zip(parameters, reversed(function.__defaults__ or ()), strict=False))
        defaults |= function.__kwdefaults__ or {}
        if "<locals>" in code.co_qualname:  # as in `lambda node, replies=replies:`
            self._of_the_test += defaults.values()
        else:
            self._take(code.co_qualname, defaults, defaults)
        names = list(names_in(code))
        for space in namespaces_of(function, names):
            self._take(space.get("__name__", ""), space, names)

    def _take(self, owner: str, space: Mapping[str, Any], keys: Iterable[str]) -> None:
        """A key that is missing may be set later."""
        for key in keys:
            self._in_variables.append(space.get(key))
            if not (is_special(key) or isinstance(space.get(key), CODE) or (owner, key) in self._keys):
                self._keys.add((owner, key))
                self.variables.append(Variable(f"{owner}.{key}", partial(space.get, key)))


def names_in(code: CodeType) -> Iterator[str]:
    """The globals, attributes and imports that some code names, with its inner functions."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from names_in(constant)


def namespaces_of(function: FunctionType, names: Collection[str]) -> Iterator[Mapping[str, Any]]:
    """The globals of a function, and those of the user's modules that it names, as in `package.module.LOG`."""
    yield function.__globals__
    spaces: list[Mapping[str, Any]] = [function.__globals__, sys.modules]
    for space in spaces:
        for module in filter(is_users_module, map(space.get, names)):
            if all(vars(module) is not known for known in spaces):
                spaces.append(vars(module))
                yield vars(module)


def is_special(name: str) -> bool:
    """Python and its enums have caches under such names."""
    return name.startswith("_") and name.endswith("_")


def is_users_module(module: object) -> TypeIs[ModuleType]:
    return isinstance(module, ModuleType) and is_users(vars(module).get("__file__") or "", module.__name__)


def is_users_class(kind: type) -> bool:
    return is_users_module(sys.modules.get(kind.__module__))


def parts_of(value: object) -> list[object]:
    """The elements of a container, and the attributes of a user's object. A library's object has no parts."""
    parts: list[object] = []
    if isinstance(value, dict):
        parts += *value.keys(), *value.values()
    elif isinstance(value, CONTAINERS):
        parts += value
    if is_users_class(type(value)):
        state = object.__getstate__(value)
        for attributes in state if isinstance(state, tuple) else (state,):  # the second part has the slots
            if isinstance(attributes, dict):
                parts += (attribute for name, attribute in attributes.items() if not is_special(name))
    return parts


def content_of(value: object) -> list[object]:
    """A flat copy of a value, to compare it with later."""
    content: list[object] = []
    seen: set[int] = set()
    waiting = [value]
    while waiting:
        match part := waiting.pop():
            case int() | str() | bytes():
                content.append(part)
            case None | type() | ModuleType():  # a late import makes a name known
                content.append(None)
            case float() | bytearray() | count():
                content.append(repr(part))
            case BytesIO() | StringIO():
                content.append(part.closed or part.getvalue())
            case _ if id(part) not in seen:
                seen.add(id(part))
                parts = parts_of(part)
                content += type(part), len(parts)
                waiting += parts
    return content
