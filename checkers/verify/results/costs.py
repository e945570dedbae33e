"""What each check costs. That decides the order of the checks and their shards, and a release's budgets add it up.

A cost is the time of a check with an empty cache, on a machine that does `fixed_work` in one second. So the costs that
different machines record fit together. `tools/regenerate.py` writes them.
"""

from functools import cache
from pathlib import Path
from typing import Final

import msgspec

COSTS: Final = Path(__file__).with_name("costs.json")
"""For each check, its cost in tenths of a second. The least cost is 1."""
TENTHS_PER_SECOND: Final = 10
USUAL_SECONDS: Final = 0.2
"""For a check without a recorded cost."""


@cache
def stored_costs() -> dict[str, int]:
    return msgspec.json.decode(COSTS.read_bytes(), type=dict[str, int]) if COSTS.exists() else {}


def expected_seconds(check: str) -> float:
    return stored_costs()[check] / TENTHS_PER_SECOND if check in stored_costs() else USUAL_SECONDS
