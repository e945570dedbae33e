"""A refinement has the properties of its upper spec, and a composed spec has the refinements of its parts."""

from dataclasses import replace

import pytest

import logproof
from logproof import Include, Int, Nested, Record, Refinement, Spec, action, bound, compose
from logproof.checkers.explore.search import initial_refinement
from logproof.specs.language.instance import at

SIZE = bound("size", 3, low=1, high=5, doc="the size of the log")


class Promise(Record):
    """What clients see."""

    committed = Int(0, SIZE)


class Log(Record):
    """A log."""

    high_watermark = Int(0, SIZE)


@action()
def commit(s):
    if s.committed == SIZE:
        return False
    s.committed += 1
    return True


@action()
def advance(s):
    if s.high_watermark == SIZE:
        return False
    s.high_watermark += 1
    return True


@action()
def restart(s):
    s.high_watermark = 0
    return True


def seen(s, upper):
    upper.committed = s.high_watermark


def is_below_two(s):
    return s.committed < 2


def is_not_empty(s):
    return s.committed > 0


def divides_by_the_rest(s):
    return SIZE // (SIZE - s.committed) > 0


def never_leaves_one(before, after):
    return before.committed != 1 or after.committed == 1


def is_in_range(s):
    return s.committed <= SIZE


PROMISE = Spec("promise", "The commit point grows.", Promise, lambda _: None, (commit,))


def log_with(*actions, **promises):
    refinement = Refinement(replace(PROMISE, **promises), seen, {})
    return Spec("log", "A log.", Log, lambda _: None, actions, refines=(refinement,))


@pytest.mark.parametrize(
    ("kind", "promise", "steps"),
    [
        ("invariants", is_below_two, 2),
        ("invariants", is_not_empty, 0),
        ("invariants", divides_by_the_rest, 3),
        ("step_properties", never_leaves_one, 2),
    ],
)
def test_a_mapped_state_must_have_the_properties_of_the_upper_spec(kind, promise, steps):
    verdict = logproof.explore(log_with(advance, **{kind: (promise,)})).verdict
    assert (verdict.broken, verdict.trace.depth) == ("refines promise", steps)
    assert f"violates {promise.__name__} of promise" in verdict.detail


@pytest.mark.parametrize(("promise", "is_violated"), [(is_not_empty, True), (is_in_range, False)])
def test_the_compiled_check_of_initial_states_has_the_invariants_too(promise, is_violated):
    instance = at(log_with(advance, invariants=(promise,)))
    assert (initial_refinement.check_compiled(instance, 0) is not None) == is_violated


def whole_of(spec, **arguments):
    one = Include(spec, under="one", prefix="one_", **arguments)
    other = Include(log_with(advance), under="other", prefix="other_")
    fields = {"one": Nested(one.state), "other": Nested(other.state)}
    return compose(one, other, name="two", doc="Two logs.", state=type("Both", (Record,), fields))


def test_a_composed_spec_has_the_refinements_of_its_parts():
    right = logproof.assert_holds(whole_of(log_with(advance, invariants=(is_in_range,)), bounds={"size": 5}))
    assert right.properties == ("refines one_promise", "refines other_promise")
    wrong = log_with(advance, restart)
    assert logproof.explore(whole_of(wrong)).verdict.broken == "refines one_promise"
    assert logproof.assert_holds(whole_of(wrong, without=wrong.refines)).properties == ("refines other_promise",)
