"""How positions followed the ownership of the partition up to release 0.8, in both main specs of groups.

A member got its position with the partition, and lost both in the same step. There was no last commit in between.
"""

from __future__ import annotations

from typing import Any

from logproof.specs.language import contains
from logproof.specs.offsets.group_offsets import members
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.rebalancing.committed_offsets import READING


def owns(s: Any, member: int) -> bool:
    return contains(s.consumers[member].owned, s.partition)


def follow_ownership(s: Any, member: int, has_owned: bool) -> bool:
    """Give a new owner a position, or take it from a former one. Returns False while the assignment is held back."""
    if not READING or has_owned == owns(s, member):
        return True
    if has_owned:
        members.drop_position(s.offsets, member)
        return True
    if any(commit.stage == offsets.WRITTEN for commit in s.offsets.commits):
        return False
    s.offsets.known = s.offsets.end
    s.offsets.positions[member].stage = offsets.OWNER
    return True


def membership_of(joined: int) -> int:
    return offsets.EMPTY if joined == 0 else offsets.SUBSCRIBED
