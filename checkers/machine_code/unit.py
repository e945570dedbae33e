"""An LLVM module: an entry point, the functions that it calls, and the constant tables that they read."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Any

import numpy as np
from llvmlite import ir

from logproof.checkers.machine_code import memory
from logproof.checkers.machine_code.function import FunctionCompiler
from logproof.checkers.machine_code.instructions import Instructions
from logproof.checkers.machine_code.intrinsics import INTRINSICS
from logproof.checkers.machine_code.kinds import (
    I8,
    I32,
    I64,
    POINTER,
    ArrayOf,
    CompileError,
    Kind,
    RecordOf,
    TupleOf,
    Value,
    elements_of,
    literal,
    part_types,
)
from logproof.checkers.machine_code.source import Source, machine_code

INLINED_INSTRUCTIONS_MAX = 90
"""Longer functions are called. Inlining longer ones takes more time than the searches save."""
INLINED_IF_THOROUGH_MAX = 1000


@dataclass(frozen=True, slots=True)
class Compiled:
    """A function for arguments of given kinds."""

    function: Any
    """The LLVM function: it takes the place for its result, then the parts of its arguments, and returns a fault."""
    returns: Kind | None
    can_fail: bool


class Unit:
    """Collects functions, each compiled once for each combination of kinds."""

    intrinsics: Mapping[object, object] = INTRINSICS

    def __init__(self, *, is_thorough: bool = False) -> None:
        self._inlined_max = INLINED_IF_THOROUGH_MAX if is_thorough else INLINED_INSTRUCTIONS_MAX
        self.module = ir.Module()
        self._compiled: dict[tuple[Source, tuple[Kind, ...]], Compiled] = {}
        self._numbers = count()
        self._tables: dict[int, tuple[Any, Any]] = {}

    def compile_function(self, source: Source, kinds: Sequence[Kind]) -> Compiled:
        """A function for arguments of given kinds."""
        key = source, tuple(kinds)
        if key not in self._compiled:
            if len(kinds) != len(source.parameters):
                raise CompileError(f"{source.name} takes {len(source.parameters)} arguments, not {len(kinds)}")
            parts = [part for kind in kinds for part in part_types(kind)]
            kind = ir.FunctionType(I32, [POINTER, *parts])
            function = ir.Function(self.module, kind, f"{source.name}.{next(self._numbers)}")
            function.linkage = "internal"
            function.args[0].add_attribute("noalias")
            writer = FunctionCompiler(self, source, function, kinds)
            writer.write()
            if sum(len(block.instructions) for block in function.blocks) <= self._inlined_max:
                function.attributes.add("alwaysinline")
            self._compiled[key] = Compiled(function, writer.returns, writer.faults.can_happen)
        return self._compiled[key]

    def table(self, array: np.ndarray[Any, np.dtype[Any]]) -> Any:
        """The address of a constant array."""
        if id(array) not in self._tables:
            data = np.ascontiguousarray(array).tobytes()
            kind = ir.ArrayType(I8, len(data))
            variable = ir.GlobalVariable(self.module, kind, f"table.{len(self._tables)}")
            variable.initializer, variable.linkage = ir.Constant(kind, bytearray(data)), "internal"
            variable.global_constant, variable.align = True, 8
            self._tables[id(array)] = variable, array
        return self._tables[id(array)][0]

    def external(self, name: str, kind: Any) -> Any:
        """A function that LLVM defines."""
        return self.module.globals.get(name) or ir.Function(self.module, kind, name)

    def is_equal(self, code: Instructions, left: Value, right: Value) -> Any:
        """Whether two arrays, sequences, records or tuples are equal; slots past the end of a sequence don't count."""
        if left.kind != right.kind and not (isinstance(left.kind, TupleOf) and isinstance(right.kind, TupleOf)):
            raise CompileError("values of different types are compared")
        if isinstance(left.kind, ArrayOf):
            return self.have_equal_elements(code, left, right, Value(literal(0).kind, (memory.dimensions(left)[0],)))
        if isinstance(left.kind, TupleOf):
            pairs = list(zip(elements_of(left), elements_of(right), strict=True))
            return code.decide([partial(code.compare, "==", a, b) for a, b in pairs], is_all=True)
        assert isinstance(left.kind, RecordOf)

        def has_same(name: str) -> Any:
            a, b = (memory.load(code.builder, *memory.field(code.builder, record, name)) for record in (left, right))
            if name == "items" and memory.is_sequence(left.kind):
                found = memory.load(code.builder, *memory.field(code.builder, left, "count"))
                return self.have_equal_elements(code, a, b, found)
            return code.compare("==", a, b)

        names = [n for n in left.kind.dtype.names or () if n != "removed" or not memory.is_sequence(left.kind)]
        return code.decide([partial(has_same, name) for name in names], is_all=True)

    @staticmethod
    def have_equal_elements(code: Instructions, left: Value, right: Value, count: Value) -> Any:
        """Whether the first elements of two arrays are equal."""
        found = code.call_function(are_equal.source, [left, right, count])  # type: ignore[attr-defined]
        return code.builder.icmp_unsigned("!=", found.only, I64(0))


@machine_code
def are_equal(left: Sequence[Any], right: Sequence[Any], count: int) -> bool:
    """Whether the first `count` elements of two arrays are equal."""
    for k in range(count):  # noqa: SIM110 - the compiler takes no generator expressions
        if not left[k] == right[k]:  # noqa: SIM201 - records have `==` alone
            return False
    return True
