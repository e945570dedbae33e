"""Copies the state in a Python value, without running any of its code, so that a later change shows."""

import asyncio
import gc
import sys
from collections import deque
from collections.abc import Buffer, Collection, Iterator
from contextvars import ContextVar
from functools import cache, cached_property
from inspect import getattr_static
from io import BytesIO, StringIO
from itertools import count
from operator import length_hint
from threading import Thread
from types import BuiltinFunctionType, CodeType, CoroutineType, FrameType, FunctionType, MethodType, ModuleType
from typing import Any, Final, TypeIs

from logproof.checkers.host.places import is_users

STATELESS_MODULES: Final = frozenset({
    "_thread", "_asyncio", "_io", "argparse", "concurrent", "logging", "selectors", "socket", "ssl",
    "typing", "weakref",
})  # fmt: skip
"""The objects of these modules change without being state. Those of Python's other modules count."""
STATELESS: Final = (
    type, ModuleType, FunctionType, BuiltinFunctionType, MethodType, CodeType, FrameType, CoroutineType, Thread,
    asyncio.AbstractEventLoop, asyncio.AbstractServer, asyncio.BaseTransport, asyncio.Lock, asyncio.Handle,
)  # fmt: skip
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


def is_value(value: object) -> bool:
    """Whether an object is compared by what it is, and so never changes, as a date or a path."""
    return type(value).__hash__ not in (None, object.__hash__)


def has_parts(value: object) -> bool:
    """Whether the parts of an object count. Of other libraries, only those of collections do."""
    module = str(type(value).__module__).partition(".")[0]
    if isinstance(value, STATELESS):
        return False
    if is_users_class(type(value)) or isinstance(value, Collection | ContextVar):
        return True
    return module in sys.stdlib_module_names and module not in STATELESS_MODULES and not is_value(value)


def may_have_state(value: object) -> bool:
    """A cache of other values only saves time."""
    return has_parts(value) and not is_value(value)


def items_of(value: object) -> list[object]:
    """What an object without attributes has, such as a container, an iterator, or a context variable with a default."""
    if isinstance(value, dict | frozendict):
        return [*value.keys(), *value.values()]
    if isinstance(value, list | tuple | set | frozenset | deque):
        return list(value)
    if isinstance(value, CACHED_FUNCTION):
        return cached_results(value)
    if not has_parts(value) or is_users_class(type(value)) or hasattr(value, "__dict__"):
        return []
    return [*gc.get_referents(value), length_hint(value) if isinstance(value, Iterator) else 0]


def cached_results(function: Any) -> list[object]:
    referents = [one for one in gc.get_referents(function) if one is not vars(function)]
    results = next((one for one in referents if type(one) is dict), {})
    if function.cache_parameters()["maxsize"] is not None:  # it has links there, and names its results itself
        return [one for one in referents if one is not results and may_have_state(one)]
    return list(filter(may_have_state, results.values()))


def attributes_of(value: object) -> dict[str, object]:
    """Those in the `__dict__` and in the slots of an object that can have state."""
    if not has_parts(value) or not (is_users_class(type(value)) or hasattr(value, "__dict__")):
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
            case Buffer() if type(part).__hash__ is None:  # such as an array
                content.append(bytes(part))
            case _ if is_value(part) and not has_parts(part):
                content.append(part)
            case _ if id(part) not in seen and not isinstance(part, type):
                seen.add(id(part))
                parts = parts_of(part)
                content += type(part), len(parts)
                waiting += parts
    return content
