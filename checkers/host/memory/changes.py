"""Notices state that a program keeps where neither a restart nor a new object resets it.

That is in the globals, class attributes and default arguments that its code names, and in objects of the user's classes
that are older than the program. A plain list or dict in a variable of the test may change: that is how a test observes.
"""

import sys
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from functools import cached_property, partial
from inspect import getattr_static, signature
from types import CodeType, FunctionType, LazyImportType, MappingProxyType, MethodType, ModuleType
from typing import Any, Final, NamedTuple

from logproof.checkers.host.memory.contents import (
    attributes_of,
    content_of,
    is_special,
    is_users_class,
    is_users_module,
    items_of,
    parts_of,
)
from logproof.checkers.host.memory.late_imports import modules_imported_by, value_in
from logproof.checkers.host.places import is_users

CODE: Final = (type, FunctionType, ModuleType, LazyImportType)


class Namespace(NamedTuple):
    """Some variables of a module, a class, an object or a function."""

    owner: str
    read: Callable[[], Mapping[str, object]]


class Memory:
    """What a function or a class can reach, as it is before it runs for the first time."""

    def __init__(self, main: object, keeps: Collection[str]) -> None:
        """`keeps` has what may change. Each of `Broker.log`, `Broker` and `log` names the variable `Broker.log`."""
        self._keeps = frozenset(keeps)
        self._first = [(space, self._contents_of(space)) for space in Reach(main).namespaces]
        self._changed: set[str] = set()

    def compare(self) -> set[str]:
        """The names of the variables that differ now, or did in an earlier call."""
        for space, first in self._first:
            now = self._contents_of(space)
            self._changed.update(name for name in now.keys() | first.keys() if now.get(name) != first.get(name))
        return self._changed

    def _contents_of(self, space: Namespace) -> dict[str, list[object]]:
        return {
            f"{space.owner}.{key}": content_of(value)
            for key, value in space.read().items()
            if not isinstance(value, CODE) and self._keeps.isdisjoint((space.owner, key, f"{space.owner}.{key}"))
        }


class Reach:
    """Follows the user's objects, and the names in the user's code, from a function on."""

    def __init__(self, main: object) -> None:
        self.namespaces: list[Namespace] = []
        self._seen: dict[int, object] = {}
        self._keys: set[tuple[str, str]] = set()
        self._of_the_test = [main]
        self._package = package_of(main)
        """Its code is followed even if it is installed, as under tox."""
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
            case type() if is_users_class(value) or self._is_in_package(value):
                waiting += type(value), *value.__bases__
                self._take(value.__name__, partial(vars, value), vars(value))
            case _ if waiting is self._of_the_test and is_users_class(type(value)) and not is_test_class(type(value)):
                self._in_variables += type(value), *parts_of(value)
                self.namespaces.append(
                    Namespace(type(value).__name__, lambda: {"items": items_of(value)} | attributes_of(value))
                )
            case _:
                waiting += type(value), *parts_of(value)

    def _is_in_package(self, code: type | FunctionType) -> bool:
        return package_of(code) == self._package and self._package not in ("logproof", *sys.stdlib_module_names)

    def _follow_function(self, function: FunctionType) -> None:
        code = function.__code__
        module = function.__globals__.get("__name__", "")
        if not is_users(code.co_filename, module) and not self._is_in_package(function):
            return
        made = made_by_factory(function)
        self._of_the_test += (value for name, value in closure_of(function).items() if name not in made)
        self._take(code.co_qualname.partition(".")[0], partial(closure_of, function), made)
        parameters = reversed(code.co_varnames[: code.co_argcount])
        defaults = dict(zip(parameters, reversed(function.__defaults__ or ()), strict=False))
        defaults |= function.__kwdefaults__ or {}
        if code.co_qualname.rpartition(".")[0].endswith("<locals>"):  # as in `lambda node, replies=replies:`
            self._of_the_test += defaults.values()
        else:
            self._take(code.co_qualname, defaults.copy, defaults)
        names = list(names_in(code))
        for space in namespaces_of(function, names):
            self._take(space.get("__name__", ""), partial(MappingProxyType, space), names)

    def _take(self, owner: str, read: Callable[[], Mapping[str, object]], keys: Collection[str]) -> None:
        """A key that is missing may be set later."""

        def read_new_keys() -> dict[str, object]:
            space = read()
            return {key: space[key] for key in new_keys if key in space}

        self._in_variables += map(partial(value_in, read()), keys)
        new_keys = [key for key in keys if not is_special(key) and (owner, key) not in self._keys]
        self._keys.update((owner, key) for key in new_keys)
        if new_keys:
            self.namespaces.append(Namespace(owner, read_new_keys))


def package_of(code: object) -> str:
    return str(getattr(code, "__module__", "builtins")).partition(".")[0]


def closure_of(function: FunctionType) -> dict[str, object]:
    values = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with suppress(ValueError):  # the variable has no value yet
            values[name] = cell.cell_contents
    return values


def made_by_factory(function: FunctionType) -> list[str]:
    """The variables of the enclosing function without its parameters, unless that has the fixture, as a test does."""
    factory = function.__globals__.get(function.__code__.co_qualname.partition(".")[0])
    if not isinstance(factory, FunctionType):
        return []
    parameters = signature(factory).parameters
    is_test = "nodes" in parameters
    return [name for name in function.__code__.co_freevars if not is_test and name not in parameters]


def names_in(code: CodeType) -> Iterator[str]:
    """The globals and attributes that some code names, with its inner functions."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from names_in(constant)


def namespaces_of(function: FunctionType, names: Collection[str]) -> Iterator[Mapping[str, Any]]:
    """The globals of a function, and those of the user's modules that it names, as in `package.module.LOG`."""
    spaces = [function.__globals__, *map(vars, modules_imported_by(function))]
    for space in spaces:
        yield space
        for module in filter(is_users_module, (value_in(space, name) for name in names)):
            if all(vars(module) is not known for known in spaces):
                spaces.append(vars(module))


def is_test_class(kind: type) -> bool:
    """The attributes of its object are variables of the test."""
    return any(name.startswith("test") for name in vars(kind))
