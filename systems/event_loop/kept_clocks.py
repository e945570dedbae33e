"""Replaces the clocks that code has kept before the simulation began, as in `def __init__(self, clock=time.time)`.

They would go on showing the real time, and right code would fail.
"""

import gc
import sys
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from datetime import date, datetime  # noqa: TID251 - it is replaced here
from functools import partial
from types import BuiltinFunctionType, CellType, FunctionType, ModuleType
from typing import Any, Final

from logproof.systems.event_loop.replacements import REAL_TIME_MODULES, SIMULATED, STAND_INS

FIXTURE_OBJECTS_MAX: Final = 2_000
"""How many objects of a test's fixtures are searched for a new `datetime.now`, the nearest first."""


@dataclass(slots=True)
class HeapScan:
    """The objects that keep clocks, and what shows whether that list is still complete.

    Code that stores a clock raises the clock's reference count. But each evaluation of `datetime.now` creates a new
    object, so a scan is also repeated after an import, and if a fixture has such an object.
    """

    holders: list[object] = field(default_factory=list)
    date_methods: list[Any] = field(default_factory=list)
    modules: list[ModuleType] = field(default_factory=list)
    reference_counts: list[int] = field(default_factory=list)
    kept_clocks: int = 0

    def is_current(self, fixtures: Iterable[object]) -> bool:
        if self.modules != list(sys.modules.values()) or self.reference_counts != self._count_references():
            return False
        known = set(map(id, self.date_methods))
        has_new_method = any(is_date_method(part) and id(part) not in known for part in parts_of(fixtures))
        return not has_new_method and self.kept_clocks == len(self._changed_holders())

    def repeat(self) -> None:
        self.holders = []
        self.date_methods = []
        self.modules = list(sys.modules.values())
        has_frozen_objects = gc.get_freeze_count() > 0
        gc.unfreeze()  # or they would not be found
        self.date_methods = list(filter(is_date_method, gc.get_referrers(date, datetime)))
        self.holders = possible_holders([*SIMULATED, *self.date_methods])
        if has_frozen_objects:
            gc.freeze()
        self.holders = self._changed_holders()
        self.kept_clocks = len(self.holders)
        self.reference_counts = self._count_references()

    def _count_references(self) -> list[int]:
        return [sys.getrefcount(clock) for clock in (date, datetime, *SIMULATED, *self.date_methods)]

    def _changed_holders(self) -> list[object]:
        with ExitStack() as stack:
            clocks = KeptClocks(stack, self.date_methods)
            clocks.replace_in(self.holders)
        return clocks.changed


LATEST_SCAN: Final = HeapScan()


@contextmanager
def replace_kept_clocks(fixtures: Iterable[object]) -> Iterator[None]:
    """Replace the kept clocks, within `replacements`. The heap is scanned only if there may be new ones."""
    if not LATEST_SCAN.is_current(fixtures):
        LATEST_SCAN.repeat()
    with ExitStack() as stack:
        KeptClocks(stack, LATEST_SCAN.date_methods).replace_in(LATEST_SCAN.holders)
        yield


def is_date_method(value: object) -> bool:
    is_reading = type(value) is BuiltinFunctionType and value.__name__ in ("now", "utcnow", "today")
    return is_reading and getattr(value, "__self__", None) in (date, datetime)


def possible_holders(clocks: Sequence[object]) -> list[object]:
    holders = gc.get_referrers(*clocks)
    # Attributes and default values are in a dict or a tuple, so their owners are one reference further away.
    containers = [holder for holder in holders if type(holder) in (dict, tuple) and not restores_module(holder)]
    owners = gc.get_referrers(*containers)
    return [*holders, *owners]


def parts_of(roots: Iterable[object]) -> Iterable[object]:
    """Some objects and those that they refer to, breadth first and up to a limit."""
    found: dict[int, object] = {}
    pending = deque(roots)
    while pending and len(found) < FIXTURE_OBJECTS_MAX:
        part = pending.popleft()
        is_of_pytest = str(type(part).__module__).startswith("_pytest.")
        if id(part) not in found and type(part) is not ModuleType and not is_of_pytest:
            found[id(part)] = part
            pending.extend(filter(gc.is_tracked, gc.get_referents(part)))
    return found.values()


class KeptClocks:
    """Replaces references to real clocks. Each change is undone when the stack closes."""

    def __init__(self, stack: ExitStack, date_methods: Iterable[Any]) -> None:
        self.changed: list[object] = []
        """The holder of each reference that was replaced."""
        self._stack = stack
        replaced = {id(method): getattr(method.__self__, method.__name__) for method in date_methods}
        self._stand_ins = STAND_INS | replaced

    def replace_in(self, holders: Iterable[object]) -> None:
        for holder in holders:
            if type(holder) is CellType:
                with suppress(ValueError):  # its variable was deleted after the scan
                    self._replace_attribute(holder, "cell_contents", holder.cell_contents)
            elif type(holder) is FunctionType:
                self._replace_defaults(holder)
            elif type(holder) is partial:
                self._replace_in_partial(holder)
            elif not measures_real_time(holder):
                for name, value in list(getattr(holder, "__dict__", {}).items()):
                    self._replace_attribute(holder, name, value)

    def _stand_in(self, value: Any) -> Any:
        return self._stand_ins.get(id(value), value)

    def _set(self, owner: Any, name: str, old: object, new: object) -> None:
        assign: Any = type.__setattr__ if isinstance(owner, type) else object.__setattr__  # it may be frozen
        assign(owner, name, new)
        self.changed.append(owner)
        self._stack.callback(assign, owner, name, old)

    def _replace_attribute(self, owner: object, name: str, value: object) -> None:
        if id(value) in self._stand_ins:
            self._set(owner, name, value, self._stand_in(value))

    def _replace_defaults(self, function: FunctionType) -> None:
        defaults = function.__defaults__ or ()
        if any(id(value) in self._stand_ins for value in defaults):
            self._set(function, "__defaults__", defaults, tuple(map(self._stand_in, defaults)))
        keywords = function.__kwdefaults__ or {}
        if any(id(value) in self._stand_ins for value in keywords.values()):
            replaced = {name: self._stand_in(value) for name, value in keywords.items()}
            self._set(function, "__kwdefaults__", keywords, replaced)

    def _replace_in_partial(self, holder: Any) -> None:
        if id(holder.func) in self._stand_ins:
            self.changed.append(holder)
            rest = holder.args, holder.keywords, vars(holder)
            self._stack.callback(holder.__setstate__, (holder.func, *rest))
            holder.__setstate__((self._stand_in(holder.func), *rest))


def restores_module(holder: object) -> bool:
    """Whether it is one of the many `(module, name, clock)` of `replace_attribute`. Each would slow the scan down."""
    return type(holder) is tuple and len(holder) == 3 and type(holder[0]) is ModuleType


def measures_real_time(holder: object) -> bool:
    module = holder.__name__ if isinstance(holder, ModuleType) else type(holder).__module__
    return module.startswith(REAL_TIME_MODULES)
