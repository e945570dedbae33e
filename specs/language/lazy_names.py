"""The values of the names of a module, of which those from a `lazy import` are stand-ins until their first use."""

from types import LazyImportType
from typing import Final

MISSING: Final = object()
"""Stands for a name that has no value."""


def resolved(value: object) -> object:
    """What an entry of a module's dict stands for. If its import fails, the result is MISSING."""
    try:
        return value.resolve() if isinstance(value, LazyImportType) else value
    except ImportError:
        return MISSING
