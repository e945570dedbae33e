"""Tests of `systems/reproductions`."""
