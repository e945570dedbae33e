"""Tests of systems/nodes."""
