"""A log for a group coordinator without brokers."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from logproof.model.controller.metadata import Metadata
from logproof.model.group.coordinator.coordinator import Coordinator
from logproof.model.group.coordinator.log import GroupBatch, Records
from logproof.model.group.coordinator.records import Key
from logproof.model.group.observer import Observer
from logproof.model.group.settings import Settings


class MemoryLog:
    """A log without replicas: whatever is written is committed."""

    is_writable = True

    def __init__(self, batches: Iterable[Records] = ()) -> None:
        """Begin with some batches."""
        self.batches = list(batches)

    @property
    def end_offset(self) -> int:
        """The number of batches."""
        return len(self.batches)

    @property
    def high_watermark(self) -> int:
        """Everything is committed."""
        return len(self.batches)

    def read(self, offset: int, count: int) -> Sequence[GroupBatch]:
        """Up to so many batches from an offset on. Each has one offset."""
        return [
            GroupBatch(end, "", batch) for end, batch in enumerate(self.batches[offset : offset + count], offset + 1)
        ]

    def append(self, _group_id: str, records: Records, _now: int) -> int:
        """Append a batch. Returns its end offset."""
        self.batches.append(records)
        return len(self.batches)

    def compact(self, start: int, end: int) -> None:
        """Compact a stretch of the log."""
        seen = set[Key]()
        for place in reversed(range(len(self.batches))[start:end]):
            last = {record.key: number for number, record in enumerate(self.batches[place])}
            self.batches[place] = tuple(
                r for n, r in enumerate(self.batches[place]) if last[r.key] == n and r.key not in seen
            )
            seen.update(last)


def new_coordinator(log: MemoryLog, settings: Settings) -> Coordinator:
    """The coordinator of the group without a name, whose topic has two partitions."""
    return Coordinator(1, log, Metadata([], {"t": (0, 1)}), [replace(settings, group_id="")], lambda _: Observer())
