"""Bounds in time the delays that `specs.rebalancing.consumer.delays` allows."""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from logproof.checkers.results.conventions import SLACK
from logproof.systems.group_coordinator.consumers import SESSION_MS

ENDLESS_DELAY: Final = "a member that could move towards its target is left as it is for more than a session timeout"


class DelayedMembers:
    """The times of the heartbeats in a row at which each member could have moved, and has not."""

    def __init__(self) -> None:
        self.heartbeats_ms = defaultdict[int, list[int]](list)

    def is_overdue(self, member: int, now_ms: int, *, is_put_off: bool) -> bool:
        """Note a heartbeat. Returns whether the member has been put off for too long, and several times."""
        times_ms = self.heartbeats_ms[member]
        if not is_put_off:
            times_ms.clear()
            return False
        times_ms.append(now_ms)
        return len(times_ms) > SLACK and now_ms - times_ms[0] > SESSION_MS
