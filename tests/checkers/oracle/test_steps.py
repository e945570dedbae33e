"""A refinement, one step at a time."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

from logproof.checkers.counterexample.refinement import RefinementCheck
from logproof.checkers.host.load_spec import instantiate
from logproof.specs.language import Refinement
from logproof.specs.replication.small.isr import history_variables as replication_history
from tests.checkers import toys
from tests.checkers.spec_traces import REPLICATION_BOUNDS, replication_violation, trace_of

COUNTER = instantiate(toys.COUNTER, {})
(TO_UPPER,) = toys.COUNTER.refines


def test_a_step_is_a_step_above_or_a_stutter_or_neither() -> None:
    trace = trace_of(COUNTER, "tick", "tick")
    states = trace.states
    check = RefinementCheck(COUNTER, TO_UPPER)
    assert str(check.check_step(states[0], states[1])) == "from (n=0) to (n=1) by up()"
    assert str(check.check_step(states[1], states[1])) == "from (n=1) to (n=1) by a stutter"
    assert str(check.check_step(states[0], states[2])) == "from (n=0) to (n=2) by no step"
    assert [check.check_step(states[0], after).allowed for after in states] == [True, True, False]


def test_a_mapping_that_leaves_a_range_allows_nothing() -> None:
    def too_much(s: toys.Count, above: toys.Count) -> None:
        """Map beyond the limit."""
        above.n = s.n + 3

    trace = trace_of(COUNTER, "tick")
    check = RefinementCheck(COUNTER, replace(TO_UPPER, mapping=too_much))
    step = check.check_step(trace.initial, trace.steps[0].state)
    assert not step.allowed
    assert (str(step.before), step.after, step.fault) == ("(n=3)", None, "n = 4 leaves its range 0..3")
    assert str(step) == "the mapping fails: n = 4 leaves its range 0..3"
    assert not check.allows_initial(trace.steps[0].state)


def test_an_initial_state_maps_to_an_initial_state() -> None:
    trace = trace_of(COUNTER, "tick")
    check = RefinementCheck(COUNTER, TO_UPPER)
    assert check.allows_initial(trace.initial)
    assert not check.allows_initial(trace.steps[0].state)


def test_the_bounds_above_are_computed_from_those_below() -> None:
    lower = instantiate(toys.COUNTER, {"limit": 4})
    refinement = Refinement(toys.UPPER, toys.same_count, {"limit": toys.LIMIT + 2})
    assert RefinementCheck(lower, refinement).upper.bounds == {"limit": 6}


def test_kip_101_is_a_step_that_the_append_only_log_does_not_take() -> None:
    _, violated = replication_violation()
    variant = "truncate_to_own_high_watermark"
    instance = instantiate(replication_history.SPEC, REPLICATION_BOUNDS, variant)
    steps_taken = [(entry.step.action, dict(entry.step.parameters)) for entry in violated.trace.steps]
    texts = [" ".join([name, *(f"{k}={v}" for k, v in values.items())]) for name, values in steps_taken]
    trace = trace_of(instance, *texts)
    check = RefinementCheck(instance, replication_history.SPEC.refines[0])
    states = trace.states
    steps = [check.check_step(before, after) for before, after in pairwise(states)]
    assert [str(step.step) for step in steps if step.step] == ["produce()", "commit(record=0)"]
    assert all(step.allowed for step in steps)
