"""The lines that the parts of a simulated system have logged."""

from __future__ import annotations

from typing import Any

from logproof.checkers.simulator.run import Run

Step = dict[str, Any]


class Steps:
    """One log for the whole system."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.lines: list[Step] = []
        self.ended: dict[int | str, str] = {}
        """The partitions and groups that have met something that the contracts leave out, and what that was."""

    def is_traced(self, partition: int) -> bool:
        return partition in self.run.log_tracker.keys and partition not in self.ended

    def place_of(self, partition: int) -> Step:
        place = self.run.log_tracker.places[partition]
        return {"topic": place.topic, "partition": place.partition}

    def log_partition(self, partition: int, action: str, /, **parameters: object) -> None:
        if self.is_traced(partition):
            self.lines.append({"action": action, **self.place_of(partition), **parameters})

    def log_group(self, group: str, action: str, /, **parameters: object) -> None:
        if group not in self.ended:
            self.lines.append({"action": action, "group": group, **parameters})


def record_name(value: bytes | None) -> str:
    return (value or b"").decode(errors="backslashreplace")
