"""Searches beyond the memory of one machine."""
