"""Epochs that are known by their order alone: a search of them misses nothing, and meets fewer states."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from logproof.checkers.explore.explore import run_search
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Holds, Violated
from logproof.checkers.verify.model_checking import ExpectedViolation, expected_violations, search_violation
from logproof.specs.language import SpecError
from logproof.specs.language.instance import at
from logproof.specs.rebalancing.consumer_group_offsets.protocol import SPEC

Columns = dict[tuple[str | int, ...], np.ndarray[Any, np.dtype[np.int64]]]
MEMBERS = 2
BOUNDS = {"members": MEMBERS, "commits": 0, "instances": 0}


def columns_of(bounds: dict[str, int]) -> Columns:
    """The fields of all reachable states."""
    instance = at(SPEC, **bounds)
    search, _ = run_search(instance, SearchOptions(symmetric=False))
    rows = np.concatenate([part.rows()[: part.known] for part in search.store.partitions])
    return {
        slot.path: (rows[:, slot.word] >> np.uint64(slot.shift) & np.uint64((1 << slot.scalar.bits) - 1)).astype(int)
        for slot in instance.packing.slots
    }


def classes_of(states: Columns) -> set[bytes]:
    """The states, with the ranks of each member's epochs in place of the epochs."""
    group = states["epoch",]
    for member in range(MEMBERS):
        previous = states["members", member, "previous_epoch"]
        named = [states[part, member, "epoch"] == previous for part in ("consumers", "heartbeats", "responses")]
        previous[~np.any(named, 0)] = 0
        previous[previous == states["members", member, "epoch"]] = 0  # a heartbeat may name that epoch anyway
        places = [path for path in states if path[1:2] == (member,) and any("epoch" in str(part) for part in path)]
        epochs = np.stack([states[path] for path in places], 1)
        ranks = sum(np.any(epochs == epoch, 1)[:, None] & (epochs >= epoch) for epoch in range(1, 1 + epochs.max()))
        ranks = np.where(epochs == group[:, None], len(places) + 1, ranks) * (epochs > 0)
        states.update(zip(places, ranks.T, strict=True))
    states["epoch",] = group > 0
    return {row.tobytes() for row in np.stack(list(states.values()), 1).astype(np.uint8)}


@pytest.mark.deep
def test_a_search_by_the_order_of_epochs_misses_nothing() -> None:
    numbered, ordered = columns_of(BOUNDS), columns_of(BOUNDS | {"renumbered": 1})
    classes = classes_of(numbered)
    assert 1 < len(classes) <= len(ordered["epoch",]) < len(numbered["epoch",])
    assert classes == classes_of(ordered)


def test_another_number_for_an_epoch_is_no_change_by_a_fenced_heartbeat() -> None:
    """After two disturbances, the step of a fenced heartbeat frees a number, and the member's epoch gets it."""
    options = SearchOptions(properties=("fenced_heartbeats_change_nothing",), workers=1)
    _, exploration = run_search(at(SPEC, instances=0, renumbered=1, max_disturbances=2), options)
    assert exploration.verdict == Holds()


def test_bounds_with_too_few_numbers_are_refused() -> None:
    with pytest.raises(SpecError, match=r"with renumbered=1, max_epoch must be partitions \+ 4 or more"):
        next(at(SPEC, renumbered=1, max_epoch=4).initial_states())


@pytest.mark.deep
@pytest.mark.parametrize("expected", tuple(expected_violations(SPEC)), ids=lambda expected: expected.name)
def test_a_bug_is_found_after_as_many_steps(expected: ExpectedViolation) -> None:
    expect = expected.expect
    renumbered = type(expect)(expect.breaks, expect.depth, {**expect.bounds, "renumbered": 1})
    verdict = search_violation(ExpectedViolation(expected.spec, expected.variant, renumbered)).verdict
    assert isinstance(verdict, Violated)
    assert verdict.trace.depth == expect.depth
