"""The language as a whole on Lamport's mutual exclusion; its states are counted by a model of its own, too."""

from __future__ import annotations

from functools import cache

import pytest

from logproof.checkers.counterexample.replay import Replayed, replay_violation
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.liveness.liveness import LivenessResult, check_liveness
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Holds, Violated
from logproof.specs.language.instance import at
from tests.checkers.explore.single_states import graph_of
from tests.checkers.prove.sampling import sampled_states
from tests.specs.language.mutex import ACKNOWLEDGE, RELEASE, SPEC
from tests.specs.language.ways_to_run import symbolic_figures

Channels = tuple[tuple[tuple[int, ...], ...], ...]
World = tuple[tuple[int, ...], tuple[tuple[int, ...], ...], tuple[frozenset[int], ...], frozenset[int], Channels]
"""Clocks, pending requests, acknowledgements, who is in, and channels: a request is its clock, the rest are below 0."""


@cache
def found() -> LivenessResult:
    """The search, and what it says of liveness."""
    return check_liveness(at(SPEC))


def replaced(values: tuple, at: int, value: object) -> tuple:  # type: ignore[type-arg]
    """A tuple with another element."""
    return (*values[:at], value, *values[at + 1 :])


def sent(channels: Channels, p: int, message: int) -> Channels:
    """A message from a process to all others."""
    row = tuple((*channel, message) if q != p else channel for q, channel in enumerate(channels[p]))
    return replaced(channels, p, row)


def worlds_after(world: World, top: int) -> list[World]:
    """Every step of the algorithm, written without the spec language."""
    clocks, requests, acks, inside, channels = world
    after = []
    n = len(clocks)
    for p in range(n):
        mine = requests[p]
        if not mine[p]:
            requested = replaced(requests, p, replaced(mine, p, clocks[p]))
            after.append((clocks, requested, replaced(acks, p, frozenset({p})), inside, sent(channels, p, clocks[p])))
        if len(acks[p]) == n and min((clock, q) for q, clock in enumerate(mine) if clock) == (mine[p], p):
            after.append((clocks, requests, acks, inside | {p}, channels))
        if p in inside:
            left = replaced(requests, p, replaced(mine, p, 0))
            after.append((clocks, left, replaced(acks, p, frozenset()), inside - {p}, sent(channels, p, -RELEASE)))
        for q in range(n):
            if not channels[q][p]:
                continue
            first, *rest = channels[q][p]
            taken = replaced(channels, q, replaced(channels[q], p, tuple(rest)))
            if first == -ACKNOWLEDGE:
                after.append((clocks, requests, replaced(acks, p, acks[p] | {q}), inside, taken))
            elif first == -RELEASE:
                after.append((clocks, replaced(requests, p, replaced(mine, q, 0)), acks, inside, taken))
            elif max(first, clocks[p]) < top:
                known = replaced(requests, p, replaced(mine, q, first))
                responded = replaced(taken, p, replaced(taken[p], q, (*taken[p][q], -ACKNOWLEDGE)))
                after.append((replaced(clocks, p, max(first, clocks[p]) + 1), known, acks, inside, responded))
    return after


def count_of_worlds(n: int, top: int) -> int:
    """How many there are."""
    start: World = ((1,) * n, ((0,) * n,) * n, (frozenset(),) * n, frozenset(), (((),) * n,) * n)
    seen, frontier = {start}, [start]
    while frontier:
        frontier = list({after for world in frontier for after in worlds_after(world, top)} - seen)
        seen.update(frontier)
    return len(seen)


@pytest.mark.deep
def test_there_are_as_many_states_as_in_a_model_without_the_language() -> None:
    assert (len(graph_of(at(SPEC)).states), count_of_worlds(2, 3)) == (191, 191)


@pytest.mark.deep
def test_each_process_is_alone_and_each_of_them_enters() -> None:
    assert (found().exploration.verdict, found().exploration.distinct_states) == (Holds(), 191)
    assert found().exploration.reached == {"is_in(p=0)": 4, "is_in(p=1)": 4}


@pytest.mark.deep
def test_a_promise_for_each_process_says_for_whom_it_is_broken() -> None:
    assert found().verdicts["someone_enters"] == Holds()
    verdict = found().verdicts["everyone_enters"]
    assert isinstance(verdict, Violated)
    assert verdict.trace.depth == 14
    assert verdict.detail.startswith("is_in(p=0) is false in the last state. The system may stay there forever")
    assert isinstance(replay_violation(at(SPEC), verdict), Replayed)


@pytest.mark.deep
def test_the_symbolic_run_agrees() -> None:
    assert symbolic_figures(at(SPEC), list(sampled_states(at(SPEC), 1, 2, 10))) == (200, 36, 0)


@pytest.mark.deep
def test_the_published_number_of_states_is_found() -> None:
    result = explore(at(SPEC, processes=3, max_clock=6), SearchOptions())
    assert (result.verdict, result.distinct_states) == (Holds(), 724_274)
