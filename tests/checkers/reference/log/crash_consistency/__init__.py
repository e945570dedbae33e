"""Tests of `checkers/reference/log/crash_consistency`."""
