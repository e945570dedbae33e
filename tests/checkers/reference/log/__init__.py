"""Tests of `checkers/reference/log`."""
