"""Tests of `checkers/reference`."""
