"""Spec code calls functions of imported modules and reads their constants, in every kind of run."""

# ruff: noqa: ARG001
from __future__ import annotations

import builtins
import math
import statistics
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import tests.checkers.compiler.translation.gears
from logproof.checkers.explore.symmetry.scalarsets import check_code, examine
from logproof.specs import language
from logproof.specs.language import NONE, Array, Id, Int, Maybe, Nested, Record, Spec, SpecError, action
from logproof.specs.language.instance import at
from tests.checkers.compiler.translation import gears
from tests.checkers.compiler.translation import gears as wheels
from tests.checkers.compiler.translation.differential import Compiled, plain
from tests.checkers.compiler.translation.gears import turn
from tests.checkers.prove.agreement import agreement
from tests.checkers.prove.sampling import states_in_range


class Machine(Record):
    """Its fields have the names of modules."""

    gears = Nested(gears.Gear)
    wheels = Array(Int(0, 9), 3)


def by_name_and_by_module(s: Machine) -> int:
    return turn(1) * 100 + gears.turn(2) * 10 + wheels.turn(3, by=2)


def of_a_field_and_of_a_module(s: Machine) -> int:
    s.gears.gears = gears.TEETH - 1
    return gears.advance(s.gears) * 10 + s.gears.gears


def of_nested_modules(s: Machine) -> int:
    return tests.checkers.compiler.translation.gears.turn(1) + tests.checkers.compiler.translation.gears.LARGEST


def beside_a_variable_of_the_same_name(s: Machine) -> int:
    return sum(gears * 10 + wheels.TEETH for gears in range(gears.TEETH - 1))


def beside_a_local_of_the_same_name(s: Machine) -> int:
    gears = s.gears
    gears.gears = wheels.RATIOS[0]
    return gears.gears


def tables(s: Machine) -> int:
    found = len(gears.RATIOS) * 10 + gears.RATIOS[2]
    return found if gears.LARGEST not in wheels.RATIOS and gears.TEETH in gears.RATIOS else -1


def several_values(s: Machine) -> int:
    s.wheels[0], s.wheels[1] = gears.both(2)
    return s.wheels[0] * 10 + s.wheels[1]


def of_python_and_of_the_language(s: Machine) -> int:
    found = builtins.max(i % 3 for i in builtins.range(5)) * 10 + builtins.min(s.wheels[0], 3)
    return found if language.contains(language.insert(0, 1), 1) and language.enabled(advance, s) else -1


MEANINGS: dict[Callable[..., int], int] = {
    by_name_and_by_module: 231,
    of_a_field_and_of_a_module: 30,
    of_nested_modules: 9,
    beside_a_variable_of_the_same_name: 42,
    beside_a_local_of_the_same_name: 3,
    tables: 34,
    several_values: 23,
    of_python_and_of_the_language: 20,
}
"""What each returns from a state at its defaults."""


@action()
def advance(s: Machine) -> bool:
    """Call through modules what changes a part of the state, and what doesn't."""
    if s.wheels[0] == wheels.LARGEST:
        return False
    s.wheels[1] = gears.advance(s.gears)
    s.wheels[0] = gears.turn(s.gears.gears, by=s.wheels[1]) + (2 if gears.SLIPS else 0)
    return True


@action(n=Int(0, gears.TEETH))
def choose(s: Machine, n: int) -> bool:
    """Read a constant table through a module."""
    s.wheels[2] = gears.RATIOS[n % len(gears.RATIOS)]
    return n != s.wheels[1]


def in_range(s: Machine) -> bool:
    """A predicate that reads a bound of a module."""
    return s.gears.gears < gears.TEETH and all(s.wheels[i] <= gears.LARGEST for i in range(3))


SPEC = Spec(
    name="machine",
    doc="A machine.",
    state=Machine,
    initial=lambda s: None,  # noqa: ARG005
    actions=(advance, choose),
    invariants=(in_range,),
)


