"""No included spec holds only because one of its default bounds is too small to show a fault."""

from dataclasses import replace

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.liveness.liveness import check_liveness
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.selection import select
from logproof.checkers.prove.every_size.small_sizes import is_overflow
from logproof.checkers.results.verdict import Holds, Unknown, Violated, worst_verdict
from logproof.checkers.verify import larger_bounds
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language.instance import at

STATES_MAX = 4_000_000
NOT_RAISED = {
    ("consumer_group_offsets", "renumbered"): "the spec refuses it together with reading=1",
}


def verdict_of(instance):
    """Liveness needs the whole graph, so it is checked only if the search for safety is complete."""
    options = SearchOptions(properties=select(instance.spec, liveness=False).names, max_states=STATES_MAX, workers=1)
    verdict = explore(instance, options).verdict
    if verdict != Holds() or not instance.spec.liveness:
        return verdict
    return worst_verdict(tuple(check_liveness(instance, None, replace(options, properties=())).verdicts.values()))


@pytest.mark.parametrize("name", ["classic_group_offsets", "consumer_group_offsets"])
def test_a_deep_run_searches_a_disturbance_together_with_two_commits(name):
    commands = [
        check.command for check in larger_bounds.checks() if check.command.startswith(f"logproof explore {name}")
    ]
    assert any("max_disturbances=1" in command and "max_commits=2" in command for command in commands)


@pytest.mark.deep
@pytest.mark.parametrize("name", NAMES)
def test_no_bound_that_is_one_larger_shows_a_violation(name):
    """The test is skipped if a search is incomplete, with the bounds of that search as the reason."""
    spec = find_spec(name)
    defaults = at(spec).bounds
    violations = {}
    incomplete = []
    for bound in spec.bounds:
        if defaults[bound.name] < bound.high and (name, bound.name) not in NOT_RAISED:
            instance = at(spec, **{bound.name: defaults[bound.name] + 1})
            verdict = verdict_of(instance)
            if isinstance(verdict, Violated) and not is_overflow(verdict.detail):
                violations[bound.name] = verdict.broken
            elif isinstance(verdict, Violated | Unknown):
                incomplete.append(bound.name)
    assert violations == {}
    if incomplete:
        pytest.skip(f"no violation, but too many states or a full container with more {', '.join(incomplete)}")
