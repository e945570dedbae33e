"""Tests of trace validation."""
