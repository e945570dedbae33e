"""Records as values, loops over containers and elements as parameters mean the same in every use of a spec."""

from dataclasses import replace

import numpy as np
import pytest

from logproof.checkers.compiler.specs.renaming import symmetry_of
from logproof.checkers.compiler.specs.successors import Options
from logproof.checkers.counterexample.replay import Replayed, replay_violation
from logproof.checkers.explore.search.batch import FAULTS
from logproof.checkers.explore.symmetry.scalarsets import examine
from logproof.checkers.oracle.oracle import Oracle, TraceCheck
from logproof.checkers.results.verdict import Holds, Violated
from tests.checkers.explore.searches import search
from tests.checkers.explore.single_states import SingleStates, plain_found
from tests.checkers.explore.symmetry.test_scalarsets import is_told_apart, random_state
from tests.checkers.prove.agreement import agreement, fired_plainly
from tests.specs.language.random_records import random_record_spec


def seeds(count, *slow):
    return [pytest.param(seed, marks=() if seed in slow else pytest.mark.deep) for seed in range(count)]


def random_states(instance, count):
    chance = np.random.default_rng(1)
    return [random_state(instance, chance) for _ in range(count)]


def oracle_outcome(oracle, state, action, binding):
    trace_check = TraceCheck(oracle)
    trace_check.expected.columns[:] = oracle.row_of(state)
    try:
        is_taken = trace_check.take(action.name, *binding)
    except FAULTS:
        return "fault", None
    return ("fires", oracle.state(trace_check.expected.columns)) if is_taken else ("disabled", None)


@pytest.mark.parametrize("seed", seeds(40, 0, 1))
def test_compiled_code_and_the_oracle_agree_with_plain_python(tmp_path, seed):
    instance = random_record_spec(seed, tmp_path)
    compiled, oracle = SingleStates(instance, Options()), Oracle(instance.spec, {})
    compiled.search.control[:] = replace(compiled.search.properties, invariants=()).control(deadlock=False)
    for state in random_states(instance, 20):
        assert compiled.run(instance.encode(state)) == plain_found(instance, state), state
        for action in instance.actions:
            for binding in action.bindings():
                assert oracle_outcome(oracle, state, action, binding) == fired_plainly(instance, action, state, binding)


@pytest.mark.parametrize("seed", seeds(24, 0))
def test_z3_agrees_with_plain_python(tmp_path, seed):
    instance = random_record_spec(seed, tmp_path)
    found = agreement(instance, random_states(instance, 5))
    assert (found.difference, found.fired > 0) == (None, True)


@pytest.mark.parametrize("seed", seeds(40, 0, 1))
def test_a_search_with_symmetry_agrees_with_one_without(tmp_path, seed):
    instance = random_record_spec(seed, tmp_path)
    whole, expected = search(instance, workers=1)
    reduced, found = search(instance, symmetric=None, workers=1)
    assert (found.verdict == Holds(), found.max_depth) == (expected.verdict == Holds(), expected.max_depth)
    if found.verdict == Holds():
        orbits = {reduced.tasks[0].canonical_form(tuple(row)) for row in whole.store.all_states().tolist()}
        assert orbits == set(map(tuple, reduced.store.all_states().tolist()))
    elif isinstance(found.verdict, Violated):
        assert isinstance(replay_violation(instance, found.verdict), Replayed)
    else:
        assert "is full" in found.verdict.reason


@pytest.mark.parametrize("seed", seeds(120, 0, 1, 2))
def test_code_without_a_doubt_treats_ids_alike_in_any_state(tmp_path, seed):
    instance = random_record_spec(seed, tmp_path)
    found = examine(instance, checks_code=True, allows_doubts=True)
    assert found.symmetry == symmetry_of(instance.struct)
    doubted = dict(found.doubts)
    actions = tuple(action for action in instance.spec.actions[1:] if action.__name__ not in doubted)
    spec = replace(instance.spec, actions=actions, invariants=() if "fine" in doubted else instance.spec.invariants)
    assert not is_told_apart(type(instance)(spec, {}, instance.variant), found.symmetry, seed, states=8)
