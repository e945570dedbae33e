"""Stored states that violate a property because of one of its parts. They notice if the property is weakened.

A bug of the spec shows that a property can fail, but mostly through one of its conditions. A witness is a state of a
bug's counterexample in which a few fields may be corrupted, so that another condition fails. It need not be
reachable: it pins what the property means, as a unit test does. `tools/write_witnesses.py` finds the witnesses.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

import msgspec

from logproof.checkers.counterexample.file_format import changes, fields_of
from logproof.checkers.environment.choices import Choices
from logproof.checkers.explore.property_parts.parts import Part, parts_of
from logproof.specs.language import Record, Spec
from logproof.specs.language.calls import functions_called_by, names_in
from logproof.specs.language.faults import FAULT_ERRORS
from logproof.specs.language.instance import FIXED, Instance, variants
from logproof.specs.language.schema import Path as FieldPath
from logproof.specs.language.schema import show_path, value_at, write_field

Promise = Callable[..., bool]
States = Sequence[Record]
"""A state for an invariant, or the states before and after a step."""
CORRUPTED_FIELDS_MAX: Final = 3
ATTEMPTS_FROM_A_VIOLATION: Final = 3


class Witness(msgspec.Struct, frozen=True):
    """A violation of a property."""

    property: str
    needs: list[str]
    """The parts for which it was chosen. They are only for readers."""
    bounds: dict[str, int]
    states: list[dict[str, int]]
    """The fields that differ from their defaults."""


def read_witnesses(file: Path) -> list[Witness]:
    return msgspec.json.decode(file.read_bytes(), type=list[Witness]) if file.exists() else []


def safety_properties_of(spec: Spec) -> dict[str, Promise]:
    promises: tuple[Promise, ...] = *spec.invariants, *spec.step_properties
    return {promise.__name__: promise for promise in promises}


def state_with(instance: Instance, fields: Mapping[str, int]) -> Record:
    """Fields that the spec no longer has are ignored."""
    state = instance.struct.default()
    for path, _ in instance.struct.leaves():
        if show_path(path) in fields:
            write_field(state, path, fields[show_path(path)])
    return state


def instance_and_states(spec: Spec, witness: Witness) -> tuple[Instance, States]:
    bounds = {bound.name: witness.bounds.get(bound.name, bound.default) for bound in spec.bounds}
    instance = Instance(spec, bounds, variants(spec)[FIXED])
    return instance, [state_with(instance, fields) for fields in witness.states]


def is_violated(instance: Instance, promise: Promise, states: States) -> bool:
    try:
        return not instance.predicate(promise)(*states)
    except FAULT_ERRORS:
        return False


def unneeded_parts(spec: Spec, witnesses: Sequence[Witness]) -> Iterator[tuple[str, Part | None, str]]:
    """For each problem: the property, the part that no witness needs or else None, and a sentence."""
    promises = safety_properties_of(spec)
    unneeded = {
        name: parts_of(promises[name]) for name in dict.fromkeys(one.property for one in witnesses) if name in promises
    }
    for witness in witnesses:
        name = witness.property
        if name not in promises:
            yield name, None, f"{spec.name} no longer has the property {name}"
            continue
        instance, states = instance_and_states(spec, witness)
        if is_violated(instance, promises[name], states):
            unneeded[name] = [
                part for part in unneeded[name] if not part.is_needed_by(instance, promises[name], states)
            ]
        else:
            yield (
                name,
                None,
                f"{name} is weaker than it was: it now allows the witness of `{'`, `'.join(witness.needs)}`",
            )
    for name, parts in unneeded.items():
        yield from ((name, part, f"no witness of {name} needs `{part.text}` ({part.place})") for part in parts)


class WitnessSearch:
    """Corrupts the states of some traces at random, until each part of a property has a witness."""

    def __init__(self, promise: Promise, choices: Choices) -> None:
        self.promise = promise
        self.choices = choices
        self.open_parts = parts_of(promise)
        self.witnesses: list[Witness] = []
        self.names = names_read_by(promise)

    def examine(self, instance: Instance, states: States) -> bool:
        """Keep some states if they need an open part. Returns whether they violate the property."""
        if not is_violated(instance, self.promise, states):
            return False
        needed = [part for part in self.open_parts if part.is_needed_by(instance, self.promise, states)]
        if needed:
            self.open_parts = [part for part in self.open_parts if part not in needed]
            default = fields_of(instance, instance.struct.default())
            differences = (changes(default, fields_of(instance, state)) for state in states)
            fields = [{path: value for path, (_, value) in changed.items()} for changed in differences]
            texts = list(dict.fromkeys(part.text for part in needed))
            self.witnesses.append(Witness(self.promise.__name__, texts, dict(instance.bounds), fields))
        return True

    def corrupt(self, instance: Instance, states: States, attempts: int, *, goes_on: bool = True) -> None:
        """Try other values for a few fields that the property may read. The states are as before afterwards.

        A violation is near other violations, so the search goes on from it for a while.
        """
        leaves = [(path, scalar) for path, scalar in instance.struct.leaves() if last_name(path) in self.names]
        for _ in range(attempts if leaves and self.open_parts else 0):
            former = []
            for _ in range(self.choices.between(1, CORRUPTED_FIELDS_MAX, "fields")):
                state = self.choices.pick(states, "state")
                path, scalar = self.choices.pick(leaves, "field")
                former.append((state, path, value_at(state, path)))
                write_field(state, path, self.choices.pick(scalar.values, "value"))
            if self.examine(instance, states) and goes_on:
                self.corrupt(instance, states, ATTEMPTS_FROM_A_VIOLATION, goes_on=False)
            for state, path, value in reversed(former):
                write_field(state, path, value)


def last_name(path: FieldPath) -> str:
    return next(step for step in reversed(path) if isinstance(step, str))


def names_read_by(promise: Promise) -> set[str]:
    """The names of the attributes in a property, and in the functions that it calls."""
    functions = promise, *functions_called_by(promise)
    return {name for function in functions for name in names_in(function.__code__)}
