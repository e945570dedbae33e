"""Finds the bounds and ablations of a spec: those that its functions and the fields of its state read.

They are in the order of their declaration. If several modules declare some, the module that the spec uses first comes
first. So the order does not depend on what else was imported.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from types import FunctionType, ModuleType

from logproof.specs.language.constants import Ablation, Bound, Expression, SpecError
from logproof.specs.language.fields import FieldType, Record
from logproof.specs.language.lazy_names import resolved
from logproof.specs.language.rebinding import is_from_python, names_read


class UsedConstants:
    """The constants that parts of a spec read.

    Parts are functions, record classes, field types, and tuples of these.
    """

    def __init__(self, parts: Iterable[object], foreign: Iterable[type[Record]] = ()) -> None:
        """The `foreign` record classes are left out: they have the bounds of another spec."""
        self.records: list[type[Record]] = []
        """The record classes in the parts."""
        self._bounds: dict[int, Bound] = {}
        self._ablations: dict[int, Ablation] = {}
        self._seen: set[object] = set(foreign)
        for part in parts:
            self._collect(part)
        self.bounds = sort_by_declaration(self._bounds.values())
        self.ablations = sort_by_declaration(self._ablations.values())

    def _collect(self, part: object) -> None:
        """Add the constants in a value, and in everything that it contains or calls."""
        if isinstance(part, Expression):
            self._bounds |= {id(bound): bound for bound in part.bounds}
        elif isinstance(part, Ablation):
            self._ablations[id(part)] = part
        else:
            for inner in self._inside(part):
                self._collect(inner)

    def _inside(self, part: object) -> Iterator[object]:
        """The parts of a value and what it refers to. Each value is visited only once."""
        if isinstance(part, Mapping):
            yield from part.values()
        elif isinstance(part, tuple):
            yield from part
        elif isinstance(part, FieldType):
            yield from vars(part).values()
        elif isinstance(part, type | FunctionType) and part not in self._seen:
            self._seen.add(part)
            if isinstance(part, FunctionType):
                yield from values_read(part)
            elif issubclass(part, Record):
                self.records.append(part)
                yield from part.fields.values()


def values_read(function: FunctionType) -> Iterator[object]:
    """The domains of a function's parameters, and the values that it reads from modules."""
    if is_from_python(function):
        return
    yield getattr(function, "domains", {})
    cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
    for name, *attributes in names_read(function.__code__):
        value = resolved(function.__globals__.get(name))
        if name in cells:
            with suppress(ValueError):  # it has no value yet
                value = cells[name].cell_contents
        for attribute in attributes:
            if isinstance(value, ModuleType):
                value = getattr(value, attribute, None)
        yield value
    yield function.__defaults__ or ()
    yield function.__kwdefaults__ or {}


def is_shared_bound(one: Bound | Ablation, other: Bound | Ablation) -> bool:
    """Whether two modules declare a bound alike, so that a spec can include both."""
    if not isinstance(one, Bound) or not isinstance(other, Bound) or one.place[0] == other.place[0]:
        return False
    return (one.default, one.low, one.high, one.doc) == (other.default, other.low, other.high, other.doc)


def sort_by_declaration[Constant: (Bound, Ablation)](constants: Iterable[Constant]) -> tuple[Constant, ...]:
    """Sort constants by their declaration. Raises SpecError if two different ones have the same name."""
    named: dict[str, Constant] = {}
    for constant in constants:
        other = named.setdefault(constant.name, constant)
        if other is not constant and not is_shared_bound(other, constant):
            places = " and at ".join(":".join(map(str, candidate.place)) for candidate in (other, constant))
            raise SpecError(f"{constant.name} is declared at {places}: give one of them another name")
    ordered = list(named.values())
    all_places = [constant.place for constant in ordered]
    files = [file for file, _line in all_places]

    def position(constant: Bound | Ablation) -> tuple[int, int]:
        file, line = constant.place
        return files.index(file), line

    return tuple(sorted(ordered, key=position))
