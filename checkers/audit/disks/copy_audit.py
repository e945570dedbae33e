"""Judges one copy of a partition by itself, while its batches are read."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import numpy as np

from logproof.checkers.audit.disks.copies import HIGH_WATERMARK, Copy
from logproof.checkers.audit.disks.findings import Finding, Findings
from logproof.checkers.audit.disks.indexes import Indexes
from logproof.checkers.audit.disks.producers import Producers
from logproof.checkers.audit.disks.segments import (
    BASE,
    EPOCH,
    LAST,
    POSITION,
    SEGMENT,
    Break,
    SegmentReader,
    Table,
    is_rewritten,
)
from logproof.model.log.disk.checkpoints import LOG_START, RECOVERY_POINT, CorruptCheckpoint, parse_lines
from logproof.model.log.disk.file_names import LOG, SNAPSHOT, SWAP
from logproof.model.log.leader_epochs import LEADER_EPOCH_CHECKPOINT
from logproof.model.log.producers.snapshot import CorruptSnapshot, decode_snapshot


class CopyAudit:
    """What has been read of a copy."""

    def __init__(self, copy: Copy) -> None:
        self.copy, self.findings, self.segments = copy, copy.findings, copy.segments
        self.producers = Producers(copy)
        self.start = self.end = self.segments[0] if self.segments else 0
        """The first offset that the copy is for, and the one after the last batch that was read."""
        self.epoch, self.batches = -1, 0
        self.written_ms = 0.0
        """When the last of the bytes that were read was written."""
        self.is_after_break = False
        self.gaps = Findings()
        """Offsets without a batch. Whether that is damage is known only when it is known what is compacted."""
        self.shows_compaction = any(file.stage == SWAP for file in copy.files)
        self.epoch_starts = self.read_epochs()

    @property
    def high_watermark(self) -> int | None:
        """The offset up to which the broker knew all records to be committed."""
        return self.copy.checkpoint(HIGH_WATERMARK)

    def read(self, on_bytes: Callable[[int], None]) -> Iterator[Table]:
        """Judge all files, and yield the sound batches whose offsets rise."""
        reader = SegmentReader(on_bytes)
        for base_offset in self.segments:
            try:
                yield from self.read_segment(reader, base_offset)
            except OSError as error:
                path = Path(error.filename or self.copy.file(base_offset))
                self.findings.add(Finding("not read", path, str(error.strerror)))
                self.is_after_break = True
        self.check_ends()
        self.check_other_files()

    def read_segment(self, reader: SegmentReader, base_offset: int) -> Iterator[Table]:
        """The same for a segment. Raises OSError."""
        path, is_sound = self.copy.file(base_offset), True
        is_open = base_offset == self.segments[-1] and not self.copy.directory.is_clean
        indexes = Indexes(self.copy, base_offset, is_open=is_open)
        with path.open("rb", buffering=0) as file:
            self.written_ms = path.stat().st_mtime * 1000
            for part in reader.read(file, path.stat().st_size, base_offset):
                if isinstance(part, Break):
                    reader.report(part, path, self.findings, may_be_unfinished=is_open)
                    is_tail = is_open and part.is_last and not self.findings.has("damage")
                    is_sound, self.is_after_break = is_sound and is_tail, not is_tail
                    continue
                rising = self.check_offsets(part, base_offset)
                is_sound &= len(rising) == len(part)
                if len(rising):
                    self.check_epochs(rising)
                    indexes.compare(rising, self.producers.follow(rising))
                    yield rising
        if is_sound:  # or else the damage explains why the indexes don't fit
            indexes.finish(self.end)
        if base_offset == self.segments[-1] and base_offset > self.end:
            self.note_gap(path, 0, self.end, base_offset)
            self.end = base_offset

    def report(self, kind: str, table: Table, wrong: Table, text: str) -> None:
        """Report the first of some rows of a table, and count the others."""
        row = table[wrong[0]].tolist()
        self.findings.add(Finding(kind, self.copy.file(row[SEGMENT]), text, row[POSITION], row[BASE]), len(wrong) - 1)

    def check_offsets(self, table: Table, base_offset: int) -> Table:
        """Note gaps, report batches that go back, and return the others."""
        self.batches += len(table)
        self.shows_compaction = self.shows_compaction or bool(is_rewritten(table).any())
        expected = np.concatenate(([self.end], table[:-1, LAST] + 1))
        is_after_break, self.is_after_break = self.is_after_break, False
        if (table[:, BASE] == expected).all() and table[0, BASE] >= base_offset:
            self.end = int(table[-1, LAST]) + 1
            return table
        is_outside = (table[:, BASE] < base_offset) | (table[:, LAST] - base_offset >= 1 << 31)
        if len(wrong := np.flatnonzero((table[:, BASE] < expected) | is_outside)):
            text = f"the batches before it end at offset {expected[wrong[0]] - 1}, and the file is for {base_offset} on"
            self.report("offsets go back", table, wrong, text)
        table = table[~is_outside]
        reached = np.maximum.accumulate(np.concatenate(([self.end], table[:, LAST] + 1)))
        for k in np.flatnonzero(table[:, BASE] > reached[:-1])[:10].tolist():
            if k or not is_after_break:
                self.note_gap(
                    self.copy.file(base_offset), int(table[k, POSITION]), int(reached[k]), int(table[k, BASE])
                )
        self.end = int(reached[-1])
        rising: Table = table[table[:, BASE] >= reached[:-1]]
        return rising

    def note_gap(self, path: Path, position: int, first: int, end: int) -> None:
        """Note offsets that no batch has, unless they are before the start of the log."""
        if end > (self.copy.checkpoint(LOG_START) or 0):
            self.gaps.add(
                Finding("records are missing", path, f"no batch has offsets {first} to {end - 1}", position, first)
            )

    def read_epochs(self) -> Table:
        """The leader epochs that the broker has noted, each with its first offset."""
        path, rows = self.copy.path / LEADER_EPOCH_CHECKPOINT, list[list[str]]()
        try:
            rows = parse_lines(path.read_bytes(), "", 2) if path.exists() else []
        except CorruptCheckpoint as error:
            self.findings.add(Finding("damaged file", path, str(error).partition(": ")[2]))
        except OSError as error:
            self.findings.add(Finding("not read", path, str(error.strerror)))
        starts = np.array([[int(word) for word in row[-2:]] for row in rows], np.int64).reshape(-1, 2)
        if len(falls := np.flatnonzero((np.diff(starts[:, 0]) <= 0) | (np.diff(starts[:, 1]) < 0))):
            text = f"line {falls[0] + 4} has epoch {starts[falls[0] + 1, 0]}, after {starts[falls[0], 0]}"
            self.findings.add(Finding("epochs go back", path, text, None, int(starts[falls[0] + 1, 1])))
            return starts[:0]
        return starts

    def check_epochs(self, table: Table) -> None:
        """Leader epochs must not go back, and must be those of the checkpoint. The CRC does not cover them."""
        if (table[:, EPOCH] == self.epoch).all():
            entries = np.searchsorted(self.epoch_starts[:, 1], table[(0, -1), BASE], side="right") - 1
            if entries[0] == entries[1] and (entries[0] < 0 or self.epoch_starts[entries[0], 0] == self.epoch):
                return
        table = table if table[:, EPOCH].min() >= 0 else table[table[:, EPOCH] >= 0]
        if not len(table):
            return
        epochs = table[:, EPOCH]
        before, self.epoch = np.concatenate(([self.epoch], epochs[:-1])), int(epochs[-1])
        if len(wrong := np.flatnonzero(epochs < before)):
            self.report("epochs go back", table, wrong, f"leader epoch {epochs[wrong[0]]} follows {before[wrong[0]]}")
        elif len(self.epoch_starts):
            entries = np.searchsorted(self.epoch_starts[:, 1], table[:, BASE], side="right") - 1
            noted = self.epoch_starts[entries, 0]
            is_newer = (epochs > self.epoch_starts[-1, 0]) & (not self.copy.directory.is_clean)
            if len(wrong := np.flatnonzero((entries >= 0) & (noted != epochs) & ~is_newer)):
                epoch, other = epochs[wrong[0]], noted[wrong[0]]
                text = f"the batch has leader epoch {epoch}, but {LEADER_EPOCH_CHECKPOINT} says {other}"
                self.report("wrong index", table, wrong, text)

    def check_ends(self) -> None:
        """The log must begin and end where the broker has noted that it does."""
        copy = self.copy
        noted = {"high watermark": self.high_watermark, "recovery point": copy.checkpoint(RECOVERY_POINT)}
        name, offset = max(noted.items(), key=lambda item: item[1] or 0)
        if offset is not None and offset > self.end and not self.findings.has("unknown"):
            text = f"the log ends at offset {self.end}, below its {name} {offset}"
            if not copy.directory.is_clean:
                text += " (if the broker ran while this was copied, copy its checkpoints first)"
            path = copy.file(self.segments[-1]) if self.segments else copy.path
            self.findings.add(Finding("records are missing", path, text, None, self.end))
        first = int(self.epoch_starts[0, 1]) if len(self.epoch_starts) else self.start
        if first < self.start and copy.directory.is_clean and not (copy.path / "remote_log_snapshot").exists():
            self.note_gap(copy.file(self.start), 0, first, self.start)

    def check_other_files(self) -> None:
        """An index must have its segment, and a snapshot of producers must be sound."""
        copy = self.copy
        logs = {file.offset for file in copy.files if file.kind == LOG}
        snapshots = [file for file in copy.files if (file.kind, file.stage) == (SNAPSHOT, "")]
        orphans = {file.offset: file for file in copy.files if file.kind != SNAPSHOT and not file.stage}
        for offset in sorted(orphans.keys() - logs):
            self.findings.add(
                Finding("records are missing", copy.file(offset), "its index is there, but it is not", 0, offset)
            )
        for file in snapshots:
            path = copy.path / file.name
            try:
                decode_snapshot(path.read_bytes(), "")
            except CorruptSnapshot as error:
                is_unfinished = file is snapshots[-1] and not copy.directory.is_clean and "CRC" not in str(error)
                kind = "unfinished tail" if is_unfinished else "damaged file"
                self.findings.add(Finding(kind, path, str(error).removeprefix(": "), 0, file.offset))
            except FileNotFoundError:
                continue  # a running broker removes old ones
            except OSError as error:
                self.findings.add(Finding("not read", path, str(error.strerror)))
