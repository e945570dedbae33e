"""Tests of the checkers of runs."""
