"""Tests of `checkers/reference/transactions`."""
