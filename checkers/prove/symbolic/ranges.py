"""The ranges of declared types as conditions on symbolic values. Limits are terms if they depend on unknown bounds.

Left out: sets, sequences and bags whose size depends on an unknown bound; these are refused.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

import z3

from logproof.checkers.prove.symbolic.merging import Column
from logproof.checkers.prove.symbolic.terms import and_, not_, or_
from logproof.checkers.prove.symbolic.values import SymbolicInt, SymbolicSet, bool_term
from logproof.specs.language import (
    NONE,
    Array,
    Bag,
    Bool,
    FieldType,
    Id,
    Int,
    Maybe,
    Nested,
    Record,
    Seq,
    SetOf,
    SpecError,
    evaluate,
)
from logproof.specs.language.schema import Scalar

Bounds = Mapping[str, Any]
"""The value of each bound: an integer, or a symbolic one if the bound is unknown."""


def limits(declared: Any, scalar: Scalar, value: Any, bounds: Bounds) -> Iterator[z3.BoolRef]:
    """The conditions that a value is in the range of its type."""
    if isinstance(value, Column):
        index = z3.Int("at!")
        inside = list(limits(declared, scalar, value.at(index), bounds))
        if inside:
            yield z3.ForAll([index], and_(*inside))
    elif isinstance(value, SymbolicSet):
        none = value.is_none()
        yield z3.Implies(none, not_(or_(*value.terms))) if scalar.optional else not_(none)
        yield from (
            not_(term) for member, term in enumerate(value.terms) if scalar.has_gaps and not scalar.allows(1 << member)
        )
    elif isinstance(value, SymbolicInt | int) and not isinstance(value, bool):
        yield bool_term(value >= lowest(declared, scalar, bounds))
        yield bool_term(value <= highest(declared, scalar, bounds))
        if scalar.has_gaps:
            allowed = [scalar.allows(value)] if isinstance(value, int) else [value == one for one in scalar.values]
            yield or_(*map(bool_term, allowed))


def lowest(declared: Any, scalar: Scalar, bounds: Bounds) -> Any:
    """The lower limit of a type, which is also its default value."""
    if scalar.optional:
        return NONE
    return evaluate(declared.low, bounds) if isinstance(declared, Int) else scalar.low


def highest(declared: Any, scalar: Scalar, bounds: Bounds) -> Any:
    """The inclusive upper limit of a type."""
    inner = declared.inner if isinstance(declared, Maybe) else declared
    if isinstance(inner, Int):
        return evaluate(inner.high, bounds)
    return evaluate(inner.count, bounds) - 1 if isinstance(inner, Id) else scalar.high


def array_length(declared: Any, bounds: Bounds) -> Any:
    """The declared length of an array, or 0 for the slots of a sequence or a bag, which declare none."""
    length = getattr(declared, "length", 0)
    return evaluate(length.count if isinstance(length, Id) else length, bounds)


def refuse_open_sizes(fields: Iterable[tuple[str, FieldType[Any]]], bounds: Bounds) -> None:
    """Raise SpecError if the size of a set, sequence or bag depends on an unknown bound."""
    for where, declared in fields:
        inner = declared.inner if isinstance(declared, Maybe) else declared
        if isinstance(inner, SetOf | Bag | Seq) and is_open(inner, bounds):
            raise SpecError(f"{where}: the size can't depend on an unbounded bound")
        record = record_in(inner)
        if record is not None:
            refuse_open_sizes(((f"{where}.{name}", field) for name, field in record.fields.items()), bounds)
        elif isinstance(inner, Array | Seq):
            refuse_open_sizes([(f"{where}[]", inner.element)], bounds)


def refuse_open_domains(function: Any, bounds: Bounds, given: int = 0) -> None:
    """Raise SpecError if the values of a function's parameters can't be listed, apart from the first `given` ones."""
    domains = list(getattr(function, "domains", {}).items())
    for name, domain in domains[given:]:
        inner = domain.inner if isinstance(domain, Maybe) else domain
        if not isinstance(inner, Bool) and is_open(inner, bounds):
            raise SpecError(f"{function.__name__}: the number of values of {name} can't depend on an unbounded bound")


def is_open(declared: Any, bounds: Bounds) -> bool:
    """Whether the values or the size of a type depend on an unknown bound."""
    if isinstance(declared, SetOf) and declared.size is None:
        return is_open(declared.element, bounds)
    if isinstance(declared, Bag | Seq | SetOf):
        return isinstance(evaluate(declared.size, bounds), SymbolicInt)
    ends = (declared.low, declared.high) if isinstance(declared, Int) else (declared.count,)
    return any(isinstance(evaluate(end, bounds), SymbolicInt) for end in ends)


def record_in(declared: Any) -> type[Record] | None:
    """The record class of which a type consists, or None."""
    attribute_by_type = {Nested: "record", Bag: "message", Array: "element", Seq: "element", SetOf: "element"}
    inner = getattr(declared, attribute_by_type.get(type(declared), ""), declared)
    return inner if isinstance(inner, type) and issubclass(inner, Record) else None