def test_functions_and_constants_of_modules_mean_the_same_in_plain_and_compiled_runs(tmp_path: Path) -> None:
    instance = at(SPEC)
    functions, state = list(MEANINGS), instance.struct.default()
    code = Compiled(instance, functions, tmp_path / "compiled_modules.py")
    for which, function in enumerate(functions):
        call = instance.rebind(function)
        wanted = plain(lambda s, _, call=call: call(s), instance, state, 0)
        assert wanted[0] == MEANINGS[function], function.__name__
        assert code.outcome(which, state) == wanted, function.__name__


@pytest.mark.parametrize("variant", ["fixed", "slips"])
def test_functions_and_constants_of_modules_mean_the_same_in_symbolic_runs(variant: str) -> None:
    instance = at(SPEC, variant)
    found = agreement(instance, list(states_in_range(instance, 1, 30)))
    assert found.difference is None
    assert found.fired > 50


# ------------------------------------------------------------------------------------------------------------- refused


def misspelt(s: Machine) -> bool:
    return gears.tern(1) == gears.TOOTH


def not_imported(s: Machine) -> bool:
    return tests.checkers.explore.nowhere.turn(1) == 1


def assigns(s: Machine) -> bool:
    gears.LARGEST = 3
    gears.RATIOS[0] += 1
    return True


def takes_a_module(s: Machine) -> bool:
    return turn(gears) == 1


def calls_what_is_no_spec_code(s: Machine) -> bool:
    return math.isqrt(s.wheels[0]) > 1 or statistics.mean(s.wheels) == 1


def asks_a_variable(s: Machine) -> bool:
    return any(gears.TEETH > 1 for gears in range(gears.TEETH))


REFUSED: dict[Callable[..., bool], list[str]] = {
    misspelt: [
        f"1: module {gears.__name__} has no tern: did you mean turn?",
        f"1: module {gears.__name__} has no TOOTH: did you mean TEETH?",
    ],
    not_imported: ["1: module tests.checkers.explore has no nowhere: import the module that defines it"],
    assigns: [
        "1: gears.LARGEST can't be assigned: keep what changes in the state",
        "2: gears.RATIOS[0] can't be assigned: keep what changes in the state",
    ],
    takes_a_module: ["1: gears is a module: call a function of it, or read a constant of it"],
    calls_what_is_no_spec_code: [
        "1: math.isqrt is not a spec function: define one with `def`, in the spec language",
        "1: statistics.mean is not a spec function: define one with `def`, in the spec language",
    ],
    asks_a_variable: ["1: gears is a number, which has no field 'TEETH'"],
}
"""The lines after the `def`, and each message."""


@pytest.mark.parametrize("function", REFUSED, ids=lambda f: f.__name__)
def test_what_a_module_can_not_give_is_refused_with_its_place(function: Callable[..., Any]) -> None:
    with pytest.raises(SpecError) as caught:
        check_code(at(replace(SPEC, invariants=(function,))))
    code = function.__code__
    places = [
        (code.co_firstlineno + int(line), text) for line, _, text in (w.partition(": ") for w in REFUSED[function])
    ]
    wanted = {f"{code.co_filename}:{line}: {function.__name__}: {text}" for line, text in places}
    assert set(str(caught.value).splitlines()) == wanted


# ------------------------------------------------------------------------------------------------------------ symmetry


class Owners(Record):
    """A state with ids."""

    owner = Array(Maybe(Id("client", 3)), 2)


def test_ids_are_told_apart_through_a_module_just_as_by_name() -> None:
    @action(client=Id("client", 3))
    def own(s: Owners, client: int) -> bool:
        s.owner[0], s.owner[1] = NONE, client
        return True

    @action(client=Id("client", 3))
    def own_next(s: Owners, client: int) -> bool:
        s.owner[0] = gears.turn(client)
        return True

    @action(client=Id("client", 3))
    def own_same(s: Owners, client: int) -> bool:
        s.owner[0], _ = gears.pair(client, s.owner[1])
        return True

    kinds = {
        f.__name__: dict(examine(at(replace(SPEC, state=Owners, actions=(f,), invariants=()))).symmetry.kinds)
        for f in (own, own_next, own_same)
    }
    assert kinds == {"own": {"client": 3}, "own_next": {}, "own_same": {"client": 3}}
