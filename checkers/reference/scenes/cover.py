"""The cover: a cheap set of the scenes' faulty runs, which `verify --quick` plays in place of all single faults.

Together with the runs without faults, it takes every branch of the reference that any single fault takes. It also has
every pair of consecutive actions that a spec follows in any of them. `tools/regenerate.py` chooses it.
"""

from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Final

import msgspec

from logproof.checkers.search.fault_sequences import Faults

COVER: Final = Path(__file__).with_name("cover.json")


class SceneCover(msgspec.Struct, frozen=True):
    """The part of the cover in one scene."""

    single_faults: int
    """How many the scene had. If it has more now, some are at new messages, which no run of the cover has met."""
    sequences: tuple[Faults, ...]


@cache
def read_cover() -> Mapping[str, SceneCover]:
    return msgspec.json.decode(COVER.read_bytes(), type=dict[str, SceneCover]) if COVER.exists() else {}
