"""Compact searches keep hashes only: the same counts unless two hashes meet, the odds of which are told."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from logproof.checkers.counterexample.replay import Replayed, replay_violation
from logproof.checkers.explore.search.hash_table import hash_state
from logproof.checkers.explore.search.state_store import CompactPartition, Partition
from logproof.checkers.results.verdict import Holds, Violated
from tests.checkers.explore.searches import BREAKS_STRONG_ISR, SMALL, figures, found, replication, search
from tests.checkers.explore.single_states import graph, injected


@pytest.mark.parametrize("bounds", [SMALL, pytest.param((3, 2, 2, 1), marks=pytest.mark.deep)])
@pytest.mark.parametrize("hash_bits", [64, 128])
def test_hashes_count_as_states_do(bounds: tuple[int, ...], hash_bits: int) -> None:
    result = search(replication(bounds), hash_bits=hash_bits)[1]
    assert figures(found(bounds)) == figures(result)


def test_the_odds_of_a_missed_state_are_the_birthday_bound() -> None:
    # One bit of a hash tells that a slot is taken: 63 are left, or 127.
    odds = [search(replication(), hash_bits=bits)[1].miss_probability for bits in (0, 64, 128)]
    pairs = 957 * 956 / 2
    assert odds == [0.0, pytest.approx(pairs / 2**63, rel=1e-6, abs=0), pytest.approx(pairs / 2**127, rel=1e-6, abs=0)]


@pytest.mark.parametrize("hash_bits", [64, 128])
def test_a_counterexample_is_found_again_by_searching_backwards(hash_bits: int) -> None:
    instance = replication(SMALL, BREAKS_STRONG_ISR)
    exact, compact = found(SMALL, BREAKS_STRONG_ISR), search(instance, hash_bits=hash_bits)[1]
    assert figures(exact) == figures(compact)
    assert isinstance(exact.verdict, Violated)
    assert isinstance(compact.verdict, Violated)
    assert (exact.verdict.broken, exact.verdict.trace.depth) == (compact.verdict.broken, compact.verdict.trace.depth)
    assert isinstance(replay_violation(instance, compact.verdict), Replayed)


def test_hashes_that_meet_hide_states_from_a_compact_search_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    instance = injected("tape of 32 bits")  # its states have two words
    for kind in (Partition, CompactPartition):
        monkeypatch.setattr(kind, "insert", with_weak_hashes(kind.insert))
    exact, compact = (search(instance, properties=(), hash_bits=bits)[1] for bits in (0, 64))
    assert isinstance(exact.verdict, Holds)
    assert exact.distinct_states == len(graph("tape of 32 bits").states) > compact.distinct_states


@given(st.integers(0, 2**64 - 1))
@settings(max_examples=50, derandomize=True, database=None, deadline=None)
def test_the_hash_of_one_word_tells_the_word_so_it_can_stand_for_it(word):
    hashed = int(hash_state(np.array([[word]], np.uint64), 0))
    hashed ^= hashed >> 29 ^ hashed >> 58
    hashed = hashed * pow(0xC4CEB9FE1A85EC53, -1, 2**64) % 2**64
    assert (hashed ^ hashed >> 32) * pow(0xFF51AFD7ED558CCD, -1, 2**64) % 2**64 == word


def with_weak_hashes(insert: Any) -> Any:
    """The same, all but two bits of each hash lost."""

    def weak(self: Any, batches: Any) -> None:
        out, _, _, number = batches
        out[:, number, :, -2] &= np.uint64(3)
        insert(self, batches)

    return weak
