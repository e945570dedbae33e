"""Translates what the reference does into steps of the specs of replication and waiting times."""
