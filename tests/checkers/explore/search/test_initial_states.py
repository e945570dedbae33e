"""Initial states: `initial` may refuse, as an action does; plain and compiled code make the same ones."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from logproof.checkers.counterexample.replay import Replayed, Stale, replay_violation
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.random_walk import walk
from logproof.checkers.explore.search import initial_states as initial_module
from logproof.checkers.explore.search.initial_refinement import check_compiled, check_in_python
from logproof.checkers.explore.search.initial_states import (
    Array,
    compiled_initial,
    compiled_rows,
    initial_rows,
    plain_rows,
)
from logproof.checkers.prove.induction.bounded import SafetyProperties, k_induction
from logproof.checkers.results.verdict import Holds, Trace, Violated
from logproof.specs.language import Array as ArrayOf
from logproof.specs.language import Int, Maybe, Record, Refinement, Spec, SpecError, ablation, action, bound
from logproof.specs.language.instance import Instance, at

SMALL = bound("small", 2, low=0, high=7, doc="what is too small to start with")
ALSO_SMALL = ablation("also_small", "It may start with what is too small.")
ASSERTS = ablation("asserts", "It asserts that it does not start with 61.")


class Dial(Record):
    """A number, and three marks."""

    n = Int(0, 99)
    marks = ArrayOf(Maybe(Int(0, 9)), 3)


@action(n=Int(0, 99), last=Maybe(Int(0, 2)))  # noqa: RET503 - to return nothing is to accept
def initial(s: Dial, n: int, last: int) -> Any:
    """Any number that is not small, without a mark up to that of `last`; 99 is refused by a number."""
    if n < SMALL and not ALSO_SMALL:
        return False
    assert not (ASSERTS and n == 61), "61"
    s.n = n
    if all(i > last for i in range(3)):
        return n - 99
    for i in range(last + 1):
        s.marks[i] = i


@action()
def turn(s: Dial) -> bool:
    """Turn back to 50."""
    if s.n <= 50:
        return False
    s.n = s.n - 1
    return True


def below_98(s: Dial) -> bool:
    """It isn't."""
    return s.n < 98


def not_small(s: Dial) -> bool:
    """It begins with 2 or more and is never turned below 50."""
    return s.n >= SMALL


DIAL = Spec(
    "dial",
    "A dial.",
    Dial,
    initial,
    (turn,),
    invariants=(not_small, below_98),
)
"""98 numbers that are not small, with 4 values of `last` each; 99 is refused where `last` is none."""


@pytest.fixture
def compiled(monkeypatch: pytest.MonkeyPatch) -> None:
    """Have `initial` compiled however few its bindings."""
    monkeypatch.setattr(initial_module, "COMPILED_BINDINGS_MIN", 1)


def table(rows: Any) -> list[list[int]]:
    """All rows in one list."""
    pieces: list[Array] = list(rows)
    return [[int(word) for word in row] for piece in pieces for row in piece]


def test_initial_refuses_by_returning_false_and_accepts_by_returning_nothing() -> None:
    states: list[Any] = list(at(DIAL).initial_states())
    assert len(states) == 98 * 4 - 1
    assert {s.n for s in states} == set(range(2, 100))
    assert [[-1, -1, -1], [0, -1, -1], [0, 1, -1], [0, 1, 2]] == [list(s.marks.values) for s in states[:4]]


@pytest.mark.usefixtures("compiled")
@pytest.mark.parametrize("variant", ["fixed", "also_small"])
def test_compiled_code_makes_the_initial_states_that_plain_python_makes(variant: str) -> None:
    instance = at(DIAL, variant)
    assert compiled_initial(instance) is not None
    assert table(plain_rows(instance)) == table(initial_rows(instance))
    assert np.concatenate(list(initial_rows(instance))).dtype == np.uint64


@pytest.mark.usefixtures("compiled")
def test_a_search_finds_what_is_broken_in_one_of_many_initial_states() -> None:
    result = explore(at(DIAL), SearchOptions(memory_bytes=1 << 26))
    assert isinstance(result.verdict, Violated)
    assert (result.verdict.broken, result.verdict.trace.depth, result.distinct_states) == ("below_98", 0, 391)
    assert isinstance(replay_violation(at(DIAL), result.verdict), Replayed)


