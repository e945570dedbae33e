"""Which consistency levels a history satisfies."""

from __future__ import annotations

from logproof.checkers.history.consistency.hierarchy import LEVELS, implied_levels, observe_logs
from logproof.checkers.history.events.history import History


def strongest_levels(history: History) -> tuple[str, ...]:
    """The strongest levels that a history satisfies. None of them implies another.

    Empty if it satisfies no level at all.
    """
    observed = observe_logs(history)
    broken = {name for name, level in LEVELS.items() if next(level.find_violations(observed), None) is not None}
    kept = [name for name in LEVELS if not broken.intersection(implied_levels(name))]
    return tuple(name for name in kept if not any(name in implied_levels(other) for other in kept if other != name))
