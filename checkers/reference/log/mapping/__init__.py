"""Translates what the reference does into steps of the specs of the log."""
