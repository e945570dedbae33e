"""Bounds and ablations: the constants of a spec's module that get their values when the spec is instantiated.

In spec functions, a bound is an int and an ablation is a bool, like the CONSTANTS of TLA+. Declarations can do
arithmetic with bounds. Anywhere else they have no value, and using them is an error.

There is one exception. In declarations, a bound is true, and equal to no number, like any Python object. So
`size or 2` is `size`. Such an answer is kept as a `Premise`, and values for which it is wrong are refused. A helper
that compares its argument with a bound, as in `size == NODES`, asks which bound it has got, and needs no premise.
A bound is a key of a set or a dict only in the forms that `lookups` knows, and it can't become text.
"""

import os
import sys
from collections.abc import Callable, Mapping
from copy import copy
from dataclasses import dataclass, field
from enum import Enum
from inspect import CO_OPTIMIZED, currentframe
from numbers import Number
from pathlib import Path
from types import FrameType
from typing import NamedTuple, cast

from logproof.specs.language.lookups import UnknownLookup, compared_values

UNLIMITED = (1 << 30) - 1
"""The largest number in a run that a spec follows."""
SPECS = "logproof.specs."
STANDARD_LIBRARY = str(Path(os.__file__).parent)
CALL_AN_INSTANCE = "call the function of an instance instead, which logproof.specs.language.instance.at(...) gives"
TEST_IN_A_FUNCTION = f"test it inside an action or a property, for example in a guard; or {CALL_AN_INSTANCE}"


class SpecError(Exception):
    """An error in a spec, a bound or a variant. The message has its name and place, and says what would be right."""


class Premise(NamedTuple):
    """What a declaration has taken for granted: that `left` differs from `right`."""

    left: Expression
    right: Operand
    place: Place

    def check(self, values: Mapping[str, int]) -> None:
        """Raise SpecError if it is false for these values of the bounds."""
        sides = (side for side in (self.left, self.right) if isinstance(side, Expression))
        has_values = all(bound.name in values for side in sides for bound in side.bounds)
        if has_values and self.left.value(values) == evaluate(self.right, values):
            file, line = self.place
            raise SpecError(
                f"{file}:{line}: this line takes {self.left!r} to differ from {self.right!r}, but both are "
                f"{self.left.value(values)}. {self.left!r} has no value here: {TEST_IN_A_FUNCTION}"
            )


class Expression:
    """An arithmetic expression over bounds. It gets its value when the spec is instantiated."""

    def __init__(self, text: str, value: Callable[[Mapping[str, int]], int], bounds: tuple[Bound, ...] = ()) -> None:
        """`value` computes the expression from the values of its bounds, and `text` is how it is printed."""
        self.text = text
        self.value = value
        self.bounds = bounds

    def __repr__(self) -> str:
        return self.text

    def _has_no_value(self, _other: object = None) -> bool:
        if is_called_with_state():
            raise SpecError(f"{self.text} has no value here: {CALL_AN_INSTANCE}")
        file, line = place_of_declaration()
        raise SpecError(f"{file}:{line}: {self.text} has no value here: {TEST_IN_A_FUNCTION}")

    def __str__(self) -> str:
        """A declaration would take the name for the value, as in `table.get(str(NODES))`."""
        if is_called_by_declaration():
            file, line = place_of_declaration()
            raise SpecError(f"{file}:{line}: {self.text} becomes text, but has no value here: {TEST_IN_A_FUNCTION}")
        return self.text

    __lt__ = _has_no_value
    __le__ = _has_no_value
    __gt__ = _has_no_value
    __ge__ = _has_no_value

    def __hash__(self) -> int:
        if is_called_by_declaration():
            try:
                self._assume_absent(compared_values(calling_frame()))
            except UnknownLookup:
                file, line = place_of_declaration()
                problem = f"{self.text} is a key of a set or a dict, but has no value here"
                raise SpecError(f"{file}:{line}: {problem}: {TEST_IN_A_FUNCTION}") from None
        return object.__hash__(self)

    def _assume_absent(self, keys: list[object]) -> None:
        for key in keys:
            if isinstance(key, Number | Expression) and key is not self:
                self._assume_different(cast("Operand", key))
            elif not (key is self or key is None or isinstance(key, str | bytes | Enum)):
                raise UnknownLookup

    def __bool__(self) -> bool:
        self._assume_different(0)
        return True

    def __eq__(self, other: object) -> bool:
        """Outside the declarations of a spec, a comparison of two expressions asks whether they are the same one."""
        is_declared = isinstance(other, Expression) and other is not self and is_called_by_declaration()
        if is_declared and asks_which_bound(self, other):
            cast("Bound", self).told_apart_from.setdefault(cast("Bound", other).name, place_of_declaration())
        elif is_declared or isinstance(other, Number):
            self._assume_different(cast("Operand", other))
        return self is other

    def _assume_different(self, other: Operand) -> None:
        if isinstance(self, Bound) and isinstance(other, int | float) and other < self.low:
            return
        if is_called_with_state():
            self._has_no_value()
        premise = Premise(self, other, place_of_declaration())
        for bound in (*self.bounds, *getattr(other, "bounds", ())):
            bound.premises.append(premise)

    def __index__(self) -> int:
        return self._has_no_value()

    def _combine(self, other: Operand, symbol: str, apply: Callable[[int, int], int]) -> Expression:
        bounds = self.bounds
        if isinstance(other, Expression):
            bounds = (*bounds, *other.bounds)
        return Expression(
            f"({self!r} {symbol} {other!r})", lambda values: apply(self.value(values), evaluate(other, values)), bounds
        )

    def __add__(self, other: Operand) -> Expression:
        return self._combine(other, "+", lambda a, b: a + b)

    def __sub__(self, other: Operand) -> Expression:
        return self._combine(other, "-", lambda a, b: a - b)

    def __mul__(self, other: Operand) -> Expression:
        return self._combine(other, "*", lambda a, b: a * b)

    def __neg__(self) -> Expression:
        return 0 - self

    def __radd__(self, other: int) -> Expression:
        return constant(other) + self

    def __rsub__(self, other: int) -> Expression:
        return constant(other) - self

    def __rmul__(self, other: int) -> Expression:
        return constant(other) * self


