"""Fuzzers of what the reference implementation stores: logs, disks, and the formats of their files and records."""
