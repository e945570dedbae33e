"""Checkpoints of version 1, and their spec."""
