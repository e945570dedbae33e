"""Tests of the results of checks."""
