"""Liveness properties that are declared for each of some values."""

from __future__ import annotations

import pytest

from logproof.checkers.counterexample.fairness import promises_of
from logproof.specs.language import Eventually, Fairness, Int, Record, Spec, SpecError, action, for_each
from logproof.specs.language.instance import at


class Lift(Record):
    """Where it is, and where it was called."""

    floor = Int(0, 3)
    call = Int(0, 3)


@action()
def rise(s: Lift) -> bool:
    """One floor up."""
    s.floor += 1
    return s.floor <= 3


@for_each(k=Int(0, 3))
def is_at(s: Lift, k: int) -> bool:
    """It is there."""
    return s.floor == k


@for_each(k=Int(0, 3))
def is_called(s: Lift, k: int) -> bool:
    """Someone waits there."""
    return s.call == k


@for_each(k=Int(0, 1))
def is_called_low(s: Lift, k: int) -> bool:
    """The same of some floors only."""
    return s.call == k


def test_a_name_in_goal_and_trigger_has_the_same_values() -> None:
    alike = Eventually("comes", is_at, (Fairness((rise,)),), is_called)
    apart = Eventually("comes", is_at, (Fairness((rise,)),), is_called_low)
    instance = at(Spec("lift", "A lift.", Lift, lambda _: None, (rise,), liveness=(alike,)))
    assert [promise.goal.binding for promise in promises_of(instance, alike)] == [(0,), (1,), (2,), (3,)]
    with pytest.raises(
        SpecError, match="comes: k has different values in is_at and in is_called_low; declare the same values"
    ):
        list(promises_of(instance, apart))
