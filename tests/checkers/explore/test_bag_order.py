"""All engines show a bag to properties and mappings in the order that it has in every state."""

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.random_walk import walk
from logproof.checkers.prove.induction.bounded import SafetyProperties, k_induction
from logproof.checkers.results.verdict import Violated
from tests.checkers.explore.random_bags import random_bag_spec, shortest_violations

STEPS = 4
"""No shortest counterexample of these specs is longer."""


def depth_of(verdict):
    return verdict.trace.depth if isinstance(verdict, Violated) else None


def seeds(*quick):
    return [pytest.param(seed, marks=() if seed in quick else pytest.mark.deep) for seed in range(60)]


@pytest.mark.parametrize("seed", seeds(0, 1))
def test_the_explorer_and_random_walks_agree_with_plain_python(tmp_path, seed):
    instance = random_bag_spec(seed, tmp_path)
    for name, depth in reversed(shortest_violations(instance).items()):
        verdict = explore(instance, SearchOptions((name,), workers=1, memory_bytes=1 << 24)).verdict
        assert (verdict.verdict, depth_of(verdict)) == ("holds" if depth is None else "violated", depth), name
        if name == "steps":
            assert isinstance(walk(instance, 1, 2000, 6, (name,)).verdict, Violated) == (depth is not None)


@pytest.mark.parametrize("seed", seeds(0))
def test_the_prover_agrees_with_plain_python(tmp_path, seed):
    instance = random_bag_spec(seed, tmp_path)
    expected, spec = shortest_violations(instance), instance.spec
    requested = {"holds": SafetyProperties(spec.invariants), "steps": SafetyProperties((), spec.step_properties)}
    for name, properties in requested.items():
        assert depth_of(k_induction(instance, properties, STEPS).verdict) == expected[name], name
