"""The binary search as a whole, on all small indexes: its steps are proved elsewhere."""

from __future__ import annotations

from itertools import combinations_with_replacement

import pytest

from logproof.model.log.indexes.binary_search import find_last_at_most, upper_middle

pytestmark = pytest.mark.guarantees("LOG-5")


def test_the_last_slot_at_most_the_target_is_found_in_all_small_indexes() -> None:
    for length in range(8):
        for keys in combinations_with_replacement(range(0, 8, 2), length):
            for target in range(-1, 8):
                expected = max((slot for slot in range(length) if keys[slot] <= target), default=-1)
                assert expected == find_last_at_most(target, length, keys.__getitem__), (keys, target)


def test_a_search_takes_at_most_one_probe_per_bit_of_the_length_plus_one() -> None:
    probes = list[int]()

    def key(slot: int) -> int:
        probes.append(slot)
        return slot

    assert 1_234_567_890 == find_last_at_most(1_234_567_890, 2**31, key)
    assert 32 == len(probes)


def test_the_middle_of_the_longest_index_needs_no_more_than_32_bits() -> None:
    assert 2**31 - 1 == upper_middle(2**31 - 2, 2**31 - 1)
    assert 2**30 == upper_middle(0, 2**31 - 1)
