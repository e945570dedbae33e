"""The rebalances, polls and commits of a verifiable consumer as a history, for the model of groups.

The index of an event is its line. For some seconds between two rebalances, the records of a partition become one poll
with the first and the last offset, and only the last of its rising commits is kept. So the history grows with the time
and the rebalances, and not with the messages.
The tool prints records after their poll has returned, and a commit after its answer. An asynchronous commit may be
older than a revocation before it, so a commit has an invoke only if it includes records from after the revocation.
The tool polls all the time, so a silence becomes polls without records.
"""

from dataclasses import dataclass

from logproof.checkers.history.events.builder import HistoryBuilder
from logproof.checkers.history.events.history import NIL, NONE, EventType, History, Json, Kind

JOINED_NS_MAX = 10 * 10**9
"""Lines are joined for this long, and a longer time without records is a silence."""
TIMESTAMP_MAX = 1 << 43
"""In milliseconds. A larger one does not fit a history's nanoseconds."""


@dataclass(slots=True)
class MemberEvent:
    """A line of the file, or the first of several that are joined."""

    function: str
    line: int
    time: int
    keys: list[Json]
    first_offset: int = NONE
    last_offset: int = NONE
    has_invoke: bool = True


class MemberHistory:
    """Collects the steps of one file. Call `advance` for each line, and then the method for its event."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._steps: list[MemberEvent] = []
        self._growing: dict[tuple[str, Json], MemberEvent] = {}
        """The last poll and commit of each partition, if later lines may join them."""
        self._positions: dict[Json, int] = {}
        self._committed: dict[Json, int] = {}
        """The last commit of each partition since its last rebalance."""
        self._revoked_at: dict[Json, int | None] = {}
        """The position at which each partition was last revoked, if it is known."""
        self._line = 0
        self._time = NIL
        self._polled_at = NIL
        """When the running tool last got records or partitions."""

    def advance(self, line: int, timestamp: object) -> None:
        """The next event is at this line, with this field `timestamp`."""
        self._line = line
        self._time = timestamp * 10**6 if type(timestamp) is int and abs(timestamp) < TIMESTAMP_MAX else NIL

    def _add(self, function: str, keys: list[Json], offset: int = NONE) -> MemberEvent:
        self._steps.append(MemberEvent(function, self._line, self._time, keys, offset))
        return self._steps[-1]

    def _end_silence(self) -> None:
        if NIL not in (self._polled_at, self._time) and self._time - self._polled_at > JOINED_NS_MAX:
            times = self._polled_at, (self._polled_at + self._time) // 2, self._time
            self._steps += (MemberEvent("poll", self._line, time, []) for time in times)
        self._polled_at = self._time

    def start(self) -> None:
        """The tool starts, and subscribes to its topic."""
        self._polled_at = NIL
        self.stop()
        self._add("subscribe", [])
        self._add("assigned", [])

    def stop(self) -> None:
        self._end_silence()
        self._add("crash", [])
        self._growing.clear()
        self._polled_at = NIL

    def rebalance(self, function: str, keys: list[Json]) -> None:
        """Some partitions are `assigned` or `revoked`."""
        self._end_silence()
        self._add(function, keys)
        for key in keys:
            self._growing.pop(("poll", key), None)
            self._growing.pop(("commit", key), None)
            self._committed.pop(key, None)
            if function == "revoked":
                self._revoked_at[key] = self._positions.get(key)

    def poll(self, key: Json, first_offset: int, last_offset: int) -> None:
        self._end_silence()
        growing = self._growing.get(("poll", key))
        step = self._grow("poll", key, first_offset)
        step.last_offset = last_offset
        if step is not growing:  # a commit must not come to stand before the poll of its records
            self._growing.pop(("commit", key), None)
        self._positions[key] = last_offset + 1

    def commit(self, key: Json, offset: int) -> None:
        step = self._grow("commit", key, offset)
        if offset > self._positions.get(key, offset):  # later polls must not hide that it was ahead of them
            self._growing.pop(("poll", key), None)
        step.last_offset = offset
        position = self._revoked_at.get(key, NONE)
        if offset < self._committed.get(key, offset + 1):  # nor must later commits hide how low it is
            del self._growing["commit", key]
        self._committed[key] = offset
        step.has_invoke = position is not None and offset > position

    def _grow(self, function: str, key: Json, offset: int) -> MemberEvent:
        """The step that a line joins. An offset that goes back ends the partition's poll and its commit."""
        step = self._growing.get((function, key))
        if step is not None and offset < step.last_offset:
            self._growing.pop(("poll", key), None)
            self._growing.pop(("commit", key), None)
        elif step is not None and self._time - step.time <= JOINED_NS_MAX:
            return step
        self._growing[function, key] = self._add(function, [key], offset)
        return self._steps[-1]

    def build(self, group: str | None, *, has_all_rebalances: bool) -> History | None:
        """The history. None if the file has no rebalance of any partition, since these lines may be filtered out."""
        has_rebalance = any(step.function in ("assigned", "revoked") and step.keys for step in self._steps)
        if not has_rebalance and not (has_all_rebalances and self._positions):
            return None
        builder = HistoryBuilder(self._name)
        for step in self._steps:
            is_operation = step.function in ("poll", "commit") and step.has_invoke
            for event_type in (EventType.INVOKE, EventType.OK) if is_operation else (EventType.OK,):
                builder.begin_event(event_type, self._name, step.function, index=step.line, time=step.time)
                builder.annotate(fields={"group": group} if group else None)
                _add_rows(builder, step, is_completion=event_type == EventType.OK)
        return builder.build()


def _add_rows(builder: HistoryBuilder, step: MemberEvent, *, is_completion: bool) -> None:
    if step.function == "poll":
        builder.add_row(Kind.POLL)
    for key in map(builder.keys.code, step.keys):
        if step.function == "commit":
            builder.add_row(Kind.COMMIT, key, step.last_offset)
        elif step.function != "poll":
            builder.add_row(Kind.OBSERVE, key)
        elif is_completion:
            for offset in sorted({step.first_offset, step.last_offset}):
                builder.add_row(Kind.RECORD, key, offset, offset)
