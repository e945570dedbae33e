"""The specs of the quorum hold at other bounds than their defaults, with and without symmetry."""

from __future__ import annotations

from math import factorial

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.liveness.liveness import check_liveness
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import at
from logproof.specs.quorum import atomic_steps, availability
from logproof.specs.quorum.protocol import SPEC

OTHER_BOUNDS = [
    {"max_epoch": 2, "pre_votes": 1},
    {"max_epoch": 2, "late_requests": 1},
    {"max_epoch": 2, "log_size": 3},
    {"max_epoch": 4},
    {"max_epoch": 2, "max_lost_disks": 1},
    {"max_epoch": 2, "log_size": 3, "voter_changes": 1},
    {"max_epoch": 2, "log_size": 3, "voter_changes": 1, "observers": 1},
]


@pytest.mark.deep
def test_symmetry_saves_states_and_keeps_the_verdict_and_the_depth() -> None:
    reduced, whole = (explore(at(SPEC, max_epoch=2), SearchOptions(symmetric=each)) for each in (True, False))
    assert (reduced.verdict, whole.verdict, reduced.max_depth) == (Holds(), Holds(), whole.max_depth)
    assert (
        reduced.distinct_states
        < whole.distinct_states
        <= factorial(at(SPEC).bounds["voters"]) * reduced.distinct_states
    )


@pytest.mark.deep
@pytest.mark.parametrize("bounds", OTHER_BOUNDS)
def test_the_quorum_is_safe(bounds: dict[str, int]) -> None:
    assert explore(at(SPEC, **bounds), SearchOptions(symmetric=True)).verdict == Holds()


@pytest.mark.deep
@pytest.mark.parametrize(("voters", "link_changes"), [(3, 3), (3, 8), (4, 3), (4, 6)])
def test_a_connected_majority_has_a_leader_that_stays(voters: int, link_changes: int) -> None:
    found = check_liveness(at(availability.SPEC, voters=voters, max_link_changes=link_changes))
    assert {Holds()} == {found.exploration.verdict, *found.verdicts.values()}


@pytest.mark.deep
@pytest.mark.parametrize("bounds", [{"log_size": 3}, {"log_size": 3, "voters": 5}])
def test_changes_of_the_voters_are_safe(bounds: dict[str, int]) -> None:
    assert explore(at(atomic_steps.SPEC, **bounds)).verdict == Holds()
