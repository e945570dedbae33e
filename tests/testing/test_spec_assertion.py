"""`assert_holds`: it returns exact counts, and fails with a counterexample, a command, or the lack of a verdict."""

from __future__ import annotations

import doctest
import re
from dataclasses import replace

import pytest

import logproof
from logproof import Int, Record, Spec, action
from logproof.checkers.explore.options import SearchOptions
from logproof.testing import spec_assertion
from tests.checkers.toys import COUNTER, SWING

MESSAGE = """below_two fails
counter, limit=3
below_two is violated after 2 steps
  LOG-1: the count is below two.

step │ action    │ state
─────┼───────────┼──────
0    │ initially │
1    │ tick()    │ n=1
2    │ tick()    │ n=2

toys.py:N: s.n < 2 is false, where s.n is 2
below_two is false after step 2

see whole states: logproof explore tests/checkers/toys.py:COUNTER --set limit=3 --verbose"""


def test_the_example_runs() -> None:
    assert doctest.testmod(spec_assertion) == (0, 2)


def test_the_message_draws_the_counterexample_and_names_the_command() -> None:
    with pytest.raises(AssertionError) as failed:
        logproof.assert_holds(COUNTER)
    assert re.sub(r"\.py:\d+", ".py:N", str(failed.value)) == MESSAGE


def test_refinements_are_checked_too() -> None:
    assert logproof.assert_holds(COUNTER, limit=1).properties == ("below_two", "by_one", "refines upper")


def test_liveness_is_checked_too() -> None:
    with pytest.raises(AssertionError, match="ends is broken: is_done must hold again and again"):
        logproof.assert_holds(SWING)


def test_no_verdict_is_no_pass() -> None:
    with pytest.raises(AssertionError, match="counter: no verdict: stopped at 2 states"):
        logproof.assert_holds(COUNTER, limit=1, options=SearchOptions(max_states=1))


def test_a_spec_in_which_nothing_happens_is_no_pass() -> None:
    with pytest.raises(AssertionError, match="no verdict: the spec has no actions, so nothing ever happens"):
        logproof.assert_holds(replace(COUNTER, actions=()))


def test_a_bound_that_there_is_not_is_refused() -> None:
    with pytest.raises(logproof.UserError, match="has no bound 'replicas'; it has limit"):
        logproof.assert_holds(COUNTER, replicas=3)


class Count(Record):
    """A number."""

    n = Int(0, 3)


def is_small(n: int) -> bool:
    assert n < 4
    return n < 3


@action()
def up(s: Count) -> bool:
    if s.n == 3:
        return False
    s.n += 1
    return True


@action()
def up_with_assertion(s: Count) -> bool:
    return is_small(s.n) and up(s)


def test_a_spec_with_neither_a_property_nor_an_assertion_is_no_pass() -> None:
    spec = Spec("count", "It counts.", Count, lambda _: None, (up,))
    with pytest.raises(
        AssertionError, match="count: no verdict: the spec has no property, and no action has an assert"
    ):
        logproof.assert_holds(spec)
    with pytest.raises(AssertionError, match="count: no verdict: no property is selected"):
        logproof.assert_holds(replace(spec, invariants=(lambda s: s.n < 2,)), options=SearchOptions(properties=()))
    assert logproof.assert_holds(replace(spec, actions=(up_with_assertion,))).distinct_states == 4
