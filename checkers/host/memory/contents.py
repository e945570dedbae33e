"""Copies the state in a Python value, without running any of its code, so that a later change shows."""

import asyncio
import gc
import sys
from collections import deque
from collections.abc import MutableMapping, MutableSequence, MutableSet
from contextvars import ContextVar
from functools import cache, cached_property
from inspect import getattr_static
from io import BytesIO, StringIO
from itertools import count
from queue import Queue
from types import ModuleType, SimpleNamespace
from typing import Final, TypeIs

from logproof.checkers.host.places import is_users

MUTABLE: Final = (MutableMapping, MutableSequence, MutableSet, SimpleNamespace, Queue, asyncio.Queue)
"""The objects of libraries whose attributes count. Those of others, such as loggers, change without being state."""
CACHED_FUNCTION: Final = type(cache(int))


def is_special(name: str) -> bool:
    """Python and its enums have caches under such names."""
    return name.startswith("_") and name.endswith("_")


def is_users_module(module: object) -> TypeIs[ModuleType]:
    """A package without `__init__.py` has only a folder."""
    if not isinstance(module, ModuleType):
        return False
    file = vars(module).get("__file__") or f"{next(iter(vars(module).get('__path__', ())), '<')}/__init__.py"
    return is_users(file, module.__name__)


def is_users_class(kind: type) -> bool:
    return is_users_module(sys.modules.get(kind.__module__))


def may_have_state(value: object) -> bool:
    """A cache of other values only saves time."""
    return isinstance(value, MUTABLE) or (
        is_users_class(type(value)) and type(value).__hash__ in (None, object.__hash__)
    )


def items_of(value: object) -> list[object]:
    """What one of Python's own containers has."""
    if isinstance(value, dict):
        return [*dict.keys(value), *dict.values(value)]
    if isinstance(value, list | tuple | set | frozenset | deque):
        return list(value)
    if isinstance(value, ContextVar):
        return gc.get_referents(value)  # its default
    if isinstance(value, CACHED_FUNCTION):
        referents = [one for one in gc.get_referents(value) if one is not vars(value)]
        results = next((one for one in referents if type(one) is dict), {})
        if value.cache_parameters()["maxsize"] is not None:  # it has links there, and names its results itself
            return [one for one in referents if one is not results and may_have_state(one)]
        return list(filter(may_have_state, results.values()))
    return []


def attributes_of(value: object) -> dict[str, object]:
    """Those in the `__dict__` and in the slots of an object that can have state."""
    if not (is_users_class(type(value)) or isinstance(value, MUTABLE)):
        return {}
    state = object.__getstate__(value)
    spaces = (space for space in (state if isinstance(state, tuple) else (state,)) if isinstance(space, dict))
    return {
        name: attribute
        for space in spaces
        for name, attribute in space.items()
        if not is_special(name)
        and (may_have_state(attribute) or not isinstance(getattr_static(type(value), name, None), cached_property))
    }


def parts_of(value: object) -> list[object]:
    return [*items_of(value), *attributes_of(value).values()]


def content_of(value: object) -> list[object]:
    """A flat copy of a value."""
    content: list[object] = []
    seen: set[int] = set()
    waiting = [value]
    while waiting:
        match part := waiting.pop():
            case int() | str() | bytes():
                content.append(part)
            case float() | bytearray() | count():
                content.append(repr(part))
            case BytesIO() | StringIO():
                content.append(part.closed or part.getvalue())
            case _ if id(part) not in seen and not isinstance(part, type):
                seen.add(id(part))
                parts = parts_of(part)
                content += type(part), len(parts)
                waiting += parts
    return content
