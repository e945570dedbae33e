"""Tests of systems/event_loop."""
