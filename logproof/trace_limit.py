"""The default limit of the check of a trace. The help of `logproof check` shows it, without loading that tool."""

from typing import Final

TRIES_MAX: Final = 200_000
"""How many steps a search may try in a row without coming to a new line."""
