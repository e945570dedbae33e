"""Tests of systems/crashing_disk."""
