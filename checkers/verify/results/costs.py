"""What each check costs. That decides the order of the checks and their shards, and a test adds it up for each budget.

A cost is the time of a check with an empty cache, on a machine that does `fixed_work` in one second. So the costs that
different machines record fit together. `tools/regenerate.py` writes them.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Final

import msgspec

from logproof.checkers.host.clock import thread_seconds

COSTS: Final = Path(__file__).with_name("costs.json")
"""For each check, its cost in tenths of a second. The least cost is 1."""
TENTHS_PER_SECOND: Final = 10
USUAL_SECONDS: Final = 0.2
"""For a check without a recorded cost."""
ROUNDS_OF_FIXED_WORK: Final = 1_200_000
"""One core of a 2.0 GHz Xeon takes a second for these, with Python 3.11."""
TRIES: Final = 5


@cache
def stored_costs() -> dict[str, int]:
    return msgspec.json.decode(COSTS.read_bytes(), type=dict[str, int])


def expected_seconds(check: str) -> float:
    return stored_costs()[check] / TENTHS_PER_SECOND if check in stored_costs() else USUAL_SECONDS


def fixed_work() -> None:
    """Calls, small objects and dictionaries, as most checks have them. A change would outdate all recorded costs."""
    table: dict[tuple[int, str], list[int]] = {}
    for number in range(ROUNDS_OF_FIXED_WORK):
        table[number % 1000, str(number % 7)] = sorted((number % 13, number % 11, len(table)))


def seconds_of_fixed_work() -> float:
    """The least CPU time of some tries on this machine. Divide a measured time by it to get a cost in seconds."""
    times = []
    for _ in range(TRIES):
        started = thread_seconds()
        fixed_work()
        times.append(thread_seconds() - started)
    return min(times)
