"""Cooperative rebalancing of a consumer group (KIP-429)."""
