"""Tests of the judges of runs."""
