"""Producers and consumers in the states of their specs, which judge every step."""
