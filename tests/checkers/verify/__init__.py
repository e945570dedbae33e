"""Tests of `checkers/verify`."""
