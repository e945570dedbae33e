"""Tests of `checkers/oracle`."""
