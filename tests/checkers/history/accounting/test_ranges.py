"""Ranges behave as Python's sets do."""

from collections import Counter

import numpy as np
import pytest

from logproof.checkers.history.accounting.ranges import union
from logproof.checkers.history.events.grouping import last_before


def members(ranges):
    assert all(ranges.low < ranges.high)
    assert all(ranges.high[:-1] < ranges.low[1:])
    return {number for low, high in zip(ranges.low, ranges.high, strict=True) for number in range(low, high)}


@pytest.mark.parametrize("seed", range(4))
def test_ranges_are_sets(seed):
    random = np.random.default_rng(seed)
    for _ in range(50):
        (low, high), (other_low, other_high) = (random.integers(0, 30, (2, random.integers(6))) for _ in range(2))
        times = Counter(number for pair in zip(low, high, strict=True) for number in range(*pair))
        one, other = union(low, high), union(other_low, other_high)
        assert (set(times), {n for n in times if times[n] > 1}) == (members(one), members(union(low, high, 2)))
        assert members(one) | members(other) == members(one | other)
        assert members(one) & members(other) == members(one & other)
        assert members(one) - members(other) == members(one - other)
        assert set(times) == set(np.flatnonzero(one.fold(31)))
        counts = [len(times.keys() & range(*pair)) for pair in zip(other.low, other.high, strict=True)]
        assert counts == one.count_between(other.low, other.high).tolist()


def test_the_last_mark_of_a_group_is_found():
    random = np.random.default_rng(0)
    for _ in range(100):
        (group, time), marks = random.integers(0, 8, (2, 10)), random.integers(0, 6, (2, random.integers(7)))
        for one, at, found in zip(group, time, last_before(group, time, *marks), strict=True):
            earlier = [(when, row) for row, (whose, when) in enumerate(marks.T) if whose == one and when <= at]
            assert max(earlier, default=(0, -1))[1] == found
