"""LOG-5 on all small segments, and the faults that are found there."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from logproof.checkers.reference.log.crash_consistency.indexes import (
    FEW_SHAPES,
    SMALL,
    BatchShape,
    Domain,
    IndexesResult,
    Layout,
    WrongIndex,
    check_indexes,
)
from logproof.model.log.indexes import offset_index, time_index
from logproof.model.log.indexes.offset_index import OffsetIndex
from logproof.model.log.indexes.time_index import TimeIndex, TimestampOffset
from logproof.model.log.records.batch import BatchHeader
from logproof.model.log.segment import Segment

SHAPES = tuple(
    BatchShape(gap, timestamps, dropped, padding)
    for gap, padding in ((0, 0), (2, 0), (0, 40))
    for timestamps, dropped in (((0,), 0), ((2,), 0), ((4,), 0), ((4, 1), 0), ((2,), 1))
)
"""Batches with and without a gap, short and long, with early, middle, late and decreasing timestamps, and without their
last record."""
LARGE = Domain(3, SHAPES, (0, 70, 130, 200, 1000))
LONG = Domain(4, FEW_SHAPES, (0, 70, 100, 1000))
"""The intervals lead to an entry for every batch except the first, to fewer entries, or to none."""
TINY = Domain(3, FEW_SHAPES, (0,))


def test_indexes_find_what_a_scan_finds_in_all_small_segments() -> None:
    assert IndexesResult(layouts=170, lookups=18_958, finding=None) == check_indexes(SMALL)


@pytest.mark.deep
@pytest.mark.parametrize(
    ("domain", "layouts", "lookups"), [(LONG, 1_364, 196_636), (LARGE, 18_080, 2_219_670)], ids=["long", "large"]
)
def test_indexes_find_what_a_scan_finds_in_more_segments(domain: Domain, layouts: int, lookups: int) -> None:
    assert IndexesResult(layouts, lookups, None) == check_indexes(domain)


def off_by_one(target: int, length: int, key: Callable[[int], int]) -> int:
    """The first slot past the target, where the last one up to it is wanted."""
    return next((slot for slot in range(length) if key(slot) > target), length - 1)


def strict(target: int, length: int, key: Callable[[int], int]) -> int:
    """The last slot below the target."""
    return max((slot for slot in range(length) if key(slot) < target), default=-1)


@pytest.mark.parametrize(
    ("module", "search", "what"),
    [
        (offset_index, off_by_one, "offset 5 is found in the batch at 68, not 0"),
        (offset_index, strict, "offset 6 is looked for from 0 on, not 68"),
        (time_index, off_by_one, "read to go on appending, they are ([], [TimestampOffset(timestamp=0, offset=5)], 0)"),
    ],
)
def test_a_wrong_search_is_found(
    monkeypatch: pytest.MonkeyPatch, module: object, search: Callable[..., int], what: str
) -> None:
    monkeypatch.setattr(module, "find_last_at_most", search)
    found = check_indexes(TINY).finding
    assert found is not None
    assert found.what.startswith(what)


def test_a_lookup_of_a_time_that_starts_too_late_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(TimeIndex, "lookup", lambda index, _timestamp: index.last)
    found = check_indexes(TINY).finding
    assert found is not None
    assert (2, "time 0 from offset 5 on is found at (2, 8), not (0, 5)") == (len(found.layout.batches), found.what)


class WrongPosition(Segment):
    """Has entries that point behind their batch."""

    def index_batch(self, header: BatchHeader, position: int) -> None:
        """As in Segment, but for the fault."""
        super().index_batch(header, position)
        slots = len(self.offset_index)
        if slots and self.offset_index[slots - 1].position == position:
            offset = self.offset_index[slots - 1].offset
            self.offset_index.truncate_to_entries(slots - 1)
            self.offset_index.append(offset, position + header.size_bytes)


class NoMaximum(Segment):
    """Has the time index tell of the last batch instead of the latest."""

    def index_batch(self, header: BatchHeader, position: int) -> None:
        """As in Segment, but for the fault."""
        self._largest = TimestampOffset(header.max_timestamp, header.last_offset)
        super().index_batch(header, position)


class NoLastTime(Segment):
    """Does not end with its largest timestamp."""

    def complete(self) -> None:
        """As in Segment, but for the fault."""


class KeepsTimes(Segment):
    """Keeps the times of what was cut."""

    def reopen(self) -> None:
        """As in Segment, but for the fault."""


class CountsFromTheStart(Segment):
    """Rebuilds the offset index with another interval than it was written with."""

    def clear_indexes(self) -> None:
        """As in Segment, but for the fault."""
        super().clear_indexes()
        object.__setattr__(self.config, "index_interval_bytes", self.config.index_interval_bytes + 80)


@pytest.mark.parametrize(
    ("make", "batches", "what"),
    [
        (WrongPosition, 2, "read to go on appending, they are"),
        (NoMaximum, 2, "read to go on appending, they are"),
        (NoLastTime, 1, "read from files, they are ([], [], -1), not ([], [], 0)"),
        (KeepsTimes, 1, "read to go on appending, they are"),
        (CountsFromTheStart, 2, "rebuilt, they are"),
    ],
)
def test_a_wrong_index_is_found_in_a_smallest_segment(make: type[Segment], batches: int, what: str) -> None:
    finding = check_indexes(TINY, make).finding
    assert finding is not None
    assert batches == len(finding.layout.batches)
    assert finding.what.startswith(what), finding


def test_a_finding_is_the_first_one() -> None:
    expected = WrongIndex(Layout((BatchShape(0, (0,)),), 0), "read from files, they are ([], [], -1), not ([], [], 0)")
    assert expected == check_indexes(TINY, NoLastTime).finding


def test_the_indexes_that_are_checked_are_the_logs() -> None:
    segment = Segment.__init__.__code__.co_names
    assert {OffsetIndex.__name__, TimeIndex.__name__} <= set(segment)
