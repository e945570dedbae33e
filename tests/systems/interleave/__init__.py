"""Tests of the marker `interleave`."""
