"""Scenarios that are written down, not drawn: recordings, the failures of the audit, rebalances, and experiments."""
