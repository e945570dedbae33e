"""How long each check takes. That decides the order of checks that have never run, and their division into shards."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Final

import msgspec

COSTS: Final = Path(__file__).with_name("costs.json")
"""The seconds of each check that takes more than one. `tools/refresh_costs.py` writes them."""
USUAL_SECONDS: Final = 0.2


@cache
def stored_costs() -> dict[str, float]:
    return msgspec.json.decode(COSTS.read_bytes(), type=dict[str, float])


def expected_seconds(check: str) -> float:
    return stored_costs().get(check, USUAL_SECONDS)
