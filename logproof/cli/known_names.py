"""Refuses a name that an option does not know, and suggests the nearest ones."""

from __future__ import annotations

from collections.abc import Sequence
from difflib import get_close_matches

from logproof.checkers.verdict import UserError


def refuse_unknown(name: str | None, known: Sequence[str], option: str = "--mutant") -> None:
    """Raise UserError for a bug that the system can't have, or for a recipe that there is not."""
    if name is not None and name not in known:
        near = get_close_matches(name, known, 3)
        hint = f"did you mean {' or '.join(near)}?" if near else f"choose from {', '.join(known)}"
        raise UserError(f"{option} {name}: {hint}")
