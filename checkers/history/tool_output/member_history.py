"""The rebalances, polls and commits of a verifiable consumer as a history, for the model of groups.

The index of an event is its line. Between two rebalances, the records of a partition become one poll with the first and
the last offset, and only the last commit is kept. So the history grows with the rebalances, and not with the messages.
The tool prints records after their poll has returned, and a commit after its answer. An asynchronous commit may be
older than a revocation before it, so a commit has an invoke only if it includes records from after the revocation.
"""

from __future__ import annotations

from dataclasses import dataclass

from logproof.checkers.history.events.builder import HistoryBuilder
from logproof.checkers.history.events.history import NONE, EventType, History, Json, Kind


@dataclass(slots=True)
class Step:
    """A line of the file, or the first of several that are joined."""

    function: str
    line: int
    keys: list[Json]
    first_offset: int = NONE
    last_offset: int = NONE
    has_invoke: bool = True


class MemberHistory:
    """Collects the steps of one file."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._steps: list[Step] = []
        self._growing: dict[tuple[str, Json], Step] = {}
        """The poll and the commit of each partition since its last rebalance."""
        self._positions: dict[Json, int] = {}
        self._revoked_at: dict[Json, int | None] = {}
        """The position at which each partition was last revoked, if it is known."""

    def restart(self, line: int) -> None:
        """The tool starts or stops."""
        self._steps.append(Step("crash", line, []))
        self._growing.clear()

    def rebalance(self, function: str, keys: list[Json], line: int) -> None:
        """Some partitions are `assigned` or `revoked`."""
        self._steps.append(Step(function, line, keys))
        for key in keys:
            self._growing.pop(("poll", key), None)
            self._growing.pop(("commit", key), None)
            if function == "revoked":
                self._revoked_at[key] = self._positions.get(key)

    def poll(self, key: Json, first_offset: int, last_offset: int, line: int) -> None:
        step = self._grow("poll", key, first_offset, line)
        step.last_offset = max(step.last_offset, last_offset)
        self._positions[key] = last_offset + 1

    def commit(self, key: Json, offset: int, line: int) -> None:
        step = self._grow("commit", key, offset, line)
        step.last_offset = offset
        position = self._revoked_at.get(key, NONE)
        step.has_invoke = position is not None and offset > position

    def _grow(self, function: str, key: Json, offset: int, line: int) -> Step:
        if (function, key) not in self._growing:
            self._growing[function, key] = Step(function, line, [key], offset)
            self._steps.append(self._growing[function, key])
        return self._growing[function, key]

    def build(self, group: str | None) -> History | None:
        """The history, or None if the file has no rebalance."""
        if not any(step.function in ("assigned", "revoked") for step in self._steps):
            return None
        builder = HistoryBuilder(self._name)
        for step in self._steps:
            is_operation = step.function in ("poll", "commit") and step.has_invoke
            for event_type in (EventType.INVOKE, EventType.OK) if is_operation else (EventType.OK,):
                builder.begin_event(event_type, self._name, step.function, index=step.line)
                builder.annotate(fields={"group": group} if group else None)
                _add_rows(builder, step, is_completion=event_type == EventType.OK)
        return builder.build()


def _add_rows(builder: HistoryBuilder, step: Step, *, is_completion: bool) -> None:
    for key in map(builder.keys.code, step.keys):
        if step.function == "commit":
            builder.add_row(Kind.COMMIT, key, step.last_offset)
        elif step.function == "poll":
            builder.add_row(Kind.POLL)
            if is_completion:
                for offset in sorted({step.first_offset, step.last_offset}):
                    builder.add_row(Kind.RECORD, key, offset, offset)
        else:
            builder.add_row(Kind.OBSERVE, key)
