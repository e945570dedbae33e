"""Puts what clients have seen on the clock of the simulation. Each client notes its own time, which may have jumped."""

from collections import deque
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from logproof.checkers.simulator.history.clients import Seen
from logproof.model.client.applications import Polled


class Jump(NamedTuple):
    """The clock of a node is `ahead_ms` ahead from the moment at which the clients have seen `seen_before` items."""

    seen_before: int
    node: int
    ahead_ms: int


def on_one_clock(seen: Sequence[Seen], jumps: Iterable[Jump]) -> list[Seen]:
    """The items with the times of the simulation.

    If a clock has jumped between the two items that surround the request of a poll, it is only known that the request
    was sent between these.
    """
    coming = deque(jumps)
    if not coming:
        return list(seen)
    ahead_ms: dict[int, int] = {}
    ahead_at: list[dict[int, int]] = []
    items: list[Seen] = []
    for position, item in enumerate(seen):
        while coming and coming[0].seen_before <= position:
            jump = coming.popleft()
            ahead_ms = ahead_ms | {jump.node: jump.ahead_ms}
        ahead_at.append(ahead_ms)
        items.append(item._replace(now=item.now - ahead_ms.get(item.client, 0)))
        if isinstance(item, Polled):
            place = item.seen_before
            since_ms = item.since_ms - ahead_at[place].get(item.client, 0)
            earliest_ms = items[place - 1].now if place else 0
            items[-1] = item._replace(now=items[-1].now, since_ms=min(max(since_ms, earliest_ms), items[place].now))
    return items
