"""Compares the indexes of a segment with its batches.

An index may have fewer entries than another broker would write, and may be missing: a broker rebuilds it. It is wrong
if an entry says what the batches don't, or if a fetch can miss an aborted transaction in it.

Source: Apache Kafka's OffsetIndex, TimeIndex, TransactionIndex, LogSegment.append and fetchUpperBoundOffset.
"""

from __future__ import annotations

import os
from typing import Any, Final, NamedTuple

import numpy as np

from logproof.checkers.audit.disks.copies import Copy
from logproof.checkers.audit.disks.findings import DiskFinding
from logproof.checkers.audit.disks.segments import BASE, LAST, MARKER, POSITION, PRODUCER, TIME, Table, is_rewritten
from logproof.model.log.disk.file_names import OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX
from logproof.model.log.records.control import ControlType

ENTRIES: Final = {
    OFFSET_INDEX: np.dtype([("offset", ">i4"), ("position", ">i4")]),
    TIME_INDEX: np.dtype([("time", ">i8"), ("offset", ">i4")]),
    TRANSACTION_INDEX: np.dtype(
        [("version", ">i2"), *((name, ">i8") for name in ("producer", "first", "offset", "stable"))]
    ),
}
BYTES_MAX: Final = 1 << 30


class Index:
    """The entries of an index file, and which of them the batches have confirmed."""

    def __init__(self, copy: Copy, base_offset: int, kind: str, *, is_open: bool) -> None:
        """An open segment is one to which a broker may have been writing."""
        self.path = copy.file(base_offset, kind)
        self.findings = copy.findings
        self.entry_bytes = ENTRIES[kind].itemsize
        is_absent = kind == TRANSACTION_INDEX and not os.path.lexists(self.path)  # as in segments without aborts
        data = b"" if is_absent else without_zeros(self.findings.read(self.path, BYTES_MAX) or b"", self.entry_bytes)
        self.is_read = is_absent or self.path.is_file()
        if len(data) % self.entry_bytes and not is_open:
            self.report(len(data) // self.entry_bytes, f"it ends within an entry of {self.entry_bytes} bytes")
        self.entries = np.frombuffer(data, ENTRIES[kind], len(data) // self.entry_bytes)
        self.offsets = self.entries["offset"].astype(np.int64) + (0 if kind == TRANSACTION_INDEX else base_offset)
        self.is_confirmed = np.zeros(len(self.entries), np.bool_)
        rising = [self.entries[name] for name in ("position", "time") if name in self.names]
        if kind != TIME_INDEX:  # only there may an offset repeat
            rising.append(self.offsets)
        falls = np.flatnonzero(np.any([column[1:] <= column[:-1] for column in rising], axis=0))
        self.is_sorted = not len(falls) and bool((np.diff(self.offsets) >= 0).all())
        if not self.is_sorted:
            slot = int(falls[0] if len(falls) else np.argmax(np.diff(self.offsets) < 0)) + 1
            self.report(slot, "its entries go back", int(self.offsets[slot]))

    @property
    def names(self) -> tuple[str, ...]:
        """The fields of an entry."""
        return self.entries.dtype.names or ()

    def report(self, slot: int, text: str, offset: int | None = None, more: int = 0) -> None:
        """Say what is wrong with an entry."""
        self.findings.add(DiskFinding("wrong index", self.path, text, slot * self.entry_bytes, offset), more)

    def report_stable(self, slot: int, says: str) -> None:
        """Say what is wrong with the last stable offset in an entry of a transaction index."""
        self.report(slot, f"its last stable offset {self.entries['stable'][slot]} {says}", int(self.offsets[slot]))

    def within(self, table: Table, lasts: Table) -> tuple[slice, Table]:
        """The entries whose offsets are within a table, and the batch of each. `lasts` is the table's column LAST."""
        first, end = np.searchsorted(self.offsets, (table[0, BASE], table[-1, LAST] + 1))
        return slice(first, end), table[rows_reaching(lasts, self.offsets[first:end])]

    def finish(self, end_offset: int | None, says: str) -> None:
        """Report the entries that no batch has confirmed, up to an offset. `says` is filled in with their fields."""
        is_bad = ~self.is_confirmed
        if end_offset is not None:
            is_bad &= self.offsets < end_offset
        bad_slots = np.flatnonzero(is_bad)
        if len(bad_slots) and self.is_sorted:
            entry = self.entries[bad_slots[0]]
            text = says.format(**{name: entry[name] for name in self.names})
            self.report(int(bad_slots[0]), text, int(self.offsets[bad_slots[0]]), more=len(bad_slots) - 1)


def rows_reaching(column: Table, values: Table) -> Table:
    """For each value, the first row of a sorted column that has at least that value, or else the last row."""
    return np.minimum(np.searchsorted(column, values), len(column) - 1)


def without_zeros(data: bytes, entry_bytes: int) -> bytes:
    """An index without the zeros at its end, which a broker allocates in advance."""
    is_nonzero = np.frombuffer(data, np.uint8) != 0
    used_bytes = len(data) - int(is_nonzero[::-1].argmax()) if is_nonzero.any() else 0
    entries = (used_bytes + entry_bytes - 1) // entry_bytes
    return data[: entries * entry_bytes]


class SearchEnd(NamedTuple):
    """An entry of a transaction index, at which the search for aborts ends for all fetches up to `offset`."""

    offset: int
    aborted: Index
    slot: int


class Indexes:
    """The three indexes of a segment."""

    def __init__(self, copy: Copy, base_offset: int, search_end: SearchEnd | None, *, is_open: bool) -> None:
        self.base_offset = base_offset
        self.is_open = is_open
        self.search_end = search_end
        """The highest one so far, in this segment or an earlier one."""
        self.hidden: list[tuple[SearchEnd, int]] = []
        """The first offsets of aborted transactions that the search does not always reach, and where it ends."""
        self.by_offset, self.by_time, self.aborted = (
            Index(copy, base_offset, kind, is_open=is_open) for kind in ENTRIES
        )
        self.positions = self.by_offset.entries["position"].astype(np.int64)
        self.is_start = np.zeros(len(self.positions), np.bool_)
        """For each entry of the offset index, whether a batch begins at its position, and not after its offset."""
        self.transaction_starts = np.full(len(self.aborted.entries), -1, np.int64)
        """For each entry of the transaction index, the first offset of its transaction in the log, or -1."""
        self.unlisted: list[tuple[int, int]] = []
        """The offsets of the abort markers that are not in the index, each with the first offset of its transaction."""

    def compare(self, table: Table, transactions: Any) -> None:
        """Confirm the entries of some batches. `transactions` is what `Producers.follow` returns for them."""
        first, end = np.searchsorted(self.positions, (table[0, POSITION], table[-1, POSITION] + 1))
        rows = table[rows_reaching(table[:, POSITION], self.positions[first:end])]
        # A follower appends several batches at once, and notes the start of the first with the offset of the last.
        self.is_start[first:end] = (rows[:, POSITION] == self.positions[first:end]) & (
            rows[:, BASE] <= self.by_offset.offsets[first:end]
        )
        lasts = np.ascontiguousarray(table[:, LAST])  # or each search would copy it
        slots, rows = self.by_offset.within(table, lasts)
        # Up to 3.9.0, the cleaner notes the last record that it keeps. Before 2.0, brokers note the first of a batch.
        offsets = self.by_offset.offsets[slots]
        is_within = (rows[:, BASE] <= offsets) & is_rewritten(rows)
        is_first = (rows[:, BASE] == offsets) & (rows[:, POSITION] == self.positions[slots])
        self.by_offset.is_confirmed[slots] = self.is_start[slots] & ((rows[:, LAST] == offsets) | is_within | is_first)
        slots, rows = self.by_time.within(table, lasts)
        self.by_time.is_confirmed[slots] = rows[:, TIME] == self.by_time.entries["time"][slots]
        self.compare_aborts(table, lasts, transactions)

    def compare_aborts(self, table: Table, lasts: Table, transactions: Any) -> None:
        """Confirm the entries of the transaction index. The log may have lost the first batches of a transaction."""
        slots, rows = self.aborted.within(table, lasts)
        entries = self.aborted.entries[slots]
        transaction_starts, _ = transactions
        starts, previous_markers = transactions[:, rows_reaching(lasts, entries["offset"])]
        is_marker = (rows[:, MARKER] == ControlType.ABORT) & (rows[:, PRODUCER] == entries["producer"])
        latest_starts = np.where(starts < 0, rows[:, BASE], starts)
        has_possible_start = (previous_markers < entries["first"]) & (entries["first"] <= latest_starts)
        self.aborted.is_confirmed[slots] = is_marker & (entries["version"] == 0) & has_possible_start
        self.transaction_starts[slots] = starts
        self.follow_search(slots, rows, starts)
        aborts = np.flatnonzero(transaction_starts >= 0)
        aborts = aborts[table[aborts, MARKER] == ControlType.ABORT]
        if len(aborts):
            unlisted = aborts[~np.isin(table[aborts, BASE], entries["offset"])]
            if len(unlisted):
                row = unlisted[0]
                self.unlisted.append((int(table[row, BASE]), int(transaction_starts[row])))

    def follow_search(self, entry_slots: slice, markers: Table, starts: Any) -> None:
        """Note which transactions of these entries are hidden by an earlier entry.

        A broker takes the end of a fetch from the offset index. It searches for aborts until the last stable offset of
        an entry has reached that end. Before KAFKA-806, a follower has one entry of the offset index for all batches
        that it appends at once, so no fetch ends among them. The search also comes from fetches in earlier segments,
        which are taken to end anywhere.
        """
        if not len(starts):
            return
        # Slot -1 stands for no entry of the offset index, and reads the appended value.
        offsets = np.append(self.by_offset.offsets, -1)
        positions = np.append(self.positions, -1)
        stable = self.aborted.entries["stable"][entry_slots]
        slots = np.searchsorted(offsets[:-1], stable, "right") - 1
        spans_marker = (offsets[slots] > markers[:, LAST]) & (positions[slots] <= markers[:, POSITION])
        slots[spans_marker] -= 1
        ends = np.maximum(offsets[slots], np.minimum(stable, self.base_offset))
        known = -1 if self.search_end is None else self.search_end.offset
        highest = np.maximum.accumulate(np.append(known, ends))  # before each entry, and after the last

        def search_end(before: int) -> SearchEnd | None:
            if highest[before] == known:
                return self.search_end
            return SearchEnd(int(highest[before]), self.aborted, int(entry_slots.start + ends[:before].argmax()))

        for slot in np.flatnonzero((starts >= 0) & (starts < highest[:-1]))[:1].tolist():
            if (search := search_end(slot)) is not None:
                self.hidden.append((search, int(starts[slot])))
        self.search_end = search_end(len(starts))

    def follow_search_to_end(self, end: int) -> None:
        """Check a fetch beyond the last entry of the offset index, which ends where the segment does."""
        reaching = np.flatnonzero((self.aborted.entries["stable"] >= end) & self.aborted.is_confirmed)
        if not len(reaching):
            return
        search = SearchEnd(end, self.aborted, int(reaching[0]))
        self.search_end = search
        later_starts = self.transaction_starts[search.slot + 1 :]
        hidden_starts = later_starts[later_starts >= 0]
        is_noted = any(noted.aborted is self.aborted and noted.slot == search.slot for noted, _ in self.hidden)
        if len(hidden_starts) and not is_noted:
            self.hidden.append((search, int(hidden_starts[0])))

    def finish(self, next_offset: int, next_segment: int | None) -> None:
        """Report what is wrong. The indexes of an open segment may be ahead of its batches, or behind them."""
        end = next_offset if self.is_open else None
        self.by_offset.finish(
            end, "it says that this offset ends a batch at or after byte {position}, where one begins"
        )
        self.by_time.finish(end, "it says that the batch of this offset has the timestamp {time}")
        self.aborted.finish(end, "it says that producer {producer} aborts a transaction from offset {first} here")
        segment_end = max(next_offset, next_segment or 0)
        self.follow_search_to_end(segment_end)
        beyond = np.flatnonzero(self.aborted.entries["stable"] > segment_end)
        if len(beyond) and not self.is_open:
            self.aborted.report_stable(int(beyond[0]), "is beyond the segment")
        if self.by_offset.is_sorted:
            for search, first in self.hidden:
                says = f"hides the aborted transaction from offset {first}, so consumers can get its records"
                search.aborted.report_stable(search.slot, f"{says} (see logproof findings hidden-abort)")
        last_listed = int(self.aborted.offsets.max(initial=-1))
        if not self.aborted.is_read:
            return
        for marker, first in self.unlisted:
            if marker < last_listed or not self.is_open:
                text = (
                    f"it lacks the transaction from offset {first} that is aborted here, so consumers get its records"
                )
                self.aborted.report(int(np.searchsorted(self.aborted.offsets, marker)), text, marker)
            else:
                self.aborted.findings.skip(self.aborted.path, "missing")
