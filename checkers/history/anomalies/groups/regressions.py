"""Committed offsets of groups that go back in real time.

An offset goes back if it is lower than every offset that may have been in force. These are the offsets of ok commits
that no later ok commit had replaced before the operation was invoked, and of all commits that may have taken effect
since. A commit whose outcome is unknown may take effect at any later time, unless a message of its transaction was
polled. A consumer may commit a lower offset after a recorded seek.

Source: the offset store as a register per group and key (OFF-1); ours.
Left out: groups whose offsets expire or are deleted. A null offset that is read after a commit counts as going back.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.groups.model import GroupModel, grouped, model_of
from logproof.checkers.history.anomalies.groups.steps import NOWHERE, OffsetOperation
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import Json


@dataclass(slots=True)
class Register:
    """The offsets that may be in force for one group and key, while the history is replayed."""

    settled: list[OffsetOperation] = field(default_factory=list)
    """The ok commits that no later one has replaced."""
    pending: dict[int, OffsetOperation] = field(default_factory=dict)
    """The commits under way, by event."""
    endless: OffsetOperation | None = None
    """The lowest commit of those that may take effect at any later time."""
    lowest_possible: dict[int, OffsetOperation] = field(default_factory=dict)
    """For each operation under way, by event: the lowest commit that may have been in force since it began."""

    def begin(self, operation: OffsetOperation) -> None:
        """Register the invocation of an operation."""
        if operation.is_ok and self.settled:
            possible = [*self.settled, *self.pending.values()]
            if self.endless:
                possible.append(self.endless)
            self.lowest_possible[operation.event] = min(possible, key=lambda other: other.offset)
        if operation.commits:
            for event, lowest in self.lowest_possible.items():
                if event != operation.event and operation.offset < lowest.offset:
                    self.lowest_possible[event] = operation
            if operation.end is not None:
                self.pending[operation.event] = operation
            elif self.endless is None or operation.offset < self.endless.offset:
                self.endless = operation

    def end(self, operation: OffsetOperation) -> OffsetOperation | None:
        """Register the end of an operation. If its offset went back, returns the operation from which it went back."""
        lowest = self.lowest_possible.pop(operation.event, None)
        if operation.commits:
            del self.pending[operation.event]
            self.settled = [other for other in self.settled if other.end is None or other.end >= operation.begin]
            self.settled.append(operation)
        return lowest if lowest is not None and operation.offset < lowest.offset else None


def follows_seek(model: GroupModel, operation: OffsetOperation, higher: OffsetOperation) -> bool:
    """Whether a consumer commits a lower offset because it has gone back on purpose since the higher commit."""
    seeks = model.seeks_between(operation.consumer, operation.key, higher.begin, operation.event)
    return operation.commits and any(seek.offset is None or seek.offset <= operation.offset for seek in seeks)


def committed_offset_regression(analysis: Analysis) -> list[Evidence]:
    """Offsets that were committed or fetched although they are lower than all that may have been in force."""
    history = analysis.history
    model = model_of(analysis)
    by_register = grouped(model.offset_operations, lambda operation: (operation.group, operation.key))
    by_event: list[tuple[int, Evidence]] = []
    for (group, key), operations in by_register.items():
        register = Register()
        last_of_event = {operation.event: operation for operation in operations}
        for event, is_end, operation in begins_and_ends([*last_of_event.values()]):
            if not is_end:
                register.begin(operation)
            elif (higher := register.end(operation)) is not None and not follows_seek(model, operation, higher):
                later: Json = None if operation.offset == NOWHERE else operation.offset
                evidence: Evidence = {
                    "type": "commit" if operation.commits else "fetch",
                    "group": group,
                    "key": history.decode_key(key),
                    "offsets": [higher.offset, later],
                    "delta": operation.offset - higher.offset,
                    "operations": [analysis.index(higher.event), analysis.index(operation.event)],
                }
                by_event.append((event, evidence))
    return [evidence for _, evidence in sorted(by_event, key=lambda item: item[0])]


def begins_and_ends(operations: list[OffsetOperation]) -> Iterator[tuple[int, bool, OffsetOperation]]:
    """Yield the begins and ends of operations in the order of the history. Within one event, begins come first."""
    bounds = [(operation.begin, False, operation) for operation in operations]
    bounds += [(operation.end, True, operation) for operation in operations if operation.end is not None]
    yield from sorted(bounds, key=lambda item: (item[0], item[1]))
