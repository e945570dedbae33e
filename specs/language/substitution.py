"""Copies of a spec's functions and records that have other bounds, ids and names of injected bugs.

The functions keep their code, and only the names of their modules get other values (see `rebinding`).

Source: INSTANCE ... WITH in TLA+.
"""

import re
from collections.abc import Mapping
from copy import copy
from dataclasses import replace
from types import FunctionType, ModuleType
from typing import Any, cast

from logproof.specs.language.constants import Ablation, Bound, Expression, Operand, constant, evaluate
from logproof.specs.language.fields import FieldType, Id, Record
from logproof.specs.language.rebinding import is_from_python, rebind_names
from logproof.specs.language.traits import traits_of


class Substitution:
    """Copies any value of a spec's modules, with some bounds and ids replaced.

    With `bounds={"log_size": MAX_OFFSET}`, the type `Int(0, LOG_SIZE)` becomes `Int(0, MAX_OFFSET)`. Functions and
    record classes are compared by identity, so each is copied only once, and a type without a change is not copied.
    """

    def __init__(self, bounds: Mapping[str, Operand], ids: Mapping[Id, Id], prefix: str) -> None:
        """Replacing an id also replaces the bound that counts it. `prefix` goes before the names of injected bugs."""
        counts = {old.count.name: new.count for old, new in ids.items() if isinstance(old.count, Bound)}
        self.bounds = {**counts, **bounds}
        self.ids = {old.kind: new for old, new in ids.items()}
        self.prefix = prefix
        self._functions: dict[FunctionType, FunctionType] = {}
        self._copies: dict[int, tuple[object, object]] = {}
        """Each value with its copy, by the identity of the value."""

    def __call__(self, value: Any) -> Any:
        if not (self.bounds or self.ids or self.prefix):
            return value
        if isinstance(value, FunctionType):
            return self._function(value) if is_spec_code(value) else value
        if id(value) not in self._copies:
            self._copies[id(value)] = value, self._copy(value)
        return self._copies[id(value)][1]

    def _copy(self, value: object) -> object:
        if isinstance(value, Expression):
            return self._expression(value)
        if isinstance(value, Ablation):
            return replace(value, name=self.prefix + value.name) if self.prefix else value
        if isinstance(value, FieldType):
            return self._field_type(value)
        if isinstance(value, type) and issubclass(value, Record):
            return self._record(value)
        if type(value) is tuple:
            items = tuple(map(self, value))
            return value if are_same(items, value) else items
        return self._module(value) if isinstance(value, ModuleType) and not is_from_python(value) else value

    def _function(self, function: FunctionType) -> FunctionType:
        if function not in self._functions:
            rebind_names(function, self._functions, self)
            copied = self._functions[function]
            copied.__doc__ = function.__doc__
            copied.__annotations__ = function.__annotations__
            if hasattr(function, "domains"):
                vars(copied)["domains"] = {name: self(domain) for name, domain in function.domains.items()}
            vars(copied)["traits"] = traits_of(function).with_bounds(self)
        return self._functions[function]

    def _expression(self, expression: Expression) -> Expression:
        replaced = {bound.name: self.bounds[bound.name] for bound in expression.bounds if bound.name in self.bounds}
        if not replaced:
            return expression
        operands = {name: new if isinstance(new, Expression) else constant(new) for name, new in replaced.items()}
        if isinstance(expression, Bound):
            return operands[expression.name]

        def value(values: Mapping[str, int]) -> int:
            return expression.value({**values, **{name: evaluate(new, values) for name, new in operands.items()}})

        kept = (bound for bound in expression.bounds if bound.name not in replaced)
        added = (bound for new in operands.values() for bound in new.bounds)
        text = re.sub(r"\w+", lambda word: operands[word[0]].text if word[0] in operands else word[0], expression.text)
        return Expression(text, value, (*kept, *added))

    def _field_type(self, declared: FieldType[Any]) -> FieldType[Any]:
        parts = {name: self(part) for name, part in vars(declared).items()}
        if isinstance(declared, Id) and declared.kind in self.ids:
            parts |= {"kind": self.ids[declared.kind].kind, "count": self.ids[declared.kind].count}
        if are_same(tuple(parts.values()), tuple(vars(declared).values())):
            return declared
        copied = copy(declared)
        vars(copied).update(parts)
        return copied

    def _record(self, record: type[Record]) -> type[Record]:
        fields = {name: self(declared) for name, declared in record.fields.items()}
        if are_same(tuple(fields.values()), tuple(record.fields.values())):
            return record
        described = {"__doc__": record.__doc__, "__module__": record.__module__}
        return cast("type[Record]", type(record.__name__, (Record,), {**described, **fields}))

    def _module(self, module: ModuleType) -> ModuleType:
        copied = ModuleType(module.__name__)
        vars(copied)["__getattr__"] = lambda name: self(getattr(module, name))
        return copied


def is_spec_code(function: FunctionType) -> bool:
    """The engines know the functions of the language by their identity, so those are not copied."""
    return not is_from_python(function) and not function.__module__.startswith(f"{__package__}.")


def are_same(copies: tuple[object, ...], originals: tuple[object, ...]) -> bool:
    """`==` would compare bounds with numbers, which is a premise of the spec."""
    return all(copied is original for copied, original in zip(copies, originals, strict=True))