@pytest.mark.usefixtures("compiled")
def test_what_fails_in_compiled_code_is_told_as_plain_python_tells_it() -> None:
    instance = at(DIAL, "asserts")
    compiled = compiled_initial(instance)
    assert compiled is not None
    says = re.escape("dial: initial(n=61, last=none) makes no initial state: 61")
    for rows in (plain_rows(instance), compiled_rows(instance, compiled)):
        with pytest.raises(SpecError, match=says):
            list(rows)


def refuses_small(instance: Instance) -> bool:
    """Whether a search and a replay keep to the initial states that there are."""
    verdict = explore(instance, SearchOptions(properties=("not_small",), memory_bytes=1 << 26)).verdict
    too_small = next(s for s in at(DIAL, "also_small").initial_states() if s.n == 0)  # type: ignore[attr-defined]
    replayed = replay_violation(instance, Violated("not_small", Trace(too_small, ())))
    return isinstance(verdict, Holds) and isinstance(replayed, Stale) and replayed.step == 0


def test_no_search_and_no_replay_begins_in_a_state_that_initial_refuses() -> None:
    assert refuses_small(at(DIAL))
    assert not refuses_small(at(DIAL, "also_small"))


@pytest.mark.deep
def test_no_walk_begins_in_a_state_that_initial_refuses() -> None:
    assert walk(at(DIAL), seed=1, walks=1000, depth=1, properties=("not_small",)).verdict.verdict == "unknown"
    assert walk(at(DIAL, "also_small"), seed=1, walks=1000, depth=1).verdict.verdict == "violated"


BEGINS_ODD = ablation("begins_odd", "The mapping maps 77 to an odd number.")
FAILS = ablation("fails", "The mapping asserts what is false of 88.")


class Half(Record):
    """An even number."""

    n = Int(0, 99)


@action(n=Int(0, 49))
def even(s: Half, n: int) -> None:
    """Any even number."""
    s.n = 2 * n


@action()
def rest(_s: Half) -> bool:
    """Nothing changes."""
    return True


def rounded(s: Dial, upper: Half) -> None:
    """Down to an even number, but for what is wrong on purpose."""
    assert not (FAILS and s.n == 88)
    upper.n = s.n if BEGINS_ODD and s.n == 77 else s.n // 2 * 2


HALVED = replace(
    DIAL,
    name="halved",
    refines=(Refinement(Spec("half", "A number.", Half, even, (rest,)), rounded, {}),),
)


@pytest.mark.usefixtures("compiled")
@pytest.mark.parametrize(("variant", "wrong"), [("fixed", None), ("begins_odd", 77), ("fails", 88)])
def test_compiled_code_maps_initial_states_as_plain_python_does(variant: str, wrong: int | None) -> None:
    instance = at(HALVED, variant)
    for found in (check_in_python(instance, HALVED.refines[0]), check_compiled(instance, 0)):
        state: Any = None if found is None else found.trace.initial
        assert (state and state.n) == wrong
        assert found is None or found.broken == "refines half"


class Count(Record):
    """A count."""

    n = Int(0, 5)


@action(n=Int(0, 5))  # noqa: RET503
def from_three(s: Count, n: int) -> Any:
    """Three or more."""
    if n < 3:
        return False
    s.n = n


@action(n=Int(0, 5))
def from_nine(_s: Count, n: int) -> bool:
    """Nothing."""
    return n > 8


@action()
def fill(s: Count) -> bool:
    """The highest count."""
    s.n = 5
    return True


def at_least_three(s: Count) -> bool:
    """It is."""
    return s.n >= 3


COUNT = Spec("count", "A count.", Count, from_three, (fill,), invariants=(at_least_three,))


def test_a_proof_begins_where_initial_does_not_refuse() -> None:
    assert isinstance(k_induction(at(COUNT), SafetyProperties((at_least_three,)), 1).verdict, Holds)


def test_a_spec_without_any_initial_state_is_refused() -> None:
    instance = at(replace(COUNT, initial=from_nine))
    says = "count has no initial state: from_nine returns False for all values of its parameters"
    with pytest.raises(SpecError, match=says):
        list(instance.initial_states())
    with pytest.raises(SpecError, match=says):
        explore(instance)
    with pytest.raises(SpecError, match=says):
        k_induction(instance, SafetyProperties((at_least_three,)), 1)
