"""The bounds, parameters and fields of `group_offsets` that were renamed after a release."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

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
SPECS_WITH_OFFSETS: Final = "group_offsets", "classic_group_offsets", "consumer_group_offsets"
FIELDS: Final[Mapping[str, str]] = {"note": "metadata", "told": "fetched", "interruptions": "faults"}
REMOVED_FIELDS: Final = "stored", "is_overtaken", "may_repeat"
"""Only the proof of release 0.8 needed them."""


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


def current_state(spec: str, logged: Any) -> Any:
    """The `state` of a line of a trace, with today's names. A key may be a path, such as `log[1].note`."""
    if spec not in SPECS_WITH_OFFSETS:
        return logged
    if isinstance(logged, list):
        return [current_state(spec, item) for item in logged]
    if not isinstance(logged, Mapping):
        return "FETCHED" if logged == "TOLD" else logged
    state = {}
    for path, value in logged.items():
        parent, dot, field = str(path).rpartition(".")
        if field not in REMOVED_FIELDS:
            state[parent + dot + FIELDS[field] if field in FIELDS else path] = current_state(spec, value)
    return state
