"""Compares the copies of a partition while they are read, batch by batch, by their headers and CRCs.

Two copies may differ only where one of them has not committed its records, and then in different leader epochs: it
will truncate them when it follows the leader. Compaction rewrites batches, so of those only the headers are compared.

Source: KIP-101 and KIP-279, for what two replicas have in common.
Left out: whether compaction has kept the right records.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import permutations

import numpy as np

from logproof.checkers.audit.disks.copy_audit import CopyAudit
from logproof.checkers.audit.disks.findings import DiskFinding
from logproof.checkers.audit.disks.segments import (
    BASE,
    COLUMNS,
    CRC,
    EPOCH,
    LAST,
    POSITION,
    PRODUCER,
    SEGMENT,
    SEQUENCE,
    Table,
    is_rewritten,
)

HEADER = [BASE, LAST, EPOCH, PRODUCER, SEQUENCE]
Pair = tuple[int, int]
"""The indexes in `audits` of a copy, and of the one with which it is compared."""


class Comparison:
    """The first differences between each copy and each other one."""

    def __init__(self, audits: Sequence[CopyAudit]) -> None:
        self.audits = audits
        self.differences: dict[Pair, tuple[list[int], list[int]]] = {}
        """The first batch of one copy that differs from the other copy, with that copy's batch."""
        self.lacking: dict[Pair, list[int]] = {}
        """The last batch of one copy that the other one has no batch for, although it has later ones."""

    def run(self, on_bytes: Callable[[int], None]) -> None:
        """Read all copies side by side."""
        streams: list[Iterator[Table] | None] = [audit.read(on_bytes) for audit in self.audits]
        tables = [np.zeros((0, COLUMNS), np.int64) for _ in streams]
        while True:
            for replica, stream in enumerate(streams):
                if stream is not None and not len(tables[replica]):
                    table = next(stream, None)
                    if table is None:
                        streams[replica] = None
                    else:
                        tables[replica] = table
            if not any(map(len, tables)):
                return
            # Compare as far as all tables reach, and keep their later rows for the next round.
            last = min(int(table[-1, LAST]) for table in tables if len(table))
            for one, other in permutations(range(len(tables)), 2):
                end_row = np.searchsorted(tables[one][:, BASE], last, "right")
                self.compare((one, other), tables[one][:end_row], tables[other])
            tables = [table[np.searchsorted(table[:, LAST], last, "right") :] for table in tables]

    def compare(self, pair: Pair, own: Table, others: Table) -> None:
        """Look for some batches of one copy among those of another."""
        if pair in self.differences or not len(own) or not len(others):
            return
        if len(own) <= len(others) and np.array_equal(own[:, BASE : CRC + 1], others[: len(own), BASE : CRC + 1]):
            return
        # For each own batch, the first of the other copy that does not end before it, or else its last.
        theirs = others[np.minimum(np.searchsorted(others[:, LAST], own[:, BASE]), len(others) - 1)]
        overlaps = (theirs[:, BASE] <= own[:, LAST]) & (theirs[:, LAST] >= own[:, BASE])
        is_same = (own[:, HEADER] == theirs[:, HEADER]).all(axis=1)
        is_same &= (own[:, CRC] == theirs[:, CRC]) | is_rewritten(own) | is_rewritten(theirs)
        differing = np.flatnonzero(overlaps & ~is_same)
        if len(differing):
            self.differences[pair] = own[differing[0]].tolist(), theirs[differing[0]].tolist()
            return
        _, other = pair
        missing = np.flatnonzero(~overlaps & (own[:, BASE] >= self.audits[other].start))
        if len(missing):
            self.lacking[pair] = own[missing[-1]].tolist()

    def report(self, *, is_compacted: bool) -> None:
        """Add findings to the copies. One that agrees with most copies is not blamed for a difference."""
        faults = {pair: own for pair, (own, theirs) in self.differences.items() if self.is_fault(pair, own, theirs)}
        for number, audit in enumerate(self.audits):
            differing = [other for first, other in faults if first == number]
            if differing:
                offset = min(faults[number, other][BASE] for other in differing)
                present = [replica for replica, other in enumerate(self.audits) if other.start <= offset < other.end]
                if 2 * len(differing) >= len(present):
                    self.add("replicas differ", (number, differing[0]), "")
            for pair in self.differences.keys() - faults.keys():
                if pair[0] != number:
                    continue
                own, theirs = self.differences[pair]
                if own[EPOCH] < theirs[EPOCH] and not audit.findings.counts["uncommitted tail"]:
                    is_known = audit.high_watermark is not None
                    why = "; it is not committed" if is_known else "; without a high watermark, it may be uncommitted"
                    self.add("uncommitted tail" if is_known else "not decided", pair, why)
        if is_compacted:  # in other logs, every gap is damage anyway
            self.report_lacking()

    def is_fault(self, pair: Pair, own: list[int], theirs: list[int]) -> bool:
        """Whether two copies must not differ in two batches."""
        committed = min(self.audits[replica].high_watermark or 0 for replica in pair)
        return own[EPOCH] == theirs[EPOCH] or max(own[BASE], theirs[BASE]) < committed

    def add(self, kind: str, pair: Pair, why: str) -> None:
        """Report the first difference of a copy from another one."""
        own, theirs = self.differences[pair]
        audit, other = (self.audits[replica] for replica in pair)
        text = f"{describe(own)} is here, and {describe(theirs)} in {other.copy.file(theirs[SEGMENT])}{why}"
        audit.findings.add(DiskFinding(kind, audit.copy.file(own[SEGMENT]), text, own[POSITION], own[BASE]))

    def report_lacking(self) -> None:
        """Report batches that a copy lacks where no copy can have been compacted: in the last segments."""
        cleanable = max(audit.segments[-1] for audit in self.audits if audit.segments) if self.lacking else 0
        for (one, other), row in self.lacking.items():
            audit = self.audits[other]
            if cleanable <= row[BASE] < audit.end and audit.findings.is_faithful and not audit.copy.has_changed:
                text = f"it lacks {describe(row)}, which is in {self.audits[one].copy.file(row[SEGMENT])}"
                audit.findings.add(
                    DiskFinding("records are missing", audit.copy.file(audit.segments[-1]), text, None, row[BASE])
                )


def describe(row: list[int]) -> str:
    """A batch in a few words."""
    return f"the batch of offsets {row[BASE]} to {row[LAST]} (epoch {row[EPOCH]}, CRC {row[CRC] & 0xFFFFFFFF:08x})"
