"""Tests of systems/in_step."""
