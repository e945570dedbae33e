"""Whether a broken assignor is caught on a group."""

from __future__ import annotations

from logproof.checkers.assignors.exhaustive import PROMISES
from logproof.checkers.assignors.proofs.assignor_bugs import BrokenAssignor
from logproof.model.group.assignors.assignment import Group


def breaks(bug: BrokenAssignor, group: Group) -> bool:
    """Whether the injected bug is caught on a group: its promise is broken, or an assertion of the algorithm fails."""
    assign = bug.injected()
    try:
        return bool(PROMISES[bug.assignor][bug.breaks](assign, group, assign(group)))
    except AssertionError:
        return True
