"""Tests of systems/record."""
