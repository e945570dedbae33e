"""Tests of `systems/recorded_files`."""
