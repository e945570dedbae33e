"""The bounds and parameters of `group_offsets` that were renamed after a release. Stored files have the old names."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

BOUNDS: Final[Mapping[str, str]] = {"max_interruptions": "max_faults", "max_note": "max_metadata"}
"""The current name of each bound, by its earlier name."""
ACTIONS_WITH_METADATA: Final = (
    "client_send_commit",
    "coordinator_answer_fetch",
    "coordinator_write_commit",
    "former_coordinator_answer_fetch",
    "member_begin",
    "member_begin_at_outdated_answer",
    "member_send_commit",
    "transaction_commit",
)
"""Their parameter `metadata` was called `note`."""


def old_bounds(known: Collection[str]) -> Mapping[str, str]:
    """`BOUNDS` for a spec that has the bounds of `group_offsets`, and nothing for any other spec."""
    return BOUNDS if all(new in known and old not in known for old, new in BOUNDS.items()) else {}


def current_bounds(values: Mapping[str, int], known: Collection[str]) -> dict[str, int]:
    """Values of bounds under the names that these have now, among the bounds of a spec."""
    renamed = old_bounds(known)
    return {renamed.get(name, name): value for name, value in values.items()}


def current_parameter(action: str, name: str, known: Collection[str]) -> str:
    """The name that a parameter has now, among those of its action."""
    is_renamed = name == "note" and name not in known and action in ACTIONS_WITH_METADATA
    return "metadata" if is_renamed else name
