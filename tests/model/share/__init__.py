"""Tests of `model/share`."""
