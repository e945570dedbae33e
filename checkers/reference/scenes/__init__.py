"""Scenes: short scenarios of one step of a protocol, in which the gate tries every short sequence of faults."""
