"""Limits on the events of a recording."""

from __future__ import annotations

EVENT_BYTES_MAX = 16 << 20
"""The largest size of a line, or of an event in EDN."""
NESTING_MAX = 64
"""The largest depth of nested lists and objects in an event."""
