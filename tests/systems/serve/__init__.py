"""Tests of systems/serve."""
