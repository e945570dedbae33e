"""What can be asked of random runs. This module imports nothing that runs a system, so that commands start without."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from logproof.checkers.simulator.bugs import NO_BUGS, Bugs, Profile
from logproof.checkers.simulator.fault_recipes import FaultRecipe

EVENTS: Final = 2000
"""So many events a run has under its faults, unless it is told otherwise."""
SHRINK_BUDGET: Final = 1_000_000
"""About so many events are performed to shrink a failing run, unless another budget is given."""


class Size(NamedTuple):
    """The size of a system. What is None is drawn. `partitions` are those of each topic."""

    topics: int | None = None
    partitions: int | None = None
    groups: int | None = None
    brokers: int | None = None
    transactions: int | None = None
    """Their version, or 0 for none."""
    share_groups: int | None = None


@dataclass(frozen=True, slots=True)
class RunOptions:
    """What is asked of the run of each seed."""

    profile: Profile = "cluster"
    bugs: Bugs = NO_BUGS
    events: int = EVENTS
    recipe: FaultRecipe | None = None
    size: Size = field(default_factory=Size)
