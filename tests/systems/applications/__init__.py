"""Tests of `systems/applications`."""
