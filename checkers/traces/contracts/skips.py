"""Tells a replica that skips records from one that only learns a log start offset beyond its log.

Both log `advance_log_start`. The second kind then appends the records below that offset all the same.
"""

from __future__ import annotations

from collections.abc import Sequence

from logproof.checkers.traces.contracts.beginning import Beginning
from logproof.checkers.traces.contracts.replica_logs import REPLICA_ACTIONS, ReplicaLogs
from logproof.checkers.traces.ids import name_of
from logproof.checkers.traces.lines import Line


def without_refilled_skips(lines: Sequence[Line], beginning: Beginning) -> Sequence[Line]:
    """The lines, in which a log start is at most the end of its log if the replica's next append is at that end."""
    if not any(line.action == "advance_log_start" for line in lines):
        return lines
    changed = list(lines)
    logs = ReplicaLogs(beginning.first_ends)
    skips: dict[str, tuple[int, list[int]]] = {}
    """For a replica that has not appended since it skipped records: its former end, and the indexes of these lines."""
    for index, line in enumerate(lines):
        if line.action not in REPLICA_ACTIONS:
            continue
        step = line.parameters
        replica = name_of(step.get("replica"))
        if line.action == "advance_log_start":
            end = logs.replicas[replica].end_offset if "replica" in step else 0
            if end < step.get("start_offset", 0) <= logs.committed.end_offset and "replica" in step:
                skips.setdefault(replica, (end, []))[1].append(index)
        elif line.action in ("truncate", "restart", "load_snapshot"):
            skips.pop(replica, None)
        elif line.action == "append" and replica in skips:
            end, indexes = skips.pop(replica)
            is_next_record = logs.committed.record_at(end) == name_of(step.get("record"))
            is_last_record = logs.committed.record_at(logs.replicas[replica].end_offset) == name_of(step.get("record"))
            if step.get("offset") == end or ("offset" not in step and is_next_record and not is_last_record):
                logs.replicas[replica].cut(end)
                for skip in indexes:
                    changed[skip] = lines[skip].with_values(lines[skip].parameters | {"start_offset": end}, {})
        logs.take(line.action, step)
    return changed
