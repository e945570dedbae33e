"""Consumer groups in the states of their specs, which check every step."""
