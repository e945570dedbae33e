"""Runs that are written down, not drawn: recordings, and questions about rebalances."""
