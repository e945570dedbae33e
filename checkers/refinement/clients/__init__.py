"""Producers and consumers in the states of their specs, which check every step."""