def constant(value: int) -> Expression:
    """Make an expression from a number."""
    return Expression(str(value), lambda _: value)


Operand = int | Expression
Place = tuple[str, int]
"""The file and line of a declaration."""


def evaluate(operand: Operand, bounds: Mapping[str, int]) -> int:
    """The value of an int or of an expression over bounds."""
    return operand.value(bounds) if isinstance(operand, Expression) else operand


class Bound(Expression):
    """A named constant that makes the state space finite. `low` and `high` are inclusive."""

    def __init__(self, name: str, default: int, low: int, high: int, doc: str) -> None:
        """Raises SpecError for a default outside the range."""
        super().__init__(name, self._value_in, (self,))
        self.name = name
        self.default = default
        self.low = low
        self.high = high
        self.doc = doc
        self.in_runs: int | None = None
        self.formerly = ""
        self.if_absent: int | None = None
        self.place = place_of_declaration()
        self.premises: list[Premise] = []
        """A proof can't leave a bound open that has any."""
        self.told_apart_from: dict[str, Place] = {}
        """The bounds that a helper has compared with this one. It may mean their values, so a proof names them."""
        self.check(default)

    def _value_in(self, bounds: Mapping[str, int]) -> int:
        if self.name not in bounds:
            message = f"bound {self.name} has no value here: the spec has the bounds {', '.join(bounds) or 'none'}"
            raise SpecError(message)
        return bounds[self.name]

    def check(self, value: int) -> None:
        """Raise SpecError if the bound can't have this value."""
        if type(value) is not int or not self.low <= value <= self.high:
            message = f"bound {self.name}={value!r}: must be an integer from {self.low} to {self.high} ({self.doc})"
            raise SpecError(message)

    @property
    def value_if_absent(self) -> int:
        """The value for a file that was stored before the spec had this bound."""
        return self.default if self.if_absent is None else self.if_absent

    def with_default(self, default: int) -> Bound:
        """A copy of this bound with another default. Raises SpecError if it is outside the range."""
        self.check(default)
        other = copy(self)
        other.default = default
        return other


def bound(  # noqa: PLR0913 - all but two are keywords
    name: str,
    default: int,
    *,
    low: int,
    high: int,
    doc: str,
    in_runs: int | None = None,
    formerly: str = "",
    if_absent: int | None = None,
) -> int:
    """Declare a bound. In spec functions it is an int; in declarations it can be part of arithmetic.

    The last three are for included specs. `in_runs` is the value while the spec follows a run of the reference, such as
    1 for a switch, or `UNLIMITED` for a number that is no size of an array. Stored files may have the name `formerly`.
    `if_absent` is the value with which the spec is as it was without the bound, if that is not the default.
    """
    declared = Bound(name, default, low, high, doc)
    if if_absent is not None:
        declared.check(if_absent)
    declared.in_runs = in_runs
    declared.formerly = formerly
    declared.if_absent = if_absent
    return cast("int", declared)


