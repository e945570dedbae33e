"""Tests of `checkers/reference/cluster`."""
