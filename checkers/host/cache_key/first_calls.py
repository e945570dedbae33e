"""Reports the first call of some functions. Later calls run at full speed, unlike those under a profiler.

Python 3.12 has events that switch themselves off (PEP 669). In Python 3.11, each function gets the code of a *trap*
instead. The trap reports the call, puts the real code back, and calls the function.

A read of `function.__code__` is reported too, since the reader may run or translate that code. Python announces such a
read to the audit hooks. So a trap is removed before anybody can see it, also by `inspect.signature`.
"""

from __future__ import annotations

import atexit
import gc
import sys
from collections.abc import Callable, Container
from functools import cache, partial
from types import CodeType, FunctionType, GeneratorType
from typing import Any, Final

Report = Callable[[CodeType], None]
ACCESS_EVENTS: Final = frozenset({"object.__getattr__", "object.__setattr__"})
MONITORING_TOOL: Final = 4
"""An id that PEP 669 gives to no debugger, profiler or tool for coverage."""
PLACEHOLDER: Final = "the function that removes this trap"
TRAP_SOURCE: Final = f"""
def outer({{cells}}):
    def trap(*arguments, **keywords):
        {{use_of_cells}}
        remove = "{PLACEHOLDER}"
        try:
            return remove()(*arguments, **keywords)
        except BaseException as error:
            error.__traceback__ = error.__traceback__.tb_next  # so that it does not show the trap
            raise
"""


class FirstCalls:
    """Watches functions until the process ends."""

    def __init__(self, on_call: Report, on_read: Report) -> None:
        """`on_call` may also get code that is not watched. Raises ValueError if another tool has taken the events."""
        self._on_call = on_call
        self._on_read = on_read
        self._unused: dict[FunctionType, CodeType] = {}
        if sys.version_info >= (3, 12):
            sys.monitoring.use_tool_id(MONITORING_TOOL, "logproof")
            sys.monitoring.register_callback(MONITORING_TOOL, sys.monitoring.events.PY_START, self._note_start)
            sys.monitoring.set_events(MONITORING_TOOL, sys.monitoring.events.PY_START)
            atexit.register(sys.monitoring.set_events, MONITORING_TOOL, 0)  # later, the names of modules are gone
        sys.addaudithook(self._audit)

    def watch(self, paths: Container[str]) -> None:
        """Report the next use of each function that exists now and has its code from one of some files."""
        if sys.version_info >= (3, 12):
            sys.monitoring.restart_events()
        for value in gc.get_objects():
            if type(value) is GeneratorType:  # it will run without a further call
                self._on_call(value.gi_code)
            elif type(value) is FunctionType and value not in self._unused and value.__code__.co_filename in paths:
                code = value.__code__
                if sys.version_info < (3, 12):
                    value.__code__ = trap_for(code, partial(self._report, self._on_call, value))
                self._unused[value] = code

    if sys.version_info >= (3, 12):

        def _note_start(self, code: CodeType, _offset: int) -> object:
            self._on_call(code)
            return sys.monitoring.DISABLE

    def _audit(self, event: str, arguments: tuple[Any, ...], events: Container[str] = ACCESS_EVENTS) -> None:
        """Python also calls this while it shuts down, when the names of this module are gone."""
        if event in events and arguments[1] == "__code__":
            self._report(self._on_read, arguments[0])

    def _report(self, report: Report, function: FunctionType) -> FunctionType:
        code = self._unused.pop(function, None)
        if code is not None:
            if sys.version_info < (3, 12):
                function.__code__ = code
            report(code)
        return function


def trap_for(code: CodeType, remove: Callable[[], FunctionType]) -> CodeType:
    template = trap_template(len(code.co_freevars))
    constants = tuple(remove if constant == PLACEHOLDER else constant for constant in template.co_consts)
    return template.replace(co_consts=constants)


@cache
def trap_template(cell_count: int) -> CodeType:
    """A function can only get code that has as many free variables as its own."""
    cells = ", ".join(f"cell_{number}" for number in range(cell_count))
    source = TRAP_SOURCE.format(cells=cells, use_of_cells=f"nonlocal {cells}" if cells else "pass")
    return inner_code(inner_code(compile(source, "<trap>", "exec")))


def inner_code(code: CodeType) -> CodeType:
    return next(constant for constant in code.co_consts if isinstance(constant, CodeType))