@dataclass(frozen=True, slots=True)
class Expect:
    """What a variant must violate: `breaks` is the property, and `depth` the length of its shortest counterexample."""

    breaks: str
    depth: int
    bounds: Mapping[str, int]


@dataclass(frozen=True, slots=True)
class Ablation:
    """A guard of the protocol that can be switched off. In spec functions it is a bool."""

    name: str
    doc: str
    expects: tuple[Expect, ...]
    place: Place = field(compare=False)
    finding: str | None = None
    """In an included spec, the page in docs/findings/ if Apache Kafka lacks this guard."""
    comparisons: dict[int, Place] = field(default_factory=dict, init=False, compare=False, repr=False)
    """The values from which declarations have taken it to differ."""

    def __eq__(self, other: object) -> bool:
        if isinstance(other, int):
            if is_called_with_state():
                raise SpecError(f"ablation {self.name} has no value here: {CALL_AN_INSTANCE}")
            self.comparisons.setdefault(other, place_of_declaration())
        return isinstance(other, Ablation) and (self.name, self.doc, self.expects) == (
            other.name,
            other.doc,
            other.expects,
        )

    def __hash__(self) -> int:
        return hash(self.name)

    def check(self, *, is_active: bool) -> None:
        """Raise SpecError if a declaration has taken it to have the other value."""
        if is_active in self.comparisons:
            file, line = self.comparisons[is_active]
            raise SpecError(f"{file}:{line}: ablation {self.name} has no value here: {TEST_IN_A_FUNCTION}")

    def __bool__(self) -> bool:
        message = f"ablation {self.name} has no value here: {CALL_AN_INSTANCE}"
        raise SpecError(message)


def ablation(name: str, doc: str, *expects: Expect, finding: str | None = None) -> bool:
    """Declare an ablation: the guard that is switched off, with its source, and the properties that this violates."""
    return cast("bool", Ablation(name, doc, expects, place_of_declaration(), finding))


def calling_frame() -> FrameType:
    """The innermost frame outside this module and the standard library."""
    frame = currentframe()
    assert frame is not None
    while frame.f_back is not None and (frame.f_code.co_filename == __file__ or is_pythons_own(frame)):
        frame = frame.f_back
    return frame


def place_of_declaration() -> Place:
    """The place in the caller's code where the current declaration is."""
    frame = calling_frame()
    return frame.f_code.co_filename, frame.f_lineno


def is_called_by_function() -> bool:
    return bool(calling_frame().f_code.co_flags & CO_OPTIMIZED)


def is_called_by_declaration() -> bool:
    """Whether the caller is the body of a module or class, or any function but one of logproof's engines."""
    module = module_of(calling_frame())
    is_included_spec = module.startswith(SPECS) and not module.startswith(f"{SPECS}language")
    is_engine = module.startswith("logproof.") and not is_included_spec
    return not (is_engine and is_called_by_function())


def is_pythons_own(frame: FrameType) -> bool:
    """A user's file may have the name of a module of the standard library, such as `queue.py`."""
    is_in_its_folder = frame.f_code.co_filename.startswith((STANDARD_LIBRARY, "<frozen "))
    return is_in_its_folder and module_of(frame).partition(".")[0] in sys.stdlib_module_names


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))


def asks_which_bound(*sides: object) -> bool:
    """Whether the caller is a function that has one of two bounds in a variable of its own, and names the other one."""
    frame = calling_frame()
    if not is_called_by_function() or not all(isinstance(side, Bound) for side in sides):
        return False
    code = frame.f_code
    held = [frame.f_locals.get(name) for name in (*code.co_varnames, *code.co_cellvars)]
    return sum(any(value is side for value in held) for side in sides) == 1


class StatePart:
    """The base of `fields.Record`, by which a bound recognizes a state among the variables of its caller."""


def is_called_with_state() -> bool:
    """Whether the caller is a function that has a record, such as an action that was not taken from an instance."""
    return is_called_by_function() and any(isinstance(value, StatePart) for value in calling_frame().f_locals.values())
