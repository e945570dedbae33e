"""Symmetry decided from code: what may be done with ids and what not; and whatever is said of random specs is so."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from logproof.checkers.compiler.specs.renaming import (
    NO_SYMMETRY,
    Renaming,
    Symmetry,
    generators,
    rename_ids,
    symmetry_of,
)
from logproof.checkers.counterexample.faults import FAULT_ERRORS
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.symmetry import (
    expressions,
    loop_order,
    operators,
    records,
    statements,
    values,
    walk_state,
)
from logproof.checkers.explore.symmetry.abstract_state import boolean
from logproof.checkers.explore.symmetry.scalarsets import Examination, errors_in, examine
from logproof.checkers.prove.induction.counterexample import is_met
from logproof.checkers.results.verdict import Holds, Violated
from logproof.specs.language import (
    NONE,
    Array,
    Id,
    Int,
    Maybe,
    Record,
    Refinement,
    Spec,
    SpecError,
    action,
    enabled,
    for_each,
)
from logproof.specs.language.encoding import Words
from logproof.specs.language.instance import BoundAction, Instance, at
from logproof.specs.language.schema import value_at
from tests.checkers.explore.random_specs import random_spec
from tests.checkers.explore.symmetry.ids_in_code import ALIKE, APART, NODE, Town
from tests.seed_blocks import deep_blocks
from tests.specs import lamport_mutex

FINDING = "finding"
QUICK = range(6)
DEEP = range(300)


def random_state(instance: Instance, chance: np.random.Generator) -> Record:
    """A state in which every field has some value that it may have."""
    state = instance.struct.default()
    for path, scalar in instance.struct.leaves():
        value_at(state, path[:-1]).values[path[-1]] = int(chance.integers(scalar.low, scalar.high + 1))
    return instance.packing.decode(instance.encode(state))


def attempt(call: Callable[[], Hashable]) -> Hashable:
    """What a call returns, or that it met a finding."""
    try:
        return call()
    except FAULT_ERRORS:
        return FINDING


def after(
    instance: Instance, state: Record, action: BoundAction, binding: tuple[int, ...], names: Renaming
) -> Hashable:
    """The state after a step, renamed, and whether the step keeps the step properties; None if it is not enabled."""
    reached = instance.fire(state, action, binding)
    if reached is None:
        return None
    kept = [is_met(instance, p, state, reached) for p in instance.spec.step_properties]
    return instance.encode(rename_ids(instance.struct, reached, names)), *kept


def behaviour(instance: Instance, state: Record, names: Renaming) -> tuple[Any, ...]:
    """All that a search learns from a state, with the ids in it renamed."""
    steps = Counter(
        (action.name, attempt(lambda a=action, b=binding: after(instance, state, a, b, names)))  # type: ignore[misc]
        for action in instance.actions
        for binding in action.bindings()
    )
    return steps, *(is_met(instance, p, state) for p in instance.spec.invariants)


def is_told_apart(instance: Instance, symmetry: Symmetry, seed: int, states: int = 12) -> bool:
    """Whether some state and its renamed twin behave differently."""
    chance = np.random.default_rng(seed)
    for state in [random_state(instance, chance) for _ in range(states)]:
        for names in generators(symmetry):
            twin = instance.packing.decode(instance.encode(rename_ids(instance.struct, state, names)))
            if behaviour(instance, state, names) != behaviour(instance, twin, {}):
                return True
    return False


def least_form(instance: Instance, symmetry: Symmetry, words: Words) -> Words:
    """One packed form for a state whatever its ids are called."""
    state = instance.packing.decode(words)
    return min(instance.encode(rename_ids(instance.struct, state, names)) for names in symmetry.renamings())


def levels(instance: Instance, form: Callable[[Words], Words], states_max: int) -> Iterator[tuple[set[Words], bool]]:
    """Breadth first from the initial states: the new states of each level, and whether something is broken there."""
    known: set[Words] = set()
    level = {form(instance.encode(state)) for state in instance.initial_states()}
    while level and len(known) < states_max:
        known |= level
        behaviours = [behaviour(instance, instance.packing.decode(words), {}) for words in level]
        found = [outcome for steps, *_ in behaviours for _, outcome in steps if outcome is not None]
        yield level, any(False in held for _, *held in behaviours) or FINDING in found
        level = {form(outcome[0]) for outcome in found if outcome != FINDING} - known


def searches_differ(instance: Instance, symmetry: Symmetry, states_max: int = 100) -> bool:
    """Whether a search under symmetry finds other orbits, at other depths, or other verdicts than one without it."""
    form = partial(least_form, instance, symmetry)
    known: set[Words] = set()
    for (whole, is_broken), found in zip(
        levels(instance, tuple, states_max), levels(instance, form, states_max), strict=False
    ):
        orbits = {form(words) for words in whole} - known
        known |= orbits
        if (orbits, is_broken) != found:
            return True
    return False


def wrong_verdicts(seeds: Iterable[int], folder: Path) -> list[int]:
    """The random specs whose code is said to treat ids alike and does not."""
    wrong = []
    for seed in seeds:
        instance = at(random_spec(seed, folder))
        found = examine(instance)
        assert not errors_in(instance)
        if found.symmetry != NO_SYMMETRY and (
            is_told_apart(instance, found.symmetry, seed) or searches_differ(instance, found.symmetry)
        ):
            wrong.append(seed)
    return wrong


def test_ids_that_are_renamed_are_treated_alike(tmp_path: Path) -> None:
    assert wrong_verdicts(QUICK, tmp_path) == []


@pytest.mark.parametrize("seeds", deep_blocks(DEEP, 50))
def test_ids_that_are_renamed_are_treated_alike_in_many_specs(seeds: range, tmp_path: Path) -> None:
    assert wrong_verdicts(seeds, tmp_path) == []


# ----------------------------------------------------------------------------------------------------- each rule alone


def spec_of(function: Callable[..., bool]) -> Instance:
    """A spec with one action."""
    return at(Spec("town", "A town.", Town, still, (action()(function),)))


def still(s: Town) -> None:
    """Nothing has happened."""


@pytest.mark.parametrize("function", ALIKE, ids=lambda f: f.__name__)
def test_code_that_treats_ids_alike(function: Callable[..., bool]) -> None:
    assert examine(spec_of(function)) == Examination(symmetry_of(spec_of(function).struct))
    assert not is_told_apart(spec_of(function), symmetry_of(spec_of(function).struct), 1)


@pytest.mark.parametrize(("function", "kind", "reason"), APART, ids=[f.__name__ for f, _, _ in APART])
def test_code_that_tells_ids_apart(function: Callable[..., bool], kind: str, reason: str) -> None:
    reasons = [remark for other, remark in examine(spec_of(function)).reasons if other == kind]
    found = next(remark for remark in reasons if remark.text == reason.format(line=remark.line + 1))
    assert found.file == function.__code__.co_filename
    assert is_told_apart(spec_of(function), Symmetry(((kind, 3 if kind == "node" else 2),)), 1, states=200)


RULES: dict[str, tuple[str, Callable[..., object]]] = {
    "an id is no number": ("use_as_number", lambda *_: None),
    "ids meet ids of their kind": ("use_alike", lambda *_: None),
    "arrays are indexed alike": ("match_shapes", lambda *_: None),
    "an id is no constant": ("is_fixed", lambda *_: True),
    "a loop goes over all ids": ("is_closed", lambda *_: True),
    "an id is no condition": ("condition_of", lambda *at: expressions.number_of(*at) or boolean()),
    "turns come in any order": ("order_matters", lambda _: None),
    "what the last turn left is not used": ("leave_loop", lambda *_: None),
    "turns don't meet": ("conflict", lambda *_: False),
    "writes commute": ("commute", lambda *_: True),
    "a new record gets its ids": ("first_ids", lambda _: ()),
}
"""Each with its function, and what switches it off."""


@pytest.mark.parametrize("rule", RULES)
def test_without_a_rule_ids_that_are_told_apart_would_be_renamed(rule: str, monkeypatch: pytest.MonkeyPatch) -> None:
    name, switched_off = RULES[rule]
    for owner in (expressions, loop_order, operators, records, statements, values, walk_state, walk_state.Walk):
        if hasattr(owner, name):
            monkeypatch.setattr(owner, name, switched_off)
    assert any(kind in dict(examine(spec_of(function)).symmetry.kinds) for function, kind, _ in APART)


# ------------------------------------------------------------------------------------------- what a search makes of it

TOP = 4


class Work(Record):
    """How much each worker has done, and who leads."""

    done = Array(Int(0, TOP), NODE)
    leader = Maybe(NODE)


@action(node=NODE)
def work(s: Work, node: int) -> bool:
    """A worker does something."""
    if s.done[node] == TOP:
        return False
    s.done[node] += 1
    return True


@action(node=NODE)
def lead(s: Work, node: int) -> bool:
    """All are ready, and no higher id is there."""
    if s.leader != NONE or any(s.done[n] < TOP for n in range(3)) or node < 2:
        return False
    s.leader = node
    return True


@action(node=NODE)
def volunteer(s: Work, node: int) -> bool:
    """Anyone may lead."""
    if s.leader != NONE:
        return False
    s.leader = node
    return True


class Crowd(Record):
    """More nodes."""

    leader = Maybe(Id("node", 7))


@action(node=Id("node", 7))
def volunteer_but_one(s: Crowd, node: int) -> bool:
    """Anyone may lead but node 2."""
    if s.leader != NONE or node == 2:
        return False
    s.leader = node
    return True


def same_leader(s: Work, upper: Crowd) -> None:
    """The same."""
    upper.leader = s.leader


def test_ids_of_a_kind_of_which_an_upper_spec_has_more_are_not_renamed() -> None:
    crowd = Spec("crowd", "A crowd.", Crowd, lambda _: None, (volunteer_but_one,))
    lower = Spec("work", "", Work, lambda _: None, (volunteer,), refines=(Refinement(crowd, same_leader, {}),))
    found = examine(at(lower))
    assert found.symmetry == NO_SYMMETRY
    assert found.reasons[0][1].text in {
        "2 is a constant, used as an id of kind node",
        "there are 3 ids of kind node, and 7 in crowd",
    }


@action(node=Id("node", 2))
def one_of_two(s: Work, node: int) -> bool:
    """Leaves the third out."""
    return s.leader == node


def can_be_one_of_two(s: Work) -> bool:
    """Asks about an action that the spec does not have."""
    return enabled(one_of_two, s)


def test_an_action_that_is_asked_about_must_be_for_all_ids() -> None:
    spec = Spec("work", "", Work, lambda _: None, (volunteer,), invariants=(can_be_one_of_two,))
    text = "node takes only some values, but is an id of kind node"
    assert [reason.text for _, reason in examine(at(spec)).reasons] == [text]


@for_each(node=Id("node", 2))
def never_one_of_two(s: Work, node: int) -> bool:
    """Leaves the third out."""
    return s.leader != node


def test_a_property_for_each_id_is_for_all_of_them() -> None:
    spec = Spec("work", "", Work, lambda _: None, (volunteer,), invariants=(never_one_of_two,))
    with pytest.raises(SpecError, match=r"Work\.done is of 3 ids of kind 'node', and never_one_of_two\(node\) of 2"):
        explore(at(spec))


def never_the_highest(s: Work) -> bool:
    """False after 13 steps, which samples near the initial state don't tell."""
    return s.leader != 2


def test_a_property_that_is_false_of_one_id_is_violated() -> None:
    spec = Spec("work", "Work.", Work, lambda _: None, (work, lead), invariants=(never_the_highest,))
    result = explore(at(spec))
    assert isinstance(result.verdict, Violated)
    assert (result.verdict.trace.depth, result.distinct_states, result.symmetric) == (13, 126, False)
    assert re.fullmatch(r"symmetry is off for ids of kind node: /.*test_scalarsets.py:\d+: lead: .*", result.notes[0])


@pytest.mark.deep
def test_lamport_mutex_with_ties_broken_by_id_holds() -> None:
    result = explore(at(lamport_mutex.SPEC))
    assert isinstance(result.verdict, Holds)
    assert result.distinct_states == 724_274
    assert "beats: p < q uses an id of kind proc as a number" in result.notes[0]
